//! The worker and the searches of a vector index, in the orders of events that threaten it.

use super::{Session, scene};
use quorate_tests::simulation::World;
use quorate_types::row::TableKeyPrefix;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const NEAREST: &str = "SELECT id FROM p ORDER BY v <-> '[0,0]' LIMIT 3";

/// Inserts scattered points, none of them near the origin.
fn points(first: i32, last: i32) -> String {
    format!("INSERT INTO p SELECT i, ARRAY[9 + i * 37 % 101, 9 + i * 53 % 103] FROM generate_series({first}, {last}) i")
}

/// Gives the worker time to empty the queue.
async fn settle() {
    sleep(Duration::from_secs(3)).await;
}

impl Session {
    /// Makes the table `p` with one row in its one cell, so that all other cells come from splits.
    async fn create_points(&mut self) {
        self.run("CREATE EXTENSION vector; CREATE TABLE p (id int PRIMARY KEY, v vector(2))").await;
        self.run("CREATE INDEX ON p USING hnsw (v vector_l2_ops) WITH (cell_size = 8)").await;
        self.run(&points(0, 0)).await;
        settle().await;
    }

    /// The cells and the notes that a search of all cells reads; `None` if it fails.
    async fn searched(&mut self) -> Option<(u32, u32)> {
        self.run("SET enable_seqscan = off; SET ivfflat.probes = 1000").await;
        let plan = self.0.query(&format!("EXPLAIN ANALYZE {NEAREST}")).await.ok()?;
        let words = || plan.iter().flat_map(|line| line[0].text().split_whitespace());
        let number = |name: &str| words().find_map(|word| word.strip_prefix(name)?.parse::<u32>().ok());
        number("cells=").zip(number("notes="))
    }

    /// Whether the worker empties the queue, and CHECK TABLE then finds nothing.
    async fn is_sound(&mut self) -> bool {
        settle().await;
        let findings = self.0.query("CHECK TABLE p").await.unwrap();
        findings.iter().all(|finding| finding[2].text() == "ok") && matches!(self.searched().await, Some((_, 0)))
    }
}

#[test]
fn cells_split_and_dissolve_without_losing_a_row() {
    let play = async |_: &Arc<World>, mut first: Session, mut second: Session| {
        first.create_points().await;
        first.run(&points(1, 60)).await;
        if !second.is_sound().await {
            return false;
        }
        let (grown, _) = second.searched().await.unwrap();
        second.run("DELETE FROM p WHERE id % 4 = 0").await;
        if !first.is_sound().await {
            return false;
        }
        second.run("DELETE FROM p WHERE id > 3").await;
        first.is_sound().await && grown >= 8 && matches!(first.searched().await, Some((1..=3, _)))
    };
    let bugs = ["head-unwritten", "home-unmoved", "tail-removal-lost", ""];
    assert_eq!(bugs.map(|bug| scene(bug, play)), [false, false, false, true]);
}

#[test]
fn equal_vectors_fill_cells_like_others() {
    scene("", async |_, mut first, _| {
        first.create_points().await;
        first.run("INSERT INTO p SELECT i, '[1,2]' FROM generate_series(1, 60) i").await;
        assert!(first.is_sound().await);
        let (cells, _) = first.searched().await.unwrap();
        assert!((8..=40).contains(&cells), "{cells}");
        first.run("SET ivfflat.probes = 1; SET hnsw.ef_search = 3").await;
        let plan = first.0.query("EXPLAIN ANALYZE SELECT id FROM p ORDER BY v <-> '[1,2]' LIMIT 1").await.unwrap();
        assert!(
            plan.iter().any(|line| line[0].text().contains("cells=4 ")),
            "the search does not end at the first tie"
        );
    });
}

#[test]
fn a_search_that_begins_with_too_few_cells_opens_more() {
    scene("", async |_, mut first, _| {
        let vector = "ARRAY(SELECT ('x' || substr(md5(i::text), 4 * d + 1, 4))::bit(16)::int FROM generate_series(0, 7) d)::vector(8)";
        first.run(&format!("CREATE EXTENSION vector; CREATE TABLE p AS SELECT i AS id, {vector} AS v FROM generate_series(1, 1020) i")).await;
        first.run("CREATE TABLE asked AS SELECT * FROM p WHERE id > 1000; DELETE FROM p WHERE id > 1000").await;
        first.run("CREATE INDEX ON p USING hnsw (v vector_l2_ops) WITH (cell_size = 16)").await;
        let search =
            "SELECT q.id AS query, n.id FROM asked q, LATERAL (SELECT id FROM p ORDER BY v <-> q.v LIMIT 10) n";
        first.run(&format!("SET enable_indexscan = off; CREATE TABLE nearest AS {search}")).await;
        first.run("RESET enable_indexscan; SET enable_seqscan = off; SET hnsw.ef_search = 3").await;
        let found = first.number(&format!("SELECT count(*) FROM ({search} INTERSECT TABLE nearest) found")).await;
        assert!((190..200).contains(&found), "{found} of 200");
    });
}

#[test]
fn a_build_shows_its_progress_through_the_rows_that_it_holds() {
    scene("", async |_, mut first, mut second| {
        first.create_points().await;
        first.run(&points(1, 99)).await;
        let mut shown = Vec::new();
        let watch = async {
            loop {
                let jobs = second.0.query("SELECT done, total FROM quorate.jobs WHERE unit = 'writes'").await.unwrap();
                shown.extend(jobs.iter().map(|job| (job[0].int(), job[1].int())));
                sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::select! {
            biased;
            () = first.run("CREATE INDEX CONCURRENTLY ON p USING hnsw (v vector_l2_ops) WITH (cell_size = 8) WHERE id < 40") => {}
            () = watch => {}
        }
        shown.dedup();
        assert_eq!(shown, [(0, 40), (16, 40), (32, 40)]);
    });
}

#[test]
fn a_restored_index_gets_its_cells_before_the_first_search() {
    scene("", async |_, mut first, _| {
        first.create_points().await;
        first.run(&points(1, 20)).await;
        let filled = first.number("quorate.last_commit_id()").await;
        first.run(&format!("RESTORE TABLE p AS OF SYSTEM TIME {filled}")).await;
        assert!(first.is_sound().await);
    });
}

/// The index ends with a note that is not worth a run of the worker.
#[test]
fn an_idle_cluster_leaves_its_vector_indexes_alone() {
    scene("", async |world, mut first, mut second| {
        first.run("CREATE EXTENSION vector; CREATE TABLE p (id int PRIMARY KEY, v vector(2))").await;
        first.run("CREATE INDEX near ON p USING hnsw (v vector_l2_ops)").await;
        let (table, index) = (first.number("'p'::regclass::oid").await, first.number("'near'::regclass::oid").await);
        let prefix = TableKeyPrefix::prefix(u32::try_from(table).unwrap(), u32::try_from(index).unwrap());
        let reads_of_index = || {
            let reads = world.witnessed().take().into_iter().flat_map(|witness| witness.seen.reads);
            reads.filter(|read| read.span.start.starts_with(&prefix)).count()
        };
        first.run(&points(1, 40)).await;
        settle().await;
        second.run(&points(41, 41)).await;
        assert_eq!(second.searched().await.map(|(_, notes)| notes), Some(1));
        settle().await;
        assert!(reads_of_index() > 0);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(reads_of_index(), 0);
    });
}

#[test]
fn a_search_reads_the_notes_and_the_cells_of_its_snapshot() {
    let play = async |world: &Arc<World>, mut old: Session, _: Session| {
        let mut beside = Session::on(world, 1).await;
        old.create_points().await;
        old.run(&points(1, 12)).await;
        settle().await;
        old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO p VALUES (-1, '[0,0]')").await;
        let before = old.searched().await;
        let finds_own = old.0.query(NEAREST).await.unwrap()[0][0].int() == -1;
        beside.run(&points(13, 40)).await;
        assert!(beside.is_sound().await);
        [finds_own, before.is_some() && old.searched().await == before]
    };
    let bugs = ["notes-unsearched", "centroids-ahead", ""];
    assert_eq!(bugs.map(|bug| scene(bug, play)), [[false, true], [true, false], [true, true]]);
}

#[test]
fn a_note_that_commits_late_is_filed_before_the_next_of_its_row() {
    let play = async |world: &Arc<World>, mut late: Session, _: Session| {
        let mut beside = Session::on(world, 1).await;
        late.create_points().await;
        late.run("BEGIN; UPDATE p SET v = '[1,1]' WHERE id = 0").await;
        beside.run("INSERT INTO t (n) VALUES (1)").await;
        beside.run(&points(1, 60)).await;
        while beside.searched().await.unwrap().1 == 60 {
            sleep(Duration::from_millis(1)).await;
        }
        late.run("COMMIT").await;
        beside.run("UPDATE p SET v = '[2,2]' WHERE id = 0").await;
        beside.is_sound().await
    };
    assert_eq!(["worker-keeps-cursor", ""].map(|bug| scene(bug, play)), [false, true]);
}

/// Waits, and then locks a row that has changed meanwhile, which moves S.
const MOVE: &str = "PERFORM pg_sleep(4); UPDATE t SET n = n + 1";

/// The condition rejects the first batch of the scan, so the scan goes on after the move.
#[test]
fn a_search_begins_again_when_a_lock_moves_its_snapshot() {
    let play = async |_: &Arc<World>, mut first: Session, mut second: Session| {
        first.create_points().await;
        first.run(&points(1, 40)).await;
        settle().await;
        let body = format!(
            "IF current_setting('my.moves')::bool THEN SET my.moves = off; {MOVE}; END IF; RETURN $1 NOT BETWEEN 1 AND 60"
        );
        first
            .run(&format!("CREATE FUNCTION passes(float8) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN {body}; END $$"))
            .await;
        first.run("SET my.moves = on; SET enable_seqscan = off; SET hnsw.ef_search = 2").await;
        let meanwhile = async {
            sleep(Duration::from_secs(1)).await;
            second.run("INSERT INTO p VALUES (-1, '[0,0]'); UPDATE t SET n = n + 1").await;
        };
        let search = first.0.query("SELECT id FROM p WHERE passes(v <-> '[0,0]') ORDER BY v <-> '[0,0]' LIMIT 1");
        tokio::join!(search, meanwhile).0.unwrap()[0][0].int() == -1
    };
    assert_eq!(["walk-keeps-moved-id", ""].map(|bug| scene(bug, play)), [false, true]);
}

/// The statement is too large to lock its last rows, and the change leaves the values that it has read.
#[test]
fn a_note_is_not_outrun_by_changes_that_cancel_each_other() {
    let play = async |_: &Arc<World>, mut first: Session, mut second: Session| {
        first.run("CREATE EXTENSION vector; CREATE TABLE p (id int PRIMARY KEY, v vector(2))").await;
        first.run("CREATE INDEX ON p USING hnsw (v vector_l2_ops)").await;
        first.run("INSERT INTO p SELECT generate_series(1, 4700)").await;
        let body = format!("IF current_setting('scan_page_rows') <> '0' THEN {MOVE}; END IF; RETURN NULL");
        first
            .run(&format!("CREATE FUNCTION moves() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; END $$"))
            .await;
        first.run("CREATE TRIGGER moves AFTER UPDATE ON p EXECUTE FUNCTION moves(); SET scan_page_rows = 256").await;
        let meanwhile = async {
            sleep(Duration::from_secs(2)).await;
            second.run("UPDATE p SET v = '[1,1]' WHERE id = 4700").await;
            second.run("UPDATE p SET v = NULL WHERE id = 4700; UPDATE t SET n = n + 1").await;
        };
        tokio::join!(first.run("UPDATE p SET v = CASE WHEN id = 4700 THEN '[7,7]'::vector END"), meanwhile);
        second.0.query("CHECK TABLE p").await.unwrap().iter().all(|finding| finding[2].text() == "ok")
    };
    assert_eq!(["note-outrun", ""].map(|bug| scene(bug, play)), [false, true]);
}
