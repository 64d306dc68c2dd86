//! Functions that test or build privileges.

use super::privilege;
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
pub static MAY_EXECUTE: Builtin = privilege("may_execute(oid...) -> bool", Stable, F::MayExecute);

pub(crate) static BUILTINS: &[Builtin] = &[
    privilege("has_table_privilege(any, any, text?) -> bool", Stable, F::HasTablePrivilege),
    privilege("has_any_column_privilege(any, any, text?) -> bool", Stable, F::HasAnyColumnPrivilege),
    privilege("has_column_privilege(any, any, any, text?) -> bool", Stable, F::HasColumnPrivilege),
    privilege("has_schema_privilege(any, any, text?) -> bool", Stable, F::HasSchemaPrivilege),
    privilege("has_database_privilege(any, any, text?) -> bool", Stable, F::HasDatabasePrivilege),
    privilege("has_function_privilege(any, any, text?) -> bool", Stable, F::HasFunctionPrivilege),
    privilege("has_sequence_privilege(any, any, text?) -> bool", Stable, F::HasSequencePrivilege),
    privilege("has_tablespace_privilege(any, any, text?) -> bool", Stable, F::HasTablespacePrivilege),
    privilege("has_type_privilege(any, any, text?) -> bool", Stable, F::HasTypePrivilege),
    privilege("has_language_privilege(any, any, text?) -> bool", Stable, F::HasLanguagePrivilege),
    privilege("has_parameter_privilege(any, any, text?) -> bool", Stable, F::HasParameterPrivilege),
    privilege("pg_has_role(any, any, text?) -> bool", Stable, F::HasRole),
    privilege("acldefault(\"char\", oid) -> text[]", Immutable, F::AclDefault),
    privilege("makeaclitem(oid, oid, text, bool) -> text", Immutable, F::MakeAclItem),
    privilege(
        "aclexplode(text[]) -> setof (grantor oid, grantee oid, privilege_type text, is_grantable bool)",
        Stable,
        F::AclExplode,
    ),
];
