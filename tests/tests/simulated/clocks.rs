//! No wall clock deletes history or falsifies a read of the past.

use quorate::error::SqlState;
use quorate::node::Node;
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::version::NEWEST_VERSION;
use quorate_storage::{Engine, Keyspace, ORACLE_RANGE, Role, Span};
use quorate_tests::simulation::clocks::{self, ClockJump, RETENTION};
use quorate_tests::simulation::fault::FaultKind;
use quorate_tests::simulation::{RunPlan, World, WorldTarget};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);
const DAY: i64 = 86_400;

async fn form(nodes: usize, release: u16) -> Arc<World> {
    let world = World::form_of(&RunPlan::of(1, "counter", nodes, 0, &[FaultKind::ClockJump]), release).await.unwrap();
    node(&world, 0)
        .db()
        .batch("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)")
        .await
        .unwrap();
    sleep(2 * SECOND).await;
    world
}

async fn end(world: &World) {
    assert_eq!(world.observed(), Vec::<String>::new());
    world.end().await;
}

fn node(world: &World, at: usize) -> Node {
    world.running(at).unwrap().0
}

/// Writes a value, and returns a moment at which it is the newest.
async fn write(world: &World, value: i32) -> Instant {
    node(world, 0).db().batch(&format!("UPDATE t SET v = {value}")).await.unwrap();
    sleep(SECOND).await;
    let moment = Instant::now();
    sleep(SECOND).await;
    moment
}

async fn read(world: &World, at: usize, point: &str) -> Result<i32, SqlState> {
    let sql = format!("SELECT v FROM t AS OF SYSTEM TIME '{point}'");
    node(world, at).db().query_one(&sql, ()).await.map_err(|error| error.sqlstate().unwrap())
}

async fn read_at(world: &World, at: usize, moment: Instant, offset: i64) -> Result<i32, SqlState> {
    read(world, at, &world.wall_clocks().timestamp(moment, offset)).await
}

async fn read_by_age(world: &World, at: usize, moment: Instant) -> Result<i32, SqlState> {
    read(world, at, &format!("-{}ms", moment.elapsed().as_millis())).await
}

async fn newest_id(world: &World) -> String {
    node(world, 0).db().query_one("SELECT quorate.wait_for_changes(0)::text", ()).await.unwrap()
}

async fn warnings(world: &World, at: usize) -> Vec<String> {
    node(world, at).db().query_all("SELECT message FROM quorate.warnings WHERE kind = 'clock'", ()).await.unwrap()
}

fn oracle_leader(world: &World) -> usize {
    let leads = |at: &usize| node(world, *at).store().view(ORACLE_RANGE).is_some_and(|view| view.role == Role::Leader);
    (0..world.len()).find(leads).unwrap()
}

fn stored_steps(world: &World) -> usize {
    world.states()[0].scan(Keyspace::Data, &Span::prefix(b"\x02s")).count()
}

async fn play_on_one_node(jumps: &[(i64, bool)]) {
    let world = form(1, NEWEST_VERSION).await;
    clocks::set_up(&WorldTarget::new(world.clone())).await.unwrap();
    let jump = |(offset, restarts): &(i64, bool)| ClockJump {
        place: None,
        offset: *offset,
        restarts: *restarts,
        lasts: 8 * SECOND,
    };
    let compared = clocks::play(&world, &jumps.iter().map(jump).collect::<Vec<_>>(), 1).await;
    end(&world).await;
    assert!(compared > 10, "{compared}");
}

#[tokio::test(start_paused = true)]
async fn a_start_with_a_clock_that_is_ahead_collects_nothing() {
    play_on_one_node(&[(2 * DAY, true), (0, true)]).await;
}

#[test]
fn a_retention_by_the_wall_clock_is_noticed() {
    assert_bug_detected("retention-by-wall-clock", a_start_with_a_clock_that_is_ahead_collects_nothing);
}

#[tokio::test(start_paused = true)]
async fn times_follow_a_clock_that_jumps() {
    play_on_one_node(&[(-8, false), (1_800, false), (0, false)]).await;
}

#[test]
fn an_unrecorded_jump_is_noticed() {
    assert_bug_detected("clock-jump-unrecorded", times_follow_a_clock_that_jumps);
}

#[tokio::test(start_paused = true)]
async fn the_past_is_right_after_a_clock_was_wrong_for_a_while() {
    for offset in [1_800, -1_800] {
        let world = form(1, NEWEST_VERSION).await;
        let mut moments = vec![write(&world, 1).await];
        world.wall_clocks().set(None, offset);
        moments.push(write(&world, 2).await);
        world.wall_clocks().set(None, 0);
        moments.push(write(&world, 3).await);

        // The second round reads the log.
        for _ in 0..2 {
            for (value, moment) in (1..).zip(&moments) {
                assert_eq!(read_at(&world, 0, *moment, 0).await, Ok(value));
                assert_eq!(read_by_age(&world, 0, *moment).await, Ok(value));
            }
            let sql = "SELECT count(*) FROM quorate.changes(relation => 't') \
                WHERE op = 'update' AND time BETWEEN now() - interval '20s' AND now()";
            assert_eq!(node(&world, 0).db().query_one::<i64>(sql, ()).await.unwrap(), 3);
            world.crash(0).await;
            world.start(0).await.unwrap();
        }
        end(&world).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_time_that_was_shown_twice_is_refused() {
    let world = form(1, NEWEST_VERSION).await;
    let first = write(&world, 1).await;
    sleep(6 * SECOND).await;
    world.wall_clocks().set(None, -8);
    write(&world, 2).await;
    assert_eq!(read_at(&world, 0, first, 0).await, Ok(2), "the present stretch wins");
    world.wall_clocks().set(None, DAY);
    sleep(SECOND).await;
    write(&world, 3).await;
    assert_eq!(read_at(&world, 0, first, 0).await, Err(SqlState::INVALID_PARAMETER_VALUE));
    let in_gap = read_at(&world, 0, first, DAY / 2).await;
    assert_eq!(in_gap, Err(SqlState::INVALID_PARAMETER_VALUE), "the clock may have been behind by so much");
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn the_median_outvotes_the_clock_of_the_oracle() {
    let world = form(3, NEWEST_VERSION).await;
    let wrong = oracle_leader(&world);
    let before = stored_steps(&world);
    world.wall_clocks().set(Some(wrong), 1_800);
    let moment = write(&world, 1).await;
    write(&world, 2).await;
    for at in 0..3 {
        assert_eq!(read_at(&world, at, moment, 0).await, Ok(1));
        assert_eq!(read_at(&world, at, moment, 1_800).await, Err(SqlState::INVALID_PARAMETER_VALUE));
        let warnings = warnings(&world, at).await;
        let expected = format!("the clock of node {} is 30min ahead of the median", wrong + 1);
        assert!(matches!(warnings.as_slice(), [only] if only.starts_with(&expected)), "{warnings:?}");
        let offset = node(&world, at).metrics().await.get("quorate_clock_offset_seconds").unwrap();
        assert_eq!(offset.round() as i64, if at == wrong { 1_800 } else { 0 });
    }
    assert_eq!(stored_steps(&world), before);

    world.wall_clocks().set(Some(wrong), 0);
    sleep(3 * SECOND).await;
    assert_eq!(warnings(&world, 0).await, Vec::<String>::new());
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn of_two_clocks_both_are_named_and_an_age_needs_neither() {
    let world = form(2, NEWEST_VERSION).await;
    world.wall_clocks().set(Some(1), -DAY);
    let moment = write(&world, 1).await;
    write(&world, 2).await;
    assert_eq!(read_by_age(&world, 1, moment).await, Ok(1));
    let warnings = warnings(&world, 0).await;
    assert!(warnings[0].starts_with("the clock of node 2 is 1d behind that of node 1"), "{warnings:?}");
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_costs_no_history_and_brief_lives_add_up() {
    let world = form(1, NEWEST_VERSION).await;
    let old = newest_id(&world).await;
    write(&world, 1).await;
    world.crash(0).await;
    sleep(100 * RETENTION).await;
    for life in 0..5 {
        world.start(0).await.unwrap();
        sleep(RETENTION * 2 / 5).await;
        match life {
            0 | 1 => assert_eq!(read(&world, 0, &old).await, Ok(0)),
            4 => assert_eq!(read(&world, 0, &old).await, Err(SqlState::SNAPSHOT_TOO_OLD)),
            _ => {}
        }
        node(&world, 0).gateway().client.oracle().service().write_closing_marks().await;
        world.crash(0).await;
    }
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn steps_are_written_only_once_the_version_allows_and_go_with_their_marks() {
    let world = form(1, NEWEST_VERSION - 1).await;
    let first = write(&world, 1).await;
    world.replace_held(0, NEWEST_VERSION).await.unwrap();
    world.wall_clocks().set(None, 2);
    let second = write(&world, 2).await;
    assert_eq!(stored_steps(&world), 0);

    node(&world, 0).db().batch("SELECT quorate.set_cluster_setting('cluster_version', 'newest')").await.unwrap();
    sleep(2 * SECOND).await;
    world.wall_clocks().set(None, DAY);
    let third = write(&world, 3).await;
    world.wall_clocks().set(None, 2 * DAY);
    write(&world, 4).await;
    assert_eq!(stored_steps(&world), 2);
    for (value, (moment, offset)) in (1..).zip([(first, 0), (second, 2), (third, DAY)]) {
        assert_eq!(read_at(&world, 0, moment, offset).await, Ok(value));
    }

    for value in 5..35 {
        write(&world, value).await;
    }
    assert_eq!(stored_steps(&world), 1);
    end(&world).await;
}

#[tokio::test(start_paused = true)]
async fn a_backup_with_a_wrong_date_falsifies_no_restore() {
    for offset in [30 * DAY, -30 * DAY] {
        let world = form(1, NEWEST_VERSION).await;
        let folder = tempfile::tempdir().unwrap();
        let db = node(&world, 0).db();
        db.batch(&format!("CREATE BACKUP STORE s URL '{}' SHARED", folder.path().display())).await.unwrap();
        db.batch("BACKUP INTO s").await.unwrap();
        let before = write(&world, 1).await;

        world.wall_clocks().set(None, offset);
        write(&world, 2).await;
        db.batch("BACKUP INTO s").await.unwrap();
        world.wall_clocks().set(None, 0);
        sleep(2 * SECOND).await;
        let idle = Instant::now();
        sleep(SECOND).await;
        let after = write(&world, 3).await;
        write(&world, 4).await;
        db.batch("BACKUP INTO s").await.unwrap();

        for (value, moment) in (1..).zip([before, idle, after]) {
            let time = world.wall_clocks().timestamp(moment, 0);
            let restored = db.batch(&format!("RESTORE TABLE t FROM s AS OF SYSTEM TIME '{time}' AS t{value}")).await;
            if value == 1 && offset < 0 {
                // The layer that has this state is dated a month earlier.
                assert!(restored.unwrap_err().is(SqlState::UNDEFINED_OBJECT));
            } else {
                restored.unwrap();
                assert_eq!(db.query_one::<i32>(&format!("SELECT v FROM t{value}"), ()).await.unwrap(), value);
            }
        }
        end(&world).await;
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_while_clocks_jump_amid_other_faults() {
    let kinds = [&FaultKind::ALL[..], &[FaultKind::ClockJump]].concat();
    let plans = (0..).map(|seed| super::plan(seed, &kinds));
    for plan in plans.filter(|plan| plan.faults.iter().any(|fault| fault.kind == FaultKind::ClockJump)).take(2) {
        super::check(&plan);
    }
}
