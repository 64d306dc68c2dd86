//! Patterns over sqlparser's tree name every field: no `..`.
//!
//! A clause that a new release of sqlparser reads is a new field; with `..` it would be parsed and forgotten, without it
//! the binder does not compile until the field is handled.

/// Lines of `text` with a pattern over sqlparser's tree that leaves fields out.
pub fn open_patterns(text: &str) -> Vec<usize> {
    let code = blank(text);
    let names = tree_names(&code);
    let bytes = code.as_bytes();
    let mut lines = Vec::new();
    for (at, _) in code.match_indices("..") {
        let before = code[..at].trim_end();
        let after = code[at + 2..].trim_start();
        // Neither a range nor `..rest` of a struct that is built.
        if !before.ends_with(['{', '(', ',']) || !after.starts_with(['}', ')', ',']) {
            continue;
        }
        let Some(open) = opening(bytes, at) else { continue };
        let path = path_before(code[..open].trim_end());
        let first = path.split("::").next().unwrap_or("");
        if names.iter().any(|name| name == first) || path.starts_with("sqlparser::") {
            lines.push(code[..at].matches('\n').count() + 1);
        }
    }
    lines
}

/// The offset of the bracket that is open at `at`.
fn opening(bytes: &[u8], at: usize) -> Option<usize> {
    let mut depth = 0;
    (0..at).rev().find(|place| {
        match bytes[*place] {
            b'}' | b')' | b']' => depth += 1,
            b'{' | b'(' | b'[' if depth == 0 => return true,
            b'{' | b'(' | b'[' => depth -= 1,
            _ => {}
        }
        false
    })
}

fn path_before(code: &str) -> &str {
    let start = code.rfind(|c: char| !c.is_alphanumeric() && c != '_' && c != ':').map_or(0, |place| place + 1);
    &code[start..]
}

/// `ast`, and the names that `use` gives to parts of it.
fn tree_names(code: &str) -> Vec<String> {
    let mut names = vec!["ast".to_owned()];
    for statement in code.split("use ").skip(1).filter_map(|rest| rest.split(';').next()) {
        let Some(imported) = statement.strip_prefix("sqlparser::").unwrap_or(statement).strip_prefix("ast::") else {
            continue;
        };
        for item in imported.trim_matches(['{', '}']).split(',') {
            let name = item.rsplit(" as ").next().unwrap_or(item);
            names.push(name.rsplit("::").next().unwrap_or(name).trim().to_owned());
        }
    }
    names.retain(|name| !name.is_empty() && name != "self");
    names
}

/// The text without comments and strings; lines stay where they are.
fn blank(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '/' if chars.peek() == Some(&'/') => while chars.next_if(|c| *c != '\n').is_some() {},
            '"' => {
                out.push(' ');
                while let Some(c) = chars.next() {
                    match c {
                        '"' => break,
                        '\\' => drop(chars.next()),
                        '\n' => out.push('\n'),
                        _ => {}
                    }
                }
            }
            // A character such as '{'; a lifetime has no second quote.
            '\'' => {
                let mut ahead = chars.clone();
                let escaped = ahead.next() == Some('\\');
                if escaped {
                    ahead.next();
                }
                if ahead.next() == Some('\'') {
                    chars = ahead;
                }
            }
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_that_leave_fields_out_are_found() {
        let text = r#"
use sqlparser::ast::{self, Statement as S};
use crate::plan::Expr;
fn f(s: &S) {
    match s {
        S::Drop { names, .. } => drop(names), // S::Drop { .. }
        S::Insert(..) => {}
        ast::Statement::Update {
            table: Table { .. },
            ..
        } => {}
        Expr::Column { slot, .. } => {}
        _ => println!("ast::Drop {{ .. }}, {}", '{'),
    }
    let s = ast::Ident { value, ..s };
    let all = &names[..];
    names.drain(..);
}
"#;
        assert_eq!(open_patterns(text), [6, 7, 10]);
    }
}
