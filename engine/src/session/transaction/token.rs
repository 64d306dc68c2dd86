//! Commit tokens, by which a client finds out how a COMMIT ended.
//!
//! With `txn_token = on`, the client is told a token along with the answer to what it has written
//! ([`Session::token_of_writes`]), and before its COMMIT is carried out ([`Session::token_before`]): so it has one wherever it
//! loses the line. Only in a block with an explicit COMMIT: a statement that commits by itself may be run again as
//! another transaction, so that "aborted" would be no answer about the statement; and it would pay for a second packet
//! where it needs one. Off by default: each token costs a packet, and only a client that reads it gains by it; such a
//! client says so when it connects. The error of an unknown outcome carries the token in any case.

use crate::session::{Prepared, Session};
use quorate_planner::parser::StatementKind;

impl Session {
    /// If this statement is about to commit a block that wrote, and `txn_token` is on: the text that a client must have
    /// before that, so that it can find out the outcome from another node (`quorate.txn_status`) should it lose this one.
    /// Empty if the client still has the token of an earlier COMMIT, which it could take for that of the next.
    pub fn token_before(&mut self, prepared: &Prepared) -> Option<String> {
        self.token_before_kind(&prepared.statement.kind)
    }

    /// [`Session::token_before`] of a statement that needs no preparing.
    pub(in crate::session) fn token_before_kind(&mut self, statement: &StatementKind) -> Option<String> {
        let of_block = self.block_token();
        if !matches!(statement, StatementKind::Commit { .. }) && of_block.is_some() && of_block == self.told_token {
            return None;
        }
        let token = of_block.filter(|_| matches!(statement, StatementKind::Commit { .. }));
        let outdated = std::mem::replace(&mut self.told_token, token.clone());
        token.or_else(|| outdated.map(|_| String::new()))
    }

    /// The token of what the open block has written so far, unless the client has it.
    pub fn token_of_writes(&mut self) -> Option<String> {
        let token = self.block_token().filter(|token| self.told_token.as_ref() != Some(token))?;
        self.told_token = Some(token.clone());
        Some(token)
    }

    fn block_token(&self) -> Option<String> {
        let block = self.block.as_ref().filter(|block| block.explicit && !block.failed)?;
        block.txn.as_ref().filter(|_| self.settings.derived().txn_token)?.token().map(|token| token.to_string())
    }
}
