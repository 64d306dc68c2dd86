//! The position of a cursor among its rows, and the rows that it keeps in order to go back.
//!
//! ```text
//!   position   0: before the first row      n: on row n      one more than there are rows: behind the last
//! ```
//! A SCROLL cursor keeps all rows that it has read, a NO SCROLL cursor none. One that says neither keeps them while they are few:
//! so it can go back as in PostgreSQL, and still reads a large table in little memory.
//!
//! Invariant: the current row is among those that are kept.

use crate::error::{Error, SqlState};
use crate::session::statement::execution::Execution;
use crate::session::{Row, Session};
use quorate_exec::MemoryCharge;
use quorate_planner::parser::FetchDirection;

/// The number of rows that are read at a time.
const BATCH_ROWS: usize = 1024;
/// The number of rows that a cursor keeps without being declared SCROLL.
const MAX_ROWS_WITHOUT_SCROLL: usize = 1_000;
const MEMORY_CHARGE_LABEL: &str = "the rows of a cursor";

/// The rows that a cursor has read.
#[derive(Debug)]
pub(super) struct ScrollBuffer {
    kept: Vec<Row>,
    memory: MemoryCharge,
    /// The number of rows before those that are kept.
    dropped: usize,
    /// The cursor drops rows once it has read this many.
    keeps: usize,
    position: usize,
    is_exhausted: bool,
}

/// The rows that one FETCH or MOVE has passed.
pub(in crate::session) struct TraversedRows {
    pub count: u64,
    /// `None` for MOVE.
    pub rows: Option<(Vec<Row>, MemoryCharge)>,
}

impl TraversedRows {
    fn count_only() -> TraversedRows {
        TraversedRows { count: 0, rows: None }
    }

    fn add(&mut self, row: Option<&Row>) -> Result<(), Error> {
        let Some(row) = row else { return Ok(()) };
        self.count += 1;
        if let Some((rows, memory)) = &mut self.rows {
            memory.charge_rows(std::slice::from_ref(row))?;
            rows.push(row.clone());
        }
        Ok(())
    }
}

impl ScrollBuffer {
    /// `scroll`: whether DECLARE said SCROLL or NO SCROLL.
    pub fn new(session: &Session, scroll: Option<bool>) -> ScrollBuffer {
        let keeps = scroll.map_or(MAX_ROWS_WITHOUT_SCROLL, |scroll| if scroll { usize::MAX } else { 0 });
        ScrollBuffer {
            kept: Vec::new(),
            memory: session.memory.reserve(MEMORY_CHARGE_LABEL),
            dropped: 0,
            keeps,
            position: 0,
            is_exhausted: false,
        }
    }

    pub fn can_go_back(&self) -> bool {
        self.keeps > 0 && self.dropped == 0
    }

    pub fn current(&self) -> Option<&Row> {
        self.kept.get(self.position.checked_sub(self.dropped + 1)?)
    }

    fn read(&self) -> usize {
        self.dropped + self.kept.len()
    }

    /// Goes back to a position.
    fn rewind(&mut self, position: usize) -> Result<(), Error> {
        if position < self.position && !self.can_go_back() {
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward")
                .with_hint("Declare it with SCROLL option to enable backward scan."));
        }
        self.position = position;
        Ok(())
    }

    fn backward(&mut self, count: usize, passed: &mut TraversedRows) -> Result<(), Error> {
        for _ in 0..count.min(self.position) {
            self.rewind(self.position - 1)?;
            passed.add(self.current())?;
        }
        Ok(())
    }

    /// Reads up to `count` more rows.
    async fn read_more_rows(
        &mut self,
        session: &mut Session,
        source: &mut Execution,
        count: usize,
    ) -> Result<(), Error> {
        let fetch = session.fetch(source, count.min(BATCH_ROWS)).await?;
        self.memory.charge_rows(&fetch.rows)?;
        self.kept.extend(fetch.rows);
        self.is_exhausted = fetch.done;
        Ok(())
    }

    /// Reads all rows that are left, so that the cursor can outlive its transaction.
    pub async fn read_all(&mut self, session: &mut Session, source: &mut Execution) -> Result<(), Error> {
        while !self.is_exhausted {
            self.read_more_rows(session, source, BATCH_ROWS).await?;
        }
        Ok(())
    }

    async fn forward(
        &mut self,
        (session, source): (&mut Session, &mut Execution),
        mut count: usize,
        passed: &mut TraversedRows,
    ) -> Result<(), Error> {
        while count > 0 {
            if self.position < self.read() {
                (self.position, count) = (self.position + 1, count - 1);
                passed.add(self.current())?;
            } else if self.is_exhausted {
                self.position = self.read() + 1;
                break;
            } else {
                if self.read() > self.keeps || self.keeps == 0 {
                    (self.dropped, self.kept, self.memory) =
                        (self.read(), Vec::new(), session.memory.reserve(MEMORY_CHARGE_LABEL));
                }
                self.read_more_rows(session, source, count).await?;
            }
        }
        Ok(())
    }

    /// Moves as FETCH and MOVE do. Of the rows that ABSOLUTE and RELATIVE pass, only the last counts.
    pub async fn go(
        &mut self,
        (session, source): (&mut Session, &mut Execution),
        direction: FetchDirection,
        passed: &mut TraversedRows,
    ) -> Result<(), Error> {
        let size = |count: i64| usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
        let skipped = &mut TraversedRows::count_only();
        match direction {
            FetchDirection::Rows(0) | FetchDirection::Relative(0) => {}
            FetchDirection::Rows(count @ 1..) => return self.forward((session, source), size(count), passed).await,
            FetchDirection::Rows(count) => return self.backward(size(count), passed),
            FetchDirection::Relative(count @ 1..) => self.forward((session, source), size(count), skipped).await?,
            FetchDirection::Relative(count) => self.rewind(self.position.saturating_sub(size(count)))?,
            FetchDirection::Absolute(row @ 0..) => match size(row).checked_sub(self.position) {
                Some(ahead) => self.forward((session, source), ahead, skipped).await?,
                None => self.rewind(size(row))?,
            },
            FetchDirection::Absolute(from_end) => {
                self.forward((session, source), usize::MAX, skipped).await?;
                self.rewind(self.position.saturating_sub(size(from_end)))?;
            }
        }
        passed.add(self.current())
    }
}
