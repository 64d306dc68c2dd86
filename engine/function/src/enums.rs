//! Functions of enums. They read the labels from the type of their argument, which may be NULL.

use crate::Volatility::Stable;
use crate::{Builtin, Call, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::{EnumLabel, EnumLabels};
use quorate_types::{Array, Value};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("enum_first(enum) -> enum", Stable, |c| first_or_last_label(c, labels(c).first())).takes_nulls(),
    builtin("enum_last(enum) -> enum", Stable, |c| first_or_last_label(c, labels(c).last())).takes_nulls(),
    builtin("enum_range(enum) -> array", Stable, |c| Ok(array(c, labels(c)))).takes_nulls(),
    builtin("enum_range(enum, enum) -> array", Stable, |c| Ok(array(c, labels_between(c)))).takes_nulls(),
];

fn labels<'a>(call: &Call<'a>) -> &'a [EnumLabel] {
    call.arg_type(0).labels().map_or(&[], EnumLabels::all)
}

fn first_or_last_label(call: &Call<'_>, label: Option<&EnumLabel>) -> Result<Value> {
    label.map(EnumLabel::value).ok_or_else(|| {
        let message = format!("enum {} contains no values", call.ty);
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
    })
}

/// The labels from the first argument to the second; NULL leaves that end open.
fn labels_between<'a>(call: &Call<'a>) -> &'a [EnumLabel] {
    let place = |index| call.arg_type(0).labels()?.position(call.arg(index));
    let all = labels(call);
    all.get(place(0).unwrap_or(0)..place(1).map_or(all.len(), |last| last + 1)).unwrap_or_default()
}

fn array(call: &Call<'_>, labels: &[EnumLabel]) -> Value {
    Value::Array(Arc::new(Array::new(call.arg_type(0), labels.iter().map(EnumLabel::value).collect())))
}
