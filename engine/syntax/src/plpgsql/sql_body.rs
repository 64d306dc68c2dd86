//! A body in SQL: statements, of which the last gives the result.

use super::code::{
    EmbeddedSql, EmbeddedSqlKind, Instruction, Op, RoutineCode, RoutineSignature, RowSource, RowUsage, VariableConflict,
};
use super::reader::{BodyToken, syntax_error, tokenize_body};
use quorate_types::error::Result;

/// Reads statements with semicolons between them, `BEGIN ATOMIC` before and `END` behind them if `is_standard`.
pub fn parse_sql(body: &str, is_standard: bool, heading: &RoutineSignature<'_>) -> Result<RoutineCode> {
    let (mut code, scope) = RoutineCode::for_signature(heading);
    code.conflict = VariableConflict::UseColumn;
    let is = |piece: &BodyToken, word: &str| body[piece.start..piece.end].eq_ignore_ascii_case(word);
    let all = tokenize_body(body)?;
    let inner = match all.as_slice() {
        [begin, _, inner @ .., end] if is_standard && is(begin, "begin") && is(end, "end") => inner,
        [begin, ..] if is_standard && is(begin, "begin") => return Err(syntax_error("syntax error at end of input")),
        all => all,
    };
    for statement in inner.split(|piece| is(piece, ";")) {
        let (Some(first), Some(last)) = (statement.first(), statement.last()) else { continue };
        let text = match is_standard && is(first, "return") {
            true => format!("SELECT{}", &body[first.end..last.end]),
            false => body[first.start..last.end].to_owned(),
        };
        let op = Op::Run(RowSource::Static(code.sql.len()), RowUsage::Discard);
        code.sql.push(EmbeddedSql { text, scope, purpose: EmbeddedSqlKind::Statement });
        code.steps.push(Instruction { op, line: code.sql.len() as u32, place: "" });
    }
    match code.steps.last_mut() {
        Some(Instruction { op: Op::Run(_, usage), .. }) if !heading.returns_void => *usage = RowUsage::Result,
        _ => code.steps.push(Instruction { op: Op::Return(None), line: 0, place: "" }),
    }
    Ok(code)
}
