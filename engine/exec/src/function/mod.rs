//! Functions: what each does to its arguments. Names and signatures are the binder's.
//!
//! ```text
//!   text.rs  regexp.rs  math.rs  time.rs  array.rs     by the kind of their arguments
//!   json.rs  json_edit.rs  json_write.rs  json_path.rs
//!   to_char/                                         values by a format, and back
//!   session.rs  catalog.rs  privilege.rs             facts of the session, of the catalog, and rights
//!   series.rs  sets.rs                               functions that return sets of rows
//! ```
//! Invariant: a strict function never sees NULL.

pub mod array;
mod array_parts;
mod catalog;
mod definition;
pub mod json;
mod json_edit;
mod json_path;
pub mod json_write;
pub mod math;
mod md5;
mod privilege;
mod regexp;
pub mod series;
mod session;
pub mod sets;
pub mod string;
mod text;
mod time;
mod to_char;

use super::Env;
use quorate_planner::plan::{Expr, Function};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::{Numeric, Text, Type, Value};

pub use definition::{
    check_columns, description, index_definition, kept_default, named_sequences, shown_check, shown_default,
};

pub use privilege::acl_value;

/// A call under way: the arguments and what they are.
pub struct Call<'a> {
    /// The arguments' values.
    pub args: &'a [Value],
    /// The arguments, for their types.
    pub exprs: &'a [Expr],
    /// Type of the result.
    pub ty: &'a Type,
    /// The session.
    pub env: &'a Env,
}

/// Calls a function over a row.
pub fn call(env: &Env, function: Function, exprs: &[Expr], ty: &Type, row: &[Value]) -> Result<Value> {
    let mut args = Vec::with_capacity(exprs.len());
    for expr in exprs {
        args.push(env.eval(expr, row)?);
    }
    call_values(env, function, &args, exprs, ty)
}

/// Calls a function with values.
pub fn call_values(env: &Env, function: Function, args: &[Value], exprs: &[Expr], ty: &Type) -> Result<Value> {
    if function.is_strict() && args.iter().any(Value::is_null) {
        return Ok(Value::Null);
    }
    interrupt::spend(args.iter().map(length).sum::<usize>() / 64)?;
    let call = Call { args, exprs, ty, env };
    match function {
        Function::Text(function) => text::call(function, &call),
        Function::Regexp(function) => regexp::call(function, &call),
        Function::Math(function) => math::call(function, &call),
        Function::Time(function) => time::call(function, &call),
        Function::Array(function) => array::call(function, &call),
        Function::ArrayPart(function) => array_parts::call(function, &call),
        Function::JsonBuild(function) => json::build(function, &call),
        Function::Json(function) => json::call(function, &call),
        Function::Session(function) => session::call(function, &call),
        Function::Catalog(function) => catalog::call(function, &call),
        Function::Privilege(function) => privilege::call(function, &call),
    }
}

/// How long it takes to go through a value, in bytes.
pub fn length(value: &Value) -> usize {
    match value {
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => text.len(),
        Value::Bytea(bytes) => bytes.len(),
        Value::Numeric(number) => number.heap_size(),
        Value::Array(array) => 16 * array.values().len(),
        _ => 0,
    }
}

impl Call<'_> {
    /// Argument `index`, which the signature requires.
    pub fn arg(&self, index: usize) -> &Value {
        self.args.get(index).unwrap_or(&Value::Null)
    }

    /// Argument `index` as text; empty if it is absent or none.
    pub fn text(&self, index: usize) -> &str {
        self.args.get(index).and_then(Value::as_str).unwrap_or_default()
    }

    /// Argument `index` as an integer; 0 if it is absent or none.
    pub fn int(&self, index: usize) -> i64 {
        self.args.get(index).and_then(Value::as_i64).unwrap_or_default()
    }

    /// Argument `index`, if it was given.
    pub fn given(&self, index: usize) -> Option<&Value> {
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

    /// Argument `index` in its text format.
    pub fn shown(&self, index: usize) -> String {
        let Some(value) = self.args.get(index) else { return String::new() };
        let mut out = String::new();
        match self.exprs.get(index) {
            Some(expr) => value.write_text(expr.ty(), &self.env.types, &mut out),
            None => out = value.to_text(&self.env.types),
        }
        out
    }
}

/// A text value.
pub fn text_value(text: impl Into<Text>) -> Value {
    Value::Text(text.into())
}
