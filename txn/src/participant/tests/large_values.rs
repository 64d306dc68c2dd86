//! The life of large values in one range.

use super::world::*;
use crate::api::{BaseVersion, PrepareRequest, Reply, Request};
use crate::{TxnId, mvcc};
use quorate_storage::large_value::{LargeRow, LargeValueRef};
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::{Keyspace, Span};

const KEY: u8 = 0x20;

fn reference(letter: u8) -> LargeValueRef {
    LargeValueRef { column: letter.into(), length: 1, token: 1 }
}

/// A row whose values are letters: some that it keeps, and some that it brings.
fn row(kept: &[u8], new: &[u8]) -> Option<Vec<u8>> {
    let kept = kept.iter().map(|letter| (reference(*letter), None));
    let new = new.chunks(1).map(|letter| (reference(letter[0]), Some(letter)));
    Some(LargeRow::encode(b"row", &Vec::from_iter(kept.chain(new))))
}

fn writing(world: &World, counter: u64, row: Option<Vec<u8>>) -> PrepareRequest {
    let mut txn = prepare(world.begin(counter), KEY, "");
    txn.writes[0].value = row;
    PrepareRequest { commit_id: world.commit_id(), ..txn }
}

async fn write(world: &World, counter: u64, row: Option<Vec<u8>>) -> TxnId {
    committed(world.ask(LEFT, Request::CommitOne(writing(world, counter, row))).await);
    world.read_id()
}

async fn fetch(world: &World, letter: u8, at: TxnId) -> Reply {
    world.ask(LEFT, Request::LargeValues(at, vec![(vec![KEY], reference(letter))])).await
}

fn stored(world: &World) -> Vec<u8> {
    world.nodes[0].engine.scan(Keyspace::Values, &Span::all()).map(|pair| pair.unwrap().1[0]).collect()
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_value_goes_with_the_last_version_that_refers_to_it() {
    let world = World::new(1).await;
    let first = write(&world, 1, row(b"", b"ab")).await;
    let kept = write(&world, 2, row(b"ab", b"")).await;
    write(&world, 3, row(b"a", b"c")).await;
    let replaced = write(&world, 4, row(b"a", b"d")).await;
    let deleted = write(&world, 5, None).await;
    for (floor, left) in [(kept, "abcd"), (replaced, "ad"), (deleted, "")] {
        world.leader(LEFT).await.collect_history(floor).await.unwrap();
        assert_eq!(stored(&world), left.as_bytes());
    }
    assert_eq!(fetch(&world, b'a', first).await, Reply::TooOld { floor: deleted });
}

#[tokio::test(start_paused = true)]
pub(super) async fn an_undo_deletes_only_the_values_that_its_rows_brought() {
    let world = World::new(1).await;
    write(&world, 1, row(b"", b"ab")).await;
    let txn = PrepareRequest { writes: Vec::new(), ..prepare(world.begin(2), KEY, "") };
    let mut block = BlockBuilder::default();
    block.push(&[KEY], &[]);
    world.ask(LEFT, Request::Reserve(txn.clone(), block.finish().unwrap())).await;
    world.ask(LEFT, Request::CanCommit(txn.clone())).await;
    mvcc::push_row(&mut block, &[KEY], BaseVersion::Any.limit(), row(b"a", b"c").as_deref());
    let versions = NewVersions { id: world.commit_id().0, rows: block.finish().unwrap() };
    assert_eq!(world.ask(LEFT, Request::Fill(record(&txn), versions)).await, Reply::Ok);
    assert_eq!(stored(&world), b"abc");
    world.ask(LEFT, Request::DoAbort { record: record(&txn) }).await;
    world.pause(600).await;
    assert_eq!(stored(&world), b"ab");
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_value_is_found_in_its_intent_and_afterwards() {
    let world = World::new(1).await;
    let participants = vec![vec![KEY], vec![0x90]];
    let txn = PrepareRequest { participants, acceptors: Vec::new(), ..writing(&world, 1, row(b"", b"a")) };
    let commit = Request::DoCommit { record: record(&txn), commit_id: txn.commit_id };
    for (request, apart) in [(Request::PrepareFast(txn.clone()), ""), (commit, "a")] {
        world.ask(LEFT, request).await;
        assert_eq!(stored(&world), apart.as_bytes());
        assert_eq!(fetch(&world, b'a', txn.commit_id).await, rows(Some("a"), None));
    }
}
