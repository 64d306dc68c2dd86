//! COPY TO STDOUT: rows as lines.

use crate::error::Error;
use crate::session::{CopyFormat, Execution, Fetch, Session};
use quorate_exec::copy::{Layout, binary, encode_line, forced_quotes};
use quorate_exec::monitor::{ProgressCommand, ProgressTracker};
use quorate_planner::plan::{CopyTo, Plan, RequiredPrivilege};
use quorate_types::{Type, Value};

/// Rows of COPY TO STDOUT, each with the end of its line. A quoted field of CSV may hold newlines, so only the writer of
/// the rows knows where they end.
#[derive(Debug, Default)]
pub struct CopyRows {
    bytes: Vec<u8>,
    /// The end offset of each row.
    ends: Vec<usize>,
}

impl CopyRows {
    /// All rows, one after the other.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The rows one by one.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.bytes[start..*end])
    }

    fn push(&mut self, layout: &Layout, fields: &[Option<String>], quoted: &[bool]) -> Result<(), Error> {
        encode_line(layout, fields, quoted, &mut self.bytes)?;
        self.ends.push(self.bytes.len());
        Ok(())
    }
}

/// How the rows of a statement become lines.
#[derive(Debug)]
pub(in crate::session) struct CopyOut {
    layout: Layout,
    /// Written before the first row, if wanted.
    header: Option<Vec<String>>,
    types: Vec<Type>,
    /// Columns that are always quoted.
    quoted: Vec<bool>,
    /// Whether the header of the binary format has been written, and whether its trailer has.
    begun: bool,
    ended: bool,
    /// Dropped with the last row.
    tracker: Option<ProgressTracker>,
}

impl CopyOut {
    fn new(copy: &CopyTo, layout: Layout, tracker: ProgressTracker) -> CopyOut {
        CopyOut {
            tracker: Some(tracker),
            layout,
            begun: false,
            ended: false,
            header: copy.format.header.then(|| copy.names.clone()),
            types: copy.source.types.clone(),
            quoted: forced_quotes(&copy.format, &copy.names),
        }
    }

    pub(in crate::session) fn is_binary(&self) -> bool {
        self.layout.binary
    }

    /// The header travels with the first row, as PostgreSQL sends it.
    fn binary_rows(&mut self, fetch: &Fetch) -> Result<CopyRows, Error> {
        let mut out = CopyRows::default();
        if (fetch.done || !fetch.rows.is_empty()) && !std::mem::replace(&mut self.begun, true) {
            out.bytes.extend_from_slice(binary::HEADER);
        }
        for row in &fetch.rows {
            binary::encode_row(row, &self.types, self.layout.encoding, &mut out.bytes)?;
            out.ends.push(out.bytes.len());
        }
        if fetch.done && !std::mem::replace(&mut self.ended, true) {
            out.bytes.extend_from_slice(binary::TRAILER);
            out.ends.push(out.bytes.len());
        }
        Ok(out)
    }

    /// Counts the rows of a fetch as sent. Returns their lines, or `None` at the end.
    fn record_sent_rows(&mut self, fetch: &Fetch, out: CopyRows) -> Option<CopyRows> {
        if let Some(tracker) = &self.tracker {
            tracker.update(|progress| {
                progress.rows += fetch.rows.len() as u64;
                progress.bytes += out.bytes.len() as u64;
            });
        }
        self.tracker.take_if(|_| fetch.done);
        (!out.ends.is_empty() || !fetch.done).then_some(out)
    }

    /// The format and the number of columns.
    pub(in crate::session) fn format(&self) -> (CopyFormat, usize) {
        (if self.layout.csv { CopyFormat::Csv } else { CopyFormat::Text }, self.types.len())
    }
}

impl Session {
    /// Begins a COPY TO STDOUT, which is the body of `plan`.
    pub(in crate::session) fn begin_copy_out(&self, plan: &Plan, copy: &CopyTo) -> CopyOut {
        let mut read = plan.needs.iter().filter_map(|need| match need {
            RequiredPrivilege::Rows { relation, .. } => Some(*relation),
            _ => None,
        });
        let relation = read.next().filter(|_| read.next().is_none()).unwrap_or(0);
        CopyOut::new(
            copy,
            self.copy_layout(&copy.format),
            self.state.activity.track_progress(ProgressCommand::CopyTo, relation),
        )
    }

    /// The next rows of COPY TO STDOUT; `None` at the end, when [`Execution::tag`] is final.
    #[crate::boxed]
    pub async fn fetch_copy(&mut self, execution: &mut Execution) -> Result<Option<CopyRows>, Error> {
        if execution.copy_out.is_none() {
            return Ok(None);
        }
        let fetch = self.fetch(execution, 0).await?;
        let Some(copy) = execution.copy_out.as_mut() else { return Ok(None) };
        let mut out = CopyRows::default();
        if copy.is_binary() {
            return copy.binary_rows(&fetch).map(|out| copy.record_sent_rows(&fetch, out));
        }
        if let Some(names) = copy.header.take() {
            let fields: Vec<Option<String>> = names.into_iter().map(Some).collect();
            out.push(&copy.layout, &fields, &[])?;
        }
        let context = self.type_context();
        for row in &fetch.rows {
            let shown = |(value, ty): (&Value, &Type)| {
                let mut text = String::new();
                value.write_text(ty, &context, &mut text);
                (!value.is_null()).then_some(text)
            };
            let fields: Vec<Option<String>> = row.iter().zip(&copy.types).map(shown).collect();
            out.push(&copy.layout, &fields, &copy.quoted)?;
        }
        Ok(copy.record_sent_rows(&fetch, out))
    }
}
