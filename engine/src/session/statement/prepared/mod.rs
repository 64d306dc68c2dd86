//! Prepared statements and their plans.
//!
//! ```text
//!   text ─► fingerprint ─► PlanCache ─► Prepared ─► CachedPlan { basis in the catalog, search path, program }
//!                │ literals become parameters           └ made again when one of these has changed
//!                └ none: parsed and planned as written
//! ```
//! The cache belongs to the node: a plan holds no values, and what it depends on besides the catalog (database, search
//! path, types of parameters) is part of its key.
//!
//! Invariant: a plan runs only with a catalog in which its [`CatalogReadSet`] holds; after uncommitted DDL, statements are
//! planned afresh.

mod validity;

use super::analysis::{ParsedStatement, StatementAnalysis};
use super::declared::{DeclaredTypes, declared_types_of};
use super::plans::ParameterValues;
use crate::error::{Error, SqlState};
use crate::session::{ColumnDesc, Session};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use quorate_exec::catalog::{catalog_dependencies, closed_table, table_gates_of_plan};
use quorate_exec::{CursorAndStatementLists, Program};
use quorate_planner::binder::BindContext;
use quorate_planner::catalog::{CatalogReadSet, CatalogView, SearchPath, TableId};
use quorate_planner::parser::{Fingerprint, Statement, StatementKind};
use quorate_planner::plan::{OutputColumn, PartitionPlans, Plan, PlanBody};
use quorate_planner::{compile, optimizer};
use quorate_txn::ObjectLockGate;
use quorate_types::{Type, Value, stable};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};

/// Longer texts are planned again each time.
const MAX_CACHE_KEY_BYTES: usize = 16 << 10;
const NO_CATALOG_VERSION: u64 = u64::MAX;

/// A parsed and analysed statement.
#[derive(quorate_derive::SendSync)]
pub struct Prepared {
    /// The text.
    pub sql: Arc<str>,
    /// Types of `$1`, `$2`, ...
    pub param_types: Vec<stable::Type>,
    /// The parameter types as the engine knows them.
    pub(crate) parameters: Vec<Type>,
    /// Columns of the result; `None` if the statement returns no rows.
    pub columns: Option<Arc<[ColumnDesc]>>,
    pub(crate) declared: DeclaredTypes,
    pub(in crate::session) statement: Statement,
    /// The statement's entry in `pg_stat_statements`, from its first execution on.
    pub(in crate::session) shape: std::sync::OnceLock<Arc<quorate_exec::monitor::StatementStats>>,
    /// Whether the plan cache holds the statement.
    pub(super) is_shared: std::sync::atomic::AtomicBool,
    /// The charge for the statement, while a session keeps it. The lock is held to copy the pointer.
    pub(super) charge: Mutex<Weak<Mutex<quorate_exec::MemoryCharge>>>,
    /// The newest version of the catalog in which a plan of it was found to hold.
    confirmed: AtomicU64,
    /// The newest version of the catalog in which its analysis was found to hold.
    analysed_in: AtomicU64,
    /// Counts the statements that the node has analysed, so that those of one application fill different slots of a table.
    pub(crate) number: usize,
    /// Types that the client gave.
    given: Vec<Option<Type>>,
    /// The parameters stand for literals of a text.
    pub(in crate::session) literals: bool,
    /// The catalog that types and columns come from, and their basis in it if it was committed.
    analysed: (Weak<CatalogView>, Option<Arc<CatalogReadSet>>),
    /// The statement's plans, the newest last.
    pub(in crate::session) plans: Mutex<Vec<Arc<CachedPlan>>>,
    /// For an EXPLAIN: the statement whose plans it shows.
    pub(super) explains: Option<Arc<Prepared>>,
    /// Set if it is a query that a cursor could run.
    pub(crate) query: Option<QueryKind>,
}

/// The difference that it makes to a query whether its rows are fetched at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QueryKind {
    /// It locks no rows, or only that of one key.
    Plain,
    /// It must lock its rows as they are fetched.
    Locking,
}

/// A plan with the conditions that it was made for.
pub(in crate::session) struct CachedPlan {
    pub basis: Arc<CatalogReadSet>,
    pub path: Arc<SearchPath>,
    pub options: optimizer::OptimizerOptions,
    /// The class of the parameters that it was made for; `None` if it was made without them.
    pub class: Option<u64>,
    /// The plan, ready to run.
    pub program: Arc<Program>,
    /// Columns of its result.
    pub columns: Option<Arc<[ColumnDesc]>>,
    pub declared: DeclaredTypes,
    /// The parts of the catalog that the plan depends on.
    pub relied: Arc<[quorate_txn::CatalogDependency]>,
    /// The gates of its tables, which LOCK TABLE may close.
    pub gates: Arc<[ObjectLockGate]>,
    /// Whether it reads `pg_cursors` or `pg_prepared_statements`.
    pub reads_lists: bool,
    /// A closed table that the plan writes to.
    pub closed: Option<TableId>,
    /// The copies of the plan for single partitions, which spare a statement by key the work for all others.
    pub narrowing: Option<Box<PartitionPlans<Arc<CachedPlan>>>>,
}

impl std::fmt::Debug for Prepared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Prepared")
            .field("sql", &self.sql)
            .field("param_types", &self.param_types)
            .field("columns", &self.columns)
            .finish_non_exhaustive()
    }
}

impl Prepared {
    /// A statement of the session itself, which has no plan.
    pub(super) fn for_session_command(
        sql: Arc<str>,
        statement: Statement,
        columns: Option<Arc<[ColumnDesc]>>,
    ) -> Prepared {
        Prepared {
            sql,
            param_types: Vec::new(),
            parameters: Vec::new(),
            declared: None,
            columns,
            statement,
            shape: Default::default(),
            is_shared: Default::default(),
            charge: Mutex::default(),
            confirmed: Default::default(),
            analysed_in: AtomicU64::new(NO_CATALOG_VERSION),
            number: 0,
            given: Vec::new(),
            literals: false,
            analysed: (Weak::new(), None),
            plans: Mutex::default(),
            explains: None,
            query: None,
        }
    }

    /// The EXPLAIN `statement` of the text `sql`, which shows the plans of `subject` and takes its parameters.
    pub(super) fn for_explain(subject: Arc<Prepared>, sql: Arc<str>, statement: Statement) -> Prepared {
        let (param_types, parameters) = (subject.param_types.clone(), subject.parameters.clone());
        Prepared {
            param_types,
            parameters,
            explains: Some(subject),
            ..Prepared::for_session_command(sql, statement, None)
        }
    }

    /// The memory of its parameter types and result columns. A short text can have thousands of either.
    pub(super) fn signature_bytes(&self) -> usize {
        // The types that the client gave, and those of the statement and of its plan.
        let parameter_bytes = size_of::<stable::Type>() + 3 * size_of::<Type>();
        let columns = self.columns.iter().flat_map(|columns| columns.iter());
        let column_bytes = columns.map(|column| size_of::<ColumnDesc>() + column.name.len());
        self.parameters.len() * parameter_bytes + column_bytes.sum::<usize>()
    }

    /// The memory of its syntax tree and of its plans so far.
    pub(super) fn memory_footprints(&self) -> Vec<quorate_types::meter::MemoryFootprint> {
        let plans = self.plans.lock();
        plans.iter().map(|planned| &planned.program.footprint).chain([&self.statement.footprint]).cloned().collect()
    }

    /// Whether it would get the same types and columns in this committed version of the catalog.
    pub(super) fn has_same_analysis_in(&self, view: &CatalogView) -> bool {
        self.analysed.1.as_ref().is_some_and(|basis| basis.is_valid_in(view))
    }

    /// Whether a plan is made for it.
    pub(super) fn needs_plan(&self) -> bool {
        needs_plan(&self.statement.kind)
    }
}

/// Whether the binder knows the statement; all others are the session's.
pub(super) fn needs_plan(kind: &StatementKind) -> bool {
    matches!(
        kind,
        StatementKind::Sql(_)
            | StatementKind::Definition(_)
            | StatementKind::Copy(_)
            | StatementKind::Explain { .. }
            | StatementKind::SplitAt { .. }
            | StatementKind::LockTables { .. }
            | StatementKind::Declare { .. }
            | StatementKind::ShowRanges { .. }
            | StatementKind::ShowNodes
            | StatementKind::Vacuum { .. }
            | StatementKind::Notify { .. }
    )
}

/// Columns of a result as clients see them.
pub(crate) fn describe_columns(columns: &[OutputColumn]) -> Arc<[ColumnDesc]> {
    let describe = |column: &OutputColumn| ColumnDesc {
        name: column.name.as_str().into(),
        ty: column.ty.outward(),
        origin: column.origin.map_or((0, 0), |(table, id)| (table.0, i16::try_from(id.0).unwrap_or(0))),
    };
    columns.iter().map(describe).collect()
}

impl Session {
    /// Parses and analyses one statement. A parameter type of `None` is inferred from its use.
    pub fn prepare<'s>(
        &'s mut self,
        sql: &'s str,
        param_types: &'s [Option<stable::Type>],
    ) -> BoxFuture<'s, Result<Arc<Prepared>, Error>> {
        self.prepare_with_declared_types(sql, param_types.iter().map(|ty| ty.as_ref().map(Type::from)).collect())
    }

    /// As [`Session::prepare`], with types as the engine knows them.
    pub(crate) fn prepare_with_declared_types<'s>(
        &'s mut self,
        sql: &'s str,
        param_types: Vec<Option<Type>>,
    ) -> BoxFuture<'s, Result<Arc<Prepared>, Error>> {
        self.begin_statement();
        Box::pin(async move { self.find_or_prepare(sql, &param_types, |_| false).await })
    }

    /// As [`Session::prepare`] without types; `None` if the text needs them, which leaves a transaction block usable.
    pub(crate) async fn prepare_untyped(&mut self, sql: &str) -> Result<Option<Arc<Prepared>>, Error> {
        let needs_types = |error: &Error| {
            matches!(
                error.sqlstate(),
                Some(SqlState::INDETERMINATE_DATATYPE | SqlState::AMBIGUOUS_FUNCTION | SqlState::UNDEFINED_FUNCTION)
            )
        };
        self.begin_statement();
        match self.find_or_prepare(sql, &[], needs_types).boxed().await {
            Err(error) if needs_types(&error) => Ok(None),
            other => other.map(Some),
        }
    }

    async fn find_or_prepare(
        &mut self,
        sql: &str,
        param_types: &[Option<Type>],
        is_harmless: fn(&Error) -> bool,
    ) -> Result<Arc<Prepared>, Error> {
        let key = self.cache_key('p', sql, param_types);
        if let Some(key) = &key
            && !self.has_catalog_overlay()
            && let Some(known) = self.gateway.plans.get(key)
            && self.result_types_match_catalog(&known)
            && !self.has_unread_catalog_change()
        {
            self.refuse_in_failed_transaction(&known.statement.kind)?;
            return Ok(known);
        }
        let text = self.truncate_names_with_notices(sql);
        // Each preparation of a text with long names has its notices.
        let key = key.filter(|_| matches!(text, std::borrow::Cow::Borrowed(_)));
        let result = self.prepare_uncached(&text, param_types).await;
        if let Err(error) = &result
            && !(self.block.as_ref().is_some_and(|block| block.explicit) && is_harmless(error))
        {
            self.handle_statement_failure(self.write_mark(), error).await;
        }
        let prepared = result?;
        if let Some(key) = key
            && prepared.needs_plan()
            && prepared.statement.as_of.is_none()
        {
            self.share_in_plan_cache(key, &prepared);
        }
        Ok(prepared)
    }

    async fn prepare_uncached(&mut self, sql: &str, param_types: &[Option<Type>]) -> Result<Arc<Prepared>, Error> {
        let mut statements = self.parse(quorate_types::io::reject_nul_chars(sql)?)?;
        let statement = match (statements.pop(), statements.is_empty()) {
            (Some(statement), true) => statement,
            (None, _) => Statement::empty(),
            (Some(_), false) => {
                return Err(Error::new(
                    SqlState::SYNTAX_ERROR,
                    "cannot insert multiple commands into a prepared statement",
                ));
            }
        };
        self.refuse_in_failed_transaction(&statement.kind)?;
        if !needs_plan(&statement.kind) {
            return Ok(self.describe_session_command(sql.into(), statement));
        }
        self.analyse_audited(sql.into(), statement, param_types.to_vec()).await
    }

    /// A statement of the session with the columns that it would return now.
    fn describe_session_command(&self, sql: Arc<str>, statement: Statement) -> Arc<Prepared> {
        let (columns, declared) =
            (self.session_command_columns(&statement.kind), self.session_command_types(&statement.kind));
        Arc::new(Prepared { declared, ..Prepared::for_session_command(sql, statement, columns) })
    }

    /// The DECLARE that opens a prepared query for a portal. Its execution has the rows of the query.
    pub(crate) fn declaration_for_portal(&self, query: &Prepared) -> Arc<Prepared> {
        let Statement { start, end, as_of, room, .. } = query.statement;
        let statement = Box::new(room.provide(|| query.statement.clone()));
        let mut declare = Statement::empty();
        declare.kind = StatementKind::Declare { name: String::new(), hold: false, scroll: Some(false), statement };
        (declare.start, declare.end, declare.as_of, declare.room) = (start, end, as_of, room);
        declare.footprint = query.statement.footprint.clone();
        Arc::new(Prepared {
            param_types: query.param_types.clone(),
            parameters: query.parameters.clone(),
            declared: query.declared.clone(),
            number: self.gateway.plans.next_statement_number(),
            ..Prepared::for_session_command(query.sql.clone(), declare, query.columns.clone())
        })
    }

    /// Describes an EXECUTE or FETCH again, since its name may refer to another statement or cursor by now.
    pub(crate) fn redescribe_session_command(&self, prepared: &Prepared) -> Option<Arc<Prepared>> {
        matches!(prepared.statement.kind, StatementKind::Execute { .. } | StatementKind::Fetch { .. })
            .then(|| self.describe_session_command(prepared.sql.clone(), prepared.statement.clone()))
    }

    pub(super) fn new_prepared(
        &self,
        text: ParsedStatement,
        (plan, basis): StatementAnalysis,
    ) -> Result<Arc<Prepared>, Error> {
        let ParsedStatement { sql, statement, given, literals } = text;
        let parameters = plan.parameters.clone();
        let planned = self.make_cached_plan(plan, basis)?;
        let program = &planned.program;
        let query = match program.plan.body {
            PlanBody::Query(_) if statement.kind.is_utility() => None,
            PlanBody::Query(_) if program.lock().is_some() && !program.is_point_query() => Some(QueryKind::Locking),
            PlanBody::Query(_) => Some(QueryKind::Plain),
            _ => None,
        };
        Ok(Arc::new(Prepared {
            query,
            param_types: parameters.iter().map(Type::outward).collect(),
            parameters,
            declared: planned.declared.clone(),
            columns: planned.columns.clone(),
            analysed: (self.weak_transaction_catalog(), (!self.has_catalog_overlay()).then(|| planned.basis.clone())),
            plans: Mutex::new((!self.has_catalog_overlay()).then(|| Arc::new(planned)).into_iter().collect()),
            explains: None,
            sql,
            statement,
            shape: Default::default(),
            is_shared: Default::default(),
            charge: Mutex::default(),
            confirmed: Default::default(),
            analysed_in: AtomicU64::new(NO_CATALOG_VERSION),
            number: self.gateway.plans.next_statement_number(),
            given,
            literals,
        }))
    }

    /// Plans a statement, unless that is cancelled or takes too long.
    pub(super) fn plan_statement(
        &self,
        statement: &Statement,
        context: BindContext<'_>,
        values: ParameterValues<'_>,
    ) -> Result<(Plan, Arc<CatalogReadSet>), Error> {
        let knowledge = self.estimate_evaluator(values.typical_values())?.into_estimate_inputs();
        let (plan, basis) = CatalogReadSet::of(context.catalog, |catalog| {
            self.run_interruptible(|| {
                let context = BindContext { catalog, ..context };
                compile::plan_with_statistics(
                    statement,
                    context,
                    self.optimizer_options(),
                    values.exact_values(),
                    &knowledge,
                )
            })
        });
        let plan = plan?;
        self.gateway.statistics.record_planned_tables(&plan.choices, self.settings.derived().refreshes_statistics);
        Ok((plan, basis))
    }

    pub(in crate::session) fn make_cached_plan(
        &self,
        plan: Plan,
        basis: Arc<CatalogReadSet>,
    ) -> Result<CachedPlan, Error> {
        self.run_interruptible(|| plan.room.provide(|| self.compile_cached_plan(plan, basis)))
    }

    fn compile_cached_plan(&self, plan: Plan, basis: Arc<CatalogReadSet>) -> Result<CachedPlan, Error> {
        let (columns, relied, closed) =
            (plan.columns.as_deref().map(describe_columns), catalog_dependencies(&plan), closed_table(&plan.body));
        let declared = declared_types_of(plan.columns.as_deref());
        let program = Arc::new(Program::new(Arc::new(plan))?);
        let (path, options) = (self.path.clone(), self.optimizer_options());
        let (gates, reads_lists) =
            (table_gates_of_plan(&program.plan), CursorAndStatementLists::are_read_by(&program.plan));
        Ok(CachedPlan {
            class: None,
            narrowing: PartitionPlans::of(&program.plan),
            gates,
            reads_lists,
            basis,
            path,
            options,
            program,
            columns,
            declared,
            relied,
            closed,
        })
    }

    pub(super) fn replan(&self, prepared: &Prepared, values: ParameterValues<'_>) -> Result<CachedPlan, Error> {
        let view = self.catalog_view()?;
        let given: Vec<Option<Type>> = if prepared.literals {
            prepared.given.clone()
        } else {
            self.parameter_types(prepared).iter().cloned().map(Some).collect()
        };
        let context = BindContext {
            catalog: view,
            path: &self.path,
            sql: &prepared.sql,
            parameters: &given,
            literals: prepared.literals,
            actor: Some(&self.identity.actor),
        };
        let (plan, basis) = self.plan_statement(&prepared.statement, context, values)?;
        if plan.parameters != *self.parameter_types(prepared) {
            return Err(result_type_changed_error());
        }
        let planned = self.make_cached_plan(plan, basis)?;
        if !prepared.literals && !same_columns(planned.columns.as_deref(), prepared.columns.as_deref()) {
            return Err(result_type_changed_error());
        }
        Ok(planned)
    }

    pub(in crate::session) fn catalog_view(&self) -> Result<&CatalogView, Error> {
        let view = self.block.as_ref().and_then(|block| block.view.as_deref());
        view.ok_or_else(|| Error::internal("no transaction is open"))
    }

    pub(super) fn has_catalog_overlay(&self) -> bool {
        self.block.as_ref().is_some_and(|block| block.overlay)
    }

    /// Shares a statement with other sessions, if it fits the newest catalog.
    fn share_in_plan_cache(&self, key: String, prepared: &Arc<Prepared>) {
        if self.fits_newest_catalog(prepared) {
            self.gateway.plans.put(key, prepared.clone());
        }
    }

    fn weak_transaction_catalog(&self) -> Weak<CatalogView> {
        let view = self.block.as_ref().and_then(|block| block.view.as_ref());
        view.map(Arc::downgrade).unwrap_or_default()
    }

    fn cache_key(&self, kind: char, text: &str, types: &[Option<Type>]) -> Option<String> {
        use std::fmt::Write;
        if text.len() > MAX_CACHE_KEY_BYTES {
            return None;
        }
        let mut key = String::with_capacity(text.len() + 40);
        key.push(kind);
        key.push_str(text);
        let written = types.iter().try_for_each(|ty| match ty {
            Some(ty) => write!(key, "\0{}.{}", ty.oid(), ty.typmod()),
            None => write!(key, "\0"),
        });
        let path = &self.path;
        let written = written.and_then(|()| write!(key, "\0{}.{}", path.database, path.temporary.unwrap_or_default()));
        let written = written.and_then(|()| path.schemas.iter().try_for_each(|name| write!(key, "\0{name}")));
        written.is_ok().then_some(key)
    }

    /// The prepared form of a text, with the values of its literals, if it has a fingerprint.
    pub(super) async fn prepare_by_fingerprint(
        &mut self,
        sql: &str,
        fingerprint: &Fingerprint,
    ) -> Option<(Arc<Prepared>, Vec<Value>)> {
        let key = self.cache_key('t', &fingerprint.key, &[])?;
        let known = self
            .gateway
            .plans
            .get(&key)
            .filter(|known| !self.has_catalog_overlay() && self.result_types_match_catalog(known));
        let prepared = match known {
            Some(known) => known,
            None => {
                let text = Some(fingerprint.sql()).filter(|text| self.truncate_long_names(text).1.is_empty())?;
                let statement = self.parse(text).ok()?.pop()?;
                let given = fingerprint.literals.iter().map(|literal| literal.kind.ty()).collect();
                // A text that fails is planned again as it was written, which gives errors their positions.
                let prepared = self.analyse(text.into(), statement, given, true).await.ok()?;
                self.share_in_plan_cache(key, &prepared);
                prepared
            }
        };
        let context = self.type_context();
        let literals = fingerprint.literals.iter().zip(&prepared.parameters);
        let values = literals.map(|(literal, ty)| Value::parse(&literal.text(sql), ty, &context).ok());
        let values = values.collect::<Option<Vec<Value>>>()?;
        Some((prepared, values))
    }
}

/// The error for a changed result type. Drivers recognize it by its routine, and prepare the statement again.
pub(super) fn result_type_changed_error() -> Error {
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, "cached plan must not change result type")
        .with_routine(REVALIDATION_ERROR_ROUTINE)
}

const REVALIDATION_ERROR_ROUTINE: &str = "RevalidateCachedQuery";

impl Prepared {
    /// Whether an error says that the literals of a text have other types by now. Its client has prepared nothing, so the text is
    /// planned again as it was written.
    pub(in crate::session) fn has_outdated_literals(&self, error: &Error) -> bool {
        self.explains.as_deref().unwrap_or(self).literals && error.routine() == Some(REVALIDATION_ERROR_ROUTINE)
    }
}

/// Whether two results look the same to clients. Columns with other names count as another result.
fn same_columns(left: Option<&[ColumnDesc]>, right: Option<&[ColumnDesc]>) -> bool {
    let same =
        |(left, right): (&ColumnDesc, &ColumnDesc)| is_same_result_type(&left.ty, &right.ty) && left.name == right.name;
    match (left, right) {
        (Some(left), Some(right)) => left.len() == right.len() && left.iter().zip(right).all(same),
        (None, None) => true,
        _ => false,
    }
}

/// A client is told only the OID of a row's type, so the fields may change, as in PostgreSQL.
fn is_same_result_type(left: &stable::Type, right: &stable::Type) -> bool {
    match (left, right) {
        (stable::Type::Array(left), stable::Type::Array(right)) => is_same_result_type(left, right),
        (stable::Type::Row(left), stable::Type::Row(right)) => left.table == right.table,
        _ => left == right,
    }
}
