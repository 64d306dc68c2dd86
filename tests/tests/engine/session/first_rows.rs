//! Queries that want only their first rows read little more than these, and work that has no consumer is not begun.

use super::{answer, connect, node, run_all};

const TABLES: &[&str] = &[
    "create table shop (id int primary key, name text not null)",
    "insert into shop select i, 's' || i from generate_series(0, 6) i",
    "create table sale (id int primary key, buyer int not null, shop int not null, amount int, note text)",
    "insert into sale select i, i * 7919 % 1000, i % 7, nullif(i % 97, 0), 'n' || i % 600 \
     from generate_series(1, 6000) i",
    "create index on sale (buyer)",
    "create index on sale (note desc nulls last)",
    "create index on sale (lower(note))",
    "create table old_sale (id bigint primary key, buyer int not null, amount int)",
    "insert into old_sale select -i, i * 31 % 1000, i % 89 from generate_series(1, 6000) i",
    "create index on old_sale (buyer)",
    "create view all_sales as select id, buyer, amount from sale union all select id, buyer, amount from old_sale",
    "create view guarded with (security_barrier) as select * from sale where shop <> 3",
    "create table part (id int primary key, buyer int not null, amount int) partition by hash (id)",
    "create table part_0 partition of part for values with (modulus 2, remainder 0)",
    "create table part_1 partition of part for values with (modulus 2, remainder 1)",
    "insert into part select id, buyer, amount from sale",
    "create index on part (buyer)",
    "analyze",
];

const RULES_OFF: &str =
    "set optimizer_rules_off = 'incremental_sort, merge_append, streaming_aggregate, streaming_window'";

/// An operator, and queries with one right answer whose plans must show it.
const FIRST_ROWS: &[(&str, &[&str])] = &[
    (
        "Incremental Sort",
        &[
            "select id from sale order by buyer, amount, id limit 10",
            "select id from sale order by buyer desc, amount + 1, id limit 10 offset 20",
            "select id from sale order by note desc nulls last, amount, id limit (select 10)",
            "select id from sale where shop > 1 order by buyer, amount fetch first 3 rows with ties",
            "with s as (select id, buyer b, -amount a from sale) select id from s order by b, a, id limit 10",
            "select id from sale order by lower(note), amount, id limit 10",
            "select buyer from sale order by buyer, random() limit 10",
            "select id, unnest(array[1, 2]) from sale order by buyer, amount, 1, 2 limit 10",
            "select * from (select id, buyer, (select amount from old_sale o where o.id = -s.id) from sale s) s \
             order by 2, 1 desc limit 9",
            "select id from guarded order by buyer, amount, id limit 10",
            "select s.id from sale s left join shop p on p.id = shop order by buyer, name, 1 limit 10",
            "select distinct on (buyer) buyer, id from sale order by buyer, amount desc, id limit 5",
            "select id, rank() over (order by buyer, amount) from sale order by buyer, amount, id limit 10",
        ],
    ),
    (
        "WindowAgg",
        &[
            "select *, row_number() over () from sale order by id limit 10",
            "select id, sum(amount) over (order by id), lead(id, 3) over (order by id) from sale order by id limit \
             10",
            "select id, count(*) over (partition by buyer) from sale order by buyer, id limit 10",
        ],
    ),
    (
        "GroupAggregate",
        &[
            "select buyer, count(*) from sale group by buyer order by buyer desc limit 5",
            "select buyer, shop, sum(amount) from sale group by shop, buyer order by 1, 3, 2 limit 5",
            "select buyer from sale group by buyer having count(*) > 1 order by buyer limit 5",
            "select count(*) from (select buyer, max(id) from sale group by buyer limit 5) g",
            "select distinct buyer, shop from sale order by buyer, shop limit 5",
            "select buyer, count(*) from all_sales group by buyer order by buyer limit 3",
        ],
    ),
    (
        "Merge Append",
        &[
            "select id from all_sales order by id desc limit 5 offset 2",
            "select id from all_sales order by buyer, amount nulls first, id limit 5",
            "select id from sale union all select id from shop union all select 3 order by 1 limit 9",
            "select min(buyer) from all_sales",
            "select a.id from all_sales a left join shop p on p.id = amount order by a.id, name limit 5",
            "select id from part order by id desc limit 5",
            "select id from part order by buyer, amount, id limit 5",
        ],
    ),
    ("Limit", &["select sum(id) from (select id, rank() over (order by buyer) r from sale) s where r <= 10"]),
    ("Hash Join", &["select count(*) from sale join shop on shop.id = sale.shop where shop.name = 'none'"]),
];

/// The tables have 6,000 rows, and the first pages of two scans fit into this number.
const MAX_ENTRIES_READ: usize = 300;

fn entries_read(plan: &str) -> usize {
    let count = |rest: &str| rest.split_whitespace().next().unwrap().parse::<usize>().unwrap();
    plan.split("Entries Read: ").skip(1).map(count).sum()
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_first_rows_are_found_without_reading_the_others() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    let cases = FIRST_ROWS.iter().flat_map(|(operator, queries)| queries.iter().map(move |sql| (sql, operator)));
    for (sql, operator) in cases {
        run_all(&mut session, &[RULES_OFF]).await;
        let expected = answer(&mut session, sql).await;
        assert!(!expected.contains("ERROR"), "{sql}: {expected}");
        run_all(&mut session, &["reset optimizer_rules_off"]).await;
        assert_eq!(answer(&mut session, sql).await, expected, "{sql}");
        let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
        assert!(plan.contains(operator), "{sql}: {plan}");
        assert!((1..=MAX_ENTRIES_READ).contains(&entries_read(&plan)), "{sql}: {plan}");
    }
    // A query that reads all rows anyway keeps its operators in columns.
    for sql in [
        "select id from sale order by buyer, amount",
        "select id from sale order by shop, amount limit 10",
        "select buyer, count(*) from sale group by buyer order by 2, 1 limit 5",
        "select id from all_sales order by amount limit 5",
        "select distinct buyer / 100 from sale",
    ] {
        let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
        assert!(plan.contains("Execution: columns"), "{sql}: {plan}");
        assert!(!["Incremental", "GroupAggregate", "Merge"].iter().any(|it| plan.contains(it)), "{sql}: {plan}");
    }
    // A single group is aggregated at the leaseholders.
    let one_group = "explain select buyer, count(*) from sale where buyer = 7 group by buyer limit 1";
    let plan = answer(&mut session, one_group).await;
    assert!(plan.contains("HashAggregate"), "{plan}");
    // A filter keeps a scan from skipping, so walking the index would fetch every row.
    run_all(&mut session, &["create index on sale (shop)", "analyze sale"]).await;
    for condition in ["amount > 3", "amount in (select id from shop) or note is null"] {
        let plan = answer(&mut session, &format!("explain select distinct shop from sale where {condition}")).await;
        assert!(plan.contains("Seq Scan on sale"), "{condition}: {plan}");
    }
    node.shutdown().await.unwrap();
}
