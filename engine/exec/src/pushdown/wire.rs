//! Programs whose output is pairs or rows, as bytes. Nodes of different releases exchange them, so the layout is fixed.
//!
//! ```text
//!   program   `PushdownProgram`, by the codec of all messages
//!   output    item*                                  item: length (4, little-endian), bytes
//!   pairs     two items each: key, value
//!   groups    one item each: the values of the key, then count and value of each aggregate
//!   values    a stored row whose only column is a record, so that each value names its type
//! ```

use crate::Row;
use crate::eval::Env;
use crate::keys::ScanLayout;
use bincode::{Decode, Encode};
use bytes::{Buf, Bytes};
use quorate_net::codec;
use quorate_planner::plan::fragment::{FragmentGrouping, PushdownFragment, TypeCode, type_code};
use quorate_planner::plan::{Expr, Scan};
use quorate_types::error::{Error, Result};
use quorate_types::row::{decode_row, encode_row};
use quorate_types::{Type, Value};

/// Bytes of a program, which is sent for each piece.
pub(super) const MAX_PROGRAM_BYTES: usize = 16 << 10;

/// All that a leaseholder needs; it does not read the catalog.
#[derive(Debug, Encode, Decode)]
pub(super) struct PushdownProgram {
    pub source: SlotSource,
    pub constants: Vec<u8>,
    pub fragment: PushdownFragment,
}

/// Where the slots of a row come from.
#[derive(Debug, Encode, Decode)]
pub(super) enum SlotSource {
    /// The value of a row: column id (ascending), slot, type.
    Row(Vec<(u32, usize, TypeCode)>),
    /// An index entry: how many parts are in its key, the others being in its value; of each, type, descending, slot.
    Entry(usize, Vec<(TypeCode, bool, Option<usize>)>),
}

/// The program for a scan; `None` if the gateway has to do the work.
pub fn build_pushdown_program(
    scan: &Scan,
    layout: &ScanLayout,
    grouping: Option<FragmentGrouping<'_>>,
    env: &Env,
) -> Option<Bytes> {
    // This format cannot carry the values of columns that a stored row lacks.
    let (fragment, constants) = PushdownFragment::of(scan, grouping).filter(|_| layout.defaults.is_empty())?;
    let (mut source, constants) = (source_of(layout)?, constant_values(&constants, env)?);
    if let SlotSource::Row(columns) = &mut source {
        columns.retain(|(id, ..)| quorate_txn::needs_column(&layout.used, *id));
    }
    let bytes = codec::encode(&PushdownProgram { source, constants, fragment });
    (bytes.len() <= MAX_PROGRAM_BYTES).then(|| bytes.into())
}

pub(super) fn source_of(layout: &ScanLayout) -> Option<SlotSource> {
    Some(if layout.is_primary {
        SlotSource::Row(layout.row_columns.iter().map(|(id, slot, ty)| (*id, *slot, type_code(ty))).collect())
    } else {
        let parts = layout.covering.as_ref()?.iter().map(|part| (type_code(&part.ty), part.descending, part.slot));
        SlotSource::Entry(layout.index.columns.len(), parts.collect())
    })
}

/// `None` if one fails: the error of a constant counts only if a row needs its value.
pub(super) fn constant_values(constants: &[&Expr], env: &Env) -> Option<Vec<u8>> {
    Some(encode_values(constants.iter().map(|constant| env.eval(constant, &[]).ok()).collect::<Option<_>>()?))
}

/// The pairs in the output of a filter.
pub fn decode_pairs(mut output: &[u8]) -> Result<Vec<(&[u8], &[u8])>> {
    let mut pairs = Vec::new();
    while !output.is_empty() {
        pairs.push((take_item(&mut output)?, take_item(&mut output)?));
    }
    Ok(pairs)
}

/// The groups in the output of `grouping`.
pub fn decode_groups(mut output: &[u8], (keys, calls): FragmentGrouping<'_>) -> Result<Vec<Row>> {
    let mut groups = Vec::new();
    while !output.is_empty() {
        let group = decode_values(take_item(&mut output)?);
        groups.push(
            group.filter(|group| group.len() == keys.len() + 2 * calls.len()).ok_or_else(malformed_output_error)?,
        );
    }
    Ok(groups)
}

pub(super) fn encode_values(values: Row) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_row([(0, &Value::Record(values.into()))], &mut bytes);
    bytes
}

pub(super) fn decode_values(bytes: &[u8]) -> Option<Row> {
    let mut row = [Value::Null];
    decode_row(bytes, &[(0, 0, Type::Record)], &mut row).ok()?;
    let [Value::Record(values)] = row else { return None };
    Some(values.to_vec())
}

pub(super) fn put_item(item: &[u8], output: &mut Vec<u8>) {
    output.extend_from_slice(&(item.len() as u32).to_le_bytes());
    output.extend_from_slice(item);
}

pub(super) fn take_item<'a>(output: &mut &'a [u8]) -> Result<&'a [u8]> {
    output
        .try_get_u32_le()
        .ok()
        .and_then(|length| output.split_off(..length as usize))
        .ok_or_else(malformed_output_error)
}

pub(super) fn malformed_output_error() -> Error {
    Error::internal("the answer of a leaseholder to a reduced scan cannot be read")
}
