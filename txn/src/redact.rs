//! The text of a statement as other sessions see it: shortened, and cut off before a password or a join token.
//!
//! The text may have syntax errors, or be a string inside another statement, so the rules look at words and not at
//! grammar.

/// Maximum number of characters shown of a statement.
const MAX_SHOWN_STATEMENT_CHARS: usize = 1_000;

/// The part of a statement that other sessions may see.
pub fn shown_statement(text: &str) -> String {
    let end = text.char_indices().nth(MAX_SHOWN_STATEMENT_CHARS).map_or(text.len(), |(at, _)| at);
    without_password(&text[..end]).to_owned()
}

/// A statement on a role, a backup store or a subscription ends at its first string, password or URL. In any other, `password`
/// and `connection` may name a column, and count only before a literal; a URL counts if it has a password. Any
/// statement ends at a join token.
fn without_password(text: &str) -> &str {
    let lower = text.to_ascii_lowercase();
    let (mut previous, mut takes_secret, mut at) = ("", lower.trim_start().starts_with("set password"), 0);
    for piece in lower.split_inclusive(|c: char| !c.is_alphanumeric() && c != '_') {
        let word = piece.trim_end_matches(|c: char| !c.is_alphanumeric() && c != '_');
        let (end, rest) = (at + word.len(), lower[at + word.len()..].trim_start());
        at += piece.len();
        takes_secret |= begins_definition(previous, word);
        let ends_here = match takes_secret {
            true => is_password_keyword(word) || rest.starts_with(['\'', '$']) || rest.starts_with("://"),
            false => precedes_secret(word) && begins_literal(rest) || has_url_password(rest),
        };
        if ends_here || begins_join_token(word, rest) {
            return &text[..end];
        }
        if !word.is_empty() {
            previous = word;
        }
    }
    text
}

fn begins_definition(verb: &str, noun: &str) -> bool {
    let is_role = ["role", "user", "group"].iter().any(|known| is_similar_word(noun, known));
    (is_role || is_similar_word(noun, "subscription"))
        && (is_similar_word(verb, "create") || is_similar_word(verb, "alter"))
        || is_similar_word(verb, "backup") && is_similar_word(noun, "store")
}

fn precedes_secret(word: &str) -> bool {
    word.ends_with("password") || is_similar_word(word, "password") || is_similar_word(word, "connection")
}

/// Whether `word` and the `rest` of the text begin a join token, which is enough to read all data.
fn begins_join_token(word: &str, rest: &str) -> bool {
    word.ends_with("qj1") && rest.starts_with('-')
}

/// Whether `text` follows the scheme of a URL of the form `scheme://user:password@host`.
fn has_url_password(text: &str) -> bool {
    let authority = text.strip_prefix("://").and_then(|rest| rest.split(['/', '\'', ' ']).next());
    authority.and_then(|authority| authority.rsplit_once('@')).is_some_and(|(user, _)| user.contains(':'))
}

/// Whether `word` is PostgreSQL's keyword for a password, a misspelling of it, or another database's keyword.
fn is_password_keyword(word: &str) -> bool {
    word.contains("password")
        || strsim::osa_distance(word, "password") <= 2
        || ["pass", "pwd", "pw", "secret", "identified"].contains(&word)
}

/// Whether `text` begins with a literal. A comment may precede it, and a placeholder of `format` may stand for it.
fn begins_literal(text: &str) -> bool {
    ["'", "$", "/*", "--", "e'", "n'", "u&'", "%l", "%s"].iter().any(|begin| text.starts_with(begin))
}

fn is_similar_word(word: &str, known: &str) -> bool {
    word.len().abs_diff(known.len()) <= 1 && strsim::osa_distance(word, known) <= 1
}

#[cfg(test)]
mod tests {
    use super::without_password;

    #[test]
    fn a_text_ends_before_its_password() {
        for text in [
            "ALTER ROLE ann PASSWORD| 'x' LOGIN",
            "SELECT 1; create user b Password|\n $$x$$",
            "ALTER ROLE ann PASSWORD| = 'x'",
            "ALTER ROLE ann WITH PASSWORD| \"x\"",
            "ALTER USER ann PASSWORD| x",
            "ALTER ROLE ann PASWORD| x",
            "ALTR ROEL ann PASSWD| \u{2018}x\u{2019}",
            "ALTER ROLE ann| 'x'",
            "CREATE USER ann IDENTIFIED| BY x",
            "ALTER ann PASSWROD| /* new */ 'x'",
            "SET PASSWORD| FOR ann = 'x'",
            "CREATE BACKUP STORE s URL| 's3://id:x@bucket' KEY 'x'",
            "DO $$ BEGIN EXECUTE format('ALTER ROLE %I PASSWORD| %L', 'ann', 'x'); END $$",
            "CREATE SUBSCRIPTION s CONNECTION| 'host=h password=x' PUBLICATION p",
            "ALTER SUBSCRIPTION s CONECTION \"postgres|://ann:x@h/db\"",
            "ALTER SUBSCRIPTION s CONNECTION host=h password|=x",
            "ALTER SUB s CONNECTION| E'host=h password=x'",
            "SELECT 'postgresql|://ann:x@h/db'",
            "SELECT connection, 'https://h:80/a@b' FROM t|",
            "SELECT password FROM t WHERE password = 'x' AND password IS NOT NULL|",
            "CREATE TABLE \u{e4} (role text DEFAULT 'a', password text)|",
            "ALTER ROLE ann NOLOGIN|",
            "INSERT INTO deployment VALUES ('quorate start --join qj1|-10.0.0.1:7433-0k7zykhaj5')",
        ] {
            // The bar marks the end of the part that is shown.
            assert_eq!(without_password(&text.replace('|', "")), text.split('|').next().unwrap());
        }
    }
}
