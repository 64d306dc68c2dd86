//! Uses what bb6cd4dd added to the API: the feed of changes, notifications, backup and restore.
use quorate::Database;
use quorate::backup::{BackupOptions, RestoreOptions, Store};

#[tokio::main]
async fn main() -> quorate::Result<()> {
    let db = Database::in_memory().await?;
    db.batch("CREATE TYPE mood AS ENUM ('sad', 'fine'); CREATE TABLE t (id int PRIMARY KEY, mood mood, net inet)")
        .await?;
    db.create_cursor("mine").await?;
    let mut feed = db.changes("mine").await?;
    let heard = db.listen("jobs").await?;
    db.execute("INSERT INTO t VALUES ($1, $2, $3)", (1, "fine", "10.0.0.1")).await?;
    db.batch("NOTIFY jobs, '17'").await?;

    let commit = feed.next().await?;
    assert_eq!(commit.changes.len(), 1);
    assert!(feed.position() >= commit.id);
    feed.acknowledge().await?;
    db.drop_cursor("mine").await?;
    assert!(format!("{:?}", heard.next().await).contains("17"));

    let folder = std::env::temp_dir().join(format!("written-against-{}", std::process::id()));
    let store = || Store::new(folder.display().to_string()).key("a passphrase");
    db.backup_with(store(), &BackupOptions::default().full()).await?;
    assert_eq!(store().list().await?.len(), 1);
    db.restore_with(store(), &RestoreOptions::default().table("t").rename("again")).await?;
    let row: (String, String) = db.query_one("SELECT mood, net FROM again", ()).await?;
    assert_eq!(row, ("fine".into(), "10.0.0.1".into()));
    std::fs::remove_dir_all(folder).ok();
    println!("all as with bb6cd4dd");
    db.close().await
}
