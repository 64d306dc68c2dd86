//! Keys in readable form, `/table/index/value/...`, and the rule for which role sees their values.
//!
//! Samples of commits and traces of slow statements keep their keys as text, which does not identify a table, and which
//! may come from a node of an earlier release. Their values are hidden when they are read, unless the role may read all
//! data.
//!
//! Invariant: the values in a key are row data, so a role sees them only if it may read all rows of their table.

use crate::catalog::{index_span, table_of_key};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{ActingRole, CatalogView, FIRST_USER_OID, Index, IndexId, Table};
use quorate_storage::Span;
use quorate_storage::keys::{ARBITER_PREFIX, USER_PREFIX};
use quorate_types::row::{TableKeyPrefix, decode_key};
use std::sync::Arc;

/// A role that looks at keys without reading their rows.
#[derive(Clone, Copy)]
pub struct KeyRedactor<'a> {
    pub actor: &'a ActingRole,
    /// The source of names and types.
    pub catalog: &'a CatalogView,
    /// The catalog whose rights and policies count.
    pub rights: &'a CatalogView,
}

impl<'a> KeyRedactor<'a> {
    /// Whether the role may see the values in a key: it may read the table, and no policy applies to it.
    pub fn may_see_values(self, key: &[u8]) -> bool {
        let KeyRedactor { actor, rights, .. } = self;
        if actor.superuser || !is_user_key(key) {
            return true;
        }
        let Some(table) = table_of_key(rights, key) else { return false };
        let reads = |table: &Arc<Table>| {
            actor.rights_on(rights, ObjectClass::Schema, table.schema.0).has(Rights::USAGE)
                && actor.rights_on(rights, ObjectClass::Table, table.id.0).has(Rights::SELECT)
        };
        with_ancestors(rights, table).any(reads)
            && !with_ancestors(rights, table).any(|table| rights.hides_rows(actor, table))
    }

    /// The text of a key, with `<hidden>` for values that the role may not see.
    pub fn key_text(self, key: &[u8]) -> String {
        text_of(self.catalog, key, self.may_see_values(key))
    }

    /// A text of [`recorded_key_text`] as the role may see it.
    pub(crate) fn redact_recorded_key(self, text: String) -> String {
        if self.actor.can_read_all_data() { text } else { hide_values(&text) }
    }

    /// The trace of a commit, whose keys are texts of [`recorded_key_text`], as the role may see it.
    pub(crate) fn redact_recorded_trace(self, trace: String) -> String {
        if self.actor.can_read_all_data() {
            return trace;
        }
        // Earlier releases record line breaks in values, so a line that is no step continues a value.
        let mut lines = trace.split('\n');
        let heading = lines.next().map(str::to_owned);
        let steps = lines.filter(|line| is_trace_step(line)).map(hide_values_in_step);
        Vec::from_iter(heading.into_iter().chain(steps)).join("\n")
    }
}

/// Replaces all that follows the table and the index in the text of a key. A slash in their names only hides more.
fn hide_values(text: &str) -> String {
    match text.match_indices('/').nth(2) {
        Some((end, _)) => format!("{}/<hidden>", &text[..end]),
        None => text.to_owned(),
    }
}

/// Whether a line begins like `  +0.213 ms prepare: PREPARED r12 /account/pkey/1 (1.330 ms)`.
fn is_trace_step(line: &str) -> bool {
    let start = line.strip_prefix("  +").and_then(|rest| rest.split_once(" ms "));
    start.is_some_and(|(time, _)| is_milliseconds(time))
}

/// Hides the values in a step of a trace, and keeps the duration that follows them.
fn hide_values_in_step(line: &str) -> String {
    let ending = line.strip_suffix(" ms)").and_then(|rest| rest.rsplit_once(" ("));
    match ending.filter(|(_, time)| is_milliseconds(time)) {
        Some((step, time)) => format!("{} ({time} ms)", hide_values(step)),
        None => hide_values(line),
    }
}

fn is_milliseconds(text: &str) -> bool {
    text.contains('.') && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// `/table/index/values` of a key, for a reader of its row.
pub fn key_text(view: &CatalogView, key: &[u8]) -> String {
    text_of(view, key, true)
}

/// The text of a key that is kept for monitors to read later: without its values if the table has row security.
pub fn recorded_key_text(view: &CatalogView, key: &[u8]) -> String {
    let is_open = |table: &Arc<Table>| !with_ancestors(view, table).any(|table| table.security.enabled);
    let text = text_of(view, key, !is_user_key(key) || table_of_key(view, key).is_some_and(is_open));
    // A trace has one line for each step.
    if text.contains('\n') { text.replace('\n', "\\n") } else { text }
}

/// Whether a key is that of a table, and not the system's own.
fn is_user_key(key: &[u8]) -> bool {
    TableKeyPrefix::parse(key).is_some_and(|(storage, ..)| storage >= FIRST_USER_OID)
}

fn with_ancestors<'a>(view: &'a CatalogView, table: &'a Arc<Table>) -> impl Iterator<Item = &'a Arc<Table>> {
    std::iter::once(table).chain(view.ancestors(table))
}

fn text_of(view: &CatalogView, key: &[u8], with_values: bool) -> String {
    let Some((storage, index, rest)) = TableKeyPrefix::parse(key) else {
        if let [ARBITER_PREFIX, slot] = key {
            return format!("/arbiter/{slot}");
        }
        if let [USER_PREFIX, storage @ ..] = key
            && let Some(group) =
                storage.try_into().ok().map(u32::from_be_bytes).filter(|id| TableKeyPrefix::is_group(*id))
        {
            return format!("/{}", storage_name(group));
        }
        return key.iter().map(|byte| format!("{byte:02x}")).collect();
    };
    let found = view.table_of_keys(storage, index);
    let name = found.map_or_else(|| storage_name(storage), |table| table.name.clone());
    let found = found.and_then(|table| Some((table, table.index(IndexId(index))?)));
    let index_name = found.map_or_else(|| index.to_string(), |(_, index)| index.name.clone());
    if !with_values && !rest.is_empty() {
        return format!("/{name}/{index_name}/<hidden>");
    }
    let values = found.map_or_else(|| hex(rest), |(table, index)| format_key_columns(table, index, rest));
    format!("/{name}/{index_name}{values}")
}

/// Stands for a table that is not known.
fn storage_name(storage: u32) -> String {
    if TableKeyPrefix::is_group(storage) { format!("group {storage:08x}") } else { storage.to_string() }
}

fn hex(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return String::new();
    }
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("/0x{digits}")
}

fn format_key_columns(table: &Table, index: &Index, mut rest: &[u8]) -> String {
    let mut out = String::new();
    for key in &index.columns {
        let Some(column) = table.column(key.column).filter(|_| !rest.is_empty()) else {
            out.push_str(&hex(rest));
            break;
        };
        match decode_key(&mut rest, &column.ty, key.descending) {
            Ok(value) if value.is_null() => out.push_str("/NULL"),
            Ok(value) => {
                out.push('/');
                out.push_str(&value.to_text(&Default::default()));
            }
            Err(_) => {
                out.push_str(&hex(rest));
                break;
            }
        }
    }
    out
}

/// Names of the tables with keys in the span.
pub(super) fn table_names_in_span(view: &CatalogView, span: &Span) -> Option<String> {
    let names: Vec<String> = view
        .tables()
        .filter(|table| table.all_indexes().any(|index| index_span(table, index.id).overlaps(span)))
        .map(|table| table.name.clone())
        .collect();
    (!names.is_empty()).then(|| names.join(", "))
}
