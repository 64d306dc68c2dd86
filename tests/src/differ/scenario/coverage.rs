//! Each kind of statement and object is part of the stories, or is excused by name.
//!
//! The lists are matches without a `_` arm, so a new variant of these enums does not compile until it has a line here.
//! A kind names the forms of statements that make it; a run has covered it once a statement of each form has succeeded.

use quorate::sql::catalog::Descriptor;
use quorate::sql::parser::StatementKind;
use quorate::sql::plan::changes::ddl::{AlterAction, Ddl};
use std::collections::BTreeSet;

enum Coverage {
    /// The beginnings of statements, in which `%` stands for any text.
    Made(&'static [&'static str]),
    Excused(#[expect(dead_code, reason = "the reason is for the reader")] &'static str),
}

use Coverage::{Excused, Made};

macro_rules! kinds {
    ($($kind:ident { $($variant:ident => $coverage:expr,)+ })+) => {
        const KINDS: &[(&str, Coverage)] = &[$($((concat!(stringify!($kind), "::", stringify!($variant)), $coverage),)+)+];
        $(const _: fn(&$kind) = |kind| match kind { $($kind::$variant { .. } => (),)+ };)+
    };
}

const EVERY_STORY: Coverage = Excused("each story runs in a database that the tester makes and drops");
const ONLY_RECORDED: Coverage = Excused("a statistics object changes no result; `statistics_objects.sql` covers it");
const TWO_PHASES: Coverage = Excused("PostgreSQL has them off by default; the workload `prepared` covers them");

kinds! {
    Descriptor {
        Database => EVERY_STORY,
        Schema => Made(&["CREATE SCHEMA"]),
        Table => Made(&["CREATE TABLE", "CREATE VIEW", "CREATE MATERIALIZED VIEW", "CREATE TEMP TABLE"]),
        Sequence => Made(&["CREATE SEQUENCE"]),
        Role => Made(&["CREATE ROLE"]),
        Type => Made(&["CREATE TYPE % AS ENUM", "CREATE TYPE % AS (", "CREATE DOMAIN"]),
        Routine => Made(&["CREATE FUNCTION % LANGUAGE sql", "CREATE FUNCTION % LANGUAGE plpgsql", "CREATE PROCEDURE"]),
        Extension => Made(&["CREATE EXTENSION"]),
        Collation => Made(&["CREATE COLLATION"]),
        Publication => Made(&["CREATE PUBLICATION"]),
        Statistics => ONLY_RECORDED,
    }
    Ddl {
        Nothing => Made(&["DROP TABLE IF EXISTS missing"]),
        Type => Made(&["ALTER TYPE % ADD VALUE", "ALTER TYPE % RENAME VALUE", "ALTER TYPE % ATTRIBUTE", "ALTER DOMAIN"]),
        Routine => Made(&["CREATE OR REPLACE FUNCTION", "ALTER FUNCTION", "CREATE TRIGGER", "CREATE CONSTRAINT TRIGGER"]),
        CreateDatabase => EVERY_STORY,
        SetTemplate => Excused("the tester could not drop a database that a story has made a template"),
        CreateExtension => Made(&["CREATE EXTENSION"]),
        CreateCollation => Made(&["CREATE COLLATION"]),
        Statistics => ONLY_RECORDED,
        Publication => Made(&["CREATE PUBLICATION", "ALTER PUBLICATION"]),
        DropDatabase => EVERY_STORY,
        OnCommit => Made(&["CREATE TEMP TABLE % ON COMMIT"]),
        DiscardTemporary => Made(&["DISCARD TEMP"]),
        CreateSchema => Made(&["CREATE SCHEMA"]),
        Drop => Made(&["DROP TABLE t", "DROP VIEW", "DROP INDEX", "DROP ROUTINE", "DROP TYPE", "DROP SCHEMA", "DROP TRIGGER"]),
        CreateTable => Made(&["CREATE TABLE % (id", "CREATE TABLE % AS SELECT", "CREATE TABLE % (LIKE"]),
        AlterTable => Made(&["ALTER TABLE"]),
        SchemaWith => Made(&["CREATE SCHEMA % CREATE VIEW"]),
        Refresh => Made(&["REFRESH MATERIALIZED VIEW"]),
        CreateIndex => Made(&["CREATE INDEX", "CREATE UNIQUE INDEX"]),
        RenameRelation => Made(&["ALTER TABLE % RENAME TO", "ALTER INDEX % RENAME TO"]),
        Rename => Made(&["ALTER ROUTINE % RENAME TO", "ALTER TYPE % RENAME TO"]),
        SetSchema => Made(&["ALTER % SET SCHEMA"]),
        Partition => Made(&["CREATE TABLE % PARTITION OF", "ALTER TABLE % ATTACH PARTITION", "ALTER TABLE % DETACH PARTITION"]),
        Policy => Made(&["CREATE POLICY", "ALTER POLICY"]),
        AlterSequence => Made(&["ALTER SEQUENCE"]),
        Comment => Made(&["COMMENT ON"]),
        CreateSequence => Made(&["CREATE SEQUENCE"]),
        Truncate => Made(&["TRUNCATE"]),
        SplitAt => Made(&["ALTER TABLE % SPLIT AT"]),
        Access => Made(&["GRANT", "REVOKE", "ALTER ROLE", "ALTER DEFAULT PRIVILEGES", "REASSIGN OWNED", "DROP OWNED", "DROP ROLE"]),
        SetOwner => Made(&["ALTER ROUTINE % OWNER TO"]),
        Undo => Made(&["UNDO"]),
        Undrop => Made(&["UNDROP"]),
        ReindexConcurrently => Made(&["REINDEX % CONCURRENTLY"]),
    }
    AlterAction {
        SetLogged => Made(&["ALTER TABLE % SET %LOGGED"]),
        EnableRowSecurity => Made(&["ALTER TABLE % ENABLE ROW LEVEL SECURITY"]),
        ForceRowSecurity => Made(&["ALTER TABLE % FORCE ROW LEVEL SECURITY"]),
        SetReplicaIdentity => Made(&["ALTER TABLE % REPLICA IDENTITY"]),
        SetStamps => Excused("PostgreSQL has no option `xmin`; `row_stamps.sql` covers it"),
        SetClustered => Excused("the mark changes no result; `statistics_objects.sql` covers it"),
        AddColumn => Made(&["ALTER TABLE % ADD COLUMN"]),
        DropColumn => Made(&["ALTER TABLE % DROP COLUMN"]),
        AddPrimaryKey => Made(&["ALTER TABLE % ADD PRIMARY KEY"]),
        Keys => Made(&["ALTER TABLE % ALTER CONSTRAINT", "ALTER TABLE %ABLE TRIGGER", "ALTER TABLE % USING INDEX"]),
        AddUnique => Made(&["ALTER TABLE % ADD UNIQUE ("]),
        Reindex => Made(&["REINDEX"]),
        SetOptions => Made(&["ALTER TABLE % SET (fillfactor"]),
        AddCheck => Made(&["ALTER TABLE % ADD %CHECK"]),
        AddForeignKey => Made(&["ALTER TABLE % ADD %FOREIGN KEY"]),
        DropConstraint => Made(&["ALTER TABLE % DROP CONSTRAINT"]),
        SetDefault => Made(&["ALTER TABLE % SET DEFAULT"]),
        SetNullable => Made(&["ALTER TABLE % ALTER COLUMN % NOT NULL"]),
        SetTypes => Made(&["ALTER TABLE % ALTER COLUMN % TYPE"]),
        AddIdentity => Made(&["ALTER TABLE % ADD GENERATED"]),
        SetIdentity => Made(&["ALTER TABLE % SET GENERATED"]),
        DropIdentity => Made(&["ALTER TABLE % DROP IDENTITY"]),
        SetView => Made(&["CREATE OR REPLACE VIEW", "ALTER VIEW % SET ("]),
        SetOwner => Made(&["ALTER TABLE % OWNER TO"]),
        Validate => Made(&["ALTER TABLE % VALIDATE CONSTRAINT"]),
        RenameColumn => Made(&["ALTER TABLE % RENAME COLUMN"]),
        RenameConstraint => Made(&["ALTER TABLE % RENAME CONSTRAINT"]),
    }
    StatementKind {
        Sql => Made(&["SELECT", "INSERT", "INSERT % ON CONFLICT", "UPDATE", "DELETE", "MERGE", "WITH"]),
        Definition => Made(&["CALL", "DO"]),
        Copy => Made(&["COPY % FROM STDIN", "COPY % TO STDOUT"]),
        Explain => Made(&["EXPLAIN ANALYZE"]),
        ExplainExecute => Made(&["EXPLAIN EXECUTE"]),
        LockTables => Made(&["LOCK TABLE"]),
        Declare => Made(&["DECLARE", "DECLARE % FOR UPDATE", "DECLARE % WITH HOLD", "PORTAL % AS SELECT"]),
        Fetch => Made(&["FETCH", "PORTAL % FETCH", "% WHERE CURRENT OF"]),
        CloseCursor => Made(&["CLOSE"]),
        SplitAt => Made(&["ALTER TABLE % SPLIT AT"]),
        ShowRanges => Made(&["SHOW RANGES"]),
        Maintenance => Made(&["CHECK TABLE", "RESTORE DATABASE", "RESTORE TABLE"]),
        Subscription => Excused("it needs a source; the workload `subscription` covers it"),
        ShowNodes => Made(&["SHOW NODES"]),
        ShowCommitTrace => Made(&["SHOW COMMIT TRACE"]),
        Vacuum => Made(&["ANALYZE", "VACUUM"]),
        Begin => Made(&["BEGIN"]),
        Commit => Made(&["COMMIT"]),
        Rollback => Made(&["ROLLBACK"]),
        PrepareTransaction => TWO_PHASES,
        CommitPrepared => TWO_PHASES,
        RollbackPrepared => TWO_PHASES,
        Savepoint => Made(&["SAVEPOINT"]),
        Release => Made(&["RELEASE"]),
        RollbackTo => Made(&["ROLLBACK TO"]),
        SetConstraints => Made(&["SET CONSTRAINTS"]),
        SetTransaction => Made(&["SET TRANSACTION"]),
        SetSnapshot => Excused("each side names its snapshots differently, and a step has one text"),
        Set => Made(&["SET ROLE", "SET search_path"]),
        Reset => Made(&["RESET"]),
        Show => Made(&["SHOW search_path"]),
        Prepare => Made(&["PREPARE"]),
        Execute => Made(&["EXECUTE"]),
        Deallocate => Made(&["DEALLOCATE"]),
        Discard => Made(&["DISCARD"]),
        Nothing => Excused("it has no effect that could be compared"),
        Listen => Made(&["LISTEN"]),
        Unlisten => Made(&["UNLISTEN"]),
        Notify => Made(&["NOTIFY"]),
    }
}

/// All forms, with the names of their kinds.
fn forms() -> impl Iterator<Item = (&'static str, &'static str)> {
    KINDS.iter().flat_map(|(kind, coverage)| {
        let forms = if let Made(forms) = coverage { *forms } else { &[] };
        forms.iter().map(|form| (*kind, *form))
    })
}

pub(super) fn has_form(sql: &str, form: &str) -> bool {
    let mut pieces = form.split('%');
    let rest = sql.strip_prefix(pieces.next().unwrap_or_default());
    rest.and_then(|rest| pieces.try_fold(rest, |rest, piece| Some(rest.split_once(piece)?.1))).is_some()
}

/// The forms that occur among some statements.
pub(super) fn forms_of(statements: &[String]) -> impl Iterator<Item = &'static str> {
    forms().map(|(_, form)| form).filter(|form| statements.iter().any(|sql| has_form(sql, form)))
}

/// The kinds with a form that is not among these.
pub fn missing(covered: &BTreeSet<&str>) -> Vec<String> {
    forms().filter(|(_, form)| !covered.contains(form)).map(|(kind, form)| format!("{kind} ({form})")).collect()
}
