//! Named statements and portals of a connection, and how long they live.
//!
//! ```text
//!               made by   replaced by               gone
//!  statement    Parse     (an error)                Close; DEALLOCATE; DISCARD ALL     shared with PREPARE
//!    unnamed    Parse     the next Parse            the next simple query
//!  portal       Bind      (an error)                Close; as a cursor                  shared with DECLARE
//!    unnamed    Bind      the next Bind             the next simple query
//! ```
//! The unnamed portal holds the charge for its parameters until its statement has ended. The session charges the
//! parameters of named portals.

use super::encode::needs_type_context;
use super::encoding::Encoding;
use super::frontend::WireFormats;
use super::params;
use crate::error::{Error, Result, SqlState};
use crate::session::{CursorProgress, Prepared, Session, StatementCharge};
use ahash::AHashMap;
use parking_lot::Mutex;
use quorate_exec::{MemoryCharge, TransitCharge};
use quorate_types::Type;
use quorate_types::budget::ValueBudget;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

/// The bytes of a statement or a portal itself, with its place in a map.
const ENTRY_OVERHEAD_BYTES: usize = 512;
/// The bytes of a column in a RowDescription, beside its name.
const DESCRIBED_COLUMN_BYTES: usize = 19;

/// A statement made by Parse.
#[derive(Debug)]
pub(super) struct ProtocolStatement {
    /// `None` for a text without a statement.
    pub(super) prepared: Option<Arc<Prepared>>,
    /// Whether reading its parameters depends on the session.
    pub(super) params_need_context: bool,
    /// Whether its parameters can take many times the bytes of their message.
    pub(super) params_may_expand: bool,
    /// Whether writing its rows depends on the session.
    pub(super) rows_need_context: bool,
    /// The last encoded RowDescription, kept because drivers ask for it before each Execute. The mutex is never contended.
    pub(super) description: Mutex<Option<EncodedDescription>>,
    /// The statement that opens its query as a cursor, once a portal has needed that.
    pub(super) declaration: OnceLock<(Arc<Prepared>, StatementCharge)>,
    /// `None` for an unnamed statement with a short text.
    pub(super) memory: Option<Box<EntryCharge>>,
}

/// An encoded RowDescription, with all that it depends on besides its statement.
#[derive(Debug)]
pub(super) struct EncodedDescription {
    pub(super) formats: WireFormats,
    pub(super) encoding: Encoding,
    pub(super) message: Box<[u8]>,
}

impl ProtocolStatement {
    /// A text without a statement.
    pub(super) fn empty() -> ProtocolStatement {
        ProtocolStatement {
            prepared: None,
            params_need_context: false,
            params_may_expand: false,
            memory: None,
            rows_need_context: false,
            description: Mutex::default(),
            declaration: OnceLock::new(),
        }
    }

    pub(super) fn new(prepared: Arc<Prepared>) -> ProtocolStatement {
        ProtocolStatement {
            // Reading 'now' as a timestamp needs the session, although writing a timestamp does not.
            params_need_context: prepared
                .parameters
                .iter()
                .any(|ty| needs_type_context(ty) || *ty == Type::Timestamp(None)),
            params_may_expand: params::may_expand(&prepared.parameters),
            memory: None,
            rows_need_context: prepared.declared.is_some()
                || prepared
                    .columns
                    .iter()
                    .flat_map(|columns| columns.iter())
                    .any(|c| needs_type_context(&(&c.ty).into())),
            prepared: Some(prepared),
            description: Mutex::default(),
            declaration: OnceLock::new(),
        }
    }

    /// Charges it to the session for as long as it lives, with the description that it may cache.
    pub(super) fn charge(&mut self, name: &str, session: &Session) -> Result<()> {
        let columns = self.prepared.as_ref().and_then(|prepared| prepared.columns.as_deref()).unwrap_or_default();
        let description_bytes: usize = columns.iter().map(|column| column.name.len() + DESCRIBED_COLUMN_BYTES).sum();
        let bytes = name.len() + description_bytes;
        self.memory =
            Some(Box::new(EntryCharge::new(session, "prepared statements", bytes, self.prepared.as_deref())?));
        Ok(())
    }

    /// The statement that opens its `query` as a cursor. It has trees of its own, so it is charged too.
    pub(super) fn declaration(&self, query: &Prepared, session: &Session) -> Result<&Arc<Prepared>> {
        if let Some((declaration, _)) = self.declaration.get() {
            return Ok(declaration);
        }
        let declaration = session.declaration_for_portal(query);
        // The plan of a DECLARE holds that of its query, which its footprint leaves out.
        let charge = session.charge_statement(&declaration, query.all_tree_bytes())?;
        Ok(&self.declaration.get_or_init(|| (declaration, charge)).0)
    }
}

/// The charge for a statement or a named portal of a connection, and for the prepared statement that it keeps alive.
#[derive(Debug)]
pub(super) struct EntryCharge {
    _entry: MemoryCharge,
    _prepared: Option<StatementCharge>,
}

impl EntryCharge {
    fn new(session: &Session, purpose: &'static str, bytes: usize, prepared: Option<&Prepared>) -> Result<EntryCharge> {
        let mut entry = session.memory().reserve(purpose);
        entry.grow(ENTRY_OVERHEAD_BYTES + bytes)?;
        let prepared = prepared.map(|prepared| session.charge_statement(prepared, prepared.sql.len())).transpose()?;
        Ok(EntryCharge { _entry: entry, _prepared: prepared })
    }
}

/// A portal made by Bind.
#[derive(Debug)]
pub(super) struct Portal {
    pub(super) statement: Arc<ProtocolStatement>,
    pub(super) formats: WireFormats,
    /// The progress of the unnamed portal; the session keeps that of named ones.
    pub(super) progress: CursorProgress,
    /// `None` for an unnamed portal with small parameters.
    pub(super) memory: Option<Box<PortalMemory>>,
}

/// The charges that end with a portal.
#[derive(Debug, Default)]
pub(super) struct PortalMemory {
    /// For the unnamed portal: the charge of its Bind, if that was long.
    pub(super) message: Option<TransitCharge>,
    /// For the unnamed portal: parameters that are larger than their bytes.
    pub(super) _values: ValueBudget,
    /// For a named portal. Its entry here stays until the end of its transaction, even after a CLOSE in SQL.
    pub(super) entry: Option<EntryCharge>,
}

impl Portal {
    /// Passes the parameters of a named portal to the session, which keeps its progress.
    pub(super) fn open_in_session(&mut self, name: &str, session: &mut Session) -> Result<()> {
        let CursorProgress::Bound(params) = &mut self.progress else { return Ok(()) };
        let prepared = self.statement.prepared.clone();
        // The charge for a text of PREPARE ends with DEALLOCATE, but the portal keeps the text.
        let text_bytes = prepared.as_ref().map_or(0, |prepared| prepared.sql.len());
        let bytes = name.len() + self.formats.explicit_count().unwrap_or(0) + text_bytes;
        let entry = EntryCharge::new(session, "cursors", bytes, prepared.as_deref())?;
        session.open_portal(name, prepared, std::mem::take(params))?;
        self.memory.get_or_insert_default().entry = Some(entry);
        Ok(())
    }
}

/// A portal that has not ended.
pub(super) struct OpenPortal<'a> {
    pub(super) statement: &'a Arc<ProtocolStatement>,
    pub(super) formats: &'a WireFormats,
    pub(super) progress: &'a mut CursorProgress,
}

/// The statements and portals of a connection.
#[derive(Debug, Default)]
pub(super) struct PreparedObjects {
    /// By name; the empty name is the unnamed statement.
    statements: AHashMap<Box<str>, Arc<ProtocolStatement>>,
    unnamed: Option<Portal>,
    /// The other portals, by name.
    portals: BTreeMap<Box<str>, Portal>,
    /// The portal of the last Bind, while nothing but Describe has followed. See `early_start.rs`.
    pub(super) just_bound: Option<Box<str>>,
}

impl PreparedObjects {
    pub(super) fn add_statement(&mut self, name: &str, statement: ProtocolStatement) -> Result<()> {
        if !name.is_empty() && self.statements.contains_key(name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(Error::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        self.statements.insert(name.into(), Arc::new(statement));
        Ok(())
    }

    /// The statement of a name; `session` knows those that PREPARE made.
    pub(super) fn statement(&self, name: &str, session: &Session) -> Result<Arc<ProtocolStatement>> {
        if let Some(statement) = self.statements.get(name) {
            return Ok(statement.clone());
        }
        if let Some(prepared) = session.kept_statement(name) {
            return Ok(Arc::new(ProtocolStatement::new(prepared.clone())));
        }
        let message = match name {
            "" => "unnamed prepared statement does not exist".to_owned(),
            name => format!("prepared statement \"{name}\" does not exist"),
        };
        Err(Error::new(SqlState::INVALID_SQL_STATEMENT_NAME, message))
    }

    /// Forgets a statement, if it exists.
    pub(super) fn remove_statement(&mut self, name: &str) {
        self.statements.remove(name);
    }

    /// Forgets the named statements that the session has dropped by DEALLOCATE or DISCARD ALL.
    pub(super) fn sync_deallocations(&mut self, session: &Session) {
        self.statements.retain(|name, statement| {
            let Some(prepared) = &statement.prepared else { return true };
            name.is_empty() || session.kept_statement(name).is_some_and(|kept| Arc::ptr_eq(kept, prepared))
        });
    }

    /// Adds a portal, and returns the one that it replaces, for the caller to close.
    pub(super) fn add_portal(&mut self, name: &str, portal: Portal) -> Option<Portal> {
        self.just_bound = Some(name.into());
        if name.is_empty() { self.unnamed.replace(portal) } else { self.portals.insert(name.into(), portal) }
    }

    /// A portal with its progress. The session keeps that of a named one, and SQL may have ended it.
    pub(super) fn portal<'a>(&'a mut self, name: &str, session: &'a mut Session) -> Result<OpenPortal<'a>> {
        let portal = if name.is_empty() { self.unnamed.as_mut() } else { self.portals.get_mut(name) };
        let open = portal.and_then(|Portal { statement, formats, progress, .. }| {
            let progress = if name.is_empty() { progress } else { session.portal_progress(name)? };
            Some(OpenPortal { statement, formats, progress })
        });
        open.ok_or_else(|| Error::new(SqlState::INVALID_CURSOR_NAME, format!("portal \"{name}\" does not exist")))
    }

    pub(super) fn remove_portal(&mut self, name: &str) -> Option<Portal> {
        if name.is_empty() { self.unnamed.take() } else { self.portals.remove(name) }
    }

    /// Whether a named portal has just been bound, and must be started before the unnamed one is used.
    pub(super) fn has_just_bound_named(&self) -> bool {
        self.just_bound.as_ref().is_some_and(|name| !name.is_empty())
    }

    /// Releases the charge for the parameters of the unnamed portal, if its statement has ended.
    pub(super) fn release_finished_parameters(&mut self) {
        if let Some(portal) = &mut self.unnamed
            && portal.memory.is_some()
            && matches!(portal.progress, CursorProgress::Done(_) | CursorProgress::Taken)
        {
            portal.memory = None;
        }
    }

    pub(super) fn has_named_portals(&self) -> bool {
        !self.portals.is_empty()
    }

    /// Whether the unnamed portal is suspended, and so has to be closed when it ends.
    pub(super) fn is_unnamed_running(&self) -> bool {
        self.unnamed.as_ref().is_some_and(|portal| matches!(portal.progress, CursorProgress::Running(_)))
    }

    /// Removes any one portal.
    pub(super) fn pop_portal(&mut self) -> Option<(Box<str>, Portal)> {
        self.unnamed.take().map(|portal| (Box::default(), portal)).or_else(|| self.portals.pop_first())
    }
}

/// Whether a text holds no statement: only blanks, comments and semicolons.
pub(super) fn is_blank(sql: &str) -> bool {
    let mut rest = sql.as_bytes();
    loop {
        rest = match rest {
            [] => return true,
            [byte, after @ ..] if byte.is_ascii_whitespace() || *byte == b';' => after,
            [b'-', b'-', after @ ..] => {
                &after[after.iter().take_while(|byte| !matches!(byte, b'\n' | b'\r')).count()..]
            }
            [b'/', b'*', after @ ..] => match comment_end(after) {
                Some(end) => &after[end..],
                None => return false,
            },
            _ => return false,
        }
    }
}

/// The end of a comment whose opening has been read; comments nest.
fn comment_end(bytes: &[u8]) -> Option<usize> {
    let (mut depth, mut at) = (1usize, 0);
    while depth > 0 {
        match bytes.get(at..at + 2)? {
            b"*/" => depth -= 1,
            b"/*" => depth += 1,
            _ => {
                at += 1;
                continue;
            }
        }
        at += 2;
    }
    Some(at)
}
