//! Compares tables by their number of rows and a checksum. Each side computes its own, so no row travels.

use super::super::CommandContext;
use super::super::units::pluralize;
use super::columns::{self, Column};
use super::differences::{ColumnDifferences, DifferenceCause};
use super::progress::ProgressDisplay;
use super::source::SourceSession;
use super::sql::{RelationName, parse_count, quote_identifier};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct TableComparison {
    /// The rows of the source.
    pub(super) rows: u64,
    /// A line for each table that differs.
    pub(super) differences: Vec<String>,
}

/// Compares the source at the snapshot of its session with the target as of the ID `at`, except for the columns whose
/// values are agreed to differ.
pub(super) async fn compare_tables(
    context: &CommandContext,
    source: &mut SourceSession,
    target: &mut TargetDatabase,
    at: u64,
    tables: &BTreeSet<RelationName>,
    agreed: &ColumnDifferences,
) -> Result<TableComparison, MigrationStop> {
    let columns = columns::read(source).await?;
    let (mut compared, mut progress) = (TableComparison::default(), ProgressDisplay::new(context, "compare"));
    for (done, table) in tables.iter().enumerate() {
        progress.show(done as u64, tables.len() as u64, &format!("{done} of {} tables; {table}", tables.len()));
        let is_compared =
            |column: &&Column| !agreed.is_accepted(DifferenceCause::Values, &table.column_label(&column.name));
        let values = Vec::from_iter(columns.get(table).into_iter().flatten().filter(is_compared).map(value));
        let sql = format!("SELECT count(*), {} FROM ONLY {}", checksum_sql(&values.join(", ")), table.to_quoted_sql());
        let past = format!("{sql} AS OF SYSTEM TIME {at}");
        let (expected, found) = tokio::join!(source.row(&sql), target.row(&past));
        let [rows, checksum] = expected?;
        let expected = pluralize(parse_count(&rows), "row");
        compared.rows += parse_count(&rows);
        compared.differences.extend(match found {
            Ok([count, _]) if count != rows => Some(format!(
                "{table}: {expected} at the source, {} at the target",
                pluralize(parse_count(&count), "row")
            )),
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

/// Compares each column whose values may come out otherwise at the target, while neither side changes.
pub(super) async fn compare_risky_columns(
    context: &CommandContext,
    source: &mut SourceSession,
    target: &mut TargetDatabase,
    tables: &BTreeSet<RelationName>,
    differences: &mut ColumnDifferences,
) -> Result<(), MigrationStop> {
    let (all, mut progress) = (columns::read(source).await?, ProgressDisplay::new(context, "compare"));
    for (done, table) in tables.iter().enumerate() {
        let is_open = |it: &&Column| {
            it.may_differ_at_target()
                && !differences.is_accepted(DifferenceCause::Values, &table.column_label(&it.name))
        };
        let columns = Vec::from_iter(all.get(table).into_iter().flatten().filter(is_open));
        if columns.is_empty() {
            continue;
        }
        progress.show(done as u64, tables.len() as u64, &format!("{done} of {} tables; {table}", tables.len()));
        let sums = Vec::from_iter(columns.iter().map(|column| checksum_sql(&value(column)))).join(", ");
        let sql = format!(
            "SELECT unnest(sums) FROM (SELECT ARRAY[count(*), {sums}] FROM ONLY {}) t (sums)",
            table.to_quoted_sql()
        );
        let (expected, found) = tokio::join!(source.query_rows::<1>(&sql), target.query_rows::<1>(&sql));
        let (expected, found) = (expected?, found?);
        // Missing rows are no matter of columns, and the comparison of all tables names them.
        if expected.first() == found.first() {
            let pairs = columns.iter().zip(expected.iter().zip(&found).skip(1));
            for (column, _) in pairs.filter(|(_, (expected, found))| expected != found) {
                differences.add(DifferenceCause::Values, table.column_label(&column.name), "");
            }
        }
    }
    Ok(())
}

/// The value of a column; for vectors, its text with 0 for each -0, as the target stores it. Rounding to a `halfvec` makes many.
fn value(column: &Column) -> String {
    let name = quote_identifier(&column.name);
    if column.has_vectors { format!("replace(replace({name}::text, '-0,', '0,'), '-0]', '0]')") } else { name }
}

/// The checksum of a list of values over all rows. The sum of the rows' hashes does not depend on their order, and unlike
/// XOR it tells two equal rows from none.
fn checksum_sql(values: &str) -> String {
    let hash = format!("encode(sha256(convert_to(ROW({values})::text, 'UTF8')), 'hex')");
    format!("sum(('x' || substr({hash}, 1, 15))::bit(60)::int8)")
}
