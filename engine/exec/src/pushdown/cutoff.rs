//! `DistanceCutoff`: drops the rows that are too far from a vector to be among the nearest, before they are copied into a batch.

use quorate_function::extension::vector::QueryVector;
use quorate_types::row::{FieldLocation, locate_fields};

/// The distance that a row must not exceed.
pub(super) struct DistanceCutoff {
    /// The id of the column with the vectors.
    column: u32,
    query: QueryVector,
    /// That of the last of the nearest rows so far; `None` until there are enough.
    pub(super) distance: Option<f64>,
}

impl DistanceCutoff {
    pub(super) fn new(column: u32, query: QueryVector) -> DistanceCutoff {
        DistanceCutoff { column, query, distance: None }
    }

    /// A row without a distance is left to the batch, where it is NULL, has a default, or fails.
    #[inline]
    pub(super) fn excludes(&self, row: &[u8]) -> bool {
        self.distance.is_some_and(|most| self.distance_of(row).is_some_and(|own| own > most))
    }

    fn distance_of(&self, row: &[u8]) -> Option<f64> {
        let mut fields = [FieldLocation::ABSENT];
        locate_fields(row, 0, &[self.column], &mut fields)?;
        self.query.distance(fields[0].bytes(row)?)
    }
}
