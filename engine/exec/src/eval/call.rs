//! Calls of built-in functions.
//!
//! Every function is declared in `quorate_function`. One that works on values alone has its body there, and is called directly. The
//! others are hosted: they have a tag, which [`Upcalls::call_hosted`](super::Upcalls::call_hosted) matches.

use super::env::Env;
use quorate_function::BuiltinBody;
use quorate_function::value::work_bytes;
use quorate_planner::plan::{Expr, Function};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value, interrupt};

/// A call together with the session that makes it.
pub struct SessionFunctionCall<'a> {
    values: quorate_function::Call<'a>,
    /// The arguments, for their types.
    pub exprs: &'a [Expr],
    pub env: &'a Env,
}

impl<'a> std::ops::Deref for SessionFunctionCall<'a> {
    type Target = quorate_function::Call<'a>;

    fn deref(&self) -> &Self::Target {
        &self.values
    }
}

/// Counts the work of going through long arguments.
#[inline]
pub(crate) fn spend_on_arguments(function: Function, args: &[Value]) -> Result<()> {
    let steps = args.iter().map(work_bytes).sum::<usize>() / 64;
    if steps > 0 && !quorate_function::array::reads_shape_only(function) {
        interrupt::spend(steps)?;
    }
    Ok(())
}

/// Calls a function over a row.
pub(super) fn call_built_in(env: &Env, function: Function, exprs: &[Expr], ty: &Type, row: &[Value]) -> Result<Value> {
    // `eval_all` would release the memory of the arguments before the call.
    let mut args = Vec::with_capacity(exprs.len());
    for expr in exprs {
        args.push(env.eval(expr, row)?);
    }
    let (fixed, spread) = match exprs.split_last() {
        Some((last, fixed)) if last.is_variadic() => (fixed, last.ty().element()),
        _ => (exprs, None),
    };
    if function.is_strict() && args.iter().any(Value::is_null) {
        return Ok(Value::Null);
    }
    match spread.and_then(|_| args.pop()) {
        Some(Value::Array(array)) => args.extend_from_slice(array.values()),
        // To `format`, a NULL array is an empty one.
        Some(_) if function.name() != "format" => return Ok(Value::Null),
        _ => {}
    }
    spend_on_arguments(function, &args)?;
    let arg_types = &|index: usize| fixed.get(index).map(Expr::ty).or(spread);
    let values = quorate_function::Call { args: &args, arg_types, ty, types: &env.types, regexes: &env.regexes };
    let call = &SessionFunctionCall { values, exprs, env };
    match function.body() {
        BuiltinBody::Pure(body) => body(call),
        BuiltinBody::Series => Err(Error::internal("a series is called like a function of one value")),
        BuiltinBody::Hosted(tag) => env.facts.upcalls.call_hosted(tag, call),
    }
}
