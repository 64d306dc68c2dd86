//! DECLARE, FETCH, MOVE and CLOSE. Cursors go forward only.

use super::cursor::Cursor;
use super::front::inner;
use super::statement::StatementKind;
use quorate_types::error::{Error, Result};
use sqlparser::tokenizer::Token;

/// After DECLARE.
pub(super) fn declare(cursor: &mut Cursor<'_>) -> Result<StatementKind> {
    let name = cursor.name()?;
    loop {
        if cursor.eat("insensitive") || cursor.eat("asensitive") || cursor.eat("no scroll") {
            continue;
        }
        if cursor.is_word(0, "binary") || cursor.is_word(0, "scroll") {
            let hint = "Cursors are text and go forward; leave BINARY and SCROLL out.";
            return Err(Error::unsupported("BINARY and SCROLL cursors are not supported", hint));
        }
        break;
    }
    cursor.expect("cursor")?;
    let hold = cursor.eat("with hold");
    cursor.eat("without hold");
    cursor.expect("for")?;
    Ok(StatementKind::Declare { name, hold, statement: inner(cursor)? })
}

/// After FETCH and MOVE: `[direction] [FROM | IN] name`.
pub(super) fn fetch(cursor: &mut Cursor<'_>, skip: bool) -> Result<StatementKind> {
    // A single word is a cursor, whatever it says.
    let mut count = Some(1);
    if cursor.peek_nth(1).is_some() {
        count = direction(cursor)?;
        if !cursor.eat("from") {
            cursor.eat("in");
        }
    }
    Ok(StatementKind::Fetch { name: cursor.name()?, count, skip })
}

fn direction(cursor: &mut Cursor<'_>) -> Result<Option<u64>> {
    let backward = ["prior", "first", "last", "absolute", "relative", "backward"];
    if backward.iter().any(|word| cursor.is_word(0, word))
        || matches!(cursor.peek(), Some(t) if t.token == Token::Minus)
    {
        let hint = "Use NEXT, a number, or ALL.";
        return Err(Error::unsupported("cursors can only go forward", hint));
    }
    if cursor.eat("next") {
        return Ok(Some(1));
    }
    let forward = cursor.eat("forward");
    if cursor.eat("all") {
        return Ok(None);
    }
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Number(digits, _)) => {
            let count = digits.parse().map_err(|_| cursor.unexpected())?;
            cursor.take();
            Ok(Some(count))
        }
        _ if forward || cursor.is_word(0, "from") || cursor.is_word(0, "in") => Ok(Some(1)),
        _ => Err(cursor.unexpected()),
    }
}

/// After CLOSE.
pub(super) fn close(cursor: &mut Cursor<'_>) -> Result<StatementKind> {
    if cursor.eat("all") {
        return Ok(StatementKind::CloseCursor(None));
    }
    Ok(StatementKind::CloseCursor(Some(cursor.name()?)))
}
