//! Process ids are unique in the cluster.

use quorate::Node;
use quorate::session::{Session, StartupParams, gives_out};

/// A new session, if the node has a number left for it.
fn enter(node: &Node) -> Option<Session> {
    let session = Session::new(node.gateway(), StartupParams { process_id: 0, ..StartupParams::default() });
    (session.process_id() != 0).then_some(session)
}

/// The test opens 65,536 sessions, which take 700 MB.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn numbers_name_their_node_and_are_used_again() {
    let first = Node::in_memory().start().await.unwrap();
    let second = Node::in_memory().join(first.create_join_token().await.unwrap().to_string()).start().await.unwrap();
    let (one, other) = (enter(&first).unwrap(), enter(&second).unwrap());
    assert_eq!((one.process_id(), other.process_id()), (0x1_0001, 0x2_0001));
    assert!(gives_out(1, one.process_id()) && !gives_out(2, one.process_id()));
    assert!(!gives_out(1, 7), "an earlier release has given it out");
    assert!(gives_out(32_768, one.process_id()), "they begin again");
    second.kill().await;
    first.kill().await;

    let all: Vec<Box<Session>> = std::iter::from_fn(|| enter(&first).map(Box::new)).collect();
    assert_eq!(all.len(), 65_535);
    assert!(enter(&first).is_none());
    drop(one);
    assert_eq!(enter(&first).map(|again| again.process_id()), Some(0x1_0001));
}
