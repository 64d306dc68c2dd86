//! `\h NAME`: the syntax of statements, as far as this release has them.

use crate::client::SqlError;
use quorate::sql::catalog::closest_name;

/// The pages. Each begins with `# `, and the names of its statements with commas between them.
const SYNTAX_HELP_TEXT: &str = include_str!("syntax.txt");
/// Words of a statement that are no part of its name.
const OPTIONAL_KEYWORDS: [&str; 6] = ["OR", "REPLACE", "UNIQUE", "TEMP", "TEMPORARY", "UNLOGGED"];
/// The list of names has three columns of this width.
const NAME_COLUMN_WIDTH: usize = 26;

/// Each name with its page.
fn statements() -> impl Iterator<Item = (&'static str, &'static str)> {
    let pages = SYNTAX_HELP_TEXT.split("# ").filter_map(|page| page.split_once('\n'));
    pages.flat_map(|(names, grammar)| names.trim_end().split(", ").map(move |name| (name, grammar.trim_end())))
}

/// Whether this is the first word of some statement.
pub(in crate::repl) fn begins_statement(word: &str) -> bool {
    let mut verbs = statements().filter_map(|(name, _)| name.split(' ').next()).chain(["CHECKPOINT", "CLUSTER"]);
    verbs.any(|verb| verb.eq_ignore_ascii_case(word))
}

/// The page of a statement, or the list of all.
pub(super) fn page(name: &str) -> Result<String, SqlError> {
    let upper = name.to_uppercase();
    let words: Vec<&str> = upper.split_whitespace().filter(|word| !OPTIONAL_KEYWORDS.contains(word)).collect();
    if name.trim().is_empty() {
        return Ok(list());
    }
    // Words at the end are dropped until some page fits, so the start of a statement finds it too.
    let found = (1..=words.len()).rev().map(|count| pages_about(&words[..count].join(" "))).find(|all| !all.is_empty());
    if let Some(pages) = found {
        return Ok(pages.join("\n\n"));
    }
    let error = SqlError::usage_error(format!("there is no page about {name}"));
    Err(match closest_name(&words.join(" "), statements().map(|(name, _)| name)) {
        Some(near) => error.with_hint(format!("Did you mean {near}?")),
        None => error.with_hint("\\h lists all."),
    })
}

/// The pages of the statements that have these words in their names; `VIEWS` finds those with `VIEW`.
fn pages_about(words: &str) -> Vec<&'static str> {
    let has = |name: &str, words: &str| format!(" {name} ").contains(&format!(" {words} "));
    let singular = words.strip_suffix('S').unwrap_or(words);
    let found = statements().filter(|(name, _)| has(name, words) || has(name, singular));
    let mut pages: Vec<&str> = found.map(|(_, grammar)| grammar).collect();
    pages.dedup();
    pages
}

fn list() -> String {
    let mut names: Vec<String> = statements().map(|(name, _)| format!("{name:NAME_COLUMN_WIDTH$}")).collect();
    names.sort_unstable();
    let lines = names.chunks(3).map(|names| format!("  {}", names.concat().trim_end()));
    format!("\\h NAME shows the syntax of:\n{}", Vec::from_iter(lines).join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_found_by_any_words_of_their_names() {
        assert!(page("update").unwrap().starts_with("UPDATE table"));
        assert_eq!(page("create or replace function f").unwrap(), page("CREATE FUNCTION").unwrap());
        let starts: Vec<String> = page("triggers").unwrap().split("\n\n").map(|page| page[..6].to_owned()).collect();
        assert_eq!(starts, ["ALTER ", "CREATE", "DROP {"]);
        assert_eq!(page("selct").unwrap_err().hint.as_deref(), Some("Did you mean SELECT?"));
        assert!(page("").unwrap().contains("TRUNCATE"));
    }

    #[test]
    fn a_page_has_the_words_of_its_names() {
        for (name, grammar) in statements() {
            assert!(name.len() < NAME_COLUMN_WIDTH && name.split(' ').all(|word| grammar.contains(word)), "{name}");
        }
    }
}
