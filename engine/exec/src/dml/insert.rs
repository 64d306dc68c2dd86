//! INSERT, and the rows of COPY FROM.

use super::super::operator::Operator;
use super::super::run::Context;
use super::write::{TableLayout, are_new, check_row, read_keys, waits};
use super::{Row, conflict, foreign_key, layout, returning, violation};
use quorate_planner::plan::Insert;
use quorate_types::Value;
use quorate_types::error::{Error, Result};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Runs an INSERT.
pub async fn run(context: &mut Context<'_>, insert: &Insert) -> Result<(u64, Option<Vec<Row>>)> {
    let source = context.program.source.clone().ok_or_else(|| Error::internal("INSERT without source"))?;
    let mut operator = Operator::new(&source);
    let mut inserter = Inserter::new(layout(context)?);
    let mut batches = Vec::new();
    while let Some(rows) = operator.next(context).await? {
        if context.program.reads_own_writes {
            context.env.memory.charge_rows(&rows)?;
            batches.push(rows);
        } else {
            inserter.insert(context, insert, rows).await?;
        }
    }
    for rows in batches {
        inserter.insert(context, insert, rows).await?;
    }
    inserter.finish(context, insert).await?;
    let rows = insert.returning.is_some().then_some(inserter.returned);
    Ok((inserter.count, rows))
}

/// Inserts batches of rows; what must hold of all of them together is checked by [`Inserter::finish`].
pub struct Inserter {
    layout: Arc<TableLayout>,
    /// Rows inserted or updated.
    pub count: u64,
    /// The row of the current batch that was looked at last: the one to blame for an error.
    pub place: usize,
    returned: Vec<Row>,
    touched: BTreeSet<Vec<u8>>,
    orphans: foreign_key::Orphans,
}

impl Inserter {
    /// An inserter into the table of `layout`.
    pub fn new(layout: Arc<TableLayout>) -> Inserter {
        Inserter {
            layout,
            count: 0,
            place: 0,
            returned: Vec::new(),
            touched: BTreeSet::new(),
            orphans: foreign_key::Orphans::new(),
        }
    }

    /// Inserts a batch.
    pub async fn insert(&mut self, context: &mut Context<'_>, insert: &Insert, mut rows: Vec<Row>) -> Result<()> {
        let layout = self.layout.clone();
        for (place, row) in rows.iter_mut().enumerate() {
            self.place = place;
            fill_rowid(context, &layout, row);
            check_row(context, &layout.table, &insert.checks, row).await?;
        }
        if let Some(on_conflict) = &insert.on_conflict {
            if on_conflict.update.is_some() {
                return self.upsert(context, insert, rows).await;
            }
            rows = conflict::without_conflicts(context, &layout, on_conflict, rows).await?;
        }
        if let Some((place, index)) = first_taken(context, &layout, &rows).await? {
            self.place = place;
            return Err(violation::unique(context.env, &layout, index, &rows[place]));
        }
        layout.put(context.txn, &rows).await?;
        let orphans = Some(&mut self.orphans);
        foreign_key::check_children(context, &layout.table, &insert.foreign_keys, &rows, orphans).await?;
        context.env.facts.job.wrote(rows.len());
        self.count += rows.len() as u64;
        for row in &rows {
            returning(context, insert.returning.as_deref(), row, &mut self.returned).await?;
        }
        Ok(())
    }

    /// All rows are there: so must be their parents.
    pub async fn finish(&mut self, context: &mut Context<'_>, insert: &Insert) -> Result<()> {
        if self.orphans.is_empty() {
            return Ok(());
        }
        let rows: Vec<Row> = std::mem::take(&mut self.orphans).into_values().collect();
        foreign_key::check_children(context, &self.layout.table, &insert.foreign_keys, &rows, None).await
    }

    async fn upsert(&mut self, context: &mut Context<'_>, insert: &Insert, rows: Vec<Row>) -> Result<()> {
        let layout = self.layout.clone();
        for row in rows {
            let (touched, orphans) = (&mut self.touched, &mut self.orphans);
            let written = conflict::upsert(context, &layout, insert, row, touched, orphans).await?;
            if let Some(row) = written {
                context.env.facts.job.wrote(1);
                self.count += 1;
                returning(context, insert.returning.as_deref(), &row, &mut self.returned).await?;
            }
        }
        Ok(())
    }
}

/// Gives a row of a table without primary key its id.
fn fill_rowid(context: &Context<'_>, layout: &TableLayout, row: &mut [Value]) {
    if let Some(place) = layout.rowid
        && row[place].is_null()
    {
        let facts = &context.env.facts;
        row[place] = Value::Int8(facts.sequences.rowid(&facts.runtime));
    }
}

/// Fails if a key of a row exists, in the table or among the rows before it.
pub async fn check_unique(context: &mut Context<'_>, layout: &TableLayout, rows: &[Row]) -> Result<()> {
    match first_taken(context, layout, rows).await? {
        Some((place, index)) => Err(violation::unique(context.env, layout, index, &rows[place])),
        None => Ok(()),
    }
}

/// The first row of which a key exists, in the table or among the rows before it, and the index of that key.
async fn first_taken(
    context: &mut Context<'_>,
    layout: &TableLayout,
    rows: &[Row],
) -> Result<Option<(usize, Option<usize>)>> {
    // A hidden row id is new by construction (`Sequences::rowid`).
    let mut unknown = Vec::new();
    for index in layout.indexes().skip(usize::from(layout.rowid.is_some())) {
        if layout.index(index).unique
            && (waits(context.txn) || !are_new(context.txn, layout.index(index), rows).await?)
        {
            unknown.push(index);
        }
    }
    let mut keys = Vec::with_capacity(rows.len());
    let mut owners = Vec::with_capacity(rows.len());
    for (place, row) in rows.iter().enumerate() {
        for (index, key) in unknown.iter().filter_map(|index| Some((*index, layout.index(*index).unique_key(row)?))) {
            keys.push(key);
            owners.push((place, index));
        }
    }
    let present = read_keys(context.txn, &keys).await?;
    let mut taken = BTreeSet::new();
    let several = keys.len() > 1;
    for (((place, index), key), present) in owners.into_iter().zip(keys).zip(present) {
        if present.is_some() || (several && !taken.insert(key)) {
            return Ok(Some((place, index)));
        }
    }
    Ok(None)
}
