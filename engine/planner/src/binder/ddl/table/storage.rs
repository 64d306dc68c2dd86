//! Storage options of tables and indexes. They change nothing here, and are kept for `pg_class.reloptions` and for dumps.
//! The exception is `xmin`, which becomes a column (`catalog/table/row_stamp.rs`).
//!
//! Invariant: an option is kept only if PostgreSQL takes it for the same object, so that a dump loads there. Earlier releases took
//! any value, and any known name for any object; such an option is left out with a notice.

use crate::binder::Binder;
use crate::binder::ddl::indexes::vector;
use crate::binder::scope::{ident, name_parts};
use crate::catalog::table::row_stamp::XMIN_NAME;
use crate::catalog::{Index, IndexMethod, StorageOptions, Table};
use crate::parser::ViewOptions;
use crate::plan::changes::ddl::AlterAction;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// The values of an option.
#[derive(Clone, Copy)]
enum OptionValueKind {
    Bool,
    BoolOrAuto,
    OnOffAuto,
    Number(i32, i32),
}

/// Each option with the access methods that have it, where `heap` is that of tables.
const STORAGE_OPTIONS: [(&str, &str, OptionValueKind); 30] = {
    use OptionValueKind::{Bool, BoolOrAuto, Number, OnOffAuto};
    [
        ("fillfactor", "heap btree hash gist spgist", Number(10, 100)),
        ("toast_tuple_target", "heap", Number(128, 8_160)),
        ("parallel_workers", "heap", Number(0, 1_024)),
        ("user_catalog_table", "heap", Bool),
        ("vacuum_truncate", "heap", Bool),
        ("vacuum_index_cleanup", "heap", BoolOrAuto),
        ("log_autovacuum_min_duration", "heap", Number(-1, i32::MAX)),
        ("autovacuum_enabled", "heap", Bool),
        ("autovacuum_vacuum_threshold", "heap", Number(0, i32::MAX)),
        ("autovacuum_vacuum_insert_threshold", "heap", Number(-1, i32::MAX)),
        ("autovacuum_analyze_threshold", "heap", Number(0, i32::MAX)),
        ("autovacuum_vacuum_scale_factor", "heap", Number(0, 100)),
        ("autovacuum_vacuum_insert_scale_factor", "heap", Number(0, 100)),
        ("autovacuum_analyze_scale_factor", "heap", Number(0, 100)),
        ("autovacuum_vacuum_cost_delay", "heap", Number(0, 100)),
        ("autovacuum_vacuum_cost_limit", "heap", Number(1, 10_000)),
        ("autovacuum_freeze_min_age", "heap", Number(0, 1_000_000_000)),
        ("autovacuum_freeze_max_age", "heap", Number(100_000, 2_000_000_000)),
        ("autovacuum_freeze_table_age", "heap", Number(0, 2_000_000_000)),
        ("autovacuum_multixact_freeze_min_age", "heap", Number(0, 1_000_000_000)),
        ("autovacuum_multixact_freeze_max_age", "heap", Number(10_000, 2_000_000_000)),
        ("autovacuum_multixact_freeze_table_age", "heap", Number(0, 2_000_000_000)),
        ("deduplicate_items", "btree", Bool),
        ("vacuum_cleanup_index_scale_factor", "btree", Number(0, i32::MAX)),
        ("buffering", "gist", OnOffAuto),
        ("fastupdate", "gin", Bool),
        ("gin_pending_list_limit", "gin", Number(64, i32::MAX)),
        ("pages_per_range", "brin", Number(1, 131_072)),
        ("autosummarize", "brin", Bool),
        ("length", "bloom", Number(1, 4_096)),
    ]
};

/// The access methods that have an option, and its values.
fn lookup_storage_option(name: &str) -> Option<(&'static str, OptionValueKind)> {
    let is_of_key = name.strip_prefix("col").is_some_and(|key| (1..=32).any(|number| key == number.to_string()));
    let listed =
        STORAGE_OPTIONS.into_iter().find(|(known, ..)| *known == name).map(|(_, methods, takes)| (methods, takes));
    listed.or(is_of_key.then_some(("bloom", OptionValueKind::Number(1, 4_095))))
}

impl Binder<'_> {
    /// The options of a table after SET (`given`). PostgreSQL has none for a partitioned one.
    pub(in crate::binder) fn table_options(
        &mut self,
        known: StorageOptions,
        given: &ViewOptions,
        is_partitioned: bool,
    ) -> Result<StorageOptions> {
        self.apply_storage_options(known, given, if is_partitioned { "" } else { "heap" })
    }

    /// The value of `xmin` among the options of a table, if it is there.
    pub(super) fn xmin_option(&self, given: &ViewOptions, resets: bool) -> Result<Option<bool>> {
        let Some((_, value)) = given.iter().rfind(|(name, _)| name == XMIN_NAME) else { return Ok(None) };
        let text = if resets { "false" } else { value.as_deref().unwrap_or("true") };
        let message = || format!("invalid value for boolean option \"{XMIN_NAME}\": {text}");
        let value = Value::parse(text, &Type::Bool, &self.types);
        value.map(|value| value.as_bool()).map_err(|_| Error::new(SqlState::INVALID_PARAMETER_VALUE, message()))
    }

    pub(in crate::binder::ddl) fn index_options(
        &mut self,
        method: IndexMethod,
        given: &ViewOptions,
    ) -> Result<StorageOptions> {
        self.with_index_options(Vec::new(), given, method)
    }

    fn with_index_options(
        &mut self,
        known: StorageOptions,
        given: &ViewOptions,
        method: IndexMethod,
    ) -> Result<StorageOptions> {
        match method.is_vector() {
            true => vector::apply_vector_options(known, given, method),
            false => self.apply_storage_options(known, given, method.name()),
        }
    }

    /// The options that the statement gives the key whose text begins at `span`.
    pub(super) fn apply_key_storage_options(&mut self, index: &mut Index, is_primary: bool, span: Span) -> Result<()> {
        let own = self.key_options.iter().find(|it| it.is_primary == is_primary && it.place.contains(&span.start));
        if let Some(given) = own.map(|it| it.options.clone()) {
            index.options = self.index_options(index.method, &given)?;
        }
        Ok(())
    }

    /// SET (...) or RESET (...) of a table, or of one of its indexes.
    pub(in crate::binder) fn alter_storage(
        &mut self,
        (table, index): (&Table, Option<&Index>),
        given: &ViewOptions,
        resets: bool,
    ) -> Result<AlterAction> {
        let mut options = index.map_or(&table.options, |index| &index.options).clone();
        match index {
            _ if resets => options.retain(|(known, _)| given.iter().all(|(name, _)| name != known)),
            Some(index) => options = self.with_index_options(options, given, index.method)?,
            None if table.view.is_some() => options = self.table_options(options, given, false)?,
            None => options = self.table_options(options, &without_xmin(given), table.partitioning.is_some())?,
        }
        Ok(AlterAction::SetOptions { index: index.map(|index| index.id), options })
    }

    fn apply_storage_options(
        &mut self,
        mut options: StorageOptions,
        given: &ViewOptions,
        method: &str,
    ) -> Result<StorageOptions> {
        // Large values have no table of their own, so there is none that `toast.` could mean.
        for (name, value) in given.iter().filter(|(name, _)| name != "oids" && !name.starts_with("toast.")) {
            let (value, described) = (value.as_deref().unwrap_or("true").trim(), lookup_storage_option(name));
            if name == "vacuum_max_eager_freeze_failure_rate" {
                return Err(Error::unsupported(format!("{name} is not supported"), "Leave it out."));
            }
            if described.is_none() && !name.starts_with("autovacuum_") && !name.starts_with("toast") {
                return Err(Error::new(
                    SqlState::INVALID_PARAMETER_VALUE,
                    format!("unrecognized parameter \"{name}\""),
                ));
            }
            if described.is_some_and(|(methods, takes)| {
                methods.split(' ').any(|it| it == method) && self.is_valid_option_value(takes, value)
            }) {
                options.retain(|(known, _)| known != name);
                options.push((name.clone(), value.to_owned()));
            } else {
                self.skip_with_notice(
                    SqlState::INVALID_PARAMETER_VALUE,
                    format!("parameter \"{name}\" cannot be {value} here"),
                );
            }
        }
        Ok(options)
    }

    fn is_valid_option_value(&self, takes: OptionValueKind, value: &str) -> bool {
        let is_among = |words: &str| words.split(' ').any(|word| value.eq_ignore_ascii_case(word));
        match takes {
            OptionValueKind::Bool => Value::parse(value, &Type::Bool, &self.types).is_ok(),
            OptionValueKind::BoolOrAuto => is_among("auto on off true false yes no 1 0"),
            OptionValueKind::OnOffAuto => is_among("auto on off"),
            OptionValueKind::Number(least, most) => {
                value.len() < 32
                    && value.parse().is_ok_and(|number| (f64::from(least)..=f64::from(most)).contains(&number))
            }
        }
    }

    /// The options after WITH in CREATE INDEX.
    pub(in crate::binder::ddl) fn parse_index_options(&self, written: &[ast::Expr]) -> Result<ViewOptions> {
        let option = |option: &ast::Expr| {
            let (name, value) = match option {
                ast::Expr::BinaryOp { left, op: ast::BinaryOperator::Eq, right } => {
                    (&**left, Some(option_value_text(right)))
                }
                name => (name, None),
            };
            let ast::Expr::Identifier(name) = name else {
                return self.fail(SqlState::SYNTAX_ERROR, "an index option has a name".to_owned(), name.span());
            };
            Ok((ident(name), value))
        };
        written.iter().map(option).collect()
    }

    /// The options of CREATE TABLE, among which sqlparser counts TABLESPACE.
    pub(super) fn options_of_create(&self, written: &ast::CreateTableOptions, span: Span) -> Result<ViewOptions> {
        let hint = "Use WITH (fillfactor = n).";
        let written = match written {
            ast::CreateTableOptions::None => return Ok(Vec::new()),
            ast::CreateTableOptions::With(options) | ast::CreateTableOptions::Plain(options) => options,
            ast::CreateTableOptions::Options(_) | ast::CreateTableOptions::TableProperties(_) => {
                return Err(
                    self.locate_error(Error::unsupported("this kind of table options is not supported", hint), span)
                );
            }
        };
        let mut options = Vec::with_capacity(written.len());
        for option in written {
            match option {
                ast::SqlOption::KeyValue { key, value } => {
                    options.push((name_parts(key)?.join("."), Some(option_value_text(value))))
                }
                ast::SqlOption::Ident(name) => options.push((name_parts(name)?.join("."), None)),
                ast::SqlOption::TableSpace(ast::TablespaceOption { name, storage: None }) => {
                    let hint = "There is one place for data: leave TABLESPACE out.";
                    self.refuse_if(name != "pg_default", &format!("tablespace \"{name}\""), hint, span)?;
                }
                other => self.refuse_if(true, &format!("the table option {other}"), hint, span)?,
            }
        }
        Ok(options)
    }
}

pub(super) fn without_xmin(given: &ViewOptions) -> ViewOptions {
    given.iter().filter(|(name, _)| name != XMIN_NAME).cloned().collect()
}

fn option_value_text(value: &ast::Expr) -> String {
    match value {
        ast::Expr::Identifier(word) => ident(word),
        ast::Expr::Value(literal) if let Some(text) = literal.value.clone().into_string() => text,
        other => other.to_string().trim_start_matches('+').to_owned(),
    }
}
