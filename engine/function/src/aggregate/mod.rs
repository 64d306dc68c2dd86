//! Aggregate functions.
//!
//! An aggregate is one row of the table below: its names, the types that it takes and gives, and how it starts. The state
//! that it starts with steps over rows, merges with the state of later rows, and finishes. Groups and windows use the same
//! states; DISTINCT, ORDER BY and FILTER are the executor's.

mod collect;
mod numbers;
mod ordered;
mod plain;
mod ranges;
mod statistics;
mod typing;
mod vectors;

pub use collect::array_of_rows;
pub use plain::update_min_max;

use crate::base::{money, range};
use collect::{ArrayAggState, JsonAggState, JsonbAggState, StringAggState};
use numbers::{new_sum_state, new_variance_state};
use ordered::{OrderedSetKind, OrderedSetState};
use plain::{CountState, FoldState, MinMaxState, UserAggregateState};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, Value, arith};
use statistics::{RegressionState, RegressionStatistic};
use std::any::Any;

/// The types that the arguments are cast to, and the type of the result.
pub type AggregateSignature = Option<(Vec<Type>, Type)>;

/// The types of a call.
pub struct CallTypes<'a> {
    /// Types of the first two arguments; `unknown` for those that are absent.
    pub args: [&'a Type; 2],
    pub result: &'a Type,
}

/// Which rows an aggregate leaves out.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NullHandling {
    /// Skips rows whose first argument is NULL.
    Skipped,
    Kept,
}

macro_rules! aggregates {
    ($($(#[$doc:meta])* $variant:ident [$($name:literal),*] $nulls:ident, $typing:expr, $start:expr;)+) => {
        /// The aggregate functions.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum AggregateFunction {
            $($(#[$doc])* $variant,)+
            /// One that a user has defined, which [`AggregateFunction::ALL`] leaves out. The executor computes each state,
            /// and steps with it.
            Defined,
        }

        impl AggregateFunction {
            pub const ALL: &[AggregateFunction] = &[$(AggregateFunction::$variant),+];

            /// The names in SQL.
            pub fn names(self) -> &'static [&'static str] {
                match self {
                    $(AggregateFunction::$variant => &[$($name),*],)+
                    AggregateFunction::Defined => &["aggregate"],
                }
            }

            /// Whether a row counts although its first argument is NULL.
            #[inline]
            pub fn keeps_nulls(self) -> bool {
                NullHandling::Kept == match self {
                    $(AggregateFunction::$variant => NullHandling::$nulls,)+
                    AggregateFunction::Defined => NullHandling::Kept,
                }
            }

            /// The types of a call with these arguments; `None` if the aggregate does not take them.
            pub fn typing(self, args: &[Type]) -> AggregateSignature {
                let typing: fn(&[Type]) -> AggregateSignature = match self {
                    $(AggregateFunction::$variant => $typing,)+
                    AggregateFunction::Defined => |_| None,
                };
                typing(args)
            }

            /// The initial state, before any row.
            pub fn start(self, shape: &CallTypes<'_>) -> AggregateState {
                let start: fn(&CallTypes<'_>) -> AggregateState = match self {
                    $(AggregateFunction::$variant => $start,)+
                    AggregateFunction::Defined => |_| AggregateState::of(UserAggregateState(None)),
                };
                start(shape)
            }
        }
    };
}

aggregates! {
    Count ["count"] Skipped, typing::count_signature, |_| AggregateState::of(CountState(0));
    /// `count(*)`
    CountRows ["count"] Kept, typing::count_star_signature, |_| AggregateState::of(CountState(0));
    Sum ["sum"] Skipped, typing::sum_signature, |shape| match shape.result.base_type() {
        _ if let Some(precision) = shape.result.vector_precision() => vectors::sum(precision),
        Some(_) => FoldState::with_operator(money::add),
        None => new_sum_state(shape, false),
    };
    Avg ["avg"] Skipped, typing::avg_signature, |shape| shape.result.vector_precision().map_or_else(|| new_sum_state(shape, true), vectors::mean);
    Min ["min"] Skipped, typing::min_max_signature, |_| AggregateState::of(MinMaxState { value: None, smallest: true });
    Max ["max"] Skipped, typing::min_max_signature, |_| AggregateState::of(MinMaxState { value: None, smallest: false });
    BoolAnd ["bool_and", "every"] Skipped, typing::bool_agg_signature, |_| FoldState::with_operator(|a, b| Ok((a.is_true() && b.is_true()).into()));
    BoolOr ["bool_or"] Skipped, typing::bool_agg_signature, |_| FoldState::with_operator(|a, b| Ok((a.is_true() || b.is_true()).into()));
    BitAnd ["bit_and"] Skipped, typing::bit_agg_signature, |_| FoldState::with_operator(arith::bit_and);
    BitOr ["bit_or"] Skipped, typing::bit_agg_signature, |_| FoldState::with_operator(arith::bit_or);
    BitXor ["bit_xor"] Skipped, typing::bit_agg_signature, |_| FoldState::with_operator(arith::bit_xor);
    RangeAgg ["range_agg"] Skipped, typing::range_agg_signature, |_| AggregateState::of(ranges::RangeUnion::default());
    RangeIntersectAgg ["range_intersect_agg"] Skipped, typing::range_intersect_signature, |_| FoldState::with_operator(range::intersection);
    StringAgg ["string_agg"] Skipped, typing::string_agg_signature, StringAggState::start;
    ArrayAgg ["array_agg"] Kept, typing::array_agg_signature, ArrayAggState::start;
    JsonAgg ["json_agg"] Kept, |args| typing::json_agg_signature(args, 1, Type::Json), JsonAggState::start;
    JsonbAgg ["jsonb_agg"] Kept, |args| typing::json_agg_signature(args, 1, Type::Jsonb), JsonbAggState::start;
    JsonObjectAgg ["json_object_agg"] Kept, |args| typing::json_agg_signature(args, 2, Type::Json), JsonAggState::start;
    JsonbObjectAgg ["jsonb_object_agg"] Kept, |args| typing::json_agg_signature(args, 2, Type::Jsonb), JsonbAggState::start;
    StddevSamp ["stddev", "stddev_samp"] Skipped, typing::variance_signature, |shape| new_variance_state(shape, numbers::STDDEV_SAMP);
    StddevPop ["stddev_pop"] Skipped, typing::variance_signature, |shape| new_variance_state(shape, numbers::STDDEV_POP);
    VarSamp ["variance", "var_samp"] Skipped, typing::variance_signature, |shape| new_variance_state(shape, numbers::VAR_SAMP);
    VarPop ["var_pop"] Skipped, typing::variance_signature, |shape| new_variance_state(shape, numbers::VAR_POP);
    Corr ["corr"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::Correlation);
    CovarPop ["covar_pop"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::CovariancePop);
    CovarSamp ["covar_samp"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::CovarianceSamp);
    RegrAvgx ["regr_avgx"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::MeanX);
    RegrAvgy ["regr_avgy"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::MeanY);
    RegrCount ["regr_count"] Skipped, typing::regr_count_signature, |_| RegressionState::start(RegressionStatistic::Count);
    RegrIntercept ["regr_intercept"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::Intercept);
    RegrR2 ["regr_r2"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::Determination);
    RegrSlope ["regr_slope"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::Slope);
    RegrSxx ["regr_sxx"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::SquaresX);
    RegrSxy ["regr_sxy"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::Products);
    RegrSyy ["regr_syy"] Skipped, typing::regression_signature, |_| RegressionState::start(RegressionStatistic::SquaresY);
    /// Takes the key of WITHIN GROUP and the fraction, in the order of the key.
    PercentileCont ["percentile_cont"] Skipped, typing::percentile_cont_signature, |shape| OrderedSetState::start(shape, OrderedSetKind::Continuous);
    /// Takes the same as `percentile_cont`.
    PercentileDisc ["percentile_disc"] Skipped, typing::percentile_disc_signature, |shape| OrderedSetState::start(shape, OrderedSetKind::Discrete);
    /// Takes the key of WITHIN GROUP, in its order.
    Mode ["mode"] Skipped, typing::mode_signature, |shape| OrderedSetState::start(shape, OrderedSetKind::Mode);
    /// The value depends on the grouping set and not on rows, so the executor computes it.
    Grouping ["grouping"] Skipped, typing::grouping_signature, |_| AggregateState::of(CountState(0));
}

impl AggregateFunction {
    pub fn by_name(name: &str) -> Option<AggregateFunction> {
        AggregateFunction::ALL.iter().copied().find(|function| function.names().contains(&name))
    }

    /// The name that EXPLAIN shows.
    pub fn name(self) -> &'static str {
        self.names().first().copied().unwrap_or_default()
    }

    /// Whether the function is called with WITHIN GROUP.
    pub fn is_ordered_set(self) -> bool {
        matches!(self, AggregateFunction::PercentileCont | AggregateFunction::PercentileDisc | AggregateFunction::Mode)
    }
}

/// The state of one kind of aggregate.
trait Fold: Clone + Send + Sync + 'static {
    fn step(&mut self, args: &[Value], types: &TypeContext) -> Result<()>;
    fn merge(&mut self, later: &Self) -> Result<()>;
    fn finish(&self, types: &TypeContext) -> Result<Value>;

    /// Bytes on the heap.
    fn size(&self) -> usize {
        0
    }

    /// See [`AggregateState::add_partial`].
    fn add_partial(&mut self, _rows: i64, _value: &Value) -> Result<()> {
        Err(state_mismatch_error())
    }
}

/// [`Fold`] as a trait object.
trait AnyFold: Any + Send + Sync {
    fn any_step(&mut self, args: &[Value], types: &TypeContext) -> Result<usize>;
    fn any_merge(&mut self, later: &dyn Any) -> Result<()>;
    fn any_finish(&self, types: &TypeContext) -> Result<Value>;
    fn any_partial(&mut self, rows: i64, value: &Value) -> Result<()>;
    fn any_size(&self) -> usize;
    fn any_clone(&self) -> AggregateState;
}

impl<F: Fold> AnyFold for F {
    fn any_step(&mut self, args: &[Value], types: &TypeContext) -> Result<usize> {
        let before = self.size();
        self.step(args, types)?;
        Ok(self.size().saturating_sub(before))
    }

    fn any_merge(&mut self, later: &dyn Any) -> Result<()> {
        self.merge(later.downcast_ref().ok_or_else(state_mismatch_error)?)
    }

    fn any_finish(&self, types: &TypeContext) -> Result<Value> {
        self.finish(types)
    }

    fn any_partial(&mut self, rows: i64, value: &Value) -> Result<()> {
        self.add_partial(rows, value)
    }

    fn any_size(&self) -> usize {
        size_of::<F>() + self.size()
    }

    fn any_clone(&self) -> AggregateState {
        AggregateState::of(self.clone())
    }
}

fn state_mismatch_error() -> Error {
    Error::internal("a partial aggregate does not fit its function")
}

/// An aggregate over the rows so far.
pub struct AggregateState(Box<dyn AnyFold>);

impl AggregateState {
    fn of(fold: impl Fold) -> AggregateState {
        AggregateState(Box::new(fold))
    }

    /// Takes the arguments of a row, and returns the bytes by which the state has grown. The caller leaves out the rows that
    /// [`AggregateFunction::keeps_nulls`] excludes.
    #[inline]
    pub fn step(&mut self, args: &[Value], types: &TypeContext) -> Result<usize> {
        self.0.any_step(args, types)
    }

    /// Takes the rows of another state of the same call, as if they came after its own.
    pub fn merge(&mut self, later: &AggregateState) -> Result<()> {
        self.0.any_merge(&*later.0)
    }

    /// Merges `rows` values that a leaseholder has reduced to their count, sum, minimum or maximum.
    pub fn add_partial(&mut self, rows: i64, value: &Value) -> Result<()> {
        self.0.any_partial(rows, value)
    }

    /// The value for the rows so far. More rows may follow.
    pub fn finish(&self, types: &TypeContext) -> Result<Value> {
        self.0.any_finish(types)
    }

    /// The last value that a state of [`AggregateFunction::Defined`] has taken.
    pub fn user_state_value(&self) -> Option<&Value> {
        let fold: &dyn Any = &*self.0;
        fold.downcast_ref::<UserAggregateState>()?.0.as_ref()
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        self.0.any_size()
    }
}

impl Clone for AggregateState {
    fn clone(&self) -> AggregateState {
        self.0.any_clone()
    }
}
