//! CREATE TABLE: columns, keys, checks, foreign keys, serial columns; CREATE TABLE AS.
//!
//! Constraints refer to the table's own columns before the table exists, so they are bound against a draft descriptor.
//! The executor assigns its ids.

use super::generated;
use super::key::{DeclaredKey, KeyKind};
use crate::binder::expr::data_type;
use crate::binder::scope::{ident, name_span};
use crate::binder::{Binder, BoundPlan};
use crate::catalog::{Column, ColumnId, IdentityColumn, Index, SequenceOptions, StoredSql, Table, TableId};
use crate::parser::{ClausePlaceholder, LikeClause};
use crate::plan::Ddl;
use crate::plan::changes::ddl::{CreateTable, NewIndex};
use crate::plan::logical::Query;
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// A sequence to be made for a column: name and options.
pub(in crate::binder::ddl) type SerialSequence = (String, SequenceOptions);

/// The options that a column has declared so far.
#[derive(Default)]
struct DeclaredColumnOptions {
    nullable: Option<bool>,
    has_default: bool,
}

impl Binder<'_> {
    pub(super) fn create_table(&mut self, create: &ast::CreateTable, likes: &[LikeClause]) -> Result<BoundPlan> {
        self.tag = "CREATE TABLE";
        let span = name_span(&create.name);
        self.refuse_unsupported_create(create)?;
        let (schema, name) = self.new_relation_name(&create.name, create.temporary)?;
        if self.context.catalog.relation_in(schema, &name).is_some() {
            let message = format!("relation \"{name}\" already exists");
            if create.if_not_exists {
                return Ok(BoundPlan::Ddl(Box::new(self.skip_with_notice(SqlState::DUPLICATE_TABLE, message)), None));
            }
            return self.fail(SqlState::DUPLICATE_TABLE, message, span);
        }
        let mut table = empty_table(schema, name);
        if let Some(query) = &create.query {
            return self.create_as(table, create, query);
        }
        let mut taken = vec![table.name.clone()];
        let mut made = CreateTable::from_columns(schema, table.name.clone(), Vec::new());
        let copies = self.add_declared_columns(&mut table, create, likes, &mut made, &mut taken)?;
        self.apply_not_null_constraints(&mut table, &create.constraints)?;
        self.bind_key_constraints(&mut table, create, &mut made, &mut taken)?;
        copies.iter().try_for_each(|copy| self.copy_indexes(copy, &mut table, &mut made, &mut taken))?;
        self.bind_checks_and_foreign_keys(&table, create, &mut made, &mut taken)?;
        copies.iter().try_for_each(|copy| self.copy_checks(copy, &table, &mut made))?;
        copies.iter().for_each(|copy| self.copy_statistics(copy, &table, &mut made));
        made.foreign_keys.iter().try_for_each(|key| generated::refuse_generated_in_foreign_key(&table, key))?;
        table
            .all_indexes()
            .try_for_each(|key| generated::refuse_virtual_columns(&table, "keys", &key.used_columns()))?;
        made.columns = table.columns;
        Ok(BoundPlan::Ddl(Box::new(Ddl::CreateTable(Box::new(made))), None))
    }

    /// Adds the columns that are declared, and those that LIKE copies, in the order in which they stand.
    fn add_declared_columns<'l>(
        &mut self,
        table: &mut Table,
        create: &ast::CreateTable,
        likes: &'l [LikeClause],
        made: &mut CreateTable,
        taken: &mut Vec<String>,
    ) -> Result<Vec<super::like::LikeSource<'l>>> {
        check_column_count(create.columns.len())?;
        let (mut likes, mut copies, mut generated) = (likes.iter().peekable(), Vec::new(), Vec::new());
        for definition in &create.columns {
            while let Some(like) = likes.next_if(|like| name_span(&like.source).start < definition.name.span.start) {
                copies.push(self.copy_columns_of(like, table, made, taken)?);
            }
            let (column, serial) = self.bind_column_definition(table, definition, taken)?;
            let place = table.add_column(column);
            made.serials.extend(serial.map(|(name, options)| (place, name, options)));
            generated.extend(generated::declared_generation_expr(definition).map(|tree| (place, tree)));
        }
        for like in likes {
            copies.push(self.copy_columns_of(like, table, made, taken)?);
        }
        for (place, tree) in generated {
            table.columns[place].default = Some(self.store_generation(table, place, tree)?);
        }
        check_column_count(table.columns.len()).map(|()| copies)
    }

    /// Refuses the clauses that are not implemented. The callers read the rest.
    fn refuse_unsupported_create(&self, create: &ast::CreateTable) -> Result<()> {
        let ast::CreateTable {
            or_replace,
            temporary: _, // see `create_any_table`
            unlogged: _,
            external,
            dynamic,
            global: _, // of temporary tables only
            if_not_exists: _,
            transient,
            volatile,
            iceberg,
            snapshot,
            name,
            columns: _,
            constraints: _,
            hive_distribution,
            hive_formats,
            table_options: _, // see `create_any_table`
            file_format,
            location,
            query: _,
            sqlite_table_options,
            like,
            clone,
            version,
            comment,
            on_commit: _,
            on_cluster,
            primary_key,
            order_by,
            partition_by,
            cluster_by,
            clustered_by,
            inherits,
            partition_of,
            for_values,
            copy_grants,
            enable_schema_evolution,
            change_tracking,
            data_retention_time_in_days,
            max_data_extension_time_in_days,
            default_ddl_collation,
            with_aggregation_policy,
            with_row_access_policy,
            with_storage_lifecycle_policy,
            with_tags,
            external_volume,
            with_connection,
            base_location,
            catalog,
            catalog_sync,
            storage_serialization_policy,
            target_lag,
            warehouse,
            refresh_mode,
            initialize,
            require_user,
            diststyle,
            distkey,
            sortkey,
            backup,
            multiset,
            fallback,
            with_data: _,
        } = create;
        let span = name_span(name);
        self.refuse_if(inherits.is_some(), "INHERITS", "Use one table per kind of row.", span)?;
        let partitioned = partition_by.is_some() || partition_of.is_some() || for_values.is_some();
        self.refuse_if(partitioned, "PARTITION BY with AS", "Create the table, and fill it with INSERT.", span)?;
        self.refuse_if(like.is_some(), "LIKE", "Put it in parentheses.", span)?;
        self.refuse_if(hive_formats.is_some(), "this way of storing a table", "Leave USING out.", span)?;
        let ast::SqliteTableOptions { leading_comma: _, options } = sqlite_table_options;
        let warehouses = cluster_by.is_some()
            || clustered_by.is_some()
            || *copy_grants
            || enable_schema_evolution.is_some()
            || change_tracking.is_some()
            || data_retention_time_in_days.is_some()
            || max_data_extension_time_in_days.is_some()
            || default_ddl_collation.is_some()
            || with_aggregation_policy.is_some()
            || with_row_access_policy.is_some()
            || with_storage_lifecycle_policy.is_some()
            || with_tags.is_some()
            || external_volume.is_some()
            || with_connection.is_some()
            || base_location.is_some()
            || catalog.is_some()
            || catalog_sync.is_some()
            || storage_serialization_policy.is_some()
            || target_lag.is_some()
            || warehouse.is_some()
            || refresh_mode.is_some()
            || initialize.is_some()
            || *require_user
            || diststyle.is_some()
            || distkey.is_some()
            || sortkey.is_some()
            || backup.is_some();
        let foreign = [
            (*or_replace, "OR REPLACE"),
            (*external, "EXTERNAL"),
            (*dynamic || *transient || *volatile || *iceberg || *snapshot, "this kind of table"),
            (*hive_distribution != ast::HiveDistributionStyle::NONE, "PARTITIONED BY"),
            (file_format.is_some() || location.is_some(), "LOCATION"),
            (!options.is_empty(), "STRICT or WITHOUT ROWID"),
            (clone.is_some() || version.is_some(), "CLONE"),
            (comment.is_some(), "COMMENT"),
            (on_cluster.is_some(), "ON CLUSTER"),
            (primary_key.is_some() || order_by.is_some(), "ORDER BY"),
            (multiset.is_some() || fallback.is_some(), "MULTISET or FALLBACK"),
            (warehouses, "this clause"),
        ];
        self.refuse_non_postgres_clauses("CREATE TABLE", &foreign, span)
    }

    /// One column with its type, default and NOT NULL; keys and checks of it are looked at later.
    pub(in crate::binder) fn bind_column_definition(
        &mut self,
        table: &Table,
        definition: &ast::ColumnDef,
        taken: &mut Vec<String>,
    ) -> Result<(Column, Option<SerialSequence>)> {
        let ast::ColumnDef { name, data_type, options } = definition;
        let (name, span) = (ident(name), name.span);
        if table.position_of_name(&name).is_some() {
            let message = format!("column \"{name}\" specified more than once");
            return self.fail(SqlState::DUPLICATE_COLUMN, message, span);
        }
        let serial = data_type::serial_base_type(data_type);
        let ty = match &serial {
            Some(ty) => ty.clone(),
            // Types have no source position of their own, so errors point at the column's name.
            None => self.data_type(data_type).map_err(|error| self.locate_error(error, span))?,
        };
        self.refuse_unstorable(&name, &ty, span)?;
        self.require_type_use(&ty);
        let id = ColumnId(table.next_column);
        let mut column = Column { id, ..Column::new(&name, ty) };
        let mut declared =
            DeclaredColumnOptions { nullable: serial.as_ref().map(|_| false), has_default: serial.is_some() };
        let mut sequence = serial.map(SequenceOptions::ascending);
        for ast::ColumnOptionDef { name, option } in options {
            self.apply_column_option(table, &mut column, &mut declared, &mut sequence, option, span)?;
            match (name, option) {
                (Some(name), ast::ColumnOption::NotNull) => column.not_null_name = ident(name),
                (Some(name), _) => {
                    column.is_virtual |= ClausePlaceholder::from_name(&name.value) == Some(ClausePlaceholder::Virtual)
                }
                (None, _) => {}
            }
        }
        column.nullable = declared.nullable.unwrap_or(true);
        let sequence = sequence.map(|options| {
            let name = self.choose_name(table.schema, &table.name, Some(&column.name), "seq", taken);
            taken.push(name.clone());
            (name, options)
        });
        Ok((column, sequence))
    }

    fn apply_column_option(
        &mut self,
        table: &Table,
        column: &mut Column,
        declared: &mut DeclaredColumnOptions,
        sequence: &mut Option<SequenceOptions>,
        option: &ast::ColumnOption,
        span: Span,
    ) -> Result<()> {
        use ast::ColumnOption as O;
        let twice = |what: &str| format!("{what} for column \"{}\" of table \"{}\"", column.name, table.name);
        match option {
            O::Null | O::NotNull => {
                let nullable = matches!(option, O::Null);
                if declared.nullable.is_some_and(|known| known != nullable) {
                    return self.fail(SqlState::SYNTAX_ERROR, twice("conflicting NULL/NOT NULL declarations"), span);
                }
                declared.nullable = Some(nullable);
            }
            O::Default(expr) => {
                if declared.has_default {
                    return self.fail(SqlState::SYNTAX_ERROR, twice("multiple default values specified"), span);
                }
                declared.has_default = true;
                column.default = Some(self.default_text(column, expr)?);
            }
            O::Generated {
                generated_as,
                sequence_options,
                generation_expr,
                generation_expr_mode: _, // always STORED; a mark tells a virtual column
                generated_keyword: _,
            } => {
                if generation_expr.is_some() {
                    if declared.has_default {
                        return self.fail(
                            SqlState::SYNTAX_ERROR,
                            twice("both default and generation expression specified"),
                            span,
                        );
                    }
                    // The expression is bound when all columns are known.
                    (declared.has_default, column.generated) = (true, true);
                    return Ok(());
                }
                if column.identity.is_some() {
                    return self.fail(SqlState::SYNTAX_ERROR, twice("multiple identity specifications"), span);
                }
                if declared.has_default {
                    return self.fail(SqlState::SYNTAX_ERROR, twice("both default and identity specified"), span);
                }
                if declared.nullable == Some(true) {
                    return self.fail(SqlState::SYNTAX_ERROR, twice("conflicting NULL/NOT NULL declarations"), span);
                }
                self.refuse_identity_type(&column.ty)?;
                let is_always = matches!(generated_as, ast::GeneratedAs::Always);
                column.identity = Some(if is_always { IdentityColumn::Always } else { IdentityColumn::ByDefault });
                let options = sequence_options.as_deref().unwrap_or(&[]);
                let (options, _) =
                    self.sequence_options(options, &SequenceOptions::ascending(column.ty.clone()), true)?;
                *sequence = Some(options);
                (declared.has_default, declared.nullable) = (true, Some(false));
            }
            // These are looked at when all columns are known.
            O::PrimaryKey(_) => declared.nullable = Some(false),
            O::Unique(_) | O::Check(_) | O::ForeignKey(_) => {}
            O::Collation(name) => column.ty = self.collated_type(column.ty.clone(), name)?,
            _ => {
                let hint = "Use DEFAULT, NOT NULL, keys, CHECK and REFERENCES.";
                self.refuse_if(true, &format!("the column option {option}"), hint, span)?;
            }
        }
        Ok(())
    }

    /// The numbers of an identity column are integers.
    pub(super) fn refuse_identity_type(&self, ty: &Type) -> Result<()> {
        if ty.is_integer() {
            return Ok(());
        }
        let message = "identity column type must be smallint, integer, or bigint";
        Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
    }

    /// The text under which the catalog keeps a default; fails if it does not fit the column.
    pub(in crate::binder) fn default_text(&mut self, column: &Column, expr: &ast::Expr) -> Result<StoredSql> {
        self.check_default(column, expr)?;
        self.make_stored_sql(expr, &|binder, tree| binder.bind_column_value_expr(None, column, tree))
    }

    /// A default must fit its column, and may refer to no columns.
    pub(super) fn check_default(&mut self, column: &Column, expr: &ast::Expr) -> Result<()> {
        if let ast::Expr::Identifier(name) = expr
            && self.call_without_parentheses(&ident(name))?.is_none()
        {
            let message = "cannot use column reference in DEFAULT expression".to_string();
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, name.span);
        }
        let bound = self.expr_without_columns(expr, "DEFAULT expressions")?;
        let bound = self.coerce_address_for_type(bound, &column.ty);
        let from = bound.ty().clone();
        if from != Type::Unknown && !from.same_base(&column.ty) && !can_cast(&from, &column.ty, CastKind::Assignment) {
            let message = format!(
                "column \"{}\" is of type {} but default expression is of type {}",
                column.name,
                column.ty.sql_name(),
                from.sql_name()
            );
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message)
                .with_hint("You will need to rewrite or cast the expression.");
            return Err(self.locate_error(error, expr.span()));
        }
        self.coerce_for_named_column(bound, &column.ty, Some(&column.name), expr.span())?;
        if matches!(expr, ast::Expr::Subquery(_)) {
            let message = "cannot use subquery in DEFAULT expression".to_string();
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, expr.span());
        }
        Ok(())
    }

    /// PRIMARY KEY and UNIQUE, of columns and of the table. A key that is declared twice is created once.
    fn bind_key_constraints(
        &mut self,
        table: &mut Table,
        create: &ast::CreateTable,
        made: &mut CreateTable,
        taken: &mut Vec<String>,
    ) -> Result<()> {
        let mut declared: Vec<DeclaredKey> = Vec::new();
        for definition in &create.columns {
            for option in &definition.options {
                declared.extend(self.column_key(table, &definition.name, option)?);
            }
        }
        for constraint in &create.constraints {
            declared.extend(self.table_key(table, constraint)?);
        }
        declared.indirect_sort_by_key(|key| key.kind != KeyKind::Primary);
        let mut keys: Vec<DeclaredKey> = Vec::with_capacity(declared.len());
        for key in declared {
            match keys.iter_mut().find(|known| key.kind != KeyKind::Primary && known.is_same(&key)) {
                Some(known) => known.name = known.name.take().or(key.name),
                None => keys.push(key),
            }
        }
        for key in keys {
            let (kind, span) = (key.kind, key.span);
            let index = self.new_key(table, key, taken);
            match kind {
                KeyKind::Primary => self.set_primary_key(table, made, index, span)?,
                _ => made.unique.push(index),
            }
        }
        // Foreign keys of the table to itself look for these.
        for key in &made.unique {
            table.indexes.push(key.clone());
        }
        Ok(())
    }

    fn set_primary_key(&self, table: &mut Table, made: &mut CreateTable, key: NewIndex, span: Span) -> Result<()> {
        if made.primary_key.is_some() || made.unique.iter().any(|index| index.primary_key) {
            let message = format!("multiple primary keys for table \"{}\" are not allowed", table.name);
            return self.fail(SqlState::INVALID_TABLE_DEFINITION, message, span);
        }
        for column in &key.columns {
            if let Some(place) = table.column_position(column.column) {
                table.columns[place].nullable = false;
            }
        }
        if !key.can_be_primary_index() {
            made.unique.push(key);
            return Ok(());
        }
        table.primary = key.clone();
        made.primary_key = Some(key);
        Ok(())
    }

    /// CHECK and FOREIGN KEY, of columns and of the table.
    fn bind_checks_and_foreign_keys(
        &mut self,
        table: &Table,
        create: &ast::CreateTable,
        made: &mut CreateTable,
        taken: &mut Vec<String>,
    ) -> Result<()> {
        for definition in &create.columns {
            for option in &definition.options {
                match &option.option {
                    ast::ColumnOption::Check(check) => {
                        made.checks.push(self.new_check(table, option.name.as_ref(), check, taken)?);
                    }
                    ast::ColumnOption::ForeignKey(key) => {
                        let own = self.named_columns(table, std::slice::from_ref(&definition.name))?;
                        let (given, primary) = (option.name.as_ref(), made.primary_key.as_ref());
                        made.foreign_keys.push(self.new_foreign_key(table, given, key, own, primary, taken)?);
                    }
                    _ => {}
                }
            }
        }
        for constraint in &create.constraints {
            match constraint {
                _ if super::not_null::as_not_null_constraint(constraint).is_some() => {}
                ast::TableConstraint::Check(check) => {
                    made.checks.push(self.new_check(table, None, check, taken)?);
                }
                ast::TableConstraint::ForeignKey(key) => {
                    let columns = self.named_columns(table, &key.columns)?;
                    let primary = made.primary_key.as_ref();
                    made.foreign_keys.push(self.new_foreign_key(table, None, key, columns, primary, taken)?);
                }
                ast::TableConstraint::PrimaryKey(_)
                | ast::TableConstraint::Unique(_)
                | ast::TableConstraint::Exclude(_) => {}
                other => {
                    let hint = "Use PRIMARY KEY, UNIQUE, EXCLUDE, CHECK and FOREIGN KEY.";
                    return Err(
                        self.locate_error(Error::unsupported("this constraint is not supported", hint), other.span())
                    );
                }
            }
        }
        Ok(())
    }

    fn create_as(&mut self, table: Table, create: &ast::CreateTable, query: &ast::Query) -> Result<BoundPlan> {
        let has_data = match &create.with_data {
            None => true,
            Some(ast::WithData { data, statistics }) => {
                self.refuse_if(statistics.is_some(), "AND STATISTICS", "Leave it out.", name_span(&create.name))?;
                *data
            }
        };
        self.tag = if has_data { "SELECT" } else { "CREATE TABLE AS" };
        let (query, mut names): (Query, Vec<String>) = self.subquery(query)?;
        if create.columns.len() > names.len() {
            let message = "too many column names were specified".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, name_span(&create.name));
        }
        self.refuse_if(
            !create.constraints.is_empty(),
            "a constraint in CREATE TABLE AS",
            "Add it later.",
            name_span(&create.name),
        )?;
        for (name, ast::ColumnDef { name: renamed, data_type: _, options }) in names.iter_mut().zip(&create.columns) {
            self.refuse_if(!options.is_empty(), "a constraint in CREATE TABLE AS", "Add it later.", renamed.span)?;
            *name = ident(renamed);
        }
        let span = name_span(&create.name);
        let made = CreateTable::from_columns(table.schema, table.name, self.columns_of_query(names, &query, span)?);
        if let Some(column) = made.columns.iter().find(|column| is_row(&column.ty)) {
            let message = format!("column \"{}\" would hold whole rows, which is not supported", column.name);
            return Err(
                self.locate_error(Error::unsupported(message, "Store their fields, or to_jsonb() of them."), span)
            );
        }
        Ok(BoundPlan::Ddl(Box::new(Ddl::CreateTable(Box::new(made))), has_data.then_some(query)))
    }

    /// The columns of a table or view that shows the rows of a query.
    pub(in crate::binder) fn columns_of_query(
        &self,
        names: Vec<String>,
        query: &Query,
        span: Span,
    ) -> Result<Vec<Column>> {
        check_column_count(names.len())?;
        let mut seen = std::collections::BTreeSet::new();
        if let Some(name) = names.iter().find(|name| !seen.insert(*name)) {
            return self.fail(SqlState::DUPLICATE_COLUMN, format!("column \"{name}\" specified more than once"), span);
        }
        let columns = names.iter().zip(&query.columns).zip(1..);
        Ok(columns.map(|((name, col), id)| Column { id: ColumnId(id), ..Column::new(name, col.ty.clone()) }).collect())
    }
}

/// Maximum columns of a table. The protocol counts those of a result in 16 bits, which some drivers read as signed.
const MAX_COLUMNS: usize = 32_767;

/// Fails if a table would have more columns than `SELECT *` can return.
pub(super) fn check_column_count(columns: usize) -> Result<()> {
    if columns <= MAX_COLUMNS {
        return Ok(());
    }
    Err(Error::new(SqlState::TOO_MANY_COLUMNS, format!("tables can have at most {MAX_COLUMNS} columns")))
}

fn is_row(ty: &Type) -> bool {
    match ty {
        Type::Array(element) => is_row(element),
        other => matches!(other, Type::Record | Type::Row(_)) && !other.is_composite(),
    }
}

/// A draft descriptor. The executor assigns its ids.
fn empty_table(schema: crate::catalog::SchemaId, name: String) -> Table {
    Table {
        id: TableId(0),
        schema,
        name,
        columns: Vec::new(),
        next_column: 1,
        primary: Index { unique: true, constraint: true, ready: true, ..Index::default() },
        indexes: Vec::new(),
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        referenced_by: Vec::new(),
        ..Table::default()
    }
}
