//! Work and memory that must not grow with data that a statement has no use for, or uses one part at a time.

use crate::growth::Bench;
use quorate_storage::version::NEWEST_VERSION;

/// Fails if a statement allocates half as often again once `grow` has run.
fn assert_flat(setup: &str, grow: &str, statements: &[&str]) {
    let mut bench = Bench::start(NEWEST_VERSION);
    let [small, large] = [setup, grow].map(|text| {
        bench.run(text);
        // The first run makes the plan.
        Vec::from_iter(statements.iter().map(|sql| bench.run(sql).count_total.min(bench.run(sql).count_total)))
    });
    bench.stop();
    let counts = statements.iter().zip(small.into_iter().zip(large));
    let grown = Vec::from_iter(counts.filter(|(_, (small, large))| 2 * large > 3 * small));
    assert!(grown.is_empty(), "{grown:#?}");
}

#[test]
fn a_tenant_does_not_pay_for_the_others() {
    let tenant = |n: usize| {
        let columns = format!("id int PRIMARY KEY, a int DEFAULT 0 CHECK (a >= 0), up int REFERENCES s{n}.t0");
        let tables = String::from_iter((0..4).map(|table| format!("CREATE TABLE s{n}.t{table} ({columns});")));
        format!("CREATE SCHEMA s{n}; {tables}")
    };
    let statements = [
        "ALTER TABLE s0.t1 ADD b int; ALTER TABLE s0.t1 RENAME b TO c; ALTER TABLE s0.t1 DROP c",
        "SELECT * FROM information_schema.columns WHERE table_schema = 's0'",
        "SELECT * FROM information_schema.constraint_column_usage WHERE table_schema = 's0'",
        "SELECT * FROM pg_indexes WHERE schemaname = 's0'",
        "SELECT conname FROM pg_constraint WHERE confrelid = 's0.t0'::regclass",
        "SELECT relname FROM pg_class LEFT JOIN pg_namespace n ON n.oid = relnamespace
         WHERE relkind IN ('r', 'p') AND nspname = 's0'",
        "SELECT attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace
         WHERE nspname = 's0'",
    ];
    assert_flat(&tenant(0), &String::from_iter((1..40).map(tenant)), &statements);
}

#[test]
fn a_statement_by_key_does_not_pay_for_other_partitions() {
    let tables = |count: usize| {
        format!(
            "DROP TABLE IF EXISTS t; CREATE TABLE t (w int, id int, n int, PRIMARY KEY (w, id)) PARTITION BY HASH (w) PARTITIONS {count};
             INSERT INTO t VALUES (1, 1, 0)"
        )
    };
    let statements = [
        "SELECT n FROM t WHERE w = 1 AND id = 1",
        "SELECT n FROM t WHERE w = 1 AND id = 1 FOR UPDATE",
        "SELECT b.n FROM t a JOIN t b ON b.w = a.n + 1 AND b.id = 1 WHERE a.w = 1 AND a.id = 1",
        "UPDATE t SET n = 0 WHERE w = 1 AND id = 1",
        "INSERT INTO t VALUES (1, 1, 0) ON CONFLICT (w, id) DO UPDATE SET n = 0",
    ];
    assert_flat(&tables(2), &tables(60), &statements);
}

#[test]
fn a_path_does_not_parse_the_rest_of_its_document() {
    let setup = r#"CREATE TABLE t (id int PRIMARY KEY, j jsonb);
        INSERT INTO t SELECT generate_series(1, 10), '{"ship": {"zone": 3}}'"#;
    let grow = r#"UPDATE t SET j = j || jsonb_build_object('all', array_fill('{"n": [1]}'::jsonb, '{200}'))"#;
    let statements = [
        "SELECT sum((j -> 'ship' ->> 'zone')::int) FROM t",
        "SELECT j #> '{ship}', j #>> '{ship,zone}', j['ship']['zone'] FROM t ORDER BY -id LIMIT 9",
        r#"SELECT id FROM t WHERE j @> '{"ship": {"zone": 3}}' AND j ? 'ship' AND j ?| '{a,ship}'"#,
        "SELECT jsonb_path_query_first(j, '$.ship') FROM t WHERE j @? '$.ship ? (@.zone > 1)'",
        "SELECT a.j -> 'ship', b.j ->> 'ship' FROM t a JOIN t b ON b.id = a.id + 1",
        "SELECT jsonb_agg(j) FROM t WHERE j @@ '$.ship.zone == 4'",
    ];
    assert_flat(setup, grow, &statements);
}

#[test]
fn a_search_that_its_terms_decide_reads_no_rows() {
    let setup = "CREATE TABLE t (id int PRIMARY KEY, tags text[]); CREATE INDEX ON t USING gin (tags);
        INSERT INTO t SELECT generate_series(1, 20), '{a}'";
    let grow = "UPDATE t SET tags = tags || array_fill(md5(''), '{100}')";
    assert_flat(setup, grow, &["SELECT count(*) FROM t WHERE tags @> '{a}'", "SELECT id FROM t WHERE tags && '{a,b}'"]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_long_text_holds_few_of_its_statements() {
    let mut bench = Bench::start(NEWEST_VERSION);
    let [short, long] = [250, 1_500].map(|count| bench.run(&"SELECT 1 AS number;".repeat(count)).bytes_max);
    bench.stop();
    assert!(long < 2 * short, "{long} bytes against {short}");
}

#[test]
fn wide_rows_are_held_a_part_at_a_time() {
    assert_held_in_parts("8MB");
}

#[test]
fn large_values_are_held_a_part_at_a_time() {
    assert_held_in_parts("8kB");
}

fn assert_held_in_parts(inline_row_size: &str) {
    const ROWS: u64 = 64;
    const WIDTH: u64 = 1 << 20;
    let mut bench = Bench::start(NEWEST_VERSION);
    bench.run(
        "CREATE TABLE owner (id int PRIMARY KEY); INSERT INTO owner VALUES (1);
         CREATE TABLE t (id int PRIMARY KEY, owner int REFERENCES owner ON DELETE CASCADE, tags int[], body text);
         CREATE INDEX ON t (owner); CREATE INDEX ON t USING gin (tags); SET enable_hashjoin = off",
    );
    bench.run(&format!("SELECT quorate.set_cluster_setting('inline_row_size', '{inline_row_size}')"));
    for id in 1..=ROWS {
        bench.run(&format!("INSERT INTO t VALUES ({id}, 1, '{{1}}', repeat(repeat('x', 1024), {}))", WIDTH >> 10));
    }
    let sources = [
        "t ORDER BY id DESC",
        "t WHERE owner = 1",
        "t WHERE owner = 1 AND body <> '' FOR UPDATE",
        "t WHERE id = ANY (ARRAY(SELECT generate_series(0, 99)))",
        "t WHERE tags @> '{1}'",
        "t WHERE tags @> '{1}' ORDER BY id DESC",
        "generate_series(0, 99) n JOIN t ON id = n",
        "(VALUES (0), (1), (2)) v (n) JOIN t ON owner = n FOR SHARE OF t",
        "generate_series(1, 99) n, LATERAL (SELECT * FROM t WHERE id >= n ORDER BY id LIMIT 1) l",
        "(SELECT n AS id, (SELECT body FROM t WHERE id >= n ORDER BY id LIMIT 1) FROM generate_series(1, 99) n) s",
    ];
    // The client fails on a result without rows.
    let sum = WIDTH * ROWS * (ROWS + 1) / 2;
    let query =
        |from| format!("SELECT FROM (SELECT id * octet_length(body) n FROM {from} OFFSET 0) r HAVING sum(n) = {sum}");
    let others = [
        "SELECT body FROM t",
        "INSERT INTO t SELECT generate_series(0, 99) ON CONFLICT DO NOTHING",
        "DELETE FROM owner; SELECT FROM t HAVING count(*) = 0",
    ];
    let statements = sources.map(query).into_iter().chain(others.map(|sql| format!("BEGIN; {sql}; ROLLBACK")));
    let peaks = statements.map(|sql| (bench.run(&sql).bytes_max, sql));
    let greedy = Vec::from_iter(peaks.filter(|(peak, _)| *peak > ROWS * WIDTH / 2));
    bench.stop();
    assert!(greedy.is_empty(), "{greedy:#?}");
}
