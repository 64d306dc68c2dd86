//! The check of a spare server that comes up during a run.

use super::{execute, load, small_plan};
use quorate_bench::target::{Connection, Target, TargetError};
use quorate_bench::tpcc::{self, GuardedTarget};
use quorate_tests::cluster::Cluster;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Two servers, of which the second is the database `shop`.
struct WithSpare {
    target: Arc<dyn Target>,
    is_spare_up: AtomicBool,
}

#[async_trait::async_trait]
impl Target for WithSpare {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        match index % 2 {
            0 => self.target.connect(0).await,
            _ if self.is_spare_up.load(Ordering::Relaxed) => self.target.connect_to(0, "shop").await,
            _ => Err(TargetError::new("08001", "the spare is down")),
        }
    }

    fn nodes(&self) -> Option<usize> {
        Some(2)
    }

    fn describe(&self) -> String {
        self.target.describe()
    }
}

#[tokio::test]
async fn a_spare_that_comes_up_is_checked_before_its_use() {
    let cluster = Cluster::start(1).await.unwrap();
    let target = cluster.target();
    load(&target, &small_plan(1)).await.unwrap();
    execute(&target, "CREATE DATABASE shop").await;
    let mut shop = target.connect_to(0, "shop").await.unwrap();
    shop.batch("CREATE TABLE orders (id int)").await.unwrap();

    let servers = Arc::new(WithSpare { target, is_spare_up: AtomicBool::new(false) });
    let guarded = GuardedTarget::new(servers.clone());
    let unreachable = guarded.check_reachable().await.unwrap();
    assert!(matches!(unreachable[..], [(1, _)]), "{unreachable:?}");

    servers.is_spare_up.store(true, Ordering::Relaxed);
    let refusal = guarded.connect(3).await.err().unwrap();
    assert!(tpcc::is_refusal(&refusal) && refusal.message.contains("public.orders"), "{refusal}");

    shop.batch("DROP TABLE orders").await.unwrap();
    guarded.connect(3).await.unwrap();
    drop(shop);
    cluster.stop().await;
}
