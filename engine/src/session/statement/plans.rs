//! The plan that an execution runs.
//!
//! ```text
//!   the plan made without values ─┬─ no estimate depends on them                 it runs
//!                                 ├─ some do ─► class of the values              the plan kept for that class, or a new one
//!                                 └─ they decide whether an index may be used    a plan for this execution alone
//! ```
//! A kept plan has a copy for each partition that values select ([`quorate_planner::plan::PartitionPlans`]).
//! A kept plan serves while the catalog, the search path, the options and the statistics of its tables stay the same.
//! `stamp.rs` spares a session those checks.
//!
//! Invariant: EXPLAIN takes the same path, so it shows the plan that runs.

use super::prepared::{CachedPlan, result_type_changed_error};
use crate::error::Error;
use crate::session::{Prepared, Session};
use quorate_exec::EstimateEvaluator;
use quorate_planner::catalog::CatalogView;
use quorate_planner::parser::{self, Statement, StatementKind};
use quorate_planner::{compile, optimizer};
use quorate_txn::Isolation;
use quorate_types::Value;
use std::sync::Arc;
use std::time::Duration;

/// Maximum plans of one statement: for eight classes, and those made without values.
const MAX_PLANS_PER_STATEMENT: usize = 10;
/// The longest wait for stored statistics, after which the statement runs without them.
const STATISTICS_LOAD_TIMEOUT: Duration = Duration::from_millis(500);

/// The values of the parameters while a plan is made.
#[derive(Clone, Copy)]
pub(in crate::session) enum ParameterValues<'v> {
    Unknown,
    /// The values serve only for estimates, and the plan is right for any others.
    Typical(&'v [Value]),
    /// The plan is right for these values alone.
    Exact(&'v [Value]),
}

impl<'v> ParameterValues<'v> {
    pub(super) fn typical_values(self) -> &'v [Value] {
        match self {
            ParameterValues::Unknown => &[],
            ParameterValues::Typical(values) | ParameterValues::Exact(values) => values,
        }
    }

    pub(super) fn exact_values(self) -> &'v [Value] {
        if let ParameterValues::Exact(values) = self { values } else { &[] }
    }
}

impl CachedPlan {
    /// Whether values choose at most its partitions. Those need no rights of their own.
    fn is_generic(&self) -> bool {
        let plan = &self.program.plan;
        !plan.wants_values && !plan.choices.is_parameter_sensitive()
    }
}

impl Session {
    /// The plan for one execution, if the session may run it.
    pub(super) fn authorized_plan_for(
        &mut self,
        prepared: &Arc<Prepared>,
        values: &[Value],
    ) -> Result<Arc<CachedPlan>, Error> {
        if prepared.explains.is_some() {
            return self.authorize_plan(self.plan_for(prepared, values)?);
        }
        let (stamp, statistics) = (self.current_plan_cache_key()?, &*self.gateway.statistics);
        match self
            .stamped
            .get(prepared, stamp)
            .filter(|known| known.program.plan.choices.has_current_statistics(statistics))
        {
            Some(known) if !known.is_generic() => self.authorize_plan(self.plan_for_values(prepared, &known, values)?),
            Some(known) if known.narrowing.is_some() => self.prune_partitions(&known, values),
            Some(known) => Ok(known),
            None => {
                let general = self.generic_plan(prepared)?;
                let planned = self.authorize_plan(self.plan_for_values(prepared, &general, values)?)?;
                self.stamped.put(prepared, &general, stamp);
                Ok(planned)
            }
        }
    }

    fn authorize_plan(&self, planned: Arc<CachedPlan>) -> Result<Arc<CachedPlan>, Error> {
        self.check_plan_privileges(&planned).map(|()| planned)
    }

    /// The plan for one execution.
    fn plan_for(&self, prepared: &Prepared, values: &[Value]) -> Result<Arc<CachedPlan>, Error> {
        if let (Some(subject), StatementKind::Explain { options, .. }) = (&prepared.explains, &prepared.statement.kind)
        {
            let planned = self.plan_for(subject, values)?;
            let literals = if subject.literals { values } else { &[] };
            let shown = planned.program.plan.with_values(literals, &self.estimate_evaluator(values)?);
            return self
                .make_cached_plan(compile::wrap_in_explain(shown, *options), planned.basis.clone())
                .map(Arc::new);
        }
        self.plan_for_values(prepared, &self.generic_plan(prepared)?, values)
    }

    /// The plan that runs in place of `general`, which was made without values.
    fn plan_for_values(
        &self,
        prepared: &Prepared,
        general: &Arc<CachedPlan>,
        values: &[Value],
    ) -> Result<Arc<CachedPlan>, Error> {
        let plan = &general.program.plan;
        if plan.wants_values {
            return self.replan(prepared, ParameterValues::Exact(values)).map(Arc::new);
        }
        if !plan.choices.is_parameter_sensitive() {
            return self.prune_partitions(general, values);
        }
        let class = plan.choices.parameter_class(&self.estimate_evaluator(values)?);
        self.prune_partitions(
            &self.find_or_build_plan(prepared, Some(class), ParameterValues::Typical(values))?,
            values,
        )
    }

    /// The copy of a plan for the partitions that the values select, or else the plan itself.
    fn prune_partitions(&self, mut planned: &Arc<CachedPlan>, values: &[Value]) -> Result<Arc<CachedPlan>, Error> {
        while let Some(narrowing) = &planned.narrowing {
            let compile = |plan| {
                let copy = self.make_cached_plan(plan, planned.basis.clone())?;
                // The copies outlive this statement, and together are about as large as their plan.
                copy.program.footprint.release();
                Ok(Arc::new(copy))
            };
            match narrowing.get((&planned.program.plan, self.catalog_view()?), values, compile)? {
                Some(copy) => planned = copy,
                None => break,
            }
        }
        Ok(planned.clone())
    }

    /// The plan of a statement for the catalog of the open transaction, made without values.
    pub(in crate::session) fn generic_plan(&self, prepared: &Prepared) -> Result<Arc<CachedPlan>, Error> {
        let planned = self.find_or_build_plan(prepared, None, ParameterValues::Unknown)?;
        // A kept plan may be that of an embedded session, for which such types are all text.
        if self.would_misread_stored_values(prepared, &planned) {
            Err(result_type_changed_error())
        } else {
            Ok(planned)
        }
    }

    fn find_or_build_plan(
        &self,
        prepared: &Prepared,
        class: Option<u64>,
        values: ParameterValues<'_>,
    ) -> Result<Arc<CachedPlan>, Error> {
        if self.has_catalog_overlay() {
            return self.replan(prepared, values).map(Arc::new);
        }
        let (view, options) = (self.catalog_view()?, self.optimizer_options());
        let serves = |planned: &&Arc<CachedPlan>| {
            let plan = &planned.program.plan;
            // Only a choice between keys and a scan depends on whether the transaction may write.
            let may_write = if plan.choices.tables.is_empty() { options.may_write } else { planned.options.may_write };
            planned.class == class
                && options == (optimizer::OptimizerOptions { may_write, ..planned.options })
                && planned.path == self.path
                && self.is_up_to_date(planned, view)
                && plan.needs.policies_match_role(view, &self.identity.actor)
        };
        if let Some(planned) = prepared.plans.lock().iter().rev().find(serves) {
            return Ok(planned.clone());
        }
        let planned = Arc::new(CachedPlan { class, ..self.replan(prepared, values)? });
        super::plan_cache::account_for_new_plan(prepared, &planned.program.footprint);
        let mut plans = prepared.plans.lock();
        let mut removed = Vec::from_iter(plans.extract_if(.., |known| !self.is_up_to_date(known, view)));
        if plans.len() >= MAX_PLANS_PER_STATEMENT {
            let oldest = plans.iter().position(|known| known.class.is_some());
            removed.push(plans.remove(oldest.unwrap_or(0)));
        }
        if prepared.charge_plan_change(&planned, &removed) {
            plans.push(planned.clone());
        }
        Ok(planned)
    }

    fn is_up_to_date(&self, planned: &CachedPlan, view: &CatalogView) -> bool {
        planned.basis.is_valid_in(view)
            && planned.program.plan.choices.has_current_statistics(&*self.gateway.statistics)
    }

    pub(super) fn optimizer_options(&self) -> optimizer::OptimizerOptions {
        optimizer::OptimizerOptions { may_write: self.may_write_serializably(), ..self.settings.derived().planning }
    }

    pub(super) fn may_write_serializably(&self) -> bool {
        let block = self.block.as_ref().filter(|block| block.explicit && !block.read_only);
        block.is_some_and(|block| block.isolation == Isolation::Serializable)
    }

    pub(in crate::session) fn estimate_evaluator(&self, values: &[Value]) -> Result<EstimateEvaluator, Error> {
        Ok(EstimateEvaluator::new(self.env_without_names(values.to_vec())?))
    }

    /// Reads the statistics that a new plan has asked for, so that not even the first execution runs without them.
    pub(super) async fn load_statistics(&mut self) {
        let gateway = &self.gateway;
        if let Some(Err(error)) =
            gateway.runtime.timeout(STATISTICS_LOAD_TIMEOUT, gateway.statistics.load(&gateway.client)).await
        {
            tracing::debug!(%error, "statistics cannot be read now");
        }
    }

    /// An EXPLAIN of the statement that the explained text would run as, with the values of its literals.
    pub(super) async fn explain_by_fingerprint(
        &mut self,
        sql: &str,
        explain: &Statement,
    ) -> Option<(Arc<Prepared>, Vec<Value>)> {
        let StatementKind::Explain { statement, .. } = &explain.kind else { return None };
        if explain.as_of.is_some() || self.block.as_ref().is_some_and(|block| block.failed) {
            return None;
        }
        let text = sql.get(statement.start..statement.end)?;
        let fingerprint = parser::fingerprint(text)?;
        let (subject, values) = self.prepare_by_fingerprint(text, &fingerprint).await?;
        Some((Arc::new(Prepared::for_explain(subject, sql.into(), explain.clone())), values))
    }
}
