//! Functions that test or build privileges.

use super::privilege_builtin;
use crate::Builtin;
use crate::Volatility::{Immutable, Stable};
use PrivilegeFn as F;

/// The executor has one `match` arm for each of these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PrivilegeFn {
    HasTablePrivilege,
    HasColumnPrivilege,
    HasSchemaPrivilege,
    HasDatabasePrivilege,
    HasFunctionPrivilege,
    HasSequencePrivilege,
    HasTablespacePrivilege,
    HasTypePrivilege,
    HasLanguagePrivilege,
    HasAnyColumnPrivilege,
    HasParameterPrivilege,
    HasRole,
    AclDefault,
    MakeAclItem,
    AclExplode,
    MayExecute,
}

/// True, or an error unless the current role may call all these functions. It guards the stored expressions that have inlined them.
pub static MAY_EXECUTE_BUILTIN: Builtin = privilege_builtin("may_execute(oid...) -> bool", Stable, F::MayExecute);

pub(crate) static BUILTINS: &[Builtin] = &[
    privilege_builtin("has_table_privilege(any, any, text?) -> bool", Stable, F::HasTablePrivilege),
    privilege_builtin("has_any_column_privilege(any, any, text?) -> bool", Stable, F::HasAnyColumnPrivilege),
    privilege_builtin("has_column_privilege(any, any, any, text?) -> bool", Stable, F::HasColumnPrivilege),
    privilege_builtin("has_schema_privilege(any, any, text?) -> bool", Stable, F::HasSchemaPrivilege),
    privilege_builtin("has_database_privilege(any, any, text?) -> bool", Stable, F::HasDatabasePrivilege),
    privilege_builtin("has_function_privilege(any, any, text?) -> bool", Stable, F::HasFunctionPrivilege),
    privilege_builtin("has_sequence_privilege(any, any, text?) -> bool", Stable, F::HasSequencePrivilege),
    privilege_builtin("has_tablespace_privilege(any, any, text?) -> bool", Stable, F::HasTablespacePrivilege),
    privilege_builtin("has_type_privilege(any, any, text?) -> bool", Stable, F::HasTypePrivilege),
    privilege_builtin("has_language_privilege(any, any, text?) -> bool", Stable, F::HasLanguagePrivilege),
    privilege_builtin("has_parameter_privilege(any, any, text?) -> bool", Stable, F::HasParameterPrivilege),
    privilege_builtin("pg_has_role(any, any, text?) -> bool", Stable, F::HasRole),
    privilege_builtin("acldefault(\"char\", oid) -> text[]", Immutable, F::AclDefault),
    privilege_builtin("makeaclitem(oid, oid, text, bool) -> text", Immutable, F::MakeAclItem),
    privilege_builtin(
        "aclexplode(text[]) -> setof (grantor oid, grantee oid, privilege_type text, is_grantable bool)",
        Stable,
        F::AclExplode,
    ),
];
