//! Programs whose output is column batches, since `Feature::ColumnScans`.
//!
//! ```text
//!   program   `WireColumnProgram`, by the codec of all messages; it begins with a number that no `SlotSource` has
//!   output    one item (`wire.rs`) for each batch: the number of rows, and a `WireVector` for each column
//!   groups    the keys, then the counts and the values of each aggregate
//! ```

use super::wire::{
    SlotSource, constant_values, decode_values, encode_values, malformed_output_error, put_item, source_of, take_item,
};
use crate::column::vector::{NullMask, WordKind};
use crate::column::{ColumnBatch, ColumnVector, KeyFilter, SortDirection, TextColumn, WordColumn, mark_slots};
use crate::eval::Env;
use crate::keys::ScanLayout;
use bincode::de::{Decoder, read::Reader};
use bincode::enc::{Encoder, write::Writer};
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::codec;
use quorate_planner::plan::fragment::{
    FragmentCode, FragmentCompiler, FragmentGrouping, PartialAggregateCall, is_pushdown_type,
};
use quorate_planner::plan::{Expr, Scan, SortKey};
use quorate_sort::IndirectSort;
use quorate_storage::{ClusterVersion, Feature};
use quorate_types::error::Result;
use quorate_types::{Type, Value};

/// The first four bytes of a program.
pub(super) const PROGRAM_MAGIC: u32 = 2;
/// Bytes of a program, which is sent for each piece.
pub(super) const MAX_PROGRAM_BYTES: usize = 1 << 20;
/// The part of those bytes that key filters may take.
const MAX_FILTER_BYTES: usize = 512 << 10;

/// The use that the operator above a scan makes of its rows, as far as leaseholders can help with it.
#[derive(Clone, Copy)]
pub enum ColumnDemand<'p> {
    Rows,
    Groups(FragmentGrouping<'p>),
    /// Only the first rows in this order, up to the given number. The keys are over the results of a projection, if one is given.
    First(&'p [SortKey], usize, Option<&'p [Expr]>),
}

/// All that is known of the use of a scan's rows.
pub struct ScanOutputUsage<'p> {
    /// For each slot, its type and whether it is needed.
    pub types: &'p [Type],
    pub needed: &'p [bool],
    pub demand: ColumnDemand<'p>,
    pub key_filters: Vec<(usize, KeyFilter)>,
    pub batch_rows: usize,
    pub version: &'p ClusterVersion,
}

/// All that a leaseholder needs.
#[derive(Debug, Encode, Decode)]
pub(super) struct WireColumnProgram {
    pub mark: u32,
    pub source: SlotSource,
    /// For each slot, its value in rows that were written before the column was added.
    pub defaults: Vec<u8>,
    pub constants: Vec<u8>,
    pub batch_rows: usize,
    pub key_filters: Vec<(u16, KeyFilter)>,
    /// Filter conditions, which must all hold.
    pub conditions: Vec<FragmentCode>,
    pub output: PushdownOutputKind,
}

/// The form of a program's output. Variants are only appended.
#[derive(Debug, Encode, Decode)]
pub(super) enum PushdownOutputKind {
    /// For each slot, whether it is sent.
    Rows(Vec<bool>),
    Groups(Vec<FragmentCode>, Vec<PartialAggregateCall<FragmentCode>>),
    /// Like `Rows`, but only the first rows in an order, up to the given number.
    First(Vec<bool>, Vec<(FragmentCode, SortDirection)>, usize),
    /// Like `First`, with the computed values of a projection that are no keys: one that fails in any row fails the statement.
    /// Known since `Feature::CheckedTopN`.
    CheckedFirst(Vec<bool>, Vec<(FragmentCode, SortDirection)>, usize, Vec<FragmentCode>),
}

#[derive(Encode, Decode)]
enum WireVector {
    Nulls,
    Words(WordKind, WireWords, NullMask),
    Texts(TextColumn),
    Values(Vec<u8>),
}

/// Has the encoding of a `Vec<i64>`, but is copied in blocks, where the codec would check its limits for every word.
struct WireWords(Vec<i64>);

const WORDS_PER_BLOCK: usize = 128;

impl Encode for WireWords {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.0.len().encode(encoder)?;
        let mut block = [[0; 8]; WORDS_PER_BLOCK];
        for words in self.0.chunks(WORDS_PER_BLOCK) {
            block.iter_mut().zip(words).for_each(|(bytes, word)| *bytes = word.to_le_bytes());
            encoder.writer().write(block[..words.len()].as_flattened())?;
        }
        Ok(())
    }
}

impl<C> Decode<C> for WireWords {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<WireWords, DecodeError> {
        let count = usize::decode(decoder)?;
        decoder.claim_container_read::<i64>(count)?;
        let mut words = Vec::with_capacity(count);
        let mut block = [[0; 8]; WORDS_PER_BLOCK];
        while words.len() < count {
            let block = &mut block[..WORDS_PER_BLOCK.min(count - words.len())];
            decoder.reader().read(block.as_flattened_mut())?;
            words.extend(block.iter().map(|bytes| i64::from_le_bytes(*bytes)));
        }
        Ok(WireWords(words))
    }
}

bincode::impl_borrow_decode!(WireWords);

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
    pub fn new(scan: &Scan, layout: &ScanLayout, wanted: ScanOutputUsage<'_>, env: &Env) -> Option<ColumnProgram> {
        let (mut compiler, mut sent) = (FragmentCompiler::with_extended_ops(), wanted.needed.to_vec());
        let (mut conditions, mut residual) = (Vec::new(), Vec::new());
        for (place, condition) in conjuncts(scan).iter().enumerate() {
            if let Some(code) = compiler.compile_expr(condition) {
                conditions.push(code);
            } else {
                mark_slots(condition, &mut sent);
                residual.push(place);
            }
        }
        let demand = if residual.is_empty() { wanted.demand } else { ColumnDemand::Rows };
        let output = choose_output_kind(demand, &sent, wanted.version, &mut compiler);
        let output = output.unwrap_or_else(|| PushdownOutputKind::Rows(sent.clone()));
        // Documents are parsed to be sent, which pays only if most rows are dropped before.
        let is_first = matches!(output, PushdownOutputKind::First(..) | PushdownOutputKind::CheckedFirst(..));
        let can_send = |ty: &Type| is_pushdown_type(ty) || is_first && matches!(ty.stored(), Type::Json | Type::Jsonb);
        let width = match &output {
            PushdownOutputKind::Groups(keys, calls) => keys.len() + 2 * calls.len(),
            _ if wanted.types.iter().zip(&sent).any(|(ty, is_sent)| *is_sent && !can_send(ty)) => return None,
            _ => sent.len(),
        };
        let mut defaults = vec![quorate_types::Value::Null; layout.defaults.last().map_or(0, |(slot, _)| slot + 1)];
        layout.defaults.iter().for_each(|(slot, value)| defaults[*slot] = value.clone());
        let wire = WireColumnProgram {
            mark: PROGRAM_MAGIC,
            source: source_of(layout)?,
            defaults: encode_values(defaults),
            constants: constant_values(compiler.constants(), env)?,
            batch_rows: wanted.batch_rows,
            key_filters: smallest_fitting_filters(wanted.key_filters),
            conditions,
            output,
        };
        let (bytes, is_grouped) = (codec::encode(&wire), matches!(wire.output, PushdownOutputKind::Groups(..)));
        (bytes.len() <= MAX_PROGRAM_BYTES).then(|| ColumnProgram {
            bytes: bytes.into(),
            is_grouped,
            residual,
            summary: wire.summary(),
            width,
        })
    }

    /// The batches in the output of a piece.
    pub fn decode_batches(&self, output: &[u8]) -> Result<Vec<ColumnBatch>> {
        let has_width = |batches: &Vec<ColumnBatch>| batches.iter().all(|batch| batch.columns.len() == self.width);
        Some(decode_batches(output)?).filter(has_width).ok_or_else(malformed_output_error)
    }
}

pub(super) fn decode_batches(mut output: &[u8]) -> Result<Vec<ColumnBatch>> {
    let mut batches = Vec::new();
    while !output.is_empty() {
        batches.push(decode_batch(take_item(&mut output)?).ok_or_else(malformed_output_error)?);
    }
    Ok(batches)
}

impl WireColumnProgram {
    fn summary(&self) -> String {
        let output = match &self.output {
            PushdownOutputKind::Rows(_) => "projection",
            PushdownOutputKind::Groups(_, calls) if calls.is_empty() => "distinct",
            PushdownOutputKind::Groups(..) => "aggregate",
            PushdownOutputKind::First(..) | PushdownOutputKind::CheckedFirst(..) => "top N",
        };
        let filters = [(!self.key_filters.is_empty(), "join keys, "), (!self.conditions.is_empty(), "filter, ")];
        filters.iter().filter(|(is_there, _)| *is_there).map(|(_, name)| *name).chain([output]).collect()
    }
}

fn choose_output_kind<'p>(
    demand: ColumnDemand<'p>,
    sent: &[bool],
    version: &ClusterVersion,
    compiler: &mut FragmentCompiler<'p>,
) -> Option<PushdownOutputKind> {
    compiler.try_or_roll_back(|compiler| match demand {
        ColumnDemand::Rows => None,
        ColumnDemand::Groups(grouping) => {
            compiler.compile_grouping(grouping).map(|(keys, calls)| PushdownOutputKind::Groups(keys, calls))
        }
        ColumnDemand::First(keys, limit, None) => {
            let keys = keys.iter().map(|key| Some((compiler.compile_expr(&key.expr)?, SortDirection::of(key))));
            Some(PushdownOutputKind::First(sent.to_vec(), keys.collect::<Option<_>>()?, limit))
        }
        ColumnDemand::First(keys, limit, Some(projection)) => {
            let is_key = |at| keys.iter().any(|key| matches!(key.expr, Expr::Column { slot, .. } if slot == at));
            let may_fail = |expr: &Expr| !matches!(expr, Expr::Column { .. } | Expr::Literal { .. });
            let checked = projection.iter().enumerate().filter(|(at, expr)| may_fail(expr) && !is_key(*at));
            let checks: Vec<FragmentCode> =
                checked.map(|(_, expr)| compiler.compile_expr(expr)).collect::<Option<_>>()?;
            let keys = keys
                .iter()
                .map(|key| Some((compiler.compile_over_projection(&key.expr, projection)?, SortDirection::of(key))));
            let (sent, keys) = (sent.to_vec(), keys.collect::<Option<_>>()?);
            match checks.is_empty() {
                true => Some(PushdownOutputKind::First(sent, keys, limit)),
                false => version
                    .has(Feature::CheckedTopN)
                    .then_some(PushdownOutputKind::CheckedFirst(sent, keys, limit, checks)),
            }
        }
    })
}

/// As many filters as fit into a program. Small ones come first, since they tend to drop the most.
fn smallest_fitting_filters(mut filters: Vec<(usize, KeyFilter)>) -> Vec<(u16, KeyFilter)> {
    filters.indirect_sort_by_key(|(_, filter)| filter.size());
    let mut bytes = 0;
    let fitting = filters.into_iter().take_while(|(_, filter)| {
        bytes += filter.size();
        bytes <= MAX_FILTER_BYTES
    });
    fitting.filter_map(|(slot, filter)| Some((u16::try_from(slot).ok()?, filter))).collect()
}

/// Appends a batch to an output, unless it has no rows.
pub(super) fn put_batch(batch: ColumnBatch, output: &mut Vec<u8>) {
    let column = |column: ColumnVector| match column {
        ColumnVector::Repeated(Value::Null, _) => WireVector::Nulls,
        ColumnVector::Repeated(value, rows) => WireVector::Values(encode_values(vec![value; rows])),
        ColumnVector::Words(WordColumn { kind, words, nulls }) => WireVector::Words(kind, WireWords(words), nulls),
        ColumnVector::Texts(texts) => WireVector::Texts(texts),
        ColumnVector::Values(values) => WireVector::Values(encode_values(values)),
    };
    if batch.count > 0 {
        let columns: Vec<WireVector> = batch.columns.into_iter().map(column).collect();
        put_item(&codec::encode(&(batch.count as u32, columns)), output);
    }
}

fn decode_batch(bytes: &[u8]) -> Option<ColumnBatch> {
    /// More rows than any piece has.
    const MAX_DECODED_BATCH_ROWS: u32 = 1 << 20;
    let (count, columns): (u32, Vec<WireVector>) = codec::decode(bytes, bytes.len()).ok()?;
    let count = (1..=MAX_DECODED_BATCH_ROWS).contains(&count).then_some(count as usize)?;
    let column = |column: WireVector| {
        let column = match column {
            WireVector::Nulls => ColumnVector::nulls(count),
            WireVector::Words(kind, WireWords(words), nulls) => {
                nulls.is_within(count).then_some(ColumnVector::Words(WordColumn { kind, words, nulls }))?
            }
            WireVector::Texts(texts) => texts.is_valid().then_some(ColumnVector::Texts(texts))?,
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
    fn words_have_the_encoding_of_a_vector() {
        let words: Vec<i64> = (-150..150).map(|word| word << 40 | 7).collect();
        let bytes = codec::encode(&words);
        assert_eq!(codec::encode(&WireWords(words.clone())), bytes);
        assert_eq!(codec::decode::<WireWords>(&bytes, bytes.len()).unwrap().0, words);
        assert!(codec::decode::<WireWords>(&bytes[..bytes.len() - 1], bytes.len()).is_err());
        assert!(codec::decode::<WireWords>(&codec::encode(&u64::MAX), 8).is_err());
    }

    #[test]
    fn a_top_n_with_checks_waits_for_its_version() {
        let column = Expr::Column { slot: 0, ty: Type::Int4 };
        let projection = [column.clone(), Expr::IsNull { input: Box::new(column.clone()), negated: false }];
        let keys = [SortKey { expr: column, descending: false, nulls_first: false }];
        let output = |projection: &[Expr], reached| {
            let (demand, version) =
                (ColumnDemand::First(&keys, 3, Some(projection)), ClusterVersion::new(5, reached, reached));
            choose_output_kind(demand, &[true], &version, &mut FragmentCompiler::with_extended_ops())
        };
        assert!(matches!(output(&projection, 5), Some(PushdownOutputKind::CheckedFirst(..))));
        assert!(output(&projection, 4).is_none());
        assert!(matches!(output(&projection[..1], 4), Some(PushdownOutputKind::First(..))));
    }
}
