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
pub use plain::keep_best;

use crate::base::{money, range};
use collect::{ArrayAggState, JsonText, JsonTree, StringAggState};
use numbers::{spread, sum};
use ordered::{OrderedSetKind, OrderedSetState};
use plain::{CountState, FoldState, MinMaxState, UserAggregateState};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, Value, arith};
use statistics::{RegressionState, Statistic};
use std::any::Any;

/// The types that the arguments are cast to, and the type of the result.
pub type AggregateTyping = Option<(Vec<Type>, Type)>;

/// The types of a call.
pub struct CallTypes<'a> {
    /// Types of the first two arguments; `unknown` for those that are absent.
    pub args: [&'a Type; 2],
    pub result: &'a Type,
}

/// Which rows an aggregate leaves out.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nulls {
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
                Nulls::Kept == match self {
                    $(AggregateFunction::$variant => Nulls::$nulls,)+
                    AggregateFunction::Defined => Nulls::Kept,
                }
            }

            /// The types of a call with these arguments; `None` if the aggregate does not take them.
            pub fn typing(self, args: &[Type]) -> AggregateTyping {
                let typing: fn(&[Type]) -> AggregateTyping = match self {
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
    Count ["count"] Skipped, typing::count, |_| AggregateState::of(CountState(0));
    /// `count(*)`
    CountRows ["count"] Kept, typing::count_rows, |_| AggregateState::of(CountState(0));
    Sum ["sum"] Skipped, typing::sum, |shape| match shape.result.base_type() {
        _ if let Some(precision) = shape.result.vector_precision() => vectors::sum(precision),
        Some(_) => FoldState::by(money::add),
        None => sum(shape, false),
    };
    Avg ["avg"] Skipped, typing::avg, |shape| shape.result.vector_precision().map_or_else(|| sum(shape, true), vectors::mean);
    Min ["min"] Skipped, typing::best, |_| AggregateState::of(MinMaxState { value: None, smallest: true });
    Max ["max"] Skipped, typing::best, |_| AggregateState::of(MinMaxState { value: None, smallest: false });
    BoolAnd ["bool_and", "every"] Skipped, typing::truth, |_| FoldState::by(|a, b| Ok((a.is_true() && b.is_true()).into()));
    BoolOr ["bool_or"] Skipped, typing::truth, |_| FoldState::by(|a, b| Ok((a.is_true() || b.is_true()).into()));
    BitAnd ["bit_and"] Skipped, typing::bits, |_| FoldState::by(arith::bit_and);
    BitOr ["bit_or"] Skipped, typing::bits, |_| FoldState::by(arith::bit_or);
    BitXor ["bit_xor"] Skipped, typing::bits, |_| FoldState::by(arith::bit_xor);
    RangeAgg ["range_agg"] Skipped, typing::united, |_| AggregateState::of(ranges::RangeUnion::default());
    RangeIntersectAgg ["range_intersect_agg"] Skipped, typing::intersected, |_| FoldState::by(range::intersection);
    StringAgg ["string_agg"] Skipped, typing::joined, StringAggState::start;
    ArrayAgg ["array_agg"] Kept, typing::array, ArrayAggState::start;
    JsonAgg ["json_agg"] Kept, |args| typing::json(args, 1, Type::Json), JsonText::start;
    JsonbAgg ["jsonb_agg"] Kept, |args| typing::json(args, 1, Type::Jsonb), JsonTree::start;
    JsonObjectAgg ["json_object_agg"] Kept, |args| typing::json(args, 2, Type::Json), JsonText::start;
    JsonbObjectAgg ["jsonb_object_agg"] Kept, |args| typing::json(args, 2, Type::Jsonb), JsonTree::start;
    StddevSamp ["stddev", "stddev_samp"] Skipped, typing::spread, |shape| spread(shape, numbers::STDDEV_SAMP);
    StddevPop ["stddev_pop"] Skipped, typing::spread, |shape| spread(shape, numbers::STDDEV_POP);
    VarSamp ["variance", "var_samp"] Skipped, typing::spread, |shape| spread(shape, numbers::VAR_SAMP);
    VarPop ["var_pop"] Skipped, typing::spread, |shape| spread(shape, numbers::VAR_POP);
    Corr ["corr"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::Correlation);
    CovarPop ["covar_pop"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::CovariancePop);
    CovarSamp ["covar_samp"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::CovarianceSamp);
    RegrAvgx ["regr_avgx"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::MeanX);
    RegrAvgy ["regr_avgy"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::MeanY);
    RegrCount ["regr_count"] Skipped, typing::pair_count, |_| RegressionState::start(Statistic::Count);
    RegrIntercept ["regr_intercept"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::Intercept);
    RegrR2 ["regr_r2"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::Determination);
    RegrSlope ["regr_slope"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::Slope);
    RegrSxx ["regr_sxx"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::SquaresX);
    RegrSxy ["regr_sxy"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::Products);
    RegrSyy ["regr_syy"] Skipped, typing::pairs, |_| RegressionState::start(Statistic::SquaresY);
    /// Takes the key of WITHIN GROUP and the fraction, in the order of the key.
    PercentileCont ["percentile_cont"] Skipped, typing::continuous, |shape| OrderedSetState::start(shape, OrderedSetKind::Continuous);
    /// Takes the same as `percentile_cont`.
    PercentileDisc ["percentile_disc"] Skipped, typing::discrete, |shape| OrderedSetState::start(shape, OrderedSetKind::Discrete);
    /// Takes the key of WITHIN GROUP, in its order.
    Mode ["mode"] Skipped, typing::mode, |shape| OrderedSetState::start(shape, OrderedSetKind::Mode);
    /// The value depends on the grouping set and not on rows, so the executor computes it.
    Grouping ["grouping"] Skipped, typing::grouping, |_| AggregateState::of(CountState(0));
}

impl AggregateFunction {
    pub fn named(name: &str) -> Option<AggregateFunction> {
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
        Err(misfit())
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
        self.merge(later.downcast_ref().ok_or_else(misfit)?)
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

fn misfit() -> Error {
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
    pub fn latest(&self) -> Option<&Value> {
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
