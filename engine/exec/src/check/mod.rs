//! CHECK TABLE: the rows of a table against its indexes and constraints, all at the ID of one transaction.
//!
//! ```text
//!   rows ──► decodable, under the right key, NOT NULL, CHECK, domains, generated columns, partition bound, keys
//!        └─► a sum of the hashes of each index's entries  ═?═  the same sum over the stored entries        (index.rs, cells.rs)
//! ```
//! Invariant: damage is a finding, never an error; nothing is written.
//! Invariant: the expressions of a table are evaluated as its owner.

mod cells;
mod index;

use crate::Row;
use crate::cluster::{CheckFinding, CheckVerdict};
use crate::ddl;
use crate::dml::{ExclusionConstraint, check_children, routes_to_partition};
use crate::eval::Context;
use crate::layout::TableLayout;
use index::EntryChecksum;
use quorate_planner::binder::{bind_indexes, bind_row_rules, partitioned_ancestors};
use quorate_planner::catalog::{CatalogView, Table};
use quorate_planner::plan::partition::PartitionedTable;
use quorate_planner::plan::{BoundIndex, Expr, ForeignKeyLink, TableCheck};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_txn::Scan;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Findings of one kind that are listed for an object; the rest is counted.
const MAX_LISTED_FINDINGS: u64 = 10;

/// The check of one table.
struct TableChecker {
    catalog: Arc<CatalogView>,
    object: String,
    layout: TableLayout,
    bound: Vec<BoundIndex>,
    checks: Vec<TableCheck>,
    generated: Vec<(usize, Expr)>,
    links: Vec<ForeignKeyLink>,
    above: Vec<PartitionedTable>,
    findings: Vec<CheckFinding>,
    /// The number of failures by subject.
    counts: BTreeMap<String, u64>,
}

/// Checks a table that stores rows. The result has at least one finding.
#[crate::boxed]
pub async fn check_table(context: &mut Context<'_>, table: &Table) -> Result<Vec<CheckFinding>> {
    let catalog = context.env.facts.catalog.clone();
    let context = &mut *crate::eval::as_table_owner(context, &catalog, table)?;
    TableChecker::new(&catalog, table)?.run(context).await
}

/// A table as findings name it, with its database and schema.
pub fn full_name(catalog: &CatalogView, table: &Table) -> String {
    let database = catalog.schema(table.schema).and_then(|schema| catalog.database(schema.database));
    let schema = catalog.schema_name(table.schema).unwrap_or_default();
    format!("{}.{schema}.{}", database.map_or("", |it| it.name.as_str()), table.name)
}

impl TableChecker {
    fn new(catalog: &Arc<CatalogView>, table: &Table) -> Result<TableChecker> {
        let mut table = table.clone();
        table.indexes.retain(|index| index.ready);
        let table = Arc::new(table);
        let (checks, generated) = bind_row_rules(catalog, &table)?;
        let keys = table.foreign_keys.iter().filter(|key| key.validated);
        Ok(TableChecker {
            catalog: catalog.clone(),
            object: full_name(catalog, &table),
            bound: bind_indexes(catalog, &table)?,
            checks,
            generated,
            above: partitioned_ancestors(catalog, &table)?,
            links: keys.map(|key| ForeignKeyLink::of_child(catalog, &table, key)).collect::<Result<_>>()?,
            layout: TableLayout::new(table),
            findings: Vec::new(),
            counts: BTreeMap::new(),
        })
    }

    async fn run(mut self, context: &mut Context<'_>) -> Result<Vec<CheckFinding>> {
        let (mut sums, mut count) = (vec![EntryChecksum::default(); self.layout.secondary.len()], 0);
        let mut rest = Some(Span::prefix(&self.layout.primary.prefix));
        while let Some(span) = rest {
            let page = context.txn.scan(Scan::all(span)).await?;
            rest = page.resume;
            count += page.pairs.len();
            context.env.facts.job.read(page.pairs.len());
            let mut rows = Vec::with_capacity(page.pairs.len());
            for (key, value) in &page.pairs {
                let Some(row) = self.read_row_with_computed(context, key, value).await? else { continue };
                self.check_row(context, key, &row).await?;
                for (place, sum) in sums.iter_mut().enumerate() {
                    interrupt::spend(self.layout.secondary[place].interrupt_steps(&row))?;
                    index::for_each_expected_entry(&self.layout, place, &row, &mut |key, value| sum.add(key, value))?;
                }
                rows.push(row);
            }
            self.check_parents(context, &rows).await?;
            self.check_exclusions(context, &rows).await?;
        }
        for (place, sum) in sums.into_iter().enumerate() {
            match self.layout.secondary[place].space {
                Some(_) => Box::pin(self.check_cells(context, place, sum)).await?,
                None => self.check_index(context, place, sum).await?,
            }
        }
        Ok(self.report(count))
    }

    /// A row with the values that its indexes compute; `None`, and a finding, if it cannot be read.
    async fn read_row_with_computed(
        &mut self,
        context: &mut Context<'_>,
        key: &[u8],
        value: &[u8],
    ) -> Result<Option<Row>> {
        match self.decode_row(context, value).await {
            Ok(row) => Ok(Some(row)),
            Err(error) => {
                let reason = error_as_finding(error)?;
                self.record_failure("rows", key, &format!("cannot be read: {reason}"));
                Ok(None)
            }
        }
    }

    async fn decode_row(&mut self, context: &mut Context<'_>, value: &[u8]) -> Result<Row> {
        interrupt::spend_and_yield(8).await?;
        let mut rows = [self.layout.decode(value)?];
        ddl::recompute_index_values(context.env, &self.layout, &self.bound, &mut rows).await?;
        let [row] = rows;
        Ok(row)
    }

    async fn check_row(&mut self, context: &mut Context<'_>, key: &[u8], row: &Row) -> Result<()> {
        let (table, mut failures) = (self.layout.table.clone(), Vec::new());
        if self.layout.primary.row_key(row) != key {
            failures.push(("rows".to_owned(), "is stored under the key of other values".to_owned()));
        }
        let stored = table.columns.iter().zip(row).filter(|(column, _)| !column.is_virtual);
        for (column, _) in stored.filter(|(column, value)| !column.nullable && value.is_null()) {
            failures.push((format!("column {}", column.name), "is NULL there".to_owned()));
        }
        if !routes_to_partition(context.env, table.id, &self.above, row)
            .or_else(|error| error_as_finding(error).map(|_| false))?
        {
            failures.push(("partition bound".to_owned(), "lies outside of it".to_owned()));
        }
        for check in &self.checks {
            let failure = match value_of(context, &check.condition, row).await? {
                Ok(value) if value.as_bool() != Some(false) => continue,
                Ok(_) => "violates it".to_owned(),
                Err(reason) => reason,
            };
            failures.push((format!("constraint {}", check.name), failure));
        }
        for (place, expr) in &self.generated {
            let failure = match value_of(context, expr, row).await? {
                Ok(value) if value == row[*place] || value.is_null() && row[*place].is_null() => continue,
                Ok(_) => "differs from the generated value".to_owned(),
                Err(reason) => reason,
            };
            failures.push((format!("column {}", table.columns[*place].name), failure));
        }
        // The entries of these unique keys differ even if their values are equal.
        for (index, layout) in table.indexes.iter().zip(&self.layout.secondary) {
            let Some(unique) = layout.unique_key(row).filter(|unique| unique.is_prefix) else { continue };
            if context.txn.scan(Scan { limit: Some(2), ..Scan::all(Span::prefix(&unique.key)) }).await?.pairs.len() > 1
            {
                failures.push((format!("index {}", index.name), "shares its unique key with another row".to_owned()));
            }
        }
        failures.into_iter().for_each(|(subject, failure)| self.record_failure(&subject, key, &failure));
        Ok(())
    }

    /// Looks up the parents of many rows at once, and bisects to find the rows that have none.
    async fn check_parents(&mut self, context: &mut Context<'_>, rows: &[Row]) -> Result<()> {
        for link in self.links.clone() {
            let (subject, mut waiting) = (format!("constraint {}", link.key.name), vec![rows]);
            while let Some(rows) = waiting.pop() {
                match (check_children(context, &link, rows).await, rows) {
                    (Ok(()), _) => {}
                    (Err(error), _) if !error.is(SqlState::FOREIGN_KEY_VIOLATION) => return Err(error),
                    (Err(_), [row]) => {
                        let (key, parent) = (self.layout.primary.row_key(row), &link.parent.name);
                        self.record_failure(&subject, &key, &format!("has no parent in table {parent}"));
                    }
                    (Err(_), _) => waiting.extend([&rows[rows.len() / 2..], &rows[..rows.len() / 2]]),
                }
            }
        }
        Ok(())
    }

    async fn check_exclusions(&mut self, context: &mut Context<'_>, rows: &[Row]) -> Result<()> {
        for place in 0..self.layout.secondary.len() {
            let Some(exclusion) = ExclusionConstraint::of(&self.layout, place, &self.bound) else { continue };
            let subject = format!("constraint {}", self.layout.table.indexes[place].name);
            let breaches = match exclusion.find_violations(context.txn, rows, true).await {
                // The check of the index reports an entry that cannot be read.
                Err(error) => error_as_finding(error).map(|_| Vec::new())?,
                Ok(breaches) => breaches,
            };
            for breach in breaches {
                self.record_failure(
                    &subject,
                    &self.layout.primary.row_key(&rows[breach.at]),
                    "conflicts with another row",
                );
            }
        }
        Ok(())
    }

    /// Notes a failure of the row or entry with this key.
    fn record_failure(&mut self, subject: &str, key: &[u8], failure: &str) {
        let count = self.counts.entry(subject.to_owned()).or_default();
        *count += 1;
        if *count <= MAX_LISTED_FINDINGS {
            let detail = format!("{} {failure}", crate::cluster::key_text(&self.catalog, key));
            let (object, subject) = (self.object.clone(), subject.to_owned());
            self.findings.push(CheckFinding { object, subject, verdict: CheckVerdict::Failed, detail });
        }
    }

    fn report(mut self, rows: usize) -> Vec<CheckFinding> {
        let object = self.object;
        for (subject, count) in self.counts.into_iter().filter(|(_, count)| *count > MAX_LISTED_FINDINGS) {
            let detail = format!("and {} more", count - MAX_LISTED_FINDINGS);
            self.findings.push(CheckFinding { object: object.clone(), subject, verdict: CheckVerdict::Failed, detail });
        }
        if self.findings.is_empty() {
            let (indexes, constraints) = (self.layout.secondary.len() + 1, self.checks.len() + self.links.len());
            let detail = format!("rows: {rows}, indexes: {indexes}, constraints: {constraints}");
            self.findings.push(CheckFinding {
                object,
                subject: "rows".to_owned(),
                verdict: CheckVerdict::Passed,
                detail,
            });
        }
        self.findings.indirect_sort_by(|one, other| one.subject.cmp(&other.subject));
        self.findings
    }
}

/// The value of an expression over a row, or the reason why it has none.
async fn value_of(context: &mut Context<'_>, expr: &Expr, row: &Row) -> Result<Result<Value, String>> {
    match context.evaluate(std::slice::from_ref(expr), row).await {
        Ok(mut values) => Ok(Ok(values.pop().unwrap_or_default())),
        Err(error) => Ok(Err(format!("raises an error: {}", error_as_finding(error)?))),
    }
}

/// The message of an error caused by a row's values or the owner's rights. Any other error aborts the check.
fn error_as_finding(error: Error) -> Result<String> {
    let is_of_data =
        |state: SqlState| ["22", "23", "42501", "XX001", "P0"].iter().any(|class| state.as_str().starts_with(class));
    if error.sqlstate().is_some_and(is_of_data) { Ok(error.message().to_owned()) } else { Err(error) }
}
