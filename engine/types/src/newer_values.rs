//! The values that PostgreSQL has had since version 16 or 17, and Quorate since cluster version 6: infinite intervals, and
//! labels of `ltree` with a hyphen or more than 255 characters. Their stored form is the usual one, so an older node would
//! misread them without an error.

use crate::named::base::{lquery::LQUERY, ltree, ltxtquery::LTXTQUERY};
use crate::{Type, Value};

/// Whether a type has such values, or a part of it has.
pub fn type_allows_newer_values(ty: &Type) -> bool {
    ty.any_part(&|part| matches!(part, Type::Interval(_)) || has_ltree_labels(part))
}

/// Whether a value of this type is one of them, or holds one.
pub fn contains_newer_value(value: &Value, ty: &Type) -> bool {
    match (value, ty.base()) {
        (Value::Interval(interval), _) => interval.is_infinite(),
        (Value::Array(array), Type::Array(element)) => {
            array.values().iter().any(|value| contains_newer_value(value, element))
        }
        (Value::Record(values), Type::Row(row)) => {
            values.iter().zip(&row.fields).any(|(value, (_, ty))| contains_newer_value(value, ty))
        }
        (_, base) => has_ltree_labels(base) && ltree::has_label_needing_v6(value),
    }
}

fn has_ltree_labels(ty: &Type) -> bool {
    ty.base_type().is_some_and(|base| [&ltree::LTREE, &LQUERY, &LTXTQUERY].contains(&base))
}
