//! The storm of merges: ranges are split and merged again while clients use them, beside moves and a crash of its own.

use super::fault::{Fault, restart};
use super::topology;
use super::world::World;
use crate::workload::Workload;
use quorate_bench::target::{Target, TargetError};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Nodes take some seconds to learn of the setting.
const SETTING_DELAY: Duration = Duration::from_secs(3);
/// How long the operator waits for a node that may be down or paused.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(3);

/// Lets ranges merge however busy they are, and keeps making boundaries for them to remove.
pub(super) async fn storm(world: Arc<World>, workload: Arc<dyn Workload>, target: Arc<dyn Target>, fault: Fault) {
    sleep(fault.at).await;
    let lasts = SETTING_DELAY + fault.lasts * 2;
    let [mut splits, mut moves, mut crash] = [0, 1, 2].map(|stream| StdRng::seed_from_u64(fault.salt ^ stream));
    let splitting = async {
        let until = Instant::now() + lasts;
        while Instant::now() < until {
            let node = splits.random_range(0..1_000);
            drop(timeout(OPERATOR_TIMEOUT, workload.split(target.as_ref(), node, splits.random())).await);
            drop(timeout(OPERATOR_TIMEOUT, unpin_all(target.as_ref(), node)).await);
            sleep(Duration::from_millis(splits.random_range(1..600))).await;
        }
    };
    let moving = async {
        if moves.random_bool(0.5) {
            topology::keep_moving(&world, &mut moves, lasts).await;
        }
    };
    let crashing = async {
        let at = crash.random_range(0..world.len());
        sleep(lasts.mul_f64(crash.random_range(0.3..1.0))).await;
        world.crash(at).await;
        sleep(Duration::from_millis(crash.random_range(0..500))).await;
        restart(&world, at).await;
    };
    tokio::join!(splitting, moving, crashing);
}

/// The setting stays for the rest of the run, so merges go on until no unpinned boundary is left.
async fn unpin_all(target: &dyn Target, node: usize) -> Result<(), TargetError> {
    let mut connection = target.connect(node).await?;
    connection.query("SELECT quorate.set_cluster_setting('merge_after', '0')").await?;
    for table in connection.query("SELECT tablename::text FROM pg_tables WHERE schemaname = 'public'").await? {
        connection.batch(&format!("ALTER TABLE \"{}\" UNSPLIT ALL", table[0].text())).await?;
    }
    Ok(())
}
