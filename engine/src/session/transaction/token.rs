//! Commit tokens, by which a client finds out how a COMMIT ended.
//!
//! With `txn_token = on`, the client gets a token with the answer to its writes ([`Session::token_of_writes`]), and
//! before its COMMIT is carried out ([`Session::token_before`]). So it has one whenever it loses the connection. This
//! applies only to a block with an explicit COMMIT. A statement that commits by itself may be run again as another
//! transaction, so "aborted" would say nothing about the statement; and it would need two packets instead of one. The
//! setting is off by default, since each token costs a packet and helps only a client that reads it; such a client
//! turns it on when it connects. The error of an unknown outcome carries the token in any case.

use crate::session::{Prepared, Session};
use quorate_planner::parser::StatementKind;

impl Session {
    /// The token to send before this statement, if it is about to commit a block that wrote and `txn_token` is on. With
    /// it a client that loses this node can ask another for the outcome (`quorate.txn_status`). Empty to clear the
    /// token of an earlier COMMIT, which the client could mistake for that of the next.
    pub fn token_before(&mut self, prepared: &Prepared) -> Option<String> {
        self.commit_token_before_kind(&prepared.statement.kind)
    }

    /// [`Session::token_before`] of a statement that needs no preparing.
    pub(in crate::session) fn commit_token_before_kind(&mut self, statement: &StatementKind) -> Option<String> {
        let of_block = self.block_commit_token();
        if !matches!(statement, StatementKind::Commit { .. }) && of_block.is_some() && of_block == self.told_token {
            return None;
        }
        let token = of_block.filter(|_| matches!(statement, StatementKind::Commit { .. }));
        let outdated = std::mem::replace(&mut self.told_token, token.clone());
        token.or_else(|| outdated.map(|_| String::new()))
    }

    /// The token of the open block's writes so far, unless the client has it.
    pub fn token_of_writes(&mut self) -> Option<String> {
        let token = self.block_commit_token().filter(|token| self.told_token.as_ref() != Some(token))?;
        self.told_token = Some(token.clone());
        Some(token)
    }

    fn block_commit_token(&self) -> Option<String> {
        let block = self.block.as_ref().filter(|block| block.explicit && !block.failed)?;
        block.txn.as_ref().filter(|_| self.settings.derived().txn_token)?.token().map(|token| token.to_string())
    }
}
