//! `pg_timezone_names` and `pg_timezone_abbrevs`.

use super::{SystemRows, text};
use quorate_types::{Interval, Value, Zone};

/// Fills one of the two tables.
pub fn fill(rows: &mut SystemRows<'_>) {
    let offset = |seconds: i32| Value::Interval(Interval::new(0, 0, i64::from(seconds) * 1_000_000));
    if rows.name() == "pg_timezone_abbrevs" {
        for (name, seconds, is_dst) in Zone::abbreviations() {
            rows.push([("abbrev", text(name)), ("utc_offset", offset(seconds)), ("is_dst", Value::Bool(is_dst))]);
        }
        return;
    }
    let now = rows.env.types.now;
    for zone in Zone::all() {
        rows.push([
            ("name", text(zone.name())),
            ("abbrev", text(zone.abbreviation_at(now))),
            ("utc_offset", offset(zone.offset_at(now))),
            ("is_dst", Value::Bool(zone.is_dst_at(now))),
        ]);
    }
}
