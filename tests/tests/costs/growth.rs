//! Work that must grow no faster than its input. Each workload runs at a size and at ten times that size.
//!
//! ```text
//!   allocations     see a tree that is bound again, or rows that are decoded again
//!   bytes           see a copy of everything so far, which is one allocation
//!   steps           see loops that allocate nothing, as far as they look for a cancel
//!   instructions    see the rest; callgrind is slow, so it counts one workload
//! ```
//! The controls are the same workloads in forms that are quadratic by their nature. They show that the measures see such growth
//! at these sizes.

use crate::cluster::Cluster;
use crate::wire::Wire;
use quorate_storage::Feature;
use quorate_storage::version::NEWEST_VERSION;
use std::fmt::Write as _;
use tokio::runtime::{Builder, Runtime};

/// The most that a measure may grow by for ten times the input; trees and sorting take a logarithm more than ten.
const MAX_GROWTH: f64 = 16.0;
/// Steps are counted in batches, so fewer than these tell nothing.
const FEW_STEPS: u64 = 4_096;

/// Texts that are sent one by one, with `{n}` for the size. One that has `{i}` is sent for each number below the size. A part
/// between `<<` and `>>` is repeated for each number, within its text; `{j}` is the next number.
#[derive(Clone, Copy)]
struct Workload {
    name: &'static str,
    size: usize,
    setup: &'static [&'static str],
    work: &'static [&'static str],
}

const fn workload(
    name: &'static str,
    size: usize,
    setup: &'static [&'static str],
    work: &'static [&'static str],
) -> Workload {
    Workload { name, size, setup, work }
}

/// A loop of `{n}` rounds over the variables `a`, `t`, `v`, `m` and `r`, which are empty at first.
macro_rules! in_loop {
    ($name:literal, $($body:literal),+) => {
        workload($name, 200, ROUTINES, &[concat!(
            "DO $$ DECLARE a int[]; t text[]; v varchar(9)[]; m int[]; r pair; x int; BEGIN ",
            $("FOR k IN 1..{n} LOOP ", $body, "; END LOOP; ",)+
            "END $$"
        )])
    };
}

const ROUTINES: &[&str] = &["
    CREATE TYPE pair AS (n int, list text[]);
    CREATE FUNCTION same(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n; END';
    CREATE FUNCTION nth(list text[], n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN list[n]; END'"];

const ARRAYS: &[Workload] = &[
    in_loop!("append", "a := array_append(a, k); t := t || k::text; a := coalesce(a, '{}') || k::bigint"),
    in_loop!("append with a cast", "v := v || k::text"),
    in_loop!("append a call", "a := a || same(k)"),
    in_loop!("concatenate", "a := array_cat(a, ARRAY[k]); t := t || '{a,b}'; m := m || ARRAY[[k, k]]"),
    in_loop!("assign", "a[k] := k; t[k:k] := '{a}'", "a[k] := a[k] + 1"),
    in_loop!("fields", "r.list := r.list || k::text; r.n := k", "r.list[k] := r.list[k] || array_length(r.list, 1)"),
    in_loop!("read", "t[k] := k", "x := t[k]::int + array_length(t, 1) + cardinality(t) + array_upper(t, 1)"),
    in_loop!("pass", "t[k] := k", "x := nth(t, k)"),
    workload(
        "read a document",
        200,
        &[],
        &["
        DO $$ DECLARE j jsonb := jsonb_build_object('list', array_fill(1, ARRAY[{n}])); x int;
        BEGIN FOR k IN 1..{n} LOOP x := j -> 'list' ->> k; END LOOP; END $$"],
    ),
];

const NUMBERED: &str = "CREATE TABLE t (id int PRIMARY KEY, n int, other int); CREATE INDEX ON t (n)";
const STORED: &str = "INSERT INTO t SELECT k, k FROM generate_series(1, {n}) k";

/// A row trigger that reads the rows of its own statement.
macro_rules! in_trigger {
    ($name:literal, $query:literal) => {
        workload(
            $name,
            50,
            &[
                NUMBERED,
                concat!(
                    "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.other := (",
                    $query,
                    "); RETURN NEW; END';
             CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()"
                ),
            ],
            &[STORED],
        )
    };
}

const OWN_WRITES: &[Workload] = &[
    in_trigger!("max in a trigger", "SELECT max(id) FROM t"),
    in_trigger!("min in a trigger", "SELECT min(id) FROM t"),
    in_trigger!("limit through an index", "SELECT other FROM t ORDER BY n DESC LIMIT 1"),
    in_trigger!("exists in a trigger", "SELECT 1 WHERE EXISTS (SELECT FROM t WHERE id > 0)"),
    workload(
        "cascades and checks between triggers, without an index",
        50,
        &["
        CREATE TABLE p (id int PRIMARY KEY);
        CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE);
        CREATE TABLE other (p int REFERENCES p);
        CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END';
        CREATE TRIGGER f AFTER DELETE ON p FOR EACH ROW EXECUTE FUNCTION f();
        CREATE TRIGGER f BEFORE DELETE ON c FOR EACH ROW EXECUTE FUNCTION f();
        INSERT INTO p SELECT generate_series(0, {n});
        INSERT INTO c SELECT id, id FROM p;
        INSERT INTO other SELECT 0 FROM p"],
        &["DELETE FROM p WHERE id > 0"],
    ),
    workload(
        "limit over a load",
        300,
        &[NUMBERED],
        &[
            "BEGIN",
            "INSERT INTO t SELECT k, k FROM generate_series(1, 10 * {n}) k",
            "DO $$ BEGIN FOR k IN 1..{n} / 10 LOOP PERFORM max(id), min(n) FROM t; END LOOP; END $$",
            "COMMIT",
        ],
    ),
    workload(
        "limit after deletes",
        50,
        &[NUMBERED, STORED],
        &[
            "DO $$ BEGIN FOR k IN REVERSE {n}..2 LOOP DELETE FROM t WHERE id = k; PERFORM min(id) FROM t; END LOOP; END $$",
        ],
    ),
];

/// One look-up for each row of a table, through a function that returns all its rows.
macro_rules! through_function {
    ($name:literal, $options:literal) => {
        workload(
            $name,
            30,
            &[
                NUMBERED,
                STORED,
                concat!(
                    "CREATE FUNCTION every_row(least int) RETURNS SETOF t LANGUAGE sql ",
                    $options,
                    " AS 'SELECT * FROM t WHERE id > least'"
                ),
            ],
            &["SELECT * FROM every_row(0) WHERE id = {j} AND {i} >= 0"],
        )
    };
}

const ONE_TEXT: Workload = workload(
    "statements in one text",
    40,
    &[NUMBERED],
    &[
        "<<INSERT INTO t VALUES ({i}, 1); /* Positions in a text are found without reading it from its start again, which would \
     take longer for each statement, and most for one that follows as many long comments as this one does. */\n>>",
    ],
);

const QUERIES: &[Workload] = &[
    through_function!("look-up through a function", "STABLE"),
    workload(
        "lateral values",
        100,
        &["CREATE TABLE side AS SELECT generate_series(1, {n}) n; ANALYZE side"],
        &["SELECT count(*) FROM side x, side y JOIN LATERAL (VALUES (x.n)) v (n) ON y.n = v.n"],
    ),
    workload(
        "query of views on views",
        10,
        &["CREATE TABLE v0 (n int)", "CREATE VIEW v{j} AS SELECT n + 1 AS n FROM v{i}"],
        &["SELECT count(*) FROM v{n} WHERE n = 1"],
    ),
    workload("views on views", 10, &["CREATE TABLE v0 (n int)"], &["CREATE VIEW v{j} AS SELECT n + 1 AS n FROM v{i}"]),
    workload(
        "WITH queries",
        20,
        &[],
        &["WITH c0 (n) AS (SELECT 1)<<, c{j} (n) AS (SELECT n + 1 FROM c{i})>> TABLE c{n}"],
    ),
    workload(
        "savepoints",
        30,
        &[NUMBERED],
        &["BEGIN", "SAVEPOINT s{i}; SET LOCAL my.number = {i}; INSERT INTO t VALUES ({i})", "ROLLBACK TO s1; COMMIT"],
    ),
];

const BY_RANGE: &str = "CREATE TABLE p (id int, n int) PARTITION BY RANGE (id)";
const RANGES: &str = "CREATE TABLE p{i} PARTITION OF p FOR VALUES FROM ({i}) TO ({j})";
const ALL_RANGES: &str = "<<CREATE TABLE p{i} PARTITION OF p FOR VALUES FROM ({i}) TO ({j});>>";
const PARTITIONS: Workload = workload("partitions", 30, &[BY_RANGE], &["BEGIN", RANGES, "COMMIT"]);

const DEFINITIONS: &[Workload] = &[
    PARTITIONS,
    workload("partitions, each committed", 20, &[BY_RANGE], &[RANGES]),
    workload(
        "lists",
        20,
        &["CREATE TABLE p (id int) PARTITION BY LIST (id)"],
        &["<<CREATE TABLE p{i} PARTITION OF p FOR VALUES IN ({i}, -{j});>>"],
    ),
    workload(
        "hashes",
        20,
        &["CREATE TABLE p (id int) PARTITION BY HASH (id)"],
        &["<<CREATE TABLE p{i} PARTITION OF p FOR VALUES WITH (MODULUS {n}, REMAINDER {i});>>"],
    ),
    workload(
        "partitions with keys and triggers",
        15,
        &["
        CREATE TABLE r (id int PRIMARY KEY);
        CREATE TABLE p (id int PRIMARY KEY, n int REFERENCES r CHECK (n > 0)) PARTITION BY RANGE (id);
        CREATE INDEX ON p (n);
        CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
        CREATE TRIGGER f BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION f()"],
        &[ALL_RANGES],
    ),
    workload(
        "use of partitions",
        20,
        &[BY_RANGE, ALL_RANGES],
        &[
            "INSERT INTO p VALUES (1, 1); UPDATE p SET n = 2 WHERE id = 1; SELECT * FROM p WHERE id = 1",
            "CREATE INDEX ON p (n)",
            "<<ALTER TABLE p DETACH PARTITION p{i};>>",
            "<<ALTER TABLE p ATTACH PARTITION p{i} FOR VALUES FROM ({i}) TO ({j});>>",
            "DROP TABLE <<p{i}, >>p",
        ],
    ),
    workload(
        "tables with a common type and parent",
        20,
        &["CREATE TYPE e AS ENUM ('a'); CREATE TABLE r (id int PRIMARY KEY)"],
        &["<<CREATE TABLE t{i} (id int REFERENCES r, e e);>>", "<<DROP TABLE t{i};>>"],
    ),
    workload("roles", 20, &[], &["<<CREATE ROLE r{n}_{i};>>"]),
];

/// The build of a vector index, with a vector for each `k`.
macro_rules! of_vectors {
    ($vector:literal) => {
        workload(
            $vector,
            600,
            &[concat!(
                "DROP EXTENSION IF EXISTS vector CASCADE; CREATE EXTENSION vector; ",
                "CREATE TABLE t (id int PRIMARY KEY, v vector(2)); INSERT INTO t SELECT k, ",
                $vector,
                " FROM generate_series(1, {n}) k"
            )],
            &["CREATE INDEX ON t USING ivfflat (v) WITH (cell_size = 16)"],
        )
    };
}

/// Workloads that are quadratic on purpose, each with the measure that must detect it.
const CONTROLS: &[(Workload, &str)] = &[
    (in_loop!("append to a copy", "m := a; a := a || k"), "bytes"),
    (in_loop!("search", "a[k] := k; x := (0 = ANY (a))::int"), "steps"),
    (in_trigger!("count in a trigger", "SELECT count(*) FROM t"), "allocations"),
    (through_function!("look-up through a strict function", "STABLE STRICT"), "allocations"),
];

/// The texts of a workload for one size.
fn texts(templates: &[&str], size: usize) -> Vec<String> {
    let numbered = |text: &str, at: usize| text.replace("{i}", &at.to_string()).replace("{j}", &(at + 1).to_string());
    let of_template = |template: &&str| {
        let text = template.replace("{n}", &size.to_string());
        match text.split_once("<<").and_then(|(before, rest)| Some((before, rest.split_once(">>")?))) {
            Some((before, (part, after))) => {
                vec![[before, &(0..size).map(|at| numbered(part, at)).collect::<String>(), after].concat()]
            }
            None if text.contains("{i}") => (0..size).map(|at| numbered(&text, at)).collect(),
            None => vec![text],
        }
    };
    templates.iter().flat_map(of_template).collect()
}

/// A node and a client of it.
pub struct Bench {
    cluster: Cluster,
    wire: Wire,
    runtime: Runtime,
    schemas: usize,
}

impl Bench {
    pub fn start(release: u16) -> Bench {
        let runtime = Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let cluster = runtime.block_on(Cluster::of_release(1, release));
        let wire = runtime.block_on(Wire::connect(cluster.listener.local_addr()));
        Bench { cluster, wire, runtime, schemas: 0 }
    }

    fn send(&mut self, texts: &[String]) {
        for text in texts {
            self.runtime.block_on(self.wire.query(text));
        }
    }

    /// Runs one text, and returns its allocations.
    pub fn run(&mut self, text: &str) -> allocation_counter::AllocationInfo {
        counted_work(self, &[text.to_owned()])
    }

    /// The measures of a workload in a schema of its own.
    fn measure(&mut self, workload: &Workload, size: usize) -> [(&'static str, u64); 3] {
        self.schemas += 1;
        self.send(&[format!("CREATE SCHEMA s{0}; SET search_path = s{0}", self.schemas)]);
        self.send(&texts(workload.setup, size));
        let (work, before) = (texts(workload.work, size), quorate_types::interrupt::steps_spent());
        let allocated = counted_work(self, &work);
        let steps = quorate_types::interrupt::steps_spent() - before;
        [("allocations", allocated.count_total), ("bytes", allocated.bytes_total), ("steps", steps.max(FEW_STEPS))]
    }

    /// The factor by which each measure grows.
    fn growth(&mut self, workload: &Workload) -> Vec<(&'static str, f64)> {
        let [small, large] = [1, 10].map(|factor| self.measure(workload, factor * workload.size));
        let growth =
            Vec::from_iter(small.iter().zip(large).map(|(small, large)| (large.0, large.1 as f64 / small.1 as f64)));
        println!("{:<40}{growth:.1?} {large:?}", workload.name);
        growth
    }

    pub fn stop(self) {
        let Bench { cluster, wire, runtime, .. } = self;
        runtime.block_on(async {
            drop(wire);
            cluster.stop().await;
        });
    }
}

/// Callgrind knows this function by name, and writes a profile of each call.
#[inline(never)]
fn counted_work(bench: &mut Bench, texts: &[String]) -> allocation_counter::AllocationInfo {
    allocation_counter::measure(|| bench.send(texts))
}

fn assert_linear(workloads: &[Workload]) {
    let (mut bench, mut found) = (Bench::start(NEWEST_VERSION), String::new());
    for workload in workloads {
        for (measure, factor) in bench.growth(workload).into_iter().filter(|(_, factor)| *factor > MAX_GROWTH) {
            writeln!(found, "{}: {factor:.1} times the {measure}", workload.name).unwrap();
        }
    }
    bench.stop();
    assert!(found.is_empty(), "ten times the input takes more than {MAX_GROWTH} times the work:\n{found}");
}

#[test]
fn arrays_in_loops_are_linear() {
    assert_linear(ARRAYS);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn short_scans_of_own_writes_are_linear() {
    assert_linear(OWN_WRITES);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn queries_are_linear() {
    assert_linear(QUERIES);
}

#[test]
fn long_lists_and_cascades_are_linear() {
    const FAMILIES: &[&str] = &["
        CREATE TABLE p (id int PRIMARY KEY);
        CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE DEFERRABLE);
        CREATE INDEX ON c (p);
        INSERT INTO p SELECT generate_series(1, {n});
        INSERT INTO c SELECT k, k % {n} + 1 FROM generate_series(1, 3 * {n}) k"];
    const ORPHANS: &str = "
        SET CONSTRAINTS ALL DEFERRED;
        INSERT INTO c SELECT -k, -k FROM generate_series(1, {n}) k;
        DELETE FROM c WHERE id < 0";
    assert_linear(&[
        workload("long VALUES", 150, &[NUMBERED], &["INSERT INTO t VALUES (-1, 0, 0)<<, ({i}, '1'::int8, DEFAULT)>>"]),
        workload("cascade through an index", 50, FAMILIES, &["DELETE FROM p"]),
        workload("children that are gone at their check", 50, FAMILIES, &["BEGIN", ORPHANS, "COMMIT"]),
    ]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_record_of_operations_is_linear() {
    const PUBLISHED: &[&str] = &["
        CREATE TABLE a (id int PRIMARY KEY, stay int4range, EXCLUDE USING gist (stay WITH &&));
        INSERT INTO a SELECT n, int4range(n, n + 1) FROM generate_series(1, {n}) n;
        DROP PUBLICATION IF EXISTS p; CREATE PUBLICATION p FOR TABLE a"];
    assert_linear(&[
        workload("chain", 100, PUBLISHED, &["UPDATE a SET id = id + 1, stay = int4range(id + 1, id + 2)"]),
        workload("converted chain", 100, PUBLISHED, &["ALTER TABLE a ALTER id TYPE bigint USING id + 1"]),
        workload("one row", 50, PUBLISHED, &["BEGIN", "UPDATE a SET id = 1 WHERE id = 1 AND {i} >= 0", "COMMIT"]),
    ]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn definitions_are_linear() {
    assert_linear(DEFINITIONS);
}

/// A larger index compares each row with more centroids, so no build is linear in its steps. Equal vectors all go to one cell, and no distance
/// parts them: a split that took off one row at a time would end a cell for each row.
#[test]
fn equal_vectors_cost_about_as_much_as_scattered_ones() {
    const MAX_GROWTH: u64 = 5;
    let mut bench = Bench::start(NEWEST_VERSION);
    let [scattered, equal] = [of_vectors!("ARRAY[k * 37 % 101, k * 53 % 103]"), of_vectors!("ARRAY[1, 2]")]
        .map(|workload| bench.measure(&workload, workload.size));
    bench.stop();
    let is_near = equal.iter().zip(&scattered).all(|(equal, scattered)| equal.1 <= MAX_GROWTH * scattered.1);
    assert!(is_near, "{equal:?} against {scattered:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_measures_see_quadratic_work() {
    // This cluster still stores the list of all partitions with their table.
    let mut bench = Bench::start(Feature::DerivedLinks.min_version() - 1);
    for (workload, measure) in CONTROLS.iter().chain([&(PARTITIONS, "allocations")]) {
        let growth = bench.growth(workload);
        let is_seen = growth.iter().any(|(name, factor)| name == measure && *factor > MAX_GROWTH);
        assert!(is_seen, "{}: {growth:?}", workload.name);
    }
    bench.stop();
}

#[test]
fn one_text_is_linear_in_allocations() {
    assert_linear(&[ONE_TEXT]);
}

#[test]
#[ignore = "needs valgrind: .ci/run runs it"]
fn one_text_is_linear_in_instructions() {
    if !crate::has_callgrind() {
        return;
    }
    let names = ["short_text", "long_text"];
    let counts = crate::profiles("growth::one_text_is_linear_in_allocations", "costs::growth::counted_work", &names);
    assert!(counts[1] as f64 <= MAX_GROWTH * counts[0] as f64, "instructions grow from {} to {}", counts[0], counts[1]);
}
