//! The answers of a database, and their comparison.
//!
//! Rows are compared as a multiset, and in order as far as ORDER BY decides it: the sort columns must have the same
//! values row by row. Errors are compared by SQLSTATE.
//!
//! [`excuses`](super::excuses) lists the acceptable differences.

use std::fmt;

/// A column of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// The OID of its type.
    pub ty: u32,
}

/// Values as text; `None` is NULL.
pub type Row = Vec<Option<String>>;

/// An answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Rows. Without rows, the columns may be unknown.
    Rows {
        /// Its columns.
        columns: Vec<Column>,
        /// In the order in which they came.
        rows: Vec<Row>,
    },
    /// The number of rows written.
    Done(u64),
    /// An error.
    Failed {
        state: String,
        /// The message.
        message: String,
    },
}

/// The aspect in which two answers differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DifferenceKind {
    /// One failed, or with another SQLSTATE.
    Error,
    /// Names or types of columns.
    Columns,
    /// The rows.
    Rows,
    /// Their order.
    Order,
}

impl Answer {
    /// Rows of one column.
    pub fn lines(lines: impl IntoIterator<Item = String>) -> Answer {
        Answer::Rows { columns: Vec::new(), rows: lines.into_iter().map(|line| vec![Some(line)]).collect() }
    }

    /// The SQLSTATE of an error.
    pub fn state(&self) -> Option<&str> {
        match self {
            Answer::Failed { state, .. } => Some(state),
            _ => None,
        }
    }

    /// Whether it is an error with this SQLSTATE, whose message has this part.
    pub(super) fn is_error(&self, of_state: &str, part: &str) -> bool {
        matches!(self, Answer::Failed { state, message } if state == of_state && message.contains(part))
    }

    /// Sorted rows, numbers without the zeros at their end.
    pub(super) fn plain(&self) -> Vec<Row> {
        let Answer::Rows { rows, .. } = self else { return Vec::new() };
        let plain = |row: &Row| row.iter().map(|value| value.as_deref().map(plain)).collect();
        let mut rows: Vec<Row> = rows.iter().map(plain).collect();
        rows.sort_unstable();
        rows
    }

    /// The aspect in which two answers differ, if any. `keys` names the columns by which the rows are ordered.
    pub fn difference(&self, other: &Answer, keys: &[&str]) -> Option<DifferenceKind> {
        match (self, other) {
            (Answer::Failed { state: left, .. }, Answer::Failed { state: right, .. }) => {
                (left != right).then_some(DifferenceKind::Error)
            }
            (Answer::Failed { .. }, _) | (_, Answer::Failed { .. }) => Some(DifferenceKind::Error),
            (Answer::Rows { columns, rows }, Answer::Rows { columns: others, rows: theirs }) => {
                if !rows.is_empty() && !theirs.is_empty() && columns != others {
                    return Some(DifferenceKind::Columns);
                }
                if sorted(rows) != sorted(theirs) {
                    return Some(DifferenceKind::Rows);
                }
                let places: Vec<usize> =
                    keys.iter().filter_map(|key| columns.iter().position(|column| column.name == *key)).collect();
                // Equal values may look different.
                let in_order = |rows: &[Row]| -> Vec<Row> {
                    let key = |row: &Row| places.iter().map(|at| row[*at].as_deref().map(plain)).collect();
                    rows.iter().map(key).collect()
                };
                (in_order(rows) != in_order(theirs)).then_some(DifferenceKind::Order)
            }
            (left, right) => (left != right).then_some(DifferenceKind::Rows),
        }
    }

    /// A short key that groups errors of one kind: the message without its names, types, numbers and strings.
    pub fn outline(&self) -> String {
        match self {
            Answer::Rows { .. } | Answer::Done(_) => "an answer".into(),
            Answer::Failed { state, message } => {
                let mut words: Vec<&str> = message.split('"').step_by(2).collect();
                words.truncate(2);
                let plain = words.join("_").replace(|c: char| c.is_ascii_digit(), "");
                let plain = plain.split('(').next().unwrap_or_default();
                format!("{state} {plain}")
            }
        }
    }
}

/// A number without the zeros at its end; any other text as it is.
fn plain(value: &str) -> String {
    match value.split_once('.') {
        _ if value == "-0" => "0".to_owned(),
        Some((whole, digits)) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            format!("{whole}.{digits}").trim_end_matches('0').trim_end_matches('.').to_owned()
        }
        _ => value.trim_end().to_owned(),
    }
}

fn sorted(rows: &[Row]) -> Vec<&Row> {
    let mut rows: Vec<&Row> = rows.iter().collect();
    rows.sort_unstable();
    rows
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Answer::Failed { state, message } => write!(f, "ERROR {state}: {}", message.replace('\n', " ")),
            Answer::Done(count) => write!(f, "{count} rows written"),
            Answer::Rows { columns, rows } => {
                let names: Vec<String> =
                    columns.iter().map(|column| format!("{} {}", column.name, column.ty)).collect();
                write!(f, "{} rows ({})", rows.len(), names.join(", "))?;
                for row in rows.iter().take(8) {
                    let values: Vec<&str> = row.iter().map(|value| value.as_deref().unwrap_or("NULL")).collect();
                    write!(f, " | {}", values.join(", "))?;
                }
                if rows.len() > 8 { write!(f, " | ...") } else { Ok(()) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(values: &[&str]) -> Answer {
        let columns = vec![Column { name: "c0".into(), ty: 23 }];
        Answer::Rows { columns, rows: values.iter().map(|value| vec![Some((*value).to_owned())]).collect() }
    }

    #[test]
    fn order_counts_where_it_was_asked_for() {
        let (left, right) = (rows(&["1", "2"]), rows(&["2", "1"]));
        assert_eq!(left.difference(&right, &[]), None);
        assert_eq!(left.difference(&right, &["c0"]), Some(DifferenceKind::Order));
        assert_eq!(left.difference(&rows(&["1", "2", "2"]), &[]), Some(DifferenceKind::Rows));
    }
}
