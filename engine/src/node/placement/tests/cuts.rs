//! The cuts that samples of typical workloads suggest.

use crate::node::placement::split_points::{SplitPoints, splits_span};
use quorate_storage::{NodeId, Span};
use quorate_txn::footprint::RangeFootprint;
use quorate_types::row::TableKeyPrefix;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

fn key(storage: u32, index: u32, columns: &[u16]) -> Vec<u8> {
    TableKeyPrefix::prefix(storage, index).into_iter().chain(columns.iter().flat_map(|it| it.to_be_bytes())).collect()
}

fn row(table: u32, id: u16) -> Vec<u8> {
    key(table, 1, &[id])
}

fn transaction(gateway: u16, reads: Vec<Vec<u8>>, mut writes: Vec<Vec<u8>>) -> RangeFootprint {
    writes.sort_unstable();
    let reads = reads.iter().map(|key| Span::point(key)).collect();
    RangeFootprint { gateway: NodeId(gateway.into()), requests: 0, reads, writes, commits_alone: true }
}

/// The cuts for a thousand transactions in small tables. Each is made from its number, and from random numbers below 1000.
fn cuts(make: impl Fn(u16, &mut dyn FnMut() -> u16) -> RangeFootprint) -> SplitPoints {
    let mut rng = StdRng::seed_from_u64(1);
    let sample = Vec::from_iter((0..1_000).map(|number| make(number, &mut || rng.random_range(0..1_000))));
    SplitPoints::from_sample(&sample, &Span::new([0x10], [0xff]), 20, true, &|_| 0)
}

#[test]
fn independent_rows_are_cut_by_their_load_only_on_request() {
    let cuts = cuts(|_, any| transaction(any() % 9, vec![row(7, (any() / 10).pow(2))], vec![]));
    assert!(cuts.due.is_empty() && cuts.is_splittable());
    let halves = cuts.split_keys_for_pieces(2);
    assert!(halves.len() == 1 && (row(7, 45 * 45)..row(7, 55 * 55)).contains(&halves[0]), "{halves:?}");
    assert_eq!(cuts.split_keys_for_pieces(12).len(), 11);
}

#[test]
fn reads_of_other_tables_do_not_make_a_cut_look_crossed() {
    let cuts = cuts(|number, any| {
        let own = row(8, any());
        let writes = vec![if number % 5 == 0 { row(7 + 2 * u32::from(number % 2), any()) } else { own.clone() }];
        transaction(any() % 9, vec![row(7, any()), own, row(9, any())], writes)
    });
    assert!(cuts.due.is_empty() && cuts.is_splittable());
}

#[test]
fn no_cut_parts_rows_from_their_index_or_divides_a_hot_row_or_ascending_keys() {
    let indexed = cuts(|_, any| transaction(any() % 9, vec![], vec![row(7, any()), key(7, 2, &[any()])]));
    let transfers = cuts(|_, any| transaction(any() % 9, vec![], vec![row(7, any()), row(7, any())]));
    let hot =
        cuts(|number, any| transaction(any() % 9, vec![row(7, if number % 7 == 0 { any() } else { 500 })], vec![]));
    let ascending = cuts(|number, any| transaction(any() % 9, vec![], vec![row(7, number + any() % 5)]));
    for cuts in [indexed, transfers, hot, ascending] {
        assert!(cuts.due.is_empty() && !cuts.is_splittable(), "{cuts:?}");
    }
}

#[test]
fn warm_groups_are_parted_unless_they_have_one_caller() {
    let group = |tenant: u16| TableKeyPrefix::group_id(tenant.into());
    let due = |gateway: fn(u16, u16) -> u16| {
        let order = |number: u16, any: &mut dyn FnMut() -> u16| {
            let (tenant, supplier) = (number % 4, if any() < 100 { any() % 4 } else { number % 4 });
            let writes = vec![key(group(tenant), 1, &[any()]), key(group(supplier), 2, &[any()])];
            transaction(gateway(tenant, any()), writes.clone(), writes)
        };
        cuts(order).due
    };
    let start = |tenant| TableKeyPrefix::table_span(group(tenant)).start;
    assert_eq!(due(|tenant, _| tenant), [1, 2, 3].map(start));
    assert_eq!(due(|_, any| any % 9), [1, 2, 3].map(start));
    assert_eq!(due(|tenant, _| tenant / 2), [start(2)]);
}

#[test]
fn a_group_is_not_cut_through_its_transactions() {
    let group = TableKeyPrefix::group_id(0);
    let orders = cuts(|_, any| transaction(any() % 9, vec![key(group, 1, &[any()])], vec![key(group, 2, &[any()])]));
    assert!(orders.due.is_empty() && !orders.is_splittable(), "{orders:?}");
    assert!(cuts(|_, any| transaction(any() % 9, vec![], vec![row(group, any())])).is_splittable());
}

#[test]
fn a_table_is_cut_where_its_caller_changes() {
    let cuts = cuts(|number, any| {
        let writes = vec![key(7, 1, &[number % 3, any()]), key(7, 1, &[number % 3, any()])];
        transaction(number % 3, writes.clone(), writes)
    });
    assert_eq!(cuts.due, [row(7, 1), row(7, 2)]);
}

#[test]
fn no_cut_parts_the_blocks_that_nodes_take_of_a_sequence() {
    for block in [50, 100, 400] {
        let cuts = cuts(|number, any| {
            let (gateway, count) = (number % 3, number / 3);
            let id = (count / block * 3 + gateway) * block + count % block;
            transaction(gateway, vec![], vec![key(7, 1, &[id, any()])])
        });
        assert!(cuts.due.is_empty() && !cuts.is_splittable(), "blocks of {block}: {cuts:?}");
    }
    let counters = cuts(|number, _| transaction(number % 2, vec![], vec![row(7, number % 2)]));
    assert_eq!(counters.due, [row(7, 1)]);
}

#[test]
fn commits_are_divided_for_a_lookup_table_if_its_copies_save_more() {
    let due = |lookups: usize, writers: u16| {
        let order = |number, any: &mut dyn FnMut() -> u16| {
            let reads = Vec::from_iter((0..lookups).map(|_| row(8, any())));
            let writes = if number % 4 < writers { vec![row(7, any()), row(9, any())] } else { Vec::new() };
            transaction(any() % 9, reads, writes)
        };
        cuts(order).due.len()
    };
    assert_eq!([due(10, 4), due(30, 4), due(10, 1), due(3, 1)], [0, 2, 2, 0]);
}

#[test]
fn a_lookup_table_gets_its_own_range_unless_that_divides_commits() {
    let due = |written: &'static [u32], commits_alone| {
        let order = |_, any: &mut dyn FnMut() -> u16| {
            let (reads, writes) =
                (vec![row(8, any()), row(8, any())], written.iter().map(|it| row(*it, any())).collect());
            RangeFootprint { commits_alone, ..transaction(any() % 9, reads, writes) }
        };
        cuts(order).due
    };
    let Span { start, end } = TableKeyPrefix::table_span(8);
    assert_eq!(due(&[9], true), std::slice::from_ref(&end));
    assert_eq!(due(&[7, 9], false), [start, end]);
    assert!(due(&[7, 9], true).is_empty() && due(&[8, 9], true).is_empty());
    assert!(!cuts(|_, any| transaction(any() % 9, vec![row(8, any()), row(8, any())], vec![])).is_splittable());
}

#[test]
fn a_small_table_that_all_nodes_read_is_never_cut() {
    // The nodes take turns, send their transactions in bursts, or each read a part of the table.
    let callers: [fn(u16, u16) -> (u16, u16); 3] = [
        |number, any| (number % 5, any % 16),
        |number, any| (number / 200, any % 16),
        |number, any| (number % 4, number % 4 * 4 + any % 4),
    ];
    for (caller, written) in callers.into_iter().flat_map(|caller| [(caller, 0), (caller, 1)]) {
        let cuts = cuts(|number, any| {
            let reads = Vec::from_iter((0..24).map(|_| row(8, caller(number, any()).1)));
            let writes = Vec::from_iter((0..written).flat_map(|_| [row(7, any()), row(9, any())]));
            transaction(caller(number, 0).0, reads, writes)
        });
        let table = TableKeyPrefix::table_span(8);
        let keys = [cuts.due.clone(), cuts.split_keys_for_pieces(8)].concat();
        assert!(!keys.iter().any(|key| splits_span(key, &table)), "{cuts:?}");
    }
}

#[test]
fn a_key_that_all_nodes_write_is_no_run_of_one_of_them() {
    assert_eq!(cuts(|number, any| transaction(number / 200, vec![], vec![row(7, any() % 4)])).due, [[0; 0]; 0]);
}
