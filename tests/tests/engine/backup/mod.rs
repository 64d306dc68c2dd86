//! BACKUP, RESTORE and CHECK. The simulator's workload `backup` has them under faults.

mod directory;

use crate::session::{answer, connect, node, run_all};
use quorate::node::Node;
use quorate::session::Session;
use quorate_planner::catalog::{CatalogView, SharedDescriptor};
use quorate_storage::Span;
use quorate_txn::{Scan, TxnOptions};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const OBJECTS: &str = include_str!("objects.sql");

/// Uses each object of `objects.sql`, and changes none.
const USE: &str = "BEGIN; INSERT INTO shop.orders (customer, total) VALUES (2, 1);
    SELECT (SELECT count(*) FROM shop.log_new) AS logged, (SELECT count(DISTINCT ticket) FROM shop.orders) AS tickets,
      (SELECT sum(total) FROM shop.sales) AS sales, (SELECT sum(total) FROM shop.best) AS best, shop.twice(mood), home, level,
      obj_description('shop.orders'::regclass), has_table_privilege('ann', 'shop.orders', 'SELECT') AS reads,
      (SELECT roles FROM pg_policies) AS policy
    FROM shop.customers WHERE email = 'ann@EXAMPLE.com' AND tags @> '{\"vip\": true}' AND words @@ to_tsquery('english', 'run');
    ROLLBACK";
const USED: &str = "3 | 4 | 30.50 | 29.50 | finefine | (\"High Street\",sad) | sad | All orders | t | {staff}\n";

/// A node in memory with a session.
struct Site {
    session: Session,
    node: Node,
}

impl Site {
    async fn with(sql: &str) -> Site {
        let node = node().await;
        let mut site = Site { session: connect(node.gateway(), "postgres").await.unwrap(), node };
        site.run(sql).await;
        site
    }

    async fn run(&mut self, sql: &str) {
        run_all(&mut self.session, &[sql]).await;
    }

    async fn ask(&mut self, sql: &str) -> String {
        answer(&mut self.session, sql).await
    }

    async fn value(&mut self, sql: &str) -> String {
        let answer = self.ask(sql).await;
        assert!(!answer.starts_with("ERROR"), "{sql}: {answer}");
        answer.lines().nth(1).unwrap().to_owned()
    }

    async fn catalog(&self) -> Arc<CatalogView> {
        let gateway = self.node.gateway();
        gateway.catalog.catalog_for(&gateway.client.begin(TxnOptions::default()).await.unwrap()).await.unwrap()
    }

    async fn assert_usable(&self, database: &str) {
        let mut session = connect(self.node.gateway(), database).await.unwrap();
        let used = answer(&mut session, USE).await;
        assert!(used.contains(USED), "{used}");
        let checked = answer(&mut session, "CHECK CLUSTER").await;
        assert!(checked.contains("| ok |") && !checked.contains("failed"), "{checked}");
        session.end().await;
    }
}

/// The tag and name of each object below `parent`, at any depth.
fn objects_in(catalog: &CatalogView, parent: u32) -> Vec<(u8, String)> {
    let mut objects = Vec::new();
    for object in catalog.descriptors().filter(|it| it.name().parent == parent) {
        objects.push((object.tag(), object.name().display_name().to_owned()));
        objects.extend(objects_in(catalog, object.id()));
    }
    objects.sort_unstable();
    objects
}

fn files(store: &Path, folder: &str) -> Vec<PathBuf> {
    let entries = |path: &Path| Vec::from_iter(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
    let mut files = entries(&entries(store).into_iter().find(|path| path.is_dir()).unwrap().join(folder));
    files.sort_unstable();
    files
}

#[tokio::test]
async fn restored_tables_lie_with_their_groups() {
    let hashed = |name: &str| format!("CREATE TABLE {name} (id int PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2;");
    let tenant = "SET group_by_schema = on; CREATE SCHEMA ann; CREATE TABLE ann.a (); CREATE TABLE ann.b ();";
    let (folder, mut old) = (tempfile::tempdir().unwrap(), Site::with(&(hashed("a") + &hashed("b") + tenant)).await);
    let store = folder.path().display();
    old.run("INSERT INTO a SELECT generate_series(1, 9)").await;
    old.run(&format!("BACKUP INTO '{store}'")).await;

    let mut new = Site::with(&hashed("c")).await;
    new.run(&format!("RESTORE TABLE a FROM '{store}'")).await;
    new.run(&format!("RESTORE DATABASE postgres FROM '{store}' AS copy")).await;
    let mut copy = connect(new.node.gateway(), "copy").await.unwrap();
    run_all(&mut copy, &[&hashed("d"), "SET group_by_schema = on; CREATE TABLE ann.c ()"]).await;
    copy.end().await;
    assert_eq!(new.value("SELECT sum(id) FROM a").await, "45");

    let (catalog, mut groups) = (new.catalog().await, std::collections::BTreeMap::<u32, BTreeSet<String>>::new());
    for table in catalog.tables().filter(|table| table.group.is_some()) {
        groups.entry(table.storage_id()).or_default().insert(table.name.clone());
    }
    let groups = BTreeSet::from_iter(groups.into_values().map(|names| Vec::from_iter(names).join(" ")));
    assert_eq!(Vec::from_iter(groups), ["a b c", "a_p0 b_p0 d_p0", "a_p0 c_p0", "a_p1 b_p1 d_p1", "a_p1 c_p1"]);
}

#[tokio::test]
async fn every_kind_of_object_comes_back() {
    let (folder, mut old) = (tempfile::tempdir().unwrap(), Site::with(OBJECTS).await);
    let locale = "provider = icu, locale = 'und-u-ks-level2', deterministic = false";
    old.run(&format!(
        "CREATE COLLATION shop.any_case ({locale}); CREATE EXTENSION hstore;
         CREATE TABLE shop.brands (name text COLLATE shop.any_case PRIMARY KEY, facts hstore);
         INSERT INTO shop.brands VALUES ('Acme', 'since=>1920');
         CREATE VIEW shop.fans AS SELECT name COLLATE shop.any_case FROM shop.customers"
    ))
    .await;
    old.run(
        "CREATE FUNCTION shop.widen(int4range, int) RETURNS int4range LANGUAGE sql RETURN range_merge($1, int4range($2, $2 + 1));
         CREATE AGGREGATE shop.span(int) (SFUNC = shop.widen, STYPE = int4range, INITCOND = 'empty');
         CREATE MATERIALIZED VIEW shop.spans AS SELECT shop.span(n) FROM generate_series(2, 4) AS n;
         CREATE PUBLICATION sold FOR TABLES IN SCHEMA shop, TABLE shop.customers WHERE (name > 'B');
         ALTER TABLE shop.orders REPLICA IDENTITY USING INDEX orders_pkey",
    )
    .await;
    old.run(
        "CREATE EXTENSION vector; CREATE TABLE shop.colors (rgb vector(3)); CREATE INDEX ON shop.colors USING ivfflat (rgb);
         INSERT INTO shop.colors VALUES ('[1,0,0]'), ('[0,0,1]'), (NULL)",
    )
    .await;
    old.run("CREATE INDEX ON shop.customers (name COLLATE \"en-x-icu\")").await;
    let (store, before) = (folder.path().display(), old.catalog().await);
    let kinds: BTreeSet<u8> = before.descriptors().map(SharedDescriptor::tag).collect();
    assert_eq!(kinds, SharedDescriptor::TAGS.iter().copied().collect(), "objects.sql needs an object of the new kind");
    old.run(&format!("BACKUP INTO '{store}'")).await;

    let mut new = Site::with(&format!("RESTORE CLUSTER FROM '{store}'")).await;
    let all = |catalog: &CatalogView| Vec::from_iter(catalog.descriptors().map(SharedDescriptor::to_descriptor));
    assert_eq!(all(&*new.catalog().await), all(&before));
    new.assert_usable("postgres").await;

    // The copy has new ids. After the original is dropped, a reference that was not renumbered would dangle.
    new.run(&format!("RESTORE DATABASE postgres FROM '{store}' AS copy")).await;
    new.run("DROP SCHEMA shop CASCADE; DROP EXTENSION citext, hstore, pg_trgm, vector").await;
    let after = new.catalog().await;
    let contents = |catalog: &CatalogView, name| objects_in(catalog, catalog.database_named(name).unwrap().id.0);
    assert_eq!(contents(&after, "copy"), contents(&before, "postgres"));
    new.assert_usable("copy").await;
    let mut copy = connect(new.node.gateway(), "copy").await.unwrap();
    let spans = answer(&mut copy, "SELECT *, (SELECT shop.span(7)) AS again FROM shop.spans").await;
    assert!(spans.contains("[2,5) | [7,8)"), "{spans}");
    let checked = answer(&mut copy, "CHECK TABLE shop.colors").await;
    assert!(checked.contains("| ok |") && !checked.contains("failed"), "{checked}");
    let published =
        "SELECT pg_get_expr(prqual, prrelid), pnnspid::regnamespace, pg_get_replica_identity_index('shop.orders')
        FROM pg_publication_rel, pg_publication_namespace";
    let published = answer(&mut copy, published).await;
    assert!(published.contains("(name > 'B'::text) | shop | shop.orders_pkey"), "{published}");
    copy.end().await;

    new.run("DROP PUBLICATION sold").await;
    let alone = new.ask(&format!("RESTORE TABLE postgres.shop.customers FROM '{store}'")).await;
    for needed in ["schema \"shop\"", "type \"mood\"", "function \"twice\"", "extension \"citext\""] {
        assert!(alone.contains(&format!("{needed} was missing")), "{alone}");
    }
    assert_eq!(new.value("SELECT count(*) FROM pg_publication").await, "0");
}

#[tokio::test]
async fn a_backup_of_format_1_is_restored() {
    let store = Path::new(env!("CARGO_MANIFEST_DIR")).join("released/backup1");
    let site = Site::with(&format!("RESTORE CLUSTER FROM '{}' KEY PASSWORD 'released'", store.display())).await;
    site.assert_usable("postgres").await;
}

#[tokio::test]
async fn a_table_is_restored_as_of_each_commit_from_a_store_and_from_history() {
    let (folder, mut site) =
        (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t (a int PRIMARY KEY, b int)").await);
    site.run(&format!("CREATE BACKUP STORE s URL '{}'", folder.path().display())).await;
    site.run("BACKUP INTO s").await;
    let rows = |table: &str| format!("SELECT array_agg(x::text ORDER BY a) FROM {table} x");
    let mut states = Vec::new();
    for change in [
        "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)",
        "UPDATE t SET b = -b WHERE a > 1; CREATE UNIQUE INDEX ON t (b)",
        "DELETE FROM t WHERE a = 2",
        "ALTER TABLE t ALTER b TYPE text",
        "TRUNCATE t; INSERT INTO t VALUES (4, 'four')",
    ] {
        site.run(change).await;
        states.push((site.value("SELECT quorate.last_commit_id()").await, site.value(&rows("t")).await));
    }
    site.run("DROP TABLE t").await;
    assert!(site.value("BACKUP INTO s").await.starts_with("incremental"));
    for (id, state) in &states {
        for source in ["FROM s", ""] {
            site.run(&format!("RESTORE TABLE t {source} AS OF SYSTEM TIME {id} AS old")).await;
            assert_eq!(site.value(&rows("old")).await, *state, "{source} as of {id}");
            assert!(site.value("CHECK TABLE old").await.contains("| ok |"));
            site.run("DROP TABLE old").await;
        }
    }
}

#[tokio::test]
async fn damage_is_named_and_nothing_is_half_restored() {
    let (folder, mut old) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t AS SELECT 1 AS a").await);
    let store = folder.path().display();
    for sql in [&format!("BACKUP INTO '{store}'"), "INSERT INTO t VALUES (2)", &format!("BACKUP INTO '{store}'")] {
        old.run(sql).await;
    }
    let (mut new, restore) = (Site::with("").await, format!("RESTORE CLUSTER FROM '{store}'"));
    for path in [&files(folder.path(), "pieces")[1], &files(folder.path(), "manifests")[0]] {
        let whole = std::fs::read(path).unwrap();
        let mut flipped = whole.clone();
        flipped[20] ^= 1;
        for (bytes, reason) in
            [(Some(&flipped[..]), "is damaged"), (Some(&whole[..30]), "is cut off"), (None, "is missing")]
        {
            bytes.map_or_else(|| std::fs::remove_file(path), |bytes| std::fs::write(path, bytes)).unwrap();
            let refused = new.ask(&restore).await;
            assert!(refused.starts_with("ERROR XX001") && refused.contains(reason), "{refused}");
            assert!(new.ask(&format!("VERIFY BACKUPS IN '{store}'")).await.contains(reason));
            assert!(new.ask("TABLE t").await.starts_with("ERROR 42P01"));
        }
        std::fs::write(path, whole).unwrap();
    }
    assert!(new.ask(&format!("{restore} KEY PASSWORD 'any'")).await.contains("are not encrypted"));
    new.run(&restore).await;
    assert_eq!(new.value("SELECT sum(a) FROM t").await, "3");
    assert!(new.ask(&restore).await.contains("only into an empty one"));
}

#[tokio::test]
async fn no_layer_builds_on_a_lost_piece() {
    let (folder, mut site) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t AS SELECT 1 AS a").await);
    let store = folder.path().display();
    site.run(&format!("BACKUP INTO '{store}'")).await;
    std::fs::remove_file(&files(folder.path(), "pieces")[0]).unwrap();
    let taken = site.ask(&format!("BACKUP INTO '{store}'")).await;
    assert!(taken.contains("is missing; a full backup is taken") && taken.contains("full | "), "{taken}");
    site.run("UPDATE t SET a = 2").await;
    assert!(site.value(&format!("BACKUP INTO '{store}'")).await.starts_with("incremental"));
    let restored = site.value(&format!("RESTORE TABLE t FROM '{store}' AS u")).await;
    assert!(restored.ends_with("| 1 | 1"), "one table, and one row in two versions: {restored}");
}

#[tokio::test]
async fn two_first_backups_agree_on_one_store() {
    let (folder, mut one) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t AS SELECT 1 AS a").await);
    let (store, mut other) = (format!("'{}' KEY PASSWORD 'words'", folder.path().display()), Site::with("").await);
    let backup = format!("BACKUP INTO {store}");
    tokio::join!(one.run(&backup), other.run(&backup));
    assert!(one.value(&format!("VERIFY BACKUPS IN {store}")).await.starts_with("2 | 1 | 1"));
}

#[tokio::test]
async fn only_a_successor_takes_the_place_of_a_cluster_in_its_store() {
    let (folder, mut first) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t AS SELECT 1 AS a").await);
    let store = folder.path().display();
    let (backup, restore) = (format!("BACKUP INTO '{store}'"), format!("RESTORE CLUSTER FROM '{store}'"));
    first.run(&backup).await;
    let mut successor = Site::with(&restore).await;
    successor.run("INSERT INTO t VALUES (2)").await;
    successor.run(&backup).await;
    assert_eq!(Site::with(&restore).await.value("SELECT sum(a) FROM t").await, "3");

    let mut replacement = Site::with("CREATE TABLE t (a int)").await;
    replacement.node.gateway().client.oracle().advance_to(quorate_txn::TxnId(1 << 40)).await.unwrap();
    assert!(replacement.ask(&backup).await.contains("has backups of another cluster"));
    assert!(Site::with("").await.ask(&restore).await.contains("does not go on from"));
}

#[tokio::test]
async fn a_sequence_that_was_dropped_within_the_layer_goes_on_above_its_rows() {
    let (folder, mut site) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t (id serial, a int)").await);
    let store = folder.path().display();
    site.run(&format!("BACKUP INTO '{store}'")).await;
    site.run("INSERT INTO t (a) VALUES (1), (2)").await;
    let id = site.value("SELECT quorate.last_commit_id()").await;
    site.run("DROP TABLE t").await;
    site.run(&format!("BACKUP INTO '{store}'")).await;
    site.run(&format!("RESTORE TABLE t FROM '{store}' AS OF SYSTEM TIME {id}")).await;
    assert_eq!(site.value("SELECT nextval('t_id_seq') > 2").await, "t");
}

#[tokio::test]
async fn a_continuous_backup_is_a_job_of_superusers_until_it_is_cancelled() {
    let (folder, mut site) =
        (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t (a int); CREATE ROLE ann").await);
    site.run(&format!("CREATE BACKUP STORE s URL '{}'", folder.path().display())).await;
    site.run("BACKUP INTO s EVERY '100ms'").await;
    site.run("INSERT INTO t VALUES (1)").await;
    let id = site.value("SELECT quorate.last_commit_id()").await;
    while site.value(&format!("SELECT restorable_id >= {id} FROM quorate.backups")).await != "t" {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    let cancel = format!("CANCEL JOB {}", site.value("SELECT max(job_id) FROM quorate.jobs").await);
    site.run("SET ROLE ann").await;
    for sql in [
        &cancel,
        "BACKUP INTO s",
        "RESTORE TABLE t FROM s AS u",
        "DROP BACKUP STORE s",
        "CHECK TABLE t",
        "CHECK CLUSTER",
    ] {
        assert!(site.ask(sql).await.starts_with("ERROR 42501"), "{sql}");
    }
    site.run("RESET ROLE").await;
    site.run(&cancel).await;
    assert_eq!(site.value("SELECT count(*) FROM quorate.holds").await, "0");
    assert!(site.value("RESTORE TABLE t FROM s AS u").await.ends_with("| 1 | 1"));
}

#[tokio::test]
async fn a_backup_ends_before_a_forgotten_prepared_transaction_or_names_it() {
    let (folder, mut site) = (tempfile::tempdir().unwrap(), Site::with("CREATE TABLE t (a int PRIMARY KEY)").await);
    let (store, client) = (folder.path().display(), site.node.gateway().client.clone());
    site.run("INSERT INTO t VALUES (1)").await;
    site.run("BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'forgotten'").await;
    site.run("INSERT INTO t VALUES (3)").await;
    site.node.retain(Some(std::time::Duration::from_millis(200)));
    while client.limiting_holds().await.unwrap().is_empty() {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    while client.advance_horizon().await.is_err() {}
    let first = site.ask(&format!("BACKUP INTO '{store}/first'")).await;
    assert!(first.contains("before the prepared transaction 'forgotten'") && !first.contains("ERROR"), "{first}");

    // Simulates an almost full disk.
    let later = client.oracle().read_id().await.unwrap().read_id;
    while client.advance_horizon_past_holds().await.is_err()
        || !client.advance_horizon().await.is_ok_and(|id| id >= later)
    {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    let refused = site.ask(&format!("BACKUP INTO '{store}/second'")).await;
    assert!(refused.starts_with("ERROR 72000") && refused.contains("transaction 'forgotten'"), "{refused}");
    site.node.retain(Some(std::time::Duration::from_hours(1)));
    site.run("COMMIT PREPARED 'forgotten'").await;
    site.run(&format!("BACKUP INTO '{store}/second'")).await;
    for (name, rows) in [("first", "{1}"), ("second", "{1,2,3}")] {
        site.run(&format!("RESTORE TABLE t FROM '{store}/{name}' AS {name}_t")).await;
        assert_eq!(site.value(&format!("SELECT array_agg(a ORDER BY a) FROM {name}_t")).await, rows);
    }
}

#[tokio::test]
async fn check_names_the_rows_that_disagree_with_an_index_or_a_constraint() {
    let mut site = Site::with(
        "CREATE TABLE p (a int PRIMARY KEY); CREATE TABLE t (a int PRIMARY KEY, b int REFERENCES p); CREATE INDEX i ON t (b);
         INSERT INTO p VALUES (10), (20), (30); INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)",
    )
    .await;
    let (catalog, client) = (site.catalog().await, site.node.gateway().client.clone());
    let table = |name: &str| catalog.tables().find(|table| table.name == name).unwrap().clone();
    let (p, t) = (table("p"), table("t"));
    let mut txn = client.begin(TxnOptions::default()).await.unwrap();
    for (table, index, place) in [(&t, &t.indexes[0], 0), (&t, &t.primary, 1), (&p, &p.primary, 2)] {
        let page = txn.scan(Scan::all(Span::prefix(&table.key_prefix(index.id)))).await.unwrap();
        txn.delete(page.pairs[place].0.to_vec());
    }
    txn.commit().await.unwrap();
    let found = site.ask("CHECK TABLE t").await;
    let failed: Vec<&str> = found.lines().filter(|line| line.contains("| failed |")).collect();
    let expected =
        [("t_b_fkey", "has no parent in table p"), ("index i", "has no entry"), ("index i", "leads to no row")];
    assert_eq!(failed.len(), expected.len(), "{found}");
    for (line, (subject, failure)) in failed.iter().zip(expected) {
        assert!(line.contains(subject) && line.ends_with(failure), "{found}");
    }
}

#[tokio::test]
async fn check_names_the_rows_outside_of_their_domain_or_partition() {
    let mut site = Site::with(
        "CREATE DOMAIN small AS int CHECK (VALUE < 5); CREATE TABLE t (a int PRIMARY KEY, b small) PARTITION BY LIST (a);
         CREATE TABLE one PARTITION OF t FOR VALUES IN (1); INSERT INTO t VALUES (1, 1);
         CREATE TABLE free (a int PRIMARY KEY, b int); INSERT INTO free VALUES (2, 9)",
    )
    .await;
    site.run("ALTER DOMAIN small ADD CHECK (VALUE > 1) NOT VALID").await;
    assert!(!site.ask("CHECK TABLE t").await.contains("failed"));
    let (catalog, client) = (site.catalog().await, site.node.gateway().client.clone());
    let [free, one] = ["free", "one"].map(|name| {
        let table = catalog.tables().find(|table| table.name == name).unwrap();
        table.key_prefix(table.primary.id)
    });
    let mut txn = client.begin(TxnOptions::default()).await.unwrap();
    let (key, row) = txn.scan(Scan::all(Span::prefix(&free))).await.unwrap().pairs[0].clone();
    txn.put([&one[..], &key[free.len()..]].concat(), row.to_vec());
    txn.commit().await.unwrap();
    let found = site.ask("CHECK TABLE t").await;
    assert!(found.contains("column b | failed") && found.contains("partition bound | failed"), "{found}");
}
