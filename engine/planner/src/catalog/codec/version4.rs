//! The built-in types and extensions that nodes of cluster version 4 have. The lists are closed, so each later addition is
//! refused beside such nodes without being named here.

use super::parts_of;
use crate::catalog::Descriptor;
use crate::catalog::routine::polymorphic;
use quorate_types::Type;

const BASE_TYPES: &str = "bit cidr citext inet regconfig regdictionary regprocedure timetz tsquery tsvector varbit";
const EXTENSIONS: &str = "btree_gin citext pg_stat_statements pg_trgm pgcrypto plpgsql unaccent uuid-ossp";
const POLYMORPHIC: [u32; 7] = [2_277, 2_283, 2_776, 3_500, 5_077, 5_078, 5_079];

/// Whether these nodes know all types and extensions that a descriptor names.
pub(super) fn knows_all_of(descriptor: &Descriptor) -> bool {
    let knows_own = match descriptor {
        Descriptor::Extension(extension) => is_listed(EXTENSIONS, &extension.name),
        Descriptor::Routine(routine) => {
            routine.parameters.iter().map(|it| it.ty).chain([routine.result]).all(knows_oid)
        }
        _ => true,
    };
    knows_own && parts_of::<Type>(descriptor).into_iter().all(knows_type)
}

fn knows_type(ty: &Type) -> bool {
    !ty.any_part(&|part| part.base_type().is_some() && !is_listed(BASE_TYPES, &part.internal_name()))
}

fn knows_oid(oid: u32) -> bool {
    match polymorphic(oid) {
        Some(_) => POLYMORPHIC.contains(&oid),
        None => Type::from_oid(oid, -1).is_none_or(|ty| knows_type(&ty)),
    }
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|known| known == name)
}
