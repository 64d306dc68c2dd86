//! Commits of some hundred or thousand rows, which are written as blocks.

use super::single::names;
use super::world::{World, key};
use crate::trace::{RequestPhase, TraceEvent};
use crate::{CommitInfo, CommitPath, Error, Scan, Transaction};
use quorate_storage::Span;

const ROWS: usize = 1_100;

fn row(range: usize, number: usize) -> Vec<u8> {
    key(range, &format!("{number:04}"))
}

async fn write_rows(world: &World, ranges: usize, rows: usize, value: Option<&[u8]>) -> Transaction {
    let mut txn = world.begin().await;
    for range in 0..ranges {
        (0..rows).for_each(|number| txn.write(&row(range, number), value));
    }
    txn
}

async fn count_rows(txn: &mut Transaction) -> usize {
    names(txn, Scan::all(Span::new([0x10], [0xff]))).await.len()
}

fn is_filled(committed: &CommitInfo) -> bool {
    let mut events = committed.trace.steps.iter().map(|step| &step.event);
    events.any(|event| matches!(event, TraceEvent::Answered { phase: RequestPhase::Fill, .. }))
}

#[tokio::test(start_paused = true)]
async fn each_snapshot_keeps_its_rows() {
    // The last commit has few enough rows for votes, and enough for cursors over its intents.
    for (ranges, rows) in [(1, ROWS), (2, ROWS), (2, 800)] {
        let world = World::new(7, 3).await;
        let mut readers = Vec::new();
        for value in [None, Some(&b"first"[..]), Some(b"second"), None, Some(b"again")] {
            let committed = write_rows(&world, ranges, rows, value).await.commit().await.unwrap();
            assert_eq!(committed.path == CommitPath::One, ranges == 1);
            assert_eq!(is_filled(&committed), ranges > 1 && rows == ROWS);
            let mut reader = world.begin().await;
            reader.get(&row(0, 0), None).await.unwrap();
            readers.push((reader, value));
        }
        for (mut reader, value) in readers {
            assert_eq!(reader.get(&row(ranges - 1, 700), None).await.unwrap().as_deref(), value);
            assert_eq!(count_rows(&mut reader).await, value.map_or(0, |_| ranges * rows));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn one_row_that_was_deleted_meanwhile_fails_them_all() {
    for ranges in [1, 2] {
        let world = World::new(7, 1).await;
        let contended = row(ranges - 1, 900);
        world.write(&[(&contended, "old")]).await;
        let mut late = world.begin().await;
        late.get(&contended, None).await.unwrap();
        let mut deleter = world.begin().await;
        deleter.delete(contended);
        deleter.commit().await.unwrap();
        for range in 0..ranges {
            (0..ROWS).for_each(|number| late.put(row(range, number), Vec::new()));
        }
        assert!(matches!(late.commit().await, Err(Error::Retry(_))));
        assert_eq!(count_rows(&mut world.begin().await).await, 0);
        write_rows(&world, ranges, ROWS, Some(b"")).await.commit().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn rows_that_replace_more_than_a_block_may_still_take_one_entry() {
    let world = World::new(7, 1).await;
    for number in 0..4 {
        world.write(&[(&row(0, number), &"x".repeat(6_000_000))]).await;
    }
    assert_eq!(write_rows(&world, 1, ROWS, None).await.commit().await.unwrap().path, CommitPath::One);
    assert_eq!(count_rows(&mut world.begin().await).await, 0);
}
