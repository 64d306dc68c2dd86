//! Window functions. The input is sorted; one partition at a time is kept, and each call makes a column for it.
//!
//! ```text
//!   functions.rs   ranks, and values of other rows
//!   frame.rs       the rows that a call sees from each row
//!   sliding.rs     aggregates over frames
//! ```

mod frame;
mod functions;
mod sliding;

use super::super::env::Env;
use super::super::eval::same;
use super::super::memory::{LISTED, MemoryCharge};
use super::super::program::{Step, Tree};
use super::super::{Context, Row};
use super::{Operator, some_rows};
use quorate_planner::plan::{Expr, Window};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::ops::Range;
use std::sync::Arc;

/// State of a window.
pub struct WindowOperator {
    tree: Arc<Tree>,
    input: Operator,
    /// Rows that are read but lie beyond the partitions so far.
    ahead: std::vec::IntoIter<Row>,
    /// The partition whose end has not been seen.
    open: Vec<Row>,
    /// Kept until the next call, when the operator above is done with the rows.
    memory: Option<MemoryCharge>,
}

impl WindowOperator {
    /// An operator at its beginning.
    pub fn new(tree: Arc<Tree>) -> WindowOperator {
        let input = Operator::new(&tree.inputs[0]);
        WindowOperator { tree, input, ahead: Vec::new().into_iter(), open: Vec::new(), memory: None }
    }

    /// The rows of the next partitions.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Step::Window(window) = &self.tree.step else { return Ok(None) };
        let memory = self.memory.insert(context.reserve("a window"));
        memory.charge_rows(&self.open)?;
        let mut out = Vec::new();
        while out.len() < super::BATCH {
            interrupt::turn(1).await?;
            let Some(row) = self.ahead.next() else {
                if !out.is_empty() {
                    break;
                }
                let Some(batch) = self.input.next(context).await? else {
                    out = computed(window, std::mem::take(&mut self.open), memory, context.env).await?;
                    break;
                };
                self.ahead = batch.into_iter();
                continue;
            };
            if let Some(last) = self.open.last()
                && !are_equal(&window.partition, last, &row, context.env)?
            {
                out.extend(computed(window, std::mem::take(&mut self.open), memory, context.env).await?);
            }
            memory.charge(&row, LISTED + 2 * size_of::<usize>())?;
            self.open.push(row);
        }
        Ok(some_rows(out))
    }
}

/// The rows of a partition with the values of all calls.
async fn computed(window: &Window, rows: Vec<Row>, memory: &mut MemoryCharge, env: &mut Env) -> Result<Vec<Row>> {
    if rows.is_empty() {
        return Ok(rows);
    }
    let mut partition = Partition::new(window, rows, env).await?;
    for call in &window.calls {
        let mut function = functions::Function::new(call, window, &partition, env)?;
        for place in 0..partition.rows.len() {
            interrupt::turn(1).await?;
            let value = function.value(place, &partition, env)?;
            memory.charge([&value], 0)?;
            partition.rows[place].push(value);
        }
    }
    Ok(partition.rows)
}

/// The rows of a partition in their order, and its groups of peers.
struct Partition {
    rows: Vec<Row>,
    /// For each row, the number of its group.
    groups: Vec<usize>,
    /// The first row of each group, and then the number of rows.
    starts: Vec<usize>,
}

impl Partition {
    async fn new(window: &Window, rows: Vec<Row>, env: &mut Env) -> Result<Partition> {
        let (mut groups, mut starts) = (Vec::with_capacity(rows.len()), vec![0]);
        for place in 0..rows.len() {
            interrupt::turn(1).await?;
            if place > 0 && !are_equal(window.order.iter().map(|key| &key.expr), &rows[place - 1], &rows[place], env)? {
                starts.push(place);
            }
            groups.push(starts.len() - 1);
        }
        starts.push(rows.len());
        Ok(Partition { rows, groups, starts })
    }

    /// The peers of a row, itself among them.
    fn peers(&self, place: usize) -> Range<usize> {
        self.starts[self.groups[place]]..self.starts[self.groups[place] + 1]
    }
}

fn are_equal<'e>(keys: impl IntoIterator<Item = &'e Expr>, one: &[Value], other: &[Value], env: &Env) -> Result<bool> {
    for key in keys {
        if !same(&*env.look(key, one)?, &*env.look(key, other)?) {
            return Ok(false);
        }
    }
    Ok(true)
}
