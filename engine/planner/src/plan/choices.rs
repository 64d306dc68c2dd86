//! The basis of a plan's choices: the rules that shaped it, the statistics that it was made with, and the parameters
//! that could change it.
//!
//! Literals become parameters, so one plan serves many executions. The plan lists the conditions whose estimates depend
//! on parameters: skewed columns, ranges, patterns, lengths of arrays, LIMIT and OFFSET. An execution maps each to its
//! rows in powers of eight, and the statement keeps a plan for each such class. Access by a unique key lists none.

use super::Expr;
use crate::catalog::Table;
use crate::statistics::{ColumnTests, ConstantEvaluator, StatisticsSource, known_value};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! rules {
    ($($(#[$doc:meta])* $rule:ident = $name:literal,)+) => {
        /// A step of the optimizer that can be switched off by its name.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum OptimizerRule {
            $($(#[$doc])* $rule,)+
        }

        impl OptimizerRule {
            /// All rules with their names.
            pub const NAMED: &[(&str, OptimizerRule)] = &[$(($name, OptimizerRule::$rule),)+];
        }
    };
}

rules! {
    /// Terms that all alternatives of an OR share become conditions of their own.
    CommonTerms = "common_terms",
    /// Expressions that read no row are computed once for each execution.
    ConstantsOnce = "constants_once",
    /// A date is compared with a timestamp without a cast of the column.
    DateBounds = "date_bounds",
    /// A correlated subquery or a lateral side is computed for all distinct outer values in one pass.
    DependentJoin = "dependent_join",
    /// `a = b AND b = c` gives `a = c`, and a constant for one is a constant for all.
    DerivedEqualities = "derived_equalities",
    /// A correlated aggregate is computed for all groups in one pass, and joined.
    GroupJoin = "group_join",
    /// Rows that have the first keys of an order are sorted one group of ties at a time.
    IncrementalSort = "incremental_sort",
    /// Each alternative of an OR reads its own index.
    IndexUnion = "index_union",
    /// A WITH query that is NOT MATERIALIZED is planned at each place that names it.
    InlineWith = "inline_with",
    /// Tables are joined in another order than that of the text.
    JoinOrder = "join_order",
    /// A comparison of rows, or an OR of ranges, becomes spans of one index.
    Keyset = "keyset",
    /// OFFSET skips index entries before rows are fetched.
    LateFetch = "late_fetch",
    /// A correlated EXISTS whose value is needed is computed for all keys in one pass, and joined.
    MarkJoin = "mark_join",
    /// A correlated subquery or a lateral side runs once for each distinct outer value.
    Memoize = "memoize",
    /// The first rows of UNION ALL or of partitions are merged from those of each input.
    MergeAppend = "merge_append",
    /// MIN and MAX read one entry of an index.
    MinMax = "min_max",
    /// NOT IN over columns without NULLs becomes an anti join.
    NotIn = "not_in",
    /// An OR over several tables gives a condition on each.
    OrRestrictions = "or_restrictions",
    /// The first table of a join gives the wanted order.
    OrderedJoin = "ordered_join",
    /// A statement on one row, by a unique key, runs as one fused operator.
    PointPlan = "point_plan",
    /// The tables of a view or subquery in FROM take part in the join around it.
    PullUp = "pull_up",
    /// A union, a nested join or another relation that is no table is looked up for each row of the other side.
    RelationLookup = "relation_lookup",
    /// `row_number() <= n` limits the rows below the window.
    RowNumberLimit = "row_number_limit",
    /// EXISTS and IN become semi joins, NOT EXISTS an anti join.
    SemiJoin = "semi_join",
    /// A scan jumps from one value of the first key columns to the next.
    SkipScan = "skip_scan",
    /// The first groups are made of rows in the order of their keys, and the others are not read.
    StreamingAggregate = "streaming_aggregate",
    /// A window gives the rows whose frames are complete before it has read their whole partition.
    StreamingWindow = "streaming_window",
    /// A condition on `ctid` becomes one on the primary key.
    TidKeys = "tid_keys",
    /// Conditions go into the branches of set operations, and limits into those of UNION ALL.
    UnionPushdown = "union_pushdown",
    /// The distinct keys of a semi join's subquery are looked up in the other side.
    UniqueKeys = "unique_keys",
    /// A LEFT JOIN on a unique key is left out if none of its columns is read.
    UnusedJoin = "unused_join",
    /// ORDER BY a distance with a LIMIT searches a vector index. Unlike the other rules, it may change the answer.
    VectorIndex = "vector_index",
}

/// A set of rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuleSet(u64);

impl RuleSet {
    /// The rules of a list of names with commas between them.
    ///
    /// # Errors
    /// The first name that no rule has.
    pub fn parse(list: &str) -> Result<RuleSet, &str> {
        list.split(',').map(str::trim).filter(|name| !name.is_empty()).try_fold(RuleSet::default(), |set, name| {
            let found = OptimizerRule::NAMED.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
            found.map(|(_, rule)| set.with(*rule)).ok_or(name)
        })
    }

    pub fn has(self, rule: OptimizerRule) -> bool {
        self.0 & (1 << rule as u32) != 0
    }

    pub fn with(self, rule: OptimizerRule) -> RuleSet {
        RuleSet(self.0 | (1 << rule as u32))
    }

    pub fn union(self, other: RuleSet) -> RuleSet {
        RuleSet(self.0 | other.0)
    }

    /// The names of its rules, in alphabetical order.
    pub fn names(self) -> Vec<&'static str> {
        OptimizerRule::NAMED.iter().filter(|(_, rule)| self.has(*rule)).map(|(name, _)| *name).collect()
    }
}

/// An estimate that depends on parameters.
#[derive(Clone, Debug)]
pub(crate) enum ParameterDependentEstimate {
    /// The rows that pass the tests of a column.
    Rows(ColumnTests),
    /// The value of LIMIT or OFFSET.
    Count(Expr),
}

/// The basis of one plan's choices.
#[derive(Debug, Default)]
pub struct PlanChoices {
    /// The rules that fired.
    pub rules: RuleSet,
    /// Whether [`OptimizerRule::PointPlan`] is on. It applies to the finished plan: see [`Plan::as_point_plan`](super::Plan::as_point_plan).
    pub(crate) allows_point: bool,
    /// The tables whose statistics were asked for, with their epochs; none if only unique keys are read.
    pub tables: Vec<(Arc<Table>, u64)>,
    /// The version of the source at which these epochs were last seen.
    pub(crate) confirmed: AtomicU64,
    pub(crate) varying: Vec<ParameterDependentEstimate>,
}

impl PlanChoices {
    /// Maximum estimates that a class distinguishes: four bits for each.
    pub(crate) const MAX_VARYING_ESTIMATES: usize = 16;

    /// Whether the statistics are still those that the plan was made with.
    pub fn has_current_statistics(&self, source: &dyn StatisticsSource) -> bool {
        if self.tables.is_empty() {
            return true;
        }
        let version = source.version();
        if self.confirmed.load(Ordering::Relaxed) == version {
            return true;
        }
        let are_current = self.tables.iter().all(|(table, epoch)| source.known(table).epoch == *epoch);
        if are_current {
            self.confirmed.store(version, Ordering::Relaxed);
        }
        are_current
    }

    /// Whether other parameters could lead to another plan.
    pub fn is_parameter_sensitive(&self) -> bool {
        !self.varying.is_empty()
    }

    /// The class of the parameters that the evaluator has.
    pub fn parameter_class(&self, evaluator: &dyn ConstantEvaluator) -> u64 {
        self.varying.iter().fold(0, |class, varying| {
            let rows = match varying {
                ParameterDependentEstimate::Rows(tests) => tests.rows * tests.selectivity(Some(evaluator)),
                ParameterDependentEstimate::Count(count) => {
                    known_value(count, Some(evaluator)).and_then(|it| it.as_f64()).unwrap_or(f64::MAX)
                }
            };
            (class << 4) | ((rows.max(1.0).log2() / 3.0) as u64).min(15)
        })
    }
}
