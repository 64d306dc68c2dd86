//! Looks at both sides, changes neither, and says what a move would do.

use super::super::Context;
use super::super::units::counted;
use super::dump::{self, Statement};
use super::report::{Level, Report};
use super::roles::{Roles, assignment};
use super::source::{NAME, Source};
use super::sql::{PUBLISHABLE, RELATIONS, number, some};
use super::stop::{Stop, is_passing};
use super::target::Target;
use super::trial::{self, Accepted, Stage};
use super::{capacity, checks, left_out};
use crate::render::quoted;
use crate::repl::literal;
use indicatif::HumanBytes;
use std::collections::BTreeSet;

/// The provider and the locale of the current database. PostgreSQL 17 has renamed the column of the latter.
const LOCALE: &str = "SELECT datlocprovider, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', \
    datcollate) FROM pg_database d WHERE datname = current_database()";

pub(super) struct Plan {
    pub(super) heading: String,
    pub(super) report: Report,
    pub(super) accepted: Accepted,
    /// The fingerprints of the source's schema.
    pub(super) fingerprints: Vec<String>,
    pub(super) left_out: BTreeSet<String>,
}

impl Plan {
    pub(super) async fn make(context: &Context, source: &mut Source, target: &mut Target) -> Result<Plan, Stop> {
        let mut report = Report::default();
        let schema = dump::schema(source);
        if source.publication().await?.is_some() {
            let text = "another move from this source is under way; finish it, or give it up";
            report.add(Level::Blocker, text, ["quorate migrate SOURCE [TARGET] --abandon".to_owned()]);
        }
        checks::server(source, &mut report).await?;
        checks::unpublished(source, &mut report).await?;
        checks::money(source, &mut report).await?;
        check_target(target, &mut report).await?;
        check_defaults(source, &target.database, &mut report).await?;
        let locale = locale(source, target, &mut report).await?;
        let existing: BTreeSet<String> =
            target.rows("SELECT rolname FROM pg_roles").await?.into_iter().map(|[name]| name).collect();
        let roles = Roles::read(source, &existing, &target.database).await?;
        report_roles(&roles, &mut report);

        let mut tables = source.tables().await?;
        let count = counted(tables.len() as u64, "table");
        let (mut accepted, mut fingerprints) = (Accepted::default(), Vec::new());
        match schema.await {
            Ok(schema) => {
                fingerprints = self::fingerprints(source, &schema).await?;
                let statements: Vec<Statement> = roles.statements.into_iter().chain(schema).collect();
                let stage = Stage { database: &target.database, locale: &locale, roles: &existing };
                let bar = context.bar("check").with_finish(indicatif::ProgressFinish::AndClear);
                accepted = trial::run(stage, &statements, &bar, &mut report).await?;
                let refused = tables.difference(&accepted.tables);
                report.list(Level::Loss, "these tables are refused, so their rows do not move", refused);
                tables.retain(|table| accepted.tables.contains(table));
            }
            Err(why) => report.add(Level::Blocker, why, []),
        }
        if checks::tables(source, &tables, &mut report).await? {
            checks::large_rows(source, &tables, &mut report).await?;
        }
        capacity::check(source, target, &tables, &mut report).await?;
        let sql = format!("SELECT sum(pg_table_size(c.oid)) FROM {RELATIONS} AND {PUBLISHABLE}");
        let [bytes] = source.session.row(&sql).await?;
        let size = HumanBytes(number(&bytes));
        let heading = format!("PostgreSQL {}, {}: {count}, {size}", source.version, source.describe());
        let left_out = left_out::find(source, &(&tables | &accepted.sequences)).await?;
        Ok(Plan { heading, report, accepted, fingerprints, left_out })
    }
}

/// The fingerprints of the source's roles and schema, which do not depend on the target.
pub(super) async fn fingerprints(source: &mut Source, schema: &[Statement]) -> Result<Vec<String>, Stop> {
    let database = source.database().to_owned();
    let roles = Roles::read(source, &BTreeSet::new(), &database).await?;
    let watched = roles.statements.iter().chain(schema).filter(|statement| statement.is_watched);
    Ok(watched.map(Statement::fingerprint).collect())
}

async fn check_target(target: &mut Target, report: &mut Report) -> Result<(), Stop> {
    let [is_superuser, user] = target.row("SELECT current_setting('is_superuser'), current_user").await?;
    if is_superuser != "on" {
        report.add(Level::Blocker, format!("{} is no superuser of the target", quoted(&user)), []);
        return Ok(());
    }
    // The statement is rolled back. It fails on a cluster that still has nodes without replication.
    target.run("BEGIN").await?;
    let tried = target.run(&format!("CREATE PUBLICATION {NAME}_probe")).await;
    target.run("ROLLBACK").await?;
    match tried {
        Err(error) if is_passing(&error) => return Err(error.into()),
        Err(error) => report.add(Level::Blocker, format!("the target cannot replicate: {}", error.message), error.hint),
        Ok(()) => {}
    }
    if !target.exists {
        report.add(Level::Note, format!("the database {} is created at the target", quoted(&target.database)), []);
        return Ok(());
    }
    let sql = format!(
        "SELECT c.relname FROM {RELATIONS} AND c.relkind NOT IN ('i', 'I') \
         UNION SELECT nspname FROM pg_namespace WHERE oid >= 16384 AND nspname <> 'public' AND nspname !~ '^pg_' \
         UNION SELECT proname FROM pg_proc WHERE oid >= 16384 \
         UNION SELECT typname FROM pg_type WHERE oid >= 16384 AND typtype IN ('d', 'e') \
         UNION SELECT collname FROM pg_collation WHERE oid >= 16384 ORDER BY 1"
    );
    let objects = target.rows(&sql).await?;
    if !objects.is_empty() {
        let text = format!("the database {} of the target is not empty; name a new one", quoted(&target.database));
        report.add(Level::Blocker, text, [some(objects.iter().map(|[name]| quoted(name)))]);
    }
    Ok(())
}

/// Defaults of the source's server that an application notices, and that no statement of the move carries over.
async fn check_defaults(source: &mut Source, database: &str, report: &mut Report) -> Result<(), Stop> {
    let sql = "SELECT lower(name), reset_val FROM pg_settings WHERE name IN ('default_transaction_isolation', \
          'TimeZone', 'DateStyle', 'IntervalStyle', 'search_path', 'default_text_search_config') \
        AND reset_val NOT IN ('serializable', 'UTC', 'Etc/UTC', 'GMT', 'ISO, MDY', 'pg_catalog.english') \
        AND (name NOT IN ('IntervalStyle', 'search_path') OR reset_val <> boot_val) AND NOT EXISTS (\
          SELECT FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) AS item \
          WHERE d.datname = current_database() AND s.setrole = 0 AND starts_with(item, name || '=')) ORDER BY 1";
    let settings = source.session.rows(sql).await?.into_iter();
    let lines =
        settings.map(|[name, value]| format!("ALTER DATABASE {} SET {};", quoted(database), assignment(&name, &value)));
    let text = "the target has other defaults; to keep the source's, type this at the target";
    report.list(Level::Note, text, lines);
    Ok(())
}

/// The clause of `CREATE DATABASE` for the order of text that the target has, or will get.
async fn locale(source: &mut Source, target: &mut Target, report: &mut Report) -> Result<String, Stop> {
    let [provider, name] = source.session.row(LOCALE).await?;
    let wanted = Locale::new(&provider, name);
    if provider == "c" && wanted != Locale::Bytes {
        report.add(Level::Note, "text sorts by Unicode's rules, which unlike glibc's do not ignore punctuation", []);
    }
    if !target.exists {
        return Ok(wanted.clause());
    }
    let [provider, name] = target.row(LOCALE).await?;
    let present = Locale::new(&provider, name);
    if present.language() != wanted.language() {
        let remedy = format!("CREATE DATABASE {} {};", quoted(&target.database), wanted.clause());
        let text = "the target's database sorts text in another order; name a new database, or create it so";
        report.add(Level::Loss, text, [remedy]);
    }
    Ok(present.clause())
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

    fn clause(&self) -> String {
        match self {
            Locale::Bytes => "LOCALE 'C.UTF-8'".to_owned(),
            Locale::Libc(name) => {
                format!("LOCALE {}", literal(&format!("{}.UTF-8", name.split('.').next().unwrap_or(name))))
            }
            Locale::Icu(name) => format!("LOCALE_PROVIDER icu ICU_LOCALE {}", literal(name)),
        }
    }
}

fn report_roles(roles: &Roles, report: &mut Report) {
    for (level, text, names) in [
        (Level::Loss, "passwords that are hashed with MD5 do not move; set them again", &roles.with_md5),
        (Level::Loss, "only a superuser of the source can read passwords; set them again", &roles.with_hidden_password),
        (Level::Note, "these roles have no password, and the target has no pg_hba.conf", &roles.without_password),
        (Level::Note, "these roles become superusers of the whole target", &roles.superusers),
        (Level::Note, "these roles exist at the target, and keep their attributes and passwords", &roles.kept),
    ] {
        report.list(level, text, names.iter().map(|name| quoted(name)));
    }
}
