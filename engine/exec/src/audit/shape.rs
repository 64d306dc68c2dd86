//! The shape of a whole statement, in parts that each fit a line.
//!
//! ```text
//!   ALTER ROLE ann PASSWORD 'x' /* padding */ SUPERUSER  ─►  alter role ann password $1 superuser
//!   SET app.key = x                                      ─►  set app.key = $1
//! ```
//! [`statement_shape`] reads only the beginning of a text, so padding would hide the rest. It gets the text in
//! parts here, without comments and without the contents of strings.

use quorate_planner::parser::{LexemeKind, Lexer, RareToken, statement_shape};

/// A part ends with the token that reaches this size. Both limits together stay below that of [`statement_shape`].
const MAX_PART_BYTES: usize = 8 << 10;
/// A longer token is replaced like a string. It is no name, since names are cut before a text is parsed.
const MAX_TOKEN_BYTES: usize = 1 << 10;
const LOG_SETTING_VALUES: [&str; 6] = ["none", "ddl", "mod", "all", "on", "off"];

/// The parts of the shape of a statement that has been parsed.
pub(super) fn shape_parts(sql: &str) -> impl Iterator<Item = String> {
    let mut lexemes = Lexer::new(sql);
    let verb = first_word(sql);
    let may_set_values = ["set", "alter", "create"].iter().any(|known| known.eq_ignore_ascii_case(verb));
    let mut assignment = AssignmentScanner::default();
    let mut end = 0;
    std::iter::from_fn(move || {
        let mut part = String::new();
        while part.len() < MAX_PART_BYTES
            && let Some(lexeme) = lexemes.next()
        {
            if lexeme.start > end && !part.is_empty() {
                part.push(' ');
            }
            end = lexeme.end;
            let text = &sql[lexeme.start..lexeme.end];
            let assigned = if may_set_values { assignment.scan(text) } else { None };
            let word = text.trim_matches('\'');
            part.push_str(match assigned {
                Some(name) if is_secret_setting(&name) => "''",
                // An auditor must see how the log itself is set.
                Some(name) if name.starts_with("log_") && LOG_SETTING_VALUES.contains(&word) => word,
                _ if text.len() > MAX_TOKEN_BYTES || is_string(lexeme.token) => "''",
                _ => text,
            });
        }
        (!part.is_empty()).then(|| statement_shape(&part))
    })
}

/// The keyword that a statement begins with.
pub(super) fn first_word(sql: &str) -> &str {
    let word = Lexer::new(sql).find(|lexeme| lexeme.token == LexemeKind::Word);
    word.map_or("", |word| &sql[word.start..word.end])
}

fn is_string(token: LexemeKind) -> bool {
    matches!(
        token,
        LexemeKind::Text | LexemeKind::Other(RareToken::String | RareToken::Dollars | RareToken::Unterminated(_))
    )
}

/// Whether the value of this setting may be a secret, which needs no quotes. A name that begins with a period is no
/// custom setting, but follows a schema that is called `set`.
fn is_secret_setting(name: &str) -> bool {
    name == "password" || name.contains('.') && !name.starts_with('.')
}

/// Finds the value in `SET name = value`.
#[derive(Default)]
struct AssignmentScanner {
    /// The name so far, in lower case.
    name: Option<String>,
    has_operator: bool,
}

impl AssignmentScanner {
    /// Takes the next token. Returns the name of a setting if the token is its value.
    fn scan(&mut self, token: &str) -> Option<String> {
        if std::mem::take(&mut self.has_operator) {
            return self.name.take();
        }
        let is_word = |word: &str| token.eq_ignore_ascii_case(word);
        self.name = match self.name.take() {
            _ if is_word("set") => Some(String::new()),
            Some(name) if name.is_empty() && (is_word("local") || is_word("session")) => Some(name),
            Some(name) if token == "=" || is_word("to") => {
                self.has_operator = true;
                Some(name)
            }
            Some(name) if name.is_empty() || name.ends_with('.') || token == "." => {
                Some(name + &token.to_ascii_lowercase())
            }
            _ => None,
        };
        None
    }
}
