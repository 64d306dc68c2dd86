//! Calls of functions, and the bodies of those that need the session or the catalog.
//!
//! Every function is declared in `quorate_function`. One that works on values alone has its body there; the others have a
//! tag, which `session`, `catalog` and `privilege` match. `sets` calls the functions that return rows.

mod catalog;
mod definition;
mod privilege;
mod session;
pub mod sets;

use super::Env;
use quorate_function::hosted::Tag;
use quorate_function::value::{length, text_value};
use quorate_function::{Body, text};
use quorate_planner::plan::{Expr, Function};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::{Type, Value};

pub use definition::{
    check_columns, description, index_definition, kept_default, shown_check, shown_default, shown_expression,
};

pub use privilege::acl_value;

/// A call together with the session that makes it.
pub struct Call<'a> {
    values: quorate_function::Call<'a>,
    /// The arguments, for their types.
    pub exprs: &'a [Expr],
    pub env: &'a Env,
}

impl<'a> std::ops::Deref for Call<'a> {
    type Target = quorate_function::Call<'a>;

    fn deref(&self) -> &Self::Target {
        &self.values
    }
}

/// Calls a function over a row.
pub fn call(env: &Env, function: Function, exprs: &[Expr], ty: &Type, row: &[Value]) -> Result<Value> {
    // `eval_all` would release the memory of the arguments before the call.
    let args: Result<Vec<Value>> = exprs.iter().map(|expr| env.eval(expr, row)).collect();
    call_values(env, function, &args?, exprs, ty)
}

/// Calls a function with values.
pub fn call_values(env: &Env, function: Function, args: &[Value], exprs: &[Expr], ty: &Type) -> Result<Value> {
    if function.is_strict() && args.iter().any(Value::is_null) {
        return Ok(Value::Null);
    }
    interrupt::spend(args.iter().map(length).sum::<usize>() / 64)?;
    with_call(env, args, exprs, ty, |call| match function.body() {
        Body::Pure(body) => body(call),
        Body::Hosted(Tag::Session(function)) => session::call(function, call),
        Body::Hosted(Tag::Catalog(function)) => catalog::call(function, call),
        Body::Hosted(Tag::Privilege(function)) => privilege::call(function, call),
    })
}

fn with_call<T>(env: &Env, args: &[Value], exprs: &[Expr], ty: &Type, body: impl FnOnce(&Call<'_>) -> T) -> T {
    let arg_types = &|index: usize| exprs.get(index).map(Expr::ty);
    let values = quorate_function::Call { args, arg_types, ty, types: &env.types, regexes: &env.regexes };
    body(&Call { values, exprs, env })
}
