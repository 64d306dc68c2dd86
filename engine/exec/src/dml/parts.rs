//! A statement whose WITH queries change rows.
//!
//! Each part reads all of its source as if nothing had been written, and then writes. Constraints see every write; those that
//! wait for the end of the statement wait for the last part. A row that one part has changed is left alone by later ones.

use super::super::operator::{Operator, Spool};
use super::super::program::{Program, Step, Tree};
use super::super::run::{Context, run_init_up_to};
use super::{Row, change_rows};
use quorate_net::runtime::boxed;
use quorate_planner::plan::{CteId, MergeAction, Part, PlanBody};
use quorate_txn::Frozen;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::sync::Arc;

/// A part, cut in two: the rows that it reads, and a program that takes them from a list.
#[derive(Debug)]
pub struct PartProgram {
    source: Arc<Tree>,
    program: Program,
}

impl PartProgram {
    /// `ctes` are the WITH queries of the statement; the list comes behind them.
    pub fn new(part: &Part, ctes: &[Arc<Tree>]) -> Result<PartProgram> {
        let mut program = Program::new(part.plan.clone())?;
        let source = program.source.take().ok_or_else(|| Error::internal("a part of a statement has no source"))?;
        // The list has no node in the plan.
        let (step, origin) = (Step::CteScan(CteId(ctes.len())), usize::MAX);
        let list =
            Tree { step, inputs: Vec::new(), types: source.types.clone(), origin, suitability: Default::default() };
        (program.source, program.reads_own_writes) = (Some(Arc::new(list)), false);
        program.ctes = ctes.to_vec();
        Ok(PartProgram { source, program })
    }
}

/// Runs all parts; returns the count and the rows of the main one.
pub async fn run(context: &mut Context<'_>, parts: &[Part]) -> Result<(u64, Option<Vec<Row>>)> {
    let frozen = context.env.frozen.insert(context.txn.freeze()).clone();
    let mut result = (0, None);
    for (part, PartProgram { source, program }) in parts.iter().zip(&context.program.parts) {
        context.txn.read_frozen(Some(&frozen));
        let rows = match run_init_up_to(context, part.init).await {
            Ok(()) => Operator::new(source).collect(context).await,
            Err(error) => Err(error),
        };
        context.txn.read_frozen(None);
        let (count, rows) = match (&program.plan.body, rows?) {
            (PlanBody::Query(_), rows) => (rows.len() as u64, Some(rows)),
            (_, rows) => {
                let list = Spool::of(unchanged(context, program, rows, &frozen).await?);
                context.ctes.push(list);
                let mut own =
                    Context { txn: context.txn, client: context.client, env: context.env, ctes: context.ctes, program };
                let done = boxed(|| change_rows(&mut own)).await?;
                context.ctes.pop();
                done
            }
        };
        match part.cte {
            Some(cte) => context.ctes[cte.0] = Spool::of(rows.unwrap_or_default()),
            None => result = (count, rows),
        }
    }
    Ok(result)
}

/// The rows of a source without those whose old row an earlier part has changed.
async fn unchanged(context: &mut Context<'_>, program: &Program, rows: Vec<Row>, frozen: &Frozen) -> Result<Vec<Row>> {
    let Some(layout) = program
        .target
        .as_ref()
        .filter(|it| it.table.view.is_none() && !matches!(program.plan.body, PlanBody::Insert(_)))
    else {
        return Ok(rows);
    };
    let mut kept = Vec::with_capacity(rows.len());
    for row in rows {
        interrupt::turn(1).await?;
        let is_changed = || -> Result<bool> {
            Ok(context.txn.has_changed(&super::partition::row_key(context.env, program, layout, &row)?, frozen)?)
        };
        if let PlanBody::Merge(merge) = &program.plan.body {
            let action = row[merge.table.columns.len()].as_i64().and_then(|place| merge.actions.get(place as usize));
            if matches!(action, Some(MergeAction::Update(_) | MergeAction::Delete)) && is_changed()? {
                return Err(Error::new(
                    SqlState::CARDINALITY_VIOLATION,
                    "MERGE command cannot affect row a second time",
                ));
            }
        } else if is_changed()? {
            continue;
        }
        kept.push(row);
    }
    Ok(kept)
}
