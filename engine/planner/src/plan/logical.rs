//! The logical tree between binder and optimizer: relational algebra over column ids.
//!
//! ```text
//!  binder ─► Query { rel, columns } ─► rewrite, choose indexes and joins ─► plan::Node (slots)
//! ```
//! Every value that a query makes has a [`ColId`] of its own for the whole statement; `Expr::Column::slot`
//! holds that id until the optimizer lays out rows. A column that is not made below the place of its use comes from
//! outside: the subquery or lateral side is correlated.
//!
//! Invariant: an id is made by exactly one relation (or CTE reference) of a statement.

use crate::catalog::{Table, TableId, VirtualTable};
use crate::plan::{AggregateCall, CompareOp, Expr, JoinKind, LockSpec, SetOperation, SortKey, TableFunction, Window};
use quorate_types::Type;
use quorate_types::stack::recurse_metered;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Names a value within a statement, in the `slot` of `Expr::Column`.
pub type ColId = usize;

/// A column made by a relation.
#[derive(Clone, Debug, PartialEq)]
pub struct Col {
    /// The column's id.
    pub id: ColId,
    /// The column's type.
    pub ty: Type,
}

impl Col {
    /// An expression that reads it.
    pub fn expr(&self) -> Expr {
        Expr::Column { slot: self.id, ty: self.ty.clone() }
    }
}

/// A relation: a bag of rows over columns with ids.
#[derive(Clone, Debug, PartialEq)]
pub enum Rel {
    /// A table; `columns[i]` is `table.columns[i]`.
    Table {
        table: Arc<Table>,
        /// Ids of all its columns.
        columns: Vec<Col>,
        /// The name by which the query calls it.
        alias: String,
        /// FOR UPDATE and the like; the nearest [`Rel::Lock`] above takes it.
        lock: Option<LockSpec>,
        /// With row security: the view that names it. Scans for different views are not equal, since their policies may differ.
        view: Option<TableId>,
        /// The nearest fence above is that of its policies, and not one of a view or a WITH query.
        has_policy_fence: bool,
    },
    /// A system table; `columns[i]` is `table.columns[i]`.
    Virtual {
        table: Arc<VirtualTable>,
        /// Ids of all its columns.
        columns: Vec<Col>,
    },
    /// A materialised WITH query.
    Cte {
        /// The query's index in the statement's list.
        index: usize,
        /// The query's name.
        name: String,
        /// Ids of this reference's columns.
        columns: Vec<Col>,
        /// The columns that the query reads from outside: the id in the query, and the column that it means here. They
        /// count as read by the reference, so no walk needs to follow `index` to find or to renumber them.
        outer: Vec<(ColId, Col)>,
        /// Equal for the queries that give the same rows for the same values of `outer`. Only the binder uses it, to
        /// recognize a subquery that is written twice.
        shape: Option<usize>,
        /// NOT MATERIALIZED: the reference may get a copy of the query.
        may_copy: bool,
    },
    /// A set-returning function.
    Function {
        function: TableFunction,
        /// Its arguments.
        args: Vec<Expr>,
        /// WITH ORDINALITY: the last column.
        ordinality: bool,
        /// The output columns.
        columns: Vec<Col>,
    },
    /// Rows of expressions.
    Values {
        /// The rows.
        rows: Vec<Vec<Expr>>,
        /// The output columns.
        columns: Vec<Col>,
    },
    /// The rows of a bulk INSERT. Its forms read its own columns.
    ValueList { list: super::ValueList, columns: Vec<Col> },
    /// Rows for which a condition holds.
    Filter {
        /// The input rows.
        input: Box<Rel>,
        /// The condition.
        predicate: Expr,
    },
    /// Adds computed columns; the columns of the input stay visible.
    Extend {
        /// The input rows.
        input: Box<Rel>,
        /// New columns.
        columns: Vec<(Col, Expr)>,
    },
    /// Adds columns by set-returning functions, which multiply the rows.
    ExtendSet {
        /// The input rows.
        input: Box<Rel>,
        /// Functions with their arguments and the column each makes.
        functions: Vec<(Col, TableFunction, Vec<Expr>)>,
    },
    /// A join.
    Join {
        /// Left side.
        left: Box<Rel>,
        /// Right side.
        right: Box<Rel>,
        /// The kind of join.
        kind: JoinKind,
        /// The condition.
        on: Expr,
        /// The right side may see the left one.
        lateral: bool,
    },
    Aggregate {
        /// The input rows.
        input: Box<Rel>,
        /// Group keys.
        groups: Vec<(Col, Expr)>,
        aggregates: Vec<(Col, AggregateCall)>,
        /// GROUPING SETS: the key positions of each set; the other keys are NULL there. Empty means one set of all
        /// keys.
        sets: Vec<Vec<usize>>,
    },
    /// Adds one column for each call of a window.
    Window {
        /// Rows in the order of the partitions and within them.
        input: Box<Rel>,
        window: Window,
        columns: Vec<Col>,
    },
    /// Sorted rows.
    Sort {
        /// The input rows.
        input: Box<Rel>,
        /// The sort keys.
        keys: Vec<SortKey>,
    },
    /// Locks the rows of the marked tables below that each row was made of.
    Lock {
        input: Box<Rel>,
        /// Rows for which it is not true pass without a lock.
        condition: Option<Expr>,
    },
    /// At most `limit` rows after skipping `offset`.
    Limit {
        /// The input rows.
        input: Box<Rel>,
        limit: Option<Expr>,
        offset: Option<Expr>,
        /// WITH TIES: the order in which rows that equal the last one come out as well.
        ties: Vec<SortKey>,
    },
    /// Rows distinct in `columns` (those of the result), or the first of each value of `on`.
    Distinct {
        /// The input rows.
        input: Box<Rel>,
        /// The columns compared and kept.
        columns: Vec<Col>,
        /// DISTINCT ON.
        on: Option<Vec<Expr>>,
    },
    /// UNION, EXCEPT, INTERSECT.
    SetOp {
        operation: SetOperation,
        all: bool,
        /// Left side with its columns in order.
        left: Box<Query>,
        /// Right side with its columns in order.
        right: Box<Query>,
        /// The output columns.
        columns: Vec<Col>,
    },
    /// WITH RECURSIVE: the rows of `start`, then those of `step` for as long as it yields any.
    Recursive {
        start: Box<Query>,
        step: Box<Query>,
        /// UNION ALL: rows that came before count again.
        all: bool,
        /// Holds the rows of the last round. To `step` it is a column from outside, so no part that reads it runs only once.
        work: Col,
        columns: Vec<Col>,
    },
    /// The rows of the last round of a recursion.
    WorkTable {
        /// The name of the WITH query.
        name: String,
        /// The column `work` of the recursion.
        work: Col,
        columns: Vec<Col>,
    },
    /// In a dependent join: the distinct values that its subquery reads from the outer rows, and last their number.
    OuterValues {
        columns: Vec<Col>,
        /// The expected number of rows.
        rows: f64,
    },
}

/// A relation with its result columns in order. A column may occur more than once.
#[derive(Clone, Debug, PartialEq)]
pub struct Query {
    /// The input rows.
    pub rel: Rel,
    /// The result columns.
    pub columns: Vec<Col>,
}

/// How an expression uses the rows of a subquery.
#[derive(Clone, Debug, PartialEq)]
pub enum SubqueryKind {
    /// The one value.
    Scalar,
    /// Whether there is a row.
    Exists,
    /// All values as an array.
    Array,
    /// `left op ANY/ALL (subquery)`.
    Quantified {
        /// Values of the row of the expression.
        left: Vec<Expr>,
        /// The comparison.
        op: CompareOp,
        /// ALL instead of ANY.
        all: bool,
    },
}

/// A subquery in an expression.
#[derive(Clone, Debug)]
pub struct Subquery {
    /// How the rows become a value.
    pub kind: SubqueryKind,
    /// The rows.
    pub query: Query,
    /// The type of the value.
    pub ty: Type,
}

impl Rel {
    /// Visits the expressions of this relation itself, not of its inputs.
    pub fn visit_own_exprs(&self, visit: &mut dyn FnMut(&Expr)) {
        match self {
            Rel::Table { .. } | Rel::Virtual { .. } | Rel::SetOp { .. } | Rel::Recursive { .. } => {}
            Rel::OuterValues { .. } => {}
            Rel::Cte { outer, .. } => outer.iter().for_each(|(_, col)| visit(&col.expr())),
            Rel::WorkTable { work, .. } => visit(&work.expr()),
            Rel::Function { args, .. } => args.iter().for_each(visit),
            Rel::Values { rows, .. } => rows.iter().flatten().for_each(visit),
            Rel::ValueList { list, .. } => list.forms.iter().for_each(visit),
            Rel::Filter { predicate, .. } => visit(predicate),
            Rel::Extend { columns, .. } => columns.iter().for_each(|(_, expr)| visit(expr)),
            Rel::ExtendSet { functions, .. } => functions.iter().flat_map(|(_, _, args)| args).for_each(visit),
            Rel::Lock { condition, .. } => condition.iter().for_each(visit),
            Rel::Join { on, .. } => visit(on),
            Rel::Window { window, .. } => window.exprs().into_iter().for_each(visit),
            Rel::Aggregate { groups, aggregates, .. } => {
                groups.iter().for_each(|(_, expr)| visit(expr));
                for (_, call) in aggregates {
                    call.args.iter().chain(&call.filter).for_each(&mut *visit);
                    call.order_by.iter().for_each(|key| visit(&key.expr));
                }
            }
            Rel::Sort { keys, .. } => keys.iter().for_each(|key| visit(&key.expr)),
            Rel::Limit { limit, offset, ties, .. } => {
                limit.iter().chain(offset).chain(ties.iter().map(|key| &key.expr)).for_each(visit);
            }
            Rel::Distinct { columns, on, .. } => {
                columns.iter().for_each(|col| visit(&col.expr()));
                on.iter().flatten().for_each(visit);
            }
        }
    }

    /// Visits the inputs.
    pub fn visit_inputs(&self, visit: &mut dyn FnMut(&Rel)) {
        recurse_metered(|| match self {
            Rel::Filter { input, .. }
            | Rel::Extend { input, .. }
            | Rel::ExtendSet { input, .. }
            | Rel::Aggregate { input, .. }
            | Rel::Window { input, .. }
            | Rel::Lock { input, .. }
            | Rel::Sort { input, .. }
            | Rel::Limit { input, .. }
            | Rel::Distinct { input, .. } => visit(input),
            Rel::Join { left, right, .. } => {
                visit(left);
                visit(right);
            }
            Rel::SetOp { left, right, .. } | Rel::Recursive { start: left, step: right, .. } => {
                visit(&left.rel);
                visit(&right.rel);
            }
            Rel::Table { .. }
            | Rel::Virtual { .. }
            | Rel::Cte { .. }
            | Rel::Function { .. }
            | Rel::Values { .. }
            | Rel::ValueList { .. }
            | Rel::OuterValues { .. }
            | Rel::WorkTable { .. } => {}
        });
    }

    /// Columns that this relation makes itself.
    pub(super) fn visit_own_columns(&self, visit: &mut dyn FnMut(&Col)) {
        match self {
            Rel::Table { columns, .. }
            | Rel::Virtual { columns, .. }
            | Rel::Cte { columns, .. }
            | Rel::Function { columns, .. }
            | Rel::Values { columns, .. }
            | Rel::ValueList { columns, .. }
            | Rel::WorkTable { columns, .. }
            | Rel::OuterValues { columns, .. }
            | Rel::Window { columns, .. }
            | Rel::SetOp { columns, .. } => columns.iter().for_each(visit),
            Rel::Recursive { work, columns, .. } => columns.iter().chain([work]).for_each(visit),
            Rel::Extend { columns, .. } => columns.iter().for_each(|(col, _)| visit(col)),
            Rel::ExtendSet { functions, .. } => functions.iter().for_each(|(col, _, _)| visit(col)),
            Rel::Aggregate { groups, aggregates, .. } => {
                groups.iter().for_each(|(col, _)| visit(col));
                aggregates.iter().for_each(|(col, _)| visit(col));
            }
            Rel::Filter { .. }
            | Rel::Join { .. }
            | Rel::Lock { .. }
            | Rel::Sort { .. }
            | Rel::Limit { .. }
            | Rel::Distinct { .. } => {}
        }
    }

    /// Changes the ids of all columns that are made or read here and below, in subqueries too.
    pub fn renumber(&mut self, new: &dyn Fn(ColId) -> ColId) {
        let col = |col: &mut Col| col.id = new(col.id);
        match self {
            Rel::Table { columns, .. }
            | Rel::Virtual { columns, .. }
            | Rel::OuterValues { columns, .. }
            | Rel::Function { columns, .. }
            | Rel::Values { columns, .. }
            | Rel::ValueList { columns, .. }
            | Rel::Window { columns, .. }
            | Rel::Distinct { columns, .. } => columns.iter_mut().for_each(col),
            Rel::Cte { columns, outer, .. } => {
                columns.iter_mut().chain(outer.iter_mut().map(|it| &mut it.1)).for_each(col)
            }
            Rel::Extend { columns, .. } => columns.iter_mut().for_each(|(made, _)| col(made)),
            Rel::ExtendSet { functions, .. } => functions.iter_mut().for_each(|(made, _, _)| col(made)),
            Rel::Aggregate { groups, aggregates, .. } => {
                groups.iter_mut().map(|it| &mut it.0).chain(aggregates.iter_mut().map(|it| &mut it.0)).for_each(col);
            }
            Rel::Recursive { start, step, work, columns, .. } => {
                start.columns.iter_mut().chain(&mut step.columns).chain(columns).chain([work]).for_each(col);
            }
            Rel::WorkTable { work, columns, .. } => columns.iter_mut().chain([work]).for_each(col),
            Rel::SetOp { left, right, columns, .. } => {
                left.columns.iter_mut().chain(&mut right.columns).chain(columns).for_each(col);
            }
            Rel::Filter { .. } | Rel::Join { .. } | Rel::Lock { .. } | Rel::Sort { .. } | Rel::Limit { .. } => {}
        }
        let (inputs, exprs) = super::walk::inputs_and_exprs_mut(self);
        recurse_metered(|| inputs.into_iter().for_each(|input| input.renumber(new)));
        exprs.into_iter().for_each(|expr| renumber(expr, new));
    }

    /// Wraps a relation in an optimization fence: no condition from above is pushed below, and volatile calls run
    /// once for each of its rows.
    pub fn fence(input: Rel) -> Rel {
        Rel::Limit { input: Box::new(input), limit: None, offset: None, ties: Vec::new() }
    }

    /// Whether a function is called here or below whose value may be another one each time.
    pub fn is_volatile(&self) -> bool {
        self.any_expr(Expr::is_volatile)
    }

    /// Like [`Expr::has_effects`], of any expression here, below, or in a subquery.
    pub fn has_effects(&self) -> bool {
        self.any_expr(Expr::has_effects)
    }

    fn any_expr(&self, test: fn(&Expr) -> bool) -> bool {
        let mut found = false;
        let mut look = |expr: &Expr| {
            found = found || test(expr);
            subqueries_of(expr, &mut |subquery| {
                found |= matches!(&subquery.kind, SubqueryKind::Quantified { left, .. } if left.iter().any(test));
            });
        };
        self.walk(&mut |rel| rel.visit_own_exprs(&mut look));
        found
    }

    /// All columns made here or below.
    pub fn produced_columns(&self) -> BTreeSet<ColId> {
        let mut made = BTreeSet::new();
        self.collect_produced(&mut made);
        made
    }

    /// All columns made here or below, and by the subqueries there.
    pub fn produced_with_subqueries(&self) -> BTreeSet<ColId> {
        let mut made = BTreeSet::new();
        self.walk(&mut |rel| {
            rel.visit_own_columns(&mut |col| {
                made.insert(col.id);
            });
        });
        made
    }

    /// Visits this relation and all below it, those of subqueries too.
    pub fn walk(&self, visit: &mut dyn FnMut(&Rel)) {
        visit(self);
        self.visit_own_exprs(&mut |expr| subqueries_of(expr, &mut |subquery| subquery.query.rel.walk(visit)));
        self.visit_inputs(&mut |input| input.walk(visit));
    }

    fn collect_produced(&self, made: &mut BTreeSet<ColId>) {
        self.visit_own_columns(&mut |col| {
            made.insert(col.id);
        });
        self.visit_inputs(&mut |input| input.collect_produced(made));
    }

    /// Columns that rows of this relation hold.
    pub fn visible_columns(&self) -> BTreeSet<ColId> {
        let mut visible = Vec::new();
        self.any_visible(&mut |id| {
            visible.push(id);
            false
        });
        visible.into_iter().collect()
    }

    /// Whether rows of this relation hold a column. The newest are found first.
    pub fn has_visible_column(&self, id: ColId) -> bool {
        self.any_visible(&mut |visible| visible == id)
    }

    fn any_visible(&self, test: &mut dyn FnMut(ColId) -> bool) -> bool {
        let mut found = false;
        self.visit_own_columns(&mut |col| found = found || test(col.id));
        match self {
            _ if found => {}
            Rel::Aggregate { .. } | Rel::SetOp { .. } | Rel::Recursive { .. } => {}
            Rel::Distinct { columns, on: None, .. } => found = columns.iter().any(|col| test(col.id)),
            Rel::Join { left, right, kind, .. } => {
                let shows_right = !matches!(kind, JoinKind::Semi | JoinKind::Anti);
                found = recurse_metered(|| shows_right && right.any_visible(test) || left.any_visible(test));
            }
            _ => self.visit_inputs(&mut |input| found = input.any_visible(test)),
        }
        found
    }

    /// Columns read here or below that are made elsewhere.
    pub fn free_columns(&self) -> BTreeSet<ColId> {
        let mut used = BTreeSet::new();
        self.collect_used(&mut used);
        let made = self.produced_columns();
        used.retain(|id| !made.contains(id));
        used
    }

    fn collect_used(&self, used: &mut BTreeSet<ColId>) {
        self.visit_own_exprs(&mut |expr| collect_columns(expr, used));
        if let Rel::SetOp { left, right, .. } | Rel::Recursive { start: left, step: right, .. } = self {
            used.extend(left.columns.iter().chain(&right.columns).map(|col| col.id));
        }
        self.visit_inputs(&mut |input| input.collect_used(used));
    }
}

impl Query {
    /// Changes the ids of all columns, as [`Rel::renumber`] does.
    pub fn renumber(&mut self, new: &dyn Fn(ColId) -> ColId) {
        self.rel.renumber(new);
        self.columns.iter_mut().for_each(|col| col.id = new(col.id));
    }

    /// The positions among the first `count` result columns that no expression reads, and no later result column repeats.
    pub fn pass_through_columns(&self, count: usize) -> Vec<usize> {
        let mut used = self.columns[count..].iter().map(|col| col.id).collect();
        self.rel.collect_used(&mut used);
        (0..count).filter(|place| !used.contains(&self.columns[*place].id)).collect()
    }

    /// Columns read in the query that are made outside of it.
    pub fn free_columns(&self) -> BTreeSet<ColId> {
        let mut free = self.columns.iter().map(|col| col.id).collect();
        self.rel.collect_used(&mut free);
        let made = self.rel.produced_columns();
        free.retain(|id| !made.contains(id));
        free
    }

    /// The columns that the query's expressions read from outside, with their types.
    pub fn outer_columns(&self) -> Vec<Col> {
        let mut types = BTreeMap::new();
        visit_free_columns(&self.rel, &self.rel.produced_columns(), &mut |id, ty| {
            types.entry(id).or_insert_with(|| ty.clone());
        });
        types.into_iter().map(|(id, ty)| Col { id, ty }).collect()
    }
}

/// Visits the subqueries of an expression, but not those inside of their queries.
pub fn subqueries_of(expr: &Expr, visit: &mut dyn FnMut(&Subquery)) {
    expr.walk(&mut |part| {
        let Expr::Subquery(subquery) = part else { return };
        visit(subquery);
        if let SubqueryKind::Quantified { left, .. } = &subquery.kind {
            left.iter().for_each(|left| subqueries_of(left, visit));
        }
    });
}

/// Adds the columns that an expression reads; of subqueries, those from outside.
pub fn collect_columns(expr: &Expr, used: &mut BTreeSet<ColId>) {
    expr.walk(&mut |part| match part {
        Expr::Column { slot, .. } => {
            used.insert(*slot);
        }
        Expr::Subquery(subquery) => {
            used.extend(subquery.query.free_columns());
            if let SubqueryKind::Quantified { left, .. } = &subquery.kind {
                left.iter().for_each(|expr| collect_columns(expr, used));
            }
        }
        _ => {}
    });
}

/// The columns that an expression reads; of subqueries, those from outside.
pub fn columns_of(expr: &Expr) -> BTreeSet<ColId> {
    let mut used = BTreeSet::new();
    collect_columns(expr, &mut used);
    used
}

/// Visits the columns that a subquery reads from outside, with their types.
pub fn columns_of_subquery(subquery: &Subquery, visit: &mut dyn FnMut(ColId, &Type)) {
    let made = subquery.query.rel.produced_columns();
    visit_free_columns(&subquery.query.rel, &made, visit);
    if let SubqueryKind::Quantified { left, .. } = &subquery.kind {
        let nothing = BTreeSet::new();
        left.iter().for_each(|expr| visit_expr_free_columns(expr, &nothing, visit));
    }
}

fn visit_free_columns(rel: &Rel, made: &BTreeSet<ColId>, visit: &mut dyn FnMut(ColId, &Type)) {
    rel.visit_own_exprs(&mut |expr| visit_expr_free_columns(expr, made, visit));
    rel.visit_inputs(&mut |input| visit_free_columns(input, made, visit));
}

fn visit_expr_free_columns(expr: &Expr, made: &BTreeSet<ColId>, visit: &mut dyn FnMut(ColId, &Type)) {
    expr.walk(&mut |part| match part {
        Expr::Column { slot, ty } if !made.contains(slot) => visit(*slot, ty),
        Expr::Subquery(inner) => columns_of_subquery(inner, &mut |id, ty| {
            if !made.contains(&id) {
                visit(id, ty);
            }
        }),
        _ => {}
    });
}

/// Changes the ids of the columns in an expression, as [`Rel::renumber`] does.
pub fn renumber(expr: &mut Expr, new: &dyn Fn(ColId) -> ColId) {
    expr.transform(&mut |part| match part {
        Expr::Column { slot, .. } => *slot = new(*slot),
        Expr::Subquery(subquery) => {
            if let SubqueryKind::Quantified { left, .. } = &mut subquery.kind {
                left.iter_mut().for_each(|left| renumber(left, new));
            }
            subquery.query.renumber(new);
        }
        _ => {}
    });
}
