//! The roles whose names the target has already.
//!
//! The target's role stands in for the source's if it can do no more. Otherwise it would lend its rights to the source's
//! views, routines and members, so the source's role moves under another name. A later move finds it there.

use super::dump::SchemaStatement;
use super::report::{MigrationReport, ReportLevel};
use super::roles::{PG16_CREATEROLE_SETTING, ROLE_ATTRIBUTES};
use super::source::SourceDatabase;
use super::sql::quote_identifier;
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use crate::render::quoted;
use crate::repl::{TokenKind, literal, tokenize};
use std::collections::{BTreeMap, BTreeSet};

/// The bytes of a name that leave room for a suffix.
const MAX_NAME_STEM_BYTES: usize = 50;
/// CREATEROLE as PostgreSQL 15 has it, beside the attribute itself.
const PG15_CREATEROLE_LABEL: &str = "CREATEROLE over all roles";

/// The powers of a role.
#[derive(Default)]
struct RolePrivileges {
    attributes: Vec<&'static str>,
    /// Roles, each with a word that `pg_has_role` affirms.
    memberships: BTreeSet<(String, String)>,
}

impl RolePrivileges {
    fn is_superuser(&self) -> bool {
        self.attributes.contains(&"SUPERUSER")
    }
}

type PrivilegesByRole = BTreeMap<String, RolePrivileges>;

#[derive(Default)]
pub(super) struct RoleNameClashes {
    target: PrivilegesByRole,
    /// The new names, by the old ones.
    pub(super) renamed: BTreeMap<String, String>,
}

impl RoleNameClashes {
    /// `has_options`: whether the target's memberships may have the options of PostgreSQL 16.
    pub(super) async fn find(
        source: &mut SourceDatabase,
        target: &mut TargetDatabase,
        has_options: bool,
        report: &mut MigrationReport,
    ) -> Result<RoleNameClashes, MigrationStop> {
        let is_narrow = format!("'{PG16_CREATEROLE_SETTING}=on' = ANY (rolconfig)");
        let mut there = privileges_from_rows(target.query_rows(&role_attributes_query(&is_narrow)).await?);
        let is_newer = source.version >= 16;
        let mut here =
            privileges_from_rows(source.session.query_rows(&role_attributes_query(&is_newer.to_string())).await?);
        add_memberships(&mut there, target.query_rows(&memberships_query(has_options)).await?);
        add_memberships(&mut here, source.session.query_rows(&memberships_query(is_newer)).await?);

        let mut namesakes = RoleNameClashes { target: there, renamed: BTreeMap::new() };
        let reasons = namesakes.choose_names(&here);
        let lines = namesakes.renamed.iter().zip(reasons.values());
        let text = "these roles can do more at the target, so they move under new names, with which their clients must \
            log in; to keep a name, rename the target's role first";
        let line = |((old, new), why): ((&String, &String), _)| {
            format!("{} becomes {}: the target's {why}", quoted(old), quoted(new))
        };
        report.add_finding(ReportLevel::Loss, text, lines.map(line));

        let sql = "SELECT DISTINCT r.rolname FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.roleid \
            JOIN pg_roles u ON u.oid = m.member WHERE r.rolname ~ '^pg_' AND u.rolname !~ '^pg_'";
        for [name] in source.session.query_rows(sql).await? {
            let why = here.get(&name).and_then(|powers| namesakes.extra_target_privilege(&name, powers, true));
            let text =
                "these predefined roles would give their members more than at the source; revoke that at the target";
            report.add_finding(ReportLevel::Blocker, text, why.map(|why| format!("{name} {why}")));
        }
        Ok(namesakes)
    }

    /// The name of a role of the source at the target.
    pub(super) fn name<'n>(&'n self, name: &'n str) -> &'n str {
        self.renamed.get(name).map_or(name, String::as_str)
    }

    /// Whether the target has a role for this one of the source.
    pub(super) fn has_target_counterpart(&self, name: &str) -> bool {
        self.target.contains_key(self.name(name))
    }

    pub(super) fn is_at_target(&self, name: &str) -> bool {
        self.target.contains_key(name)
    }

    /// Renames until no role gains anything, and returns the reason for each. Memberships are compared last, since a
    /// new name changes those of other roles.
    fn choose_names(&mut self, source: &PrivilegesByRole) -> BTreeMap<String, String> {
        let (mut reasons, mut attempts) = (BTreeMap::new(), BTreeMap::<&String, u32>::new());
        for by_memberships in [false, true] {
            while let Some((name, why)) = source
                .iter()
                .filter(|(name, _)| !name.starts_with("pg_"))
                .find_map(|(name, powers)| Some((name, self.extra_target_privilege(name, powers, by_memberships)?)))
            {
                reasons.entry(name.clone()).or_insert(why);
                let (stem, attempt) =
                    (&name[..name.floor_char_boundary(MAX_NAME_STEM_BYTES)], attempts.entry(name).or_default());
                let new = loop {
                    *attempt += 1;
                    let new = if *attempt == 1 { format!("{stem}_moved") } else { format!("{stem}_moved_{attempt}") };
                    if !source.contains_key(&new) && !self.renamed.values().any(|taken| *taken == new) {
                        break new;
                    }
                };
                self.renamed.insert(name.clone(), new);
            }
        }
        reasons
    }

    /// A power that the target's role has, and the source's lacks.
    fn extra_target_privilege(&self, name: &str, source: &RolePrivileges, by_memberships: bool) -> Option<String> {
        let target = self.target.get(self.name(name)).filter(|_| !source.is_superuser())?;
        if let Some(attribute) = target.attributes.iter().find(|attribute| !source.attributes.contains(attribute)) {
            return Some(format!("has {attribute}"));
        }
        let held = BTreeSet::from_iter(source.memberships.iter().map(|(role, how)| (self.name(role), how)));
        let (role, _) =
            target.memberships.iter().find(|(role, how)| by_memberships && !held.contains(&(role.as_str(), how)))?;
        Some(format!("has more rights as a member of {}", quoted(role)))
    }

    /// The statements that give another cluster the target's roles, as far as the code of tables depends on them.
    pub(super) fn placeholder_role_statements(&self) -> Vec<String> {
        let (mut roles, mut grants) = (Vec::new(), Vec::new());
        for (name, powers) in self.target.iter().filter(|(name, _)| !name.starts_with("pg_")) {
            let (name, attribute) = (quote_identifier(name), if powers.is_superuser() { " SUPERUSER" } else { "" });
            roles.push(format!("CREATE ROLE IF NOT EXISTS {name}{attribute}"));
            let inherited = powers.memberships.iter().filter(|(_, how)| how == "USAGE");
            grants.extend(inherited.map(|(role, _)| format!("GRANT {} TO {name}", quote_identifier(role))));
        }
        roles.into_iter().chain(grants).collect()
    }

    /// Puts the new names into the schema, and reports the strings that may still mean the old ones.
    pub(super) fn apply(&self, schema: &mut [SchemaStatement], report: &mut MigrationReport) {
        if self.renamed.is_empty() {
            return;
        }
        for statement in schema {
            statement.rename_roles(&self.renamed);
            let sql = &statement.sql;
            let strings = || tokenize(sql).filter(|piece| piece.token == TokenKind::Text).map(|piece| piece.text(sql));
            let has_word = |text: &str, name: &str| {
                text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name)
            };
            let is_named = |name: &String| strings().any(|text| has_word(text, name) || text.contains(&literal(name)));
            if statement.is_session_setup() || sql.starts_with("COMMENT ") || !self.renamed.keys().any(is_named) {
                continue;
            }
            let (level, text) = match ["CREATE POLICY ", "CREATE VIEW "].iter().any(|start| sql.starts_with(start)) {
                true => (
                    ReportLevel::Blocker,
                    "these would show other rows, since they have a renamed role in a string; rename the target's role, or the source's",
                ),
                false => (ReportLevel::Loss, "these have the old name of a renamed role in a string"),
            };
            report.add(level, text, [statement.display_prefix()]);
        }
    }
}

/// The query for [`privileges_from_rows`]. `is_narrow` is the condition for the CREATEROLE of PostgreSQL 16.
fn role_attributes_query(is_narrow: &str) -> String {
    format!(
        "SELECT rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls, rolcanlogin, \
         rolcreaterole AND ({is_narrow}) IS NOT TRUE FROM pg_roles"
    )
}

fn privileges_from_rows(rows: Vec<[String; 9]>) -> PrivilegesByRole {
    let powers = |[name, flags @ ..]: [String; 9]| {
        let words = ROLE_ATTRIBUTES.into_iter().chain(["LOGIN", PG15_CREATEROLE_LABEL]);
        let attributes = words.zip(flags).filter_map(|(word, flag)| (flag == "t").then_some(word)).collect();
        (name, RolePrivileges { attributes, memberships: BTreeSet::new() })
    };
    rows.into_iter().map(powers).collect()
}

/// The query for the direct and indirect memberships of all roles but superusers.
fn memberships_query(has_options: bool) -> String {
    let set = if has_options { "SET" } else { "MEMBER" };
    format!(
        "SELECT u.rolname, r.rolname, how FROM pg_roles u, pg_roles r, (VALUES ('MEMBER', 'MEMBER'), ('USAGE', 'USAGE'), \
           ('SET', '{set}'), ('ADMIN', 'MEMBER WITH ADMIN OPTION')) AS kinds (how, asked) \
         WHERE u.oid IN (SELECT member FROM pg_auth_members) AND r.oid IN (SELECT roleid FROM pg_auth_members) \
         AND NOT u.rolsuper AND u.oid <> r.oid AND pg_has_role(u.oid, r.oid, asked)"
    )
}

fn add_memberships(side: &mut PrivilegesByRole, rows: Vec<[String; 3]>) {
    for [member, role, how] in rows {
        side.entry(member).or_default().memberships.insert((role, how));
    }
}
