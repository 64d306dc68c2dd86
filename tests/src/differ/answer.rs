//! The answers of a database, and their comparison.
//!
//! Rows are compared as a multiset, and in order as far as ORDER BY decides it: the sort columns must have the same
//! values row by row. Errors are compared by SQLSTATE.
//!
//! [`EXPLAINED`] lists the acceptable differences, each with its reason.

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

/// An acceptable difference.
pub struct Explanation {
    /// Its name in counts.
    pub name: &'static str,
    /// Why both answers are right, or why it is known.
    pub why: &'static str,
    fits: fn(&Answer, &Answer, &str, DifferenceKind) -> bool,
}

/// All acceptable differences.
pub const EXPLAINED: &[Explanation] = &[
    Explanation {
        name: "too slow",
        why: "a side gave up after the time that the tester sets",
        fits: |left, right, _, _| left.state() == Some("57014") || right.state() == Some("57014"),
    },
    Explanation {
        name: "not implemented",
        why: "Quorate says that it does not have it, with 0A000",
        fits: |_, right, _, _| right.state() == Some("0A000"),
    },
    Explanation {
        name: "FULL JOIN",
        why: "PostgreSQL joins so on equalities only, Quorate on any condition",
        fits: |left, _, _, _| matches!(left, Answer::Failed { message, .. } if message.starts_with("FULL JOIN is only")),
    },
    Explanation {
        name: "errors of values",
        why: "an overflow, a division by zero or a bad text is met only where the plan evaluates it: rows that another \
              condition removes, constants of branches that are not taken",
        fits: |left, right, sql, kind| {
            let has_rows = sql.contains(" FROM ") || sql.starts_with("UPDATE");
            kind == DifferenceKind::Error && has_rows && meets_values(left, right)
        },
    },
    Explanation {
        name: "constants beside NULL",
        why: "Quorate folds a strict operator with a NULL operand at once; PostgreSQL first computes the other one if it is constant",
        fits: |left, right, sql, _| {
            left.state().is_some_and(|state| state.starts_with("22"))
                && right.state().is_none()
                && has_null_operand(sql)
        },
    },
    Explanation {
        name: "infinite intervals",
        why: "PostgreSQL has had them since version 17, and before that refuses the arithmetic that gives one",
        fits: |left, right, sql, _| {
            left.state() == Some("22008") && right.state().is_none() && sql.to_lowercase().contains("infinity")
        },
    },
    Explanation {
        name: "internal errors",
        why: "PostgreSQL fails with XX000 where it lacks a conversion, Quorate says which",
        fits: |left, right, _, _| left.state() == Some("XX000") && right.state() == Some("42846"),
    },
    Explanation {
        name: "several errors",
        why: "several rows of a statement that writes cannot be: PostgreSQL tells what is wrong with the first, Quorate makes the \
              values of many, then looks at each, then at the keys",
        fits: |left, right, _, _| {
            let step = |answer: &Answer| match answer.state()? {
                "23502" | "23514" => Some(1),
                "23503" | "23505" | "21000" => Some(2),
                state => state.starts_with("22").then_some(0),
            };
            step(left).zip(step(right)).is_some_and(|(left, right)| left != right)
        },
    },
    Explanation {
        name: "columns that EXISTS does not read",
        why: "PostgreSQL looks at the select list under EXISTS, whose values nobody reads, and refuses ungrouped columns there",
        fits: |left, right, sql, _| {
            let refused = |message: &str| message.starts_with("subquery uses ungrouped column");
            matches!(left, Answer::Failed { message, .. } if refused(message))
                && right.state().is_none()
                && sql.contains("EXISTS (SELECT")
        },
    },
    Explanation {
        name: "merged columns in subqueries",
        why: "PostgreSQL takes a column of FULL JOIN ... USING for its two sides, and finds them ungrouped in a subquery",
        fits: |left, right, sql, _| {
            let Answer::Failed { message, .. } = left else { return false };
            let name = message.strip_prefix("subquery uses ungrouped column \"");
            let column = name.and_then(|name| name.split('"').next()?.rsplit('.').next());
            let lists = sql.split(" FULL JOIN ").skip(1).flat_map(|rest| rest.split(" USING (").skip(1));
            let mut merged = lists.filter_map(|rest| rest.split(')').next()).flat_map(|list| list.split(", "));
            right.state().is_none() && merged.any(|name| Some(name) == column)
        },
    },
    Explanation {
        name: "equal values",
        why: "of values that are equal and look different (1.0 and 1.00, 0 and -0), any may stand for its group",
        fits: |left, right, sql, kind| {
            matches!(kind, DifferenceKind::Rows | DifferenceKind::Order)
                && chooses(sql)
                && left.plain() == right.plain()
        },
    },
];

/// Whether the answers differ at most in an error that depends on which values were evaluated.
fn meets_values(left: &Answer, right: &Answer) -> bool {
    // 0A000 comes from operations that multi-dimensional arrays do not support.
    let of_value = |answer: &Answer| {
        answer.state().is_none_or(|state| state.starts_with("22") || ["21000", "0A000"].contains(&state))
    };
    of_value(left) && of_value(right)
}

/// Whether a NULL stands beside an arithmetic operator.
fn has_null_operand(sql: &str) -> bool {
    let is_operator = |word: &str| ["+", "-", "*", "/", "%"].contains(&word);
    let is_null = |word: &str| word.trim_start_matches('(').starts_with("NULL::");
    let words = Vec::from_iter(sql.split(' '));
    words.windows(2).any(|pair| is_operator(pair[0]) && is_null(pair[1]) || is_null(pair[0]) && is_operator(pair[1]))
}

/// Whether a statement takes one of several equal values.
fn chooses(sql: &str) -> bool {
    ["DISTINCT", "GROUP BY", "UNION", "EXCEPT", "INTERSECT", "min(", "max(", "greatest(", "least(", "USING", "NATURAL"]
        .iter()
        .any(|word| sql.contains(word))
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

    /// Sorted rows, numbers without the zeros at their end.
    fn plain(&self) -> Vec<Row> {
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

    /// The explanation of a difference, if it is acceptable.
    pub fn explained(&self, other: &Answer, sql: &str, kind: DifferenceKind) -> Option<&'static str> {
        EXPLAINED.iter().find(|known| (known.fits)(self, other, sql, kind)).map(|known| known.name)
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

    #[test]
    fn only_what_is_listed_is_explained() {
        let failed = |state: &str| Answer::Failed { state: state.into(), message: String::new() };
        let explained = |left: &Answer, right: &Answer, sql| {
            left.difference(right, &[]).and_then(|kind| left.explained(right, sql, kind))
        };
        let sql = "SELECT 1 / i FROM t";
        assert_eq!(explained(&failed("22012"), &rows(&["1"]), sql), Some("errors of values"));
        assert_eq!(explained(&failed("22012"), &rows(&["1"]), "SELECT 1 / 0"), None);
        assert_eq!(explained(&failed("22012"), &failed("42883"), sql), None);
        assert_eq!(explained(&rows(&["1.0"]), &rows(&["1.00"]), "SELECT DISTINCT n FROM t"), Some("equal values"));
        assert_eq!(explained(&rows(&["1.0"]), &rows(&["1.00"]), "SELECT n FROM t"), None);
    }
}
