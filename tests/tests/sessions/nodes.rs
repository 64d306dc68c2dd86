//! Rights and sequences that change on another node, and the requests that a statement sends to other nodes.

use super::{Session, scene};

#[test]
fn revoke_and_drop_role_reach_the_open_transactions_of_other_nodes() {
    scene("", async |_, mut admin, mut guest| {
        admin.run("CREATE ROLE guest").await;
        for level in ["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"] {
            for own_change in ["SELECT 1", "CREATE TABLE own ()"] {
                admin.run("GRANT ALL ON t TO guest; GRANT ALL ON SCHEMA public TO guest").await;
                guest.run(&format!("BEGIN ISOLATION LEVEL {level}; SET ROLE guest; {own_change}")).await;
                admin.run("REVOKE ALL ON t FROM guest").await;
                assert_eq!(guest.code("SELECT * FROM t").await, "42501", "{level}, {own_change}");
                guest.run("ROLLBACK").await;
            }
        }
        for (before, after, code) in [
            ("SELECT 1", "SELECT quorate.create_join_token()", "42501"),
            ("SELECT 1", "CREATE ROLE again SUPERUSER", "42501"),
            ("CREATE ROLE again SUPERUSER", "COMMIT", "40001"),
        ] {
            admin.run("CREATE ROLE boss SUPERUSER").await;
            guest.run(&format!("BEGIN; SET ROLE boss; {before}")).await;
            admin.run("DROP ROLE boss").await;
            assert_eq!(guest.code(after).await, code, "{after}");
            guest.run("ROLLBACK").await;
        }
    });
}

#[test]
fn setval_reaches_the_blocks_of_other_nodes() {
    scene("", async |_, mut one, mut other| {
        other.run("SELECT setval('t_id_seq', 500)").await;
        assert_eq!(one.number("nextval('t_id_seq')").await, 501);
    });
}

/// The totals of a statement under EXPLAIN ANALYZE, without its times.
async fn totals(session: &mut Session, sql: &str) -> String {
    let plan = session.0.query(&format!("EXPLAIN ANALYZE {sql}")).await.unwrap();
    let lines = plan.iter().map(|row| row[0].text()).skip_while(|line| !line.starts_with("Rows: "));
    assert!(plan.last().unwrap()[0].text().starts_with("Execution Time: "), "{plan:?}");
    Vec::from_iter(lines.filter(|line| !line.contains("Time: "))).join("; ")
}

#[test]
fn explain_analyze_counts_the_requests_and_the_commit_of_a_statement() {
    scene("", async |_, mut far, mut other| {
        other.run("CREATE TABLE pair (id INT PRIMARY KEY, n INT); INSERT INTO pair VALUES (1, 0), (2, 0)").await;
        far.run("SELECT * FROM pair").await;
        let read = "Rows: 1; Requests to Ranges: 1; Requests to Other Nodes: 1; Requests to the Oracle: 0";
        assert_eq!(totals(&mut far, "SELECT n FROM pair WHERE id = 1").await, read, "its S comes with its row");
        let commit = "Commit Path: one range; Ranges Written: 1; Commit Rounds: 1; Commit Messages: 2";
        assert_eq!(totals(&mut far, "UPDATE pair SET n = 1 WHERE id = 1").await, format!("{read}; {commit}"));
        let none = "Rows: 1; Requests to Ranges: 0; Requests to Other Nodes: 0; Requests to the Oracle: 1";
        assert_eq!(totals(&mut far, "SELECT 1").await, none);
        far.run("BEGIN").await;
        assert_eq!(totals(&mut far, "UPDATE pair SET n = 2 WHERE id = 1").await, read, "it has not committed");
        far.run("COMMIT").await;

        far.run("ALTER TABLE pair SPLIT AT VALUES (2)").await;
        far.run("SELECT * FROM pair").await;
        let work = "(SELECT sum(written_ranges)::int8 FROM quorate.work)";
        let before = far.number(work).await;
        let plan = far.0.query("EXPLAIN (ANALYZE, FORMAT XML) UPDATE pair SET n = 3").await.unwrap();
        let document = plan[0][0].text();
        assert!(document.contains("<Ranges-Written>2</Ranges-Written>"), "{document}");
        assert!(document.ends_with("</Execution-Time>\n  </Query>\n</explain>"), "{document}");
        assert!(far.number(work).await >= before + 2);
        assert!(far.number("(SELECT sum(remote_requests)::int8 FROM quorate.work)").await >= 6);
    });
}

#[test]
fn statements_over_many_rows_make_few_requests_to_other_nodes() {
    const STATEMENTS: [(&str, i64); 8] = [
        ("SELECT sum(n) FROM child WHERE parent = ANY (ARRAY(SELECT generate_series(1, 150)))", 4),
        ("SELECT sum(c.n) FROM parent p JOIN child c ON c.parent = p.id", 5),
        ("SELECT sum(c.n) FROM parent p, LATERAL (SELECT n FROM child WHERE parent = p.id ORDER BY id LIMIT 1) c", 8),
        ("SELECT (SELECT n FROM child WHERE parent = p.id LIMIT 1) FROM parent p", 8),
        (
            "SELECT (SELECT (SELECT n FROM parent WHERE id = c.n) FROM child c WHERE c.id = p.id LIMIT 1) FROM parent p",
            8,
        ),
        (
            "INSERT INTO child SELECT n, n - 200, 0 FROM generate_series(201, 350) n ON CONFLICT (id) DO UPDATE SET n = 1",
            4,
        ),
        ("UPDATE parent SET id = id + 1000 WHERE id > 75", 12),
        ("DELETE FROM parent", 8),
    ];
    scene("", async |_, mut session, _| {
        let tables = "CREATE TABLE parent (id INT PRIMARY KEY, n INT); \
            CREATE TABLE child (id INT PRIMARY KEY, parent INT REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, n INT); \
            CREATE INDEX ON child (parent); INSERT INTO parent SELECT n, n FROM generate_series(1, 150) n; \
            INSERT INTO child SELECT n, 1 + n % 150, n FROM generate_series(1, 300) n";
        session.run(tables).await;
        for (sql, most) in STATEMENTS {
            session.run("BEGIN").await;
            let plan = session.0.query(&format!("EXPLAIN ANALYZE {sql}")).await.unwrap();
            session.run("ROLLBACK").await;
            let lines: Vec<&str> = plan.iter().map(|row| row[0].text()).collect();
            let figures = lines.iter().filter_map(|line| line.split_once("Remote Requests: ")?.1.split(' ').next());
            let requests: i64 = figures.map(|figure| figure.parse::<i64>().unwrap()).sum();
            assert!((1..=most).contains(&requests), "{sql}: {lines:#?}");
        }
    });
}
