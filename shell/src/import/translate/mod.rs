//! SQLite's expressions and queries in PostgreSQL's dialect, with SQLite's meaning.
//!
//! ```text
//!   substr(card, -4)             right(card, 4)
//!   stock / boxes                (stock / nullif(boxes, 0))
//!   code = 0 AND sold            ((code = '0') AND (sold <> 0))         code is TEXT, sold is INTEGER
//! ```
//! One pass parses and translates. Each part becomes an `Expr`, which knows the storage class, affinity and collation
//! that it has in SQLite. A part has one of three outcomes: SQL that `shell/tests/import/seeded.rs` shows to be equal,
//! SQL with a doubt that says how it may differ, or a [`Untranslatable`].
//!
//! | file | job |
//! |---|---|
//! | `expr` | a translated expression and its kind |
//! | `scope` | tables, columns and aliases by name |
//! | `parse` | the grammar of expressions |
//! | `query`, `from` | the grammar of queries |
//! | `convert` | conversions between kinds |
//! | `compare` | comparisons, affinity, collations and `LIKE` |
//! | `arithmetic` | operators and functions of numbers |
//! | `function`, `aggregate`, `time` | scalar functions; aggregates and windows; dates and times |
//! | `column` | the fields of a table, and values that are stored in a column |
//!
//! Each call of `add_caveat` raises a doubt. Some depend on the values in the dump. The common ones concern:
//!
//! - an expression over a column with values of several classes, or whose result has several classes;
//! - a comparison of dates that are stored in several formats, or a date function of texts that are not ISO 8601;
//! - sorting or grouping by a `NOCASE` column with non-ASCII characters;
//! - `->`, `->>`, `concat`, `concat_ws` and row values;
//! - `round`, `char` or a shift whose count is not constant.
//!
//! Some differences raise no doubt. `docs/migrating.md` lists them, and these are further details:
//!
//! - The last digit may differ in sums, averages, `log10`, `round` of a value exactly halfway, and fractions of a
//!   millisecond.
//! - An order that the query does not define may differ, also in `group_concat` and for a subquery's first row.
//! - `NOCASE` folds all letters in a key, and where a partial index or a generated column compares it with an ASCII
//!   constant. So do `lower` and `upper` in an index key. That lets the user's own queries use the index.
//!
//! Invariant: recursion and output are bounded, also where the SQL repeats an operand.

mod aggregate;
mod arithmetic;
mod column;
mod compare;
mod convert;
mod expr;
mod from;
mod function;
mod parse;
mod query;
mod scope;
mod time;

pub use scope::Relation;

use super::lex::Token;
use super::schema::{Column, View};
use crate::render::quoted;
use scope::{ExprPosition, Scope, TranslationContext};

/// Why there is no translation.
pub type Untranslatable = String;

/// SQL, and the ways in which its result may differ from SQLite's.
#[derive(Clone, Debug)]
pub struct Translation {
    pub sql: String,
    pub doubts: Vec<String>,
}

impl Translation {
    pub fn exact(sql: String) -> Translation {
        Translation { sql, doubts: Vec::new() }
    }

    /// Puts the SQL into a larger statement.
    pub fn map(self, wrap: impl FnOnce(String) -> String) -> Translation {
        Translation { sql: wrap(self.sql), ..self }
    }
}

/// The condition of a check.
pub fn check(table: &Relation, tokens: &[Token]) -> Result<Translation, Untranslatable> {
    translate_in_table_scope(table, ExprPosition::Query, |scope| {
        scope.convert_to_boolean(&scope.whole_expression(tokens)?)
    })
}

/// The condition of a partial index.
pub fn index_condition(table: &Relation, tokens: &[Token]) -> Result<Translation, Untranslatable> {
    translate_in_table_scope(table, ExprPosition::Stored, |scope| {
        scope.convert_to_boolean(&scope.whole_expression(tokens)?)
    })
}

/// An expression in the key of an index.
pub fn index_key(table: &Relation, tokens: &[Token]) -> Result<Translation, Untranslatable> {
    translate_in_table_scope(table, ExprPosition::IndexKey, |scope| Ok(scope.key(&scope.whole_expression(tokens)?)))
}

/// The default of a column.
pub fn default(column: &Column, tokens: &[Token]) -> Result<Translation, Untranslatable> {
    translate_in_table_scope(&Relation::default(), ExprPosition::Query, |scope| scope.default_of(column, tokens))
}

/// The type and the expression of a generated column.
pub fn generated_column(
    table: &Relation,
    column: &Column,
    tokens: &[Token],
) -> Result<(&'static str, Translation), Untranslatable> {
    let context = TranslationContext::new(&[], ExprPosition::Stored);
    let value = Scope::of_table(&context, table).generated_value(column, tokens)?;
    Ok((value.type_name(), context.finish(value.sql)))
}

/// The statement that creates a view, and the view as later ones see it.
pub fn view(view: &View, known: &[Relation]) -> Result<(Translation, Relation), Untranslatable> {
    let context = TranslationContext::new(known, ExprPosition::Query);
    let query = Scope::new(&context).query(&view.query, None)?;
    let relation = Relation::of_query(&view.name, &view.columns, &query.fields)?;
    let sql = format!("CREATE VIEW {} ({}) AS {}", quoted(&view.name), relation.column_list(), query.sql);
    Ok((context.finish(sql), relation))
}

fn translate_in_table_scope(
    table: &Relation,
    place: ExprPosition,
    translate: impl FnOnce(&Scope<'_>) -> Result<String, Untranslatable>,
) -> Result<Translation, Untranslatable> {
    let context = TranslationContext::new(&[], place);
    let sql = translate(&Scope::of_table(&context, table))?;
    Ok(context.finish(sql))
}
