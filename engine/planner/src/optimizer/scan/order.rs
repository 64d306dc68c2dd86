//! The order in which a scan of an index gives its rows, and how much of the scan is read if that is a prefix of the
//! wanted one.

use super::access::{ScanOrder, ScanRequirements, common_prefix_length};
use super::computed::UsableIndex;
use crate::catalog::Index;
use crate::optimizer::estimate::DEFAULT_EXPR_DISTINCT_VALUES;
use crate::plan::cost;

/// The order of a scan.
pub(super) struct ProvidedOrder {
    pub(super) order: ScanOrder,
    /// The scan runs backwards.
    pub(super) reverse: bool,
    /// The number of key columns after the fixed ones that are leading keys of the wanted order.
    pub(super) useful_columns: usize,
}

/// The order in which rows come, in the direction that gives more of the wanted one.
pub(super) fn provided_order(
    wish: &ScanRequirements<'_>,
    index: &Index,
    places: &[usize],
    free_from: usize,
) -> ProvidedOrder {
    let id = |place: usize, nulls_flipped| wish.computed.order_id(wish.table, wish.columns, place, nulls_flipped);
    // The columns before `free_from` have one value: they fit any order. Several spans are read in the order of the index.
    let mut keys: Vec<_> = index.columns.iter().zip(places.to_vec()).skip(free_from).map(|key| (index, key)).collect();
    // Entries of equal keys of an index that is not unique are in the order of the primary key.
    if !index.is_always_unique() {
        let primary = &wish.table.primary;
        keys.extend(primary.columns.iter().zip(wish.table.key_positions(primary)).map(|key| (primary, key)));
    }
    let keys =
        keys.into_iter().take_while(|(of, (_, place))| !wish.computed.has_lossy_key_encoding(wish.columns, of, *place));
    let keys = keys.map(|(_, (key, place))| (key, wish.computed.ordered_value_position(key, place)));
    let forward: ScanOrder =
        keys.map_while(|(key, place)| Some((id(place, key.nulls_flipped)?, key.descending))).collect();
    let fixed = places[..free_from].iter().flat_map(|place| [id(*place, false), id(*place, true)]).flatten();
    let fixed: ScanOrder = fixed.flat_map(|id| [(id, false), (id, true)]).collect();
    let wanted: ScanOrder = wish.order.iter().filter(|key| !fixed.contains(key)).copied().collect();
    let backward: ScanOrder = forward.iter().map(|(id, descending)| (*id, !descending)).collect();
    let reverse = common_prefix_length(&backward, &wanted) > common_prefix_length(&forward, &wanted);
    let provided = if reverse { backward } else { forward };
    let useful_columns = common_prefix_length(&provided, &wanted);
    ProvidedOrder { order: order_with_fixed_columns(wish.order, &fixed, provided), reverse, useful_columns }
}

/// The share of the `rows` of a scan that tie in the `fixed` key columns and in the useful ones after them.
pub(super) fn tie_group_share(
    wish: &ScanRequirements<'_>,
    (index, usable): (&Index, &UsableIndex),
    fixed: usize,
    provided: &ProvidedOrder,
    rows: f64,
) -> f64 {
    let columns = (fixed + provided.useful_columns).min(index.columns.len());
    let average = match wish.profile.distinct_prefix_values(index, columns) {
        _ if provided.useful_columns == 0 => return 1.0,
        Some(groups) => wish.profile.rows * usable.share / groups.max(1.0) / rows,
        // The index is newer than the statistics, or has expressions.
        None if wish.profile.statistics.is_some() => {
            let distinct = |place: &usize| wish.estimator.distinct_values(&wish.columns.get(*place)?.expr());
            let useful = usable.places.iter().skip(fixed).take(provided.useful_columns);
            1.0 / useful.map(|place| distinct(place).unwrap_or(DEFAULT_EXPR_DISTINCT_VALUES)).product::<f64>()
        }
        None => cost::DEFAULT_EQUALITY_SELECTIVITY.powi(provided.useful_columns as i32),
    };
    // NULLs are one group, and often the largest. They come first in a descending order, unless a condition drops them.
    let nulls = match (wish.order.first(), wish.conjuncts) {
        (Some(&(id, true)), []) => wish.columns.iter().find(|col| col.id == id),
        _ => None,
    };
    nulls.map_or(average, |col| average.max(1.0 - wish.estimator.non_null_fraction(&col.expr())))
}

/// The provided order, with fixed columns put where the wanted order has them.
fn order_with_fixed_columns(wanted: &ScanOrder, fixed: &ScanOrder, provided: ScanOrder) -> ScanOrder {
    let mut rest = provided.into_iter();
    let mut order = ScanOrder::new();
    for key in wanted {
        if fixed.contains(key) {
            order.push(*key);
        } else {
            order.extend(rest.next());
        }
    }
    order.extend(rest);
    order
}
