//! Converts between the wall time of the runtime and the timestamps of SQL.

/// Microseconds between 1970-01-01 and 2000-01-01.
const PG_EPOCH_OFFSET_MICROS: i64 = 946_684_800_000_000;

/// Converts microseconds since 2000 to microseconds since 1970. Times before 1970 become 0.
pub fn pg_to_wall(time: i64) -> u64 {
    u64::try_from(time.saturating_add(PG_EPOCH_OFFSET_MICROS)).unwrap_or(0)
}

/// Wall time in microseconds since 1970 as microseconds since 2000.
pub fn wall_to_pg(wall: u64) -> i64 {
    i64::try_from(wall).unwrap_or(i64::MAX).saturating_sub(PG_EPOCH_OFFSET_MICROS)
}
