//! The arguments of a call, and the settings that a function may depend on.

use crate::regexes::RegexCache;
use crate::to_char::{DateFormat, NumberFormat};
use quorate_types::error::Result;
use quorate_types::search::TsQuery;
use quorate_types::{Numeric, Type, TypeContext, Value, Zone};
use std::sync::Arc;

/// A function call. The arguments have the types of the signature that the binder chose.
#[derive(Clone, Copy)]
pub struct Call<'a> {
    pub args: &'a [Value],
    /// The type of the argument at a position.
    pub arg_types: &'a dyn Fn(usize) -> Option<&'a Type>,
    /// Type of the result.
    pub ty: &'a Type,
    /// Time zone, styles and the time of the transaction. A function that reads them is not immutable.
    pub types: &'a TypeContext,
    /// The statement's compiled patterns and parsed arguments.
    pub regexes: &'a RegexCache,
}

impl<'a> Call<'a> {
    /// Argument `index`, which the signature requires.
    pub fn arg(&self, index: usize) -> &'a Value {
        self.args.get(index).unwrap_or(&Value::Null)
    }

    /// Argument `index` as text; empty if it is absent or not a text.
    pub fn text(&self, index: usize) -> &'a str {
        self.args.get(index).and_then(Value::as_str).unwrap_or_default()
    }

    /// Argument `index` as an integer; 0 if it is absent or not an integer.
    pub fn int(&self, index: usize) -> i64 {
        self.args.get(index).and_then(Value::as_i64).unwrap_or_default()
    }

    /// Argument `index`, if it was given.
    pub fn optional_arg(&self, index: usize) -> Option<&'a Value> {
        self.args.get(index)
    }

    /// Argument `index` as a double.
    pub fn float(&self, index: usize) -> f64 {
        self.args.get(index).and_then(Value::as_f64).unwrap_or_default()
    }

    /// Argument `index` as an exact number, if it is one.
    pub fn number(&self, index: usize) -> Option<Numeric> {
        match self.args.get(index)? {
            Value::Numeric(number) => Some(number.clone()),
            other => other.as_i64().map(Numeric::from),
        }
    }

    /// Argument `index` as a boolean; `otherwise` if it is absent.
    pub fn flag(&self, index: usize, otherwise: bool) -> bool {
        self.optional_arg(index).map_or(otherwise, Value::is_true)
    }

    /// Argument `index` as bytes: those of a bytea, or of a text in UTF-8.
    pub fn bytes(&self, index: usize) -> &'a [u8] {
        crate::value::bytes(self.arg(index))
    }

    /// The zone that argument `index` names, as in `AT TIME ZONE`.
    pub(crate) fn zone(&self, index: usize) -> Result<Arc<Zone>> {
        self.regexes.arguments().zones.get(self.text(index), Zone::by_name)
    }

    /// Argument `index` as a format of dates.
    pub(crate) fn date_format(&self, index: usize) -> Result<Arc<DateFormat>> {
        self.regexes.arguments().date_formats.get(self.text(index), DateFormat::parse)
    }

    /// Argument `index` as a format of numbers.
    pub(crate) fn number_format(&self, index: usize) -> Result<Arc<NumberFormat>> {
        self.regexes.arguments().number_formats.get(self.text(index), NumberFormat::parse)
    }

    /// Argument `index`, which is a `tsquery`.
    pub(crate) fn text_query(&self, index: usize) -> Result<Arc<TsQuery>> {
        self.regexes.arguments().text_queries.get_by_bytes(self.bytes(index), || TsQuery::of(self.arg(index)))
    }

    /// The type of argument `index`.
    pub fn arg_type(&self, index: usize) -> &'a Type {
        (self.arg_types)(index).unwrap_or(&Type::Unknown)
    }

    /// Argument `index` in its text format.
    pub fn arg_as_text(&self, index: usize) -> String {
        let mut out = String::new();
        if let Some(value) = self.optional_arg(index) {
            value.write_text(self.arg_type(index), self.types, &mut out);
        }
        out
    }
}
