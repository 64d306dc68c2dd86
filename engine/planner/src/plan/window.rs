//! Window functions: values computed for each row from the rows of its partition.

use super::{AggregateCall, Expr, SortKey};
use quorate_types::Type;

/// The calls that share one partitioning and order. The input comes sorted by both.
///
/// Invariant: its expressions are columns, constants or parameters; the operators below compute everything else.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Window {
    pub partition: Vec<Expr>,
    /// Rows that are equal in these keys are peers.
    pub order: Vec<SortKey>,
    pub calls: Vec<WindowCall>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct WindowCall {
    pub function: WindowFunction,
    /// Arguments of all but aggregates, which have their own.
    pub args: Vec<Expr>,
    pub frame: FrameSpec,
    /// Type of the result.
    pub ty: Type,
}

#[derive(Clone, Debug, PartialEq)]
pub enum WindowFunction {
    RowNumber,
    Rank,
    DenseRank,
    PercentRank,
    CumeDist,
    Ntile,
    Lag,
    Lead,
    FirstValue,
    LastValue,
    NthValue,
    /// An aggregate over the frame, without DISTINCT or ORDER BY.
    Aggregate(Box<AggregateCall>),
}

impl WindowFunction {
    /// The functions that exist only over windows, by name.
    pub const FUNCTIONS_BY_NAME: [(&str, WindowFunction); 11] = [
        ("cume_dist", WindowFunction::CumeDist),
        ("dense_rank", WindowFunction::DenseRank),
        ("first_value", WindowFunction::FirstValue),
        ("lag", WindowFunction::Lag),
        ("last_value", WindowFunction::LastValue),
        ("lead", WindowFunction::Lead),
        ("nth_value", WindowFunction::NthValue),
        ("ntile", WindowFunction::Ntile),
        ("percent_rank", WindowFunction::PercentRank),
        ("rank", WindowFunction::Rank),
        ("row_number", WindowFunction::RowNumber),
    ];

    pub fn named(name: &str) -> Option<WindowFunction> {
        Self::FUNCTIONS_BY_NAME.into_iter().find_map(|(known, function)| (known == name).then_some(function))
    }

    /// The name in SQL.
    pub fn name(&self) -> &'static str {
        match self {
            WindowFunction::Aggregate(call) => call.function.name(),
            _ => Self::FUNCTIONS_BY_NAME
                .into_iter()
                .find_map(|(name, function)| (function == *self).then_some(name))
                .unwrap_or_default(),
        }
    }
}

/// The rows of the partition that a call sees from the current row.
#[derive(Clone, Debug, PartialEq)]
pub struct FrameSpec {
    pub units: FrameUnits,
    pub start: FrameBound,
    pub end: FrameBound,
    /// For RANGE with an offset: the only key of the order, in a type that the offsets can be added to.
    pub key: Option<Expr>,
    pub exclusion: Option<FrameExclusion>,
}

/// The rows around the current one that EXCLUDE takes out of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameExclusion {
    CurrentRow,
    /// The current row and its peers.
    Group,
    /// The peers alone.
    Ties,
}

impl Default for FrameSpec {
    /// From the first row to the last peer of the current one.
    fn default() -> FrameSpec {
        FrameSpec {
            units: FrameUnits::Range,
            start: FrameBound::Unbounded,
            end: FrameBound::Current,
            key: None,
            exclusion: None,
        }
    }
}

/// The unit of a frame's offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameUnits {
    Rows,
    /// Distances between values of the key.
    Range,
    /// Groups of peers.
    Groups,
}

#[derive(Clone, Debug, PartialEq)]
pub enum FrameBound {
    /// The start or the end of the partition.
    Unbounded,
    Preceding(Expr),
    Current,
    Following(Expr),
}

/// The expressions of a window, shared or mutable.
macro_rules! exprs_of {
    ($window:expr, $iter:ident $(, $mut:tt)?) => {{
        let mut all: Vec<_> = $window.partition.$iter().chain($window.order.$iter().map(|key| &$($mut)? key.expr)).collect();
        for WindowCall { function, args, frame: FrameSpec { start, end, key, .. }, .. } in $window.calls.$iter() {
            all.extend(args.$iter().chain(key));
            for bound in [start, end] {
                if let FrameBound::Preceding(offset) | FrameBound::Following(offset) = bound {
                    all.push(offset);
                }
            }
            if let WindowFunction::Aggregate(call) = function {
                all.extend(call.args.$iter().chain(&$($mut)? call.filter));
            }
        }
        all
    }};
}

impl Window {
    pub fn exprs(&self) -> Vec<&Expr> {
        exprs_of!(self, iter)
    }

    pub fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        exprs_of!(self, iter_mut, mut)
    }
}
