//! Join by equality: the right input is hashed, the left one probes.

use super::super::memory::{HASHED, MemoryCharge};
use super::super::program::{Step, Tree};
use super::super::{Context, Row};
use super::join::{Matched, Pairing};
use super::{BATCH, Operator};
use ahash::RandomState;
use quorate_planner::plan::{Expr, JoinKind};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// A hash map whose order of iteration is never used, hashed the same way in every run.
pub type Table<V> = HashMap<Vec<Value>, V, RandomState>;

/// An empty table.
pub fn table<V>() -> Table<V> {
    HashMap::with_hasher(RandomState::with_seeds(1, 2, 3, 4))
}

/// State of a hash join.
pub struct HashJoin {
    tree: Arc<Tree>,
    left: Operator,
    /// Left rows that were read before the right side was hashed.
    ahead: VecDeque<Vec<Row>>,
    /// Left rows that have no partners yet.
    rows: std::vec::IntoIter<Row>,
    hashed: Option<Hashed>,
    left_done: bool,
}

/// The right side of a join.
pub struct Hashed {
    rows: Vec<Row>,
    matched: Vec<bool>,
    places: Table<Vec<usize>>,
    _memory: MemoryCharge,
}

impl HashJoin {
    /// A join at its beginning.
    pub fn new(tree: Arc<Tree>) -> HashJoin {
        let left = Operator::new(&tree.inputs[0]);
        let rows = Vec::new().into_iter();
        HashJoin { tree, left, ahead: VecDeque::new(), rows, hashed: None, left_done: false }
    }

    /// Passes on which values of the left rows matter; see `Operator::ask_for`.
    pub fn ask_for(&mut self, slot: usize, values: &[Value]) {
        let Step::HashJoin { kind, .. } = &self.tree.step else { return };
        if slot < self.tree.inputs[0].types.len() && !matches!(kind, JoinKind::Right | JoinKind::Full) {
            self.left.ask_for(slot, values);
        }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let Step::HashJoin { kind, left_keys, right_keys, filter, reuse } = &tree.step else { return Ok(None) };
        let pairing = Pairing { kind: *kind, filter: filter.as_ref(), right_width: tree.inputs[1].types.len() };
        // Of a system table, only the partners of one run are hashed.
        let part = (*reuse && !reads_system_table(&tree.inputs[1])).then(|| Arc::as_ptr(&tree).addr());
        if self.left_done {
            return Ok(None);
        }
        if self.hashed.is_none() {
            self.hashed = part.and_then(|part| context.env.kept.hashed.remove(&part));
        }
        if self.hashed.is_none() {
            let mut right = Operator::new(&tree.inputs[1]);
            if reads_system_table(&tree.inputs[1]) && !matches!(kind, JoinKind::Right | JoinKind::Full) {
                self.ask_for_partners(&mut right, left_keys, right_keys, context).await?;
            }
            self.hashed = Some(hash(right, right_keys, context).await?);
        }
        let Some(hashed) = &mut self.hashed else { return Ok(None) };
        let mut out = Vec::new();
        while out.len() < BATCH {
            if let Some(row) = self.rows.next() {
                let key = context.env.eval_all(left_keys, &row)?;
                let any = hashed.pair_all(&pairing, &row, &key, &mut out, context).await?;
                pairing.finish(row, &any, &mut out);
                continue;
            }
            if self.left_done || !out.is_empty() {
                break;
            }
            let batch = match self.ahead.pop_front() {
                Some(batch) => Some(batch),
                None => self.left.next(context).await?,
            };
            if let Some(batch) = batch {
                self.rows = batch.into_iter();
            } else {
                self.left_done = true;
                if let Some(part) = part {
                    context.env.kept.hashed.extend(self.hashed.take().map(|hashed| (part, hashed)));
                    break;
                }
                for (row, matched) in hashed.rows.iter().zip(&hashed.matched) {
                    if !matched {
                        pairing.lonely_right(tree.inputs[0].types.len(), row, &mut out);
                    }
                }
            }
        }
        Ok(super::some_rows(out))
    }

    /// Reads the left side first, if it is short: a system table then makes only the rows that have partners there.
    async fn ask_for_partners(
        &mut self,
        right: &mut Operator,
        left_keys: &[Expr],
        right_keys: &[Expr],
        context: &mut Context<'_>,
    ) -> Result<()> {
        let mut count = 0;
        while let Some(batch) = self.left.next(context).await? {
            count += batch.len();
            self.ahead.push_back(batch);
            if count > MOST_PARTNERS {
                return Ok(());
            }
        }
        for (left, right_key) in left_keys.iter().zip(right_keys) {
            let Expr::Column { slot, .. } = right_key else { continue };
            let mut values = Vec::with_capacity(count);
            for row in self.ahead.iter().flatten() {
                values.push(context.env.eval(left, row)?);
            }
            right.ask_for(*slot, &values);
        }
        Ok(())
    }
}

/// Left rows for which it is worth to make rows of a system table one by one.
const MOST_PARTNERS: usize = 64;

fn reads_system_table(tree: &Tree) -> bool {
    match &tree.step {
        Step::VirtualScan { .. } => true,
        Step::Filter(_) | Step::Project(_) | Step::HashJoin { .. } => {
            tree.inputs.first().is_some_and(|input| reads_system_table(input))
        }
        _ => false,
    }
}

impl Hashed {
    /// Tries the left row with all right rows of its key; NULL keys match nothing.
    async fn pair_all(
        &mut self,
        pairing: &Pairing<'_>,
        left: &[Value],
        key: &[Value],
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<Matched> {
        let mut any = Matched::default();
        if key.iter().any(Value::is_null) {
            return Ok(any);
        }
        for &place in self.places.get(key).map_or(&[][..], Vec::as_slice) {
            let mut matched = Matched::default();
            let enough = pairing.pair(left, &self.rows[place], &mut matched, out, context).await?;
            if matched.is_set() {
                self.matched[place] = true;
                any = matched;
            }
            if enough {
                break;
            }
        }
        Ok(any)
    }
}

async fn hash(mut right: Operator, keys: &[Expr], context: &mut Context<'_>) -> Result<Hashed> {
    let mut memory = context.reserve("a hash join");
    let rows = right.collect_into(&mut memory, context).await?;
    let mut places: Table<Vec<usize>> = table();
    for (place, row) in rows.iter().enumerate() {
        interrupt::turn(1).await?;
        let key = context.env.eval_all(keys, row)?;
        if !key.iter().any(Value::is_null) {
            memory.charge(&key, HASHED)?;
            places.entry(key).or_default().push(place);
        }
    }
    Ok(Hashed { matched: vec![false; rows.len()], rows, places, _memory: memory })
}
