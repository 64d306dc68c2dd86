//! Where a statement ends: at a semicolon, or at one of psql's `\g`, `\gx`, `\G` in its place, or before a command
//! that takes the statement as its input. Any other backslash command only interrupts it.

use super::lex::{Token, TokenKind, tokenize, top_level_tokens};
use super::meta::{begins_statement, find_command};

/// Commands that may follow an unfinished statement, and decide what becomes of it.
const BUFFER_CONSUMING_COMMANDS: [&str; 11] =
    ["\\g", "\\gx", "\\G", "\\gdesc", "\\gexec", "\\gset", "\\watch", "\\e", "\\edit", "\\q", "\\quit"];

/// Commands whose arguments never have a backslash, so that another command may follow them in their line.
const CHAINING_COMMANDS: [&str; 9] =
    ["\\if", "\\elif", "\\else", "\\endif", "\\p", "\\r", "\\gdesc", "\\gexec", "\\gset"];

/// The first statement of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstStatement<'a> {
    /// Its text, with the semicolon.
    pub sql: &'a str,
    /// Bytes before its first word (space and comments).
    pub skipped: usize,
    /// Whether it ended with `\gx` or `\G`: one value per line, this once.
    pub vertical: bool,
    /// The command that `rest` begins with, if that is where it was cut.
    pub command: Option<QueryBufferEffect>,
    /// The text after the statement.
    pub rest: &'a str,
}

/// The effect of a backslash command on the unfinished statement before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryBufferEffect {
    /// The statement is its input, as for `\watch`.
    Takes,
    /// The statement goes on in the next line, as after `\echo`.
    Interrupts,
}

/// Tracks the `BEGIN ATOMIC ... END` of a routine, in which semicolons do not end the statement.
#[derive(Default)]
struct AtomicBodyTracker {
    /// The number of ENDs that are due: its own, and those of CASEs in it.
    depth: usize,
    is_after_begin: bool,
}

impl AtomicBodyTracker {
    fn feed_token(&mut self, piece: Token, text: &str) {
        let is = |word: &str| piece.token == TokenKind::Word && piece.is(text, &[word]);
        if self.is_after_begin && is("atomic") || self.depth > 0 && is("case") {
            self.depth += 1;
        } else if is("end") {
            self.depth = self.depth.saturating_sub(1);
        }
        self.is_after_begin = is("begin");
    }
}

/// Cuts the first statement off; none if it does not end in this text.
pub fn split_first_statement(text: &str) -> Option<FirstStatement<'_>> {
    let (mut start, mut body) = (None, AtomicBodyTracker::default());
    for piece in tokenize(text) {
        let end = match piece.token {
            TokenKind::Space | TokenKind::Comment => continue,
            TokenKind::Semicolon if body.depth == 0 => piece.end,
            TokenKind::Backslash if start.is_some() && is_terminator(piece.text(text), &text[piece.end..]) => {
                piece.start
            }
            TokenKind::Backslash if start.is_some() => {
                let takes = BUFFER_CONSUMING_COMMANDS.contains(&piece.text(text));
                let command = Some(if takes { QueryBufferEffect::Takes } else { QueryBufferEffect::Interrupts });
                let (skipped, (before, rest)) = (start?, text.split_at(piece.start));
                return Some(FirstStatement {
                    sql: before[skipped..].trim_end(),
                    skipped,
                    vertical: false,
                    command,
                    rest,
                });
            }
            _ => {
                start.get_or_insert(piece.start);
                body.feed_token(piece, text);
                continue;
            }
        };
        let skipped = start.unwrap_or(piece.start);
        let vertical = piece.token == TokenKind::Backslash && piece.text(text) != "\\g";
        let rest = text.get(piece.end..).unwrap_or_default();
        return Some(FirstStatement {
            sql: text.get(skipped..end)?.trim_end(),
            skipped,
            vertical,
            command: None,
            rest,
        });
    }
    None
}

/// Whether a command only stands for a semicolon: `\g` or `\gx` without arguments. A comment, a command or the next
/// statement may follow it in its line.
fn is_terminator(command: &str, after: &str) -> bool {
    if !matches!(command, "\\g" | "\\gx" | "\\G") {
        return false;
    }
    let next = first_line(after).trim_start_matches([' ', '\t', '(']);
    let Some(first) = tokenize(next).next() else { return true };
    match first.token {
        TokenKind::Comment | TokenKind::Semicolon | TokenKind::Backslash => true,
        // `table.csv` is a file.
        TokenKind::Word if next[first.end..].starts_with(['.', '/', '-']) => false,
        TokenKind::Word => begins_statement(first.text(next)) || is_meta(next),
        _ => next.split([' ', ';']).next().and_then(find_command).is_some(),
    }
}

/// The meta-command at the start of a text, and the text after it.
///
/// A command has the rest of its line, in which a backslash is an ordinary character. [`CHAINING_COMMANDS`], and all
/// commands inside of `\if`, end as in psql: at the next command, or at `\\`.
pub fn split_command(text: &str, is_in_conditional: bool) -> (&str, &str) {
    let line = first_line(text);
    let mut pieces = tokenize(line);
    let name = pieces.next().map_or("", |name| name.text(line));
    let is_pipe = line[name.len()..].contains('|') && matches!(name, "\\g" | "\\gx" | "\\o" | "\\w");
    let takes_line = !name.starts_with('\\') || matches!(name, "\\!" | "\\copy") || is_pipe;
    let ends_at =
        |at: usize| CHAINING_COMMANDS.contains(&name) || is_in_conditional && line[..at].ends_with([' ', '\t']);
    match pieces.find(|piece| !takes_line && piece.text(line).starts_with('\\') && ends_at(piece.start)) {
        Some(next) => (&text[..next.start], text[next.start..].strip_prefix("\\\\").unwrap_or(&text[next.start..])),
        None => text.split_at(line.len()),
    }
}

fn first_line(text: &str) -> &str {
    text.split(['\n', '\r']).next().unwrap_or_default()
}

/// The statements of a schema that pg_dump has written, without psql's commands; none if the last does not end.
pub fn dumped_statements(mut text: &str) -> Option<Vec<&str>> {
    let mut statements = Vec::new();
    loop {
        text = &text[leading_blank_len(text)..];
        if text.is_empty() {
            return Some(statements);
        }
        if text.starts_with('\\') {
            text = text.split_once('\n').map_or("", |(_, rest)| rest);
            continue;
        }
        // The actions of a rule stand in parentheses, with semicolons between them.
        let (mut rest, mut depth) = (text, 0);
        while rest.len() == text.len() || depth > 0 {
            let part = split_first_statement(rest).filter(|part| part.command.is_none())?;
            let is = |piece: Token, symbol| i64::from(piece.text(part.sql) == symbol);
            depth += tokenize(part.sql).map(|piece| is(piece, "(") - is(piece, ")")).sum::<i64>();
            rest = part.rest;
        }
        statements.push(&text[..text.len() - rest.len()]);
        text = rest;
    }
}

/// The start of a statement, before its first string.
pub fn up_to_first_string(sql: &str) -> &str {
    tokenize(sql)
        .find(|piece| matches!(piece.token, TokenKind::Text | TokenKind::Open))
        .map_or(sql, |piece| &sql[..piece.start])
}

/// Whether the text holds nothing but space and comments.
pub fn is_blank(text: &str) -> bool {
    tokenize(text).all(|piece| matches!(piece.token, TokenKind::Space | TokenKind::Comment))
}

/// Bytes of space and comments at the start.
pub fn leading_blank_len(text: &str) -> usize {
    tokenize(text)
        .find(|piece| !matches!(piece.token, TokenKind::Space | TokenKind::Comment))
        .map_or(text.len(), |piece| piece.start)
}

/// Whether a text that begins a statement is a meta-command: `\d`, a dot command, or `exit`, `quit`, `help`.
pub fn is_meta(text: &str) -> bool {
    let dotted = |rest: &str| rest.starts_with(|c: char| c.is_ascii_alphabetic());
    let is_word = tokenize(text).next().is_some_and(|first| first.is(text, &["exit", "quit", "help"]));
    text.starts_with('\\') || text.strip_prefix('.').is_some_and(dotted) || is_word
}

/// Whether the text ends after a complete statement or command, and outside of `\if`, so that Enter runs it.
pub fn is_complete(text: &str) -> bool {
    let (mut rest, mut depth) = (text, 0);
    let mut joined;
    loop {
        rest = &rest[leading_blank_len(rest)..];
        rest = match split_first_statement(rest) {
            _ if is_meta(rest) => pass_command(rest, &mut depth).1,
            Some(cut) if cut.command == Some(QueryBufferEffect::Interrupts) => {
                match pass_command(cut.rest, &mut depth) {
                    (_, "") => return depth == 0,
                    ("\\r", after) => after,
                    (_, after) => {
                        joined = format!("{}\n{after}", cut.sql);
                        joined.as_str()
                    }
                }
            }
            Some(cut) if is_copy_in(cut.sql) => cut.rest.split_once("\n\\.").map_or(cut.rest, |(_, after)| after),
            Some(cut) => cut.rest,
            None => return rest.is_empty() && depth == 0,
        };
    }
}

/// The name of the command at the start of a text, and the text after the command. Counts the open `\if`s in `depth`.
fn pass_command<'a>(text: &'a str, depth: &mut usize) -> (&'a str, &'a str) {
    let (command, after) = split_command(text, *depth > 0);
    let name = command.split([' ', '\t', ';']).next().unwrap_or_default();
    match name {
        "\\if" => *depth += 1,
        "\\endif" => *depth = depth.saturating_sub(1),
        _ => {}
    }
    (name, after)
}

/// The first words of a statement, in capitals.
pub fn first_words<const N: usize>(sql: &str) -> [String; N] {
    let mut words =
        tokenize(sql).filter(|piece| piece.token == TokenKind::Word).map(|piece| piece.text(sql).to_uppercase());
    std::array::from_fn(|_| words.next().unwrap_or_default())
}

/// Whether a statement is `COPY ... FROM STDIN`.
pub fn is_copy_in(sql: &str) -> bool {
    first_words(sql) == ["COPY"] && top_level_tokens(sql).any(|piece| piece.is(sql, &["stdin"]))
}

/// The one table that a statement's rows come from, as it is written; none for joins, subqueries and functions.
pub fn single_source_table(sql: &str) -> Option<String> {
    let words: Vec<Token> = top_level_tokens(sql).collect();
    let is = |at: usize, wanted: &[&str]| words.get(at).is_some_and(|word| word.is(sql, wanted));
    let [verb] = first_words(sql);
    let at = match verb.as_str() {
        "TABLE" | "UPDATE" => 1,
        "INSERT" | "DELETE" => 2,
        "SELECT" => {
            let from = (1..words.len()).find(|at| is(*at, &["from"]) && !is(at - 1, &["distinct"]))?;
            let mut sources = (from..words.len()).take_while(|at| !is(*at, &["where", "group", "order", "limit"]));
            let is_combined = (from..words.len()).any(|at| is(at, &["union", "intersect", "except"]));
            (!is_combined && !sources.any(|at| is(at, &[",", "(", "join"]))).then_some(from + 1)?
        }
        _ => return None,
    };
    qualified_name(&words, at + usize::from(is(at, &["only"])), sql)
}

/// The name that begins with the word `at`, with its qualification, as written.
fn qualified_name(words: &[Token], at: usize, sql: &str) -> Option<String> {
    let is_name = |at: usize| words.get(at).is_some_and(|piece| piece.token != TokenKind::Symbol);
    if !is_name(at) {
        return None;
    }
    let mut last = at;
    while words.get(last + 1).is_some_and(|piece| piece.text(sql) == ".") && is_name(last + 2) {
        last += 2;
    }
    Some(words[at..=last].iter().map(|piece| piece.text(sql)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(text: &str) -> Vec<&str> {
        let mut statements = Vec::new();
        let mut rest = text;
        while let Some(cut) = split_first_statement(rest) {
            statements.push(cut.sql);
            rest = cut.rest;
        }
        statements
    }

    #[test]
    fn the_actions_of_a_dumped_rule_are_no_statements() {
        let rule = "CREATE RULE r AS ON INSERT TO t DO INSTEAD ( SELECT ')';\n DELETE FROM b;\n);";
        let dump = format!("--\n\\restrict a;b\n{rule}\n-- next\nSELECT 1;\n\\unrestrict a");
        assert_eq!(dumped_statements(&dump), Some(vec![rule, "SELECT 1;"]));
        assert_eq!(dumped_statements("SELECT (1;"), None);
    }

    #[test]
    fn the_body_of_a_routine_is_not_cut() {
        for body in
            ["AS $f$ BEGIN RETURN $$;$$; END $f$", "BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 'end'; END"]
        {
            let sql = format!("CREATE FUNCTION f() RETURNS text {body};");
            assert_eq!(split_first_statement(&format!("{sql} BEGIN; END;")).unwrap().sql, sql);
        }
        assert_eq!(split_first_statement("BEGIN; SELECT 1; END;").unwrap().sql, "BEGIN;");
        assert!(!is_complete("CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1;"));
    }

    #[test]
    fn statements_end_at_semicolons_outside_of_strings() {
        assert_eq!(all("select ';'; -- ;\n/*;*/ select 2 ; select 3"), vec!["select ';';", "select 2 ;"]);
        assert_eq!(all(";;"), vec![";", ";"]);
        assert_eq!(all("select 'a;"), Vec::<&str>::new());
    }

    #[test]
    fn backslash_g_ends_a_statement_too() {
        let cut = split_first_statement("select 1 \\gx\nselect 2;").unwrap();
        assert_eq!((cut.sql, cut.vertical, cut.rest), ("select 1", true, "\nselect 2;"));
        assert!(!super::split_first_statement("select 1\\g").unwrap().vertical);
    }

    #[test]
    fn backslash_g_takes_a_file_but_no_statement() {
        let takes = |after: &str| split_first_statement(&format!("select 1 \\g{after}")).unwrap().command.is_some();
        for file in [" out", " table.csv", " 'select'", " |wc", " (format=csv)", " :file", " ../a", " /tmp/a", " 1.txt"]
        {
            assert!(takes(file), "{file}");
        }
        for other in ["\nout", " select 2;", " COMMIT", " (select 2)", " -- a", ";", " \\dt", " .tables", " exit"] {
            assert!(!takes(other), "{other}");
        }
    }

    #[test]
    fn enter_runs_what_is_complete() {
        assert!(is_complete("select 1;"));
        assert!(is_complete("select 1; -- done"));
        assert!(is_complete("  "));
        assert!(is_complete("select 1 \\watch 1") && is_complete("select 1; \\dt") && is_complete("Exit"));
        assert!(is_complete("copy t from stdin;\nit's\n\\.\nselect 1;"));
        assert!(!is_complete("\\set a 1\ndelete from t") && !is_complete("select\nhelp"));
        assert!(is_complete("select 1\n\\echo it's") && is_complete("select 1\n\\echo it's\n;"));
        assert!(!is_complete("delete from t\n\\echo a;\nwhere"));
        assert!(!is_complete("\\if on") && !is_complete("\\if on\nselect 1;") && !is_complete("select 1\n\\if on"));
        assert!(!is_complete("\\if on\n\\if on\n\\endif") && !is_complete("\\if on\nselect '\n\\endif"));
        assert!(is_complete("\\if on\nselect 1\n\\endif") && is_complete("\\if on \\echo a \\endif"));
        assert!(is_complete("select 1\n\\r\n") && is_complete("select 1 \\g out.txt") && is_complete("\\endif"));
        assert!(!is_complete("select 1"));
        assert!(!is_complete("select 1; select"));
        assert!(!is_complete("select 1; /* not"));
    }

    #[test]
    fn rows_of_one_table_know_its_name() {
        let sql = "select extract(day from d), a is distinct from b from only s.\"T\" x where f(a) order by a, b;";
        assert_eq!(single_source_table(sql).as_deref(), Some("s.\"T\""));
        assert_eq!(single_source_table("delete from t returning *").as_deref(), Some("t"));
        for sql in ["select 1", "select * from a, b", "select * from f(1)", "select * from a where x union table b"] {
            assert_eq!(single_source_table(sql), None, "{sql}");
        }
    }

    #[test]
    fn lines_before_a_statement_are_counted() {
        let cut = split_first_statement("\n-- note\n  select 1;").unwrap();
        assert_eq!((cut.sql, cut.skipped), ("select 1;", 11));
        assert_eq!(first_words::<2>("/* x */ create  table t"), ["CREATE".to_owned(), "TABLE".to_owned()]);
    }
}
