//! Programs whose output is column batches, since `Feature::ColumnScans`.
//!
//! ```text
//!   program   `Wire`, by the codec of all messages; it begins with a number that no `Source` has
//!   output    one item (`wire.rs`) for each batch: the number of rows, and a `WireVector` for each column
//!   groups    the keys, then the counts and the values of each aggregate
//! ```

use super::wire::{Source, constant_values, decode_values, encode_values, put_item, source_of, take_item, unreadable};
use crate::column::{ColumnBatch, Direction, KeyFilter, Texts, Vector, Words, mark_slots};
use crate::eval::Env;
use crate::keys::ScanLayout;
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::codec;
use quorate_planner::plan::fragment::{Code, Compiler, Grouping, PartialCall, is_simple};
use quorate_planner::plan::{Expr, Scan, SortKey};
use quorate_sort::IndirectSort;
use quorate_storage::{ClusterVersion, Feature};
use quorate_types::error::Result;
use quorate_types::{Type, Value};

/// The first four bytes of a program.
pub(super) const MARK: u32 = 2;
/// Bytes of a program, which is sent for each piece.
pub(super) const MOST_BYTES: usize = 1 << 20;
/// The part of those bytes that key filters may take.
const MOST_FILTER_BYTES: usize = 512 << 10;

/// The use that the operator above a scan makes of its rows, as far as leaseholders can help with it.
#[derive(Clone, Copy)]
pub enum Demand<'p> {
    Rows,
    Groups(Grouping<'p>),
    /// Only the first rows in this order, up to the given number. The keys are over the results of a projection, if one is given.
    First(&'p [SortKey], usize, Option<&'p [Expr]>),
}

/// All that is known of the use of a scan's rows.
pub struct Wanted<'p> {
    /// For each slot, its type and whether it is needed.
    pub types: &'p [Type],
    pub needed: &'p [bool],
    pub demand: Demand<'p>,
    pub key_filters: Vec<(usize, KeyFilter)>,
    pub batch_rows: usize,
    pub version: &'p ClusterVersion,
}

/// All that a leaseholder needs.
#[derive(Debug, Encode, Decode)]
pub(super) struct Wire {
    pub mark: u32,
    pub source: Source,
    /// For each slot, its value in rows that were written before the column was added.
    pub defaults: Vec<u8>,
    pub constants: Vec<u8>,
    pub batch_rows: usize,
    pub key_filters: Vec<(u16, KeyFilter)>,
    /// Filter conditions, which must all hold.
    pub conditions: Vec<Code>,
    pub output: Output,
}

/// The form of a program's output. Variants are only appended.
#[derive(Debug, Encode, Decode)]
pub(super) enum Output {
    /// For each slot, whether it is sent.
    Rows(Vec<bool>),
    Groups(Vec<Code>, Vec<PartialCall<Code>>),
    /// Like `Rows`, but only the first rows in an order, up to the given number.
    First(Vec<bool>, Vec<(Code, Direction)>, usize),
    /// Like `First`, with the computed values of a projection that are no keys: one that fails in any row fails the statement.
    /// Known since `Feature::CheckedTopN`.
    CheckedFirst(Vec<bool>, Vec<(Code, Direction)>, usize, Vec<Code>),
}

#[derive(Encode, Decode)]
enum WireVector {
    Nulls,
    Words(Words),
    Texts(Texts),
    Values(Vec<u8>),
}

/// A program at the gateway.
pub struct ColumnProgram {
    pub bytes: Bytes,
    pub is_grouped: bool,
    /// The positions in [`conjuncts`] of the conditions that the gateway must check.
    pub residual: Vec<usize>,
    /// The work of the leaseholders, for EXPLAIN ANALYZE.
    pub summary: String,
    /// Columns of an output batch.
    width: usize,
}

/// The conditions of a scan's filter.
pub fn conjuncts(scan: &Scan) -> &[Expr] {
    match &scan.filter {
        Some(Expr::And(parts)) => parts,
        other => other.as_slice(),
    }
}

impl ColumnProgram {
    /// `None` if a needed column is of a type that is cheaper to send as it is stored, or a constant fails.
    pub fn new(scan: &Scan, layout: &ScanLayout, wanted: Wanted<'_>, env: &Env) -> Option<ColumnProgram> {
        let (mut compiler, mut sent) = (Compiler::extended(), wanted.needed.to_vec());
        let (mut conditions, mut residual) = (Vec::new(), Vec::new());
        for (place, condition) in conjuncts(scan).iter().enumerate() {
            if let Some(code) = compiler.code(condition) {
                conditions.push(code);
            } else {
                mark_slots(condition, &mut sent);
                residual.push(place);
            }
        }
        let demand = if residual.is_empty() { wanted.demand } else { Demand::Rows };
        let output = reduced_output(demand, &sent, wanted.version, &mut compiler);
        let output = output.unwrap_or_else(|| Output::Rows(sent.clone()));
        // Documents are parsed to be sent, which pays only if most rows are dropped before.
        let is_first = matches!(output, Output::First(..) | Output::CheckedFirst(..));
        let can_send = |ty: &Type| is_simple(ty) || is_first && matches!(ty.stored(), Type::Json | Type::Jsonb);
        let width = match &output {
            Output::Groups(keys, calls) => keys.len() + 2 * calls.len(),
            _ if wanted.types.iter().zip(&sent).any(|(ty, is_sent)| *is_sent && !can_send(ty)) => return None,
            _ => sent.len(),
        };
        let mut defaults = vec![quorate_types::Value::Null; layout.defaults.last().map_or(0, |(slot, _)| slot + 1)];
        layout.defaults.iter().for_each(|(slot, value)| defaults[*slot] = value.clone());
        let wire = Wire {
            mark: MARK,
            source: source_of(layout)?,
            defaults: encode_values(defaults),
            constants: constant_values(compiler.constants(), env)?,
            batch_rows: wanted.batch_rows,
            key_filters: smallest(wanted.key_filters),
            conditions,
            output,
        };
        let (bytes, is_grouped) = (codec::encode(&wire), matches!(wire.output, Output::Groups(..)));
        (bytes.len() <= MOST_BYTES).then(|| ColumnProgram {
            bytes: bytes.into(),
            is_grouped,
            residual,
            summary: wire.summary(),
            width,
        })
    }

    /// The batches in the output of a piece.
    pub fn batches(&self, mut output: &[u8]) -> Result<Vec<ColumnBatch>> {
        let mut batches = Vec::new();
        while !output.is_empty() {
            let batch = decode_batch(take_item(&mut output)?);
            batches.push(batch.filter(|batch| batch.columns.len() == self.width).ok_or_else(unreadable)?);
        }
        Ok(batches)
    }
}

impl Wire {
    fn summary(&self) -> String {
        let output = match &self.output {
            Output::Rows(_) => "projection",
            Output::Groups(_, calls) if calls.is_empty() => "distinct",
            Output::Groups(..) => "aggregate",
            Output::First(..) | Output::CheckedFirst(..) => "top N",
        };
        let filters = [(!self.key_filters.is_empty(), "join keys, "), (!self.conditions.is_empty(), "filter, ")];
        filters.iter().filter(|(is_there, _)| *is_there).map(|(_, name)| *name).chain([output]).collect()
    }
}

fn reduced_output<'p>(
    demand: Demand<'p>,
    sent: &[bool],
    version: &ClusterVersion,
    compiler: &mut Compiler<'p>,
) -> Option<Output> {
    compiler.attempt(|compiler| match demand {
        Demand::Rows => None,
        Demand::Groups(grouping) => compiler.grouping(grouping).map(|(keys, calls)| Output::Groups(keys, calls)),
        Demand::First(keys, limit, None) => {
            let keys = keys.iter().map(|key| Some((compiler.code(&key.expr)?, Direction::of(key))));
            Some(Output::First(sent.to_vec(), keys.collect::<Option<_>>()?, limit))
        }
        Demand::First(keys, limit, Some(projection)) => {
            let is_key = |at| keys.iter().any(|key| matches!(key.expr, Expr::Column { slot, .. } if slot == at));
            let may_fail = |expr: &Expr| !matches!(expr, Expr::Column { .. } | Expr::Literal { .. });
            let checked = projection.iter().enumerate().filter(|(at, expr)| may_fail(expr) && !is_key(*at));
            let checks: Vec<Code> = checked.map(|(_, expr)| compiler.code(expr)).collect::<Option<_>>()?;
            let keys = keys.iter().map(|key| Some((compiler.code_through(&key.expr, projection)?, Direction::of(key))));
            let (sent, keys) = (sent.to_vec(), keys.collect::<Option<_>>()?);
            match checks.is_empty() {
                true => Some(Output::First(sent, keys, limit)),
                false => version.has(Feature::CheckedTopN).then_some(Output::CheckedFirst(sent, keys, limit, checks)),
            }
        }
    })
}

/// As many filters as fit into a program. Small ones come first, since they tend to drop the most.
fn smallest(mut filters: Vec<(usize, KeyFilter)>) -> Vec<(u16, KeyFilter)> {
    filters.indirect_sort_by_key(|(_, filter)| filter.size());
    let mut bytes = 0;
    let fitting = filters.into_iter().take_while(|(_, filter)| {
        bytes += filter.size();
        bytes <= MOST_FILTER_BYTES
    });
    fitting.filter_map(|(slot, filter)| Some((u16::try_from(slot).ok()?, filter))).collect()
}

/// Appends a batch to an output, unless it has no rows.
pub(super) fn put_batch(batch: ColumnBatch, output: &mut Vec<u8>) {
    let column = |column: Vector| match column {
        Vector::Repeated(Value::Null, _) => WireVector::Nulls,
        Vector::Repeated(value, rows) => WireVector::Values(encode_values(vec![value; rows])),
        Vector::Words(words) => WireVector::Words(words),
        Vector::Texts(texts) => WireVector::Texts(texts),
        Vector::Values(values) => WireVector::Values(encode_values(values)),
    };
    if batch.count > 0 {
        let columns: Vec<WireVector> = batch.columns.into_iter().map(column).collect();
        put_item(&codec::encode(&(batch.count as u32, columns)), output);
    }
}

fn decode_batch(bytes: &[u8]) -> Option<ColumnBatch> {
    /// More rows than any piece has.
    const MOST_ROWS: u32 = 1 << 20;
    let (count, columns): (u32, Vec<WireVector>) = codec::decode(bytes, bytes.len()).ok()?;
    let count = (1..=MOST_ROWS).contains(&count).then_some(count as usize)?;
    let column = |column: WireVector| {
        let column = match column {
            WireVector::Nulls => Vector::nulls(count),
            WireVector::Words(words) => words.nulls.is_within(count).then_some(Vector::Words(words))?,
            WireVector::Texts(texts) => texts.is_valid().then_some(Vector::Texts(texts))?,
            WireVector::Values(bytes) => decode_values(&bytes)?.into_iter().collect(),
        };
        (column.count() == count).then_some(column)
    };
    Some(ColumnBatch { count, columns: columns.into_iter().map(column).collect::<Option<_>>()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_top_n_with_checks_waits_for_its_version() {
        let column = Expr::Column { slot: 0, ty: Type::Int4 };
        let projection = [column.clone(), Expr::IsNull { input: Box::new(column.clone()), negated: false }];
        let keys = [SortKey { expr: column, descending: false, nulls_first: false }];
        let output = |projection: &[Expr], reached| {
            let (demand, version) =
                (Demand::First(&keys, 3, Some(projection)), ClusterVersion::new(5, reached, reached));
            reduced_output(demand, &[true], &version, &mut Compiler::extended())
        };
        assert!(matches!(output(&projection, 5), Some(Output::CheckedFirst(..))));
        assert!(output(&projection, 4).is_none());
        assert!(matches!(output(&projection[..1], 4), Some(Output::First(..))));
    }
}
