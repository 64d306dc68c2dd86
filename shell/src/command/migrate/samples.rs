//! Tries rows of the source on the trial's database, through the code of a subscription's first copy, and reads them back.
//!
//! A table gives its first rows, and all that have an unusual value (`columns`). It gives every row if the target would
//! compute a column or choose a partition by the rules of a language. Rows go in batches that are rolled back.
//!
//! Each batch is checked on its own. So two keys that are distinct at the source but equal at the target are missed if
//! they are in different batches. The report still lists their column, because its case mapping differs.

use super::super::CommandContext;
use super::super::units::pluralize;
use super::columns::{self, Column};
use super::differences::{ColumnDifferences, DifferenceCause};
use super::progress::ProgressDisplay;
use super::report::{MigrationReport, ReportLevel};
use super::source::{SourceDatabase, SourceSession};
use super::sql::{COLLATED_PARTITION_CONDITION, RelationName, quote_identifier};
use super::stop::MigrationStop;
use super::trial::TrialRun;
use crate::client::{self, ErrorKind, Notice, ResultReceiver, Row, SqlError, run_trial_copy};
use crate::repl::literal;
use quorate::Rehearsal;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher};
use std::io;

const SAMPLE_ROWS: usize = 100;
const BATCH_BYTES: usize = 1 << 20;
/// The OIDs of the operators that order `text` and `char`, in the stored tree of a check.
const TEXT_ORDERING_OPS_PATTERN: &str = "':opno (66[4-7]|105[89]|106[01]) '";

/// Reports the tables whose rows would stop the copy, and adds the columns that come back with other values.
pub(super) async fn check(
    context: &CommandContext,
    source: &mut SourceDatabase,
    trial: &mut TrialRun,
    tables: &BTreeSet<RelationName>,
    differences: &mut ColumnDifferences,
    report: &mut MigrationReport,
) -> Result<(), MigrationStop> {
    let condition = format!(
        "(c.oid IN (SELECT conrelid FROM pg_constraint WHERE conbin::text ~ {TEXT_ORDERING_OPS_PATTERN}) OR c.oid IN (\
         SELECT relid FROM pg_class c, pg_partition_tree(c.oid) WHERE {COLLATED_PARTITION_CONDITION}))"
    );
    let by_language: BTreeSet<RelationName> = source.session.query_relation_names(&condition).await?;
    let (mut rehearsal, mut reader) = (trial.trial_copy_session().await?, source.connect().await?);
    let mut progress = ProgressDisplay::new(context, "rows");
    let all = columns::read(&mut source.session).await?;
    for (done, (table, columns)) in all.iter().filter(|(table, _)| tables.contains(table)).enumerate() {
        let [oid] = trial.scratch.row(&format!("SELECT {}::regclass::oid", literal(&table.to_quoted_sql()))).await?;
        let mut batch = SampleBatch::new(table, oid.parse().unwrap_or_default(), columns);
        let mut show = |rows: u64| {
            let text = format!("{done} of {} tables; {table}, {}", tables.len(), pluralize(rows, "row"));
            progress.show(done as u64, tables.len() as u64, &text);
        };
        show(0);
        let is_whole = by_language.contains(table) || columns.iter().any(|column| column.is_generated);
        for clause in sample_query_suffixes(columns, is_whole) {
            if let Some((remedy, message)) = batch.try_rows(&mut reader, &mut rehearsal, &clause, &mut show).await? {
                let text = format!("rows of these tables would stop the copy; {remedy}");
                report.add(ReportLevel::Blocker, text, [format!("{table}: {message}")]);
                // Only the end of its session stops the source's COPY.
                reader = source.connect().await?;
                break;
            }
        }
        batch.differing.iter().for_each(|name| differences.add(DifferenceCause::Values, table.column_label(name), ""));
    }
    Ok(())
}

/// The ends of the queries for a table's rows.
fn sample_query_suffixes(columns: &[Column], is_whole: bool) -> Vec<String> {
    let unusual: Vec<String> = columns.iter().flat_map(Column::edge_case_conditions).collect();
    match () {
        () if columns.iter().all(|column| column.is_generated) => Vec::new(),
        () if is_whole => vec![String::new()],
        () if unusual.is_empty() => vec![format!("LIMIT {SAMPLE_ROWS}")],
        () => vec![format!("LIMIT {SAMPLE_ROWS}"), format!("WHERE {}", unusual.join(" OR "))],
    }
}

/// Rows of one table on their way to the trial.
struct SampleBatch<'t> {
    oid: u32,
    /// The stored columns, then the generated ones.
    columns: Vec<&'t Column>,
    stored: usize,
    /// The query for all of `columns`, which both sides run.
    select: String,
    rows: Vec<u8>,
    expected: ColumnHashSums,
    /// The columns that have come back with other values.
    differing: BTreeSet<&'t str>,
}

impl<'t> SampleBatch<'t> {
    fn new(table: &RelationName, oid: u32, columns: &'t [Column]) -> SampleBatch<'t> {
        let (generated, mut columns): (Vec<&Column>, Vec<&Column>) = columns.iter().partition(|it| it.is_generated);
        let stored = columns.len();
        columns.extend(generated);
        let (select, expected) = (
            format!("SELECT {} FROM ONLY {}", column_list_sql(&columns), table.to_quoted_sql()),
            ColumnHashSums::new(columns.len()),
        );
        SampleBatch { oid, columns, stored, select, rows: Vec::new(), expected, differing: BTreeSet::new() }
    }

    /// Returns a remedy and a message if the rows would stop a copy.
    async fn try_rows(
        &mut self,
        source: &mut SourceSession,
        rehearsal: &mut Rehearsal,
        clause: &str,
        show: &mut impl FnMut(u64),
    ) -> Result<Option<(&'static str, String)>, MigrationStop> {
        source.copy_out(&format!("COPY ({} {clause}) TO STDOUT", self.select)).await?;
        for count in 0.. {
            let line = match source.next_copy_line().await {
                // The source cannot write a value in UTF-8.
                Err(error) if error.sqlstate.starts_with("22") => {
                    return Ok(Some(remedy_and_message(&error.sqlstate, &error.message)));
                }
                line => line?,
            };
            line.iter().for_each(|line| self.push(line));
            if self.rows.len() >= BATCH_BYTES || line.is_none() && !self.rows.is_empty() {
                match self.flush(rehearsal).await {
                    Err(error) if error.kind != ErrorKind::Statement => return Err(error.into()),
                    Err(error) => {
                        return Ok(Some(remedy_and_message(&error.sqlstate.unwrap_or_default(), &error.message)));
                    }
                    Ok(()) => show(count),
                }
            }
            if line.is_none() {
                break;
            }
        }
        Ok(None)
    }

    fn push(&mut self, line: &[u8]) {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let mut tabs = line.iter().enumerate().filter(|(_, byte)| **byte == b'\t');
        self.rows.extend_from_slice(&line[..tabs.nth(self.stored - 1).map_or(line.len(), |(at, _)| at)]);
        self.rows.push(b'\n');
        self.expected.add(line);
    }

    async fn flush(&mut self, rehearsal: &mut Rehearsal) -> Result<(), SqlError> {
        let (rows, mut found) = (std::mem::take(&mut self.rows), ColumnHashSums::new(self.columns.len()));
        let expected = std::mem::replace(&mut self.expected, ColumnHashSums::new(self.columns.len()));
        let query = format!("SET LOCAL TimeZone = 'UTC'; COPY ({}) TO STDOUT", self.select);
        run_trial_copy(
            rehearsal,
            (self.oid, &column_list_sql(&self.columns[..self.stored])),
            &rows,
            &query,
            &mut found,
        )
        .await?;
        let sums = self.columns.iter().copied().zip(expected.0.iter().zip(&found.0));
        let differing = sums.filter(|(column, (expected, found))| expected != found && !column.has_vectors);
        self.differing.extend(differing.map(|(column, _)| column.name.as_str()));
        Ok(())
    }
}

fn column_list_sql(columns: &[&Column]) -> String {
    Vec::from_iter(columns.iter().map(|column| quote_identifier(&column.name))).join(", ")
}

/// The remedy for an error, and its message without the value that it may quote.
fn remedy_and_message(sqlstate: &str, message: &str) -> (&'static str, String) {
    let remedy = match sqlstate {
        "42883" | "42P01" | "42704" => "give the routines that they call a SET search_path at the source",
        "23514" if message.ends_with("partition constraint") => {
            "they belong in other partitions here, so move this database with pg_dump --load-via-partition-root"
        }
        _ => "change them or their constraints at the source",
    };
    (remedy, message.split(": \"").next().unwrap_or(message).to_owned())
}

/// For each column, the sum of the hashes of its values in the text of COPY.
struct ColumnHashSums(Vec<u64>);

impl ColumnHashSums {
    fn new(columns: usize) -> ColumnHashSums {
        ColumnHashSums(vec![0; columns])
    }

    fn add(&mut self, line: &[u8]) {
        for (sum, value) in self.0.iter_mut().zip(line.split(|byte| *byte == b'\t')) {
            let mut hasher = DefaultHasher::new();
            hasher.write(value);
            *sum = sum.wrapping_add(hasher.finish());
        }
    }
}

impl ResultReceiver for ColumnHashSums {
    fn columns(&mut self, _: Vec<client::Column>) -> io::Result<()> {
        Ok(())
    }

    fn row(&mut self, _: Row) -> io::Result<()> {
        Ok(())
    }

    fn complete(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn copy_out(&mut self, data: &[u8]) -> io::Result<()> {
        let lines = data.split_inclusive(|byte| *byte == b'\n');
        lines.for_each(|line| self.add(line.strip_suffix(b"\n").unwrap_or(line)));
        Ok(())
    }

    fn notice(&mut self, _: Notice) -> io::Result<()> {
        Ok(())
    }
}
