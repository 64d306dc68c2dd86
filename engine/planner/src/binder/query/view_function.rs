//! Functions that are behind system views in PostgreSQL. Here the views implement them.

use super::from::FromSource;
use super::refuse::FromAlias;
use crate::binder::Binder;
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::Span;

#[derive(Clone, Copy)]
pub(super) struct ViewFunction {
    function: &'static str,
    view: &'static str,
    /// The columns that only the view has.
    without: &'static [&'static str],
}

const VIEW_FUNCTIONS: [ViewFunction; 3] = [
    ViewFunction { function: "pg_show_all_settings", view: "pg_settings", without: &[] },
    ViewFunction {
        function: "pg_available_extensions",
        view: "pg_available_extensions",
        without: &["installed_version"],
    },
    ViewFunction {
        function: "pg_available_extension_versions",
        view: "pg_available_extension_versions",
        without: &["installed"],
    },
];

pub(super) fn find_view_function(name: &[String]) -> Option<ViewFunction> {
    VIEW_FUNCTIONS.into_iter().find(|known| name.last().is_some_and(|name| name == known.function))
}

impl Binder<'_> {
    pub(super) fn view_as_function(
        &mut self,
        view: ViewFunction,
        alias: Option<&FromAlias>,
        span: Span,
    ) -> Result<FromSource> {
        let name = ["pg_catalog", view.view].map(|part| ast::Ident::with_span(span, part));
        let own = FromAlias { name: view.function.to_owned(), columns: Vec::new(), types: Vec::new(), span };
        let (rel, scope) = self.named_table(&ast::ObjectName::from(name.to_vec()), None)?;
        let columns = scope.columns.into_iter().filter(|column| !view.without.contains(&&*column.name)).collect();
        Ok((rel, self.aliased_scope(None, "", columns, Some(alias.unwrap_or(&own)))?))
    }
}
