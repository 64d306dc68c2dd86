//! Skip scans: where only the first rows of each group count, a scan in the order of the groups jumps over the others.
//!
//! ```text
//!   SELECT DISTINCT status FROM orders                                       one entry for each status
//!   SELECT DISTINCT ON (user_id) * FROM orders ORDER BY user_id, created_at  the same, in the order of the index
//!   row_number() OVER (PARTITION BY user_id ORDER BY created_at) <= 3        three for each user
//! ```
//! The operators above stay, so a scan that gives more rows is right as well.

use super::access::ScanOrder;
use crate::optimizer::build::{BuiltNode, Planner, Requirements, ScanSaving};
use crate::optimizer::derive::as_column_equals_constant;
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{ColId, Rel, columns_of};
use crate::plan::node::SkipScanSpec;
use crate::plan::{Expr, Node, NodeKind};
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// Entries that are read in the time of a jump.
const SEEK_COST_IN_ENTRIES: f64 = 50.0;

impl Planner {
    /// The requirements for an index that begins with the columns `keys` of a table, if skipping over its groups of
    /// `each` rows would pay. The order is that of the index.
    pub(in crate::optimizer) fn skip_scan_requirements(
        &self,
        input: &Rel,
        above: &[Expr],
        keys: &[Expr],
        each: f64,
    ) -> Option<Requirements> {
        if !self.allows(OptimizerRule::SkipScan) || keys.is_empty() {
            return None;
        }
        let (mut rel, mut conditions) = (input, above.to_vec());
        while let Rel::Filter { input, .. } | Rel::Extend { input, .. } | Rel::Sort { input, .. } = rel {
            match rel {
                Rel::Filter { predicate, .. } => conditions.extend(conjuncts_of(predicate.clone())),
                // Only projections may stand between the scan and the operator that drops the repetitions.
                Rel::Extend { columns, .. } if columns.iter().any(|(_, expr)| expr.is_volatile()) => return None,
                _ => {}
            }
            rel = input;
        }
        let Rel::Table { table, columns, lock: None, .. } = rel else { return None };
        if table.partitioning.is_some() {
            return None;
        }
        let keys = key_column_ids(keys)?;
        let equal: BTreeSet<ColId> =
            conditions.iter().filter_map(as_column_equals_constant).flat_map(|(it, _)| columns_of(it)).collect();
        let profile = self.estimator.profile(table);
        table.all_indexes().filter(|index| index.ready && index.key_version == 0 && !index.is_computed()).find_map(
            |index| {
                let places = index.columns.iter().zip(table.key_positions(index));
                let all: ScanOrder = places.map(|(key, place)| (columns[place].id, key.descending)).collect();
                let before = all.iter().take_while(|(id, _)| equal.contains(id) && !keys.contains(id)).count();
                let order = all.get(before..before + keys.len())?;
                let is_unique = index.unique && before + keys.len() == all.len();
                let groups = profile.distinct_prefix_values(index, before + keys.len());
                let pays = groups.is_none_or(|groups| groups * (SEEK_COST_IN_ENTRIES + each) < profile.rows);
                let expected = Some(groups.unwrap_or(profile.rows.sqrt()) * (each + 2.0));
                let begins_so = order.iter().all(|(id, _)| keys.contains(id));
                (begins_so && pays && !is_unique).then(|| Requirements {
                    order: order.to_vec(),
                    expected,
                    saving: ScanSaving::SkipScan,
                    ..Requirements::default()
                })
            },
        )
    }

    /// Lets the scan of `built` stop after `rows` rows with the same `keys`; one if none are given.
    pub(in crate::optimizer) fn apply_skip_scan(
        &mut self,
        built: &mut BuiltNode,
        keys: &[Expr],
        rows: Option<Expr>,
    ) -> bool {
        let slot = |id: ColId| built.layout.iter().position(|known| *known == id);
        let slots = key_column_ids(keys).and_then(|ids| ids.into_iter().map(slot).collect());
        let rows = rows.unwrap_or_else(|| Expr::literal(Value::Int8(1), Type::Int8));
        let skips = slots.and_then(|slots| set_skip(&mut built.node, slots, rows)).is_some();
        if skips {
            self.record_rule_fired(OptimizerRule::SkipScan);
        }
        skips
    }
}

fn key_column_ids(keys: &[Expr]) -> Option<BTreeSet<ColId>> {
    keys.iter().map(slot_of).collect()
}

fn slot_of(expr: &Expr) -> Option<usize> {
    if let Expr::Column { slot, .. } = expr { Some(*slot) } else { None }
}

/// The groups of the scan are those of the shortest prefix of its index that has all keys: none is larger than a group above.
fn set_skip(node: &mut Node, slots: Vec<usize>, rows: Expr) -> Option<()> {
    match &mut node.kind {
        NodeKind::Project { input, exprs } if !exprs.iter().any(Expr::is_volatile) => {
            set_skip(input, slots.iter().map(|slot| slot_of(&exprs[*slot])).collect::<Option<_>>()?, rows)
        }
        NodeKind::Scan(scan) if scan.ordered && scan.filter.is_none() && scan.lock.is_none() && !scan.is_point => {
            let index = scan.table.index(scan.index).filter(|index| index.is_decodable())?;
            if scan.limit.is_some() || scan.search.is_some() {
                return None;
            }
            let places = scan.table.key_positions(index);
            let ends = slots.iter().map(|slot| places.iter().position(|place| *place == scan.columns[*slot]));
            let columns = ends.collect::<Option<Vec<usize>>>()?.into_iter().max()? + 1;
            scan.skip = Some(SkipScanSpec { columns, rows });
            Some(())
        }
        _ => None,
    }
}
