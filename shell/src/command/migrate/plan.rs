//! Looks at both sides, changes neither, and says what a move would do.

use super::super::CommandContext;
use super::super::local::SingleNode;
use super::super::units::pluralize;
use super::differences::ColumnDifferences;
use super::dump::{self, SchemaStatement};
use super::report::{MigrationReport, ReportLevel};
use super::role_clashes::RoleNameClashes;
use super::roles::{SourceRoles, set_clause_for};
use super::source::{PUBLICATION_NAME, SourceDatabase};
use super::sql::{
    COLLATED_PARTITION_CONDITION, PUBLISHABLE_CONDITION, RelationName, SEQUENCE_CONDITION, USER_RELATIONS_SQL,
    abbreviated_list, parse_count,
};
use super::stop::{MigrationStop, is_transient};
use super::target::TargetDatabase;
use super::text_semantics::{self, ComparedDatabases};
use super::trial::{TargetEnvironment, TrialRun};
use super::{capacity, checks, failback, left_out, samples};
use crate::client::SqlError;
use crate::render::quoted;
use crate::repl::literal;
use indicatif::HumanBytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The provider and the locale of the current database. PostgreSQL 17 has renamed the column of the latter.
const DATABASE_LOCALE_QUERY: &str = "SELECT datlocprovider, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', \
    datcollate) FROM pg_database d WHERE datname = current_database()";

/// The cluster version from which ranges of text follow their collation, and roles have the limits of PostgreSQL 16.
const PG16_SCHEMA_CLUSTER_VERSION: u64 = 6;

/// The part of a database that Quorate takes.
#[derive(Default)]
pub(super) struct AcceptedSchema {
    /// Without those that wait for the release.
    pub(super) statements: Vec<SchemaStatement>,
    pub(super) tables: BTreeSet<RelationName>,
    sequences: BTreeSet<RelationName>,
    /// Empty if the locale is refused.
    pub(super) locale: String,
    pub(super) differences: ColumnDifferences,
}

pub(super) struct MigrationPlan {
    pub(super) heading: String,
    pub(super) report: MigrationReport,
    pub(super) accepted: AcceptedSchema,
    /// The fingerprints of the source's schema.
    pub(super) fingerprints: Vec<String>,
    pub(super) left_out: BTreeSet<String>,
}

impl MigrationPlan {
    pub(super) async fn make(
        context: &CommandContext,
        source: &mut SourceDatabase,
        target: &mut TargetDatabase,
    ) -> Result<MigrationPlan, MigrationStop> {
        let mut report = MigrationReport::default();
        let schema = dump::dump_schema(source);
        if source.publication_comment().await?.is_some() {
            let text = "another move from this source is under way; finish it, or give it up";
            report.add(ReportLevel::Blocker, text, ["quorate migrate SOURCE [TARGET] --abandon".to_owned()]);
        }
        checks::check_server_settings(source, &mut report).await?;
        checks::check_unpublishable_objects(source, &mut report).await?;
        checks::check_money_locale(source, &mut report).await?;
        check_target(target, &mut report).await?;
        check_defaults(source, &target.database, &mut report).await?;
        let locale = target_locale_clause(source, target, &mut report).await?;
        let [version] = target.row("SELECT current_setting('cluster_version')").await?;
        let is_older = parse_count(&version) < PG16_SCHEMA_CLUSTER_VERSION;
        let namesakes = RoleNameClashes::find(source, target, !is_older, &mut report).await?;
        let roles = SourceRoles::read(source, &namesakes, &target.database).await?;
        report_roles(&roles, &mut report);
        if is_older {
            let text = format!(
                "these need cluster version {PG16_SCHEMA_CLUSTER_VERSION}, and the target has {version}; upgrade it"
            );
            report.add_finding(
                ReportLevel::Blocker,
                &text,
                roles.limited.iter().map(|role| format!("role {}", quoted(role))),
            );
            report.add_finding(
                ReportLevel::Blocker,
                &text,
                source.session.query_relation_names::<Vec<_>>(COLLATED_PARTITION_CONDITION).await?,
            );
        }

        let mut tables = source.publishable_tables().await?;
        let count = pluralize(tables.len() as u64, "table");
        let (mut accepted, mut fingerprints) = (AcceptedSchema::default(), Vec::new());
        match schema.await {
            Ok(mut schema) => {
                fingerprints = self::source_fingerprints(source, &schema).await?;
                namesakes.apply(&mut schema, &mut report);
                if source.version >= 17 && !is_older {
                    schema.iter_mut().for_each(SchemaStatement::expand_grant_all);
                }
                let statements = roles.statements.into_iter().chain(schema).collect();
                let node =
                    Arc::new(SingleNode::open(None).await.map_err(|error| SqlError::from_session_error(&error))?);
                let tried = async {
                    let stage = TargetEnvironment { database: &target.database, locale: &locale, roles: &namesakes };
                    let trial = TrialRun::open(node.clone(), stage, &mut report).await?;
                    dry_run_migration(context, source, target, trial, statements, &mut report).await
                };
                let tried = tried.await;
                node.close().await.map_err(|error| SqlError::from_session_error(&error))?;
                accepted = tried?;
                tables.retain(|table| accepted.tables.contains(table));
            }
            Err(why) => {
                report.add(ReportLevel::Blocker, why, []);
                checks::check_tables(source, &tables, &mut report).await?;
            }
        }
        failback::check(source, &tables, ReportLevel::Note, &mut report).await?;
        capacity::check(source, target, &tables, &mut report).await?;
        let sql = format!("SELECT sum(pg_table_size(c.oid)) FROM {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION}");
        let [bytes] = source.session.row(&sql).await?;
        let size = HumanBytes(parse_count(&bytes));
        let heading = format!("PostgreSQL {}, {}: {count}, {size}", source.version, source.describe());
        let left_out = left_out::find_unmigrated_data(source, &(&tables | &accepted.sequences)).await?;
        Ok(MigrationPlan { heading, report, accepted, fingerprints, left_out })
    }
}

/// Goes through the steps of a move in their order: the schema, the rows, and the statements that wait for those.
async fn dry_run_migration(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    mut trial: TrialRun,
    mut statements: Vec<SchemaStatement>,
    report: &mut MigrationReport,
) -> Result<AcceptedSchema, MigrationStop> {
    let bar = context.progress_bar("check").with_finish(indicatif::ProgressFinish::AndClear);
    let late = dump::take_post_data_statements(&mut statements);
    bar.set_length(statements.len() as u64);
    let statements = trial.run(statements, &bar, report).await?;
    trial.check_routine_bodies(&statements, report).await?;
    bar.finish_and_clear();

    let (tables, sequences) =
        (trial.scratch.tables().await?, trial.scratch.query_relation_names(SEQUENCE_CONDITION).await?);
    let (moving, refused): (BTreeSet<RelationName>, BTreeSet<RelationName>) =
        source.publishable_tables().await?.into_iter().partition(|table| tables.contains(table));
    report.add_finding(ReportLevel::Loss, "these tables are refused, so their rows do not move", refused);
    let mut differences = ColumnDifferences::default();
    if checks::check_tables(source, &moving, report).await? {
        let fitting = checks::check_oversized_rows(source, &moving, report).await?;
        samples::check(context, source, &mut trial, &fitting, &mut differences, report).await?;
        // A database that exists may have other rules than a new one.
        let mut sides =
            ComparedDatabases(target.exists.then_some(target).into_iter().chain([&mut trial.scratch]).collect());
        text_semantics::check(context, &mut source.session, &mut sides, &moving, &mut differences).await?;
    }
    differences.add_to_report(report);
    trial.run(late, &bar, report).await?;
    trial.refusals.add_to_report(report);
    Ok(AcceptedSchema { statements, tables, sequences, locale: trial.locale, differences })
}

/// The fingerprints of the source's roles and schema, which do not depend on the target.
pub(super) async fn source_fingerprints(
    source: &mut SourceDatabase,
    schema: &[SchemaStatement],
) -> Result<Vec<String>, MigrationStop> {
    let database = source.database().to_owned();
    let roles = SourceRoles::read(source, &RoleNameClashes::default(), &database).await?;
    let watched = roles.statements.iter().chain(schema).filter(|statement| statement.is_watched);
    Ok(watched.map(SchemaStatement::fingerprint).collect())
}

async fn check_target(target: &mut TargetDatabase, report: &mut MigrationReport) -> Result<(), MigrationStop> {
    let [is_superuser, user] = target.row("SELECT current_setting('is_superuser'), current_user").await?;
    if is_superuser != "on" {
        report.add(ReportLevel::Blocker, format!("{} is no superuser of the target", quoted(&user)), []);
        return Ok(());
    }
    // The statement is rolled back. It fails on a cluster that still has nodes without replication.
    target.run("BEGIN").await?;
    let tried = target.run(&format!("CREATE PUBLICATION {PUBLICATION_NAME}_probe")).await;
    target.run("ROLLBACK").await?;
    match tried {
        Err(error) if is_transient(&error) => return Err(error.into()),
        Err(error) => {
            report.add(ReportLevel::Blocker, format!("the target cannot replicate: {}", error.message), error.hint)
        }
        Ok(()) => {}
    }
    if !target.exists {
        report.add(
            ReportLevel::Note,
            format!("the database {} is created at the target", quoted(&target.database)),
            [],
        );
        return Ok(());
    }
    let sql = format!(
        "SELECT c.relname FROM {USER_RELATIONS_SQL} AND c.relkind NOT IN ('i', 'I') \
         UNION SELECT nspname FROM pg_namespace WHERE oid >= 16384 AND nspname <> 'public' AND nspname !~ '^pg_' \
         UNION SELECT proname FROM pg_proc WHERE oid >= 16384 \
         UNION SELECT typname FROM pg_type WHERE oid >= 16384 AND typtype IN ('d', 'e') \
         UNION SELECT collname FROM pg_collation WHERE oid >= 16384 ORDER BY 1"
    );
    let objects = target.query_rows(&sql).await?;
    if !objects.is_empty() {
        let text = format!("the database {} of the target is not empty; name a new one", quoted(&target.database));
        report.add(ReportLevel::Blocker, text, [abbreviated_list(objects.iter().map(|[name]| quoted(name)))]);
    }
    Ok(())
}

/// Defaults of the source's server that an application notices, and that no statement of the move carries over.
async fn check_defaults(
    source: &mut SourceDatabase,
    database: &str,
    report: &mut MigrationReport,
) -> Result<(), MigrationStop> {
    let sql = "SELECT lower(name), reset_val FROM pg_settings WHERE name IN ('default_transaction_isolation', \
          'TimeZone', 'DateStyle', 'IntervalStyle', 'search_path', 'default_text_search_config') \
        AND reset_val NOT IN ('serializable', 'UTC', 'Etc/UTC', 'GMT', 'ISO, MDY', 'pg_catalog.english') \
        AND (name NOT IN ('IntervalStyle', 'search_path') OR reset_val <> boot_val) AND NOT EXISTS (\
          SELECT FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) AS item \
          WHERE d.datname = current_database() AND s.setrole = 0 AND starts_with(item, name || '=')) ORDER BY 1";
    let settings = source.session.query_rows(sql).await?.into_iter();
    let lines = settings
        .map(|[name, value]| format!("ALTER DATABASE {} SET {};", quoted(database), set_clause_for(&name, &value)));
    let text = "the target has other defaults; to keep the source's, type this at the target";
    report.add_finding(ReportLevel::Note, text, lines);
    Ok(())
}

/// The clause of `CREATE DATABASE` for the order of text that the target has, or will get.
async fn target_locale_clause(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    report: &mut MigrationReport,
) -> Result<String, MigrationStop> {
    let [provider, name] = source.session.row(DATABASE_LOCALE_QUERY).await?;
    let wanted = Locale::new(&provider, name);
    if provider == "c" && wanted != Locale::Bytes {
        report.add(
            ReportLevel::Note,
            "text sorts by Unicode's rules, which unlike glibc's do not ignore punctuation",
            [],
        );
    }
    if !target.exists {
        return Ok(wanted.create_database_clause());
    }
    let [provider, name] = target.row(DATABASE_LOCALE_QUERY).await?;
    let present = Locale::new(&provider, name);
    if present.language() != wanted.language() {
        let remedy = format!("CREATE DATABASE {} {};", quoted(&target.database), wanted.create_database_clause());
        let text = "the target's database sorts text in another order; name a new database, or create it so";
        report.add(ReportLevel::Loss, text, [remedy]);
    }
    Ok(present.create_database_clause())
}

#[derive(PartialEq, Eq)]
enum Locale {
    Bytes,
    Libc(String),
    Icu(String),
}

impl Locale {
    fn new(provider: &str, name: String) -> Locale {
        match (provider, name.split('.').next()) {
            ("i", _) => Locale::Icu(name),
            ("b", _) | (_, Some("C" | "POSIX")) => Locale::Bytes,
            _ => Locale::Libc(name),
        }
    }

    /// The same for `en_US.utf8` and `en-US`, which Quorate sorts alike.
    fn language(&self) -> Option<String> {
        let (Locale::Libc(name) | Locale::Icu(name)) = self else { return None };
        name.split('.').next().map(|name| name.replace('_', "-").to_ascii_lowercase())
    }

    fn create_database_clause(&self) -> String {
        match self {
            Locale::Bytes => "LOCALE 'C.UTF-8'".to_owned(),
            Locale::Libc(name) => {
                format!("LOCALE {}", literal(&format!("{}.UTF-8", name.split('.').next().unwrap_or(name))))
            }
            Locale::Icu(name) => format!("LOCALE_PROVIDER icu ICU_LOCALE {}", literal(name)),
        }
    }
}

fn report_roles(roles: &SourceRoles, report: &mut MigrationReport) {
    for (level, text, names) in [
        (ReportLevel::Loss, "passwords that are hashed with MD5 do not move; set them again", &roles.with_md5),
        (
            ReportLevel::Loss,
            "only a superuser of the source can read passwords; set them again",
            &roles.with_hidden_password,
        ),
        (
            ReportLevel::Note,
            "these roles have no password, and the source's pg_hba.conf does not move",
            &roles.without_password,
        ),
        (ReportLevel::Note, "these roles become superusers of the whole target", &roles.superusers),
        (ReportLevel::Note, "these roles exist at the target, and keep their attributes and passwords", &roles.kept),
    ] {
        report.add_finding(level, text, names.iter().map(|name| quoted(name)));
    }
}
