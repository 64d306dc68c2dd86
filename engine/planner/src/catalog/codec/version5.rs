//! The parts of descriptors that nodes of cluster version 5 lack: those of PostgreSQL 16 to 18, and groups.

use super::collect_parts;
use crate::catalog::access::acl::Rights;
use crate::catalog::access::rights::MAINTAIN_ROLE;
use crate::catalog::stored::SyntaxVersion;
use crate::catalog::{Column, Descriptor, RoleRecord, StoredSql, Table};
use quorate_types::{Collation, Type, newer_values};

const FUNCTIONS_AFTER_VERSION5: &[&str] = &[
    "inet_client_port",
    "inet_server_addr",
    "mxid_age",
    "pg_current_logfile",
    "pg_jit_available",
    "pg_last_xact_replay_timestamp",
    "pg_ls_tmpdir",
    "pg_stat_clear_snapshot",
    "pg_stat_force_next_flush",
    "quorate.node_of",
    "uuidv4",
    "uuidv7",
];

pub(crate) const FUNCTIONS_AFTER_VERSION6: &[&str] =
    &["quorate.hba_rules", "quorate.set_hba_rules", "uuid_extract_timestamp", "uuid_extract_version"];
/// The OID of `pg_hba_file_rules`.
pub(crate) const SYSTEM_TABLES_AFTER_VERSION6: &[u32] = &[12_332];

impl Descriptor {
    /// Removes the names of NOT NULL constraints and the mark of CLUSTER, which version 5 accepts without keeping them. Returns false if it has anything
    /// else that these nodes lack.
    #[must_use]
    pub fn limit_to_version_5(&mut self) -> bool {
        let knows_own = match self {
            Descriptor::Table(table) => {
                table.columns.iter_mut().for_each(|column| column.not_null_name.clear());
                table.set_clustered(None);
                knows_table(table)
            }
            Descriptor::Role(role) => knows_role(&role.record),
            _ => true,
        };
        let is_newer = |ty: &Type| ty.any_part(&|part| part.collation() == Some(Collation::C_UTF8));
        knows_own
            && collect_parts::<StoredSql>(self)
                .into_iter()
                .all(|text| text.syntax_version() < SyntaxVersion::OfVersion6)
            && !collect_parts::<Type>(self).into_iter().any(is_newer)
    }
}

/// Whether these nodes have the function that is declared under this name, provided that they have its types.
pub(crate) fn knows_function(name: &str) -> bool {
    !FUNCTIONS_AFTER_VERSION5.contains(&name) && !FUNCTIONS_AFTER_VERSION6.contains(&name)
}

/// Whether these nodes have the system table with this OID.
pub(crate) fn knows_system_table(oid: u32) -> bool {
    !matches!(oid, 2_613 | 3_429 | 6_000 | 12_300..12_400 | 12_540..12_600)
}

fn knows_table(table: &Table) -> bool {
    let is_newer = |column: &Column| {
        column.is_virtual
            || column.missing_value().is_ok_and(|value| newer_values::contains_newer_value(&value, &column.ty))
    };
    let mut keys = table.all_indexes().flat_map(|index| &index.columns);
    table.group.is_none()
        && !table.has_xmin_stamps()
        && table.switches.is_empty()
        && !table.columns.iter().any(is_newer)
        && !table.checks.iter().any(|check| check.is_not_null)
        && !keys.any(|key| key.collation == Collation::C_UTF8.oid())
}

fn knows_role(role: &RoleRecord) -> bool {
    let mut granted = role.defaults.iter().flat_map(|default| &default.acl.0);
    !granted.any(|item| item.rights.has(Rights::MAINTAIN)) && role.member_of.iter().all(|it| it.role != MAINTAIN_ROLE)
}
