//! A cluster of the last release, upgraded server by server while clients work.
//!
//! ```text
//!   tests/released/binaries.sh target/releases
//!   QUORATE_RELEASES=$PWD/target/releases cargo test --workspace --test faults upgrade -- --nocapture
//! ```

use crate::servers::{Cluster, LOOPBACK, Server, postgres, three};
use crate::workloads::play;
use quorate_bench::target::Target;
use std::time::Duration;

/// The commit of 0.3.0.
const LAST_RELEASE: &str = "bb6cd4dd";

/// The cluster version that the server reports; 1 if its release has none.
async fn version(server: &Server) -> u16 {
    let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
    let shown = connection.query("SHOW cluster_version").await;
    shown.map_or(1, |rows| rows[0][0].text().parse().unwrap())
}

async fn rises(cluster: &Cluster) {
    for _ in 0..300 {
        let mut reached = 0;
        for server in &cluster.servers {
            reached += usize::from(version(server).await == 5);
        }
        if reached == cluster.servers.len() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("not all servers have come to version 5:\n{}", cluster.servers[0].log());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_the_last_release_is_upgraded_under_load() {
    let Some(old) = crate::program_of(LAST_RELEASE) else { return };
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    let new = servers[0].binary.clone();
    servers.iter_mut().for_each(|server| server.binary.clone_from(&old));
    let mut cluster = Cluster::of(servers).await;
    let mut connection = cluster.target().connect(0).await.unwrap();
    connection.batch("CREATE TABLE kept (id int PRIMARY KEY, data text)").await.unwrap();
    connection.batch("INSERT INTO kept SELECT n, repeat('x', 100) FROM generate_series(1, 3000) AS n").await.unwrap();
    let (mut upgraded, before) = (0, version(&cluster.servers[0]).await);
    play(&mut cluster, "list-append", "a server upgraded, and the cluster with the last", async |cluster, _| {
        let Some(server) = cluster.servers.get_mut(upgraded) else { return rises(cluster).await };
        server.signal("TERM");
        server.ends().await;
        server.binary.clone_from(&new);
        server.start(None);
        server.answers().await;
        upgraded += 1;
        if upgraded < 3 {
            assert_eq!(version(&cluster.servers[0]).await, before, "{upgraded} of 3 servers are upgraded");
        }
    })
    .await;
    for server in &cluster.servers {
        let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
        let rows = connection.query("SELECT count(*) FROM kept WHERE length(data) = 100").await.unwrap();
        assert_eq!(rows[0][0].int(), 3000);
    }

    // The old release does not come back: neither to a directory of the cluster nor by joining it.
    cluster.servers[2].kill();
    cluster.servers[2].binary.clone_from(&old);
    cluster.servers[2].start(None);
    assert!(!cluster.servers[2].ends().await.success());
    let mut connection = postgres(vec![cluster.servers[0].url()]).connect(0).await.unwrap();
    let token = connection.query("SELECT quorate.create_join_token()").await.unwrap()[0][0].text().to_owned();
    let mut stranger = Server::new(root.path().join("n4"), LOOPBACK);
    stranger.binary = old;
    stranger.start(Some(&token));
    assert!(!stranger.ends().await.success());
    assert!(stranger.log().contains("the cluster has come to version 5"), "{}", stranger.log());
}
