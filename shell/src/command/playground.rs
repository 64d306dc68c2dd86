//! The buttons of the demo's console: a bank that is audited while it works, and nodes that come and go.

use super::demo::{DemoCluster, MAX_NODES};
use super::local::LocalCluster;
use async_trait::async_trait;
use quorate::http::{Demo, DemoAction, DemoNode, DemoState, Workload};
use quorate::{Database, Node};
use quorate_sort::IndirectSort;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

const ACCOUNT_COUNT: u64 = 1_000;
/// Clients that make transfers; they are spread over the nodes that run.
const TRANSFER_CLIENT_COUNT: usize = 6;
/// Pause between two transfers of a teller: the demo shares its machine with a browser.
const TRANSFER_PAUSE: Duration = Duration::from_millis(20);
/// Pause between two audits.
const AUDIT_INTERVAL: Duration = Duration::from_millis(500);
/// Time limit of a statement, whose node may have been killed.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit of a button's action.
const ACTION_TIMEOUT: Duration = Duration::from_secs(20);

const BANK_SETUP_SQL: [&str; 3] = [
    "CREATE TABLE IF NOT EXISTS demo_bank (id INT PRIMARY KEY, balance INT NOT NULL)",
    "ALTER TABLE demo_bank SPLIT AT VALUES (125), (250), (375), (500), (625), (750), (875)",
    "INSERT INTO demo_bank SELECT id, 1000 FROM generate_series(0, 999) id ON CONFLICT DO NOTHING",
];
const TRANSFER_SQL: &str =
    "UPDATE demo_bank SET balance = balance + CASE id WHEN $1 THEN -$3::int ELSE $3::int END WHERE id IN ($1, $2)";
const TOTAL_BALANCE_SQL: &str = "SELECT sum(balance) FROM demo_bank";

pub(super) struct Playground {
    control: Arc<DemoCluster>,
    bank: Arc<BankWorkload>,
    /// The tellers and the auditor. Held while a button is carried out.
    staff: tokio::sync::Mutex<JoinSet<()>>,
}

struct BankWorkload {
    cluster: Arc<LocalCluster>,
    /// Held only briefly.
    progress: Mutex<Option<Workload>>,
}

impl Playground {
    pub(super) fn new(cluster: Arc<LocalCluster>, control: Arc<DemoCluster>) -> Playground {
        Playground {
            control,
            bank: Arc::new(BankWorkload { cluster, progress: Mutex::default() }),
            staff: Default::default(),
        }
    }

    /// Ends the workload.
    pub(super) async fn close(&self) {
        self.staff.lock().await.shutdown().await;
    }

    async fn run_action(&self, action: DemoAction) -> Result<String, String> {
        let (mut staff, cluster) = (self.staff.lock().await, &self.bank.cluster);
        let number = |id| cluster.node_states().iter().find(|state| state.id == Some(id)).map(|state| state.number);
        let number = |id| number(id).ok_or("There is no such node.");
        let member = || self.node().ok_or("No node runs.");
        match action {
            DemoAction::StartWorkload => {
                staff.shutdown().await;
                self.bank.open(&member()?.db()).await.map_err(|error| error.message().to_owned())?;
                for teller in 0..TRANSFER_CLIENT_COUNT {
                    staff.spawn(self.bank.clone().run_transfers(teller));
                }
                staff.spawn(self.bank.clone().run_audits());
                Ok("Transfers run between 1,000 accounts in eight ranges, in the table demo_bank.".to_owned())
            }
            DemoAction::StopWorkload => {
                staff.shutdown().await;
                self.bank.progress().iter_mut().for_each(|bank| bank.is_running = false);
                Ok("Transfers have stopped.".to_owned())
            }
            DemoAction::AddNode if cluster.node_states().len() as u64 >= MAX_NODES => {
                Err(format!("The demo has room for {MAX_NODES} nodes."))
            }
            DemoAction::AddNode => {
                let node = cluster.add(&member()?).await.map_err(|error| error.message().to_owned())?;
                Ok(format!("Node {} has joined. Replicas move to it by themselves.", node.id()))
            }
            DemoAction::Kill(id) => {
                self.control.kill(number(id)?).await.map_err(|error| error.message)?;
                Ok(format!("Node {id} is killed, as by a crash. {}", self.control.describe_fault_tolerance()))
            }
            DemoAction::Restart(id) => {
                cluster.restart(number(id)?).await.map_err(|error| error.message().to_owned())?;
                Ok(format!("Node {id} is back. {}", self.control.describe_fault_tolerance()))
            }
        }
    }
}

#[async_trait]
impl Demo for Playground {
    fn node(&self) -> Option<Node> {
        self.bank.cluster.nodes().into_iter().next()
    }

    fn state(&self) -> DemoState {
        let states = self.bank.cluster.node_states().into_iter();
        let mut nodes: Vec<_> =
            states.filter_map(|state| Some(DemoNode { id: state.id?, is_running: state.running })).collect();
        nodes.indirect_sort_by_key(|node| node.id);
        DemoState { nodes, workload: *self.bank.progress() }
    }

    async fn act(&self, action: DemoAction) -> Result<String, String> {
        timeout(ACTION_TIMEOUT, self.run_action(action))
            .await
            .unwrap_or_else(|_| Err("That needs a majority of the nodes.".into()))
    }
}

impl BankWorkload {
    fn progress(&self) -> MutexGuard<'_, Option<Workload>> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn open(&self, db: &Database) -> quorate::Result<()> {
        for statement in BANK_SETUP_SQL {
            db.batch(statement).await?;
        }
        let total = db.query_one(TOTAL_BALANCE_SQL, ()).await?;
        self.progress().get_or_insert(Workload { opening: total, total, ..Workload::default() }).is_running = true;
        Ok(())
    }

    /// A handle on the database of the next node in rotation. It is not kept, because it would keep a killed node from
    /// restarting.
    fn next_database(&self, turn: usize) -> Option<Database> {
        let nodes = self.cluster.nodes();
        Some(nodes[turn.checked_rem(nodes.len())?].db())
    }

    async fn run_transfers(self: Arc<Self>, teller: usize) {
        let random = RandomState::new();
        for count in 0_u64.. {
            sleep(TRANSFER_PAUSE).await;
            let Some(db) = self.next_database(teller) else { continue };
            let draw = |what: u8, below: u64| (random.hash_one((count, what)) % below) as i32;
            // Account 0 is hot, and every other transfer stays near its source, mostly in one range.
            let from = if draw(0, 8) == 0 { 0 } else { draw(1, ACCOUNT_COUNT) };
            let to = (from + 1 + draw(2, if draw(3, 2) == 0 { 10 } else { ACCOUNT_COUNT - 1 })) % ACCOUNT_COUNT as i32;
            if let Ok(Ok(_)) = timeout(STATEMENT_TIMEOUT, db.execute(TRANSFER_SQL, (from, to, 1 + draw(4, 20)))).await {
                self.progress().iter_mut().for_each(|bank| bank.transfers += 1);
            }
        }
    }

    async fn run_audits(self: Arc<Self>) {
        for turn in 0.. {
            sleep(AUDIT_INTERVAL).await;
            let Some(db) = self.next_database(turn) else { continue };
            let Ok(Ok(total)) = timeout(STATEMENT_TIMEOUT, db.query_one::<i64>(TOTAL_BALANCE_SQL, ())).await else {
                continue;
            };
            if let Some(bank) = self.progress().as_mut() {
                (bank.total, bank.audits, bank.wrong) =
                    (total, bank.audits + 1, bank.wrong + u64::from(total != bank.opening));
            }
        }
    }
}
