//! Partitioned tables.
//!
//! ```text
//!   this file   their keys, for the optimizer, for `tableoid` and for the routing of written rows
//!   create      PARTITION BY, PARTITION OF, ATTACH and DETACH
//!   alter       ALTER TABLE of a table with partitions, or of a partition
//! ```
//! A query names a partitioned table like any other, and needs rights only on that table. The optimizer replaces it by
//! its partitions.

mod alter;
mod create;

use super::dml::rules::WriteKinds;
use super::scope::ScopeTable;
use super::{BindContext, Binder, BoundPlan};
use crate::catalog::{CatalogView, DatabaseId, IndexId, KeyOrder, SearchPath, StoredSql, Table};
use crate::plan::changes::rules::ViewCondition;
use crate::plan::logical::{Query, Rel};
use crate::plan::partition::{LeafPartition, PartitionRouting, PartitionedTable, PartitionedTables, RouteStep};
use crate::plan::{BoundIndex, CompareOp, Expr, RequiredPrivilege, WriteRules};
use quorate_function::hosted::PARTITION_OF_BUILTIN;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value, interrupt};
use sqlparser::ast::{TableFactor, TableInheritance};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) use alter::extend_index_to_partitions;

/// A text with more literals is planned as it was written. As parameters they would exclude no partition from the plan, and the
/// gate of each would repeat them all. Only long lists exceed it, since it equals `MAX_LITERALS` in the lexer's `fingerprint.rs`.
const MAX_LITERALS_AS_PARAMETERS: usize = 100;

/// Runs `bind` outside of any statement, for SQL that the catalog keeps with a table.
pub(super) fn with_standalone_binder<T>(
    catalog: &CatalogView,
    table: &Table,
    bind: impl FnOnce(&mut Binder<'_>) -> Result<T>,
) -> Result<T> {
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    catalog.stored_expr_stack().provide(|| bind(&mut Binder::new(context)))
}

/// A condition that the catalog keeps, over a row of its table.
pub fn bind_condition(catalog: &CatalogView, table: &Table, condition: &StoredSql) -> Result<Expr> {
    with_standalone_binder(catalog, table, |binder| binder.stored_condition(table, condition))
}

/// The tables above a partition, its parent first, with their keys over its rows.
pub fn partitioned_ancestors(catalog: &CatalogView, table: &Table) -> Result<Vec<PartitionedTable>> {
    catalog.ancestors(table).map(|above| bind_partitioned_table(catalog, above, table, true)).collect()
}

/// A partitioned table with its key over a row of `over`, which is in the same tree. Only the key of a row that is written needs EXECUTE.
fn bind_partitioned_table(
    catalog: &CatalogView,
    table: &Arc<Table>,
    over: &Table,
    is_written: bool,
) -> Result<PartitionedTable> {
    let broken = || Error::internal("a partition does not fit its parent");
    let partitioning = table.partitioning.clone().ok_or_else(broken)?;
    let mut keys = Vec::with_capacity(partitioning.keys.len());
    for key in &partitioning.keys {
        if key.order.is_some_and(KeyOrder::is_stale) {
            let message = format!("the bounds of \"{}\" have sort keys that this build cannot make", table.name);
            let hint = "Detach its partitions, and attach them to a new table.";
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(hint));
        }
        keys.push(match &key.expression {
            None => Expr::column(
                over.column_position(over.corresponding_column(table, key.column)).ok_or_else(broken)?,
                key.ty.clone(),
            ),
            Some(text) => {
                let text = text.remap_columns(&|id| over.corresponding_column(table, id));
                with_standalone_binder(catalog, over, |binder| {
                    let key = binder.bind_catalog_exprs(is_written, |binder| binder.stored_expr(Some(over), &text))?;
                    binder.resolve_unknown_to_text(key)
                })?
            }
        });
    }
    Ok(PartitionedTable { table: table.clone(), partitioning, keys })
}

/// `ONLY table`: a partitioned table has no rows of its own.
pub(super) fn apply_only_keyword(rel: Rel, inheritance: Option<&TableInheritance>) -> Rel {
    let is_only = matches!(inheritance, Some(TableInheritance::Only { parenthesized: _ }));
    match is_only && matches!(&rel, Rel::Table { table, .. } if table.partitioning.is_some()) {
        true => Rel::Filter { input: Box::new(rel), predicate: Expr::bool(false) },
        false => rel,
    }
}

/// Whether an item of FROM, which names `table`, is ONLY of a partitioned table.
pub(super) fn is_only(item: &TableFactor, table: &Table) -> bool {
    let TableFactor::Table {
        name: _,
        alias: _,
        args: _,
        with_hints: _,
        version: _,
        with_ordinality: _,
        partitions: _,
        json_path: _,
        sample: _,
        index_directives: _,
        inheritance: Some(TableInheritance::Only { parenthesized: _ }),
    } = item
    else {
        return false;
    };
    table.partitioning.is_some()
}

impl Binder<'_> {
    /// The partitioned tables that the statement reads. Adds the indexes of their partitions to `indexes`.
    pub(super) fn partitioned_tables_read(
        &mut self,
        bound: &BoundPlan,
        indexes: &mut Vec<BoundIndex>,
    ) -> Result<PartitionedTables> {
        let mut named = BTreeMap::new();
        let mut find = |query: &Query| {
            query.rel.walk(&mut |rel| {
                if let Rel::Table { table, .. } = rel
                    && table.partitioning.is_some()
                {
                    named.insert(table.id, table.clone());
                }
            });
        };
        bound.visit_queries(&mut find);
        self.cte_queries.iter().for_each(&mut find);
        visit_check_queries(bound, &mut find);
        self.refuse_if_auto_parameterized(!named.is_empty() && self.parameters.len() > MAX_LITERALS_AS_PARAMETERS)?;
        let (catalog, mut splits) = (self.context.catalog, PartitionedTables::new());
        for table in named.values().flat_map(|table| catalog.partition_tree(table)) {
            interrupt::spend(table.columns.len())?;
            self.require_privilege(RequiredPrivilege::partition(table.id));
            if table.partitioning.is_some() {
                splits.insert(
                    table.id,
                    Arc::new((bind_partitioned_table(catalog, &table, &table, false)?, catalog.partitions_of(&table))),
                );
            } else {
                indexes.extend(self.bound_indexes(&table).unwrap_or_default());
            }
        }
        // A partition may also be named by itself.
        let mut known = BTreeSet::new();
        indexes.retain(|index| known.insert(index.id));
        Ok(splits)
    }

    /// `tableoid` of a partitioned table: the partition that the key of a row leads to.
    pub(super) fn partition_oid(&self, table: &Arc<Table>, scope: &ScopeTable) -> Result<Expr> {
        let mut oid = self.leaf_oid(table, table)?;
        let mut is_whole = true;
        oid.transform(&mut |part| {
            let Expr::Column { slot, .. } = part else { return };
            let origin = Some((table.id, table.columns[*slot].id));
            let mut cols = scope.columns.iter().map(|column| column.col.id);
            match cols.find(|id| self.facts.get(id).is_some_and(|facts| facts.origin == origin)) {
                Some(id) => *slot = id,
                None => is_whole = false,
            }
        });
        let message = "tableoid of a partitioned table is not in sight here";
        if is_whole { Ok(oid) } else { Err(Error::unsupported(message, "Select it where the table is named.")) }
    }

    fn leaf_oid(&self, table: &Arc<Table>, over: &Table) -> Result<Expr> {
        let oid = |table: &Table| Expr::literal(Value::Oid(table.id.0), Type::Oid);
        let args = [oid(table)]
            .into_iter()
            .chain(bind_partitioned_table(self.context.catalog, table, over, false)?.keys)
            .collect();
        let own = Expr::Call { function: &PARTITION_OF_BUILTIN, args, ty: Type::Oid };
        let mut branches = Vec::new();
        for below in self.context.catalog.partitions_of(table).iter().filter(|below| below.partitioning.is_some()) {
            branches.push((Expr::compare(CompareOp::Eq, own.clone(), oid(below)), self.leaf_oid(below, over)?));
        }
        Ok(if branches.is_empty() {
            own
        } else {
            Expr::Case { branches, otherwise: Some(Box::new(own)), ty: Type::Oid }
        })
    }

    /// The routing to the partitions of the table that a statement changes, if it has any.
    pub(super) fn routing(
        &mut self,
        table: &Arc<Table>,
        writes: WriteKinds<'_>,
    ) -> Result<Option<Arc<PartitionRouting>>> {
        if table.partitioning.is_none() {
            return Ok(None);
        }
        let mut leaves = Vec::new();
        let indexes: Vec<_> = table.all_indexes().map(|index| (index.id, index.id)).collect();
        let root = self.build_route_step(table, table, (writes, indexes), &mut leaves)?;
        Ok(Some(Arc::new(PartitionRouting { root, leaves, is_direct: false })))
    }

    fn build_route_step(
        &mut self,
        target: &Arc<Table>,
        table: &Arc<Table>,
        (writes, indexes): (WriteKinds<'_>, Vec<(IndexId, IndexId)>),
        leaves: &mut Vec<LeafPartition>,
    ) -> Result<RouteStep> {
        interrupt::spend(table.columns.len())?;
        let catalog = self.context.catalog;
        if table.partitioning.is_none() {
            let places = table.column_positions_in(target);
            let between = catalog.ancestors(table).take_while(|above| above.id != target.id);
            let referring = between.chain([table]).flat_map(|it| &it.referenced_by).map(|it| it.foreign_key).collect();
            let rules = self.leaf_rules(target, table, writes, &places)?;
            leaves.push(LeafPartition { rules, is_sole: false, referring, places, indexes });
            return Ok(RouteStep::Leaf(leaves.len() - 1));
        }
        let mut ways = Vec::new();
        for below in catalog.partitions_of(table) {
            let part = |own| below.all_indexes().find(|index| index.parent == Some(own)).map(|index| index.id);
            let parts = indexes.iter().filter_map(|(top, own)| Some((*top, part(*own)?))).collect();
            ways.push(self.build_route_step(target, &below, (writes, parts), leaves)?);
        }
        Ok(RouteStep::Split(bind_partitioned_table(catalog, table, target, true)?, ways))
    }

    fn leaf_rules(
        &mut self,
        target: &Table,
        leaf: &Arc<Table>,
        writes: WriteKinds<'_>,
        places: &[Option<usize>],
    ) -> Result<WriteRules> {
        if places.contains(&None) && (writes.deletes || !writes.updates.is_empty()) {
            let message = format!("partition \"{}\" lacks the primary key of \"{}\"", leaf.name, target.name);
            let error = Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
            return Err(error.with_hint("Add it, and attach it with ALTER INDEX ... ATTACH PARTITION."));
        }
        let is_set = |place: &usize| places[*place].is_some_and(|above| writes.updates.contains(&above));
        let updates: Vec<usize> = (0..places.len()).filter(is_set).collect();
        // An update may move the row.
        let moves = !updates.is_empty();
        let writes =
            WriteKinds { inserts: writes.inserts || moves, updates: &updates, deletes: writes.deletes || moves };
        self.row_level_rules(leaf, writes, false)
    }
}

/// Visits the queries of the check options and policies of a statement.
fn visit_check_queries(bound: &BoundPlan, visit: &mut dyn FnMut(&Query)) {
    let rules = match bound {
        BoundPlan::Insert(insert, _) => &insert.rules,
        BoundPlan::Update(update, _) => &update.rules,
        BoundPlan::Merge(merge, _) => &merge.rules,
        BoundPlan::With(main, changes) => {
            changes.iter().for_each(|(_, change)| visit_check_queries(change, visit));
            return visit_check_queries(main, visit);
        }
        _ => return,
    };
    let options = rules.check_options.iter().map(|check| &check.condition);
    for condition in options.chain(rules.policies.iter().map(|check| &check.condition)) {
        if let ViewCondition::Bound(query) = condition {
            visit(query);
        }
    }
}
