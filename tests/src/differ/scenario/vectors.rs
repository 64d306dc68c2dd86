//! Vector indexes beside a story. PostgreSQL 15 lacks them, so only Quorate's tables get one, on a vector that is made from `id`.
//! The story must go on as it does without them, and the exact scan stands in for PostgreSQL's answer.

use super::checks::{Relation, TABLES};
use super::player::{StopReason, StoryPlayer};

/// The argument of the check that removes the indexes, which PostgreSQL could not load from a dump.
pub(super) const REMOVED: &str = "removed";

/// A story may change the type of `id`, and overloads built-in functions.
const KEY: &str = "ARRAY[pg_catalog.length(id::text), pg_catalog.ascii(id::text), pg_catalog.ascii(pg_catalog.reverse(id::text))]\
    ::vectors.vector(3)";

impl StoryPlayer<'_> {
    /// Gives each table an index unless it has one, and compares a search with the exact scan.
    pub(super) async fn vectors(&mut self, argument: &str) -> Result<(), StopReason> {
        let quorate = self.observer.quorate.clone();
        if argument == REMOVED {
            quorate.rows("DROP SCHEMA IF EXISTS vectors CASCADE").await?;
            return Ok(());
        }
        quorate
            .rows("CREATE SCHEMA IF NOT EXISTS vectors; CREATE EXTENSION IF NOT EXISTS vector SCHEMA vectors")
            .await?;
        quorate.rows("SET ivfflat.probes = 32768; SET enable_seqscan = off").await?;
        for Relation { name, .. } in self.relations(TABLES).await? {
            let unindexed = format!(
                "SELECT attrelid::int8 FROM pg_attribute WHERE attrelid = '{name}'::regclass AND attname = 'id' AND NOT EXISTS \
                 (SELECT FROM pg_index i JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam \
                  WHERE indrelid = attrelid AND amname = 'hnsw')"
            );
            for oid in quorate.column(&unindexed).await? {
                let create = format!(
                    "CREATE INDEX nearest{oid} ON {name} USING hnsw (({KEY}) vectors.vector_l2_ops) WITH (cell_size = 8) \
                     WHERE id IS NOT NULL"
                );
                self.must("answer of CREATE INDEX", &quorate, &create).await?;
            }
            let distance = format!("{KEY} OPERATOR(vectors.<->) '[2,50,53]'");
            let nearest = |order: &str| {
                format!("SELECT {distance} AS d FROM {name} WHERE id IS NOT NULL ORDER BY {order} LIMIT 3")
            };
            let (exact, searched) =
                (quorate.ask(&nearest(&format!("({distance}) + 0"))).await, quorate.ask(&nearest("d")).await);
            self.same("rows of a vector search", exact, searched)?;
        }
        quorate.rows("RESET enable_seqscan").await?;
        self.consistency("result of CHECK TABLE", &quorate, TABLES).await
    }
}
