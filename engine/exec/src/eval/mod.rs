//! Evaluation of bound expressions over one row. It is synchronous: anything that needs a wait has been fetched before.
//!
//! ```text
//!   Column      row[slot]                    Init        value of a subquery that ran before the body
//!   Outer       rows of enclosing Applies    Parameter   value given by the client
//! ```
//! Leaves are borrowed, so that comparing a column with a parameter copies nothing.
//!
//! ```text
//!   env.rs               `Env`: parameters, outer rows, session facts, side effects
//!   context.rs           `Context`: the transaction, and evaluation that may wait
//!   upcalls.rs           `Upcalls`: the interface to the layers above
//!   call.rs              calls of built-in functions
//!   nested_future.rs     stack for the recursion through routines
//!   integers.rs          arithmetic on integers, without a value for each step
//!   operator_kernel.rs   binary operators
//!   domain.rs            constraints of domains
//!   execution_cache.rs              cached sets and relations
//!   operands.rs          memory of intermediate values
//!   authority.rs         the role that code runs as
//!   nesting.rs           state shared with called routines
//!   step_retry.rs        repeating a step of a statement
//!   in_use.rs            definitions that a called routine must not change
//!   notice.rs            notices and warnings
//!   profile.rs           EXPLAIN ANALYZE
//! ```
//!
//! Invariant: this module names no module above it. It reaches routines, hosted functions and the cluster through [`Upcalls`].
//! Invariant: AND, OR, CASE and COALESCE evaluate left to right and stop when the result is known.
//! Invariant: a strict operator whose side is NULL answers NULL without looking at the other kernel's rules.

mod authority;
mod call;
mod context;
mod domain;
mod env;
pub(super) mod execution_cache;
mod in_use;
mod integers;
mod nested_future;
pub(super) mod nesting;
mod notice;
pub(super) mod operands;
mod operator_kernel;
pub(super) mod profile;
pub(super) mod step_retry;
mod upcalls;

pub(crate) use authority::as_table_owner;
pub use authority::{HasEnv, OwnerRoleGuard, as_owner};
pub use call::SessionFunctionCall;
pub(crate) use call::spend_on_arguments;
pub use context::{Context, CteSpools};
pub(crate) use env::SequenceDraw;
pub use env::{Env, EvalEffects, SessionInfo, SessionSequences};
pub use nested_future::NestedFuture;
pub(crate) use nested_future::deeper;
pub(crate) use nesting::recompute_derived_state;
pub use nesting::{CallNesting, NestedEffects, undo_call_effects};
pub(crate) use operator_kernel::apply_operator;
pub use upcalls::{CallTransaction, TriggerCall, Upcalls};

use quorate_function::json;
use quorate_function::regexes::RegexFlags;
use quorate_function::syntax::ROW_FIELD;
pub use quorate_function::value::{as_array, fold_any_or_all, is_not_distinct};
use quorate_planner::plan::{CompareOp, Expr, Operator};
use quorate_types::error::{Error, Result};
use quorate_types::{Array, Value, interrupt, stack};
use std::borrow::Cow;
use std::sync::Arc;

/// Below this length, scanning a list is faster than hashing it.
const MIN_HASHED_LIST_LEN: usize = 24;

impl Env {
    /// The value of `expr` over `row`.
    pub fn eval(&self, expr: &Expr, row: &[Value]) -> Result<Value> {
        Ok(self.eval_borrowed(expr, row)?.into_owned())
    }

    /// Whether a condition holds: true, not NULL.
    pub fn holds(&self, condition: &Expr, row: &[Value]) -> Result<bool> {
        Ok(self.eval_borrowed(condition, row)?.is_true())
    }

    /// The values of `exprs` over `row`.
    pub fn eval_all(&self, exprs: &[Expr], row: &[Value]) -> Result<Vec<Value>> {
        self.operands.scoped(|| exprs.iter().map(|expr| self.eval(expr, row)).collect())
    }

    /// The value of `expr`, borrowed where it exists already.
    pub fn eval_borrowed<'a>(&'a self, expr: &'a Expr, row: &'a [Value]) -> Result<Cow<'a, Value>> {
        match expr {
            Expr::Literal { value, .. } => Ok(Cow::Borrowed(value)),
            Expr::Column { slot, .. } => {
                row.get(*slot).map(Cow::Borrowed).ok_or_else(|| missing_index_error("column", *slot))
            }
            Expr::Parameter { index, .. } => {
                self.params.get(*index).map(Cow::Borrowed).ok_or_else(|| missing_index_error("parameter", *index))
            }
            Expr::Init { index, .. } => {
                match self.init.get(*index).ok_or_else(|| missing_index_error("init plan", *index))? {
                    Ok(value) => Ok(Cow::Borrowed(value)),
                    Err((state, message)) => Err(Error::new(*state, message.clone())),
                }
            }
            Expr::Outer { depth, slot, .. } => {
                let outer = self.outer.len().checked_sub(*depth).and_then(|at| self.outer.get(at));
                outer
                    .and_then(|row| row.get(*slot))
                    .map(Cow::Borrowed)
                    .ok_or_else(|| missing_index_error("outer column", *slot))
            }
            Expr::Call { .. } if let Some(field) = self.field(expr, row) => Ok(Cow::Borrowed(field)),
            awaited if let Some(value) = self.nesting.value_of(awaited) => Ok(Cow::Borrowed(value)),
            Expr::Binary { .. } if let Some(value) = self.integer_arithmetic(expr, row) => Ok(Cow::Owned(value)),
            computed => {
                let value = self.operands.scoped(|| stack::with_enough_stack(|| self.compute(computed, row)))?;
                self.operands.charge(&value)?;
                Ok(Cow::Owned(value))
            }
        }
    }

    /// The value of a field of a column or parameter. It is not measured like a computed value, since it may be a long
    /// array.
    fn field<'a>(&'a self, expr: &Expr, row: &'a [Value]) -> Option<&'a Value> {
        let (whole, at) = field_of(expr)?;
        let whole = match whole {
            Expr::Parameter { index, .. } => self.params.get(*index),
            Expr::Column { slot, .. } => row.get(*slot),
            inner => stack::with_enough_stack(|| self.field(inner, row)),
        };
        if let Value::Record(fields) = whole? { fields.get(at) } else { None }
    }

    fn compute(&self, expr: &Expr, row: &[Value]) -> Result<Value> {
        match expr {
            Expr::Not(input) => Ok(truth_to_value(self.eval_borrowed(input, row)?.as_bool().map(|value| !value))),
            Expr::And(parts) => self.connect(parts, row, false),
            Expr::Or(parts) => self.connect(parts, row, true),
            Expr::IsNull { input, negated } => Ok(Value::Bool(self.is_null(input, row, *negated)?)),
            Expr::IsTruth { input, value, negated } => {
                Ok(Value::Bool((self.eval_borrowed(input, row)?.as_bool() == *value) != *negated))
            }
            Expr::Compare { op, left, right } => self.compare(*op, left, right, row),
            Expr::Distinct { left, right, negated } => {
                let same = is_not_distinct(&*self.eval_borrowed(left, row)?, &*self.eval_borrowed(right, row)?);
                Ok(Value::Bool(same == *negated))
            }
            Expr::InList { input, list, negated } => self.in_list(input, list, *negated, row),
            Expr::Quantified { op, left, array, all } => self.eval_any_all(*op, left, array, *all, row),
            Expr::Share { value, body } => {
                let value = self.eval(value, row)?;
                self.shared.borrow_mut().push(value);
                let result = self.eval(body, row);
                self.shared.borrow_mut().pop();
                result
            }
            Expr::Checked { input, rules, .. } => {
                let value = self.eval(input, row)?;
                self.check_value(&value, rules).map(|()| value)
            }
            Expr::Shared { .. } => {
                self.shared.borrow().last().cloned().ok_or_else(|| missing_index_error("shared value", 0))
            }
            Expr::Case { branches, otherwise, .. } => self.case(branches, otherwise.as_deref(), row),
            Expr::Coalesce { args, .. } => self.coalesce(args, row),
            Expr::Array { elements, ty } => make_array(elements, ty, self.eval_all(elements, row)?),
            Expr::Row { fields, .. } => Ok(Value::Record(self.eval_all(fields, row)?.into())),
            Expr::Routine { call, args, .. } => self.facts.upcalls.call_detached(self, call, args, row),
            Expr::Call { function, args, ty } => call::call_built_in(self, function, args, ty, row),
            other => self.compute_strict(other, row),
        }
    }

    fn compute_strict(&self, expr: &Expr, row: &[Value]) -> Result<Value> {
        match expr {
            Expr::Cast { input, to, kind } => {
                let value = self.eval_borrowed(input, row)?;
                quorate_types::cast(&value, input.ty(), to, *kind, &self.types)
            }
            Expr::Binary { op: op @ (Operator::JsonGet | Operator::JsonGetText), left, right, .. }
                if matches!(**left, Expr::Binary { op: Operator::JsonGet, ty: quorate_types::Type::Jsonb, .. }) =>
            {
                self.eval_json_path_chain(left, right, *op == Operator::JsonGetText, row)
            }
            Expr::Binary { op, left, right, .. } => {
                let (left, right) = (self.eval_borrowed(left, row)?, self.eval_borrowed(right, row)?);
                apply_operator(*op, &left, &right, expr, &self.types)
            }
            Expr::Negate { input, .. } => {
                let value = self.eval_borrowed(input, row)?;
                if value.is_null() { Ok(Value::Null) } else { quorate_types::arith::neg(&value) }
            }
            Expr::Like { input, pattern, escape, case_insensitive, negated } => {
                self.like(input, pattern, escape.as_deref(), *case_insensitive, *negated, row)
            }
            Expr::Regex { input, pattern, case_insensitive, negated } => {
                let (text, pattern) = (self.eval_borrowed(input, row)?, self.eval_borrowed(pattern, row)?);
                let (Some(text), Some(pattern)) = (text.as_str(), pattern.as_str()) else { return Ok(Value::Null) };
                let found = self.regexes.is_match(pattern, RegexFlags::with_ignore_case(*case_insensitive), text)?;
                Ok(Value::Bool(found != *negated))
            }
            Expr::Subscript { array, indexes, .. } => self.subscript(array, indexes, row),
            Expr::Subquery(_) => Err(Error::internal("a subquery was left in a plan")),
            other => Err(Error::internal(format!("{other:?} is not computed here"))),
        }
    }

    /// `doc -> 'items' -> i` without a copy of all items.
    fn eval_json_path_chain(&self, mut root: &Expr, last: &Expr, as_text: bool, row: &[Value]) -> Result<Value> {
        let mut steps = vec![last];
        while let Expr::Binary { op: Operator::JsonGet, left, right, .. } = root {
            steps.push(right);
            root = left;
        }
        let root = self.eval_borrowed(root, row)?;
        let steps = steps.into_iter().rev().map(|step| self.eval(step, row)).collect::<Result<Vec<Value>>>()?;
        match &*root {
            Value::Jsonb(json) => json::get_by_steps(json, &steps, as_text),
            Value::Json(unparsed) => quorate_function::jsonb_text::get_by_steps(unparsed, &steps, as_text),
            _ => Ok(Value::Null),
        }
    }

    /// AND and OR: `decides` is the value that settles the result.
    fn connect(&self, parts: &[Expr], row: &[Value], decides: bool) -> Result<Value> {
        let mut unknown = false;
        for part in parts {
            match self.eval_borrowed(part, row)?.as_bool() {
                Some(value) if value == decides => return Ok(Value::Bool(decides)),
                Some(_) => {}
                None => unknown = true,
            }
        }
        Ok(if unknown { Value::Null } else { Value::Bool(!decides) })
    }

    /// A row IS NULL if all its fields are, and IS NOT NULL if none is.
    fn is_null(&self, input: &Expr, row: &[Value], negated: bool) -> Result<bool> {
        let value = self.eval_borrowed(input, row)?;
        Ok(match (&*value, negated) {
            (Value::Record(fields), negated) => fields.iter().all(|field| field.is_null() != negated),
            (value, negated) => value.is_null() != negated,
        })
    }

    fn compare(&self, op: CompareOp, left: &Expr, right: &Expr, row: &[Value]) -> Result<Value> {
        // Only row constructors have the plain type `record`. In other rows, NULL compares like any other value.
        let is_written = matches!((left.ty(), right.ty()), (quorate_types::Type::Record, quorate_types::Type::Record));
        if let (true, Expr::Row { fields: left, .. }, Expr::Row { fields: right, .. }) = (is_written, left, right) {
            return self.compare_fields(op, left, right, row);
        }
        let (left, right) = (self.eval_borrowed(left, row)?, self.eval_borrowed(right, row)?);
        Ok(truth_to_value(match (&*left, &*right) {
            (Value::Record(left), Value::Record(right)) if is_written => compare_rows(op, left, right),
            _ => compare(op, &left, &right),
        }))
    }

    /// Compares row constructors with `<` and similar operators. Fields after the first unequal pair are not evaluated.
    fn compare_fields(&self, op: CompareOp, left: &[Expr], right: &[Expr], row: &[Value]) -> Result<Value> {
        for (left, right) in left.iter().zip(right) {
            let (left, right) = (self.eval_borrowed(left, row)?, self.eval_borrowed(right, row)?);
            match compare(CompareOp::Eq, &left, &right) {
                Some(true) => {}
                Some(false) => return Ok(truth_to_value(compare(op, &left, &right))),
                None => return Ok(Value::Null),
            }
        }
        Ok(Value::Bool(op.holds(std::cmp::Ordering::Equal)))
    }

    fn in_list(&self, input: &Expr, list: &[Expr], negated: bool, row: &[Value]) -> Result<Value> {
        let input = self.eval_borrowed(input, row)?;
        if list.len() >= MIN_HASHED_LIST_LEN {
            let members = self.kept.cached_in_set(list.as_ptr().addr(), || {
                list.iter().map(|candidate| Some(vec![self.constant_candidate(candidate)?])).collect()
            });
            if let Some(members) = members {
                return Ok(truth_to_value(
                    members.contains(std::slice::from_ref(&*input)).map(|found| found != negated),
                ));
            }
        }
        let mut unknown = false;
        for candidate in list {
            match compare(CompareOp::Eq, &input, &*self.eval_borrowed(candidate, row)?) {
                Some(true) => return Ok(Value::Bool(!negated)),
                Some(false) => {}
                None => unknown = true,
            }
        }
        Ok(if unknown { Value::Null } else { Value::Bool(negated) })
    }

    /// The value of an expression that is the same for every row.
    fn constant_value<'a>(&'a self, expr: &'a Expr) -> Option<&'a Value> {
        match expr {
            Expr::Literal { value, .. } => Some(value),
            Expr::Parameter { index, .. } => self.params.get(*index),
            Expr::Init { index, .. } => self.init.get(*index)?.as_ref().ok(),
            _ => None,
        }
    }

    /// The value of a candidate of IN that is the same throughout an execution. A number that was lifted out of a text has its sign
    /// and its cast around the parameter.
    fn constant_candidate(&self, candidate: &Expr) -> Option<Value> {
        let mut inner = candidate;
        while let Expr::Cast { input, .. } | Expr::Negate { input, .. } = inner
            && (input.ty().is_integer() || matches!(input.ty(), quorate_types::Type::Numeric(_)))
        {
            inner = input;
        }
        self.constant_value(inner)?;
        self.eval(candidate, &[]).ok()
    }

    fn eval_any_all(&self, op: CompareOp, left: &Expr, list: &Expr, all: bool, row: &[Value]) -> Result<Value> {
        let (left, array) = (self.eval_borrowed(left, row)?, self.eval_borrowed(list, row)?);
        let Some(array) = as_array(&array) else { return Ok(Value::Null) };
        let is_membership = matches!((op, all), (CompareOp::Eq, false) | (CompareOp::Ne, true));
        if array.values().len() >= MIN_HASHED_LIST_LEN && is_membership {
            let members = self.kept.cached_in_set(std::ptr::from_ref(list).addr(), || {
                self.constant_value(list)?;
                Some(array.values().iter().map(|value| vec![value.clone()]).collect())
            });
            if let Some(members) = members {
                return Ok(truth_to_value(members.contains(std::slice::from_ref(&*left)).map(|found| found != all)));
            }
        }
        compare_with_elements(op, &left, array, all)
    }

    fn case(&self, branches: &[(Expr, Expr)], otherwise: Option<&Expr>, row: &[Value]) -> Result<Value> {
        for (condition, result) in branches {
            if self.holds(condition, row)? {
                return self.eval(result, row);
            }
        }
        otherwise.map_or(Ok(Value::Null), |otherwise| self.eval(otherwise, row))
    }

    fn coalesce(&self, args: &[Expr], row: &[Value]) -> Result<Value> {
        for arg in args {
            let value = self.eval(arg, row)?;
            if !value.is_null() {
                return Ok(value);
            }
        }
        Ok(Value::Null)
    }

    fn subscript(&self, array: &Expr, indexes: &[Expr], row: &[Value]) -> Result<Value> {
        let array = self.eval_borrowed(array, row)?;
        let Some(array) = as_array(&array) else { return Ok(Value::Null) };
        if let [index] = indexes {
            let place = self.eval_borrowed(index, row)?.as_i64();
            return Ok(place.and_then(|place| array.get(&[place])).cloned().unwrap_or(Value::Null));
        }
        let mut places = Vec::with_capacity(indexes.len());
        for index in indexes {
            match self.eval_borrowed(index, row)?.as_i64() {
                Some(place) => places.push(place),
                None => return Ok(Value::Null),
            }
        }
        Ok(array.get(&places).cloned().unwrap_or(Value::Null))
    }

    fn like(
        &self,
        input: &Expr,
        pattern: &Expr,
        escape: Option<&Expr>,
        case_insensitive: bool,
        negated: bool,
        row: &[Value],
    ) -> Result<Value> {
        let (text, pattern) = (self.eval_borrowed(input, row)?, self.eval_borrowed(pattern, row)?);
        let (Some(text), Some(pattern)) = (text.as_str(), pattern.as_str()) else { return Ok(Value::Null) };
        let escape = match escape {
            None => Some('\\'),
            Some(escape) => match self.eval_borrowed(escape, row)?.as_str() {
                Some(escape) => quorate_types::like::escape_char(escape)?,
                None => return Ok(Value::Null),
            },
        };
        let matched = quorate_types::like::like(text, pattern, escape, case_insensitive)?;
        Ok(Value::Bool(matched != negated))
    }
}

/// `left op ANY (array)`, or ALL.
pub(crate) fn compare_with_elements(op: CompareOp, left: &Value, array: &Array, all: bool) -> Result<Value> {
    interrupt::spend(array.values().len())?;
    Ok(fold_any_or_all(array.values().iter().map(|value| compare(op, left, value)), all))
}

/// `ARRAY[...]` of the `values` that its `elements` have.
pub(crate) fn make_array(elements: &[Expr], ty: &quorate_types::Type, values: Vec<Value>) -> Result<Value> {
    let element = ty.element().cloned().unwrap_or(quorate_types::Type::Unknown);
    let has_rows = element.element().is_none() && elements.first().is_some_and(|first| first.ty().element().is_some());
    let array = if has_rows { Array::from_rows(element, &values)? } else { Array::new(element, values) };
    Ok(Value::Array(Arc::new(array)))
}

/// The row expression and the field's position, if `expr` reads a field.
pub(crate) fn field_of(expr: &Expr) -> Option<(&Expr, usize)> {
    match expr {
        Expr::Call { function, args, .. } if std::ptr::eq(*function, &ROW_FIELD) => match args.as_slice() {
            [row, Expr::Literal { value: Value::Int4(at), .. }] => Some((row, usize::try_from(*at).ok()?)),
            _ => None,
        },
        _ => None,
    }
}

fn missing_index_error(what: &str, index: usize) -> Error {
    Error::internal(format!("{what} {index} is not there"))
}

/// TRUE, FALSE, or NULL for unknown.
pub fn truth_to_value(value: Option<bool>) -> Value {
    value.map_or(Value::Null, Value::Bool)
}

/// `left op right`; unknown if a side is NULL.
pub fn compare(op: CompareOp, left: &Value, right: &Value) -> Option<bool> {
    if left.is_null() || right.is_null() {
        return None;
    }
    if let (Value::Jsonb(left), Value::Jsonb(right)) = (left, right) {
        return Some(op.holds(left.compare_documents(right)));
    }
    Some(op.holds(left.compare(right)))
}

/// Rows compare field by field; the first pair that differs or is unknown decides.
pub fn compare_rows(op: CompareOp, left: &[Value], right: &[Value]) -> Option<bool> {
    let mut unknown = false;
    for (left, right) in left.iter().zip(right) {
        match compare(CompareOp::Eq, left, right) {
            Some(true) => {}
            Some(false) if matches!(op, CompareOp::Eq | CompareOp::Ne) => return Some(op == CompareOp::Ne),
            Some(false) if unknown => return None,
            Some(false) => return compare(op, left, right),
            None => unknown = true,
        }
    }
    if unknown { None } else { Some(op.holds(std::cmp::Ordering::Equal)) }
}
