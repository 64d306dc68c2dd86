//! Kernels from the code of a fragment, which may come from another node and be malformed.

use super::{Kernel, LikeKernel};
use quorate_function::Function;
use quorate_function::extension::vector;
use quorate_planner::plan::CompareOp;
use quorate_planner::plan::fragment::{FragmentOp, MAX_EXPR_DEPTH, MAX_FRAGMENT_OPS, TypeCode, function_at};
use quorate_types::arith::ArithOp;
use quorate_types::{Type, Value};
use std::collections::BTreeSet;
use std::slice::Iter;

/// Matching takes time up to pattern length times text length, and a leaseholder yields only between batches.
const MAX_PATTERN_BYTES: usize = 128;

/// Makes the kernels of one program.
pub struct KernelDecoder {
    constants: Vec<Value>,
    ops: usize,
    /// The slots that the kernels read.
    pub slots: BTreeSet<usize>,
}

pub fn type_of((oid, modifier): TypeCode) -> Option<Type> {
    Type::from_oid(oid, modifier)
}

impl KernelDecoder {
    pub fn new(constants: Vec<Value>) -> KernelDecoder {
        KernelDecoder { constants, ops: 0, slots: BTreeSet::new() }
    }

    pub fn read(&mut self, code: &[FragmentOp]) -> Option<Kernel> {
        let mut ops = code.iter();
        self.read_kernel(&mut ops, 0).filter(|_| ops.len() == 0)
    }

    pub fn read_optional_kernel(&mut self, code: Option<&[FragmentOp]>) -> Option<Option<Kernel>> {
        code.map_or(Some(None), |code| self.read(code).map(Some))
    }

    fn read_kernel(&mut self, ops: &mut Iter<'_, FragmentOp>, depth: usize) -> Option<Kernel> {
        self.ops += 1;
        let op = *ops.next().filter(|_| self.ops <= MAX_FRAGMENT_OPS && depth <= MAX_EXPR_DEPTH)?;
        let mut next = || self.read_kernel(ops, depth + 1).map(Box::new);
        Some(match op {
            FragmentOp::Column(slot) => {
                self.slots.insert(slot.into());
                Kernel::Column(slot.into())
            }
            FragmentOp::Constant(place) => Kernel::Constant(self.constants.get(usize::from(place))?.clone()),
            FragmentOp::Not => match *next()? {
                Kernel::Compare(op, left, right) => Kernel::Compare(op.negate(), left, right),
                other => Kernel::Not(Box::new(other)),
            },
            FragmentOp::And(count) => Kernel::all_of(read_kernel_list(count, next)?),
            FragmentOp::Or(count) => Kernel::Connect(true, read_kernel_list(count, next)?),
            FragmentOp::IsNull => Kernel::IsNull(next()?),
            FragmentOp::Equal => Kernel::Compare(CompareOp::Eq, next()?, next()?),
            FragmentOp::Less => Kernel::Compare(CompareOp::Lt, next()?, next()?),
            FragmentOp::Greater => Kernel::Compare(CompareOp::Gt, next()?, next()?),
            FragmentOp::Add => Kernel::Arithmetic(ArithOp::Add, next()?, next()?),
            FragmentOp::Subtract => Kernel::Arithmetic(ArithOp::Sub, next()?, next()?),
            FragmentOp::Multiply => Kernel::Arithmetic(ArithOp::Mul, next()?, next()?),
            FragmentOp::Divide => Kernel::Arithmetic(ArithOp::Div, next()?, next()?),
            FragmentOp::Remainder => Kernel::Arithmetic(ArithOp::Rem, next()?, next()?),
            FragmentOp::Negate => Kernel::Negate(next()?),
            FragmentOp::Cast(from, to) => Kernel::Cast(next()?, type_of(from)?, type_of(to).filter(is_cast_target)?),
            FragmentOp::In(count) => in_list(next()?, read_kernel_list(count, next)?),
            FragmentOp::Like(ignore_case) => Kernel::Like(next()?, like_pattern(&*next()?, ignore_case)?),
            FragmentOp::Case(count) => Kernel::Case(read_kernel_list(count.checked_mul(2)?, &mut next)?, next()?),
            FragmentOp::Coalesce(count) => Kernel::Coalesce(read_kernel_list(count, next)?),
            FragmentOp::Call { function, args, result } => {
                call_kernel(function_at(function)?, read_kernel_list(args, next)?, type_of(result)?)
            }
            FragmentOp::InArray => in_array(next()?, *next()?)?,
            FragmentOp::JsonText => Kernel::JsonText(next()?, next()?),
        })
    }
}

fn is_cast_target(ty: &Type) -> bool {
    ty.is_number() || matches!(ty, Type::Text | Type::Date | Type::Timestamp(_))
}

fn read_kernel_list(count: u16, mut next: impl FnMut() -> Option<Box<Kernel>>) -> Option<Vec<Kernel>> {
    (0..count).map(|_| next().map(|kernel| *kernel)).collect()
}

fn constant_value(kernel: &Kernel) -> Option<&Value> {
    match kernel {
        Kernel::Constant(value) => Some(value),
        _ => None,
    }
}

fn call_kernel(function: Function, mut args: Vec<Kernel>, result: Type) -> Kernel {
    let places = if args.len() == 2 { 0..2 } else { 0..0 };
    match places.into_iter().find_map(|at| Some((at, vector::query_vector_for(function, constant_value(&args[at])?)?)))
    {
        Some((at, query)) => Kernel::Distance(Box::new(args.swap_remove(1 - at)), query),
        None => Kernel::Call(function, args, result),
    }
}

fn like_pattern(kernel: &Kernel, ignore_case: bool) -> Option<Box<LikeKernel>> {
    let text = constant_value(kernel)?.as_str().filter(|text| text.len() <= MAX_PATTERN_BYTES)?;
    LikeKernel::new(text, Some('\\'), ignore_case)
}

fn in_list(input: Box<Kernel>, list: Vec<Kernel>) -> Kernel {
    match list.iter().map(|candidate| constant_value(candidate).cloned()).collect::<Option<Vec<Value>>>() {
        Some(values) => membership_kernel(input, values),
        None => Kernel::In(input, list),
    }
}

fn in_array(input: Box<Kernel>, array: Kernel) -> Option<Kernel> {
    match constant_value(&array)? {
        Value::Array(array) => Some(membership_kernel(input, array.values().to_vec())),
        _ => None,
    }
}

/// `input IN (values)`
pub fn membership_kernel(input: Box<Kernel>, mut values: Vec<Value>) -> Kernel {
    // Values of mixed kinds need not have a total order, and sorting may then panic.
    let kind = values.iter().find(|value| !value.is_null()).map(std::mem::discriminant);
    if values.is_empty() || values.iter().any(|value| !value.is_null() && Some(std::mem::discriminant(value)) != kind) {
        return Kernel::In(input, values.into_iter().map(Kernel::Constant).collect());
    }
    let has_null = values.iter().any(Value::is_null);
    values.retain(|value| !value.is_null());
    values.sort_unstable();
    Kernel::Member(input, values.into_iter().collect(), has_null)
}
