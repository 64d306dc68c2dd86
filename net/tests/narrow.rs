//! The transport over a narrow link: a relay passes on a few packets per millisecond.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::support::{ECHO, HEAVY, Node, URGENT, WAIT_TIMEOUT, any_port, authority, identity};
use bytes::Bytes;
use quorate_net::{Message, PeerId, Transport};
use tokio::net::UdpSocket;

/// Far more than the congestion window and the sockets hold.
const MUCH: usize = 6 << 20;

/// Node 1, node 2, and the bytes that the relay between them has carried. It rests a millisecond after every fourth packet.
async fn narrow() -> (Node, Node, Arc<AtomicUsize>) {
    let authority = authority(1);
    let (one, two) = (Node::start(identity(&authority, 1)), Node::start(identity(&authority, 2)));
    let (relay, carried) = (UdpSocket::bind(any_port()).await.unwrap(), Arc::new(AtomicUsize::new(0)));
    one.transport.set_peer(PeerId(2), vec![relay.local_addr().unwrap()]);
    let (ends, count) = ([one.address(), two.address()], carried.clone());
    tokio::spawn(async move {
        let mut packet = vec![0; 1 << 16];
        for number in 0u64.. {
            let (length, from) = relay.recv_from(&mut packet).await.unwrap();
            count.fetch_add(length, Ordering::Relaxed);
            relay.send_to(&packet[..length], ends[usize::from(from == ends[0])]).await.unwrap();
            if number % 4 == 0 {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
    });
    one.ask(2, ECHO, "connect").await.unwrap();
    (one, two, carried)
}

async fn until_carried(carried: &AtomicUsize, bytes: usize) {
    while carried.load(Ordering::Relaxed) < bytes {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn small_calls_overtake_large_calls_and_bulk_messages() {
    let (one, mut two, carried) = narrow().await;
    one.transport.send(PeerId(2), Message { kind: HEAVY, payload: vec![1; MUCH].into() });
    let small = async {
        until_carried(&carried, MUCH / 10).await;
        one.transport.send(PeerId(2), Message { kind: URGENT, payload: Bytes::new() });
        assert_eq!(one.ask(2, URGENT, "control").await.unwrap(), "control");
        assert_eq!(one.ask(2, ECHO, "ordinary").await.unwrap(), "ordinary");
        assert!(carried.load(Ordering::Relaxed) < MUCH);
    };
    let (large, ()) = tokio::join!(one.ask(2, ECHO, vec![2; MUCH / 6]), small);
    assert_eq!(large.unwrap().len(), MUCH / 6);
    for kind in [URGENT, HEAVY] {
        assert_eq!(tokio::time::timeout(WAIT_TIMEOUT, two.messages.recv()).await.unwrap().unwrap().1.kind, kind);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn the_transfer_of_a_large_call_and_of_its_reply_does_not_count_against_the_deadline() {
    let (one, _two, _) = narrow().await;
    let message = Message { kind: ECHO, payload: vec![1; 2 * MUCH].into() };
    // Each way takes the relay more than two seconds of rest.
    assert_eq!(one.transport.call(PeerId(2), message, Duration::from_secs(2)).await.unwrap().len(), 2 * MUCH);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_call_that_is_given_up_is_taken_back() {
    let (one, _two, carried) = narrow().await;
    tokio::select! {
        _ = one.ask(2, ECHO, vec![1; MUCH]) => panic!("the call was answered before it had arrived"),
        () = until_carried(&carried, MUCH / 10) => {}
    }
    assert_eq!(one.ask(2, ECHO, vec![2; MUCH / 60]).await.unwrap().len(), MUCH / 60);
    assert!(carried.load(Ordering::Relaxed) < MUCH, "the second call has waited behind the first");
}
