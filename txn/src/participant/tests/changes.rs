//! The read of changes in one range: what it records, and where history ends.

use super::world::*;
use crate::TxnId;
use crate::api::{ReadChanges, Reply, Request};
use quorate_storage::Span;

/// The changes of the keys that begin with 20, from `after` to the newest ID.
pub(super) async fn changes(world: &World, after: TxnId) -> Reply {
    let (meta, spans) = (world.begin(9), vec![Span::new([0x20], [0x21])]);
    let request = ReadChanges { meta, spans, after, first_upto: meta.read_id, old_values: false };
    world.ask(LEFT, Request::Changes(request)).await
}

#[tokio::test(start_paused = true)]
pub(super) async fn no_commit_lands_in_an_interval_that_was_read() {
    let world = World::new(1).await;
    let first = world.put(LEFT, 0x20, "a").await;
    let mut late = prepare(world.begin(1), 0x20, "b");
    late.commit_id = world.commit_id();
    let upto = world.read_id();
    assert_eq!(changes(&world, first).await, Reply::Changes { versions: Vec::new(), resume: None });
    assert_eq!(world.ask(LEFT, Request::CommitOne(late)).await, Reply::NeedHigherId { above: upto });
}

#[tokio::test(start_paused = true)]
pub(super) async fn an_interval_that_begins_before_a_discard_is_too_old() {
    let world = World::new(1).await;
    let first = world.put(LEFT, 0x20, "a").await;
    let floor = world.put(LEFT, 0x20, "b").await;
    world.put(LEFT, 0x30, "c").await;
    assert_eq!(world.ask(LEFT, Request::Discard { span: Span::new([0x20], [0x21]), floor }).await, Reply::Ok);
    assert_eq!(changes(&world, first).await, Reply::TooOld { floor });
    assert_eq!(changes(&world, floor).await, Reply::Changes { versions: Vec::new(), resume: None });
}
