//! Reads of many spans with one request, while ranges split inside these spans and their leaders change.
//!
//! ```text
//!   capacity     a league of three teams takes a member only if `IN` counts fewer than it has room for   (write skew)
//!   agreement    `IN`, joins, subqueries and LATERAL show what a plain scan of the same transaction shows, also when they spill
//!   writes       upserts of many rows, and cascades from many teams, leave no member without its team
//! ```

use super::{Client, Outcome, Workload};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Row, Target, TargetError};
use rand::RngExt;
use std::time::Duration;

const LEAGUES: i64 = 2;
const TEAMS: i64 = 3 * LEAGUES;
/// The distance between the ids of teams: the spans of neighbouring ids would be joined into one.
const STEP: i64 = 2;
const SEATS: i64 = 8;
/// Members of a league at most.
const CAPACITY: i64 = 7;
/// Longest pause between a count and the write that depends on it, so that others count meanwhile.
const PAUSE: Duration = Duration::from_millis(200);

/// All members, in a way that reads one span.
const PLAIN: &str = "SELECT team, seat, points FROM member ORDER BY team, seat";
/// Queries for all members through batched reads. `TEAMS` stands for the list of all teams, and `coach` is an indexed
/// copy of `team`.
const BATCHED: [&str; 7] = [
    "SELECT team, seat, points FROM member WHERE team IN (TEAMS) ORDER BY team, seat",
    "SELECT team, seat, points FROM member WHERE coach IN (TEAMS) ORDER BY team, seat",
    "SELECT team, seat, points FROM member WHERE team IN (TEAMS) ORDER BY team, seat FOR SHARE",
    "SELECT team, seat, points FROM unnest(ARRAY[TEAMS]) t JOIN member ON team = t ORDER BY team, seat",
    "SELECT m.* FROM team t, LATERAL (SELECT team, seat, points FROM member WHERE coach = t.id ORDER BY seat LIMIT 99) m \
     ORDER BY team, seat",
    "SELECT team, seat, (SELECT points FROM member b WHERE b.coach = a.team AND b.seat = a.seat LIMIT 1) FROM member a \
     ORDER BY team, seat",
    "SELECT DISTINCT a.team, a.seat, min(a.points) FROM member a JOIN member b ON a.team + 0 = b.coach + 0 GROUP BY 1, 2 \
     ORDER BY 1, 2",
];

/// The workload.
#[derive(Default)]
pub struct BatchWorkload {
    found: Mutex<Vec<String>>,
}

#[async_trait::async_trait]
impl Workload for BatchWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        let statements = [
            "CREATE TABLE team (id INT PRIMARY KEY)".to_owned(),
            "CREATE TABLE member (team INT REFERENCES team ON DELETE CASCADE, seat INT, coach INT NOT NULL, \
             points INT NOT NULL, PRIMARY KEY (team, seat))"
                .to_owned(),
            "CREATE INDEX member_coach ON member (coach)".to_owned(),
            format!("INSERT INTO team SELECT {STEP} * generate_series(0, {TEAMS} - 1)"),
            format!("INSERT INTO member SELECT id, seat, id, 0 FROM team, unnest(ARRAY[0, {SEATS} - 1]) seat"),
        ];
        for sql in statements {
            connection.batch(&sql).await?;
        }
        self.split(target, 0, 4 * SEATS as u64 + 4).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let kind = client.rng.random_range(0..12);
        let mut seen = None;
        let done = match client.begin(Isolation::Serializable).await {
            Ok(()) => match kind {
                0..=4 => admit(client).await.map(|excess| seen = excess),
                5 | 6 => score(client).await,
                7 => dissolve(client).await,
                _ => compare(client).await.map(|difference| seen = difference),
            },
            Err(error) => Err(error),
        };
        if let (_, Outcome::Committed) = client.end(done).await {
            self.found.lock().extend(seen);
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let place = i64::try_from(at).unwrap_or(0) % (TEAMS * SEATS);
        if let Ok(mut connection) = target.connect(node).await {
            let sql = format!("ALTER TABLE member SPLIT AT VALUES ({}, {})", place / SEATS * STEP, place % SEATS);
            drop(connection.batch(&sql).await);
        }
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM member"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut found = self.found.lock().clone();
        let mut connection = target.connect(0).await?;
        found.extend(overfull(&numbers(&connection.query(PLAIN).await?)));
        let orphans = connection.query("SELECT team FROM member EXCEPT SELECT id FROM team").await?;
        found.extend(orphans.iter().map(|row| format!("team {} has members and does not exist", row[0].int())));
        Ok(found)
    }
}

fn list(teams: std::ops::Range<i64>) -> String {
    teams.map(|team| (team * STEP).to_string()).collect::<Vec<_>>().join(", ")
}

fn numbers(rows: &[Row]) -> Vec<[i64; 3]> {
    rows.iter().map(|row| [0, 1, 2].map(|column| row[column].int())).collect()
}

fn overfull(members: &[[i64; 3]]) -> Option<String> {
    let count = |league: i64| members.iter().filter(|[team, ..]| team / STEP / 3 == league).count() as i64;
    let league = (0..LEAGUES).find(|league| count(*league) > CAPACITY)?;
    Some(format!("league {league} has {} members", count(league)))
}

/// Adds a member to a league that has room, and otherwise takes one out; describes a league that is too large.
async fn admit(client: &mut Client) -> Result<Option<String>, TargetError> {
    let (team, seat) = (client.rng.random_range(0..TEAMS), client.rng.random_range(0..SEATS));
    let league = list(team / 3 * 3..team / 3 * 3 + 3);
    let members = client.query(&format!("SELECT team, seat, points FROM member WHERE team IN ({league})")).await?;
    tokio::time::sleep(client.rng.random_range(Duration::ZERO..PAUSE)).await;
    let sql = match members.get((seat % CAPACITY) as usize).filter(|_| members.len() as i64 >= CAPACITY) {
        Some(row) => format!("DELETE FROM member WHERE team = {} AND seat = {}", row[0].int(), row[1].int()),
        None => format!("INSERT INTO member VALUES ({0}, {seat}, {0}, 0) ON CONFLICT DO NOTHING", team * STEP),
    };
    client.query(&sql).await?;
    Ok(overfull(&numbers(&members)))
}

/// Gives a point to each member of two teams, by an upsert.
async fn score(client: &mut Client) -> Result<(), TargetError> {
    let first = client.rng.random_range(0..TEAMS);
    let sql = format!(
        "INSERT INTO member SELECT * FROM member WHERE coach IN ({}) \
         ON CONFLICT (team, seat) DO UPDATE SET points = member.points + 1",
        list(first..first + 2)
    );
    client.query(&sql).await.map(drop)
}

/// Deletes two teams with their members, and founds them again.
async fn dissolve(client: &mut Client) -> Result<(), TargetError> {
    let first = client.rng.random_range(0..TEAMS - 1);
    let teams = list(first..first + 2);
    client.query(&format!("DELETE FROM team WHERE id IN ({teams})")).await?;
    if client.rng.random_bool(0.3) {
        client.query(&format!("INSERT INTO team SELECT unnest(ARRAY[{teams}])")).await?;
        return Ok(());
    }
    // Roll most of these back, or the leagues would never be full.
    Err(TargetError::new("40001", "the client has changed its mind"))
}

/// Compares a batched read with the plain one after a write of the same transaction, and describes the difference.
async fn compare(client: &mut Client) -> Result<Option<String>, TargetError> {
    let batched = BATCHED[client.rng.random_range(0..BATCHED.len())].replace("TEAMS", &list(0..TEAMS));
    if client.rng.random_bool(0.3) {
        client.query("SET LOCAL operator_memory = '1kB'").await?;
    }
    if client.rng.random_bool(0.3) {
        admit(client).await?;
    }
    let batched_rows = numbers(&client.query(&batched).await?);
    let plain_rows = numbers(&client.query(PLAIN).await?);
    let difference = (batched_rows != plain_rows).then(|| format!("{batched}: {batched_rows:?}, not {plain_rows:?}"));
    Ok(difference.or_else(|| overfull(&plain_rows)))
}
