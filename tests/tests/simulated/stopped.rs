//! A cancel request or `statement_timeout` ends every wait of a session within a second, also without a majority.

use quorate::{Database, Error, Session, SqlState};
use quorate_storage::mutation::assert_bug_detected;
use quorate_tests::simulation::{RunPlan, World};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);
/// When a statement is stopped, by a request or by `SET_TIMEOUT`.
const STOP_AFTER: Duration = Duration::from_millis(200);
const SET_TIMEOUT: &str = "SET statement_timeout = '200ms'";
/// Long enough for elections, and for the recovery of commits.
const RECOVERY: Duration = Duration::from_secs(15);

const CANCELED: SqlState = SqlState::QUERY_CANCELED;
const UNKNOWN: SqlState = SqlState::STATEMENT_COMPLETION_UNKNOWN;

/// Three nodes, of which the first leads all ranges, and a table `t` in two ranges.
async fn cluster() -> Arc<World> {
    let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
    let db = database(&world, 0);
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 200), 0; \
                  CREATE TABLE child (parent int REFERENCES t DEFERRABLE INITIALLY DEFERRED)";
    db.batch(schema).await.unwrap();
    db.batch("ALTER TABLE t SPLIT AT VALUES (100)").await.unwrap();
    world
}

pub(super) fn database(world: &World, at: usize) -> Database {
    world.running(at).unwrap().0.db()
}

/// Cuts the node at `at` off from all others.
pub(super) fn isolate(world: &World, at: usize) {
    let own = at as u64 + 1;
    for other in (1..=world.len() as u64).filter(|other| *other != own) {
        world.network().set(own, other, |link| link.cut = true);
        world.network().set(other, own, |link| link.cut = true);
    }
}

/// Runs a text and stops it, by a request unless the session has a timeout. Returns its error, which must be prompt.
async fn stop(session: &Session, sql: &str, by_request: bool) -> Option<Error> {
    let began = Instant::now();
    let cancel = async {
        sleep(STOP_AFTER).await;
        if by_request {
            session.cancel_handle().cancel();
        }
    };
    let (result, ()) = tokio::join!(session.batch(sql), cancel);
    assert!(began.elapsed() < STOP_AFTER + SECOND, "{sql} took {:?}", began.elapsed());
    result.err()
}

#[tokio::test(start_paused = true)]
async fn every_phase_is_stopped_without_a_majority() {
    // The statements before the outage and in it, and the error of the latter. `#` stands for a key of the case's own.
    const CASES: [(&str, &str, Option<SqlState>); 19] = [
        ("", "SELECT count(*) FROM t", Some(CANCELED)),
        ("", "UPDATE t SET n = 1 WHERE id = #", Some(CANCELED)),
        ("", "SELECT * FROM t AS OF SYSTEM TIME '-1ms'", Some(CANCELED)),
        ("", "CREATE TABLE other# ()", Some(CANCELED)),
        ("", "COMMIT PREPARED 'none'", Some(CANCELED)),
        ("BEGIN", "SAVEPOINT s", Some(CANCELED)),
        ("BEGIN; SELECT 1", "SELECT * FROM missing", Some(CANCELED)),
        ("BEGIN; SELECT 1", "SELECT * FROM t WHERE id = # FOR UPDATE", Some(CANCELED)),
        ("BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE t SET n = 1 WHERE id = #", "TABLE t", Some(CANCELED)),
        ("BEGIN; SELECT pg_advisory_xact_lock(#), pg_advisory_xact_lock(-#)", "TABLE t", Some(CANCELED)),
        ("BEGIN; SELECT pg_advisory_xact_lock(#), pg_advisory_xact_lock(-#)", "ROLLBACK", None),
        ("BEGIN; UPDATE t SET n = 1 WHERE id IN (#, 100 + #)", "ROLLBACK", None),
        ("SELECT pg_advisory_lock(#)", "DISCARD ALL", None),
        ("BEGIN; INSERT INTO child VALUES (#)", "COMMIT", Some(CANCELED)),
        ("BEGIN; SELECT FROM t WHERE id = # FOR UPDATE", "COMMIT", Some(CANCELED)),
        ("BEGIN; UPDATE t SET n = 1 WHERE id = #", "COMMIT", Some(UNKNOWN)),
        ("BEGIN; UPDATE t SET n = 1 WHERE id IN (#, 100 + #)", "COMMIT", Some(UNKNOWN)),
        ("BEGIN; UPDATE t SET n = 1 WHERE id = #", "PREPARE TRANSACTION 'p#'", Some(UNKNOWN)),
        ("", "LISTEN news", Some(CANCELED)),
    ];
    // A leader notices the loss of its majority only after a while, and a follower that of its leader.
    for (at, pause) in [(0, Duration::ZERO), (1, Duration::ZERO), (0, 2 * SECOND), (1, 2 * SECOND)] {
        let world = cluster().await;
        let db = database(&world, at);
        let mut cases = Vec::new();
        for (by_request, (before, sql, expected)) in [true, false].iter().flat_map(|how| CASES.map(|it| (*how, it))) {
            let key = (cases.len() + 1).to_string();
            let session = db.session().await.unwrap();
            session.batch(if by_request { "" } else { SET_TIMEOUT }).await.unwrap();
            session.batch(&before.replace('#', &key)).await.unwrap();
            cases.push((session, format!("{before}; {sql}"), sql.replace('#', &key), by_request, expected));
        }
        isolate(&world, at);
        sleep(pause).await;
        let stops = cases.iter().map(async |(session, case, sql, by_request, expected)| {
            let error = stop(session, sql, *by_request).await;
            let state = error.as_ref().and_then(Error::sqlstate);
            // While its lease lasts, a leader still reads and locks, so a statement may get further.
            let has_lease = at == 0 && pause.is_zero();
            let got_further = has_lease && *expected == Some(CANCELED) && state.is_none_or(|state| state == UNKNOWN);
            assert!(state == *expected || got_further, "node {at} after {pause:?}: {case}: {error:?}");
        });
        futures::future::join_all(stops).await;

        // Every session goes on, and none has kept a lock.
        world.network().heal();
        sleep(RECOVERY).await;
        let admin = db.session().await.unwrap();
        for gid in admin.query_all::<String>("SELECT gid FROM pg_prepared_xacts", ()).await.unwrap() {
            admin.batch(&format!("ROLLBACK PREPARED '{gid}'")).await.unwrap();
        }
        for (session, ..) in &cases {
            session.batch("ROLLBACK; SELECT 1").await.unwrap();
        }
        let locks = "SET lock_timeout = '1s'; UPDATE t SET n = 2; SELECT pg_advisory_lock(generate_series(-40, 40))";
        admin.batch(locks).await.unwrap();
        world.end().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_token_of_a_stopped_commit_tells_its_outcome() {
    let world = cluster().await;
    let db = database(&world, 0);
    let session = db.session().await.unwrap();
    session.batch("UPDATE t SET n = 0 WHERE id = 1").await.unwrap();

    // The statement runs, and its own commit finds the followers gone.
    world.disk(0).set(|faults| faults.slow_fsync = Duration::from_millis(100));
    let outage = async {
        sleep(Duration::from_millis(50)).await;
        isolate(&world, 0);
    };
    let update = "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING pg_sleep(0.1)";
    let (error, ()) = tokio::join!(stop(&session, update, true), outage);
    let error = error.unwrap();
    assert!(error.is(UNKNOWN), "{error}");
    assert_eq!(error.attempts(), 1);

    world.network().heal();
    sleep(RECOVERY).await;
    let status = "SELECT quorate.txn_status($1)::text";
    let status: String = session.query_one(status, (error.txn_token().unwrap(),)).await.unwrap();
    let written: i32 = session.query_one("SELECT n FROM t WHERE id = 1", ()).await.unwrap();
    assert_eq!(written, i32::from(status.contains("committed")), "{status}");
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_commit_with_a_majority_succeeds() {
    let world = cluster().await;
    world.crash(2).await;
    let session = database(&world, 1).session().await.unwrap();
    session.batch(&format!("{SET_TIMEOUT}; BEGIN; UPDATE t SET n = 1 WHERE id IN (1, 101)")).await.unwrap();
    (0..2).for_each(|at| world.disk(at).set(|faults| faults.slow_fsync = 2 * STOP_AFTER));
    let began = Instant::now();
    session.batch("COMMIT").await.unwrap();
    assert!(began.elapsed() >= 2 * STOP_AFTER);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_closure_is_not_run_again_after_its_commit_was_stopped() {
    let world = cluster().await;
    let db = database(&world, 1);
    let began = Instant::now();
    let ended = db.transaction(async |tx| {
        tx.batch(&format!("{SET_TIMEOUT}; UPDATE t SET n = 1 WHERE id = 1")).await?;
        isolate(&world, 1);
        Ok(())
    });
    let error = ended.await.unwrap_err();
    assert!(error.is(UNKNOWN) && error.txn_token().is_some(), "{error}");
    assert!(began.elapsed() < STOP_AFTER + SECOND);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_commit_in_the_background_needs_its_advisory_lock() {
    let world = cluster().await;
    let session = database(&world, 1).session().await.unwrap();
    let rival = database(&world, 2).session().await.unwrap();

    // A large commit looks at its named locks only after it has sent its rows.
    let write = "INSERT INTO wide SELECT repeat(md5(g::text), 30) FROM generate_series(1, 3000) g";
    session.batch("CREATE TABLE wide (line text)").await.unwrap();
    session.batch(&format!("BEGIN; SELECT pg_advisory_xact_lock(1); {write}")).await.unwrap();
    isolate(&world, 1);
    assert!(stop(&session, "COMMIT", true).await.unwrap().is(UNKNOWN));

    // The state that the rival sees under the lock must stay.
    let count = "SELECT count(*) FROM wide";
    rival.batch("SELECT pg_advisory_lock(1)").await.unwrap();
    let seen: i64 = rival.query_one(count, ()).await.unwrap();
    world.network().heal();
    sleep(RECOVERY).await;
    assert_eq!(rival.query_one::<i64>(count, ()).await.unwrap(), seen);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_commit_on_an_isolated_gateway_gives_up() {
    let world = cluster().await;
    let session = database(&world, 1).session().await.unwrap();
    session.batch("BEGIN; UPDATE t SET n = 1 WHERE id = 1").await.unwrap();
    isolate(&world, 1);
    let error = timeout(60 * SECOND, session.batch("COMMIT")).await.expect("it waits for ever").unwrap_err();
    assert!(error.is(UNKNOWN) || error.is(SqlState::RANGE_UNAVAILABLE), "{error}");
    world.end().await;
}

#[test]
fn planted_bugs_are_noticed() {
    assert_bug_detected("silence-taken-for-work", a_commit_on_an_isolated_gateway_gives_up);
    assert_bug_detected("handover-forgets-locks", a_commit_in_the_background_needs_its_advisory_lock);
}
