//! A node that must read the catalog waits behind an undecided write of it. Its clients must be able to give up.

use quorate::{Database, Session, SqlState};
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_tests::simulation::{RunPlan, World};
use quorate_txn::TxnOptions;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const FOR_EVER: Duration = Duration::from_secs(120);
/// No object has the ids of this stamp, the first coarse one above them all.
const STAMP: [u8; 7] = [CATALOG_PREFIX, b'c', b'c', 0x80, 0, 0xff, 0];

/// Runs `scene` with a session that has been sent `before`, once the node's catalog is outdated and cannot be read.
fn behind_an_undecided_write(before: &str, scene: impl AsyncFnOnce(&Database, &Session)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let node = world.running(0).unwrap().0;
        let (db, client) = (node.db(), node.gateway().client.clone());
        db.execute("CREATE TABLE t (id int PRIMARY KEY)", ()).await.unwrap();
        let session = db.session().await.unwrap();
        session.batch(before).await.unwrap();

        // A prepared write stands for one whose other participants have lost their majority.
        let mut undecided = client.begin(TxnOptions::default()).await.unwrap();
        undecided.put_blind(STAMP.to_vec(), vec![1]);
        undecided.detach(&[CATALOG_PREFIX, 0xfe], Vec::new()).await.unwrap();
        let mut change = client.begin(TxnOptions::default()).await.unwrap();
        change.put_blind([&STAMP[..6], &[1]].concat(), vec![1]);
        change.mark_catalog_change();
        change.commit().await.unwrap();
        sleep(Duration::from_secs(2)).await;

        timeout(FOR_EVER, scene(&db, &session)).await.expect("it waits for ever");
        world.end().await;
    });
}

#[test]
fn a_timeout_ends_the_wait_for_the_catalog() {
    for begin in ["", "BEGIN ISOLATION LEVEL READ COMMITTED; TABLE t", "BEGIN; TABLE t"] {
        behind_an_undecided_write(&format!("SET statement_timeout = '1s'; {begin}"), async |_, session| {
            let error = session.batch("SELECT id FROM t").await.unwrap_err();
            assert!(error.is(SqlState::QUERY_CANCELED), "{begin}: {error}");
        });
    }
    behind_an_undecided_write("SET statement_timeout = '1s'", async |_, session| {
        assert!(session.batch("SET ROLE postgres").await.unwrap_err().is(SqlState::QUERY_CANCELED));
    });
}

#[test]
fn a_savepoint_outlives_a_wait_that_was_stopped() {
    for level in ["READ COMMITTED", "SERIALIZABLE"] {
        let before = format!("SET statement_timeout = '1s'; PREPARE p AS TABLE t; BEGIN ISOLATION LEVEL {level}");
        behind_an_undecided_write(
            &format!("{before}; EXECUTE p; INSERT INTO t VALUES (1); SAVEPOINT s"),
            async |_, session| {
                // The plans of the first two are known already.
                for sql in ["INSERT INTO t VALUES (1)", "EXECUTE p", "SELECT 2"] {
                    assert!(session.batch(sql).await.unwrap_err().is(SqlState::QUERY_CANCELED), "{level}: {sql}");
                    session.batch("ROLLBACK TO s").await.unwrap();
                }
            },
        );
    }
}

#[test]
fn a_cancel_ends_the_wait_for_the_catalog() {
    behind_an_undecided_write("", async |_, session| {
        let cancel = async {
            sleep(Duration::from_secs(30)).await;
            session.cancel_handle().cancel();
        };
        let (prepared, ()) = tokio::join!(session.execute("SELECT id FROM t WHERE id = $1", (1,)), cancel);
        assert!(prepared.unwrap_err().is(SqlState::QUERY_CANCELED));
    });
}

#[test]
fn a_login_is_refused_if_the_catalog_cannot_be_read() {
    behind_an_undecided_write("", async |db, _| {
        let used = async { db.session().await?.batch("SELECT 1").await };
        assert!(used.await.unwrap_err().is(SqlState::RANGE_UNAVAILABLE));
    });
}
