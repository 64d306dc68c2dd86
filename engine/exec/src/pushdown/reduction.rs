//! A program at the leaseholder: decodes the columns that it reads, filters, and folds rows into groups.
//!
//! A row of a known group allocates nothing, unless a column that is read holds a string that does not fit into a [`Value`].

use super::super::aggregate::keep_best;
use super::super::keys::{KeyPart, decode_parts};
use super::super::operator::{Table, table};
use super::term::{Frame, Term, TermReader, type_of};
use super::wire::{MOST_PROGRAM_BYTES, Program, Source, decode_values, encode_values, put_item};
use quorate_net::codec;
use quorate_planner::plan::fragment::{Code, Fold, PartialCall};
use quorate_txn::reduce::{Reduce, Reduction};
use quorate_types::row::{TableKey, decode_row};
use quorate_types::{Numeric, Type, Value};
use std::collections::BTreeSet;

/// Output at which a piece takes no further page.
const FULL_BYTES: usize = 256 << 10;
/// Output at which a piece is declined; far below the limit of a message.
const MOST_BYTES: usize = 4 << 20;
/// Keys and aggregates of all groups of a piece. With more groups, sending them costs about as much as sending the rows.
const MOST_CELLS: usize = 32_768;

/// Runs the programs of SQL scans.
#[derive(Clone, Copy, Debug)]
pub struct RowReduce;

impl Reduce for RowReduce {
    fn begin(&self, program: &[u8]) -> Option<Box<dyn Reduction>> {
        let Program { source, constants, fragment } = codec::decode(program, MOST_PROGRAM_BYTES).ok()?;
        let mut reader = TermReader::new(decode_values(&constants)?);
        let filter = reader.optional(fragment.filter.as_deref())?;
        let output = match &fragment.grouping {
            Some((keys, calls)) => Output::Groups(Groups::new(keys, calls, &mut reader)?),
            None => Output::Pairs(Vec::new()),
        };
        let frame = Frame::new(reader.slots.last().map_or(0, |last| last + 1));
        Some(Box::new(RowReduction { decoder: Decoder::new(source, &reader.slots)?, frame, filter, output }))
    }
}

struct RowReduction {
    decoder: Decoder,
    frame: Frame,
    filter: Option<Term>,
    output: Output,
}

enum Output {
    Pairs(Vec<u8>),
    Groups(Groups),
}

impl Reduction for RowReduction {
    fn add(&mut self, key: &[u8], value: &[u8]) -> Option<()> {
        self.decoder.decode(key, value, &mut self.frame.row)?;
        if self.frame.passes(self.filter.as_ref())? {
            match &mut self.output {
                Output::Pairs(output) => [key, value].into_iter().for_each(|item| put_item(item, output)),
                Output::Groups(groups) => groups.add(&self.frame)?,
            }
        }
        Some(())
    }

    fn is_full(&self) -> bool {
        matches!(&self.output, Output::Pairs(output) if output.len() >= FULL_BYTES)
    }

    fn finish(self: Box<Self>) -> Option<Vec<u8>> {
        match self.output {
            Output::Pairs(output) => (output.len() <= MOST_BYTES).then_some(output),
            Output::Groups(groups) => groups.finish(),
        }
    }
}

/// A [`Source`], narrowed to the slots that are read.
enum Decoder {
    Row(Vec<(u32, usize, Type)>),
    Entry(usize, Vec<KeyPart>),
}

impl Decoder {
    fn new(source: Source, slots: &BTreeSet<usize>) -> Option<Decoder> {
        Some(match source {
            Source::Row(columns) => {
                let read = columns.into_iter().filter(|(_, slot, _)| slots.contains(slot));
                Decoder::Row(read.map(|(id, slot, ty)| Some((id, slot, type_of(ty)?))).collect::<Option<_>>()?)
            }
            Source::Entry(in_key, parts) => {
                let parts = parts.into_iter().map(|(ty, descending, slot)| {
                    Some(KeyPart { ty: type_of(ty)?, descending, slot: slot.filter(|slot| slots.contains(slot)) })
                });
                let mut parts: Vec<KeyPart> = parts.collect::<Option<_>>()?;
                parts.truncate(parts.iter().rposition(|part| part.slot.is_some()).map_or(0, |last| last + 1));
                Decoder::Entry(in_key, parts)
            }
        })
    }

    #[inline]
    fn decode(&self, key: &[u8], value: &[u8], row: &mut [Value]) -> Option<()> {
        match self {
            Decoder::Row(columns) => {
                // A stored row leaves out its NULLs.
                columns.iter().for_each(|(_, slot, _)| row[*slot] = Value::Null);
                decode_row(value, columns, row).ok()
            }
            Decoder::Entry(in_key, parts) => decode_parts(parts, *in_key, (TableKey::parse(key)?.2, value), row).ok(),
        }
    }
}

/// The groups of a piece, in the order in which they were met first.
struct Groups {
    keys: Vec<Term>,
    calls: Vec<PartialCall<Term>>,
    /// The key of the current row.
    key: Vec<Value>,
    places: Table<usize>,
    groups: Vec<(Vec<Value>, Vec<Partial>)>,
}

impl Groups {
    fn new(keys: &[Code], calls: &[PartialCall<Code>], reader: &mut TermReader) -> Option<Groups> {
        let keys: Vec<Term> = keys.iter().map(|key| reader.read(key)).collect::<Option<_>>()?;
        let calls = calls.iter().map(|PartialCall { fold, argument, filter }| {
            let (argument, filter) = (reader.optional(argument.as_deref())?, reader.optional(filter.as_deref())?);
            Some(PartialCall { fold: *fold, argument, filter })
        });
        let calls = calls.collect::<Option<_>>()?;
        Some(Groups { key: vec![Value::Null; keys.len()], keys, calls, places: table(), groups: Vec::new() })
    }

    fn add(&mut self, frame: &Frame) -> Option<()> {
        let place = if self.keys.is_empty() && !self.groups.is_empty() { 0 } else { self.place(frame)? };
        for (partial, call) in self.groups[place].1.iter_mut().zip(&self.calls) {
            if frame.passes(call.filter.as_ref())? {
                match &call.argument {
                    Some(argument) => partial.add(call.fold, &*frame.value(argument)?)?,
                    None => partial.count += 1,
                }
            }
        }
        Some(())
    }

    fn place(&mut self, frame: &Frame) -> Option<usize> {
        for (value, key) in self.key.iter_mut().zip(&self.keys) {
            *value = frame.value(key)?.into_owned();
        }
        if let Some(place) = self.places.get(&self.key) {
            return Some(*place);
        }
        let place = self.groups.len();
        self.places.insert(self.key.clone(), place);
        self.groups.push((self.key.clone(), vec![Partial::default(); self.calls.len()]));
        (place * (self.keys.len() + self.calls.len()) < MOST_CELLS).then_some(place)
    }

    fn finish(self) -> Option<Vec<u8>> {
        let mut output = Vec::new();
        for (mut values, partials) in self.groups {
            for (partial, call) in partials.into_iter().zip(&self.calls) {
                let integers = (call.fold == Fold::Sum).then(|| Value::Numeric(Numeric::new(partial.integers, 0)));
                values.extend([Value::Int8(partial.count), partial.value.or(integers).unwrap_or_default()]);
            }
            if output.len() + values.iter().map(Value::size).sum::<usize>() > MOST_BYTES {
                return None;
            }
            put_item(&encode_values(values), &mut output);
        }
        Some(output)
    }
}

/// One aggregate of one group.
#[derive(Clone, Default)]
struct Partial {
    count: i64,
    /// The sum of integers.
    integers: i128,
    /// The sum of numerics, the least or the greatest value.
    value: Option<Value>,
}

impl Partial {
    #[inline]
    fn add(&mut self, fold: Fold, value: &Value) -> Option<()> {
        match (fold, value, &mut self.value) {
            (_, Value::Null, _) => return Some(()),
            (Fold::Count, ..) => {}
            (Fold::Sum, Value::Numeric(number), Some(Value::Numeric(sum))) => *sum = sum.add(number).ok()?,
            (Fold::Sum, Value::Numeric(_), first) => *first = Some(value.clone()),
            (Fold::Sum, ..) => self.integers += i128::from(value.as_i64()?),
            (Fold::Min | Fold::Max, _, best) => keep_best(best, value, fold == Fold::Min),
        }
        self.count += 1;
        Some(())
    }
}
