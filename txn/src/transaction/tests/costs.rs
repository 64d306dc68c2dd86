//! The cost of a commit over several ranges, in entries and calls.

use super::world::{World, key};
use crate::trace::{RequestPhase, TraceEvent};
use crate::{CommitPath, CommitProtocol, CommitTrace, Error, RetryReason, Transaction, TxnOptions, TxnStatus};
use std::time::Duration;

fn write_everywhere(txn: &mut Transaction, name: &str) {
    (0..3).for_each(|range| txn.put(key(range, name), b"new".to_vec()));
}

fn phases(trace: &CommitTrace) -> Vec<RequestPhase> {
    let phase = |event: &TraceEvent| if let TraceEvent::Answered { phase, .. } = event { Some(*phase) } else { None };
    trace.steps.iter().filter_map(|step| phase(&step.event)).collect()
}

#[tokio::test(start_paused = true)]
async fn a_single_node_commits_without_votes_and_its_token_tells() {
    let world = World::new(5, 1).await;
    let client = &world.clients[0];
    for (protocol, phase) in
        [(CommitProtocol::Auto, RequestPhase::CommitOne), (CommitProtocol::OneRound, RequestPhase::PrepareFast)]
    {
        let mut txn = world.begin().await;
        txn.set_commit_protocol(protocol);
        write_everywhere(&mut txn, "a");
        let token = txn.token().unwrap();
        let committed = txn.commit().await.unwrap();
        assert_eq!((committed.path, committed.trace.rounds), (CommitPath::Fast { participants: 3 }, 1));
        assert_eq!(phases(&committed.trace), [phase; 3]);
        assert_eq!(client.status(&token).await, Ok(TxnStatus::Committed(committed.commit_id.unwrap())));
    }
    let mut never = world.begin().await;
    write_everywhere(&mut never, "b");
    assert_eq!(client.status(&never.token().unwrap()).await, Ok(TxnStatus::Aborted));
    assert_eq!(never.commit().await, Err(Error::Retry(RetryReason::Aborted)));
    assert_eq!(world.value(&key(2, "b")).await, None);
}

#[tokio::test(start_paused = true)]
async fn the_votes_for_one_node_share_a_call() {
    let world = World::new(5, 3).await;
    world.runtime.sleep(Duration::from_secs(3)).await;
    for client in &world.clients {
        let mut nodes = std::collections::BTreeSet::new();
        for range in 0..3 {
            let route = client.router().locate(&key(range, "")).await.unwrap();
            nodes.extend(client.router().remote_leader(&route));
        }
        let mut txn = client.begin(TxnOptions::default()).await.unwrap();
        write_everywhere(&mut txn, "a");
        let trace = txn.commit().await.unwrap().trace;
        assert_eq!((phases(&trace), trace.messages as usize), (vec![RequestPhase::PrepareFast; 3], 2 * nodes.len()));
    }
}
