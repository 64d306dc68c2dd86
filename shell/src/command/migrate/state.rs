//! The facts of a move that neither catalog shows. They are rows of `quorate_migrate.state` at the target, which is
//! created together with the schema and dropped last.

use super::source::SourceDatabase;
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use crate::client::SqlError;
use crate::repl::literal;

/// Rows for one INSERT.
const BATCH_ROWS: usize = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MigrationStateKey {
    /// A random name of the move, which the comment of its publication repeats.
    Move,
    /// The identity of the source.
    Source,
    /// The fingerprint of a statement of the source's schema, as it was at the start.
    Statement,
    /// Data that the user has agreed to lose.
    LeftOut,
    /// A difference in values or answers that the user has agreed to.
    Differs,
    /// The subscription has been created, so the tables may have rows.
    Subscribed,
    /// The publication and the slot of the way back may exist.
    WayBack,
    /// Writers may have started. The value is the ID of the last state without them.
    Released,
    /// The move is being removed, as `finished` or `abandoned`.
    Ended,
}

impl MigrationStateKey {
    fn name(self) -> &'static str {
        match self {
            MigrationStateKey::Move => "move",
            MigrationStateKey::Source => "source",
            MigrationStateKey::Statement => "statement",
            MigrationStateKey::LeftOut => "left out",
            MigrationStateKey::Differs => "differs",
            MigrationStateKey::Subscribed => "subscribed",
            MigrationStateKey::WayBack => "way back",
            MigrationStateKey::Released => "released",
            MigrationStateKey::Ended => "ended",
        }
    }
}

#[derive(Default)]
pub(super) struct MigrationState(Vec<[String; 2]>);

impl MigrationState {
    /// The move to this target; none if there is none.
    pub(super) async fn read(
        target: &mut TargetDatabase,
        source: &SourceDatabase,
    ) -> Result<Option<MigrationState>, MigrationStop> {
        if !target.exists || target.row("SELECT to_regclass('quorate_migrate.state') IS NULL").await? == ["t"] {
            return Ok(None);
        }
        let state = MigrationState(target.query_rows("SELECT fact, value FROM quorate_migrate.state").await?);
        if state.get(MigrationStateKey::Source) != Some(&source.identity) {
            let message = format!("the target is in a move from another source than {}", source.describe());
            return Err(MigrationStop::failed(message, "Name the source with which the move began."));
        }
        Ok(Some(state))
    }

    /// Begins the state, in the caller's transaction.
    pub(super) async fn create(
        target: &mut TargetDatabase,
        source: &SourceDatabase,
    ) -> Result<MigrationState, SqlError> {
        target.run("CREATE SCHEMA quorate_migrate").await?;
        target.run("CREATE TABLE quorate_migrate.state (fact text NOT NULL, value text NOT NULL)").await?;
        // The facts steer a superuser's command, so `pg_write_all_data` must not reach them.
        target.run("ALTER TABLE quorate_migrate.state ENABLE ROW LEVEL SECURITY").await?;
        let mut state = MigrationState::default();
        state
            .add(target, MigrationStateKey::Move, [format!("{:016x}", quorate_net::Runtime::real().random_u64())])
            .await?;
        state.add(target, MigrationStateKey::Source, [source.identity.clone()]).await?;
        Ok(state)
    }

    /// Ends the state, in the caller's transaction.
    pub(super) async fn remove(target: &mut TargetDatabase) -> Result<(), SqlError> {
        target.run("DROP TABLE quorate_migrate.state").await?;
        target.run("DROP SCHEMA quorate_migrate").await
    }

    pub(super) fn values_of(&self, fact: MigrationStateKey) -> impl Iterator<Item = &String> {
        self.0.iter().filter(move |[name, _]| name == fact.name()).map(|[_, value]| value)
    }

    pub(super) fn get(&self, fact: MigrationStateKey) -> Option<&String> {
        self.values_of(fact).next()
    }

    pub(super) fn has(&self, fact: MigrationStateKey) -> bool {
        self.get(fact).is_some()
    }

    /// The comment of the publication, and the name of the cursor that keeps the released state readable.
    pub(super) fn migration_label(&self) -> String {
        format!("quorate_migrate_{}", self.get(MigrationStateKey::Move).map_or("", String::as_str))
    }

    pub(super) async fn add(
        &mut self,
        target: &mut TargetDatabase,
        fact: MigrationStateKey,
        values: impl IntoIterator<Item = String>,
    ) -> Result<(), SqlError> {
        let added: Vec<[String; 2]> = values.into_iter().map(|value| [fact.name().to_owned(), value]).collect();
        for batch in added.chunks(BATCH_ROWS) {
            let rows: Vec<String> =
                batch.iter().map(|[name, value]| format!("('{name}', {})", literal(value))).collect();
            target.run(&format!("INSERT INTO quorate_migrate.state VALUES {}", rows.join(", "))).await?;
        }
        self.0.extend(added);
        Ok(())
    }

    pub(super) async fn remove_entries(
        &mut self,
        target: &mut TargetDatabase,
        fact: MigrationStateKey,
    ) -> Result<(), SqlError> {
        self.0.retain(|[name, _]| name != fact.name());
        target.run(&format!("DELETE FROM quorate_migrate.state WHERE fact = '{}'", fact.name())).await
    }
}
