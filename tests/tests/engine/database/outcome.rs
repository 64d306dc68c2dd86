//! A transaction closure whose commit gets no answer.

use crate::support::simulated_cluster;
use parking_lot::Mutex;
use quorate::{Result, TxOptions};
use quorate_txn::transaction::TransactionEnd;
use std::sync::Arc;
use std::time::Duration;

/// The time for which messages vanish. Afterwards the gateway knows that it has no connections, so the commit gives up.
const SILENCE: Duration = Duration::from_secs(5);
/// Longer than a commit waits for its answer, and shorter than the search for its outcome.
const SHORT_OUTAGE: Duration = Duration::from_secs(30);
const LONG_OUTAGE: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, PartialEq)]
enum Lost {
    Answers,
    RequestsAndAnswers,
}

/// Inserts a row through a gateway whose links fail right before the commit. Returns the result, the errors after which the
/// closure ran again, and the number of rows.
async fn insert_during(outage: Duration, lost: Lost) -> (Result<()>, Vec<String>, i64) {
    let (world, first) = simulated_cluster(3).await;
    first.db().batch("CREATE TABLE t (a int)").await.unwrap();
    let leader = "SELECT lease_holder FROM quorate.ranges ORDER BY range_id DESC LIMIT 1";
    let leader: u64 = first.db().query_one(leader, ()).await.unwrap();
    let gateway = leader % 3 + 1;
    let node = world.running(gateway as usize - 1).unwrap().0;
    let (db, others) = (node.db(), || (1..=3).filter(|other| *other != gateway));

    let retried = Arc::new(Mutex::new(Vec::new()));
    let noted = retried.clone();
    let options = TxOptions::default()
        .deadline(2 * LONG_OUTAGE)
        .on_retry(move |error, _| noted.lock().push(error.message().to_owned()));
    let inserting = db.transaction_with(options, async |tx| {
        tx.execute("INSERT INTO t VALUES (1)", ()).await?;
        if retried.lock().is_empty() {
            for other in others() {
                world.network().set(other, gateway, |link| link.cut = true);
                world.network().set(gateway, other, |link| link.cut = lost == Lost::RequestsAndAnswers);
            }
        }
        Ok(())
    });
    let healing = async {
        tokio::time::sleep(SILENCE).await;
        node.cut_links(others());
        tokio::time::sleep(outage).await;
        node.cut_links([]);
        world.network().heal();
    };
    let (result, ()) = tokio::join!(inserting, healing);
    let ends = Vec::from_iter(world.witnessed().take().into_iter().map(|txn| txn.seen.end));
    assert!(ends.iter().any(|end| matches!(end, TransactionEnd::Unknown)), "no commit was ambiguous: {ends:?}");
    let rows = db.query_one("SELECT count(*) FROM t", ()).await.unwrap();
    world.end().await;
    (result, retried.lock().clone(), rows)
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn an_unknown_outcome_is_found_out() {
    let (committed, retried, rows) = insert_during(SHORT_OUTAGE, Lost::Answers).await;
    assert!(committed.is_ok() && retried.is_empty() && rows == 1, "{committed:?} {retried:?} {rows}");

    let (repeated, retried, rows) = insert_during(SHORT_OUTAGE, Lost::RequestsAndAnswers).await;
    assert_eq!(retried, ["the transaction was aborted while its commit was under way"]);
    assert!(repeated.is_ok() && rows == 1, "{repeated:?} {rows}");

    let (unknown, retried, rows) = insert_during(LONG_OUTAGE, Lost::Answers).await;
    assert!(unknown.unwrap_err().is_ambiguous() && retried.is_empty() && rows == 1, "{retried:?} {rows}");
}
