//! Statements between the binder and the optimizer: names are resolved, queries are still logical trees.

use super::logical::{ColId, Query};
use super::{Ddl, Delete, Insert, Merge, OutputColumn, PlanBody, RequiredPrivileges, Update};
use quorate_types::Type;
use quorate_types::error::SqlState;

/// A bound statement, before optimization.
#[derive(Clone, Debug)]
pub enum BoundPlan {
    Query(Query),
    /// INSERT; the plan's `source` is still empty.
    Insert(Box<Insert>, Query),
    Update(Box<Update>, Query),
    Delete(Box<Delete>, Query),
    Merge(Box<Merge>, Query),
    /// The main statement, and the data-modifying WITH queries with their indexes among all WITH queries.
    With(Box<BoundPlan>, Vec<(usize, BoundPlan)>),
    /// DDL; with the rows of CREATE TABLE AS.
    Ddl(Box<Ddl>, Option<Query>),
    /// COPY FROM: the insert, its source, types and names of fields.
    CopyFrom(Box<Insert>, Query, Vec<Type>, Vec<String>),
    /// COPY TO with the names of its columns.
    CopyTo(Query, Vec<String>),
    /// Needs no optimization.
    Body(PlanBody),
}

/// A bound statement with its statement-wide properties.
#[derive(Clone, Debug)]
pub struct BoundStatement {
    /// The body of the statement.
    pub bound: BoundPlan,
    /// Materialised WITH queries.
    pub ctes: Vec<Query>,
    /// Columns of the result.
    pub columns: Option<Vec<OutputColumn>>,
    /// Types of parameters.
    pub parameters: Vec<Type>,
    /// Command tag.
    pub tag: &'static str,
    /// Notices and their codes.
    pub notices: Vec<(SqlState, String)>,
    /// The next free column id.
    pub next_col: ColId,
    /// The rights that a role needs to run it.
    pub needs: RequiredPrivileges,
    /// The stack that the queries of its views take, beside that of its own trees.
    pub room: quorate_types::stack::StackAllowance,
    /// The expressions and predicates of the indexes of its tables.
    pub indexes: Vec<super::BoundIndex>,
    /// Its partitioned tables.
    pub splits: super::partition::PartitionedTables,
}

impl BoundPlan {
    /// Visits the queries of the statement, except its WITH queries.
    pub fn visit_queries(&self, visit: &mut dyn FnMut(&Query)) {
        match self {
            BoundPlan::Query(query)
            | BoundPlan::Insert(_, query)
            | BoundPlan::Update(_, query)
            | BoundPlan::Delete(_, query)
            | BoundPlan::Merge(_, query)
            | BoundPlan::Ddl(_, Some(query))
            | BoundPlan::CopyFrom(_, query, ..)
            | BoundPlan::CopyTo(query, _) => visit(query),
            BoundPlan::With(main, changes) => {
                main.visit_queries(visit);
                changes.iter().for_each(|(_, bound)| bound.visit_queries(visit));
            }
            BoundPlan::Ddl(_, None) | BoundPlan::Body(_) => {}
        }
    }
}
