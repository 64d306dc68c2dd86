//! Kernels: expressions over a batch, made from the code of a fragment (`plan::fragment`) at the gateway and at leaseholders.
//!
//! ```text
//!   read.rs        code, which may be malformed ─► Kernel
//!   value.rs       a kernel's values in the selected rows
//!   condition.rs   its truth in those rows; AND, OR and CASE narrow the selection, so they are as lazy as in `eval`
//!   truths.rs      true, false and NULL as two masks of bits (mask.rs)
//!   compare.rs     comparisons and IN; strings.rs has those of packed strings, and LIKE
//!   words.rs       arithmetic and casts in 64 bits; floats.rs has those of doubles
//! ```
//! Where 64 bits are not enough, a kernel calls the same function as `eval`, value by value. `None` stands for any
//! error.

mod compare;
mod condition;
mod floats;
mod mask;
mod read;
mod strings;
mod truths;
mod value;
mod words;

pub use read::{KernelDecoder, membership_kernel, type_of};
pub use strings::LikeKernel;

use super::vector::ColumnVector;
use quorate_function::Function;
use quorate_function::extension::vector::QueryVector;
use quorate_planner::plan::CompareOp;
use quorate_types::arith::ArithOp;
use quorate_types::{Type, Value};

/// An expression; see [`quorate_planner::plan::fragment::FragmentOp`].
pub enum Kernel {
    Column(usize),
    Constant(Value),
    Not(Box<Kernel>),
    /// OR if true decides the result, else AND.
    Connect(bool, Vec<Kernel>),
    IsNull(Box<Kernel>),
    Compare(CompareOp, Box<Kernel>, Box<Kernel>),
    Arithmetic(ArithOp, Box<Kernel>, Box<Kernel>),
    Negate(Box<Kernel>),
    Cast(Box<Kernel>, Type, Type),
    In(Box<Kernel>, Vec<Kernel>),
    /// IN with constants: the input, the sorted non-NULL constants, and whether one is NULL.
    Member(Box<Kernel>, ColumnVector, bool),
    Like(Box<Kernel>, Box<LikeKernel>),
    /// Alternating conditions and results, and ELSE.
    Case(Vec<Kernel>, Box<Kernel>),
    Coalesce(Vec<Kernel>),
    /// A function, its arguments, and the type of its result.
    Call(Function, Vec<Kernel>, Type),
    /// The distance of a vector from a constant one.
    Distance(Box<Kernel>, QueryVector),
    /// `->>`
    JsonText(Box<Kernel>, Box<Kernel>),
}
