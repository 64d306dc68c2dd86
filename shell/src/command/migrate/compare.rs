//! Compares tables by their number of rows and a checksum. Each side computes its own, so no row travels.

use super::super::Context;
use super::super::units::counted;
use super::progress::Progress;
use super::source::Session;
use super::sql::{self, Name, identifier, number};
use super::stop::Stop;
use super::target::Target;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Compared {
    /// The rows of the source.
    pub(super) rows: u64,
    /// A line for each table that differs.
    pub(super) differences: Vec<String>,
}

/// Compares the source at the snapshot of its session with the target as of the ID `at`.
pub(super) async fn tables(
    context: &Context,
    source: &mut Session,
    target: &mut Target,
    at: u64,
    tables: &BTreeSet<Name>,
) -> Result<Compared, Stop> {
    let mut columns: BTreeMap<Name, Vec<String>> = BTreeMap::new();
    let vectors: BTreeSet<[String; 3]> = source.rows(&sql::vector_columns()).await?.into_iter().collect();
    for found in source.rows(&sql::columns()).await? {
        let is_vector = vectors.contains(&found);
        let [schema, name, column] = found;
        let value = if is_vector { without_negative_zeros(&column) } else { identifier(&column) };
        columns.entry(Name::new(schema, name)).or_default().push(value);
    }
    let (mut compared, mut progress) = (Compared::default(), Progress::new(context, "compare"));
    for (done, table) in tables.iter().enumerate() {
        progress.show(done as u64, tables.len() as u64, &format!("{done} of {} tables; {table}", tables.len()));
        let sql = summary(table, columns.get(table).map_or(&[], Vec::as_slice));
        let past = format!("{sql} AS OF SYSTEM TIME {at}");
        let (expected, found) = tokio::join!(source.row(&sql), target.row(&past));
        let [rows, checksum] = expected?;
        let expected = counted(number(&rows), "row");
        compared.rows += number(&rows);
        compared.differences.extend(match found {
            Ok([count, _]) if count != rows => {
                Some(format!("{table}: {expected} at the source, {} at the target", counted(number(&count), "row")))
            }
            Ok([_, sum]) => (sum != checksum).then(|| format!("{table}: {expected} on both sides, with other values")),
            // A table or a column is missing.
            Err(error) if matches!(error.sqlstate.as_deref(), Some("42P01" | "42703")) => {
                Some(format!("{table}: at the target, {}", error.message))
            }
            Err(error) => return Err(error.into()),
        });
    }
    Ok(compared)
}

/// The text of a column of vectors with 0 for each -0, as the target stores it. Rounding to a `halfvec` makes many.
fn without_negative_zeros(column: &str) -> String {
    format!("replace(replace({}::text, '-0,', '0,'), '-0]', '0]')", identifier(column))
}

/// The query for the count and the checksum. The sum of the rows' hashes does not depend on their order, and unlike
/// XOR it tells two equal rows from none.
fn summary(table: &Name, columns: &[String]) -> String {
    let hash = format!("encode(sha256(convert_to(ROW({})::text, 'UTF8')), 'hex')", columns.join(", "));
    format!("SELECT count(*), sum(('x' || substr({hash}, 1, 15))::bit(60)::int8) FROM ONLY {}", table.sql())
}
