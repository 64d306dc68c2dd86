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
            let is_value = may_set_values && assignment.is_secret_value(text);
            let is_shown = !is_value && text.len() <= MAX_TOKEN_BYTES && !is_string(lexeme.token);
            part.push_str(if is_shown { text } else { "''" });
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

/// Finds the value in `SET name = value` for a custom setting or for `password`. That value may be a secret, and needs
/// no quotes.
#[derive(Default)]
struct AssignmentScanner {
    /// The name so far, from SET up to its operator.
    name: Option<String>,
    /// Whether the next token is such a value.
    awaits_value: bool,
}

impl AssignmentScanner {
    /// Takes the next token, and returns whether it is such a value.
    fn is_secret_value(&mut self, token: &str) -> bool {
        if std::mem::take(&mut self.awaits_value) {
            return true;
        }
        let is_word = |word: &str| token.eq_ignore_ascii_case(word);
        self.name = match self.name.take() {
            _ if is_word("set") => Some(String::new()),
            Some(name) if name.is_empty() && (is_word("local") || is_word("session")) => Some(name),
            Some(name) if token == "=" || is_word("to") => {
                // A name that begins with a period follows a schema that is called `set`.
                let is_custom = name.contains('.') && !name.starts_with('.');
                self.awaits_value = is_custom || name.eq_ignore_ascii_case("password");
                None
            }
            Some(name) if name.is_empty() || name.ends_with('.') || token == "." => Some(name + token),
            _ => None,
        };
        false
    }
}
