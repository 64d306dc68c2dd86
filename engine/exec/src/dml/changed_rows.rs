//! The rows that an UPDATE or DELETE changes, each once.
//!
//! A plain scan of the table is taken page by page, if the statement's own writes cannot disturb it. Any other source is read to
//! its end first: a join may give a row twice, a subquery must not see the writes, and a row must not be met again under a new key.

use super::super::operator::Operator;
use super::super::program::{Step, Tree};
use super::super::run::Context;
use super::{Row, layout};
use quorate_planner::plan::{Scan, WriteRules};
use quorate_types::error::{Error, Result};
use std::collections::BTreeSet;

pub struct ChangedRows {
    /// `None` after the last rows.
    source: Option<Operator>,
    pub in_pages: bool,
}

impl ChangedRows {
    /// `may_page`: whether the statement can be carried out page by page while this scan goes on.
    pub fn new(context: &Context<'_>, rules: &WriteRules, may_page: impl FnOnce(&Scan) -> bool) -> Result<ChangedRows> {
        let source = context.program.source.as_ref().ok_or_else(|| Error::internal("a statement without source"))?;
        let is_alone = !rules.has_triggers_before() && !context.env.nesting.calls.may_write();
        Ok(ChangedRows {
            source: Some(Operator::new(source)),
            in_pages: is_alone && plain_scan(source).is_some_and(may_page),
        })
    }

    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Some(source) = &mut self.source else { return Ok(None) };
        if self.in_pages {
            return source.next(context).await;
        }
        let mut rows = source.collect(context).await?;
        self.source = None;
        // The rows of a view have no key.
        if rows.len() > 1 && layout(context)?.table.view.is_none() {
            let (layout, mut seen) = (layout(context)?, BTreeSet::new());
            for row in std::mem::take(&mut rows) {
                if seen.insert(super::partition::row_key(context.env, context.program, &layout, &row)?) {
                    rows.push(row);
                }
            }
        }
        Ok(Some(rows))
    }
}

/// The scan of a tree that reads nothing else.
fn plain_scan(mut tree: &Tree) -> Option<&Scan> {
    loop {
        match &tree.step {
            Step::Scan(scan, _) => return Some(scan),
            Step::Filter(_) | Step::Gate(_) | Step::Project(_) => tree = tree.inputs.first()?,
            _ => return None,
        }
    }
}
