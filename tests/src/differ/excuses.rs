//! The acceptable differences between two answers to a statement, each with its reason.
//!
//! Quorate's own plans may differ in little: in which of several equal values they show, and in which errors of values
//! they meet. SQL leaves open whether a condition meets a row that another condition removes, so `OPEN_ERRORS` may
//! come and go. The generator writes a division, a cast of a text to a number and a search in an array only behind a
//! guard that every plan must respect, so their errors have no excuse. Neither has a timeout of Quorate.

use super::answer::{Answer, DifferenceKind};

/// The errors of expressions that the generator does not guard: SQLSTATE and a part of the message.
const OPEN_ERRORS: &[(&str, &str)] = &[
    ("22000", "argument must be empty or one-dimensional array"),
    ("22001", "value too long"),
    ("22003", "out of range"),
    ("22003", "overflow"),
    ("22008", "out of range"),
    ("22008", "cannot subtract infinite"),
    ("22025", "LIKE pattern must not end with escape character"),
    ("2202E", "cannot concatenate incompatible arrays"),
];

/// The messages with which Quorate may refuse, as 0A000, a statement that PostgreSQL takes.
const REFUSALS: &[&str] = &["FULL JOIN with a subquery that reads both sides"];

/// Two answers that differ.
#[derive(Clone, Copy, Debug)]
pub struct Disagreement<'a> {
    /// The answer of PostgreSQL, or of the plan that follows the text most closely.
    pub expected: &'a Answer,
    /// The answer of Quorate.
    pub actual: &'a Answer,
    /// Whether PostgreSQL has given the expected answer.
    pub is_with_postgres: bool,
    /// The statement.
    pub sql: &'a str,
    /// The aspect in which the answers differ.
    pub kind: DifferenceKind,
}

/// An acceptable difference.
pub struct Excuse {
    /// The name under which it is counted.
    pub name: &'static str,
    /// Why both answers are right, or why the difference is known.
    pub why: &'static str,
    fits: fn(&Disagreement<'_>) -> bool,
}

/// Differences that are acceptable between any two sides.
const BETWEEN_PLANS: &[Excuse] = &[
    Excuse {
        name: "an error is avoided",
        why: "a plan need not compute a value that the answer does not depend on",
        fits: |it| {
            let has_choice = it.reads_rows() || it.sql.contains(" OR ") || it.sql.contains(" AND ");
            has_choice && is_open_error(it.expected) && it.actual.state().is_none()
        },
    },
    Excuse {
        name: "an error is met",
        why: "an unguarded expression may be computed for a row that another condition removes",
        fits: |it| it.reads_rows() && it.expected.state().is_none() && is_open_error(it.actual),
    },
    Excuse {
        name: "another error is first",
        why: "two values cannot be computed, and their order is open",
        fits: |it| is_open_error(it.expected) && is_open_error(it.actual),
    },
    Excuse {
        name: "several wrong rows",
        why: "PostgreSQL tells what is wrong with the first row that is written; Quorate makes the values of many, \
              then checks each, then the keys",
        fits: |it| {
            let step = |answer: &Answer| match answer.state()? {
                "23502" | "23514" => Some(1),
                "23503" | "23505" | "21000" => Some(2),
                _ => is_open_error(answer).then_some(0),
            };
            step(it.expected).zip(step(it.actual)).is_some_and(|(expected, actual)| expected != actual)
        },
    },
    Excuse {
        name: "equal values",
        why: "of values that are equal and look different (1.0 and 1.00, 0 and -0), any may stand for its group",
        fits: |it| {
            matches!(it.kind, DifferenceKind::Rows | DifferenceKind::Order)
                && matches!(it.expected, Answer::Rows { .. })
                && chooses(it.sql)
                && it.expected.plain() == it.actual.plain()
        },
    },
];

/// Differences that are acceptable only between PostgreSQL and Quorate.
const WITH_POSTGRES: &[Excuse] = &[
    Excuse {
        name: "PostgreSQL is too slow",
        why: "it gave up after the time that the tester sets",
        fits: |it| it.expected.state() == Some("57014"),
    },
    Excuse {
        name: "not implemented",
        why: "Quorate refuses it with 0A000, and the message is a listed one",
        fits: |it| REFUSALS.iter().any(|message| it.actual.is_error("0A000", message)),
    },
    Excuse {
        name: "FULL JOIN",
        why: "PostgreSQL joins so on equalities only, Quorate on any condition",
        fits: |it| it.expected.is_error("0A000", "FULL JOIN is only") && !is_fault(it.actual),
    },
    Excuse {
        name: "conditions below INTERSECT",
        why: "PostgreSQL moves a condition into the branches, where it meets the rows that INTERSECT removes",
        fits: |it| it.expected.state() == Some("22012") && it.actual.state().is_none() && it.sql.contains("INTERSECT"),
    },
    Excuse {
        name: "constants beside NULL",
        why: "Quorate folds a strict operator with a NULL operand at once; PostgreSQL first computes the other one \
              if it is constant",
        fits: |it| is_open_error(it.expected) && it.actual.state().is_none() && has_null_operand(it.sql),
    },
    Excuse {
        name: "infinite intervals",
        why: "PostgreSQL has had them since version 17, and before that refuses the arithmetic that gives one",
        fits: |it| {
            it.expected.state() == Some("22008")
                && it.actual.state().is_none()
                && it.sql.to_lowercase().contains("infinity")
        },
    },
    Excuse {
        name: "internal errors",
        why: "PostgreSQL fails with XX000 where it lacks a conversion, Quorate says which",
        fits: |it| it.expected.state() == Some("XX000") && it.actual.state() == Some("42846"),
    },
    Excuse {
        name: "columns that EXISTS does not read",
        why: "PostgreSQL looks at the select list under EXISTS, whose values are not read, and refuses ungrouped \
              columns there. Quorate runs the statement, whose rows may then violate a constraint",
        fits: |it| {
            it.expected.is_error("42803", "subquery uses ungrouped column")
                && it.actual.state().is_none_or(|state| state.starts_with("23"))
                && it.sql.contains("EXISTS (SELECT")
        },
    },
    Excuse {
        name: "merged columns in subqueries",
        why: "PostgreSQL takes a column of FULL JOIN ... USING for its two sides, and finds them ungrouped in a subquery",
        fits: |it| {
            let Answer::Failed { message, .. } = it.expected else { return false };
            let name = message.strip_prefix("subquery uses ungrouped column \"");
            let column = name.and_then(|name| name.split('"').next()?.rsplit('.').next());
            let lists = it.sql.split(" FULL JOIN ").skip(1).flat_map(|rest| rest.split(" USING (").skip(1));
            let mut merged = lists.filter_map(|rest| rest.split(')').next()).flat_map(|list| list.split(", "));
            it.actual.state().is_none() && merged.any(|name| Some(name) == column)
        },
    },
];

/// All excuses.
pub fn all() -> impl Iterator<Item = &'static Excuse> {
    BETWEEN_PLANS.iter().chain(WITH_POSTGRES)
}

impl Disagreement<'_> {
    /// The name of its excuse, if it is acceptable.
    pub fn excuse(&self) -> Option<&'static str> {
        let further = if self.is_with_postgres { WITH_POSTGRES } else { &[] };
        BETWEEN_PLANS.iter().chain(further).find(|excuse| (excuse.fits)(self)).map(|excuse| excuse.name)
    }

    fn reads_rows(&self) -> bool {
        self.sql.contains(" FROM ") || self.sql.starts_with("UPDATE")
    }
}

/// Whether no generated statement, valid or not, may end so on Quorate: with a timeout, a panic, an internal error, or
/// the error of a guarded expression.
pub(super) fn is_fault(answer: &Answer) -> bool {
    answer.state().is_some_and(|state| ["57014", "panic", "XX000", "22012", "22P02"].contains(&state))
        || answer.is_error("0A000", "multidimensional arrays")
}

fn is_open_error(answer: &Answer) -> bool {
    OPEN_ERRORS.iter().any(|(state, part)| answer.is_error(state, part))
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

#[cfg(test)]
mod tests {
    use super::*;

    const SQL: &str = "SELECT i FROM t";

    fn failed(state: &str, message: &str) -> Answer {
        Answer::Failed { state: state.into(), message: message.into() }
    }

    fn rows(value: &str) -> Answer {
        Answer::lines([value.to_owned()])
    }

    /// The excuse between two plans, and the excuse beside PostgreSQL.
    fn excuses(expected: &Answer, actual: &Answer, sql: &str) -> [Option<&'static str>; 2] {
        let kind = expected.difference(actual, &[]).unwrap();
        [false, true].map(|is_with_postgres| Disagreement { expected, actual, is_with_postgres, sql, kind }.excuse())
    }

    #[test]
    fn only_unguarded_errors_may_come_and_go() {
        let overflow = failed("22003", "integer out of range");
        assert_eq!(excuses(&overflow, &rows("1"), SQL), [Some("an error is avoided"); 2]);
        assert_eq!(excuses(&rows("1"), &overflow, SQL), [Some("an error is met"); 2]);
        assert_eq!(excuses(&overflow, &rows("1"), "SELECT 2147483647 + 1"), [None; 2]);
        assert_eq!(excuses(&rows("1"), &failed("22012", "division by zero"), SQL), [None; 2]);
        assert_eq!(excuses(&overflow, &failed("22012", "division by zero"), SQL), [None; 2]);
    }

    #[test]
    fn plans_may_not_differ_in_timeouts_or_refusals() {
        let timeout = failed("57014", "");
        assert_eq!(excuses(&rows("1"), &timeout, SQL), [None; 2]);
        assert_eq!(excuses(&timeout, &rows("1"), SQL), [None, Some("PostgreSQL is too slow")]);
        assert_eq!(excuses(&rows("1"), &failed("0A000", REFUSALS[0]), SQL), [None, Some("not implemented")]);
        assert_eq!(excuses(&rows("1"), &failed("0A000", "something else"), SQL), [None; 2]);
    }

    #[test]
    fn equal_values_differ_only_where_one_is_chosen() {
        assert_eq!(excuses(&rows("1.0"), &rows("1.00"), "SELECT DISTINCT n FROM t"), [Some("equal values"); 2]);
        assert_eq!(excuses(&rows("1.0"), &rows("1.00"), "SELECT n FROM t"), [None; 2]);
    }
}
