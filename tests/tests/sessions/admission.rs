//! Admission control: who waits for a slot, who passes, and who takes none.

use super::{READ_COMMITTED, Session, scene};
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use quorate_tests::simulation::{NetworkPath, World};
use quorate_txn::admission::{AdmissionControl, AdmissionTicket};
use std::num::NonZero;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const READ: &str = "SELECT n FROM t WHERE id = 1";
const MILLISECOND: Duration = Duration::from_millis(1);

/// Leaves the second node a single slot.
fn narrowed(world: &World) -> Arc<AdmissionControl> {
    let admission = world.running(1).unwrap().0.gateway().client.admission().clone();
    admission.set_limit(NonZero::new(1));
    admission
}

/// Plays while the slot is taken by a statement that waits for work again and again.
async fn while_full<T>(admission: &Arc<AdmissionControl>, play: impl Future<Output = T>) -> T {
    let mut ticket = AdmissionTicket::new(admission);
    assert!(ticket.wait_for_slot(0, None).await);
    let busy = pin!(async {
        loop {
            sleep(10 * MILLISECOND).await;
        }
    });
    tokio::select! {
        biased;
        () = ticket.run(busy) => unreachable!(),
        played = play => played,
    }
}

async fn sessions(world: &Arc<World>, count: usize) -> Vec<Session> {
    join_all((0..count).map(|_| Session::on(world, 1))).await
}

#[test]
fn a_delayed_transaction_is_shown_and_can_be_stopped() {
    scene("", async |world, mut delayed, mut operator| {
        let (admission, pid) = (narrowed(world), delayed.number("pg_backend_pid()").await);
        let cancel = async {
            sleep(100 * MILLISECOND).await;
            let waiter = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'IPC' AND wait_event = 'Admission'";
            assert_eq!(operator.number(waiter).await, pid);
            operator.run(&format!("SELECT pg_cancel_backend({pid})")).await;
        };
        let cancelled = while_full(&admission, async { tokio::join!(delayed.code(READ), cancel).0 }).await;
        delayed.run("SET statement_timeout = '100ms'").await;
        let late = while_full(&admission, delayed.code(READ)).await;
        assert_eq!([cancelled, late], ["57014"; 2]);
        assert_eq!((admission.delayed_sessions(), admission.totals().delayed), (Vec::new(), 2));
        delayed.run(READ).await;
    });
}

#[test]
fn a_refused_transaction_has_done_nothing() {
    scene("", async |world, mut session, _| {
        let admission = narrowed(world);
        session.run("CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'").await;
        session.run("SET admission_timeout = '10ms'").await;
        for sql in
            [READ, "UPDATE t SET n = 1", "SELECT f()", "CREATE TABLE u (n int)", "BEGIN; SELECT 1; DELETE FROM t"]
        {
            assert_eq!(while_full(&admission, session.code(sql)).await, "53000", "{sql}");
        }
        assert_eq!(while_full(&admission, session.code(READ)).await, "25P02");
        session.run("ROLLBACK").await;
        assert_eq!((session.number(READ).await, admission.totals().refused), (0, 5));
    });
}

#[test]
fn work_that_holds_or_releases_locks_is_never_delayed() {
    scene("", async |world, mut session, mut other| {
        let (mut open, mut holder) = (Session::on(world, 1).await, Session::on(world, 1).await);
        other.run("CREATE SEQUENCE s").await;
        other.run("BEGIN; INSERT INTO t VALUES (-1, 0); PREPARE TRANSACTION 'p'").await;
        open.run("BEGIN; UPDATE t SET n = 1 WHERE id = 1").await;
        holder.run("SELECT pg_advisory_lock(1)").await;
        let admission = narrowed(world);
        let passing = async {
            open.run("INSERT INTO t VALUES (nextval('s') + 1, 0); COMMIT").await;
            holder.run("UPDATE t SET n = 2 WHERE id = 1").await;
            holder.run("SELECT pg_advisory_unlock(1)").await;
            for sql in ["COMMIT PREPARED 'p'", "SELECT 1", "TABLE pg_stat_activity", "TABLE pg_locks", "SHOW NODES"] {
                session.run(sql).await;
            }
        };
        while_full(&admission, passing).await;
        assert_eq!(admission.totals().delayed, 0);
    });
}

/// The transaction that the waiters need begins after them, on their node.
#[test]
fn waiters_leave_their_slots_to_others() {
    let waits = [
        "UPDATE t SET n = n + 1 WHERE id = 1",
        "SELECT pg_advisory_xact_lock(id) FROM t WHERE id = 1",
        "SELECT pg_sleep(0.5) FROM t WHERE id = 1",
    ];
    scene("", async |world, mut late, mut holder| {
        let (mut waiters, _admission) = (sessions(world, 8).await, narrowed(world));
        late.run("SET admission_timeout = '20ms'").await;
        for wait in waits {
            holder.run("BEGIN; UPDATE t SET n = 0 WHERE id = 1; SELECT pg_advisory_xact_lock(1)").await;
            let sql = format!("{READ_COMMITTED}; {wait}; COMMIT");
            let release = async {
                sleep(200 * MILLISECOND).await;
                assert_eq!(late.code("INSERT INTO t (n) VALUES (0)").await, "", "{wait}");
                holder.run("COMMIT").await;
            };
            tokio::join!(join_all(waiters.iter_mut().map(|waiter| waiter.run(&sql))), release);
        }
        for idle in &mut waiters {
            idle.run(&format!("BEGIN; {READ}")).await;
        }
        late.run(READ).await;
    });
}

#[test]
fn statements_take_turns_for_a_near_node_and_not_for_a_distant_one() {
    scene("", async |world, _, _| {
        let (mut readers, admission) = (sessions(world, 8).await, narrowed(world));
        let mut time = async |count: usize| {
            let began = Instant::now();
            join_all(readers.iter_mut().take(count).map(|reader| reader.run(READ))).await;
            began.elapsed()
        };
        time(1).await;
        let before = admission.totals();
        time(8).await;
        // The first one comes before the crowd, and the second finds the slot free.
        assert_eq!(admission.totals().delayed - before.delayed, 6);
        assert!(admission.totals().waited > before.waited);
        (1..=3).filter(|node| *node != 2).for_each(|node| world.network().lay(node, 2, NetworkPath::of(40)));
        sleep(Duration::from_secs(3)).await;
        let (one, all) = (time(1).await, time(8).await);
        assert!(one >= 40 * MILLISECOND && all < 3 * one, "{one:?} for one, {all:?} for all");
    });
}

/// Each statement waits for work twice as long as a slot is kept at first, and they keep coming.
#[test]
fn slots_last_longer_where_all_work_is_slow() {
    scene("", async |world, _, _| {
        let admission = narrowed(world);
        let transaction = async || {
            let mut ticket = AdmissionTicket::new(&admission);
            assert!(ticket.wait_for_slot(0, None).await);
            ticket.run(pin!(sleep(100 * MILLISECOND))).await;
            Instant::now()
        };
        // Unlike `join_all`, this polls only the transactions that were woken.
        let ends: Vec<Instant> = (0..30).map(|_| transaction()).collect::<FuturesUnordered<_>>().collect().await;
        assert!(ends[1] - ends[0] < 100 * MILLISECOND && ends[29] - ends[28] >= 100 * MILLISECOND);
    });
}

#[test]
fn an_endless_transaction_starves_no_new_one() {
    scene("", async |world, mut session, _| {
        let (admission, began) = (narrowed(world), Instant::now());
        while_full(&admission, session.run(READ)).await;
        assert_eq!(began.elapsed().as_secs_f64().round() as u64, 1);
    });
}
