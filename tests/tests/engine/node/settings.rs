//! The spellings of the cluster's settings, and of the names in a list of members.

use quorate::node::{ClusterSettings, MemberList, Network, NodeOptions};
use quorate::{Node, SqlState};

#[tokio::test]
async fn values_are_read_with_units_and_within_bounds() {
    // The node's own value shows wherever the cluster stores none.
    let cluster = ClusterSettings { replication_factor: Some(5), ..ClusterSettings::default() };
    let options = NodeOptions { cluster, ..NodeOptions::memory().with_network(Network::loopback()) };
    let node = Node::start(options).await.unwrap();
    let db = node.db();
    let set =
        async |name: &str, text: &str| db.execute("SELECT quorate.set_cluster_setting($1, $2)", (name, text)).await;
    for (name, text, shown) in [
        ("retention", "120min", "2h"),
        ("range_size", "8MiB", "8MB"),
        ("range_size", "auto", "auto"),
        ("merge_after", "0", "0"),
        ("merge_after", "OFF", "off"),
        ("replication_factor", "default", "3"),
    ] {
        set(name, text).await.unwrap();
        let sql = "SELECT value FROM quorate.cluster_settings WHERE name = $1";
        assert_eq!(db.query_one::<String>(sql, (name,)).await.unwrap(), shown, "{name}");
    }
    for text in ["2", "3.5", "-3", "", "auto", "1e400"] {
        assert!(set("replication_factor", text).await.unwrap_err().is(SqlState::INVALID_PARAMETER_VALUE), "{text}");
    }
    for text in ["-1s", "91d", "1e30", "on"] {
        assert!(set("merge_after", text).await.unwrap_err().is(SqlState::INVALID_PARAMETER_VALUE), "{text}");
    }
    assert!(set("factor", "3").await.unwrap_err().is(SqlState::UNDEFINED_OBJECT));
    node.shutdown().await.unwrap();
}

#[test]
fn names_have_one_spelling() {
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&secret, MemberList::new_secret()).unwrap();
    for (given, spelled) in [
        (" DB-1.example ", "db-1.example:7433"),
        ("db_1:09", "db_1:9"),
        ("10.0.0.1", "10.0.0.1:7433"),
        ("2001:DB8:0::1", "[2001:db8::1]:7433"),
        ("[::1]", "[::1]:7433"),
        ("[::1]:9", "[::1]:9"),
    ] {
        let list = format!("{:?}", MemberList::new([given, spelled], secret.path()).unwrap());
        assert!(list.contains(&format!("[\"{spelled}\"]")), "{list}");
    }
    for wrong in ["", ":9", "db:", "db:0", "10.0.0.1:0", "db:x", "a b", "db:65536"] {
        assert!(MemberList::new([wrong], secret.path()).is_err(), "{wrong}");
    }
}
