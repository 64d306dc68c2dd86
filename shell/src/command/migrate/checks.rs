//! The findings that the source's catalog and settings give.

use super::super::units::pluralize;
use super::report::{MigrationReport, ReportLevel};
use super::source::SourceDatabase;
use super::sql::{
    PUBLISHABLE_CONDITION, RelationName, UNLOGGED_CONDITION, USER_RELATIONS_SQL, parse_count, quote_identifier,
};
use crate::render::quoted;
use quorate_pgclient::Error;
use std::collections::{BTreeMap, BTreeSet};

/// The largest row that Quorate stores, in bytes.
const MAX_ROW_BYTES: u64 = 7 << 20;
/// PostgreSQL's best compression leaves a 255th, so a value that is stored in fewer bytes fits into a row.
const SAFE_COMPRESSED_VALUE_BYTES: u64 = MAX_ROW_BYTES / 256;
/// Slots and senders that a subscription needs during its first copy.
const REQUIRED_SLOTS_AND_SENDERS: u64 = 2;
/// Types that Quorate hashes as PostgreSQL does, by the input type of their operator class.
const HASH_COMPATIBLE_TYPES: &str = "'bool', 'int2', 'int4', 'int8', 'numeric', 'float4', 'float8', 'text', 'bpchar', \
    'citext', 'bytea', 'date', 'time', 'timestamp', 'timestamptz', 'uuid'";

/// The settings and rights that the subscription needs.
pub(super) async fn check_server_settings(
    source: &mut SourceDatabase,
    report: &mut MigrationReport,
) -> Result<(), Error> {
    let sql = "SELECT current_setting('wal_level'), pg_is_in_recovery(), \
        current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots), \
        current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication), \
        has_database_privilege(current_database(), 'CREATE'), current_database(), \
        current_setting('max_slot_wal_keep_size'), current_setting('server_encoding')";
    let [level, is_standby, slots, senders, may_create, database, kept, encoding] = source.session.row(sql).await?;
    let user = quoted(source.user());
    if is_standby == "t" {
        report.add(ReportLevel::Blocker, "the source is a standby; name its primary", []);
    }
    if level != "logical" {
        let text = format!("wal_level is {level}; type this at the source, and restart it");
        report.add(ReportLevel::Blocker, text, ["ALTER SYSTEM SET wal_level = logical;".to_owned()]);
    }
    for (setting, free) in [("max_replication_slots", &slots), ("max_wal_senders", &senders)] {
        if parse_count(free) < REQUIRED_SLOTS_AND_SENDERS {
            let text = format!(
                "{setting} leaves {free} free, and a move needs {REQUIRED_SLOTS_AND_SENDERS}; raise it and restart"
            );
            report.add(ReportLevel::Blocker, text, []);
        }
    }
    if may_create != "t" {
        let remedy = format!("GRANT CREATE ON DATABASE {} TO {user};", quoted(&database));
        report.add(ReportLevel::Blocker, format!("{user} may not create a publication"), [remedy]);
    }
    match source.check_replication_login().await {
        Err(error) if error.is_connection_lost() => return Err(error),
        Err(error) => {
            let remedy = (error.sqlstate == "42501").then(|| format!("ALTER ROLE {user} REPLICATION;"));
            report.add(
                ReportLevel::Blocker,
                format!("the source refuses a connection for replication: {error}"),
                remedy,
            );
        }
        Ok(()) => {}
    }
    if kept != "-1" {
        let text = format!("max_slot_wal_keep_size is {kept}: a move that falls further behind has to begin anew");
        report.add(ReportLevel::Note, text, []);
    }
    match encoding.as_str() {
        "UTF8" => {}
        "SQL_ASCII" => {
            report.add(ReportLevel::Loss, "the encoding is SQL_ASCII: a text that is not UTF-8 stops the move", [])
        }
        other => report.add(ReportLevel::Note, format!("text is converted from {other} to UTF-8"), []),
    }
    let sql = "SELECT gid FROM pg_prepared_xacts ORDER BY prepared";
    let prepared = source.session.query_rows(sql).await?.into_iter().map(|[name]| name);
    report.add_finding(ReportLevel::Note, "the copy begins only when these prepared transactions have ended", prepared);
    Ok(())
}

/// The things that have no place in a publication.
pub(super) async fn check_unpublishable_objects(
    source: &mut SourceDatabase,
    report: &mut MigrationReport,
) -> Result<(), Error> {
    for (level, text, condition) in [
        (ReportLevel::Loss, "unlogged tables arrive without their rows", UNLOGGED_CONDITION),
        (ReportLevel::Loss, "foreign tables do not move", "c.relkind = 'f'"),
        (ReportLevel::Note, "materialized views are not copied, but refreshed at the target", "c.relkind = 'm'"),
        (
            ReportLevel::Note,
            "triggers of these tables fire for replicas too: not during the move, but at the source on the way back",
            "c.oid IN (SELECT tgrelid FROM pg_trigger WHERE tgenabled IN ('A', 'R'))",
        ),
        (ReportLevel::Blocker, "the role may not read these sequences", UNREADABLE_SEQUENCE_FILTER),
    ] {
        report.add_finding(level, text, source.session.query_relation_names::<Vec<_>>(condition).await?);
    }
    let [objects] = source.session.row("SELECT count(*) FROM pg_largeobject_metadata").await?;
    if parse_count(&objects) > 0 {
        let text = format!("large objects do not move, and the source has {objects}; keep them in bytea columns");
        report.add(ReportLevel::Loss, text, []);
    }
    let sql = "SELECT 'publication', pubname FROM pg_publication WHERE pubname <> 'quorate_migrate' \
        UNION ALL SELECT 'subscription', subname \
        FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() ORDER BY 1, 2";
    let others =
        source.session.query_rows(sql).await?.into_iter().map(|[kind, name]| format!("{kind} {}", quoted(&name)));
    report.add_finding(
        ReportLevel::Loss,
        "publications and subscriptions do not move; create them again afterwards",
        others,
    );
    Ok(())
}

const UNREADABLE_SEQUENCE_FILTER: &str = "CASE WHEN c.relkind = 'S' THEN \
    NOT (has_sequence_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE')) END";

/// An amount of `money` is stored in the smallest unit of `lc_monetary`. Both sides are read in cents, so the comparison
/// cannot notice another unit.
pub(super) async fn check_money_locale(source: &mut SourceDatabase, report: &mut MigrationReport) -> Result<(), Error> {
    let [decimals] = source.session.row("SET LOCAL lc_monetary TO DEFAULT; SELECT scale(0::money::numeric)").await?;
    if decimals != "2" {
        let condition = "c.relkind IN ('r', 'c') AND EXISTS (SELECT FROM pg_attribute a JOIN pg_type t \
            ON t.oid = a.atttypid WHERE a.attrelid = c.oid AND 'money'::regtype IN (t.oid, t.typelem, t.typbasetype))";
        let text = format!(
            "money has {decimals} decimals at the source and 2 at the target, so amounts change; make these numeric"
        );
        report.add_finding(ReportLevel::Loss, &text, source.session.query_relation_names::<Vec<_>>(condition).await?);
    }
    Ok(())
}

/// The reasons for which one of `tables` must not be published. Returns whether the role can read them all.
pub(super) async fn check_tables(
    source: &mut SourceDatabase,
    tables: &BTreeSet<RelationName>,
    report: &mut MigrationReport,
) -> Result<bool, Error> {
    let mut is_readable = true;
    for (text, condition) in [
        (
            "the role must own these tables to publish them, and may use their schemas",
            "NOT (pg_has_role(c.relowner, 'USAGE') AND has_schema_privilege(n.oid, 'USAGE') \
             AND has_table_privilege(c.oid, 'SELECT'))",
        ),
        (
            "the role needs UPDATE, DELETE or TRUNCATE on these tables, to lock them for the switch",
            "pg_has_role(c.relowner, 'USAGE') AND NOT has_table_privilege(c.oid, 'UPDATE, DELETE, TRUNCATE')",
        ),
        ("row security would hide rows of these tables; use a role with BYPASSRLS", "row_security_active(c.oid)"),
    ] {
        let found: BTreeSet<RelationName> =
            source.session.query_relation_names(&format!("{PUBLISHABLE_CONDITION} AND {condition}")).await?;
        is_readable &= found.is_disjoint(tables);
        report.add_finding(ReportLevel::Blocker, text, found.intersection(tables));
    }
    // An identity is a unique index that is checked at once, over whole columns without NULL.
    let sql = format!(
        "SELECT n.nspname, c.relname, (SELECT x.relname FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid \
           WHERE i.indrelid = c.oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL \
           AND i.indexprs IS NULL AND NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid \
             AND a.attnum = ANY (i.indkey) AND (NOT a.attnotnull OR a.attgenerated <> '')) ORDER BY i.indisprimary DESC, x.relname LIMIT 1) \
         FROM {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} AND c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index i \
           WHERE i.indrelid = c.oid AND i.indimmediate AND i.indisvalid \
           AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END) ORDER BY 1, 2"
    );
    let remedies =
        source.session.query_rows(&sql).await?.into_iter().filter_map(|[schema, name, index]: [String; 3]| {
            let table = Some(RelationName::new(schema, name)).filter(|table| tables.contains(table))?;
            let identity = if index.is_empty() { "FULL".to_owned() } else { format!("USING INDEX {}", quoted(&index)) };
            Some(format!("ALTER TABLE {table} REPLICA IDENTITY {identity};"))
        });
    let text =
        "once published, tables without a replica identity would refuse UPDATE and DELETE; type this at the source";
    report.add_finding(ReportLevel::Blocker, text, remedies);
    // Generated columns are not sent. From version 18 on the source then refuses the write, even with the identity FULL.
    let sql = format!(
        "SELECT n.nspname, c.relname, a.attname FROM pg_attribute a, {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} AND a.attrelid = c.oid \
         AND a.attgenerated <> '' AND NOT a.attisdropped AND (c.relreplident = 'f' AND {} OR EXISTS (SELECT FROM pg_index i \
           WHERE i.indrelid = c.oid AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]) \
           AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END)) ORDER BY 1, 2, 3",
        source.version >= 18
    );
    let found = source.session.query_rows(&sql).await?.into_iter().filter_map(|[schema, name, column]: [String; 3]| {
        Some(RelationName::new(schema, name))
            .filter(|table| tables.contains(table))
            .map(|table| table.column_label(&column))
    });
    let text = "the source would not send these generated columns of replica identities, so UPDATE and DELETE would fail; \
        choose a unique index without them, with ALTER TABLE ... REPLICA IDENTITY USING INDEX";
    report.add_finding(ReportLevel::Blocker, text, found);
    let condition = format!(
        "EXISTS (SELECT FROM pg_partitioned_table p, unnest(p.partclass::oid[]) AS key (class) \
         JOIN pg_opclass o ON o.oid = key.class JOIN pg_type t ON t.oid = o.opcintype \
         WHERE p.partrelid = c.oid AND p.partstrat = 'h' AND t.typname NOT IN ({HASH_COMPATIBLE_TYPES}))"
    );
    let text = "the hash of these tables' keys would put rows into other partitions; move such a database with pg_dump";
    report.add_finding(ReportLevel::Blocker, text, source.session.query_relation_names::<Vec<_>>(&condition).await?);
    // A subscription writes to a partition as the one of its owners and its parents' whose rights all of them have.
    let condition = "c.relispartition AND (WITH owners AS (SELECT t.relowner AS id FROM pg_partition_ancestors(c.oid) a \
        JOIN pg_class t ON t.oid = a.relid JOIN pg_roles r ON r.oid = t.relowner WHERE NOT r.rolsuper) \
        SELECT bool_and(EXISTS (SELECT FROM owners o WHERE NOT pg_has_role(o.id, l.id, 'USAGE'))) FROM owners l)";
    let found: BTreeSet<RelationName> = source.session.query_relation_names(condition).await?;
    let text = "these partitions and their parents have unrelated owners; give them one owner";
    report.add_finding(ReportLevel::Blocker, text, found.intersection(tables));
    Ok(is_readable)
}

/// Looks for rows that Quorate cannot store. This reads the tables that have values out of line, but unpacks only
/// large values. Returns the tables that have none.
pub(super) async fn check_oversized_rows(
    source: &mut SourceDatabase,
    tables: &BTreeSet<RelationName>,
    report: &mut MigrationReport,
) -> Result<BTreeSet<RelationName>, Error> {
    let mut fitting = tables.clone();
    let sql = format!(
        "SELECT n.nspname, c.relname, a.attname, a.atttypid IN ('text'::regtype, 'varchar'::regtype, 'bytea'::regtype) \
         FROM pg_attribute a, {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} AND a.attrelid = c.oid AND a.attlen = -1 \
         AND NOT a.attisdropped AND pg_relation_size(nullif(c.reltoastrelid, 0)) >= {SAFE_COMPRESSED_VALUE_BYTES}"
    );
    let mut sizes: BTreeMap<RelationName, [Vec<String>; 2]> = BTreeMap::new();
    for [schema, name, column, is_plain] in source.session.query_rows(&sql).await? {
        let (column, [known, estimated]) =
            (quote_identifier(&column), sizes.entry(RelationName::new(schema, name)).or_default());
        if is_plain == "t" {
            known.push(format!(" + coalesce(octet_length({column}), 0)"));
        } else {
            estimated.push(format!(
                " + CASE WHEN pg_column_size({column}) >= {SAFE_COMPRESSED_VALUE_BYTES} THEN octet_length({column}::text) ELSE 0 END"
            ));
        }
    }
    for (table, [known, estimated]) in sizes.iter().filter(|(table, _)| tables.contains(table)) {
        let sql = format!(
            "SELECT count(*) FILTER (WHERE known > {MAX_ROW_BYTES}), count(*) FILTER (WHERE known + estimated > {MAX_ROW_BYTES}) \
             FROM (SELECT 0::int8{} AS known, 0::int8{} AS estimated FROM ONLY {}) AS sizes",
            known.concat(),
            estimated.concat(),
            table.to_quoted_sql()
        );
        let (level, text, rows) = match source.session.row::<2>(&sql).await?.map(|count| parse_count(&count)) {
            [0, 0] => continue,
            [0, rows] => {
                (ReportLevel::Loss, "rows have more than 7 MiB as text, and stop the move if they do not fit", rows)
            }
            [rows, _] => (ReportLevel::Blocker, "rows have more than 7 MiB; divide their values", rows),
        };
        report.add(level, text, [format!("{table}: {}", pluralize(rows, "row"))]);
        fitting.remove(table);
    }
    Ok(fitting)
}
