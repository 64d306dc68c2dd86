//! The initial rows (clause 4.3.3): multi-row inserts, warehouses in parallel.
//!
//! Invariant: apart from its dates, a row depends only on the seed and its key, and not on the driver or connection that inserts it.

use super::LoadPlan;
use crate::target::{Connection, Target, TargetError};
use crate::tpcc::random::{NurandConstants, TerminalRandom, last_name};
use parking_lot::Mutex;
use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Bytes of SQL text per insert statement.
const INSERT_BATCH_BYTES: usize = 192 << 10;

/// The numbers of rows that the specification fixes. With others, the terminals' inputs name rows that do not exist.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Cardinalities {
    pub items: i64,
    /// The customers of a district, each of which has one order.
    pub customers: i64,
}

impl Cardinalities {
    pub const TPCC_STANDARD: Cardinalities = Cardinalities { items: 100_000, customers: 3_000 };

    /// The orders of a district that have been delivered.
    pub(super) fn delivered_orders(self) -> i64 {
        self.customers * 7 / 10
    }

    /// The rows that the load of these warehouses inserts, with ten lines for each order.
    pub(super) fn rows(self, warehouses: RangeInclusive<i64>) -> i64 {
        let district = 1 + 13 * self.customers + (self.customers - self.delivered_orders());
        let items = if warehouses.contains(&1) { self.items } else { 0 };
        items + (warehouses.end() - warehouses.start() + 1) * (1 + self.items + 10 * district)
    }
}

/// Rows loaded so far, for progress displays.
#[derive(Debug, Default)]
pub struct LoadProgress {
    pub(crate) done: AtomicU64,
    pub(crate) total: AtomicU64,
    activity: Mutex<Option<&'static str>>,
}

impl LoadProgress {
    /// Rows loaded, and rows to load.
    pub fn rows(&self) -> (u64, u64) {
        (self.done.load(Ordering::Relaxed), self.total.load(Ordering::Relaxed))
    }

    /// The work of the load while it inserts no rows, such as "adding the foreign keys".
    pub fn activity(&self) -> Option<&'static str> {
        *self.activity.lock()
    }

    pub(super) fn set_activity(&self, activity: Option<&'static str>) {
        *self.activity.lock() = activity;
    }

    pub(super) fn expect_rows(&self, rows: i64) {
        self.total.store(rows.unsigned_abs(), Ordering::Relaxed);
    }
}

/// Inserts the rows of these warehouses, and with warehouse 1 the items. Dropping the future aborts the tasks that it has spawned.
pub(super) async fn populate(
    target: Arc<dyn Target>,
    plan: &LoadPlan,
    warehouses: RangeInclusive<i64>,
    progress: Arc<LoadProgress>,
) -> Result<(), TargetError> {
    let LoadPlan { seed, size, .. } = *plan;
    let constants = NurandConstants::load(seed);
    let jobs = Arc::new(load_parts(warehouses));
    let next = Arc::new(AtomicU64::new(0));
    let mut workers = tokio::task::JoinSet::new();
    for worker in 0..plan.connections.max(1) {
        let (target, jobs, next, progress) = (target.clone(), jobs.clone(), next.clone(), progress.clone());
        workers.spawn(async move {
            let mut connection = target.connect(worker).await?;
            while let Some(part) = jobs.get(next.fetch_add(1, Ordering::Relaxed) as usize) {
                let random = TerminalRandom::new(seed ^ part.seed(), constants);
                let connection = connection.as_mut();
                let text = String::new();
                Loader { connection, random, size, progress: &progress, text, rows: 0 }.load_part(*part).await?;
            }
            Ok::<(), TargetError>(())
        });
    }
    while let Some(worker) = workers.join_next().await {
        worker.map_err(|error| TargetError::new("XX000", error.to_string()))??;
    }
    Ok(())
}

/// A piece of the load that one connection does alone.
#[derive(Debug, Clone, Copy)]
enum LoadPart {
    Items,
    Warehouse(i64),
    Stock(i64),
    District(i64, i64),
}

impl LoadPart {
    fn seed(self) -> u64 {
        match self {
            LoadPart::Items => 1 << 40,
            LoadPart::Warehouse(w) => (2 << 40) + w as u64,
            LoadPart::Stock(w) => (3 << 40) + w as u64,
            LoadPart::District(w, d) => (4 << 40) + (w * 16 + d) as u64,
        }
    }
}

fn load_parts(warehouses: RangeInclusive<i64>) -> Vec<LoadPart> {
    let mut parts = Vec::from_iter(warehouses.contains(&1).then_some(LoadPart::Items));
    for w in warehouses {
        parts.extend([LoadPart::Warehouse(w), LoadPart::Stock(w)]);
        parts.extend((1..=10).map(|d| LoadPart::District(w, d)));
    }
    parts
}

struct Loader<'a> {
    connection: &'a mut dyn Connection,
    random: TerminalRandom,
    size: Cardinalities,
    progress: &'a LoadProgress,
    text: String,
    rows: u64,
}

impl Loader<'_> {
    async fn load_part(mut self, part: LoadPart) -> Result<(), TargetError> {
        match part {
            LoadPart::Items => self.load_items().await,
            LoadPart::Warehouse(w) => self.load_warehouse(w).await,
            LoadPart::Stock(w) => self.load_stock(w).await,
            LoadPart::District(w, d) => {
                self.load_customers(w, d).await?;
                self.load_orders(w, d).await
            }
        }
    }

    /// Adds one row to the current statement.
    fn add(&mut self, table: &str, row: std::fmt::Arguments<'_>) {
        if self.text.is_empty() {
            write!(self.text, "INSERT INTO {table} VALUES ").unwrap_or_default();
        } else {
            self.text.push(',');
        }
        self.text.write_fmt(row).unwrap_or_default();
        self.rows += 1;
    }

    /// Sends the statement if it is large enough.
    async fn send(&mut self) -> Result<(), TargetError> {
        if self.text.len() >= INSERT_BATCH_BYTES { self.flush().await } else { Ok(()) }
    }

    async fn flush(&mut self) -> Result<(), TargetError> {
        if self.rows > 0 {
            self.connection.batch(&self.text).await?;
            self.progress.done.fetch_add(self.rows, Ordering::Relaxed);
            self.text.clear();
            self.rows = 0;
        }
        Ok(())
    }

    async fn load_items(&mut self) -> Result<(), TargetError> {
        for i in 1..=self.size.items {
            let image = self.random.uniform(1, 10_000);
            let name = self.random.text(14, 24);
            let price = self.random.uniform(100, 10_000);
            let data = self.random.data();
            let (whole, cents) = (price / 100, price % 100);
            self.add("item", format_args!("({i},{image},'{name}',{whole}.{cents:02},'{data}')"));
            self.send().await?;
        }
        self.flush().await
    }

    fn random_address(&mut self) -> String {
        let r = &mut self.random;
        let s1 = r.text(10, 20);
        let s2 = r.text(10, 20);
        let city = r.text(10, 20);
        format!("'{s1}','{s2}','{city}','{}','{}'", r.text(2, 2), r.zip())
    }

    async fn load_warehouse(&mut self, w: i64) -> Result<(), TargetError> {
        let name = self.random.text(6, 10);
        let address = self.random_address();
        let tax = self.random.uniform(0, 2000);
        // Each customer has paid 10.00.
        let district_ytd = 10 * self.size.customers;
        let warehouse_ytd = 100 * self.size.customers;
        self.add("warehouse", format_args!("({w},'{name}',{address},0.{tax:04},{warehouse_ytd}.00)"));
        self.send().await?;
        self.flush().await?;
        for d in 1..=10 {
            let name = self.random.text(6, 10);
            let address = self.random_address();
            let tax = self.random.uniform(0, 2000);
            let next = self.size.customers + 1;
            self.add("district", format_args!("({d},{w},'{name}',{address},0.{tax:04},{district_ytd}.00,{next})"));
            self.send().await?;
        }
        self.flush().await
    }

    async fn load_stock(&mut self, w: i64) -> Result<(), TargetError> {
        for i in 1..=self.size.items {
            let quantity = self.random.uniform(10, 100);
            let mut districts = String::with_capacity(280);
            for _ in 0..10 {
                write!(districts, "'{}',", self.random.text(24, 24)).unwrap_or_default();
            }
            let data = self.random.data();
            self.add("stock", format_args!("({i},{w},{quantity},{districts}0,0,0,'{data}')"));
            self.send().await?;
        }
        self.flush().await
    }

    async fn load_customers(&mut self, w: i64, d: i64) -> Result<(), TargetError> {
        for c in 1..=self.size.customers {
            // The first thousand customers carry every last name once (clause 4.3.3.1).
            let last = if c <= 1000 { last_name(c - 1) } else { self.random.last_name() };
            let first = self.random.text(8, 16);
            let address = self.random_address();
            let phone = self.random.digits(16, 16);
            let discount = self.random.uniform(0, 5000);
            let credit = if self.random.percent_chance(10) { "BC" } else { "GC" };
            let data = self.random.text(300, 500);
            self.add(
                "customer",
                format_args!(
                    "({c},{d},{w},'{first}','OE','{last}',{address},'{phone}',now(),'{credit}',50000.00,\
                     0.{discount:04},-10.00,10.00,1,0,'{data}')"
                ),
            );
            self.send().await?;
        }
        self.flush().await?;
        for c in 1..=self.size.customers {
            let data = self.random.text(12, 24);
            self.add("history", format_args!("({c},{d},{w},{d},{w},now(),10.00,'{data}')"));
            self.send().await?;
        }
        self.flush().await
    }

    async fn load_orders(&mut self, w: i64, d: i64) -> Result<(), TargetError> {
        let orders = self.size.customers;
        let delivered = self.size.delivered_orders();
        let mut customers: Vec<i64> = (1..=orders).collect();
        self.random.shuffle(&mut customers);
        let counts: Vec<i64> = (0..orders).map(|_| self.random.uniform(5, 15)).collect();
        for (at, (c, lines)) in customers.iter().zip(&counts).enumerate() {
            let o = at as i64 + 1;
            let carrier = if o <= delivered { self.random.uniform(1, 10).to_string() } else { "NULL".to_owned() };
            self.add("orders", format_args!("({o},{d},{w},{c},now(),{carrier},{lines},1)"));
            self.send().await?;
        }
        self.flush().await?;
        for o in delivered + 1..=orders {
            self.add("new_order", format_args!("({o},{d},{w})"));
            self.send().await?;
        }
        self.flush().await?;
        for (at, lines) in counts.iter().enumerate() {
            let o = at as i64 + 1;
            for number in 1..=*lines {
                let item = self.random.uniform(1, self.size.items);
                let info = self.random.text(24, 24);
                let (when, cents) =
                    if o <= delivered { ("now()", 0) } else { ("NULL", self.random.uniform(1, 999_999)) };
                let (whole, cents) = (cents / 100, cents % 100);
                self.add(
                    "order_line",
                    format_args!("({o},{d},{w},{number},{item},{w},{when},5,{whole}.{cents:02},'{info}')"),
                );
                self.send().await?;
            }
        }
        self.flush().await
    }
}
