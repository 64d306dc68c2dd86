//! Calls of native functions (`catalog/native.rs`).
//!
//! Only the text of a client's statement can call one. There it hides the routines of its name, so that no role can
//! divert the program's calls. Stored SQL and the bodies of routines mean the same with and without it.
//!
//! Invariant: no text that the catalog keeps calls a native function, since other nodes and programs lack it.

use crate::binder::Binder;
use crate::catalog::native::NativeFunction;
use crate::plan::Expr;
use quorate_function::hosted::NATIVE_BUILTIN;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, can_cast};
use sqlparser::tokenizer::Span;

impl<'a> Binder<'a> {
    /// The native function that a name means in the text that is being bound.
    pub(in crate::binder) fn visible_native_function(&self, name: &str) -> Option<&'a NativeFunction> {
        if self.variables.is_some() || !self.is_new_text() {
            return None;
        }
        self.context.catalog.native_function(name)
    }

    /// The call of a native function. Its name is the first argument in the plan.
    pub(in crate::binder) fn bind_native_call(
        &mut self,
        name: &str,
        function: &NativeFunction,
        values: Vec<Expr>,
        span: Span,
    ) -> Result<Expr> {
        if self.notes.borrow().is_some() {
            return Err(self.stored_native_call_error(name, span));
        }
        let fits = |(value, ty): (&Expr, &Type)| !value.is_variadic() && can_cast(value.ty(), ty, CastKind::Implicit);
        if values.len() != function.parameters.len() || !values.iter().zip(&function.parameters).all(fits) {
            let given: Vec<String> = values.iter().map(|value| value.ty().sql_name()).collect();
            let wanted: Vec<String> = function.parameters.iter().map(Type::sql_name).collect();
            let message = format!("function {name}({}) does not exist", given.join(", "));
            let hint = format!("The program has registered {name}({}).", wanted.join(", "));
            return Err(self.locate_error(Error::new(SqlState::UNDEFINED_FUNCTION, message).with_hint(hint), span));
        }
        let mut args = vec![Expr::literal(Value::text(name), Type::Text)];
        for (value, ty) in values.into_iter().zip(&function.parameters) {
            args.push(self.coerce(value, ty, CastKind::Implicit, span)?);
        }
        Ok(Expr::Call { function: &NATIVE_BUILTIN, args, ty: function.result.clone() })
    }

    /// The error for a call of a native function in SQL that is stored, or in the body of a routine.
    pub(in crate::binder) fn stored_native_call_error(&self, name: &str, span: Span) -> Error {
        let message = format!("function {name} is written in Rust, so a stored object or DO block cannot call it");
        let hint = "Other programs that open the database lack it. Call it in a statement, or write it in SQL.";
        self.locate_error(Error::unsupported(message, hint), span)
    }
}
