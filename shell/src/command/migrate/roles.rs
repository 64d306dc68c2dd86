//! The statements for what pg_dump leaves to other programs: roles, and the owner, rights and settings of the database.

use super::dump::SchemaStatement;
use super::role_clashes::RoleNameClashes;
use super::source::SourceDatabase;
use super::sql::quote_identifier;
use crate::render::quoted;
use crate::repl::literal;
use quorate_pgclient::Error;
use std::collections::BTreeSet;

/// Settings whose values are lists of names, each of which `SET` takes as a string of its own.
const LIST_VALUED_SETTINGS: [&str; 4] =
    ["search_path", "temp_tablespaces", "session_preload_libraries", "local_preload_libraries"];
pub(super) const ROLE_ATTRIBUTES: [&str; 6] =
    ["SUPERUSER", "INHERIT", "CREATEROLE", "CREATEDB", "REPLICATION", "BYPASSRLS"];
/// The setting that gives a role the CREATEROLE of PostgreSQL 16.
pub(super) const PG16_CREATEROLE_SETTING: &str = quorate::sql::catalog::CREATEROLE_NEEDS_ADMIN;

#[derive(Default)]
pub(super) struct SourceRoles {
    pub(super) statements: Vec<SchemaStatement>,
    /// Roles that the target has already, and that keep their attributes and passwords.
    pub(super) kept: Vec<String>,
    pub(super) superusers: Vec<String>,
    /// Roles whose passwords are hashed with MD5.
    pub(super) with_md5: Vec<String>,
    /// Roles that log in, and whose passwords this session may not read.
    pub(super) with_hidden_password: Vec<String>,
    /// Roles that log in without a password of their own.
    pub(super) without_password: Vec<String>,
    /// Roles that need the CREATEROLE or the memberships of PostgreSQL 16.
    pub(super) limited: BTreeSet<String>,
}

impl SourceRoles {
    /// Reads all roles of the source's server. `database` is the name at the target.
    pub(super) async fn read(
        source: &mut SourceDatabase,
        namesakes: &RoleNameClashes,
        database: &str,
    ) -> Result<SourceRoles, Error> {
        let mut roles = SourceRoles::default();
        roles.read_roles(source, namesakes).await?;
        roles.read_memberships(source, namesakes).await?;
        roles.read_database(source, namesakes, &quote_identifier(database)).await?;
        Ok(roles)
    }

    /// Adds a statement that may change during the move: operators stop writers with these.
    fn add(&mut self, sql: String) {
        self.statements.push(SchemaStatement { sql, is_watched: false });
    }

    /// Adds a statement whose change `--finish` objects to.
    fn add_fingerprinted_statement(&mut self, sql: String) {
        self.statements.push(SchemaStatement { sql, is_watched: true });
    }

    fn add_comment(&mut self, object: &str, comment: &str) {
        if !comment.is_empty() {
            self.add_fingerprinted_statement(format!("COMMENT ON {object} IS {}", literal(comment)));
        }
    }

    async fn read_roles(&mut self, source: &mut SourceDatabase, namesakes: &RoleNameClashes) -> Result<(), Error> {
        let sees_passwords = source.session.row("SELECT has_table_privilege('pg_authid', 'SELECT')").await? == ["t"];
        let (password, table) = if sees_passwords { ("rolpassword", "pg_authid") } else { ("NULL", "pg_roles") };
        let sql = format!(
            "SELECT rolname, {password}, rolconnlimit, rolvaliduntil, shobj_description(oid, 'pg_authid'), rolcanlogin, \
             rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls \
             FROM {table} WHERE rolname !~ '^pg_' ORDER BY 1"
        );
        for [name, password, limit, until, comment, logs_in, flags @ ..] in
            source.session.query_rows::<12>(&sql).await?
        {
            let (exists, name) = (namesakes.has_target_counterpart(&name), namesakes.name(&name).to_owned());
            if exists {
                self.kept.push(name);
                continue;
            }
            let role = quote_identifier(&name);
            let held: Vec<&str> = ROLE_ATTRIBUTES
                .into_iter()
                .zip(flags)
                .filter_map(|(word, flag)| (flag == "t").then_some(word))
                .collect();
            let words =
                ROLE_ATTRIBUTES.map(|word| if held.contains(&word) { word.to_owned() } else { format!("NO{word}") });
            self.add_fingerprinted_statement(format!("CREATE ROLE {role}"));
            self.add_fingerprinted_statement(format!("ALTER ROLE {role} {}", words.join(" ")));
            if source.version >= 16 && held.contains(&"CREATEROLE") && !held.contains(&"SUPERUSER") {
                self.add(format!("ALTER ROLE {role} SET {PG16_CREATEROLE_SETTING} = on"));
                self.limited.insert(name.clone());
            }
            if logs_in == "t" {
                self.add(format!("ALTER ROLE {role} LOGIN"));
            }
            self.add_comment(&format!("ROLE {role}"), &comment);
            if let Ok(limit @ 0..) = limit.parse::<i32>() {
                self.add(format!("ALTER ROLE {role} CONNECTION LIMIT {limit}"));
            }
            if held.contains(&"SUPERUSER") {
                self.superusers.push(name.clone());
            }
            if !until.is_empty() {
                self.add_fingerprinted_statement(format!("ALTER ROLE {role} VALID UNTIL {}", literal(&until)));
            }
            match password.as_str() {
                scram if scram.starts_with("SCRAM-SHA-256$") => {
                    self.add_fingerprinted_statement(format!("ALTER ROLE {role} PASSWORD {}", literal(scram)));
                }
                _ if logs_in != "t" => {}
                "" if sees_passwords => self.without_password.push(name),
                "" => self.with_hidden_password.push(name),
                _ => self.with_md5.push(name),
            }
        }
        Ok(())
    }

    async fn read_memberships(
        &mut self,
        source: &mut SourceDatabase,
        namesakes: &RoleNameClashes,
    ) -> Result<(), Error> {
        // From PostgreSQL 16 on, each grantor has a grant of its own, and the member has the options of all.
        let sql = "SELECT r.rolname, u.rolname, bool_or(m.admin_option), \
            bool_or((to_jsonb(m) ->> 'inherit_option')::bool) <> u.rolinherit, u.rolinherit, \
            NOT bool_or((to_jsonb(m) ->> 'set_option')::bool) \
            FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.roleid JOIN pg_roles u ON u.oid = m.member \
            WHERE u.rolname !~ '^pg_' GROUP BY 1, 2, 5 ORDER BY 1, 2";
        for [role, member, admin, differs, member_inherits, cannot_set] in source.session.query_rows(sql).await? {
            if namesakes.has_target_counterpart(&role) && namesakes.has_target_counterpart(&member) {
                continue;
            }
            let (role, member) = (namesakes.name(&role), namesakes.name(&member));
            if differs == "t" || cannot_set == "t" {
                self.limited.insert(member.to_owned());
            }
            let inherit = if member_inherits == "t" { "INHERIT FALSE" } else { "INHERIT TRUE" };
            let options = [(admin, "ADMIN OPTION"), (differs, inherit), (cannot_set, "SET FALSE")];
            let options: Vec<&str> = options.iter().filter(|(is, _)| is == "t").map(|(_, option)| *option).collect();
            let with = if options.is_empty() { String::new() } else { format!(" WITH {}", options.join(", ")) };
            self.add_fingerprinted_statement(format!(
                "GRANT {} TO {}{with}",
                quote_identifier(role),
                quote_identifier(member)
            ));
        }
        Ok(())
    }

    async fn read_database(
        &mut self,
        source: &mut SourceDatabase,
        namesakes: &RoleNameClashes,
        database: &str,
    ) -> Result<(), Error> {
        let ours = "pg_database WHERE datname = current_database()";
        let sql = format!(
            "SELECT pg_get_userbyid(datdba), datacl IS NOT NULL, datconnlimit, shobj_description(oid, 'pg_database') \
             FROM {ours}"
        );
        let [owner, has_rights, limit, comment] = source.session.row(&sql).await?;
        self.add_fingerprinted_statement(format!(
            "ALTER DATABASE {database} OWNER TO {}",
            quote_identifier(namesakes.name(&owner))
        ));
        self.add_comment(&format!("DATABASE {database}"), &comment);
        if let Ok(limit @ 0..) = limit.parse::<i32>() {
            self.add(format!("ALTER DATABASE {database} CONNECTION LIMIT {limit}"));
        }
        if has_rights == "t" {
            self.add(format!("REVOKE ALL ON DATABASE {database} FROM PUBLIC"));
        }
        let sql = format!(
            "SELECT CASE WHEN a.grantee <> 0 THEN pg_get_userbyid(a.grantee) END, a.privilege_type, a.is_grantable \
             FROM aclexplode((SELECT datacl FROM {ours})) a"
        );
        for [grantee, right, is_grantable] in source.session.query_rows(&sql).await? {
            let Some(right) = ["CONNECT", "CREATE", "TEMPORARY"].into_iter().find(|known| *known == right) else {
                continue;
            };
            let grantee =
                if grantee.is_empty() { "PUBLIC".to_owned() } else { quote_identifier(namesakes.name(&grantee)) };
            let with = if is_grantable == "t" { " WITH GRANT OPTION" } else { "" };
            self.add(format!("GRANT {right} ON DATABASE {database} TO {grantee}{with}"));
        }
        let sql = format!(
            "SELECT r.rolname, s.setdatabase <> 0, unnest(s.setconfig) FROM pg_db_role_setting s \
             LEFT JOIN pg_roles r ON r.oid = s.setrole WHERE s.setdatabase IN (0, (SELECT oid FROM {ours})) \
             ORDER BY s.setdatabase, s.setrole"
        );
        for [role, is_here, setting] in source.session.query_rows(&sql).await? {
            let holder = match (role.is_empty(), is_here == "t") {
                // `ALTER ROLE ALL` would reach the target's other databases too.
                (true, _) => format!("DATABASE {database}"),
                (false, true) => format!("ROLE {} IN DATABASE {database}", quote_identifier(namesakes.name(&role))),
                (false, false) if namesakes.has_target_counterpart(&role) => continue,
                (false, false) => format!("ROLE {}", quote_identifier(namesakes.name(&role))),
            };
            let Some((name, value)) = setting.split_once('=') else { continue };
            let value = if matches!(name, "role" | "session_authorization") { namesakes.name(value) } else { value };
            let sql = format!("ALTER {holder} SET {}", set_clause_for(name, value));
            if name == "default_transaction_read_only" { self.add(sql) } else { self.add_fingerprinted_statement(sql) }
        }
        Ok(())
    }
}

/// The words behind `SET` that give a setting this value.
pub(super) fn set_clause_for(name: &str, value: &str) -> String {
    let values = if LIST_VALUED_SETTINGS.contains(&name) { split_name_list(value) } else { vec![value.to_owned()] };
    let values: Vec<String> = values.iter().map(|value| literal(value)).collect();
    let name: Vec<String> = name.split('.').map(quoted).collect();
    format!("{} = {}", name.join("."), values.join(", "))
}

/// The names of a list such as `"$user", public`.
fn split_name_list(list: &str) -> Vec<String> {
    let (mut names, mut name) = (Vec::new(), String::new());
    let (mut chars, mut is_quoted) = (list.chars().peekable(), false);
    while let Some(c) = chars.next() {
        match c {
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => name.push(c),
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => name.push(c),
            ',' => names.push(std::mem::take(&mut name)),
            _ if c.is_whitespace() => {}
            _ => name.push(c.to_ascii_lowercase()),
        }
    }
    names.push(name);
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_cut_outside_of_quotes() {
        assert_eq!(split_name_list(r#""$user", Shop,"a, ""B""""#), ["$user", "shop", "a, \"B\""]);
        assert_eq!(split_name_list(r#""""#), [""]);
    }
}
