//! Notices and warnings that accompany the results of a statement.

use super::env::Env;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use quorate_types::error::{Error, Result, SqlState};

/// The severity of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Information that the client may filter out.
    Notice,
    /// Something was not done as asked.
    Warning,
    /// Information that is always sent.
    Info,
}

impl Severity {
    /// Whether to send this to a client whose minimum level is `least`; `None` means errors only.
    pub fn is_told(self, least: Option<Severity>) -> bool {
        match self {
            Severity::Notice => least == Some(Severity::Notice),
            Severity::Warning => least.is_some(),
            Severity::Info => true,
        }
    }

    /// As PostgreSQL writes it.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Notice => "NOTICE",
            Severity::Warning => "WARNING",
            Severity::Info => "INFO",
        }
    }
}

/// A message that accompanies the results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The level of the message.
    pub severity: Severity,
    /// PostgreSQL's code.
    pub sqlstate: SqlState,
    /// One line.
    pub message: String,
    /// Facts beyond the message.
    pub detail: Option<String>,
    /// A suggestion.
    pub hint: Option<String>,
}

impl Notice {
    /// A NOTICE with code 00000.
    pub fn new(message: impl Into<String>) -> Notice {
        Notice {
            severity: Severity::Notice,
            sqlstate: SqlState::SUCCESSFUL_COMPLETION,
            message: message.into(),
            detail: None,
            hint: None,
        }
    }

    /// A WARNING.
    pub fn warning(sqlstate: SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: Severity::Warning, sqlstate, ..Notice::new(message) }
    }
}

/// Bytes of notices that a statement may gather. They are sent when it ends, since it may be run again.
const MAX_BYTES: usize = 64 << 20;

/// The charge for the notices of a statement.
#[derive(Default)]
pub(crate) struct NoticeMemory {
    charge: Option<Box<MemoryCharge>>,
    /// Whether the client has been warned that some notices are omitted.
    is_cut: bool,
}

impl Env {
    /// Adds a message; 54000 or 53200 if the statement has too many.
    pub(crate) fn try_notice(&self, notice: Notice) -> Result<()> {
        let effects = &mut *self.effects.borrow_mut();
        let texts = [&notice.detail, &notice.hint].into_iter().flatten().chain([&notice.message]);
        let bytes = 4 * LIST_ROW_OVERHEAD + texts.map(String::len).sum::<usize>();
        if effects.nested.notice_bytes + bytes > MAX_BYTES {
            let message = format!("the notices of a statement are limited to {} MiB", MAX_BYTES >> 20);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).with_hint("Raise client_min_messages."));
        }
        let reserve = || Box::new(self.facts.memory.reserve("the notices of a statement"));
        let charge = effects.notice_memory.charge.get_or_insert_with(reserve);
        if effects.notices.is_empty() {
            // The earlier ones went out with the rows of a cursor.
            charge.clear();
        }
        charge.grow(bytes)?;
        effects.nested.notice_bytes += bytes;
        effects.notices.push(notice);
        Ok(())
    }

    /// Adds a message from the engine. If memory is short, one warning replaces all omitted messages.
    pub fn notice(&self, notice: Notice) {
        let Err(error) = self.try_notice(notice) else { return };
        let effects = &mut *self.effects.borrow_mut();
        if !std::mem::replace(&mut effects.notice_memory.is_cut, true) {
            let message = format!("further notices are left out: {}", error.message());
            effects.notices.push(Notice::warning(SqlState::WARNING, message));
        }
    }
}
