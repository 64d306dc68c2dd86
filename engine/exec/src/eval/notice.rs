//! Gathers the notices of a statement, within a limit.

use super::env::Env;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use crate::notice::Notice;
use quorate_types::error::{Error, Result, SqlState};

/// Bytes of notices that a statement may gather. They are sent when it ends, since it may be run again.
const MAX_NOTICE_BYTES: usize = 64 << 20;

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
        if effects.nested.notice_bytes + bytes > MAX_NOTICE_BYTES {
            let message = format!("the notices of a statement are limited to {} MiB", MAX_NOTICE_BYTES >> 20);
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
