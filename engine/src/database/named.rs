//! Parameters by name: `:name` in a text becomes `$n` before the text is parsed.
//!
//! ```text
//!   SELECT :low, tags[1:n], ':text', :high::int, :low
//!   SELECT $1  , tags[1:n], ':text', $2   ::int, $1          padded, so that positions of errors stay right
//! ```

use super::into_value::IntoValue;
use super::params::Params;
use crate::error::{Error, ErrorKind, Result};
use crate::sql::types::Value;
use quorate_planner::parser::{Lexeme, LexemeKind, Lexer, RareToken, parse};
use std::borrow::Cow;

/// Parameters by name, for a statement that calls them `:name`. A variable alone is short for `name: name`.
///
/// ```
/// # async fn example(db: quorate::Database, id: i64) -> quorate::Result<()> {
/// db.execute("UPDATE account SET owner = :owner WHERE id = :id", quorate::params! { id, owner: "Ann" }).await?;
/// # Ok(())
/// # }
/// ```
#[macro_export]
macro_rules! params {
    (@value $name:ident) => { $name };
    (@value $name:ident $value:expr) => { $value };
    ($($name:ident $(: $value:expr)?),* $(,)?) => {
        $crate::NamedParams::default()
            $(.with(stringify!($name).trim_start_matches("r#"), $crate::params!(@value $name $($value)?)))*
    };
}

/// Parameters by name, as [`params!`](crate::params) makes them.
#[derive(Clone, Debug, Default)]
pub struct NamedParams {
    names: Vec<Cow<'static, str>>,
    values: Vec<Value>,
}

impl NamedParams {
    /// Adds the value of `:name`; the name is given without the colon.
    #[must_use]
    pub fn with(mut self, name: impl Into<Cow<'static, str>>, value: impl IntoValue) -> NamedParams {
        self.names.push(name.into());
        self.values.push(value.into_value());
        self
    }
}

impl Params for NamedParams {
    fn into_values(self) -> Vec<Value> {
        self.values
    }

    fn param_names(&self) -> Option<Vec<Cow<'static, str>>> {
        Some(self.names.clone())
    }
}

/// A struct with `#[derive(Params)]`, or a reference to one. For that macro only.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be flattened",
    note = "add `#[derive(quorate::Params)]` to it"
)]
pub trait StructParams: Params {
    /// The names of the values, in their order.
    fn field_names() -> Vec<Cow<'static, str>>;
}

/// The names of a call's values.
pub(super) struct ParamNames {
    pub(super) names: Vec<Cow<'static, str>>,
    /// Whether they are the fields of a struct, of which a statement need not use all.
    pub(super) are_fields: bool,
}

/// A text with numbers in place of its names.
#[derive(Debug, Default)]
pub(super) struct NumberedSql {
    pub(super) sql: String,
    /// The names of `$1`, `$2`, ...
    names: Vec<String>,
    /// Whether the original had a `$n` of its own.
    had_numbers: bool,
}

impl NumberedSql {
    /// Numbers the names in the order of their first use. A text that cannot be tokenized is left to the parser.
    pub(super) fn of(sql: &str) -> NumberedSql {
        let mut tokens: Vec<Lexeme> = Lexer::new(sql).collect();
        if tokens.last().is_some_and(|last| matches!(last.token, LexemeKind::Other(RareToken::Unterminated(_)))) {
            tokens.clear();
        }
        let (mut numbered, mut copied) = (NumberedSql::default(), 0);
        // For each open bracket, whether it is a subscript. A colon directly inside one belongs to a slice.
        let mut subscripts = Vec::new();
        let mut after_array = false;
        for (at, token) in tokens.iter().enumerate() {
            let text = &sql[token.start..token.end];
            let name = tokens.get(at + 1).filter(|next| next.token == LexemeKind::Word && next.start == token.end);
            match (text, name) {
                ("(", _) => subscripts.push(false),
                ("[", _) => subscripts.push(!after_array),
                (")" | "]", _) => drop(subscripts.pop()),
                (":", Some(name)) if subscripts.last() != Some(&true) => {
                    numbered.sql.push_str(&sql[copied..token.start]);
                    numbered.push_parameter(&sql[name.start..name.end]);
                    copied = name.end;
                }
                _ => {
                    numbered.had_numbers |=
                        text.starts_with('$') && token.token != LexemeKind::Other(RareToken::Dollars)
                }
            }
            after_array = text.eq_ignore_ascii_case("array") || matches!(text, "[" | ",");
        }
        numbered.sql.push_str(&sql[copied..]);
        numbered
    }

    fn push_parameter(&mut self, name: &str) {
        let index = self.names.iter().position(|known| known == name).unwrap_or(self.names.len());
        if index == self.names.len() {
            self.names.push(name.to_owned());
        }
        // `LIMIT$1` would be one word.
        if self.sql.ends_with(char::is_alphabetic) {
            self.sql.push(' ');
        }
        self.sql.push_str(&format!("${:<width$}", index + 1, width = name.len()));
    }

    /// Puts named values in the order of their numbers. Each name of the text must be given once. Only a struct may
    /// have other names.
    pub(super) fn order_named_values(&self, given: &ParamNames, values: Vec<Value>) -> Result<Vec<Value>> {
        let wrong = |message: String| Error::of_kind(ErrorKind::Params, message);
        if self.names.is_empty() {
            // A syntax error may be what hides the names.
            parse(&self.sql)?;
        }
        if self.had_numbers {
            return Err(wrong("the statement has numbered parameters, but named ones were given".to_owned()));
        }
        let mut arranged = vec![None; self.names.len()];
        for (name, value) in given.names.iter().zip(values) {
            let Some(index) = self.names.iter().position(|known| known == name) else {
                if given.are_fields {
                    continue;
                }
                let error = wrong(format!("the statement has no parameter :{name}"));
                let hint = "A parameter stands outside of quotes, and in a subscript in parentheses: tags[(:index)].";
                return Err(if self.sql.contains(&format!(":{name}")) { error.with_hint(hint) } else { error });
            };
            if arranged[index].replace(value).is_some() {
                return Err(wrong(format!("parameter :{name} was given twice")));
            }
        }
        let values = arranged.into_iter().zip(&self.names);
        values.map(|(value, name)| value.ok_or_else(|| wrong(format!("parameter :{name} was not given")))).collect()
    }
}
