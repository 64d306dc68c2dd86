//! Roles, owners and rights, as plain data.
//!
//! ```text
//!   descriptor of a role        id, name, login, superuser, verifier       earlier releases read it, too
//!   record beside it            RoleRecord: all else that makes a role
//!   record beside an object     Ownership: its owner, and what others may do with it (and with its columns)
//! ```
//! Records lie under keys of their own (see `store`), which earlier releases pass over: they go on to read the catalog, and
//! enforce nothing, as ever. An object without a record belongs to `postgres` and has the rights that PostgreSQL gives it.
//!
//! Invariant: a role without a record comes from a release in which every role could do everything; it is a member of
//! `postgres`, which owns what there was.

use super::acl::Acl;
use super::codec::tagged;
use super::descriptor::POSTGRES_ROLE;
use super::descriptor::{ColumnId, DatabaseId, RoleId, SchemaId};
use bincode::{Decode, Encode};

/// A role that may own things or log in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// Its id.
    pub id: RoleId,
    /// Its name.
    pub name: String,
    /// May log in.
    pub login: bool,
    /// May do everything.
    pub superuser: bool,
    /// The verifier of its password in PostgreSQL's form (`SCRAM-SHA-256$4096:...`).
    pub verifier: Option<String>,
    /// What else it is.
    pub record: RoleRecord,
}

tagged! { struct Role { 1 id, 2 name, 3 login, 4 superuser, 5 verifier } without record }

/// What a role is besides its descriptor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RoleRecord {
    /// Has the rights of the roles that it is a member of without SET ROLE.
    pub inherit: bool,
    /// May make and change roles.
    pub create_role: bool,
    /// May make databases.
    pub create_db: bool,
    /// May replicate, by PostgreSQL's name.
    pub replication: bool,
    /// Passes row-level security, by PostgreSQL's name.
    pub bypass_rls: bool,
    /// Sessions that it may have at a time; -1: as many as it likes.
    pub connection_limit: i32,
    /// Its password is good until then, in microseconds since 2000 (the extremes are infinite).
    pub valid_until: Option<i64>,
    /// The roles that it is a member of.
    pub member_of: Vec<Membership>,
    /// What its sessions begin with, in all databases (`None`) or in one.
    pub settings: Vec<(Option<DatabaseId>, Settings)>,
    /// What others may do with the objects that it will make.
    pub defaults: Vec<DefaultAcl>,
}

/// Names of settings in lower case, and values as SET takes them.
pub type Settings = Vec<(String, String)>;

impl Default for RoleRecord {
    /// What CREATE ROLE makes.
    fn default() -> RoleRecord {
        RoleRecord {
            inherit: true,
            create_role: false,
            create_db: false,
            replication: false,
            bypass_rls: false,
            connection_limit: -1,
            valid_until: None,
            member_of: Vec::new(),
            settings: Vec::new(),
            defaults: Vec::new(),
        }
    }
}

impl RoleRecord {
    /// That of a superuser of a new cluster.
    pub fn of_superuser() -> RoleRecord {
        let most = RoleRecord::default();
        RoleRecord { create_role: true, create_db: true, replication: true, bypass_rls: true, ..most }
    }

    /// That of a role which an earlier release has made.
    pub fn unwritten(superuser: bool) -> RoleRecord {
        if superuser {
            return RoleRecord::of_superuser();
        }
        let everything = Membership { role: POSTGRES_ROLE, admin: false, grantor: POSTGRES_ROLE };
        RoleRecord { member_of: vec![everything], ..RoleRecord::default() }
    }
}

/// Being a member of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Membership {
    /// Of which.
    pub role: RoleId,
    /// WITH ADMIN OPTION: may make others members.
    pub admin: bool,
    /// The role that granted the membership.
    pub grantor: RoleId,
}

/// Rights on objects that are still to be made in a database: ALTER DEFAULT PRIVILEGES.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DefaultAcl {
    /// Its id.
    pub id: u32,
    /// In which database.
    pub database: DatabaseId,
    /// In which schema; `None`: in all, instead of PostgreSQL's own defaults.
    pub schema: Option<SchemaId>,
    /// PostgreSQL's letter for the kind of object: `r`, `S`, `f`, `T` or `n`.
    pub kind: char,
    /// The rights.
    pub acl: Acl,
}

impl DefaultAcl {
    /// Whether it says what is granted on objects of this kind there.
    pub fn is_for(&self, database: DatabaseId, schema: Option<SchemaId>, kind: char) -> bool {
        self.database == database && self.schema == schema && self.kind == kind
    }
}

/// The owner and the access lists of an object.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Ownership {
    /// Its owner.
    pub owner: RoleId,
    /// The rights on it; `None`: those that its kind has by itself.
    pub acl: Option<Acl>,
    /// The rights on single columns.
    pub columns: Vec<(ColumnId, Acl)>,
    /// The initial settings of all sessions in a database.
    pub settings: Settings,
}

impl Default for Ownership {
    /// Of an object without a record.
    fn default() -> Ownership {
        Ownership::of(POSTGRES_ROLE)
    }
}

impl Ownership {
    /// Of a new object.
    pub fn of(owner: RoleId) -> Ownership {
        Ownership { owner, acl: None, columns: Vec::new(), settings: Vec::new() }
    }
}
