//! Statements that tune PostgreSQL's storage, and have nothing to do here: VACUUM, CLUSTER, CHECKPOINT, and SET STATISTICS of an index.
//! Their names and rights are checked as in PostgreSQL, and a notice says what was not done. The index that CLUSTER names is
//! marked, so that a dump has it.

use crate::binder::scope::name_span;
use crate::binder::{Binder, BoundPlan};
use crate::catalog::access::rights::CHECKPOINT_ROLE;
use crate::catalog::{Index, IndexMethod, Relation, Table};
use crate::plan::changes::ddl::AlterAction;
use crate::plan::{Ddl, PlanBody, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;

const CLUSTER_NO_OP_NOTICE: &str = "no rows are moved: a table is always stored in the order of its primary key";

impl Binder<'_> {
    pub(super) fn checkpoint(&mut self) -> BoundPlan {
        self.tag = "CHECKPOINT";
        let refusal = "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT";
        self.require_privilege(RequiredPrivilege::Member(CHECKPOINT_ROLE, refusal));
        self.emit_no_op_notice(
            "no checkpoint is taken: commits are already durable, and each node shortens its log by itself",
        );
        BoundPlan::Body(PlanBody::Nothing)
    }

    /// VACUUM and ANALYZE of these relations, or of all tables. Only the statistics are work, if `collects` asks for them.
    pub(in crate::binder) fn vacuum(&mut self, names: &[ast::ObjectName], collects: bool) -> Result<BoundPlan> {
        let mut tables = Vec::with_capacity(names.len());
        for name in names {
            match self.relation(name)? {
                Relation::Table(table) => tables.push(table),
                // vacuumdb names each system table. They store no rows, and have no statistics.
                Relation::Virtual(_) => {}
                other => self.emit_no_op_notice(&format!("skipping \"{}\", which is not a table", other.name())),
            }
        }
        let has_work = collects && (names.is_empty() || !tables.is_empty());
        Ok(BoundPlan::Body(if has_work { PlanBody::Analyze(tables) } else { PlanBody::Nothing }))
    }

    pub(super) fn cluster(&mut self, name: Option<&ast::ObjectName>, index: Option<&str>) -> Result<BoundPlan> {
        self.tag = "CLUSTER";
        let mut body = PlanBody::Nothing;
        if let Some(name) = name {
            let relation = self.relation(name)?;
            self.require_privilege(RequiredPrivilege::Maintain(relation.oid()));
            match &relation {
                Relation::Table(table) if table.non_materialized_view().is_none() => {
                    index.map_or(Ok(()), |index| self.check_clusterable(table, index))?;
                    if let Some(action) = index.and_then(|index| cluster_mark_action(table, Some(index))) {
                        body = PlanBody::Ddl(Box::new(Ddl::AlterTable { table: table.clone(), actions: vec![action] }));
                    }
                }
                _ => {
                    let message = format!("\"{}\" is not a table or materialized view", relation.name());
                    return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
                }
            }
        }
        self.emit_no_op_notice(CLUSTER_NO_OP_NOTICE);
        Ok(BoundPlan::Body(body))
    }

    /// ALTER TABLE ... CLUSTER ON, or SET WITHOUT CLUSTER.
    pub(super) fn cluster_on(&mut self, table: &Table, index: Option<&str>) -> Result<Option<AlterAction>> {
        index.map_or(Ok(()), |index| self.check_clusterable(table, index))?;
        Ok(cluster_mark_action(table, index))
    }

    /// An index is looked for in `table` first, since an earlier action of the statement may have made it.
    fn check_clusterable(&self, table: &Table, name: &str) -> Result<()> {
        let message = match table.all_indexes().find(|index| index.name == name) {
            None if self.context.catalog.relation_in(table.schema, name).is_none() => {
                let message = format!("index \"{name}\" for table \"{}\" does not exist", table.name);
                return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
            }
            None => {
                let message = format!("\"{name}\" is not an index for table \"{}\"", table.name);
                return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
            }
            Some(index) if !matches!(index.method, IndexMethod::Btree | IndexMethod::Gist) => {
                format!("cannot cluster on index \"{name}\" because access method does not support clustering")
            }
            Some(index) if index.predicate.is_some() => format!("cannot cluster on partial index \"{name}\""),
            Some(_) => return Ok(()),
        };
        Err(Error::unsupported(message, "Name an ordered index of all rows."))
    }

    /// ALTER INDEX ... SET STATISTICS of the key with this number.
    pub(super) fn check_index_set_statistics(&mut self, index: Option<&Index>, number: i64) -> Result<()> {
        let Some(index) = index else {
            return Err(Error::unsupported("cannot refer to non-index column by number", "Name the column."));
        };
        let place = usize::try_from(number).ok().and_then(|number| number.checked_sub(1));
        match place.and_then(|place| index.keys().nth(place)) {
            Some((_, Some(_))) => {
                self.emit_no_op_notice("the statistics target is not kept: ANALYZE chooses the size of its sample");
                Ok(())
            }
            Some((_, None)) => {
                let message = format!("cannot alter statistics on a non-expression column of index \"{}\"", index.name);
                Err(Error::unsupported(message, "Alter statistics on table column instead."))
            }
            None => {
                let message = format!("column number {number} of relation \"{}\" does not exist", index.name);
                Err(Error::new(SqlState::UNDEFINED_COLUMN, message))
            }
        }
    }

    /// Tells the client what the statement does not do.
    pub(super) fn emit_no_op_notice(&mut self, message: &str) {
        self.notices.push((SqlState::SUCCESSFUL_COMPLETION, message.to_owned()));
    }
}

/// The action that moves the mark of CLUSTER to an index, unless it is there. As in PostgreSQL, a partitioned table has none.
fn cluster_mark_action(table: &Table, index: Option<&str>) -> Option<AlterAction> {
    let marked = table.all_indexes().find(|it| it.is_clustered).map(|it| it.name.as_str());
    (marked != index && table.partitioning.is_none()).then(|| AlterAction::SetClustered(index.map(str::to_owned)))
}
