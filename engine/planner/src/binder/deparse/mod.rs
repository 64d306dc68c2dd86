//! Deparsing: prints stored expressions and queries in the form of `pg_get_expr` and `pg_get_viewdef`, which tools
//! parse.
//!
//! ```text
//!  kept                     shown                                     shown with `pretty`
//!  price >= 0               (price >= (0)::numeric)                   price >= 0::numeric
//!  code IN ('a', 'b')       ((code)::text = ANY ((ARRAY['a'::...      code::text = ANY (ARRAY['a'::...
//!  'x'                      'x'::text                                 'x'::text
//! ```
//! PostgreSQL stores the bound tree, with the types of all literals and the casts that operators and functions need.
//! Here the text is bound again to recover them.
//!
//! ```text
//!   tree.rs      adds the implicit types and casts      cast.rs        casts and constants
//!   parts.rs     subscripts and fields                  quantified.rs  IN, ANY and ALL
//!   print.rs     writes a tree as text                  layout.rs      the line breaks of a query
//!   view.rs      a view's query under current names     query.rs       SELECT and set operations
//!   from.rs      the FROM clause                        in_query.rs    subqueries, aggregates and windows
//!   members.rs   the schemas of extensions in a statement that is shown as it was written; predicates.rs has its IN and LIKE
//! ```
//!
//! A definition with one of these constructs is shown as it was stored:
//!
//! - in a query: NATURAL, WINDOW, grouping sets, FOR UPDATE, ROWS FROM, and named or VARIADIC arguments in FROM;
//! - in any expression: ESCAPE, SIMILAR TO, OVERLAY, OVERLAPS, IS NORMALIZED, `substring` without FROM, `trim` with a
//!   comma, and the string search functions on a `citext`;
//! - a row constructor without a cast, and a whole-row reference that is not the argument of a function;
//! - in a table's definition: named or VARIADIC arguments, and any row that is not cast to a type.

mod cast;
mod from;
mod in_query;
mod layout;
pub(super) mod members;
mod parts;
mod predicates;
mod print;
mod quantified;
mod query;
mod tree;
pub(super) mod view;

pub(super) use tree::strip_parentheses;

use super::ddl::table::constraint;
use super::scope::{QueryLevel, Scope};
use super::{BindContext, Binder};
use crate::catalog::{CatalogView, ColumnId, SearchPath, Table};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, meter};

/// The clause in which columns are shown with the name of their row.
const TRIGGER_WHEN_CLAUSE: &str = "trigger WHEN conditions";

fn not_deparsable_error() -> Error {
    Error::unsupported("this expression has no other form", "It is shown as it was written.")
}

/// An expression to be shown.
#[derive(Clone, Copy, Debug)]
pub struct ExpressionToDeparse<'a> {
    /// The text as the catalog stores it.
    pub text: &'a str,
    /// The table whose columns it may name.
    pub table: Option<&'a Table>,
    /// The type of the column that takes the value.
    pub target: Option<&'a Type>,
    /// Whether to omit redundant parentheses.
    pub pretty: bool,
}

impl ExpressionToDeparse<'_> {
    /// The text for tools. Falls back to the stored text if it contains something that cannot be deparsed.
    pub fn write(&self, catalog: &CatalogView, path: &SearchPath, types: &TypeContext) -> String {
        self.deparsed(catalog, path, types).unwrap_or_else(|text| {
            let own = ExpressionToDeparse { text: &text, ..*self };
            own.with_enough_stack(|| own.qualified_source_text(catalog, path, |binder| own.enter_table_scope(binder)))
        })
    }

    /// The deparsed text, or else the stored one with its own operators.
    pub(super) fn deparsed(
        &self,
        catalog: &CatalogView,
        path: &SearchPath,
        types: &TypeContext,
    ) -> Result<String, String> {
        let own = ExpressionToDeparse { text: &catalog.qualify_built_in_calls(path, self.text), ..*self };
        let mut binder = own.binder(catalog, path);
        binder.types = types.clone();
        self.with_enough_stack(|| {
            let tree = meter::run(|| own.deparse_tree(&mut binder));
            tree.map(|tree| print::write(&tree, self.pretty)).map_err(|_| own.text.to_owned())
        })
    }

    /// Whether a stored text keeps its meaning when it is deparsed twice, as `pg_get_expr` does with the columns of the
    /// catalog. Deparsing drops the marker that lets patterns see the padding of a `char(n)`.
    pub fn can_deparse_twice(text: &str) -> bool {
        !text.contains("::bpchar::bpchar")
    }

    /// Like [`ExpressionToDeparse::write`], for the WHEN of a trigger, which names the rows `old` and `new` of the table.
    pub fn write_for_trigger(&self, catalog: &CatalogView, path: &SearchPath, types: &TypeContext) -> String {
        let mut binder = self.binder(catalog, path);
        binder.types = types.clone();
        let enter = |binder: &mut Binder<'_>| {
            let scope = self.table.map(|table| binder.trigger_scope(table)).unwrap_or_default();
            binder.levels.push(QueryLevel::with_scope(TRIGGER_WHEN_CLAUSE, scope));
        };
        enter(&mut binder);
        let text = catalog.qualify_built_in_calls(path, self.text);
        self.with_enough_stack(|| match meter::run(|| binder.deparse_expr(&constraint::parse_expr(&text)?)) {
            Ok(shown) => print::write(&binder.coerce_tree(shown, &Type::Bool), self.pretty),
            Err(_) => ExpressionToDeparse { text: &text, ..*self }.qualified_source_text(catalog, path, enter),
        })
    }

    /// The columns of the table that it names, in order, each once.
    pub fn columns(&self, catalog: &CatalogView, path: &SearchPath) -> Vec<ColumnId> {
        let mut binder = self.binder(catalog, path);
        let text = catalog.qualify_built_in_calls(path, self.text);
        let named = self
            .table
            .and_then(|table| self.with_enough_stack(|| binder.columns_named_in(table, &text).ok()))
            .unwrap_or_default();
        let mut columns: Vec<ColumnId> = Vec::new();
        for (column, _) in named {
            if !columns.contains(&column) {
                columns.push(column);
            }
        }
        columns
    }

    /// The executor shows expressions on its own stack, and `pg_get_expr` takes any text.
    fn with_enough_stack<T>(&self, work: impl FnOnce() -> T) -> T {
        crate::parser::stack_allowance_for(self.text).provide(work)
    }

    fn binder<'c>(&'c self, catalog: &'c CatalogView, path: &'c SearchPath) -> Binder<'c> {
        let context = BindContext { catalog, path, sql: self.text, parameters: &[], literals: false, actor: None };
        Binder { reads_as_stored: true, ..Binder::new(context) }
    }

    /// The text with the schemas of extensions that `path` lacks. `enter` brings its columns into scope.
    fn qualified_source_text(
        &self,
        catalog: &CatalogView,
        path: &SearchPath,
        enter: impl Fn(&mut Binder<'_>),
    ) -> String {
        members::qualify_extension_members(self.binder(catalog, path).context, &|binder| {
            enter(binder);
            binder.expr(&constraint::parse_expr(self.text)?).map(drop)
        })
    }

    /// Brings the columns of the table into scope.
    fn enter_table_scope(&self, binder: &mut Binder<'_>) {
        let scope = match self.table {
            Some(table) => Scope::of_table(binder.row_scope(table, &table.name, None).table),
            None => Scope::default(),
        };
        binder.levels.push(QueryLevel::with_scope("expressions of the catalog", scope));
    }

    fn deparse_tree(&self, binder: &mut Binder<'_>) -> Result<tree::DeparseTree> {
        let parsed = constraint::parse_expr(self.text)?;
        self.enter_table_scope(binder);
        let shown = binder.deparse_expr(&parsed)?;
        // A cast to the column's type is implicit, but a literal takes its type from the column.
        match self.target.filter(|_| shown.1 == Type::Unknown) {
            Some(target) => Ok(binder.coerce_tree(shown, target.base())),
            None => Ok(binder.coerce_tree(shown, &Type::Unknown)),
        }
    }
}
