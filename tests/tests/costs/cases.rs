//! The statements whose cost is counted.

use crate::cluster::Cluster;
use crate::wire::Wire;
use quorate::Database;
use std::fmt::Write as _;
use std::ops::Range;
use std::time::Duration;
use tokio::time::sleep;

/// Rows of `item`; ten share a value of `n`.
const ROWS: i64 = 500;
/// Time for the ranges to resolve the intents of a commit.
const RESOLUTION: Duration = Duration::from_millis(20);

const SCHEMA: &str = "
    CREATE TABLE item (id bigint PRIMARY KEY, n bigint NOT NULL, note text NOT NULL);
    CREATE INDEX ON item (n);
    CREATE TABLE account (id bigint PRIMARY KEY, balance bigint NOT NULL);
    INSERT INTO account SELECT id, 0 FROM generate_series(0, 63) id";
const READ: &str = "SELECT note FROM item WHERE id = $1";
const READ_BY_INDEX: &str = "SELECT id, note FROM item WHERE n = $1";
const INSERT: &str = "INSERT INTO item VALUES ($1, $2, 'a new note')";
const UPDATE: &str = "UPDATE item SET note = 'another note' WHERE id = $1";
const PAY: &str = "UPDATE account SET balance = balance + 1 WHERE id = $1";

/// The two tables that a line of TPC-C's new order writes, and its statements.
const TPCC_SCHEMA: &str = "
    CREATE TABLE IF NOT EXISTS stock (s_i_id int, s_w_id int, s_quantity int, s_dist_01 char(24), s_dist_02 char(24),
        s_dist_03 char(24), s_dist_04 char(24), s_dist_05 char(24), s_dist_06 char(24), s_dist_07 char(24), s_dist_08 char(24),
        s_dist_09 char(24), s_dist_10 char(24), s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50),
        PRIMARY KEY (s_w_id, s_i_id));
    CREATE TABLE IF NOT EXISTS order_line (ol_o_id int, ol_d_id int, ol_w_id int, ol_number int, ol_i_id int,
        ol_supply_w_id int, ol_delivery_d timestamp, ol_quantity int, ol_amount decimal(6, 2), ol_dist_info char(24),
        PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number));
    INSERT INTO stock SELECT id, 1, 50, d, d, d, d, d, d, d, d, d, d, 0, 0, 0, repeat('y', 40)
        FROM generate_series(0, 31) id, repeat('x', 24) d ON CONFLICT DO NOTHING;
    ANALYZE stock";
const LOCK_STOCK: &str = "SELECT s_quantity, s_data, s_dist_01 FROM stock WHERE s_i_id = $1 AND s_w_id = $2 FOR UPDATE";
const UPDATE_STOCK: &str = "UPDATE stock SET s_quantity = 40, s_ytd = s_ytd + 5, s_order_cnt = s_order_cnt + 1, \
                            s_remote_cnt = s_remote_cnt + 0 WHERE s_i_id = $1 AND s_w_id = $2";
const READ_STOCK: &str = "SELECT s_quantity FROM stock WHERE s_i_id = $1 AND s_w_id = $2";
const DELETE_LINE: &str = "DELETE FROM order_line WHERE (ol_w_id, ol_d_id, ol_o_id, ol_number) = ($2, 1, 1, $1)";
const INSERT_LINE: &str =
    "INSERT INTO order_line VALUES (1, 1, $2, $1, $1, $2, NULL, 5, 12.50, 'xxxxxxxxxxxxxxxxxxxxxxxx')";

/// The same tables in nine partitions, which the statements find first in the search path.
const TPCC_PARTITIONS: &str = "
    CREATE SCHEMA listed;
    CREATE TABLE listed.stock (LIKE stock INCLUDING ALL) PARTITION BY LIST (s_w_id);
    CREATE TABLE listed.order_line (LIKE order_line INCLUDING ALL) PARTITION BY LIST (ol_w_id);
    DO $$ BEGIN FOR w IN 1..9 LOOP
        EXECUTE format('CREATE TABLE listed.stock_%s PARTITION OF listed.stock FOR VALUES IN (%1$s)', w);
        EXECUTE format('CREATE TABLE listed.order_line_%s PARTITION OF listed.order_line FOR VALUES IN (%1$s)', w);
    END LOOP; END $$;
    INSERT INTO listed.stock SELECT * FROM stock;
    SET search_path = listed";

/// The rows of a long VALUES list.
const MANY: i64 = 100;
const LOADED_SCHEMA: &str = "CREATE TABLE loaded (id bigint PRIMARY KEY, n bigint NOT NULL, note text NOT NULL)";
/// Ten parents for each run, with ten children each.
const FAMILY_SCHEMA: &str = "
    CREATE TABLE parent (id bigint PRIMARY KEY);
    CREATE TABLE child (id bigint PRIMARY KEY, parent bigint REFERENCES parent ON DELETE CASCADE, note text);
    CREATE INDEX ON child (parent);
    INSERT INTO parent SELECT generate_series(0, 319);
    INSERT INTO child SELECT id, id % 320, 'a note' FROM generate_series(0, 3199) id;
    ANALYZE parent, child";
const DELETE_PARENTS: &str = "DELETE FROM public.parent WHERE id >= $1 AND id < $2";

/// A kind of work on a cluster of so many nodes.
pub struct Case {
    pub name: &'static str,
    pub nodes: u64,
    work: Work,
}

enum Work {
    /// A prepared statement over the wire, with the values of a run, of which it takes the first ones, and the number of its rows.
    Prepared(&'static str, fn(i64) -> [i64; 2], usize),
    /// A point read over the wire, with the key in its text.
    Text,
    /// An INSERT of many rows over the wire, with the values in its text.
    ManyValues,
    /// A prepared DELETE of ten parents, which cascades to a hundred children.
    Cascade,
    /// BEGIN, an update in each of two ranges, and COMMIT, over the wire.
    Transfer,
    /// A prepared statement of TPC-C with the number of its rows. All runs are in one block, which is begun and committed as text.
    InBlock(&'static str, usize),
    /// The same on partitioned tables. These cases follow all that use the tables of TPC-C.
    InPartitions(&'static str, usize),
    EmbeddedRead,
    EmbeddedScan,
    /// All runs in one transaction, with its commit.
    EmbeddedInserts,
    EmbeddedUpdates,
}

const fn case(name: &'static str, work: Work) -> Case {
    Case { name, nodes: 1, work }
}

pub const CASES: &[Case] = &[
    case("select_constant", Work::Prepared("SELECT 1", |_| [0; 2], 1)),
    case("point_read", Work::Prepared(READ, |run| [scattered(run), 0], 1)),
    case("point_read_as_text", Work::Text),
    case("ten_rows_by_index", Work::Prepared(READ_BY_INDEX, |run| [run, 0], 10)),
    case("embedded_point_read", Work::EmbeddedRead),
    case("embedded_500_rows", Work::EmbeddedScan),
    case("insert", Work::Prepared(INSERT, |run| [ROWS + run, scattered(run)], 0)),
    case("update", Work::Prepared(UPDATE, |run| [scattered(run), 0], 0)),
    case("embedded_insert_in_transaction", Work::EmbeddedInserts),
    case("embedded_update_in_transaction", Work::EmbeddedUpdates),
    case("two_ranges", Work::Transfer),
    case("lock_stock_in_block", Work::InBlock(LOCK_STOCK, 1)),
    case("update_stock_in_block", Work::InBlock(UPDATE_STOCK, 0)),
    case("insert_order_line_in_block", Work::InBlock(INSERT_LINE, 0)),
    case("read_stock_in_block", Work::InBlock(READ_STOCK, 1)),
    case("delete_order_line_in_block", Work::InBlock(DELETE_LINE, 0)),
    case("lock_stock_in_partition", Work::InPartitions(LOCK_STOCK, 1)),
    case("update_stock_in_partition", Work::InPartitions(UPDATE_STOCK, 0)),
    case("insert_order_line_in_partition", Work::InPartitions(INSERT_LINE, 0)),
    case("read_stock_in_partition", Work::InPartitions(READ_STOCK, 1)),
    case("delete_order_line_in_partition", Work::InPartitions(DELETE_LINE, 0)),
    case("insert_100_rows_as_text", Work::ManyValues),
    case("cascade_to_100_rows", Work::Cascade),
    Case { name: "two_ranges_on_three_nodes", nodes: 3, work: Work::Transfer },
];

/// A key of `item`.
const fn scattered(run: i64) -> i64 {
    run * 7919 % ROWS
}

/// The clients of the first node.
pub struct Clients {
    db: Database,
    wire: Wire,
    text: String,
    /// The number of parameters of the statement that was prepared last.
    parameters: usize,
    has_partitions: bool,
}

impl Clients {
    /// Connects, and fills the tables.
    pub async fn of(cluster: &Cluster) -> Clients {
        let db = cluster.nodes[0].db();
        db.batch(SCHEMA).await.unwrap();
        if cluster.nodes.len() == 1 {
            let fill = "INSERT INTO item SELECT id, id % ($1::bigint / 10), repeat('x', 60) FROM generate_series(0, $1::bigint - 1) id";
            db.execute(fill, (ROWS,)).await.unwrap();
        }
        db.batch("ANALYZE").await.unwrap();
        Clients {
            db,
            wire: Wire::connect(cluster.listener.local_addr()).await,
            text: String::new(),
            parameters: 0,
            has_partitions: false,
        }
    }

    /// Runs the setup of a case.
    pub async fn prepare(&mut self, case: &Case) {
        match case.work {
            Work::Prepared(sql, ..) => {
                self.parameters = sql.matches('$').count();
                self.wire.prepare(case.name, sql).await;
            }
            Work::Transfer => {
                self.db.batch("ALTER TABLE account SPLIT AT VALUES (32)").await.unwrap();
                for (name, sql) in [("begin", "BEGIN"), ("pay", PAY), ("commit", "COMMIT")] {
                    self.wire.prepare(name, sql).await;
                }
            }
            Work::ManyValues => self.db.batch(LOADED_SCHEMA).await.unwrap(),
            Work::Cascade => {
                self.db.batch(FAMILY_SCHEMA).await.unwrap();
                self.wire.prepare(case.name, DELETE_PARENTS).await;
            }
            Work::InBlock(sql, _) => {
                self.db.batch(TPCC_SCHEMA).await.unwrap();
                self.wire.prepare(case.name, sql).await;
            }
            Work::InPartitions(sql, _) => {
                if !std::mem::replace(&mut self.has_partitions, true) {
                    self.wire.query(TPCC_PARTITIONS).await;
                }
                self.wire.prepare(case.name, sql).await;
            }
            _ => {}
        }
        sleep(RESOLUTION).await;
    }

    /// Runs a case once for each number, from which its keys follow.
    pub async fn run(&mut self, case: &Case, runs: Range<i64>) {
        match case.work {
            Work::EmbeddedInserts | Work::EmbeddedUpdates => {
                let transaction = self.db.begin().await.unwrap();
                for run in runs {
                    let changed = match case.work {
                        Work::EmbeddedInserts => transaction.execute(INSERT, (2 * ROWS + run, scattered(run))).await,
                        _ => transaction.execute(UPDATE, (scattered(run) + 1,)).await,
                    };
                    assert_eq!(changed.unwrap(), 1);
                }
                transaction.commit().await.unwrap();
            }
            Work::Transfer => {
                for run in runs {
                    self.wire.execute("begin", &[]).await;
                    self.wire.execute("pay", &[run]).await;
                    self.wire.execute("pay", &[32 + run]).await;
                    self.wire.execute("commit", &[]).await;
                }
                sleep(RESOLUTION).await;
            }
            Work::InBlock(_, rows) | Work::InPartitions(_, rows) => {
                self.wire.query("BEGIN").await;
                for run in runs {
                    assert_eq!(self.wire.execute(case.name, &[run, 1]).await, rows);
                }
                self.wire.query("COMMIT").await;
            }
            _ => {
                for run in runs {
                    self.run_alone(case, run).await;
                }
            }
        }
    }

    /// Runs a case that is a single statement.
    async fn run_alone(&mut self, case: &Case, run: i64) {
        match case.work {
            Work::Prepared(_, values, rows) => {
                assert_eq!(self.wire.execute(case.name, &values(run)[..self.parameters]).await, rows);
            }
            Work::Text => {
                self.text.clear();
                write!(self.text, "SELECT note FROM item WHERE id = {}", scattered(run) + 1).unwrap();
                assert_eq!(self.wire.query(&self.text).await, 1);
            }
            Work::ManyValues => {
                self.text.clear();
                self.text.push_str("INSERT INTO public.loaded VALUES");
                for id in run * MANY..(run + 1) * MANY {
                    write!(
                        self.text,
                        " ({id}, {run}, 'sixty bytes of text, as a name, an address or a note may have'),"
                    )
                    .unwrap();
                }
                self.wire.query(self.text.trim_end_matches(',')).await;
            }
            Work::Cascade => assert_eq!(self.wire.execute(case.name, &[10 * run, 10 * run + 10]).await, 0),
            Work::EmbeddedRead => {
                assert_eq!(self.db.query_one::<String>(READ, (scattered(run) + 2,)).await.unwrap().len(), 60);
            }
            Work::EmbeddedScan => {
                let rows: Vec<(i64, i64, String)> = self.db.query_all("SELECT * FROM item", ()).await.unwrap();
                assert_eq!(rows.len() as i64, ROWS);
            }
            Work::Transfer
            | Work::InBlock(..)
            | Work::InPartitions(..)
            | Work::EmbeddedInserts
            | Work::EmbeddedUpdates => {
                unreachable!("several statements")
            }
        }
    }
}
