//! PARTITION BY, PARTITION OF, ATTACH and DETACH PARTITION.

use super::super::expr::collation::nondeterministic_collation_error;
use super::super::scope::{ident, name_span};
use super::super::{Binder, BoundPlan};
use crate::binder::ddl::table::key::first_free_numbered_name;
use crate::catalog::{
    ColumnId, IndexId, KeyOrder, MAX_PARTITIONS, PartitionKey, PartitionStrategy, Partitioning, Relation, Table,
};
use crate::parser::{BoundSpec, CreatePartitioned, PartitionStatement};
use crate::plan::changes::ddl::CreateTable;
use crate::plan::partition::{NewBound, NewDatum, PartitionDdl};
use crate::plan::{Ddl, Expr};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, ObjectName, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum columns of a partition key, as in PostgreSQL.
const MAX_PARTITION_KEY_COLUMNS: usize = 32;

fn fail_invalid_definition<T>(message: impl Into<String>) -> Result<T> {
    Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message.into()))
}

fn fail_invalid_bound<T>(message: impl Into<String>) -> Result<T> {
    Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message.into()))
}

impl Binder<'_> {
    pub(in crate::binder) fn partition_statement(&mut self, statement: &PartitionStatement) -> Result<Ddl> {
        self.tag = "ALTER TABLE";
        let ddl = match statement {
            PartitionStatement::Create(create) => return self.create_partitioned(create),
            PartitionStatement::IndexOnly(create) => {
                let BoundPlan::Ddl(mut ddl, _) = self.ddl(create)? else { return Ok(Ddl::Nothing) };
                if let Ddl::Partition(change) = &mut *ddl
                    && let PartitionDdl::Index { only, .. } = &mut **change
                {
                    *only = true;
                }
                return Ok(*ddl);
            }
            PartitionStatement::Attach { parent, if_exists, child, bound } => {
                let Some(_) = self.relation_to_alter(parent, *if_exists)? else { return Ok(Ddl::Nothing) };
                let parent = self.find_partitioned_table(parent)?;
                PartitionDdl::Attach { bound: self.new_bound(&parent, bound)?, child: self.owned_table(child)?, parent }
            }
            PartitionStatement::Detach { parent, if_exists, child } => {
                let Some(_) = self.relation_to_alter(parent, *if_exists)? else { return Ok(Ddl::Nothing) };
                let (parent, child) = (self.find_partitioned_table(parent)?, self.table_named(child)?);
                if child.partition_of != Some(parent.id) {
                    let message =
                        format!("relation \"{}\" is not a partition of relation \"{}\"", child.name, parent.name);
                    return Err(Error::new(SqlState::UNDEFINED_TABLE, message));
                }
                PartitionDdl::Detach { child }
            }
            PartitionStatement::AttachIndex { parent, child } => {
                self.tag = "ALTER INDEX";
                PartitionDdl::AttachIndex { parent: self.owned_index(parent)?, child: self.owned_index(child)? }
            }
        };
        Ok(Ddl::Partition(Box::new(ddl)))
    }

    fn owned_table(&mut self, name: &ObjectName) -> Result<Arc<Table>> {
        let table = self.table_named(name)?;
        self.require_relation_ddl(&Relation::Table(table.clone()), false);
        Ok(table)
    }

    fn find_partitioned_table(&mut self, name: &ObjectName) -> Result<Arc<Table>> {
        let table = self.owned_table(name)?;
        if table.partitioning.is_some() {
            Ok(table)
        } else {
            fail_invalid_definition(format!("table \"{}\" is not partitioned", table.name))
        }
    }

    pub(in crate::binder) fn owned_index(&mut self, name: &ObjectName) -> Result<(Arc<Table>, IndexId)> {
        let relation = self.relation(name)?;
        self.require_relation_ddl(&relation, false);
        match relation {
            Relation::Index(table, index) => Ok((table, index)),
            other => {
                self.fail(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not an index", other.name()), name_span(name))
            }
        }
    }

    fn create_partitioned(&mut self, statement: &CreatePartitioned) -> Result<Ddl> {
        let CreatePartitioned { create, likes, by, count, of, options } = statement;
        let hint = "Create the table, and fill it with INSERT.";
        self.refuse_if(create.query.is_some(), "PARTITION BY with AS", hint, name_span(&create.name))?;
        let parent = of.as_ref().map(|(parent, _)| self.find_partitioned_table(parent)).transpose()?;
        let BoundPlan::Ddl(ddl, _) = self.create_any_table(create, likes)? else { return Ok(Ddl::Nothing) };
        let Ddl::CreateTable(mut made) = *ddl else { return Ok(Ddl::Nothing) };
        let table =
            Table { schema: made.schema, name: made.name.clone(), columns: made.columns.clone(), ..Table::default() };
        for (column, options) in options {
            self.partition_column(&table, column, options, &mut made)?;
        }
        if let Some((strategy, keys)) = by {
            made.partitioning = Some(Arc::new(self.partitioning(&table, *strategy, keys)?));
        }
        let of = match parent.zip(of.as_ref()) {
            Some((parent, (_, bound))) => Some((parent.clone(), self.new_bound(&parent, bound)?)),
            None => None,
        };
        let partitions = count.map(|count| self.partition_names(&made, count)).transpose()?.unwrap_or_default();
        Ok(Ddl::Partition(Box::new(PartitionDdl::Create { table: made, of, partitions })))
    }

    /// The names of the partitions of PARTITIONS, by their remainders.
    fn partition_names(&self, table: &CreateTable, count: u64) -> Result<Vec<String>> {
        if table.partitioning.as_ref().is_none_or(|it| it.strategy != PartitionStrategy::Hash) {
            return fail_invalid_definition("PARTITIONS needs PARTITION BY HASH");
        }
        if !(1..=MAX_PARTITIONS as u64).contains(&count) {
            let message = format!("the number of partitions must be between 1 and {MAX_PARTITIONS}");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let keys = table.primary_key.iter().chain(&table.unique).map(|key| key.name.clone());
        let (catalog, mut taken) = (&self.context.catalog, BTreeSet::from_iter(keys.chain([table.name.clone()])));
        let mut name = |remainder: u64| {
            let is_taken = |name: &str| {
                taken.contains(name)
                    || catalog.relation_in(table.schema, name).is_some()
                    || catalog.type_in(table.schema, name).is_some()
            };
            let name = first_free_numbered_name(&table.name, None, &format!("p{remainder}"), &is_taken);
            taken.insert(name.clone());
            name
        };
        Ok((0..count).map(&mut name).collect())
    }

    /// The options of a column that a new partition has from its parent.
    fn partition_column(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        options: &[ast::ColumnOptionDef],
        made: &mut CreateTable,
    ) -> Result<()> {
        let place = self.altered_column_position(table, name)?;
        for ast::ColumnOptionDef { name: given, option } in options {
            match option {
                ast::ColumnOption::Null => {}
                ast::ColumnOption::NotNull => {
                    made.columns[place].nullable = false;
                    given.iter().for_each(|name| made.columns[place].not_null_name = ident(name));
                }
                ast::ColumnOption::Default(value) if !table.columns[place].generated => {
                    made.columns[place].default = Some(self.default_text(&table.columns[place], value)?);
                }
                ast::ColumnOption::Check(check) => {
                    let mut taken = made.checks.iter().map(|check| check.name.clone()).collect();
                    made.checks.push(self.new_check(table, given.as_ref(), check, &mut taken)?);
                }
                other => {
                    let hint = "A partition has this from its parent.";
                    self.refuse_if(true, &format!("{other} on a column of a partition"), hint, name.span)?;
                }
            }
        }
        Ok(())
    }

    fn partitioning(
        &mut self,
        table: &Table,
        strategy: PartitionStrategy,
        trees: &[ast::Expr],
    ) -> Result<Partitioning> {
        if strategy == PartitionStrategy::List && trees.len() > 1 {
            return fail_invalid_definition("cannot use \"list\" partition strategy with more than one column");
        }
        if trees.len() > MAX_PARTITION_KEY_COLUMNS {
            let message = format!("cannot partition using more than {MAX_PARTITION_KEY_COLUMNS} columns");
            return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
        }
        let keys = trees.iter().map(|tree| self.partition_key(table, strategy, tree)).collect::<Result<_>>()?;
        let partitioning = Partitioning::new(strategy, keys);
        if partitioning.columns().iter().any(|id| table.column(*id).is_some_and(|column| column.generated)) {
            return fail_invalid_definition("cannot use generated column in partition key");
        }
        Ok(partitioning)
    }

    fn partition_key(
        &mut self,
        table: &Table,
        strategy: PartitionStrategy,
        mut tree: &ast::Expr,
    ) -> Result<PartitionKey> {
        while let ast::Expr::Nested(inner) = tree {
            tree = inner;
        }
        let is_range = strategy == PartitionStrategy::Range;
        let key = if let ast::Expr::Identifier(name) = tree {
            let Some(place) = table.position_of_name(&ident(name)) else {
                let message = format!("column \"{}\" named in partition key does not exist", ident(name));
                return self.fail(SqlState::UNDEFINED_COLUMN, message, name.span);
            };
            let (column, ty) = (table.columns[place].id, table.columns[place].ty.clone());
            let order = self.range_key_collation(&Expr::column(place, ty.clone()), is_range, name.span)?;
            PartitionKey { column, expression: None, ty, order }
        } else {
            let (sql, bound) = self.store_expr(Some(table), tree, "partition key expressions")?;
            let bound = self.resolve_unknown_to_text(bound)?;
            if !bound.is_immutable() {
                return fail_invalid_definition("functions in partition key expression must be marked IMMUTABLE");
            }
            if sql.columns().is_empty() {
                return fail_invalid_definition("cannot use constant expression as partition key");
            }
            if self.equality_uses_sort_keys(&[&bound], tree.span())? {
                return Err(self.locate_error(nondeterministic_collation_error("partition keys"), tree.span()));
            }
            let order = self.range_key_collation(&bound, is_range, tree.span())?;
            match bound.as_collate() {
                // A column in another order than its own stays a column, which a unique key can hold.
                Some((own @ Expr::Column { slot, .. }, _))
                    if self.range_key_collation(own, is_range, tree.span())? != order =>
                {
                    let column = &table.columns[*slot];
                    PartitionKey { column: column.id, expression: None, ty: column.ty.clone(), order }
                }
                _ => PartitionKey { column: ColumnId(0), expression: Some(sql), ty: bound.ty().clone(), order },
            }
        };
        if key.ty.any_part(&|part| part.inexact_collation().is_some()) {
            return Err(self.locate_error(nondeterministic_collation_error("partition keys"), tree.span()));
        }
        if key.ty == Type::Json || key.ty.is_incomparable() {
            let name = key.ty.sql_name();
            let message = format!("data type {name} has no default operator class for access method \"btree\"");
            return self.fail(SqlState::UNDEFINED_OBJECT, message, tree.span());
        }
        Ok(key)
    }

    /// Lists and hashes need only equality. Ranges of `citext` and of arrays go by bytes.
    fn range_key_collation(&self, key: &Expr, is_range: bool, span: Span) -> Result<Option<KeyOrder>> {
        if !is_range || !key.ty().is_string() || key.ty().is_citext() {
            return Ok(None);
        }
        Ok(self.linguistic_collation_of(&[key], span)?.map(KeyOrder::new))
    }

    fn new_bound(&mut self, parent: &Table, spec: &BoundSpec) -> Result<NewBound> {
        let partitioning = parent.partitioning.as_deref().ok_or_else(|| Error::internal("a table has lost its key"))?;
        let keys = &partitioning.keys;
        Ok(match (spec, partitioning.strategy) {
            (BoundSpec::Default, PartitionStrategy::Hash) => {
                return fail_invalid_bound("a hash-partitioned table may not have a default partition");
            }
            (BoundSpec::Default, _) => NewBound::Default,
            (BoundSpec::List(values), PartitionStrategy::List) => {
                NewBound::List(values.iter().map(|value| self.bound_value(value, &keys[0])).collect::<Result<_>>()?)
            }
            (BoundSpec::Range(from, to), PartitionStrategy::Range) => {
                NewBound::Range(self.bind_range_bound("FROM", from, keys)?, self.bind_range_bound("TO", to, keys)?)
            }
            (&BoundSpec::Hash { modulus, remainder }, PartitionStrategy::Hash) => {
                if modulus == 0 || modulus > i32::MAX as u64 {
                    return fail_invalid_bound("modulus for hash partition must be an integer value greater than zero");
                }
                if remainder >= modulus {
                    return fail_invalid_bound("remainder for hash partition must be less than modulus");
                }
                NewBound::Hash { modulus, remainder }
            }
            (_, strategy) => {
                return fail_invalid_bound(format!(
                    "invalid bound specification for a {} partition",
                    strategy.name().to_lowercase()
                ));
            }
        })
    }

    fn bound_value(&mut self, tree: &ast::Expr, key: &PartitionKey) -> Result<Expr> {
        let value = self.expr_without_columns(tree, "partition bound")?;
        if value.any(&mut |part| matches!(part, Expr::Subquery(_))) {
            return self.fail(
                SqlState::FEATURE_NOT_SUPPORTED,
                "cannot use subquery in partition bound".into(),
                tree.span(),
            );
        }
        self.coerce_for_assignment(value, &key.ty, tree)
    }

    fn bind_range_bound(&mut self, word: &str, trees: &[ast::Expr], keys: &[PartitionKey]) -> Result<Vec<NewDatum>> {
        if trees.len() != keys.len() {
            return fail_invalid_bound(format!("{word} must specify exactly one value per partitioning column"));
        }
        let (mut datums, mut open) = (Vec::with_capacity(keys.len()), None);
        for (tree, key) in trees.iter().zip(keys) {
            let name = if let ast::Expr::Identifier(name) = tree { ident(name) } else { String::new() };
            let extreme = ["MINVALUE", "MAXVALUE"].into_iter().find(|word| word.eq_ignore_ascii_case(&name));
            if let Some(open) = open.filter(|open| Some(*open) != extreme) {
                let message = format!("every bound following {open} must also be {open}");
                return self.fail(SqlState::DATATYPE_MISMATCH, message, tree.span());
            }
            open = extreme;
            datums.push(match extreme {
                Some(word) => NewDatum::Extreme { greatest: word == "MAXVALUE" },
                None => NewDatum::Value(self.bound_value(tree, key)?),
            });
        }
        Ok(datums)
    }
}
