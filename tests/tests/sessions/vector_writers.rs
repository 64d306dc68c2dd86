//! The order of the notes that writers leave in a vector index, and the end of a search that its cells cannot satisfy.

use super::{Session, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;

const TABLE: &str = "CREATE EXTENSION vector; CREATE TABLE p (id int PRIMARY KEY, v vector(2))";
const INDEX: &str = "CREATE INDEX ON p USING ivfflat (v)";

fn on_a_line(last: i32) -> String {
    format!("INSERT INTO p SELECT i, ARRAY[i, 0] FROM generate_series(1, {last}) i")
}

async fn agrees_with_rows(session: &mut Session) -> bool {
    session.0.query("CHECK TABLE p").await.unwrap().iter().all(|finding| finding[2].text() == "ok")
}

#[test]
fn the_last_note_of_a_row_has_its_vector() {
    let play = async |_: &Arc<World>, mut session: Session, _: Session| {
        session.run(&format!("{TABLE}; {}", on_a_line(2))).await;
        session.run(&format!("BEGIN; {INDEX}; UPDATE p SET id = 3 - id; COMMIT")).await;
        agrees_with_rows(&mut session).await
    };
    assert_eq!(["build-note-last", "note-removal-last", ""].map(|bug| scene(bug, play)), [false, false, true]);
}

/// The subquery keeps the condition above the scan, which is therefore asked for more rows again and again.
#[test]
fn the_exact_scan_brings_the_rest_of_a_search_once() {
    let play = async |_: &Arc<World>, mut session: Session, _: Session| {
        session.run(&format!("{TABLE}; {}; INSERT INTO p VALUES (42, NULL)", on_a_line(40))).await;
        session.run(INDEX).await;
        session.run("SET enable_seqscan = off").await;
        let nearest = "SELECT id FROM p WHERE (SELECT p.id % 7) = 0 ORDER BY v <-> '[0,0]' LIMIT 8";
        session.0.query(nearest).await.unwrap().len()
    };
    let [short, repeated, sound] =
        ["search-ends-with-cells", "exact-scan-repeats-rows", ""].map(|bug| scene(bug, play));
    assert!(short < 6 && repeated > 6 && sound == 6, "{short}, {repeated} and {sound} rows");
}
