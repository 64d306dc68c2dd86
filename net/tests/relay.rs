//! Messages, calls and transfers that go through a third node.

use async_trait::async_trait;
use bytes::Bytes;
use quorate_net::{
    ChunkList, ChunkStream, Handler, LoopbackHub, Message, NetError, PeerId, PeerRoute, Priority, RelayTransport,
};
use quorate_net::{Runtime, Transport};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::mpsc;

const SECOND: Duration = Duration::from_secs(1);
const ANSWERED: u16 = 1;
const IGNORED: u16 = 2;
const ONE: PeerId = PeerId(1);
const TWO: PeerId = PeerId(2);
const THREE: PeerId = PeerId(3);

/// Tells the test, or the caller, who has sent what.
struct Witness(mpsc::UnboundedSender<String>);

fn heard(from: PeerId, message: &Message) -> String {
    format!("{from} sends {} {}", message.kind, String::from_utf8_lossy(&message.payload))
}

#[async_trait]
impl Handler for Witness {
    fn on_message(&self, from: PeerId, message: Message) {
        self.0.send(heard(from, &message)).unwrap();
    }

    async fn on_call(&self, from: PeerId, message: Message) -> Bytes {
        if message.kind == IGNORED {
            futures::future::pending::<()>().await;
        }
        heard(from, &message).into()
    }

    async fn on_bulk(&self, from: PeerId, kind: u16, header: Bytes, chunks: &mut dyn ChunkStream) -> Bytes {
        let mut payload = header.to_vec();
        while let Some(chunk) = chunks.next().await.unwrap() {
            payload.extend(chunk);
        }
        heard(from, &Message { kind, payload: payload.into() }).into()
    }

    fn priority(&self, _: u16) -> Option<Priority> {
        Some(Priority::Control)
    }
}

/// A handler that is given to the hub before it exists.
#[derive(Default)]
struct Later(OnceLock<Arc<dyn Handler>>);

#[async_trait]
impl Handler for Later {
    fn on_message(&self, from: PeerId, message: Message) {
        self.0.wait().on_message(from, message);
    }

    async fn on_call(&self, from: PeerId, message: Message) -> Bytes {
        assert!(message.kind < 0xff00 || self.0.wait().priority(message.kind) == Some(Priority::Control));
        self.0.wait().on_call(from, message).await
    }

    async fn on_bulk(&self, from: PeerId, kind: u16, header: Bytes, chunks: &mut dyn ChunkStream) -> Bytes {
        self.0.wait().on_bulk(from, kind, header, chunks).await
    }
}

/// The relay of node 1 among three nodes, and the messages that arrive anywhere.
fn three_nodes() -> (LoopbackHub, Arc<RelayTransport>, mpsc::UnboundedReceiver<String>) {
    let (hub, (sender, messages)) = (LoopbackHub::new(Runtime::seeded(1)), mpsc::unbounded_channel());
    let [relay, ..] = [ONE, TWO, THREE].map(|id| {
        let later = Arc::new(Later::default());
        let relay = RelayTransport::new(hub.join(id, later.clone()));
        later.0.get_or_init(|| relay.wrap_handler(Arc::new(Witness(sender.clone()))));
        relay
    });
    (hub, relay, messages)
}

fn message(kind: u16) -> Message {
    Message { kind, payload: "a".into() }
}

#[tokio::test(start_paused = true)]
async fn a_detour_keeps_the_sender_and_the_kind() {
    let (hub, relay, mut messages) = three_nodes();
    hub.disconnect(ONE, THREE);
    assert_eq!(relay.reachable(), [(TWO, true), (THREE, false)]);
    relay.set_routes([(THREE, PeerRoute::Via(TWO))].into());
    assert_eq!(relay.reachable(), [(TWO, true), (THREE, true)]);
    relay.send(THREE, message(7));
    assert_eq!(messages.recv().await.unwrap(), "1 sends 7 a");
    assert_eq!(relay.call(THREE, message(ANSWERED), SECOND).await.unwrap(), "1 sends 1 a");
    let mut chunks = ChunkList::from_iter(["b".into(), "c".into()]);
    assert_eq!(relay.send_bulk(THREE, 9, "a".into(), &mut chunks).await.unwrap(), "1 sends 9 abc");
}

#[tokio::test(start_paused = true)]
async fn errors_on_a_detour_tell_whether_the_call_may_have_arrived() {
    let (hub, relay, _messages) = three_nodes();
    relay.set_routes([(THREE, PeerRoute::Via(TWO))].into());
    assert!(relay.call(THREE, message(IGNORED), SECOND).await.unwrap_err().maybe_delivered());
    hub.disconnect(TWO, THREE);
    assert!(matches!(relay.call(THREE, message(ANSWERED), SECOND).await, Err(NetError::Unreachable { peer: THREE })));
    let without_label = relay.direct().call(TWO, message(0xff00), SECOND).await;
    assert_eq!(without_label.unwrap(), "");
}

#[tokio::test(start_paused = true)]
async fn a_call_ends_when_its_route_is_given_up() {
    let (_hub, relay, _messages) = three_nodes();
    let closing = async {
        Runtime::seeded(1).sleep(SECOND).await;
        relay.set_routes([(THREE, PeerRoute::Closed)].into());
    };
    let (ended, other, ()) = futures::join!(
        relay.call(THREE, message(IGNORED), 60 * SECOND),
        relay.call(TWO, message(IGNORED), 60 * SECOND),
        closing
    );
    assert!(matches!((ended, other), (Err(NetError::Lost { peer: THREE }), Err(NetError::Deadline))));
    assert!(matches!(relay.call(THREE, message(ANSWERED), SECOND).await, Err(NetError::Unreachable { .. })));
}
