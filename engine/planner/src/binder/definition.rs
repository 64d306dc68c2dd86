//! Texts under which the catalog keeps expressions: constants whose meaning depends on the session get their types.
//!
//! `nextval('numbers')` becomes `nextval('numbers'::regclass)`; the executor then reads the constant as the session does and
//! writes it for all (see `catalog::definition`).

use super::Binder;
use crate::catalog::definition::{depends_on_session, strings};
use crate::plan::Expr;
use quorate_types::error::Result;
use quorate_types::{CastKind, Type};

/// Binds a text as it will be bound when it is used.
type Bind<'f, 'a> = &'f mut dyn FnMut(&mut Binder<'a>, &str) -> Result<Expr>;

impl<'a> Binder<'a> {
    /// The text with a type behind each string constant that the session gives its meaning.
    pub(super) fn with_types(&mut self, text: String, bind: Bind<'_, 'a>) -> Result<String> {
        let bound = bind(self, &text)?;
        let wanted = session_constants(&bound);
        if wanted.is_empty() {
            return Ok(text);
        }
        let meant = meaning(bound);
        let mut typed = text;
        for (bytes, value) in strings(&typed).into_iter().rev() {
            for (_, ty) in wanted.iter().filter(|(constant, _)| *constant == value) {
                let cast = format!("::{ty}");
                let rest = &typed[bytes.end..];
                let is_there = rest.get(..cast.len()).is_some_and(|next| next.eq_ignore_ascii_case(&cast));
                let replaced = if is_there { cast.len() } else { 0 };
                let mut candidate = typed.clone();
                candidate.replace_range(bytes.end..bytes.end + replaced, &cast);
                // Another constant of the same text may have another type: the meaning of the whole tells.
                if is_there || bind(self, &candidate).is_ok_and(|bound| meaning(bound) == meant) {
                    typed = candidate;
                    break;
                }
            }
        }
        Ok(typed)
    }
}

/// Texts and types of the constants that are left to the session.
fn session_constants(expr: &Expr) -> Vec<(String, Type)> {
    let mut constants = Vec::new();
    expr.walk(&mut |part| {
        if let Expr::Cast { input, to, kind: _ } = part
            && let Expr::Literal { value, ty: Type::Unknown } = &**input
            && depends_on_session(to)
            && let Some(text) = value.as_str()
        {
            constants.push((text.to_owned(), to.clone()));
        }
    });
    constants
}

/// The expression, without the difference between casts that are written and casts that go without saying.
fn meaning(mut expr: Expr) -> Expr {
    expr.transform(&mut |part| {
        if let Expr::Cast { kind, .. } = part {
            *kind = CastKind::Explicit;
        }
    });
    expr
}
