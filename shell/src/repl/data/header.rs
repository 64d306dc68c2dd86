//! The first line of a file, and the columns that it sends the fields to.
//!
//! ```text
//!   the table      the first line
//!   is new         names its columns
//!   exists         is a header if each field names a column, in any order; a row if none does; else an error
//! ```
//! A header may begin with fields without a name, which pandas and R write above the names of rows, and may end with
//! delimiters. A new table has columns for those as far as some row has a value there.

use crate::client::SqlError;
use crate::repl::csv::{CsvColumnKind, SKIP_TITLE_HINT};
use std::collections::{BTreeMap, BTreeSet};

/// The bytes of a name that the server keeps.
pub(super) const MAX_NAME_BYTES: usize = 63;

/// A column of the table.
#[derive(Clone, Debug)]
pub(super) struct HeaderColumn {
    pub(super) name: String,
    pub(super) kind: CsvColumnKind,
    /// The type, as `format_type` names it.
    pub(super) ty: String,
    pub(super) has_default: bool,
    pub(super) is_generated: bool,
}

impl HeaderColumn {
    /// A column of a new table.
    pub(super) fn new(name: String, (ty, kind): (&str, CsvColumnKind)) -> HeaderColumn {
        HeaderColumn { name, kind, ty: ty.to_owned(), has_default: false, is_generated: false }
    }
}

/// The fields without the empty ones at their end.
pub(super) fn trim_trailing_empty(fields: &[String]) -> &[String] {
    &fields[..fields.iter().rposition(|field| !field.is_empty()).map_or(fields.len(), |last| last + 1)]
}

/// The number of fields without a name at the start of a header.
pub(super) fn count_leading_unnamed(fields: &[String]) -> usize {
    fields.iter().position(|field| !field.is_empty()).unwrap_or(0)
}

/// The name that a new table has for a field without one.
pub(super) fn default_name(at: usize) -> String {
    format!("column{}", at + 1)
}

/// A name of its own for each field, in lower case as SQL would fold it. The second `note` is `note_2`.
pub(super) fn distinct_names(fields: &[String]) -> Vec<String> {
    let cut = |name: &str, room: usize| name[..name.floor_char_boundary(MAX_NAME_BYTES - room)].to_owned();
    let written: Vec<String> = fields.iter().map(|field| cut(&field.to_ascii_lowercase(), 0)).collect();
    let (mut taken, mut counts) = (BTreeSet::from_iter(written.clone()), BTreeMap::new());
    let mut names = Vec::with_capacity(written.len());
    for (at, field) in written.iter().enumerate() {
        let count: &mut usize = counts.entry(field).or_default();
        *count += 1;
        let name = if field.is_empty() {
            std::iter::successors(Some(default_name(at)), |name| Some(format!("{name}_")))
                .find(|it| taken.insert(it.clone()))
        } else if *count > 1 {
            let suffixes = (*count..usize::MAX).map(|number| format!("_{number}"));
            suffixes.map(|suffix| cut(field, suffix.len()) + &suffix).find(|it| taken.insert(it.clone()))
        } else {
            None
        };
        names.push(name.unwrap_or_else(|| field.clone()));
    }
    names
}

/// The column with this name, or else with one that differs only in case and in the marks between words.
pub(super) fn find_column<'c>(columns: &'c [HeaderColumn], name: &str) -> Option<&'c HeaderColumn> {
    let plain = |name: &str| name.to_lowercase().replace([' ', '_', '-'], "");
    let exact = columns.iter().find(|column| column.name == name);
    exact.or_else(|| columns.iter().find(|column| plain(&column.name) == plain(name)))
}

/// The column of each field, if the fields are a header. With `skip`, a line that is only partly a header is a row.
///
/// A field without a name goes to the column in its place, unless that has another field or a default: an index of
/// pandas must not take the place of a serial key.
pub(super) fn named_columns(
    fields: &[String],
    columns: &[HeaderColumn],
    skip: Option<usize>,
) -> Result<Option<Vec<Option<HeaderColumn>>>, SqlError> {
    if skip == Some(0) && fields.iter().any(String::is_empty) {
        return Ok(None);
    }
    let column = |field: &String| find_column(columns, field);
    let has_gaps = fields.iter().any(String::is_empty);
    let named_end = trim_trailing_empty(fields).len();
    // One word among empty fields is more likely a row whose value happens to be the name of a column.
    if skip.is_some() && has_gaps && named_end - count_leading_unnamed(fields) < 2 && columns.len() > 1 {
        return Ok(None);
    }
    // An earlier import may have made columns for the unnamed fields at the end.
    let has_column = |at: &usize| columns.iter().any(|column| column.name == default_name(*at));
    let fields = &fields[..named_end + (named_end..fields.len()).take_while(has_column).count()];
    let (unnamed, names) = fields.split_at(count_leading_unnamed(fields));
    let (mut named, mut stranger) = (Vec::<&HeaderColumn>::new(), None);
    // A repeated or unnamed field goes to the column that a new table would have for it.
    for (name, distinct) in names.iter().zip(&distinct_names(fields)[unnamed.len()..]) {
        let (own, made) = (column(name), columns.iter().find(|column| column.name == *distinct));
        match own.filter(|own| named.iter().all(|taken| taken.name != own.name)).or(made).or(own) {
            Some(column) => named.push(column),
            None => stranger = stranger.or(Some(name)),
        }
    }
    if let Some(stranger) = stranger {
        if skip.is_some() || names.iter().all(|name| column(name).is_none()) {
            return Ok(None);
        }
        let message = format!("the first line looks like a header, but the table has no column \"{stranger}\"");
        return Err(SqlError::usage_error(message)
            .with_hint("To load by position, use --skip 1; if the line is a row, --skip 0."));
    }
    let is_free = |column: &&HeaderColumn| !column.has_default && named.iter().all(|taken| taken.name != column.name);
    let leading = (0..unnamed.len()).map(|at| columns.get(at).filter(is_free));
    Ok(Some(leading.chain(named.iter().copied().map(Some)).map(|column| column.cloned()).collect()))
}

/// Whether a row could be a header in some other table or language.
pub(super) fn looks_like_header(fields: &[String], columns: usize) -> bool {
    fields.iter().take(columns).skip(count_leading_unnamed(fields)).all(|field| looks_like_name(field))
}

pub(super) fn looks_like_name(field: &str) -> bool {
    field.starts_with(|c: char| c.is_alphabetic() || c == '_') && !field.contains('@')
}

/// Judges the header of a new table. A line with at least as many gaps as names may be a title: it is taken for a header
/// if it has several words and nothing else, which returns a warning, or if the user has confirmed it.
pub(super) fn check_unnamed_fields(fields: &[String], is_confirmed: bool) -> Result<Option<String>, SqlError> {
    let (gaps, names): (Vec<usize>, Vec<usize>) =
        (count_leading_unnamed(fields)..fields.len()).partition(|at| fields[*at].is_empty());
    let Some(at) = gaps.first().filter(|_| gaps.len() >= names.len() && !is_confirmed) else { return Ok(None) };
    if names.len() > 1 && names.iter().all(|at| looks_like_name(&fields[*at])) {
        return Ok(Some(format!(
            "the first line was taken for the header, although {} fields have no name",
            gaps.len()
        )));
    }
    Err(SqlError::usage_error(format!("field {} of the header has no name", at + 1)).with_hint(format!(
        "Name it in the file, or confirm a header on the first line with --skip 0. {SKIP_TITLE_HINT}"
    )))
}
