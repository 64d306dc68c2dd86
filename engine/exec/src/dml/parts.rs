//! A statement whose WITH queries change rows.
//!
//! The parts run in turn, and all read the statement's snapshot. Constraints see every write; those that wait for the end of the
//! statement wait for the last part. A row that one part has changed is left alone by later ones (`changed_rows.rs`).

use super::{Row, change_rows, trigger, triggers_of};
use crate::eval::Context;
use crate::operator::{CteSpool, Operator, run_init_plans_up_to};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{DmlPart, PlanBody};
use quorate_types::error::Result;

/// Runs all parts; returns the count and the rows of the main one.
pub async fn run(context: &mut Context<'_>, parts: &[DmlPart]) -> Result<(u64, Option<Vec<Row>>)> {
    let mut result = (0, None);
    // In PostgreSQL the parts before the main one run inside it, and their statement triggers fire there.
    let main = parts.iter().position(|part| part.cte.is_none()).unwrap_or_default();
    if let Some(triggers) = triggers_of(&parts[main].plan.body) {
        box_in_place(|| trigger::begin_events(context, triggers, triggers.events)).await?;
    }
    for (part, program) in parts.iter().zip(&context.program.parts) {
        run_init_plans_up_to(context, part.init).await?;
        let mut own =
            Context { txn: context.txn, client: context.client, env: context.env, ctes: context.ctes, program };
        let (count, rows) = match (&program.plan.body, &program.source) {
            (PlanBody::Query(_), Some(source)) => {
                let rows = Operator::new(source).collect(&mut own).await?;
                (rows.len() as u64, Some(rows))
            }
            _ => box_in_place(|| change_rows(&mut own)).await?,
        };
        match part.cte {
            Some(cte) => context.ctes.all()[cte.0] = CteSpool::of(rows.unwrap_or_default()),
            None => {
                result = (count, rows);
                for inner in &parts[..=main] {
                    let Some(triggers) = triggers_of(&inner.plan.body) else { continue };
                    box_in_place(|| trigger::end_events(context, triggers, triggers.events)).await?;
                }
            }
        }
    }
    Ok(result)
}
