//! The order in which a scan of an index gives its rows.

use super::access::{ScanOrder, ScanRequirements};
use crate::catalog::Index;

/// The order in which rows come, and whether the scan must run backwards to give the wanted one.
pub(super) fn provided_order(
    wish: &ScanRequirements<'_>,
    index: &Index,
    places: &[usize],
    free_from: usize,
) -> (ScanOrder, bool) {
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
    if !wanted.is_empty() && !forward.starts_with(&wanted) && backward.starts_with(&wanted) {
        return (order_with_fixed_columns(wish.order, &fixed, backward), true);
    }
    (order_with_fixed_columns(wish.order, &fixed, forward), false)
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
