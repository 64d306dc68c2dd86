//! The part of a table's descriptor that makes it a view or a materialized view.
//!
//! As in `pg_class`, both are relations like any table: they have columns, an owner, rights and comments. A view stores no rows;
//! the binder replaces it by its query. A materialized view stores the rows that its query gave at the last REFRESH.

use crate::catalog::codec::tagged;
use crate::catalog::{StoredSql, Table};

/// The query of a view, and its options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    pub query: StoredSql,
    /// The names that the query gives its columns. The view may have others.
    pub names: Vec<String>,
    pub materialized: bool,
    /// Set by WITH NO DATA: the materialized view cannot be read until its next REFRESH.
    pub unpopulated: bool,
    /// Names and values, in the order of `pg_class.reloptions`.
    pub options: Vec<(String, String)>,
}

tagged! { struct View { 1 query, 2 names, 3 materialized, 4 unpopulated, 5 options } }

/// The conditions that a row must meet when it is written through a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckOption {
    None,
    /// The view's own conditions.
    Local,
    /// The view's own conditions, and those of all views below it.
    Cascaded,
}

impl View {
    /// The option behind WITH CHECK OPTION.
    pub const CHECK_OPTION: &str = "check_option";
    /// Conditions of the reader see only the rows that the view shows.
    pub const SECURITY_BARRIER: &str = "security_barrier";
    /// Rights on the relations below it are those of the reader, not of the owner.
    pub const SECURITY_INVOKER: &str = "security_invoker";

    fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether a boolean option is set.
    pub fn is_on(&self, name: &str) -> bool {
        self.option(name).and_then(parse_boolean_option) == Some(true)
    }

    /// WITH CHECK OPTION.
    pub fn check_option(&self) -> CheckOption {
        match self.option(View::CHECK_OPTION) {
            None => CheckOption::None,
            Some(value) if value.eq_ignore_ascii_case("local") => CheckOption::Local,
            Some(_) => CheckOption::Cascaded,
        }
    }
}

/// The value of a boolean option.
pub fn parse_boolean_option(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "t" | "on" | "yes" | "y" | "1" => Some(true),
        "false" | "f" | "off" | "no" | "n" | "0" => Some(false),
        _ => None,
    }
}

impl Table {
    /// Its definition, if it is a view that stores no rows.
    pub fn non_materialized_view(&self) -> Option<&View> {
        self.view.as_deref().filter(|view| !view.materialized)
    }

    /// Its kind in messages.
    pub fn kind(&self) -> &'static str {
        match &self.view {
            None => "table",
            Some(view) if view.materialized => "materialized view",
            Some(_) => "view",
        }
    }
}
