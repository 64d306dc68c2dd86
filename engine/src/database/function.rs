//! Scalar functions written in Rust: their signatures, and the conversion of their arguments, results and failures.
//!
//! The planner calls them native functions, and decides where they can be called (`quorate_planner::catalog::native`).

use super::from_value::{FromValue, describe};
use super::into_value::IntoValue;
use super::params::coerce_params;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::sql::types::{Type, TypeContext, Value};
use quorate_planner::catalog::native::{NativeFunction, is_built_in_name};
use quorate_types::Type as DeclaredType;
use quorate_types::identifier::{quote_ident, truncate_name};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// A closure or function that SQL can call; see [`Builder::function`](super::Builder::function).
///
/// It is implemented for all `Fn(A, B, ...) -> quorate::Result<R>` with up to eight arguments that are [`FromValue`],
/// and a result that is [`IntoValue`].
#[diagnostic::on_unimplemented(
    note = "give each argument an owned type that implements `FromValue`, and return a `quorate::Result`",
    note = "for example: `|text: String| Ok(text.len())`"
)]
pub trait ScalarFunction<Args>: Send + Sync + 'static {
    /// The number of arguments.
    #[doc(hidden)]
    const ARITY: usize;

    /// Converts the arguments, and calls the function.
    #[doc(hidden)]
    fn call(&self, arguments: &mut FunctionArguments<'_>) -> Result<Value>;
}

macro_rules! scalar_functions {
    ($($arity:literal ($($argument:ident)*))*) => { $(
        impl<Func, Out, $($argument),*> ScalarFunction<($($argument,)*)> for Func
        where
            Func: Fn($($argument),*) -> Result<Out> + Send + Sync + 'static,
            Out: IntoValue,
            $($argument: FromValue,)*
        {
            const ARITY: usize = $arity;

            #[allow(non_snake_case, unused_variables, reason = "each argument is named after its type")]
            fn call(&self, arguments: &mut FunctionArguments<'_>) -> Result<Value> {
                $(let Some($argument) = arguments.take::<$argument>()? else { return Ok(Value::Null) };)*
                self($($argument),*).map(Out::into_value)
            }
        }
    )* };
}

scalar_functions! {
    0 () 1 (A) 2 (A B) 3 (A B C) 4 (A B C D) 5 (A B C D E) 6 (A B C D E F) 7 (A B C D E F G) 8 (A B C D E F G H)
}

/// The arguments of one call, which are taken in their order.
#[doc(hidden)]
pub struct FunctionArguments<'a> {
    values: &'a [Value],
    signature: &'a Signature,
    context: &'a TypeContext,
    taken: usize,
}

impl FunctionArguments<'_> {
    /// The next argument; `None` if it is NULL and `T` cannot hold that.
    fn take<T: FromValue>(&mut self) -> Result<Option<T>> {
        let (declared, ty) = &self.signature.parameters[self.taken];
        let value = &self.values[self.taken];
        self.taken += 1;
        match T::from_column(declared.export(value, self.context)?, ty, Some(self.context)) {
            None if !value.is_null() => Err(self.misfit_error(ty, &T::full_type_name())),
            converted => Ok(converted),
        }
    }

    fn misfit_error(&self, ty: &Type, rust_type: &str) -> Error {
        let message = format!("argument {} is {}, and does not fit {rust_type}", self.taken, describe(false, ty));
        Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
    }
}

type ErasedFunction = dyn Fn(&mut FunctionArguments<'_>) -> Result<Value> + Send + Sync;

/// A function as a builder was given it.
#[derive(Clone)]
struct Registration {
    signature: String,
    arity: usize,
    function: Arc<ErasedFunction>,
}

/// The functions of a builder. It only carries them, and so stays `UnwindSafe` as it was without them.
#[derive(Clone, Default)]
pub(super) struct FunctionList(Vec<Registration>);

impl std::panic::UnwindSafe for FunctionList {}
impl std::panic::RefUnwindSafe for FunctionList {}

impl FunctionList {
    pub(super) fn add<Args, F: ScalarFunction<Args>>(&mut self, signature: &str, function: F) {
        let function: Arc<ErasedFunction> = Arc::new(move |arguments| function.call(arguments));
        self.0.push(Registration { signature: signature.to_owned(), arity: F::ARITY, function });
    }

    /// Checks the signatures, and returns the functions as the catalog of a node takes them.
    pub(super) fn resolve(self) -> Result<BTreeMap<String, NativeFunction>> {
        let mut functions = BTreeMap::new();
        for Registration { signature: text, arity, function } in self.0 {
            let refuse = |reason: String| Error::of_kind(ErrorKind::Config, format!("function \"{text}\": {reason}"));
            let signature = Signature::parse(&text).map_err(refuse)?;
            if signature.parameters.len() != arity {
                return Err(refuse(format!("the number of the closure's arguments is {arity}")));
            }
            let name = signature.name.clone();
            let native = NativeFunction {
                parameters: signature.parameters.iter().map(|(declared, _)| declared.clone()).collect(),
                result: signature.result.0.clone(),
                body: Box::new(move |values, context| signature.invoke(&*function, values, context)),
            };
            if functions.insert(name, native).is_some() {
                return Err(refuse("its name is registered twice".to_owned()));
            }
        }
        Ok(functions)
    }
}

impl std::fmt::Debug for FunctionList {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|function| &function.signature)).finish()
    }
}

/// `name(type, ...) -> type`. Each type is kept as the engine knows it, and as the Rust API presents it.
struct Signature {
    name: String,
    parameters: Vec<(DeclaredType, Type)>,
    result: (DeclaredType, Type),
}

impl Signature {
    fn parse(text: &str) -> Result<Signature, String> {
        let malformed = || "write a signature as in \"repeat_word(text, int) -> text\"".to_owned();
        let (call, result) = text.split_once("->").ok_or_else(malformed)?;
        let (name, list) =
            call.trim_end().strip_suffix(')').and_then(|call| call.split_once('(')).ok_or_else(malformed)?;
        let name = name.trim().to_ascii_lowercase();
        if is_built_in_name(&name) {
            return Err(format!("SQL has a meaning for {name} already"));
        }
        if quote_ident(&name) != name || truncate_name(&name) != name {
            return Err("the name must need no quotes or schema, and have at most 63 bytes".to_owned());
        }
        let parameters = match list.trim() {
            "" => Vec::new(),
            list => list.split(',').map(parse_type).collect::<Result<_, _>>()?,
        };
        Ok(Signature { name, parameters, result: parse_type(result)? })
    }

    /// Calls the function. Its errors and panics become those of the statement.
    fn invoke(&self, function: &ErasedFunction, values: &[Value], context: &TypeContext) -> Result<Value> {
        let mut arguments = FunctionArguments { values, signature: self, context, taken: 0 };
        let outcome = match catch_unwind(AssertUnwindSafe(|| function(&mut arguments))) {
            Ok(Ok(value)) => self.fit_result(value, context),
            Ok(Err(error)) => Err(to_statement_error(error)),
            Err(panic) => {
                let text = panic.downcast_ref::<&str>().copied().or(panic.downcast_ref::<String>().map(String::as_str));
                let message = format!("function {} panicked: {}", self.name, text.unwrap_or("no message"));
                Err(Error::new(SqlState::EXTERNAL_ROUTINE_EXCEPTION, message))
            }
        };
        outcome.map_err(|error| error.with_context(format!("Rust function {}", self.name)))
    }

    /// Fits a result to its declared type, as a parameter is fitted.
    fn fit_result(&self, mut value: Value, context: &TypeContext) -> Result<Value> {
        use std::slice::{from_mut, from_ref};
        let (declared, ty) = &self.result;
        let given = value.natural_type();
        match coerce_params(from_mut(&mut value), from_ref(ty), from_ref(declared), || context.clone()) {
            Ok(()) => declared.import(&value, context),
            Err(error) if error.kind() == ErrorKind::Params => {
                let message = format!("the result is of type {}, not {}", given.sql_name(), declared.sql_name());
                Err(Error::new(SqlState::DATATYPE_MISMATCH, message))
            }
            Err(error) => Err(error),
        }
    }
}

fn parse_type(text: &str) -> Result<(DeclaredType, Type), String> {
    let is_concrete = |ty: &DeclaredType| {
        !matches!(ty.element().unwrap_or(ty), DeclaredType::Record | DeclaredType::Unknown | DeclaredType::Void)
    };
    match DeclaredType::by_spelling(text.trim()) {
        Some(declared) if is_concrete(&declared) && !text.contains('(') => {
            let presented = declared.outward();
            Ok((declared, presented))
        }
        _ => Err(format!("\"{}\" is not a built-in type without modifiers", text.trim())),
    }
}

/// An error of the function as one of its statement. Only errors about data keep their SQLSTATE: the session would
/// take most others for news of its own transaction, and would run it again or report its outcome as unknown.
fn to_statement_error(error: Error) -> Error {
    match error.sqlstate() {
        Some(state) if ["22", "23", "P0"].iter().any(|class| state.as_str().starts_with(class)) => error.without_span(),
        _ => Error::new(SqlState::EXTERNAL_ROUTINE_EXCEPTION, error.message().to_owned()).with_source(error),
    }
}
