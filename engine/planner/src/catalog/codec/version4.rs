//! The built-in types, extensions and functions that nodes of cluster version 4 have. The lists of types and extensions are
//! closed, so each later one, and each function over it, is refused beside such nodes without being named here.

use super::collect_parts;
use crate::catalog::routine::polymorphic_type;
use crate::catalog::stored::SyntaxVersion;
use crate::catalog::{Descriptor, Index, StoredSql};
use quorate_types::Type;

const VERSION4_BASE_TYPES: &str =
    "bit cidr citext inet regconfig regdictionary regprocedure timetz tsquery tsvector varbit";
const VERSION4_EXTENSIONS: &str = "btree_gin citext pg_stat_statements pg_trgm pgcrypto plpgsql unaccent uuid-ossp";
const VERSION4_POLYMORPHIC_OIDS: [u32; 7] = [2_277, 2_283, 2_776, 3_500, 5_077, 5_078, 5_079];
/// The functions that these nodes lack although they have their types and extensions.
const FUNCTIONS_AFTER_VERSION4: &str = "_pg_char_octet_length _pg_datetime_precision _pg_index_position _pg_numeric_precision \
    _pg_numeric_precision_radix _pg_numeric_scale _pg_truetypid _pg_truetypmod has_parameter_privilege like_escape \
    pg_describe_object pg_get_publication_tables pg_get_replica_identity_index pgcrypto.crypt pgcrypto.gen_salt";

/// Whether these nodes know all types, extensions, functions, and kinds of routines and indexes that a descriptor names.
pub(super) fn can_read_descriptor(descriptor: &Descriptor) -> bool {
    let knows_own = match descriptor {
        Descriptor::Collation(_) | Descriptor::Publication(_) | Descriptor::Statistics(_) => false,
        Descriptor::Database(database) => !database.is_template,
        Descriptor::Table(table) => table.indexes.iter().all(Index::is_of_version_4),
        Descriptor::Extension(extension) => is_listed(VERSION4_EXTENSIONS, &extension.name),
        Descriptor::Routine(routine) => routine.aggregate.is_none() && routine.types().all(knows_oid),
        _ => true,
    };
    let knows_texts =
        collect_parts::<StoredSql>(descriptor).into_iter().all(|text| text.syntax_version() == SyntaxVersion::None);
    knows_own && knows_texts && collect_parts::<Type>(descriptor).into_iter().all(knows_type)
}

/// Whether these nodes have the function that is declared under this name, provided that they have its types.
pub(crate) fn knows_function(name: &str) -> bool {
    !is_listed(FUNCTIONS_AFTER_VERSION4, name) && super::version5::knows_function(name)
}

/// Whether these nodes have a type, and all that it is made of.
pub(crate) fn knows_type(ty: &Type) -> bool {
    !ty.any_part(&|part| part.base_type().is_some() && !is_listed(VERSION4_BASE_TYPES, &part.internal_name()))
}

fn knows_oid(oid: u32) -> bool {
    match polymorphic_type(oid) {
        Some(_) => VERSION4_POLYMORPHIC_OIDS.contains(&oid),
        None => Type::from_oid(oid, -1).is_none_or(|ty| knows_type(&ty)),
    }
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|known| known == name)
}
