//! Random settings for the workloads in which all levels and ways of locking meet.

use super::Client;
use quorate_bench::target::{Isolation, TargetError};
use rand::RngExt;
use std::time::Duration;

const LEVELS: [Isolation; 5] = [
    Isolation::ReadCommitted,
    Isolation::ReadCommitted,
    Isolation::RepeatableRead,
    Isolation::Serializable,
    Isolation::Serializable,
];

/// Gives the session a default level, which it returns. `max_staleness` and `postpone_locks` act only between distant
/// nodes, which the fault `uneven-links` makes.
pub(super) async fn choose_settings(client: &mut Client) -> Result<Isolation, TargetError> {
    let level = LEVELS[client.rng.random_range(0..LEVELS.len())];
    let staleness = if client.rng.random_bool(0.7) { "5s" } else { "0" };
    let settings = format!(
        "SET default_transaction_isolation = '{}'; SET max_staleness = '{staleness}'; SET postpone_locks = {}",
        level.sql(),
        client.rng.random_bool(0.5)
    );
    client.sql()?.batch(&settings).await?;
    Ok(level)
}

/// Keeps the client's locks long enough for other clients to meet them.
pub(super) async fn linger(client: &mut Client) {
    tokio::time::sleep(Duration::from_millis(client.rng.random_range(0..200))).await;
}
