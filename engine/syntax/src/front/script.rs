//! The statements of a long text, parsed a few at a time: their trees take hundreds of times the bytes of the text.
//!
//! The text is cut into pieces of whole statements. Each is parsed and dropped before the first statement is returned, so that a
//! syntax error anywhere runs nothing, and parsed again in its turn.

use super::{MAX_QUERY_TEXT_BYTES, parse, parse_chunk};
use crate::lex::lexer::Lexer;
use crate::statement::Statement;
use crate::statement::ddl::routine::StatementSplitter;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::ops::Range;

/// Bytes of text after which a piece ends with its statement.
const PARSE_CHUNK_BYTES: usize = 4 << 10;

/// The statements of a text that have yet to run.
#[derive(Debug)]
pub struct Script {
    parsed: std::vec::IntoIter<Statement>,
    pieces: std::vec::IntoIter<Range<usize>>,
    remaining: usize,
}

impl From<Vec<Statement>> for Script {
    fn from(statements: Vec<Statement>) -> Script {
        Script { remaining: statements.len(), parsed: statements.into_iter(), pieces: Default::default() }
    }
}

impl Script {
    /// Checks the syntax of a whole text, and fails as [`parse`] does.
    pub fn new(sql: &str) -> Result<Script> {
        let may_be_cut = (PARSE_CHUNK_BYTES..=MAX_QUERY_TEXT_BYTES).contains(&sql.len())
            && sql.trim_end().trim_end_matches(';').contains(';');
        let pieces = if may_be_cut { split_into_chunks(sql)? } else { Vec::new() };
        if pieces.len() < 2 {
            return parse(sql).map(Script::from);
        }
        let remaining = pieces.iter().map(|piece| Ok(parse_chunk(sql, piece.clone())?.len())).sum::<Result<usize>>()?;
        Ok(Script { parsed: Default::default(), pieces: pieces.into_iter(), remaining })
    }

    /// The number of statements that have not been taken.
    pub fn remaining(&self) -> usize {
        self.remaining
    }

    /// The next statements, as far as they are parsed: all of a short text.
    pub fn parsed_statements(&self) -> &[Statement] {
        self.parsed.as_slice()
    }

    /// Takes the next statement, if it is parsed.
    pub fn pop_parsed(&mut self) -> Option<Statement> {
        self.parsed.next().inspect(|_| self.remaining -= 1)
    }

    /// Parses the next piece of `sql`, the text that the script was made of, once the parsed statements are taken.
    pub fn parse_more(&mut self, sql: &str) -> Result<()> {
        while self.parsed.len() == 0
            && let Some(piece) = self.pieces.next()
        {
            self.parsed = parse_chunk(sql, piece)?.into_iter();
        }
        Ok(())
    }
}

fn split_into_chunks(sql: &str) -> Result<Vec<Range<usize>>> {
    let (mut pieces, mut start, mut splitter, mut has_ended) = (Vec::new(), 0, StatementSplitter::default(), false);
    // The first byte of the current statement, if it is an INSERT that follows others of its piece.
    let mut insert = None;
    for lexeme in Lexer::new(sql) {
        interrupt::spend(1)?;
        let text = &sql.as_bytes()[lexeme.start..lexeme.end];
        if has_ended {
            if lexeme.start - start >= PARSE_CHUNK_BYTES {
                pieces.push(start..lexeme.start);
                start = lexeme.start;
            }
            insert = (start < lexeme.start && text.eq_ignore_ascii_case(b"insert")).then_some(lexeme.start);
        }
        // The rows of a long INSERT are read in bulk only if it is a piece of its own.
        if let Some(first) = insert.take_if(|first| lexeme.end - *first >= PARSE_CHUNK_BYTES) {
            pieces.push(start..first);
            start = first;
        }
        has_ended = splitter.is_statement_end(text == b";", |word| text.eq_ignore_ascii_case(word.as_bytes()));
    }
    pieces.push(start..sql.len());
    Ok(pieces)
}
