//! The node's memory for queries, and sorts that exceed their share of it.

use quorate_exec::QueryMemory;
use quorate_exec::spill::{ExternalSorter, SpillBudget};
use quorate_net::Runtime;
use quorate_storage::scratch::ScratchDirectory;
use quorate_storage::spill::SpillArea;
use std::sync::Arc;

/// The unit of the node's account.
const MIB: usize = 1 << 20;

#[test]
fn sessions_share_the_limit_and_small_ones_always_fit() {
    let node = Arc::new(QueryMemory::default());
    node.set_limit(3 << 20);
    let [mut large, mut small] = [(); 2].map(|()| node.new_session_account().reserve("a sort"));
    large.grow(3 * MIB).unwrap();
    small.grow(MIB - 1).unwrap();
    let error = small.grow(1).unwrap_err();
    assert_eq!(error.to_string().lines().next(), Some("ERROR 53200: out of memory for a sort"));
    assert!(error.detail().unwrap().ends_with("needs at least 1 MiB, and others hold 3 MiB."));
    drop(large);
    small.grow(3 * MIB).unwrap();
    drop(small);
    assert_eq!(node.used(), 0);
}

#[tokio::test]
async fn every_share_gives_the_stable_order_and_returns_the_disk() {
    let pair = |number: u32| {
        (format!("common prefix {}", number * 7_919 % 500).into_bytes(), number.to_be_bytes().repeat(256))
    };
    let mut expected: Vec<_> = (0..3_000).map(pair).collect();
    expected.sort_unstable();
    let directory = tempfile::tempdir().unwrap();
    let scratch = Arc::new(ScratchDirectory::open(directory.path().join("scratch")).unwrap());
    // A sort's share is a quarter of the limit. These 3 MiB need several passes, one merge, and no disk.
    for limit in [1 << 20, 4 << 20, 1 << 30] {
        let node = Arc::new(QueryMemory::default());
        node.set_limit(limit);
        node.set_spill_area(SpillArea::new(Some(scratch.clone()), u64::MAX));
        let mut sorter =
            ExternalSorter::new(SpillBudget::new(&node.new_session_account(), Runtime::seeded(1), "a sort"));
        for (key, value) in (0..3_000).map(pair) {
            sorter.push(&key, &value).unwrap();
            sorter.spill_if_needed().await.unwrap();
        }
        let mut sorted = sorter.finish().await.unwrap();
        assert_eq!(node.spill_area().used() > 0, limit < 1 << 30);
        for (key, value) in &expected {
            assert_eq!(sorted.current(), Some((&key[..], &value[..])));
            sorted.advance().await.unwrap();
        }
        assert_eq!((sorted.current(), node.spill_area().used()), (None, 0));
    }
}
