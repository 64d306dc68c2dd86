//! The tables of a tenant share a range, and a statement that names its tenant is not concerned with the others.

use super::{READ_COMMITTED, Session, scene};

/// The partitions of `stock` are created in another order than those of `orders`, and later indexes come last.
const TABLES: &str = "
    CREATE TABLE orders (tenant int, id int, note text, PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
    CREATE TABLE orders_1 PARTITION OF orders FOR VALUES IN (1);
    CREATE TABLE orders_2 PARTITION OF orders FOR VALUES IN (2);
    CREATE TABLE stock (tenant bigint, id int, tags int[], PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
    CREATE TABLE stock_2 PARTITION OF stock FOR VALUES IN (2);
    CREATE TABLE stock_1 PARTITION OF stock FOR VALUES IN (1);
    CREATE INDEX ON orders (note);
    CREATE INDEX ON stock USING gin (tags)";

/// The number of ranges that a transaction with a row of each table writes.
async fn ranges_written(session: &mut Session, (orders, stock): (i32, i32), id: i32) -> i64 {
    let insert =
        format!("INSERT INTO orders VALUES ({orders}, {id}, 'a'); INSERT INTO stock VALUES ({stock}, {id}, '{{1}}')");
    // Only some of the commits of a second are kept.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    session.run(&insert).await;
    session.number("SELECT ranges FROM quorate.recent_commits WHERE commit_id = quorate.last_commit_id()").await
}

#[test]
fn a_tenant_commits_in_one_range() {
    scene("", async |_, mut admin, mut client| {
        admin.run(TABLES).await;
        admin.run("ALTER TABLE orders_1 SPLIT AT VALUES (0); ALTER TABLE orders_2 SPLIT AT VALUES (0)").await;
        for (id, change) in (0..).zip(["SELECT", "TRUNCATE stock", "ALTER TABLE stock ALTER id TYPE bigint"]) {
            admin.run(change).await;
            assert_eq!(ranges_written(&mut client, (1, 1), 3 * id).await, 1, "{change}");
            assert_eq!(ranges_written(&mut client, (2, 2), 3 * id + 1).await, 1, "{change}");
            assert_eq!(ranges_written(&mut client, (1, 2), 3 * id + 2).await, 2, "{change}");
        }
        assert_eq!(client.number("quorate.node_of('stock', 2)").await, 1);
    });
}

#[test]
fn a_statement_waits_only_for_the_partition_of_its_key() {
    scene("", async |_, mut admin, mut client| {
        admin.run(TABLES).await;
        admin.run("BEGIN; LOCK TABLE orders_2").await;
        client.run("SET lock_timeout = 100").await;
        for (tenant, code) in [(1, ""), (2, "55P03")] {
            for statement in [
                format!("INSERT INTO orders VALUES ({tenant}, 1)"),
                format!("SELECT * FROM orders WHERE tenant = {tenant}"),
                format!("UPDATE orders SET note = 'b' WHERE tenant = {tenant} AND id = 1"),
            ] {
                assert_eq!(client.code(&statement).await, code, "{statement}");
            }
        }
    });
}

#[test]
fn a_write_by_key_relies_on_its_partition() {
    scene("", async |_, mut admin, mut client| {
        admin.run(TABLES).await;
        for (id, (change, code)) in (0..).zip([("TRUNCATE orders_2", ""), ("TRUNCATE orders_1", "40001")]) {
            client.run(&format!("BEGIN; INSERT INTO orders VALUES (1, {id})")).await;
            admin.run(change).await;
            assert_eq!(client.code("COMMIT").await, code, "{change}");
        }
        client.run(&format!("{READ_COMMITTED}; SELECT FROM orders WHERE tenant = 1 AND id = 0 FOR UPDATE")).await;
        assert_eq!(admin.code("BEGIN; LOCK TABLE orders_1 IN EXCLUSIVE MODE NOWAIT").await, "55P03");
    });
}
