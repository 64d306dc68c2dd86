//! The values of a kernel in the selected rows of a batch.

use super::super::batch::ColumnSource;
use super::super::vector::{ColumnVector, WordColumn, WordKind, map_rows};
use super::truths::null_rows;
use super::{Kernel, words};
use quorate_function::extension::vector::QueryVector;
use quorate_function::regexes::RegexCache;
use quorate_function::{BuiltinBody, Call, Function, json};
use quorate_types::error::Result;
use quorate_types::{CastKind, Type, TypeContext, Value, arith, cast};
use std::borrow::Cow;

impl Kernel {
    /// One value for each of `rows`.
    pub fn values<'c>(&self, columns: &'c dyn ColumnSource, rows: &[u32]) -> Option<Cow<'c, ColumnVector>> {
        Some(Cow::Owned(match self {
            _ if rows.is_empty() => ColumnVector::default(),
            Kernel::Column(slot) => return columns.column(*slot, rows),
            Kernel::Constant(value) => ColumnVector::Repeated(value.clone(), rows.len()),
            Kernel::Arithmetic(op, left, right) => {
                let sides = [left.values(columns, rows)?, right.values(columns, rows)?];
                match words::arithmetic(*op, &sides[0], &sides[1]) {
                    Some(result) => result,
                    None => apply_row_by_row(&sides, rows, true, |sides, types| {
                        arith::eval(*op, &sides[0], &sides[1], types)
                    })?,
                }
            }
            Kernel::Negate(input) => {
                apply_row_by_row(&[input.values(columns, rows)?], rows, true, |input, _| arith::neg(&input[0]))?
            }
            Kernel::Cast(input, from, to) => cast_values(input.values(columns, rows)?, from, to, rows)?,
            Kernel::Case(branches, otherwise) => case(branches, otherwise, columns, rows)?,
            Kernel::Coalesce(args) => coalesce(args, columns, rows)?,
            Kernel::Call(function, args, ty) => evaluate_call(function, args, ty, columns, rows)?,
            Kernel::Distance(input, query) => distances(input, query, columns, rows)?,
            Kernel::JsonText(document, step) => {
                if let (Kernel::Column(slot), Kernel::Constant(Value::Text(key))) = (&**document, &**step)
                    && let Some(members) = columns.json_member(*slot, key, rows)
                {
                    return Some(Cow::Owned(members));
                }
                let sides = [document.values(columns, rows)?, step.values(columns, rows)?];
                apply_row_by_row(&sides, rows, true, |sides, _| json::get_by_key_or_index(&sides[0], &sides[1], true))?
            }
            Kernel::Not(_)
            | Kernel::Connect(..)
            | Kernel::IsNull(_)
            | Kernel::Compare(..)
            | Kernel::In(..)
            | Kernel::Member(..)
            | Kernel::Like(..) => self.truths(columns, rows)?.into_column(rows.len()),
        }))
    }
}

/// Applies a function that does not depend on the session to the values of each row. Gives up on numerics beyond 128 bits,
/// whose arithmetic may take long.
fn apply_row_by_row(
    inputs: &[Cow<'_, ColumnVector>],
    rows: &[u32],
    is_strict: bool,
    function: impl Fn(&[Value], &TypeContext) -> Result<Value>,
) -> Option<ColumnVector> {
    let types = TypeContext::default();
    map_rows(inputs, rows.len(), |args| {
        if args.iter().any(|arg| matches!(arg, Value::Numeric(number) if number.heap_size() > 0)) {
            return None;
        }
        let is_null = is_strict && args.iter().any(Value::is_null);
        if is_null { Some(Value::Null) } else { function(args, &types).ok() }
    })
}

fn cast_values(input: Cow<'_, ColumnVector>, from: &Type, to: &Type, rows: &[u32]) -> Option<ColumnVector> {
    if let (ColumnVector::Texts(_), Type::Text) = (&*input, to) {
        let ColumnVector::Texts(texts) = input.into_owned() else { return None };
        return Some(ColumnVector::Texts(texts.unpadded()));
    }
    words::cast(&input, to).or_else(|| {
        apply_row_by_row(&[input], rows, true, |input, types| cast(&input[0], from, to, CastKind::Explicit, types))
    })
}

fn evaluate_call(
    function: Function,
    args: &[Kernel],
    ty: &Type,
    columns: &dyn ColumnSource,
    rows: &[u32],
) -> Option<ColumnVector> {
    let BuiltinBody::Pure(body) = function.body() else { return None };
    let inputs: Vec<_> = args.iter().map(|arg| arg.values(columns, rows)).collect::<Option<_>>()?;
    let regexes = RegexCache::default();
    apply_row_by_row(&inputs, rows, function.is_strict(), |args, types| {
        body(&Call { args, arg_types: &|_| None, ty, types, regexes: &regexes })
    })
}

/// Reads stored vectors where they lie, without making values of them.
fn distances(input: &Kernel, query: &QueryVector, columns: &dyn ColumnSource, rows: &[u32]) -> Option<ColumnVector> {
    let stored = if let Kernel::Column(slot) = input { columns.byte_strings(*slot, rows) } else { None };
    let Some(stored) = stored else {
        let (values, mut distances) = (input.values(columns, rows)?, ColumnVector::default());
        for row in 0..rows.len() {
            distances.push(match &*values.value(row) {
                Value::Null => Value::Null,
                vector => query.distance(quorate_function::value::bytes(vector))?.into(),
            });
        }
        return Some(distances);
    };
    let mut words = WordColumn::new(WordKind::Float8, vec![0; rows.len()]);
    for (row, vector) in stored.into_iter().enumerate() {
        match vector {
            Some(vector) => words.words[row] = query.distance(vector)?.to_bits().cast_signed(),
            None => words.nulls.insert(row),
        }
    }
    Some(ColumnVector::Words(words))
}

/// A result whose rows are computed in several sets.
struct PiecewiseResult {
    values: ColumnVector,
    /// For each row of the batch, its position in `values`.
    places: Vec<u32>,
}

impl PiecewiseResult {
    fn new(columns: &dyn ColumnSource) -> PiecewiseResult {
        PiecewiseResult { values: ColumnVector::default(), places: vec![0; columns.count()] }
    }

    /// Sets `rows` to `values`, whatever they were set to before.
    fn set(&mut self, rows: &[u32], values: &ColumnVector) {
        let start = self.values.count() as u32;
        rows.iter().zip(start..).for_each(|(row, place)| self.places[*row as usize] = place);
        self.values.extend_from(values, &super::super::all_rows(rows.len()));
    }

    fn finish(self, rows: &[u32]) -> ColumnVector {
        self.values.gather(&rows.iter().map(|row| self.places[*row as usize]).collect::<Vec<_>>())
    }
}

fn case(branches: &[Kernel], otherwise: &Kernel, columns: &dyn ColumnSource, rows: &[u32]) -> Option<ColumnVector> {
    let (mut result, mut open) = (PiecewiseResult::new(columns), rows.to_vec());
    for [condition, value] in branches.as_chunks::<2>().0 {
        let holds = condition.truths(columns, &open)?.is_true;
        let chosen = holds.select(&open);
        let rest = (!holds).select(&open);
        result.set(&chosen, &*value.values(columns, &chosen)?);
        open = rest;
    }
    result.set(&open, &*otherwise.values(columns, &open)?);
    Some(result.finish(rows))
}

fn coalesce(args: &[Kernel], columns: &dyn ColumnSource, rows: &[u32]) -> Option<ColumnVector> {
    match args {
        [] => return Some(ColumnVector::nulls(rows.len())),
        [only] => return only.values(columns, rows).map(Cow::into_owned),
        _ => {}
    }
    let (mut result, mut open) = (PiecewiseResult::new(columns), rows.to_vec());
    for arg in args {
        let values = arg.values(columns, &open)?;
        result.set(&open, &values);
        open = null_rows(&values).select(&open);
    }
    Some(result.finish(rows))
}
