//! Lets the optimizer evaluate expressions with the executor's evaluator, for its estimates.

use crate::eval::Env;
use crate::eval::execution_cache::ExecutionCache;
use quorate_planner::plan::Expr;
use quorate_planner::statistics::{ConstantEvaluator, EstimateInputs};
use quorate_types::Value;
use std::cell::RefCell;
use std::rc::Rc;

/// A condition that fails for so many rows of a sample is not tried further.
const MAX_SAMPLE_ERRORS: usize = 16;

/// Evaluates with an environment of its own, which no statement runs in.
pub struct EstimateEvaluator(RefCell<Env>);

impl EstimateEvaluator {
    pub fn new(env: Env) -> EstimateEvaluator {
        EstimateEvaluator(RefCell::new(env))
    }

    /// An evaluator without parameters in the session of a running statement.
    pub(crate) fn for_session_of(env: &Env) -> EstimateEvaluator {
        EstimateEvaluator::new(Env::new(
            Vec::new(),
            env.types.clone(),
            env.statement_time,
            env.facts.clone(),
            env.settings.clone(),
        ))
    }

    /// All that the optimizer estimates with, in the session of this evaluator.
    pub fn into_estimate_inputs(self) -> EstimateInputs {
        let source = self.0.borrow().facts.state.statistics.node.clone();
        EstimateInputs { source: Some(source), evaluator: Some(Rc::new(self)) }
    }

    /// Lists are cached by address, and the next expression may reuse an address.
    fn with_env<T>(&self, work: impl FnOnce(&Env) -> T) -> T {
        let mut env = self.0.borrow_mut();
        env.kept = ExecutionCache::default();
        work(&env)
    }
}

impl ConstantEvaluator for EstimateEvaluator {
    fn value(&self, expr: &Expr) -> Option<Value> {
        self.with_env(|env| env.eval(expr, &[]).ok())
    }

    fn count(&self, condition: &Expr, rows: &[Vec<Value>]) -> Option<usize> {
        self.with_env(|env| {
            let (mut passed, mut failed) = (0, 0);
            for row in rows {
                match env.holds(condition, row) {
                    Ok(holds) => passed += usize::from(holds),
                    Err(_) if failed + 1 == MAX_SAMPLE_ERRORS.min(rows.len()) => return None,
                    Err(_) => failed += 1,
                }
            }
            Some(passed)
        })
    }
}
