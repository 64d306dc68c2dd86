//! A store in a directory, as the client's end of a relay writes it.

use quorate::backup::RelayClient;
use std::fs;

#[tokio::test]
async fn nothing_is_written_where_the_store_has_gone() {
    let mount = tempfile::tempdir().unwrap();
    let root = mount.path().join("a/store");
    let relay = RelayClient::new(root.clone(), true);
    let put = async |name: &str| {
        let answer = relay.statement(&["write", name, ""].map(|field| Some(field.to_owned()))).await;
        answer.split_once(" failed ").map_or(Ok(()), |(_, reason)| Err(reason.to_owned()))
    };
    put("BACKUP").await.unwrap();
    put("source/manifests/1").await.unwrap();

    fs::remove_dir_all(&root).unwrap();
    assert!(put("source/manifests/2").await.is_err());
    assert!(!root.exists());
    // The store was the mount point itself.
    fs::create_dir(&root).unwrap();
    assert!(put("source/manifests/2").await.unwrap_err().contains("BACKUP is missing"));
    assert_eq!(fs::read_dir(&root).unwrap().count(), 0);
}
