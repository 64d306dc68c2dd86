//! The oracle over three nodes: only a confirmed leader's answer counts.

use super::world::*;
use crate::oracle::{IdRequest, TermWitness};
use crate::service::{RangeService as _, ServiceAnswer, kind};
use quorate_net::codec;
use quorate_storage::{NodeId, ReplicaId};
use std::time::Duration;

/// Whether a node says that its replica of r2 is this one, and in this term.
async fn confirms(world: &World, node: u64, witness: TermWitness) -> bool {
    let server = world.clients[node as usize - 1].server();
    let answer = server.serve(kind::MSG_CONFIRM_TERM, &codec::encode(&witness)).await.unwrap();
    codec::decode(&answer, answer.len() + 1).unwrap()
}

#[tokio::test(start_paused = true)]
async fn an_answer_holds_while_the_asker_is_in_the_term_of_the_one_who_gave_it() {
    let world = World::new(31, 3).await;
    let mut given = Vec::new();
    for (node, asker) in [(1, 2), (2, 3), (3, 1)] {
        let ask = IdRequest { confirm: true, asker: Some(NodeId(asker)), ..IdRequest::default() };
        if let ServiceAnswer::Done(answer) = world.clients[node as usize - 1].oracle().service().serve(&ask).await {
            given.push((node, asker, answer.witness.expect("two of three are enough")));
        }
    }
    let [(leader, asker, witness)] = given[..] else { panic!("one node leads: {given:?}") };
    assert_eq!(witness.replica, ReplicaId(asker));
    assert!(confirms(&world, asker, witness).await);
    assert!(!confirms(&world, leader, witness).await, "that is another replica");
    assert!(!confirms(&world, asker, TermWitness { term: witness.term - 1, ..witness }).await);

    // For its own requests the leader asks other voters to confirm.
    let alone = IdRequest { confirm: true, asker: Some(NodeId(leader)), ..IdRequest::default() };
    let oracle = world.clients[leader as usize - 1].oracle();
    assert!(matches!(oracle.service().serve(&alone).await, ServiceAnswer::Done(answer) if answer.witness.is_none()));

    world.cut_off(leader);
    let cut_off = oracle.service().serve(&alone).await;
    assert_eq!(cut_off, ServiceAnswer::NotReady, "nobody confirms what it says");
    world.runtime.sleep(Duration::from_secs(10)).await;
    let later = world.clients[asker as usize - 1].oracle().fresh_commit_id().await.unwrap();
    assert!(later.commit_id.0 > 0, "another node leads");
    assert!(!confirms(&world, asker, witness).await, "there is a later term");
}

/// A query of the past during a new leader's start must not initialize the term twice.
#[tokio::test(start_paused = true)]
async fn a_term_begins_once() {
    let world = World::new(33, 1).await;
    let oracle = world.clients[0].oracle();
    for change in 0..3 {
        oracle.service().forget_term();
        let (first, past) = tokio::join!(oracle.fresh_commit_id(), oracle.read_id_at(0));
        assert_eq!(past, Ok(None), "before all that is remembered");
        let next = oracle.fresh_commit_id().await.unwrap();
        assert!(next.commit_id > first.unwrap().commit_id, "an ID was given out twice at change {change}");
    }
}

/// The leader and the asking node are a majority of three. For its own requests the leader tries a second voter if the
/// first is silent.
#[tokio::test(start_paused = true)]
async fn a_dead_node_delays_nobody_who_asks_the_oracle() {
    let world = World::new(32, 3).await;
    let mut leader = 0;
    for node in 1..=3 {
        let ask = IdRequest::default();
        if let ServiceAnswer::Done(_) = world.clients[node as usize - 1].oracle().service().serve(&ask).await {
            leader = node;
        }
    }
    let dead = leader % 3 + 1;
    world.cut_off(dead);
    for node in (1..=3).filter(|node| *node != dead) {
        let began = world.runtime.now();
        world.clients[node as usize - 1].oracle().read_id().await.unwrap();
        let took = world.runtime.now() - began;
        assert!(took < Duration::from_millis(100), "node {node} of {leader}'s cluster waited {took:?}");
    }
}

#[tokio::test(start_paused = true)]
pub(super) async fn requests_share_a_round_that_begins_after_they_have_arrived() {
    const UNDER_WAY: Duration = Duration::from_millis(10);
    let world = World::new(34, 3).await;
    let oracle =
        world.clients.iter().map(|client| client.oracle().service()).find(|oracle| oracle.is_leader()).unwrap();
    let answered_after = async |pause| {
        world.runtime.sleep(pause).await;
        let arrived = world.runtime.now();
        assert!(matches!(
            oracle.serve(&IdRequest { confirm: true, ..IdRequest::default() }).await,
            ServiceAnswer::Done(_)
        ));
        world.runtime.now() - arrived
    };
    world.delay_terms(UNDER_WAY);
    world.count_calls([]);
    let pauses = std::iter::once(Duration::ZERO).chain([UNDER_WAY / 2; 20]);
    let waits = futures::future::join_all(pauses.map(answered_after)).await;
    assert!(waits.iter().all(|wait| *wait >= UNDER_WAY), "a voter answered before the request arrived: {waits:?}");
    assert_eq!(world.count_calls([kind::MSG_CONFIRM_TERM]), [2]);
}

#[tokio::test(start_paused = true)]
async fn a_caller_that_is_not_polled_holds_up_no_round() {
    let world = World::new(35, 3).await;
    let oracle = world.clients.iter().map(crate::Client::oracle).find(|oracle| oracle.service().is_leader()).unwrap();
    world.delay_terms(Duration::from_millis(10));
    let mut paused = std::pin::pin!(oracle.read_id_at(0));
    assert!(world.runtime.timeout(Duration::from_millis(1), paused.as_mut()).await.is_none());
    assert!(matches!(world.runtime.timeout(Duration::from_millis(100), oracle.read_id()).await, Some(Ok(_))));
}
