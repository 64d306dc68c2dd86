//! The first line of a file for `.import`, and the columns that it sends the fields to.
//!
//! ```text
//!   the table      the first line
//!   is new         names its columns, all of type text
//!   exists         is a header if each field names a column, in any order; a row if none does; else an error
//! ```
//! A header may begin with fields without a name, which pandas and R write above the names of rows, and may end with
//! delimiters.

use crate::client::SqlError;
use crate::repl::csv::{Kind, SKIP_TITLE};

/// A column that takes values.
#[derive(Clone, Debug)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) has_default: bool,
}

/// The fields without the empty ones at their end.
pub(super) fn without_trailing(fields: &[String]) -> &[String] {
    &fields[..fields.iter().rposition(|field| !field.is_empty()).map_or(fields.len(), |last| last + 1)]
}

/// The number of fields without a name at the start of a header.
pub(super) fn unnamed(fields: &[String]) -> usize {
    fields.iter().position(|field| !field.is_empty()).unwrap_or(0)
}

/// The name that a new table has for a field without one.
pub(super) fn default_name(at: usize) -> String {
    format!("column{}", at + 1)
}

/// The columns of a new table, with names in lower case as SQL would fold them.
pub(super) fn new_columns(fields: &[String]) -> Result<Vec<Column>, SqlError> {
    let fields = without_trailing(fields);
    expect_names(fields)?;
    let mut names: Vec<String> = fields.iter().map(|name| name.to_ascii_lowercase()).collect();
    for at in 0..unnamed(fields) {
        let mut name = default_name(at);
        while names.contains(&name) {
            name.push('_');
        }
        names[at] = name;
    }
    Ok(names.into_iter().map(|name| Column { name, kind: Kind::Text, has_default: false }).collect())
}

/// The column of each field, if the fields are a header. With `skip`, a line that is only partly a header is a row.
///
/// A field without a name goes to the column in its place, unless that has another field or a default: an index of
/// pandas must not take the place of a serial key.
pub(super) fn named_columns(
    fields: &[String],
    columns: &[Column],
    skip: Option<usize>,
) -> Result<Option<Vec<Option<Column>>>, SqlError> {
    if skip == Some(0) && fields.iter().any(String::is_empty) {
        return Ok(None);
    }
    let plain = |name: &str| name.to_lowercase().replace([' ', '_', '-'], "");
    let column = |field: &String| {
        let exact = columns.iter().find(|column| column.name == *field);
        exact.or_else(|| columns.iter().find(|column| plain(&column.name) == plain(field)))
    };
    let has_gaps = fields.iter().any(String::is_empty);
    let fields = without_trailing(fields);
    let (unnamed, names) = fields.split_at(unnamed(fields));
    // One word among empty fields is more likely a row whose value happens to be the name of a column.
    if skip.is_some() && has_gaps && names.len() < 2 && columns.len() > 1 {
        return Ok(None);
    }
    let named: Vec<&Column> = names.iter().filter_map(column).collect();
    if let Some(stranger) = names.iter().find(|name| column(name).is_none()) {
        if skip.is_some() || named.is_empty() {
            return Ok(None);
        }
        let message = format!("the first line looks like a header, but the table has no column \"{stranger}\"");
        return Err(
            SqlError::usage(message).with_hint("To load by position, use --skip 1; if the line is a row, --skip 0.")
        );
    }
    let is_free = |column: &&Column| !column.has_default && named.iter().all(|taken| taken.name != column.name);
    let leading = (0..unnamed.len()).map(|at| columns.get(at).filter(is_free));
    Ok(Some(leading.chain(named.iter().copied().map(Some)).map(|column| column.cloned()).collect()))
}

/// Whether a row could be a header in some other table or language.
pub(super) fn is_like_names(fields: &[String], columns: usize) -> bool {
    let is_name = |field: &String| field.starts_with(|c: char| c.is_alphabetic() || c == '_') && !field.contains('@');
    fields.iter().take(columns).skip(unnamed(fields)).all(is_name)
}

fn expect_names(fields: &[String]) -> Result<(), SqlError> {
    match (unnamed(fields)..fields.len()).find(|at| fields[*at].is_empty()) {
        Some(at) => Err(SqlError::usage(format!("field {} of the header has no name", at + 1))
            .with_hint(format!("Name it in the file. {SKIP_TITLE}"))),
        None => Ok(()),
    }
}
