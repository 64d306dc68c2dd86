//! Expressions that the catalog keeps as text, in the form that `pg_get_expr` gives them: tools print and parse it.
//!
//! ```text
//!  kept                     shown                                     shown with `pretty`
//!  price >= 0               (price >= (0)::numeric)                   price >= 0::numeric
//!  code IN ('a', 'b')       ((code)::text = ANY ((ARRAY['a'::...      code::text = ANY (ARRAY['a'::...
//!  'x'                      'x'::text                                 'x'::text
//! ```
//! PostgreSQL keeps the tree that binding makes, with the types of all literals and the casts that operators and
//! functions ask for. Here the text is bound again to learn them: `tree` adds what goes without saying, `print` writes.
//! `quantified` has IN, ANY and ALL, `parts` subscripts and fields. `query`, `from` and `in_query` do the same for the query of a view.

mod cast;
mod from;
mod in_query;
mod layout;
mod parts;
mod print;
mod quantified;
mod query;
mod tree;
pub(super) mod view;

pub(super) use tree::strip;

use super::ddl::constraint;
use super::scope::{Level, Scope};
use super::{BindContext, Binder};
use crate::catalog::{CatalogView, ColumnId, SearchPath, Table};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, meter};

/// The clause in which columns are shown with the name of their row.
const TRIGGER_CONDITION: &str = "trigger WHEN conditions";

fn without_form() -> Error {
    Error::unsupported("this expression has no other form", "It is shown as it was written.")
}

/// An expression to be shown.
#[derive(Clone, Copy, Debug)]
pub struct ShownExpression<'a> {
    /// As the catalog keeps it.
    pub text: &'a str,
    /// The table whose columns it may name.
    pub table: Option<&'a Table>,
    /// The type of the column that takes the value.
    pub target: Option<&'a Type>,
    /// Without the parentheses that no reader needs.
    pub pretty: bool,
}

impl ShownExpression<'_> {
    /// The text for tools; the text as it is kept if it holds something that has no other form here.
    pub fn write(&self, catalog: &CatalogView, path: &SearchPath, types: &TypeContext) -> String {
        let own = ShownExpression { text: &catalog.with_built_in_calls(path, self.text), ..*self };
        let mut binder = own.binder(catalog, path);
        binder.types = types.clone();
        meter::run(|| own.tree(&mut binder))
            .map_or_else(|_| own.text.to_owned(), |tree| print::write(&tree, self.pretty))
    }

    /// Whether a kept text means the same when it is shown twice, as `pg_get_expr` does with the columns of the catalog. Showing drops
    /// the mark by which patterns see the padding of a `char(n)`.
    pub fn can_be_shown_twice(text: &str) -> bool {
        !text.contains("::bpchar::bpchar")
    }

    /// As [`ShownExpression::write`], for the WHEN of a trigger, which names the rows `old` and `new` of the table.
    pub fn write_for_trigger(&self, catalog: &CatalogView, path: &SearchPath, types: &TypeContext) -> String {
        let mut binder = self.binder(catalog, path);
        binder.types = types.clone();
        let scope = self.table.map(|table| binder.trigger_scope(table)).unwrap_or_default();
        binder.levels.push(Level::with_scope(TRIGGER_CONDITION, scope));
        let text = catalog.with_built_in_calls(path, self.text);
        let shown = meter::run(|| binder.shown(&constraint::parse_expr(&text)?));
        shown.map_or_else(|_| text.to_string(), |shown| print::write(&binder.as_type(shown, &Type::Bool), self.pretty))
    }

    /// The columns of the table that it names, in order, each once.
    pub fn columns(&self, catalog: &CatalogView, path: &SearchPath) -> Vec<ColumnId> {
        let mut binder = self.binder(catalog, path);
        let named = self
            .table
            .and_then(|table| binder.named_in(table, &catalog.with_built_in_calls(path, self.text)).ok())
            .unwrap_or_default();
        let mut columns: Vec<ColumnId> = Vec::new();
        for (column, _) in named {
            if !columns.contains(&column) {
                columns.push(column);
            }
        }
        columns
    }

    fn binder<'c>(&'c self, catalog: &'c CatalogView, path: &'c SearchPath) -> Binder<'c> {
        let context = BindContext { catalog, path, sql: self.text, parameters: &[], literals: false, actor: None };
        Binder { reads_as_stored: true, ..Binder::new(context) }
    }

    fn tree(&self, binder: &mut Binder<'_>) -> Result<tree::Tree> {
        let parsed = constraint::parse_expr(self.text)?;
        let scope = match self.table {
            Some(table) => Scope::of_table(binder.row_scope(table, &table.name, None).table),
            None => Scope::default(),
        };
        binder.levels.push(Level::with_scope("expressions of the catalog", scope));
        let shown = binder.shown(&parsed)?;
        // A cast to the column's type goes without saying, but a literal has its type from there.
        match self.target.filter(|_| shown.1 == Type::Unknown) {
            Some(target) => Ok(binder.as_type(shown, target.base())),
            None => Ok(binder.as_type(shown, &Type::Unknown)),
        }
    }
}
