//! The part of a plan that leaseholders can run: the filter of a scan, and the aggregates right above it.
//!
//! An expression becomes a list of [`FragmentOp`]s, each before its operands. A part that reads no column is a constant, whatever it is
//! made of: the gateway evaluates it. So `n % $1 > 2` is `Greater Remainder Column(0) Constant(0) Constant(1)`.
//!
//! The same code is the source of the executor's kernels, also at the gateway. Operations from [`FragmentOp::Call`] on, and some uses
//! of earlier ones, require `Feature::ColumnScans`: only [`FragmentCompiler::with_extended_ops`] makes them.
//!
//! Nodes of different releases exchange these types: variants are only appended, and their meaning never changes. A node
//! declines what it cannot decode.
//!
//! Invariant: no operation depends on the session, and no aggregate on how its rows are cut into pieces (sums of floats do).

use super::{AggregateCall, AggregateFunction, CompareOp, Expr, Operator, Scan};
use bincode::{Decode, Encode};
use quorate_function::{Function, signatures};
use quorate_types::{Type, is_binary_coercible};
use std::sync::LazyLock;

/// Operations of a fragment: bounds the work for one row.
pub const MAX_FRAGMENT_OPS: usize = 512;
/// Depth of an expression: bounds the stack.
pub const MAX_EXPR_DEPTH: usize = 32;
/// Longer `char(n)` take far more memory than their stored form, by which pieces are bounded.
const MAX_PADDED_CHAR_LENGTH: u32 = 1_024;

/// Estimated rows from which a scan suits columns although its spans are bounded: more than the first page.
const MIN_COLUMNAR_SCAN_ROWS: f64 = 256.0;

/// The functions of [`FragmentOp::Call`], each by one of its signatures; only appended. They are immutable, do not ask for the types of
/// their arguments, and take time and memory in proportion to those, since a leaseholder can neither cancel nor charge them.
const PUSHDOWN_FUNCTIONS: [&str; 34] = [
    "lower(text)",
    "upper(text)",
    "length(text)",
    "octet_length(text)",
    "substr(text, int4, int4?)",
    "left(text, int4)",
    "right(text, int4)",
    "strpos(text, text)",
    "starts_with(text, text)",
    "split_part(text, text, int4)",
    "abs(int4)",
    "sign(float8)",
    "mod(int4, int4)",
    "ceil(numeric)",
    "floor(numeric)",
    "round(float8)",
    "trunc(float8)",
    "least(same, same?...)",
    "greatest(same, same?...)",
    "extract(text, date)",
    "date_part(text, date)",
    "date_trunc(text, timestamp)",
    "vector.l2_distance(vector, vector)",
    "vector.l1_distance(vector, vector)",
    "vector.inner_product(vector, vector)",
    "vector.cosine_distance(vector, vector)",
    "vector.vector_negative_inner_product(vector, vector)",
    "vector.l2_distance(halfvec, halfvec)",
    "vector.l1_distance(halfvec, halfvec)",
    "vector.inner_product(halfvec, halfvec)",
    "vector.cosine_distance(halfvec, halfvec)",
    "vector.halfvec_negative_inner_product(halfvec, halfvec)",
    "vector.hamming_distance(bit, bit)",
    "vector.jaccard_distance(bit, bit)",
];

/// The function at this index of the list that nodes share.
pub fn function_at(place: u16) -> Option<Function> {
    static RESOLVED_FUNCTIONS: LazyLock<[Option<Function>; PUSHDOWN_FUNCTIONS.len()]> = LazyLock::new(|| {
        PUSHDOWN_FUNCTIONS.map(|text| {
            let named = text.split('(').next().and_then(signatures).unwrap_or_default();
            let found = named.iter().find(|signature| signature.text.starts_with(text));
            debug_assert!(found.is_some(), "there is no function {text}");
            found.map(|signature| signature.function)
        })
    });
    *RESOLVED_FUNCTIONS.get(usize::from(place))?
}

/// A type by its OID and modifier.
pub type TypeCode = (u32, i32);
/// An expression.
pub type FragmentCode = Vec<FragmentOp>;

/// An operation, with the meaning of the [`Expr`] that it is made from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FragmentOp {
    /// The value in this slot of the scan's row.
    Column(u16),
    /// The constant with this index.
    Constant(u16),
    Not,
    /// AND of so many operands.
    And(u16),
    /// OR of so many operands.
    Or(u16),
    /// IS NULL.
    IsNull,
    /// `=`
    Equal,
    /// `<`
    Less,
    /// `>`
    Greater,
    /// `+` of numbers.
    Add,
    /// `-` of numbers.
    Subtract,
    /// `*` of numbers.
    Multiply,
    /// `/` of numbers.
    Divide,
    /// `%` of numbers.
    Remainder,
    /// Unary minus.
    Negate,
    /// From one type of number to another, between `date` and `timestamp`, or from `char(n)` to `text`.
    Cast(TypeCode, TypeCode),
    /// IN: a value, then so many candidates.
    In(u16),
    /// LIKE, or ILIKE if true: a text, then a constant pattern.
    Like(bool),
    /// CASE: so many pairs of condition and result, then ELSE.
    Case(u16),
    /// COALESCE of so many operands; NULL of none.
    Coalesce(u16),
    /// A function ([`function_at`]) of so many arguments.
    Call {
        function: u16,
        args: u16,
        result: TypeCode,
    },
    /// `= ANY`: a value, then a constant array.
    InArray,
    /// `->>`: a column, then a key or an index.
    JsonText,
}

/// The state that is kept for the values of a group, besides their count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PartialAggregateKind {
    Count,
    /// Their exact sum.
    Sum,
    /// The minimum; of equal values, the first.
    Min,
    /// The maximum; of equal values, the first.
    Max,
}

impl PartialAggregateKind {
    /// The fold that computes an aggregate, whatever its DISTINCT and ORDER BY.
    pub fn of(call: &AggregateCall) -> Option<PartialAggregateKind> {
        let is_exact = |arg: &Expr| arg.ty().is_integer() || matches!(arg.ty(), Type::Numeric(_));
        match call.function {
            AggregateFunction::CountRows | AggregateFunction::Count => Some(PartialAggregateKind::Count),
            AggregateFunction::Sum | AggregateFunction::Avg if call.args.first().is_some_and(is_exact) => {
                Some(PartialAggregateKind::Sum)
            }
            AggregateFunction::Min => Some(PartialAggregateKind::Min),
            AggregateFunction::Max => Some(PartialAggregateKind::Max),
            _ => None,
        }
    }
}

/// An aggregate, over expressions of type `E`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PartialAggregateCall<E> {
    /// The state that the aggregate keeps.
    pub fold: PartialAggregateKind,
    /// `None` for `count(*)`.
    pub argument: Option<E>,
    pub filter: Option<E>,
}

/// The work that leaseholders do on the rows of a scan.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PushdownFragment {
    /// The condition that rows must satisfy.
    pub filter: Option<FragmentCode>,
    /// Group keys and aggregates; without, the rows themselves are returned.
    pub grouping: Option<(Vec<FragmentCode>, Vec<PartialAggregateCall<FragmentCode>>)>,
}

/// Group keys and aggregates over the rows of a scan.
pub type FragmentGrouping<'p> = (&'p [Expr], &'p [AggregateCall]);

impl PushdownFragment {
    /// The fragment for the filter of `scan` and all of `grouping`, with its constants; `None` if leaseholders cannot run it.
    pub fn of<'p>(scan: &'p Scan, grouping: Option<FragmentGrouping<'p>>) -> Option<(PushdownFragment, Vec<&'p Expr>)> {
        PushdownFragment::compile_with(FragmentCompiler::default(), scan, grouping)
    }

    /// The work that EXPLAIN shows at the leaseholders of a scan with so many estimated `rows`.
    pub fn expected_for_explain(
        scan: &Scan,
        grouping: Option<FragmentGrouping<'_>>,
        rows: f64,
    ) -> Option<PushdownFragment> {
        let of = |grouping| {
            let compiler =
                FragmentCompiler { is_extended: scan.suits_columnar_read(rows), ..FragmentCompiler::default() };
            PushdownFragment::compile_with(compiler, scan, grouping).map(|(fragment, _)| fragment)
        };
        of(grouping).or_else(|| of(None))
    }

    fn compile_with<'p>(
        mut compiler: FragmentCompiler<'p>,
        scan: &'p Scan,
        grouping: Option<FragmentGrouping<'p>>,
    ) -> Option<(PushdownFragment, Vec<&'p Expr>)> {
        // UPDATE and DELETE lock the rows that pass the filter afterwards, wherever that ran.
        let is_primary = scan.index == scan.table.primary.id;
        let locks_later = scan.lock.is_none_or(|lock| !lock.must_hold && is_primary && grouping.is_none());
        let has_work = if grouping.is_some() { scan.limit.is_none() } else { scan.filter.is_some() };
        if !scan.reads_spans_in_order() || !locks_later || !has_work {
            return None;
        }
        let filter = compiler.compile_optional(scan.filter.as_ref())?;
        let grouping = match grouping {
            Some(grouping) => Some(compiler.compile_grouping(grouping)?),
            None => None,
        };
        Some((PushdownFragment { filter, grouping }, compiler.constants))
    }
}

impl Scan {
    /// Whether its rows are the entries of its spans, ascending, so that leaseholders can make them.
    fn reads_spans_in_order(&self) -> bool {
        let is_primary = self.index == self.table.primary.id;
        let of_keys = is_primary && self.spans.iter().all(|span| span.equal.len() == self.table.primary.columns.len());
        self.skip.is_none()
            && self.search.is_none()
            && self.nearest.is_none()
            && !self.is_point
            && !of_keys
            && !self.reverse
            && !self.skips_locked()
            && (is_primary || !self.fetch)
    }

    /// Whether a scan with so many estimated `rows` may be long, and can be read in columns.
    pub fn suits_columnar_read(&self, rows: f64) -> bool {
        let is_filtered_range = self.filter.is_some() && self.spans.iter().any(|span| span.equal.is_empty());
        let may_be_long = rows >= MIN_COLUMNAR_SCAN_ROWS || self.is_full_scan() || is_filtered_range;
        may_be_long && self.reads_spans_in_order() && self.lock.is_none() && self.limit.is_none()
    }
}

/// The code of a type.
pub fn type_code(ty: &Type) -> TypeCode {
    // Leaseholders know no catalog, so a named type is sent as the type that stores it.
    let stored = quorate_types::stable::Type::from(ty);
    (stored.oid(), stored.typmod())
}

/// Whether fragments compute with values of this type.
pub fn is_pushdown_type(ty: &Type) -> bool {
    match ty.stored() {
        Type::Bool | Type::Text | Type::Varchar(_) | Type::Bytea | Type::Uuid => true,
        Type::Date | Type::Time(_) | Type::Timestamp(_) | Type::Timestamptz(_) | Type::Interval(_) => true,
        Type::Char(length) => length.is_none_or(|length| length <= MAX_PADDED_CHAR_LENGTH),
        other => other.is_number(),
    }
}

/// Whether columns of this type are cached. Documents and byte strings are large, and kernels read them in place.
pub fn is_cached_type(ty: &Type) -> bool {
    is_pushdown_type(ty) && *ty.stored() != Type::Bytea
}

fn is_constant(expr: &Expr) -> bool {
    expr.is_same_for_all_rows() && !expr.any(&mut |part| matches!(part, Expr::Routine { .. }))
}

/// Makes the code of the expressions of one program.
#[derive(Default)]
pub struct FragmentCompiler<'p> {
    is_extended: bool,
    code: FragmentCode,
    constants: Vec<&'p Expr>,
    /// Operations of all expressions so far.
    ops: usize,
    /// The value of the [`Expr::Share`] around; it is evaluated at each use.
    shared: Option<&'p Expr>,
}

impl<'p> FragmentCompiler<'p> {
    /// A compiler for all operations.
    pub fn with_extended_ops() -> FragmentCompiler<'p> {
        FragmentCompiler { is_extended: true, ..FragmentCompiler::default() }
    }

    /// The expressions whose values the code so far refers to.
    pub fn constants(&self) -> &[&'p Expr] {
        &self.constants
    }

    /// Runs `work`, which leaves nothing behind if it fails.
    pub fn try_or_roll_back<T>(&mut self, work: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let (ops, constants) = (self.ops, self.constants.len());
        let made = work(self);
        if made.is_none() {
            (self.ops, self.shared) = (ops, None);
            self.constants.truncate(constants);
            self.code.clear();
        }
        made
    }

    /// The code of group keys and aggregates.
    pub fn compile_grouping(
        &mut self,
        (keys, calls): FragmentGrouping<'p>,
    ) -> Option<(Vec<FragmentCode>, Vec<PartialAggregateCall<FragmentCode>>)> {
        let keys = keys.iter().map(|key| self.compile_expr(key)).collect::<Option<_>>()?;
        Some((keys, calls.iter().map(|call| self.compile_aggregate(call)).collect::<Option<_>>()?))
    }

    fn compile_aggregate(&mut self, call: &'p AggregateCall) -> Option<PartialAggregateCall<FragmentCode>> {
        let fold = PartialAggregateKind::of(call).filter(|_| !call.distinct && call.order_by.is_empty())?;
        let argument = self.compile_optional(call.args.first())?;
        Some(PartialAggregateCall { fold, argument, filter: self.compile_optional(call.filter.as_ref())? })
    }

    fn compile_optional(&mut self, expr: Option<&'p Expr>) -> Option<Option<FragmentCode>> {
        expr.map_or(Some(None), |expr| self.compile_expr(expr).map(Some))
    }

    /// `None` if the expression has a part without an operation, or is too large.
    pub fn compile_expr(&mut self, expr: &'p Expr) -> Option<FragmentCode> {
        self.try_or_roll_back(|compiler| compiler.emit_expr(expr, 0))?;
        Some(std::mem::take(&mut self.code))
    }

    /// Like [`FragmentCompiler::compile_expr`], for an expression over the results of `projection`, whose code takes the place of each column.
    pub fn compile_over_projection(&mut self, expr: &'p Expr, projection: &'p [Expr]) -> Option<FragmentCode> {
        let mut code = Vec::new();
        for op in self.compile_expr(expr)? {
            let FragmentOp::Column(slot) = op else {
                code.push(op);
                continue;
            };
            match projection.get(usize::from(slot))? {
                Expr::Column { slot, .. } => code.push(FragmentOp::Column(to_u16(*slot)?)),
                computed => code.extend(self.compile_expr(computed)?),
            }
        }
        Some(code)
    }

    fn emit(&mut self, op: FragmentOp, operands: impl IntoIterator<Item = &'p Expr>, depth: usize) -> Option<()> {
        self.ops += 1;
        if self.ops > MAX_FRAGMENT_OPS || depth > MAX_EXPR_DEPTH {
            return None;
        }
        self.code.push(op);
        operands.into_iter().try_for_each(|operand| self.emit_expr(operand, depth + 1))
    }

    fn emit_expr(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        if !is_pushdown_type(expr.ty()) {
            return None;
        }
        if is_constant(expr) {
            return self.emit_constant(expr, depth);
        }
        match expr {
            Expr::IsNull { negated: true, .. }
            | Expr::InList { negated: true, .. }
            | Expr::Like { negated: true, .. }
            | Expr::Compare { op: CompareOp::Ne | CompareOp::Le | CompareOp::Ge, .. } => {
                self.emit(FragmentOp::Not, [], depth)?;
                self.emit_unnegated(expr, depth + 1)
            }
            Expr::Share { value, body } if self.shared.is_none() => {
                self.shared = Some(value);
                self.emit_expr(body, depth)?;
                self.shared.take().map(drop)
            }
            Expr::Shared { .. } => self.emit_expr(self.shared?, depth),
            _ => self.emit_unnegated(expr, depth),
        }
    }

    fn emit_constant(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        self.constants.push(expr);
        self.emit(FragmentOp::Constant(to_u16(self.constants.len() - 1)?), [], depth)
    }

    /// An operator without its negation: `>=` is the negation of `<`.
    fn emit_unnegated(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        match expr {
            Expr::Column { slot, .. } => self.emit(FragmentOp::Column(to_u16(*slot)?), [], depth),
            Expr::Not(input) => self.emit(FragmentOp::Not, [&**input], depth),
            Expr::And(parts) => self.emit(FragmentOp::And(to_u16(parts.len())?), parts, depth),
            Expr::Or(parts) => self.emit(FragmentOp::Or(to_u16(parts.len())?), parts, depth),
            Expr::IsNull { input, .. } => self.emit(FragmentOp::IsNull, [&**input], depth),
            Expr::Compare { op, left, right } => self.emit(comparison(*op), [&**left, right], depth),
            Expr::Binary { op, left, right, .. } if left.ty().is_number() && right.ty().is_number() => {
                self.emit(arithmetic(*op)?, [&**left, right], depth)
            }
            Expr::Negate { input, .. } => self.emit(FragmentOp::Negate, [&**input], depth),
            Expr::Cast { input, to, .. } if is_binary_coercible(input.ty(), to) => self.emit_expr(input, depth),
            Expr::Cast { input, to, .. } if input.ty().is_number() && to.is_number() => {
                self.emit(FragmentOp::Cast(type_code(input.ty()), type_code(to)), [&**input], depth)
            }
            Expr::InList { input, list, .. } => {
                self.emit(FragmentOp::In(to_u16(list.len())?), [&**input].into_iter().chain(list), depth)
            }
            Expr::Like { input, pattern, escape: None, case_insensitive, .. } if is_constant(pattern) => {
                self.emit(FragmentOp::Like(*case_insensitive), [&**input, pattern], depth)
            }
            Expr::Case { branches, otherwise, .. } => {
                let pairs = branches.iter().flat_map(|(condition, result)| [condition, result]);
                self.emit(FragmentOp::Case(to_u16(branches.len())?), pairs, depth)?;
                self.emit(FragmentOp::Coalesce(otherwise.is_some().into()), otherwise.as_deref(), depth + 1)
            }
            Expr::Coalesce { args, .. } => self.emit(FragmentOp::Coalesce(to_u16(args.len())?), args, depth),
            _ if self.is_extended => self.emit_extended_op(expr, depth),
            _ => None,
        }
    }

    fn emit_extended_op(&mut self, expr: &'p Expr, depth: usize) -> Option<()> {
        // The time zone does not matter to these.
        let is_local = |side: &Expr| {
            side.ty().is_number() || matches!(side.ty(), Type::Date | Type::Timestamp(_) | Type::Interval(_))
        };
        match expr {
            Expr::Binary { op: Operator::JsonGetText, left, right, .. } => {
                let Expr::Column { slot, ty: Type::Json | Type::Jsonb } = &**left else { return None };
                self.emit(FragmentOp::JsonText, [], depth)?;
                self.emit(FragmentOp::Column(to_u16(*slot)?), [], depth + 1)?;
                self.emit_expr(right, depth + 1)
            }
            Expr::Binary { op, left, right, .. } if is_local(left) && is_local(right) => {
                self.emit(arithmetic(*op)?, [&**left, right], depth)
            }
            Expr::Cast { input, to, .. } => match (input.ty(), to) {
                (Type::Date, Type::Timestamp(_)) | (Type::Timestamp(_), Type::Date) | (Type::Char(_), Type::Text) => {
                    self.emit(FragmentOp::Cast(type_code(input.ty()), type_code(to)), [&**input], depth)
                }
                _ => None,
            },
            Expr::Quantified { op: CompareOp::Eq, left, array, all: false } if is_constant(array) => {
                array.ty().element().filter(|element| is_pushdown_type(element))?;
                self.emit(FragmentOp::InArray, [&**left], depth)?;
                self.emit_constant(array, depth + 1)
            }
            Expr::Call { function, args, ty } => {
                let place =
                    (0..PUSHDOWN_FUNCTIONS.len() as u16).find(|place| function_at(*place) == Some(*function))?;
                self.emit(
                    FragmentOp::Call { function: place, args: to_u16(args.len())?, result: type_code(ty) },
                    args,
                    depth,
                )
            }
            _ => None,
        }
    }
}

fn to_u16(number: usize) -> Option<u16> {
    u16::try_from(number).ok()
}

fn comparison(op: CompareOp) -> FragmentOp {
    match op {
        CompareOp::Eq | CompareOp::Ne => FragmentOp::Equal,
        CompareOp::Lt | CompareOp::Ge => FragmentOp::Less,
        CompareOp::Gt | CompareOp::Le => FragmentOp::Greater,
    }
}

fn arithmetic(op: Operator) -> Option<FragmentOp> {
    Some(match op {
        Operator::Add => FragmentOp::Add,
        Operator::Sub => FragmentOp::Subtract,
        Operator::Mul => FragmentOp::Multiply,
        Operator::Div => FragmentOp::Divide,
        Operator::Rem => FragmentOp::Remainder,
        _ => return None,
    })
}
