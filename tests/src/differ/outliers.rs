//! Statements for which Quorate reads many more rows than PostgreSQL, on scenes with large, analyzed tables.
//!
//! The statements are those of `access`. An outlier is a lead for work on the optimizer; the shapes that
//! must stay within the limit are in `tests/costs/`.

use super::answer::Answer;
use super::query::QueryGenerator;
use super::scene::{Dataset, PhysicalLayout};
use super::shrink::by_length;
use super::side::{ComparedDatabase, EmbeddedSession, WAYS, WireSession};
use super::tree::{RenderVariant, StatementText, StatementTree};
use crate::reads::{allowed_rows, rows_read};
use quorate::{Database, Error, Result, SqlState};
use rand::SeedableRng;
use rand::rngs::StdRng;

/// Maximum smaller statements to try for one outlier.
const MAX_CANDIDATES: usize = 60;

/// The findings of all seeds so far.
#[derive(Debug, Default)]
pub struct OutlierReport {
    /// Statements that both sides have answered.
    pub compared: u64,
    /// A script for each outlier.
    pub scripts: Vec<String>,
}

/// The rows that the two sides have read.
#[derive(Clone, Copy)]
struct RowsRead {
    postgres: u64,
    quorate: u64,
}

impl RowsRead {
    fn is_outlier(self) -> bool {
        self.quorate > allowed_rows(self.postgres)
    }
}

struct Sides {
    postgres: WireSession,
    quorate: EmbeddedSession,
}

impl OutlierReport {
    /// Runs so many statements of a seed, on tables of so many rows.
    ///
    /// # Errors
    /// A side does not open, or refuses the scene.
    pub async fn run(&mut self, postgres: &str, seed: u64, statements: u64, rows: usize) -> Result<()> {
        let scene = Dataset::of_seed(seed).enlarged(seed, rows);
        let mut sides = Sides::open(postgres, &scene).await?;
        let mut rng = StdRng::seed_from_u64(seed);
        for number in 0..statements {
            let tree = QueryGenerator::new(&mut rng, &scene).access();
            let Some(read) = sides.read(&tree).await else { continue };
            self.compared += 1;
            if read.is_outlier() {
                let (sql, RowsRead { postgres, quorate }) = sides.shrink(tree, read).await;
                let head = format!("-- seed {seed}, statement {number}: {quorate} rows read, {postgres} by PostgreSQL");
                let mut used = scene.clone();
                used.tables.retain(|table| sql.contains(&format!(" {} AS ", table.name)));
                let mut lines = definitions(&used, "CREATE");
                lines.push(sql);
                self.scripts.push(format!("{head}\n{};\n", lines.join(";\n")));
            }
        }
        Ok(())
    }
}

/// The statements of a scene with indexes that begin so.
fn definitions(scene: &Dataset, beginning: &str) -> Vec<String> {
    let mut statements = scene.statements(PhysicalLayout { indexes: true, splits: false });
    statements.retain(|sql| sql.starts_with(beginning));
    statements
}

impl Sides {
    async fn open(postgres: &str, scene: &Dataset) -> Result<Sides> {
        let mut postgres = WireSession::to_postgres(postgres).await?;
        let mut quorate = EmbeddedSession::open(&Database::in_memory().await?, WAYS[1]).await?;
        let tables: Vec<&str> = scene.tables.iter().map(|table| table.name).collect();
        // A join on a column with few values takes long, and says nothing here.
        let last = [format!("ANALYZE {}", tables.join(", ")), "SET statement_timeout = '2s'".to_owned()];
        let sides: [(&mut dyn ComparedDatabase, Vec<String>); 2] =
            [(&mut postgres, definitions(scene, "CREATE INDEX")), (&mut quorate, Vec::new())];
        for (side, indexes) in sides {
            side.set_up(scene).await?;
            for sql in indexes.iter().chain(&last) {
                if let Answer::Failed { message, .. } = side.run(&StatementText::of(sql)).await {
                    return Err(Error::new(SqlState::INTERNAL_ERROR, format!("{sql}: {message}")));
                }
            }
        }
        Ok(Sides { postgres, quorate })
    }

    /// `None` if a side fails.
    async fn read(&mut self, tree: &StatementTree) -> Option<RowsRead> {
        let sql = tree.text(RenderVariant::Written).sql;
        let text = StatementText::of(&format!("EXPLAIN (ANALYZE, FORMAT JSON) {sql}"));
        let postgres = rows_in_plan(self.postgres.run(&text).await)?;
        let quorate = rows_in_plan(self.quorate.run(&text).await)?;
        Some(RowsRead { postgres, quorate })
    }

    /// The shortest statement that is still an outlier.
    async fn shrink(&mut self, mut tree: StatementTree, mut read: RowsRead) -> (String, RowsRead) {
        let mut candidates = by_length(&tree);
        for _ in 0..MAX_CANDIDATES {
            let Some((_, smaller)) = candidates.pop() else { break };
            if let Some(found) = self.read(&smaller).await.filter(|found| found.is_outlier()) {
                candidates = by_length(&smaller);
                tree = smaller;
                read = found;
            }
        }
        (tree.text(RenderVariant::Written).sql, read)
    }
}

fn rows_in_plan(answer: Answer) -> Option<u64> {
    let Answer::Rows { rows, .. } = answer else { return None };
    rows_read(&rows.into_iter().flatten().flatten().collect::<String>())
}
