//! A difference between the two sides, and how it is shown.

use crate::differ::answer::{Answer, DifferenceKind, Row};
use std::collections::BTreeMap;
use std::fmt;

/// Two answers that should be the same.
#[derive(Clone, Debug)]
pub(super) struct Difference {
    /// The comparison that has failed.
    pub subject: &'static str,
    /// The statement that was answered; empty in a check.
    pub sql: String,
    pub expected: Answer,
    pub actual: Answer,
}

impl Difference {
    /// A few words that shrinking must keep, so that it does not slip to another fault.
    pub fn outline(&self) -> String {
        format!("{}: {} / {}", self.subject, self.expected.outline(), self.actual.outline())
    }

    /// The rows that only PostgreSQL has, and those that only Quorate has; `None` unless the answers differ in rows.
    pub fn surplus(&self) -> Option<[Vec<String>; 2]> {
        let (Answer::Rows { rows: left, .. }, Answer::Rows { rows: right, .. }) = (&self.expected, &self.actual) else {
            return None;
        };
        let mut counts = BTreeMap::<&Row, isize>::new();
        for (row, sign) in left.iter().map(|row| (row, 1)).chain(right.iter().map(|row| (row, -1))) {
            *counts.entry(row).or_default() += sign;
        }
        let text = |row: &Row| row.iter().map(|it| it.as_deref().unwrap_or("NULL")).collect::<Vec<_>>().join(", ");
        let of = |sign: isize| {
            let times = |count: isize| usize::try_from(count * sign).unwrap_or(0);
            counts.iter().flat_map(|(row, count)| vec![text(row); times(*count)]).collect()
        };
        (self.expected.difference(&self.actual, &[]) == Some(DifferenceKind::Rows)).then(|| [of(1), of(-1)])
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let statement = self.sql.lines().next().map(|sql| format!(" to {}", sql.chars().take(400).collect::<String>()));
        writeln!(f, "-- The difference is in the {}{}", self.subject, statement.unwrap_or_default())?;
        let Some(surplus) = self.surplus() else {
            return writeln!(f, "-- expected: {}\n-- Quorate:  {}", self.expected, self.actual);
        };
        for (side, rows) in ["only expected", "only in Quorate"].iter().zip(surplus) {
            writeln!(f, "-- {side}: {} rows", rows.len())?;
            rows.iter().take(6).try_for_each(|row| writeln!(f, "--   {}", row.replace('\n', " ")))?;
        }
        Ok(())
    }
}
