//! A body in SQL: statements, of which the last gives the result.

use super::code::{Code, Conflict, Heading, Op, Purpose, Source, Sql, Step, Usage};
use super::reader::{Piece, pieces, syntax};
use quorate_types::error::Result;

/// Reads statements with semicolons between them, `BEGIN ATOMIC` before and `END` behind them if `is_standard`.
pub fn parse_sql(body: &str, is_standard: bool, heading: &Heading<'_>) -> Result<Code> {
    let (mut code, scope) = Code::begin(heading);
    code.conflict = Conflict::UseColumn;
    let is = |piece: &Piece, word: &str| body[piece.start..piece.end].eq_ignore_ascii_case(word);
    let all = pieces(body)?;
    let inner = match all.as_slice() {
        [begin, _, inner @ .., end] if is_standard && is(begin, "begin") && is(end, "end") => inner,
        [begin, ..] if is_standard && is(begin, "begin") => return Err(syntax("syntax error at end of input")),
        all => all,
    };
    for statement in inner.split(|piece| is(piece, ";")) {
        let (Some(first), Some(last)) = (statement.first(), statement.last()) else { continue };
        let text = match is_standard && is(first, "return") {
            true => format!("SELECT{}", &body[first.end..last.end]),
            false => body[first.start..last.end].to_owned(),
        };
        let op = Op::Run(Source::Static(code.sql.len()), Usage::Discard);
        code.sql.push(Sql { text, scope, purpose: Purpose::Statement });
        code.steps.push(Step { op, line: code.sql.len() as u32, place: "" });
    }
    match code.steps.last_mut() {
        Some(Step { op: Op::Run(_, usage), .. }) if !heading.returns_void => *usage = Usage::Result,
        _ => code.steps.push(Step { op: Op::Return(None), line: 0, place: "" }),
    }
    Ok(code)
}
