//! The descriptor of a sequence.

use super::codec::tagged;
use super::{ColumnId, SchemaId, SequenceId, TableId};
use quorate_types::Type;

/// A sequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sequence {
    pub id: SequenceId,
    /// The schema that contains the sequence.
    pub schema: SchemaId,
    pub name: String,
    /// The type, bounds and step.
    pub options: SequenceOptions,
    /// The column that owns it: dropped with it.
    pub owned_by: Option<(TableId, ColumnId)>,
    /// The id of its counter, once ALTER SEQUENCE or TRUNCATE has replaced the first one.
    pub renewed: Option<SequenceId>,
}

tagged! { struct Sequence { 1 id, 2 schema, 3 name, 4 options, 5 owned_by, 6 renewed } }

impl Sequence {
    /// The id under which its state is stored and nodes hold its values.
    pub fn counter_id(&self) -> SequenceId {
        self.renewed.unwrap_or(self.id)
    }
}

/// How a sequence counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SequenceOptions {
    /// smallint, integer or bigint.
    pub ty: Type,
    /// The first value.
    pub start: i64,
    /// The step; never 0.
    pub increment: i64,
    /// The smallest value.
    pub min: i64,
    /// The largest value.
    pub max: i64,
    /// Values that a session takes at once.
    pub cache: i64,
    /// Starts over at the end.
    pub cycle: bool,
}

tagged! { struct SequenceOptions { 1 ty, 2 start, 3 increment, 4 min, 5 max, 6 cache, 7 cycle } }

impl SequenceOptions {
    /// The options of `CREATE SEQUENCE s AS ty`.
    pub fn ascending(ty: Type) -> SequenceOptions {
        let max = match ty {
            Type::Int2 => i64::from(i16::MAX),
            Type::Int4 => i64::from(i32::MAX),
            _ => i64::MAX,
        };
        SequenceOptions { ty, start: 1, increment: 1, min: 1, max, cache: 1, cycle: false }
    }
}
