//! Reads the commands of replication, which have a small grammar of their own.
//!
//! ```text
//!   IDENTIFY_SYSTEM
//!   CREATE_REPLICATION_SLOT name [TEMPORARY] LOGICAL plugin [ (option, ...) | EXPORT_SNAPSHOT | NOEXPORT_SNAPSHOT | USE_SNAPSHOT ]
//!   DROP_REPLICATION_SLOT name [WAIT]
//!   START_REPLICATION SLOT name LOGICAL position [ (option, ...) ]
//! ```
//! As in PostgreSQL, keywords are written in capitals. SHOW is SQL here.

use crate::error::{Error, Result, SqlState};
use crate::session::{CreateSlotRequest, SlotSnapshotAction};
use quorate_exec::history::slots::two_phase_unsupported_error;
use quorate_exec::publish::StreamOptions;
use quorate_exec::settings::parse_boolean;
use quorate_pgclient::replication::Lsn;

const COMMAND_KEYWORDS: [&str; 7] = [
    "IDENTIFY_SYSTEM",
    "CREATE_REPLICATION_SLOT",
    "DROP_REPLICATION_SLOT",
    "START_REPLICATION",
    "READ_REPLICATION_SLOT",
    "TIMELINE_HISTORY",
    "BASE_BACKUP",
];
/// Bytes of a command.
const MAX_COMMAND_BYTES: usize = 128 << 10;

/// A command of replication.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ReplicationCommand {
    IdentifySystem,
    CreateSlot(CreateSlotRequest),
    DropSlot { name: String, waits: bool },
    Start { slot: String, start: Lsn, options: StreamOptions },
}

/// Whether a text is a command of replication, rather than SQL.
pub(in crate::server) fn is_command(text: &str) -> bool {
    COMMAND_KEYWORDS.contains(&CommandLexer(text).take_word())
}

/// The refusal of all that belongs to physical replication.
pub(in crate::server) fn physical_replication_error() -> Error {
    let hint = "Nodes replicate by themselves. For logical replication, connect with replication=database.";
    Error::unsupported("physical replication is not supported", hint)
}

pub(super) fn parse(text: &str) -> Result<ReplicationCommand> {
    if text.len() > MAX_COMMAND_BYTES {
        let message = format!("a replication command can have at most {MAX_COMMAND_BYTES} bytes");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let mut words = CommandLexer(text);
    let command = match words.take_word() {
        "IDENTIFY_SYSTEM" => ReplicationCommand::IdentifySystem,
        "CREATE_REPLICATION_SLOT" => ReplicationCommand::CreateSlot(parse_create_slot(&mut words)?),
        "DROP_REPLICATION_SLOT" => {
            ReplicationCommand::DropSlot { name: words.name()?, waits: words.take_keyword("WAIT") }
        }
        "START_REPLICATION" => {
            let slot = words.take_keyword("SLOT").then(|| words.name()).transpose()?;
            let slot = slot.filter(|_| words.take_keyword("LOGICAL")).ok_or_else(physical_replication_error)?;
            let start = words.take_word().parse().map_err(|_| syntax_error())?;
            ReplicationCommand::Start { slot, start, options: StreamOptions::parse(&words.take_options()?)? }
        }
        _ => return Err(physical_replication_error()),
    };
    words.take_symbol(';');
    if words.0.trim().is_empty() { Ok(command) } else { Err(syntax_error()) }
}

fn parse_create_slot(words: &mut CommandLexer<'_>) -> Result<CreateSlotRequest> {
    let (name, is_temporary) = (words.name()?, words.take_keyword("TEMPORARY"));
    let plugin = match words.take_word() {
        "LOGICAL" => words.name()?,
        "PHYSICAL" => return Err(physical_replication_error()),
        _ => return Err(syntax_error()),
    };
    let mut options = words.take_options()?;
    let older = [
        ("EXPORT_SNAPSHOT", "snapshot", "export"),
        ("NOEXPORT_SNAPSHOT", "snapshot", "nothing"),
        ("USE_SNAPSHOT", "snapshot", "use"),
        ("TWO_PHASE", "two_phase", "true"),
    ];
    while let Some((_, option, value)) = older.into_iter().find(|(keyword, ..)| words.take_keyword(keyword)) {
        options.push((option.to_owned(), Some(value.to_owned())));
    }
    let mut snapshot = None;
    for (option, value) in &options {
        let value = value.as_deref().unwrap_or("true");
        match (option.as_str(), value) {
            ("snapshot", _) if snapshot.is_some() => {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            ("snapshot", "export") => snapshot = Some(SlotSnapshotAction::Export),
            ("snapshot", "use") => snapshot = Some(SlotSnapshotAction::Use),
            ("snapshot", "nothing") => snapshot = Some(SlotSnapshotAction::Nothing),
            ("two_phase", _) if parse_boolean(value) == Some(true) => return Err(two_phase_unsupported_error()),
            ("two_phase", _) if parse_boolean(value) == Some(false) => {}
            // Every slot is known to all nodes.
            ("failover", _) if parse_boolean(value).is_some() => {}
            _ => {
                let message = format!("unrecognized option or value for CREATE_REPLICATION_SLOT: {option} '{value}'");
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
        }
    }
    Ok(CreateSlotRequest { name, plugin, is_temporary, snapshot: snapshot.unwrap_or(SlotSnapshotAction::Export) })
}

fn syntax_error() -> Error {
    Error::new(SqlState::SYNTAX_ERROR, "syntax error")
}

/// The unread rest of a command.
#[derive(Clone, Copy)]
struct CommandLexer<'a>(&'a str);

impl<'a> CommandLexer<'a> {
    /// Takes a keyword, a plain name, a number or a position; empty if none follows.
    fn take_word(&mut self) -> &'a str {
        let text = self.0.trim_start();
        let is_part = |it: char| it.is_ascii_alphanumeric() || matches!(it, '_' | '$' | '/') || !it.is_ascii();
        let (word, rest) = text.split_at(text.find(|it| !is_part(it)).unwrap_or(text.len()));
        self.0 = rest;
        word
    }

    fn take_keyword(&mut self, keyword: &str) -> bool {
        let mut ahead = *self;
        let is_next = ahead.take_word() == keyword;
        if is_next {
            *self = ahead;
        }
        is_next
    }

    fn take_symbol(&mut self, sign: char) -> bool {
        self.0.trim_start().strip_prefix(sign).map(|rest| self.0 = rest).is_some()
    }

    /// Takes a text in these quotes, if one follows. Inside, a quote is doubled.
    fn take_quoted(&mut self, quote: char) -> Result<Option<String>> {
        if !self.take_symbol(quote) {
            return Ok(None);
        }
        let mut text = String::new();
        loop {
            let (part, rest) = self.0.split_once(quote).ok_or_else(syntax_error)?;
            text.push_str(part);
            self.0 = rest.strip_prefix(quote).unwrap_or(rest);
            if !rest.starts_with(quote) {
                return Ok(Some(text));
            }
            text.push(quote);
        }
    }

    fn name(&mut self) -> Result<String> {
        match self.take_quoted('"')? {
            Some(name) => Ok(name),
            None => {
                Some(self.take_word().to_ascii_lowercase()).filter(|name| !name.is_empty()).ok_or_else(syntax_error)
            }
        }
    }

    /// Takes a list of names with optional values, if one follows.
    fn take_options(&mut self) -> Result<Vec<(String, Option<String>)>> {
        let (mut options, mut has_more) = (Vec::new(), self.take_symbol('('));
        while has_more {
            let name = self.name()?;
            let value =
                self.take_quoted('\'')?.or_else(|| Some(self.take_word().to_owned()).filter(|word| !word.is_empty()));
            options.push((name, value));
            has_more = self.take_symbol(',');
            if !has_more && !self.take_symbol(')') {
                return Err(syntax_error());
            }
        }
        Ok(options)
    }
}
