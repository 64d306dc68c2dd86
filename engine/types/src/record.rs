//! Rows as values: reading the text form `(1,"a b",)`, and casting field by field.

use crate::budget::ValueBudget;
use crate::error::{Error, Result, SqlState};
use crate::{CastKind, RowType, Type, TypeContext, Value, can_cast, cast};

/// Reads a row with the fields of `row`.
pub(crate) fn parse(text: &str, row: &RowType, ctx: &TypeContext) -> Result<Value> {
    let malformed = |detail: &str| {
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed record literal: \"{text}\""))
            .with_detail(detail)
    };
    let mut rest = text.trim_ascii_start().strip_prefix('(').ok_or_else(|| malformed("Missing left parenthesis."))?;
    let mut budget = ValueBudget::default();
    let mut values = Vec::with_capacity(row.fields.len());
    for (_, ty) in &row.fields {
        if !values.is_empty() {
            rest = rest.strip_prefix(',').ok_or_else(|| malformed("Too few columns."))?;
        }
        if rest.starts_with([',', ')']) {
            values.push(Value::Null);
            continue;
        }
        let (field, after) =
            parse_field_text(rest, &[',', ')']).ok_or_else(|| malformed("Unexpected end of input."))?;
        let value = Value::parse(&field, ty, ctx)?;
        budget.grow(value.heap_size())?;
        values.push(value);
        rest = after;
    }
    rest = rest.strip_prefix(')').ok_or_else(|| malformed("Too many columns."))?;
    if !rest.trim_ascii().is_empty() {
        return Err(malformed("Junk after right parenthesis."));
    }
    Ok(Value::Record(values.into()))
}

/// The text before the first of `ends` without its quotes and escapes, and the rest.
pub(crate) fn parse_field_text<'t>(text: &'t str, ends: &[char]) -> Option<(String, &'t str)> {
    let (mut plain, mut quoted) = (String::new(), false);
    let mut characters = text.char_indices().peekable();
    loop {
        match characters.next()? {
            (at, end) if !quoted && ends.contains(&end) => return Some((plain, &text[at..])),
            (_, '\\') => plain.push(characters.next()?.1),
            (_, '"') if quoted && characters.next_if(|(_, next)| *next == '"').is_some() => plain.push('"'),
            (_, '"') => quoted = !quoted,
            (_, character) => plain.push(character),
        }
    }
}

/// The type of field `at` of a row of type `ty`; the value's own if the row has no known fields.
pub(crate) fn field_type(ty: &Type, at: usize, value: &Value) -> Type {
    match ty {
        Type::Row(row) if at < row.fields.len() => row.fields[at].1.clone(),
        _ => Type::of(value),
    }
}

/// Casts the fields of a row of type `from` to those of `to`.
pub(crate) fn cast_fields(
    values: &[Value],
    from: &Type,
    to: &RowType,
    kind: CastKind,
    ctx: &TypeContext,
) -> Result<Value> {
    if values.len() != to.fields.len() {
        return Err(to.wrong_count(values.len()));
    }
    let fields = values.iter().zip(&to.fields).enumerate().map(|(at, (value, (_, wanted)))| {
        let found = field_type(from, at, value);
        if !can_cast(&found, wanted, kind.max(CastKind::Assignment)) {
            return Err(to.wrong_field(at, &found));
        }
        cast(value, &found, wanted, kind, ctx)
    });
    Ok(Value::Record(fields.collect::<Result<_>>()?))
}

impl RowType {
    /// The position and type of the field that `f1`, `f2` and so on mean in an anonymous row that has no field of that name.
    /// Earlier releases gave these names to the fields of a record that a routine returned, so bodies may still use them.
    pub fn numbered_field(&self, name: &str) -> Option<(usize, &Type)> {
        if self.table.is_some() || self.fields.iter().any(|(known, _)| known == name) {
            return None;
        }
        let digits = name.strip_prefix('f').filter(|digits| !digits.starts_with(['0', '+']))?;
        let at = digits.parse::<usize>().ok()?.checked_sub(1)?;
        self.fields.get(at).map(|(_, ty)| (at, ty))
    }

    /// The error of casting a row of `count` fields to this type.
    pub fn wrong_count(&self, count: usize) -> Error {
        let detail =
            if count < self.fields.len() { "Input has too few columns." } else { "Input has too many columns." };
        self.cannot_cast_error().with_detail(detail)
    }

    /// The error of casting a row whose field `at` has the type `found` to this type.
    pub fn wrong_field(&self, at: usize, found: &Type) -> Error {
        let wanted = self.fields.get(at).map(|(_, ty)| ty.sql_name()).unwrap_or_default();
        self.cannot_cast_error().with_detail(format!(
            "Cannot cast type {} to {wanted} in column {}.",
            found.sql_name(),
            at + 1
        ))
    }

    fn cannot_cast_error(&self) -> Error {
        let name = self.table.as_deref().unwrap_or("record");
        Error::new(SqlState::CANNOT_COERCE, format!("cannot cast type record to {name}"))
    }
}
