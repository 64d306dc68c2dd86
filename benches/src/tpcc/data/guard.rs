//! Lets a run begin while a spare server is down, and still keeps it off a user's tables there.

use super::ownership::check_tables_on;
use crate::target::{Connection, Target, TargetError, connect_in_time};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A target that gives out no connection to a server before it has found that the tables there are the benchmark's.
pub struct GuardedTarget {
    target: Arc<dyn Target>,
    /// One flag for each server.
    is_checked: Vec<AtomicBool>,
}

impl GuardedTarget {
    pub fn new(target: Arc<dyn Target>) -> GuardedTarget {
        let servers = target.nodes().unwrap_or(1);
        let is_checked = (0..servers).map(|_| AtomicBool::new(false)).collect();
        GuardedTarget { target, is_checked }
    }

    /// Checks the first server, and every other that can be reached. Returns the number and the error of each that cannot.
    ///
    /// # Errors
    /// Those of [`super::check_tables_are_own`].
    pub async fn check_reachable(&self) -> Result<Vec<(usize, TargetError)>, TargetError> {
        self.connect(0).await?;
        let mut unreachable = Vec::new();
        for server in 1..self.is_checked.len() {
            match connect_in_time(self.target.connect(server)).await {
                Ok(mut connection) => self.check(server, connection.as_mut()).await?,
                Err(error) if error.is_connection_failure() => unreachable.push((server, error)),
                Err(error) => return Err(error),
            }
        }
        Ok(unreachable)
    }

    async fn check(&self, server: usize, connection: &mut dyn Connection) -> Result<(), TargetError> {
        if !self.is_checked[server].load(Ordering::Relaxed) {
            check_tables_on(connection).await?;
            self.is_checked[server].store(true, Ordering::Relaxed);
        }
        Ok(())
    }
}

#[async_trait::async_trait]
impl Target for GuardedTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        let mut connection = self.target.connect(index).await?;
        self.check(index % self.is_checked.len(), connection.as_mut()).await?;
        Ok(connection)
    }

    fn nodes(&self) -> Option<usize> {
        self.target.nodes()
    }

    fn describe(&self) -> String {
        self.target.describe()
    }
}
