//! The fault `load`: nodes cut, move and copy ranges for a tenth of the usual load, so that they do it amid the other faults.
//!
//! Few workloads have a table that is hardly written, or a caller for each key. So every node also reads a list of prices, and
//! books them to its own account, in a database apart from the workload's. The witness checks these transactions like all others.

use super::fault::Fault;
use super::world::World;
use futures::future::join_all;
use quorate_bench::target::{Connection, Target, TargetError};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The requests per second from which on a range is placed for its load.
pub(super) const RATE: u64 = 2;
/// How many times longer the workload's clients think, so that they outlast the measurements.
pub(super) const THINK_TIME_FACTOR: u32 = 4;

const DATABASE: &str = "shop";
const PRICES: u32 = 20;
const LOAD_DURATION: Duration = Duration::from_secs(45);
const PAUSE: Duration = Duration::from_millis(400);
/// The share of transactions that change a price.
const PRICE_CHANGE_SHARE: f64 = 0.005;
/// How long a client waits for a node that may be down or paused.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn set_up(target: &dyn Target) -> Result<(), TargetError> {
    target.connect(0).await?.batch(&format!("CREATE DATABASE {DATABASE}")).await?;
    let tables = format!(
        "CREATE TABLE account (id int PRIMARY KEY, spent int NOT NULL); INSERT INTO account SELECT generate_series(0, 15), 0;
         CREATE TABLE price (id int PRIMARY KEY, cents int NOT NULL); INSERT INTO price SELECT generate_series(0, {PRICES}), 1"
    );
    target.connect_to(0, DATABASE).await?.batch(&tables).await
}

/// Runs a client on each node. Half way through, each goes on with the account of the next.
pub(super) async fn shop(world: Arc<World>, target: Arc<dyn Target>, fault: Fault) {
    let (began, nodes) = (Instant::now(), world.len());
    let client = async |at: usize| {
        let (mut rng, mut connection) = (StdRng::seed_from_u64(fault.salt ^ at as u64), None);
        while began.elapsed() < LOAD_DURATION {
            let account = (at + usize::from(began.elapsed() > LOAD_DURATION / 2)) % nodes;
            let sql = transaction(&mut rng, account);
            connection = timeout(CLIENT_TIMEOUT, send(target.as_ref(), at, connection, sql)).await.ok().flatten();
            sleep(PAUSE).await;
        }
    };
    join_all((0..nodes).map(client)).await;
}

fn transaction(rng: &mut StdRng, account: usize) -> String {
    let [one, two, three] = [(); 3].map(|()| rng.random_range(0..PRICES));
    if rng.random_bool(PRICE_CHANGE_SHARE) {
        return format!("UPDATE price SET cents = cents + 1 WHERE id = {one}");
    }
    let price = |id| format!("SELECT cents FROM price WHERE id = {id}");
    let (one, two, three) = (price(one), price(two), price(three));
    format!("{one}; {two}; UPDATE account SET spent = spent + ({three}) WHERE id = {account}")
}

/// Returns the connection, unless it may be broken.
async fn send(
    target: &dyn Target,
    at: usize,
    known: Option<Box<dyn Connection>>,
    sql: String,
) -> Option<Box<dyn Connection>> {
    let mut connection = match known {
        Some(connection) => connection,
        None => target.connect_to(at, DATABASE).await.ok()?,
    };
    connection.batch(&sql).await.ok().map(|()| connection)
}
