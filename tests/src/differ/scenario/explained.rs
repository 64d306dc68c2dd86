//! The acceptable differences. Each has a name under which the report counts it.

use super::connection::Reply;
use super::coverage::has_form;
use super::difference::Difference;
use super::grammar::Rules;
use super::step::begins;
use crate::differ::answer::Answer;

pub(super) const DEADLOCK: &str = "a deadlock, of which either session may be the victim";
pub(super) const ORDER_OF_ROWS: &str =
    "PostgreSQL itself answers differently when its rows are stored in another order";
pub(super) const ORDER_OF_SESSIONS: &str =
    "PostgreSQL answers as Quorate does if the statement that waited runs before or after the other transaction";
pub(super) const CHANGED_WHILE_DROPPED: &str = "UNDROP is refused after a type has changed or a routine has gone";
pub(super) const UNDONE_ACTION: &str =
    "a trigger has undone a referential action, so PostgreSQL has rows without parent";
pub(super) const DEFERRED_DEFAULT: &str =
    "a deferred foreign key is checked at the commit also where SET DEFAULT has put the old key back";
pub(super) const NEWEST_ROW_LOCKED: &str =
    "at SERIALIZABLE, FOR KEY SHARE moves on to the newest rows while all earlier answers hold there";
pub(super) const NEW_ATTRIBUTE: &str = "a new attribute is NULL in old rows, which break a check in PostgreSQL too";
pub(super) const BODY_READ_BY_PLANNER: &str = "PostgreSQL cannot plan a view that calls a function with a broken body";
pub(super) const NOT_VALID: &str = "UNDO does not bring back a row that breaks a constraint which is NOT VALID";
pub(super) const OLD_NAME_AS_ALIAS: &str = "stored SQL keeps the old name of a renamed relation as its alias";
pub(super) const NO_IDENTITY: &str = "PostgreSQL refuses to change a published row that has no replica identity";
pub(super) const MOVED_ROWS: &str = "Quorate's stream also has the rows that a schema change moves or converts";
pub(super) const DELETES_FOR_TRUNCATE: &str =
    "Quorate sends deletes in place of a Truncate that a subscriber would refuse";

/// The statements that change definitions.
const CHANGES: &[&str] = &["ALTER", "CREATE", "DROP", "TRUNCATE", "REINDEX", "REFRESH", "GRANT", "REVOKE", "COMMENT"];

/// A statement and the transactions around it.
pub(super) struct StatementContext<'a> {
    pub sql: &'a str,
    /// The statements of its session since both sessions were last outside of transactions.
    pub own: Vec<&'a str>,
    /// The other session's statements in the same period.
    pub other: Vec<&'a str>,
    /// The statements of the story that have succeeded.
    pub story: &'a [String],
    pub refusals: &'a Rules,
}

impl StatementContext<'_> {
    fn has_level(&self, level: &str) -> bool {
        !self.other.is_empty() && self.own.iter().any(|sql| sql.contains(level))
    }

    /// If the statement takes KEY SHARE at SERIALIZABLE beside another session: the earlier statements of its
    /// transaction, and the statement without its lock.
    pub fn serializable_key_share(&self) -> Option<(&[&str], &str)> {
        let (query, _) = self.sql.split_once(" FOR KEY SHARE")?;
        let (_, before) = self.own.split_last()?;
        let begin = before.iter().rposition(|sql| sql.starts_with("BEGIN"))?;
        self.has_level("SERIALIZABLE").then_some((&before[begin + 1..], query))
    }

    fn has_one_snapshot(&self) -> bool {
        self.has_level("REPEATABLE READ") || self.has_level("SERIALIZABLE")
    }

    /// Whether the action of a foreign key may mend the rows of another key, or those of another part of WITH or MERGE.
    /// In a table that refers to itself, PostgreSQL checks a row that moves, or is written again, before its parent's
    /// action runs.
    fn has_mending_action(&self) -> bool {
        let keys: Vec<&String> = self.story.iter().filter(|sql| has_form(sql, "ALTER TABLE % REFERENCES ")).collect();
        let is_to_itself =
            |sql: &&String| sql.split(' ').nth(2).is_some_and(|it| sql.contains(&format!("REFERENCES {it} ")));
        let has_parts = self.sql.starts_with("WITH w AS (DELETE") || has_form(self.sql, "MERGE % THEN DELETE");
        (keys.len() > 1 || has_parts || self.sql.contains(" SET id = ") && keys.iter().any(is_to_itself))
            && keys.iter().any(|sql| sql.contains(" CASCADE") || sql.contains(" SET "))
    }

    /// Whether both sessions have commented on one object.
    fn has_two_comments(&self) -> bool {
        let comments = self.own.iter().filter(|sql| sql.starts_with("COMMENT ON "));
        let mut objects = comments.filter_map(|sql| Some(sql.split_once(" IS ")?.0));
        objects.any(|object| self.other.iter().any(|sql| sql.starts_with(&format!("{object} IS "))))
    }

    /// Whether an error has passed twice through a function that a policy calls.
    fn is_of_policy(&self, error: &Answer) -> bool {
        let Answer::Failed { message, .. } = error else { return false };
        let policies = self.story.iter().filter(|sql| sql.contains(" POLICY "));
        let words = policies.flat_map(|sql| sql.split(|c: char| !c.is_ascii_alphanumeric()));
        let mut functions = words.filter(|word| word.starts_with('f'));
        functions.any(|it| {
            [format!("function {it}("), format!("function \"{it}\"")]
                .iter()
                .any(|call| message.matches(call).count() > 1)
        })
    }

    /// The reason that `refusals.txt` gives for an error of one side.
    fn listed(&self, side: &str, answer: &Answer) -> Option<String> {
        let Answer::Failed { state, message } = answer else { return None };
        self.refusals.iter().find_map(|(reason, lines)| {
            let mut lines = lines.iter().filter_map(|(_, line)| line.strip_prefix(&format!("{side} {state} ")));
            lines.find_map(|line| {
                let (part, form) = line.split_once(" | ").unwrap_or((line, ""));
                (message.contains(part) && has_form(self.sql, form)).then(|| format!("{reason} ({part})"))
            })
        })
    }
}

/// The reason for skipping a statement on both sides, if any.
pub(super) fn omission(refusals: &Rules, sql: &str) -> Option<String> {
    reason(refusals, "Neither ", |form| has_form(sql, form))
}

/// The reason of the first line of `refusals.txt` that has this beginning, and whose rest fits.
fn reason(refusals: &Rules, kind: &str, fits: impl Fn(&str) -> bool) -> Option<String> {
    let is_meant = |(_, line): &(u32, String)| line.strip_prefix(kind).is_some_and(&fits);
    refusals.iter().find(|(_, lines)| lines.iter().any(is_meant)).map(|(reason, _)| reason.clone())
}

/// The reason why Quorate may refuse a statement, in which case PostgreSQL does not run it.
pub(super) fn refusal(situation: &StatementContext<'_>, actual: &Answer) -> Option<String> {
    if actual.state() == Some("40001") && situation.has_one_snapshot() {
        return Some("40001 above READ COMMITTED, beside another transaction".to_owned());
    }
    if actual.state() == Some("40001") && situation.sql == "COMMIT" && situation.has_two_comments() {
        return Some("40001 for one of two transactions that comment on one object".to_owned());
    }
    situation.listed("Quorate", actual)
}

/// Why Quorate may wait where PostgreSQL has answered.
pub(super) fn wait(situation: &StatementContext<'_>, expected: &Reply) -> Option<&'static str> {
    let sql = situation.sql;
    let misses_its_row = sql.contains(" WHERE id = ") && expected.tag.contains(" 0,");
    let calls_routine = has_form(sql, "SELECT %f%(");
    let other_has = |word: &str| situation.other.iter().any(|sql| sql.contains(word));
    if (misses_its_row || calls_routine) && other_has("INSERT") {
        return Some("a statement that asks for a row by its key waits for the transaction that inserts it");
    }
    if expected.answer.state().is_some_and(|state| state == "23505" || begins(sql, CHANGES)) {
        return Some("a schema change or a new key waits for its locks before it is refused");
    }
    if begins(sql, CHANGES) && situation.other.iter().any(|sql| begins(sql, CHANGES)) {
        return Some("two changes of one definition wait for each other");
    }
    if other_has("LOCK TABLE")
        && situation.story.iter().any(|sql| sql.contains("PARTITION ") || sql.contains("REFERENCES"))
    {
        return Some(
            "a table lock holds up each statement that may reach the table through partitions or foreign keys",
        );
    }
    let keeps_keys = other_has("REPEATABLE READ") || other_has("SERIALIZABLE");
    (keeps_keys && (misses_its_row || sql.starts_with("INSERT")))
        .then_some("above READ COMMITTED, the key of a missing row is locked")
}

/// Why the answers to a statement may differ.
pub(super) fn replies(situation: &StatementContext<'_>, expected: &Reply, actual: &Reply) -> Option<String> {
    let sql = situation.sql;
    let has_one_row = sql.starts_with("INSERT") && sql.contains(" VALUES ") && !sql.contains("), (");
    let finds_key =
        actual.answer.state() == Some("23505") || sql.contains(" ON CONFLICT ") && actual.answer == Answer::Done(0);
    let other_inserts = situation.other.iter().any(|sql| sql.contains("INSERT"));
    let reason = match (expected.answer.state(), actual.answer.state()) {
        (Some("57014"), _) if situation.other.is_empty() => "PostgreSQL is too slow for the tester's timeout",
        (Some("40P01"), _) | (_, Some("40P01")) if !situation.other.is_empty() => DEADLOCK,
        (Some("40001"), _)
            if situation.has_one_snapshot() && !sql.starts_with("UPDATE") && !sql.starts_with("DELETE") =>
        {
            "PostgreSQL answers 40001 above READ COMMITTED where Quorate keeps to the snapshot"
        }
        (Some("23505"), None) if situation.has_one_snapshot() && sql.starts_with("INSERT") && other_inserts => {
            "above READ COMMITTED, the key of a concurrent row is refused at COMMIT"
        }
        (Some("40001"), None) if situation.has_level("SERIALIZABLE") => {
            "at SERIALIZABLE, Quorate goes on while no value that it has read is changed"
        }
        (None, _) if situation.has_one_snapshot() && sql.starts_with("INSERT") && finds_key => {
            "above READ COMMITTED, a key that is in the snapshot stays taken"
        }
        (Some("23503"), None) if situation.has_mending_action() && !begins(sql, &["ALTER", "COMMIT"]) => {
            "a foreign key is checked after all cascades of its statement, and holds then"
        }
        (None, Some("54001")) if situation.is_of_policy(&actual.answer) => {
            "a policy calls itself without end, where PostgreSQL evaluates another condition first"
        }
        _ if is_of_a_row(expected) && is_of_a_row(actual) && !has_one_row => {
            "several rows of a statement are wrong, and each side names another"
        }
        (Some(_), Some(_)) => {
            return situation
                .listed("Both", &actual.answer)
                .or_else(|| situation.listed("PostgreSQL", &expected.answer));
        }
        _ => return situation.listed("PostgreSQL", &expected.answer),
    };
    Some(reason.to_owned())
}

/// The reason that `refusals.txt` gives for a difference that has its cause earlier in the story.
pub(super) fn aftermath(refusals: &Rules, difference: &Difference, story: &[String]) -> Option<String> {
    // A check has no statement of its own, and is shown with the one before it.
    let sql = story.last().filter(|_| difference.sql.is_empty()).unwrap_or(&difference.sql);
    let shown = format!("{difference}{sql}");
    reason(refusals, "Later ", |forms| {
        forms.split_once(" | ").is_some_and(|(effect, cause)| has_form(&shown, effect) && has_statements(story, cause))
    })
}

/// Whether the story has a statement for each of the forms in `a ; b`, in that order. The form `BEGIN` stands for a
/// transaction that is still open.
fn has_statements(story: &[String], forms: &str) -> bool {
    let last_end = story.iter().rposition(|sql| sql == "COMMIT" || sql == "ROLLBACK").unwrap_or(0);
    let mut rest = story.iter().enumerate();
    forms.split(" ; ").all(|form| {
        let first = if form == "BEGIN" { last_end } else { 0 };
        rest.any(|(at, sql)| at >= first && has_form(sql, form))
    })
}

/// Whether an error comes from a row's values, constraints, policies or triggers.
fn is_of_a_row(reply: &Reply) -> bool {
    let Answer::Failed { state, message } = &reply.answer else { return false };
    let is_in_routine = reply.is_nested && !begins(state, &["XX", "0A", "40", "57"]);
    is_in_routine || begins(state, &["22", "23", "21000", "27000", "44000"]) || message.contains("row-level security")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_form_of_a_cause_stays_within_one_statement() {
        let story = ["CREATE POLICY y ON t USING (true)", "BEGIN", "SELECT 1"].map(str::to_owned);
        assert!(has_statements(&story, "CREATE POLICY % USING ; SELECT"));
        assert!(!has_statements(&story, "CREATE POLICY % USING (%SELECT"));
        assert!(!has_statements(&story, "SELECT ; BEGIN"));
    }

    #[test]
    fn a_cause_after_begin_lies_in_the_open_transaction() {
        let story = ["BEGIN", "INSERT INTO t VALUES (1)", "COMMIT", "BEGIN", "SELECT 1"].map(str::to_owned);
        assert!(has_statements(&story, "INSERT ; BEGIN ; SELECT"));
        assert!(has_statements(&story[..2], "BEGIN ; INSERT"));
        assert!(!has_statements(&story, "BEGIN ; INSERT"));
    }
}
