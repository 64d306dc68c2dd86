//! Orders at prices that seldom change. The prices are read in local copies, and the lines of an order are inserted into gaps.
//!
//! ```text
//!   an order         reads some prices, and inserts a run of lines that another order may have taken
//!   a price change   notes how many lines have the old price    (a line that slips in after it has missed the change)
//! ```

use super::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;

const ITEMS: i64 = 6;
/// The lines of one transaction, and the greatest number of its first.
const LINES: i64 = 4;
const LAST_FIRST_LINE: i64 = 40;
/// The virtual microseconds during which all clients add to one order.
const ORDER_LASTS: u64 = 200_000;

/// The workload.
#[derive(Default)]
pub struct OrdersWorkload {
    /// The lines whose commit was acknowledged: order, number and client.
    told: Mutex<Vec<[i64; 3]>>,
}

#[async_trait::async_trait]
impl Workload for OrdersWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let tables = format!(
            "CREATE TABLE line (ord BIGINT, number INT, client INT, item INT, price INT, PRIMARY KEY (ord, number));
             CREATE TABLE sold (item INT, price INT, lines BIGINT, PRIMARY KEY (item, price));
             CREATE TABLE item (id INT PRIMARY KEY, price INT NOT NULL);
             INSERT INTO item SELECT id, 0 FROM generate_series(1, {ITEMS}) id"
        );
        target.connect(0).await?.batch(&tables).await?;
        split_at(target, 0, "item", 0).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let changes_price = client.rng.random_bool(0.1);
        let done = match client.begin(Isolation::Serializable).await {
            Ok(()) if changes_price => change_price(client).await.map(|()| Vec::new()),
            Ok(()) => order(client).await,
            Err(error) => Err(error),
        };
        if let (Some(lines), Outcome::Committed) = client.end(done).await {
            self.told.lock().extend(lines);
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let at = i64::try_from(at).unwrap_or(0);
        match at % 4 {
            0 => split_at(target, node, "item", at % ITEMS).await,
            _ => split_at(target, node, "line", at / 4).await,
        }
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM item"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let late = "SELECT item, price FROM sold s \
                    WHERE lines <> (SELECT count(*) FROM line l WHERE l.item = s.item AND l.price = s.price)";
        let late = connection.query(late).await?;
        let late =
            late.iter().map(|row| format!("item {} was sold at {} after its change", row[0].int(), row[1].int()));
        let lines = connection.query("SELECT ord, number, client FROM line ORDER BY ord, number").await?;
        let lines = Vec::from_iter(lines.iter().map(|row| [0, 1, 2].map(|at| row[at].int())));
        let told = self.told.lock();
        let lost = told.iter().filter(|line| lines.binary_search(line).is_err());
        Ok(late.chain(lost.map(|line| format!("the line {line:?} is lost or overwritten"))).collect())
    }
}

async fn order(client: &mut Client) -> Result<Vec<[i64; 3]>, TargetError> {
    let [ord, own] = [client.now() / ORDER_LASTS, client.process].map(|number| i64::try_from(number).unwrap_or(0));
    let (first, mut lines) = (client.rng.random_range(1..=LAST_FIRST_LINE), Vec::new());
    for number in first..first + LINES {
        let item = client.rng.random_range(1..=ITEMS);
        let price = client.query(&format!("SELECT price FROM item WHERE id = {item}")).await?[0][0].int();
        client.query(&format!("INSERT INTO line VALUES ({ord}, {number}, {own}, {item}, {price})")).await?;
        lines.push([ord, number, own]);
    }
    Ok(lines)
}

async fn change_price(client: &mut Client) -> Result<(), TargetError> {
    let item = client.rng.random_range(1..=ITEMS);
    let raise = format!("UPDATE item SET price = price + 1 WHERE id = {item} RETURNING price - 1");
    let old = client.query(&raise).await?[0][0].int();
    let count = format!("SELECT {item}, {old}, count(*) FROM line WHERE item = {item} AND price = {old}");
    client.query(&format!("INSERT INTO sold {count}")).await.map(drop)
}
