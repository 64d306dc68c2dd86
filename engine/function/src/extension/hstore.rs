//! The functions and operators of `hstore`.

use crate::Volatility::Immutable;
use crate::json_write::named_field;
use crate::value::as_array;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::{self, ListBuilder, TextBuilder};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::hstore::{
    HstorePair, HstorePairs, from_array, from_pairs, from_values, parse, to_json,
};
use quorate_types::{Array, Dimension, Json, Type, Value, interrupt};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) const OPERATORS: &[(&str, &str)] = &[
    ("->", "hstore.fetchval"),
    ("->", "hstore.slice_array"),
    ("?", "hstore.exist"),
    ("?|", "hstore.exists_any"),
    ("?&", "hstore.exists_all"),
    ("-", "hstore.delete"),
    ("||", "hstore.hs_concat"),
    ("@>", "hstore.hs_contains"),
    ("<@", "hstore.hs_contained"),
    ("%%", "hstore.hstore_to_array"),
    ("%#", "hstore.hstore_to_matrix"),
    ("#=", "hstore.populate_record"),
    ("#<#", "hstore.hstore_lt"),
    ("#<=#", "hstore.hstore_le"),
    ("#>#", "hstore.hstore_gt"),
    ("#>=#", "hstore.hstore_ge"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("hstore.hstore(text, text) -> hstore; hstore.tconvert(text, text) -> hstore", Immutable, |c| {
        if c.arg(0).is_null() { Ok(Value::Null) } else { from_pairs([(c.text(0), c.arg(1).as_str())]) }
    })
    .takes_nulls(),
    builtin("hstore.hstore(text[], text[]) -> hstore", Immutable, hstore_from_arrays).takes_nulls(),
    builtin("hstore.hstore(text[]) -> hstore", Immutable, |c| from_array(c.arg(0))),
    // The name of the type called as a function is a cast, which must not lose against the forms above.
    builtin("hstore.hstore(text) -> hstore", Immutable, |c| parse(c.text(0))),
    builtin("hstore.hstore(hstore) -> hstore", Immutable, |c| Ok(c.arg(0).clone())),
    builtin("hstore.hstore(record) -> hstore", Immutable, hstore_from_record).takes_nulls(),
    builtin("hstore.populate_record(elem, hstore) -> elem", Immutable, populate).takes_nulls(),
    FETCH_VALUE_BUILTIN,
    builtin("hstore.slice_array(hstore, text[]) -> text[]", Immutable, |c| {
        let Some(keys) = as_array(c.arg(1)) else { return Ok(Value::Null) };
        let found =
            keys.values().iter().map(|key| Ok(key.as_str().and_then(|key| hstore_argument(c, 0).get(key)?).into()));
        array_with_dimensions(ListBuilder::collect(found)?, keys.dimensions().to_vec())
    }),
    builtin("hstore.slice(hstore, text[]) -> hstore", Immutable, |c| {
        let wanted = keys(c)?;
        from_pairs(hstore_argument(c, 0).iter().filter(|(key, _)| wanted.contains(key)))
    }),
    builtin("hstore.exist(hstore, text) -> bool; hstore.isexists(hstore, text) -> bool", Immutable, |c| {
        Ok(hstore_argument(c, 0).get(c.text(1)).is_some().into())
    }),
    builtin("hstore.defined(hstore, text) -> bool; hstore.isdefined(hstore, text) -> bool", Immutable, |c| {
        Ok(hstore_argument(c, 0).get(c.text(1)).flatten().is_some().into())
    }),
    builtin("hstore.exists_any(hstore, text[]) -> bool", Immutable, |c| {
        Ok(keys(c)?.into_iter().any(|key| hstore_argument(c, 0).get(key).is_some()).into())
    }),
    builtin("hstore.exists_all(hstore, text[]) -> bool", Immutable, |c| {
        Ok(keys(c)?.into_iter().all(|key| hstore_argument(c, 0).get(key).is_some()).into())
    }),
    builtin("hstore.delete(hstore, text) -> hstore", Immutable, |c| {
        from_pairs(hstore_argument(c, 0).iter().filter(|(key, _)| *key != c.text(1)))
    }),
    builtin("hstore.delete(hstore, text[]) -> hstore", Immutable, |c| {
        let unwanted = keys(c)?;
        from_pairs(hstore_argument(c, 0).iter().filter(|(key, _)| !unwanted.contains(key)))
    }),
    builtin("hstore.delete(hstore, hstore) -> hstore", Immutable, |c| {
        interrupt::spend(hstore_argument(c, 0).len())?;
        from_pairs(hstore_argument(c, 0).iter().filter(|(key, value)| hstore_argument(c, 1).get(key) != Some(*value)))
    }),
    builtin("hstore.hs_concat(hstore, hstore) -> hstore", Immutable, |c| {
        from_pairs(hstore_argument(c, 1).iter().chain(hstore_argument(c, 0).iter()))
    }),
    builtin("hstore.hs_contains(hstore, hstore) -> bool", Immutable, |c| {
        contains(hstore_argument(c, 0), hstore_argument(c, 1))
    }),
    builtin("hstore.hs_contained(hstore, hstore) -> bool", Immutable, |c| {
        contains(hstore_argument(c, 1), hstore_argument(c, 0))
    }),
    builtin("hstore.hstore_lt(hstore, hstore) -> bool", Immutable, |c| Ok((c.arg(0) < c.arg(1)).into())),
    builtin("hstore.hstore_le(hstore, hstore) -> bool", Immutable, |c| Ok((c.arg(0) <= c.arg(1)).into())),
    builtin("hstore.hstore_gt(hstore, hstore) -> bool", Immutable, |c| Ok((c.arg(0) > c.arg(1)).into())),
    builtin("hstore.hstore_ge(hstore, hstore) -> bool", Immutable, |c| Ok((c.arg(0) >= c.arg(1)).into())),
    builtin("hstore.akeys(hstore) -> text[]; hstore.skeys(hstore) -> setof text", Immutable, |c| {
        Ok(pairs_to_array(c, |(key, _)| [key.into()])?.finish(Type::Text))
    }),
    builtin("hstore.avals(hstore) -> text[]; hstore.svals(hstore) -> setof text", Immutable, |c| {
        Ok(pairs_to_array(c, |(_, value)| [value.into()])?.finish(Type::Text))
    }),
    builtin("hstore.each(hs hstore) -> setof (key text, value text)", Immutable, |c| {
        Ok(pairs_to_array(c, |pair| [Value::Record(key_and_value(pair).into())])?.finish(Type::Record))
    }),
    builtin("hstore.hstore_to_array(hstore) -> text[]", Immutable, |c| {
        Ok(pairs_to_array(c, key_and_value)?.finish(Type::Text))
    }),
    builtin("hstore.hstore_to_matrix(hstore) -> text[]", Immutable, |c| {
        let lengths = [hstore_argument(c, 0).len(), 2];
        array_with_dimensions(
            pairs_to_array(c, key_and_value)?,
            lengths.map(|length| Dimension { length: length as _, lower: 1 }).to_vec(),
        )
    }),
    builtin("hstore.hstore_to_json(hstore) -> json", Immutable, |c| {
        Ok(Value::Json(to_json(c.arg(0))?.to_text().into()))
    }),
    builtin("hstore.hstore_to_jsonb(hstore) -> jsonb", Immutable, |c| Ok(Value::Jsonb(Arc::new(to_json(c.arg(0))?)))),
    builtin("hstore.hstore_to_json_loose(hstore) -> json", Immutable, |c| {
        Ok(Value::Json(loose_json(hstore_argument(c, 0))?.into()))
    }),
    builtin("hstore.hstore_to_jsonb_loose(hstore) -> jsonb", Immutable, |c| {
        Ok(Value::Jsonb(Arc::new(Json::parse(&loose_json(hstore_argument(c, 0))?)?)))
    }),
];

const FETCH_VALUE_BUILTIN: Builtin = builtin("hstore.fetchval(hstore, text) -> text", Immutable, |c| {
    Ok(hstore_argument(c, 0).get(c.text(1)).flatten().into())
});

/// `h['key']`, which is the same function as `h -> 'key'` so that one index serves both.
pub static HSTORE_SUBSCRIPT_FETCH: Builtin = FETCH_VALUE_BUILTIN;

/// The map after `SET h['key'] = value`.
pub static HSTORE_SUBSCRIPT_ASSIGN: Builtin = builtin("hstore_assign(hstore, text, text) -> hstore", Immutable, |c| {
    let null = || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "hstore subscript in assignment must not be null");
    let new = (c.arg(1).as_str().ok_or_else(null)?, c.arg(2).as_str());
    from_pairs(std::iter::once(new).chain(hstore_argument(c, 0).iter()))
})
.takes_nulls();

fn hstore_argument<'a>(call: &Call<'a>, index: usize) -> HstorePairs<'a> {
    HstorePairs::of(call.arg(index))
}

/// The elements of the second argument, without NULL.
fn keys<'a>(call: &Call<'a>) -> Result<BTreeSet<&'a str>> {
    let values = as_array(call.arg(1)).map(Array::values).unwrap_or_default();
    values.iter().filter_map(Value::as_str).map(|key| interrupt::spend(8).map(|()| key)).collect()
}

fn key_and_value((key, value): HstorePair<'_>) -> [Value; 2] {
    [key.into(), value.into()]
}

fn pairs_to_array<const N: usize>(
    call: &Call<'_>,
    values: impl Fn(HstorePair<'_>) -> [Value; N],
) -> Result<ListBuilder> {
    ListBuilder::collect(hstore_argument(call, 0).iter().flat_map(values).map(Ok))
}

fn array_with_dimensions(texts: ListBuilder, dimensions: Vec<Dimension>) -> Result<Value> {
    if texts.values().is_empty() {
        return Ok(texts.finish(Type::Text));
    }
    Ok(Value::Array(Arc::new(Array::with_dimensions(Type::Text, dimensions, texts.into_values())?)))
}

fn contains(whole: HstorePairs<'_>, part: HstorePairs<'_>) -> Result<Value> {
    for (key, value) in part.iter() {
        interrupt::spend(8)?;
        if whole.get(key) != Some(value) {
            return Ok(false.into());
        }
    }
    Ok(true.into())
}

fn hstore_from_arrays(call: &Call<'_>) -> Result<Value> {
    let (Some(keys), values) = (as_array(call.arg(0)), as_array(call.arg(1))) else { return Ok(Value::Null) };
    if keys.dimensions().len() > 1 || values.is_some_and(|values| values.dimensions().len() > 1) {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts"));
    }
    if values.is_some_and(|values| values.dimensions() != keys.dimensions()) {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "arrays must have same bounds"));
    }
    let values = values.map(Array::values).unwrap_or_default().iter().chain(std::iter::repeat(&Value::Null));
    from_values(keys.values().iter().zip(values))
}

fn fields(row: &Value) -> &[Value] {
    if let Value::Record(fields) = row { fields } else { &[] }
}

/// A row that is NULL gives the names of its type's fields, each with NULL.
fn hstore_from_record(call: &Call<'_>) -> Result<Value> {
    let given = fields(call.arg(0));
    let ty = &*quorate_types::record_types::row_type(given, call.arg_type(0), call.types);
    let count = if let Type::Row(row) = ty.base() { row.fields.len() } else { given.len() };
    let mut texts = ListBuilder::default();
    for at in 0..count {
        let field = given.get(at).unwrap_or(&Value::Null);
        let (name, ty) = named_field(ty, at, field);
        texts.push(name.into())?;
        texts.push(
            (!field.is_null()).then(|| budget::to_text_within_budget(field, &ty, call.types)).transpose()?.into(),
        )?;
    }
    from_array(&texts.finish(Type::Text))
}

fn populate(call: &Call<'_>) -> Result<Value> {
    let Type::Row(row) = call.ty.base() else {
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, "first argument must be a rowtype"));
    };
    if call.arg(1).is_null() {
        return Ok(call.arg(0).clone());
    }
    let values = row.fields.iter().enumerate().map(|(at, (name, ty))| match hstore_argument(call, 1).get(name) {
        Some(Some(text)) => Value::parse(text, ty, call.types),
        Some(None) => Ok(Value::Null),
        None => Ok(fields(call.arg(0)).get(at).cloned().unwrap_or_default()),
    });
    Ok(Value::Record(ListBuilder::collect(values)?.into_values().into()))
}

/// The text of an object in which `t`, `f` and numbers are no strings.
fn loose_json(pairs: HstorePairs<'_>) -> Result<String> {
    let is_number = |text: &str| {
        text.starts_with(|first: char| first == '-' || first.is_ascii_digit())
            && text.ends_with(|last: char| last.is_ascii_digit())
            && Json::check(text).is_ok()
    };
    let mut out = TextBuilder::default();
    out.push("{")?;
    for (at, (key, value)) in pairs.iter().enumerate() {
        out.push(if at == 0 { "" } else { ", " })?;
        crate::json_write::write_quoted_string(key, &mut out)?;
        out.push(": ")?;
        match value {
            None => out.push("null"),
            Some("t") => out.push("true"),
            Some("f") => out.push("false"),
            Some(number) if is_number(number) => out.push(number),
            Some(text) => crate::json_write::write_quoted_string(text, &mut out),
        }?;
    }
    out.push("}").map(|()| out.into_string())
}
