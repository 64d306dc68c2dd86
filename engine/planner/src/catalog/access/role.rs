//! Roles, owners and rights, as plain data.
//!
//! ```text
//!   descriptor of a role        id, name, login, superuser, verifier       earlier releases read it, too
//!   record beside it            RoleRecord: the role's other attributes
//!   record beside an object     Ownership: its owner, and the rights on it and its columns
//! ```
//! Records are stored under separate keys (see `store`), which earlier releases skip: they can still read the catalog,
//! and enforce no rights, as before. An object without a record belongs to `postgres` and has PostgreSQL's default
//! rights.
//!
//! Invariant: a role without a record comes from a release in which every role could do everything; it is a member of
//! `postgres`, which owns all objects of that time.

use super::acl::Acl;
use crate::catalog::codec::tagged;
use crate::catalog::descriptor::POSTGRES_ROLE;
use crate::catalog::descriptor::{ColumnId, DatabaseId, RoleId, SchemaId};
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

/// The setting that gives CREATEROLE the meaning that it has from PostgreSQL 16 on.
pub const CREATEROLE_NEEDS_ADMIN: &str = "createrole_needs_admin";

/// A role that may own things or log in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// The role's id.
    pub id: RoleId,
    /// The role's name.
    pub name: String,
    /// May log in.
    pub login: bool,
    /// May do everything.
    pub superuser: bool,
    /// The verifier of its password in PostgreSQL's form (`SCRAM-SHA-256$4096:...`).
    pub verifier: Option<String>,
    /// The role's other attributes.
    pub record: RoleRecord,
}

tagged! { struct Role { 1 id, 2 name, 3 login, 4 superuser, 5 verifier } without record }

/// The attributes of a role that are stored outside its descriptor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RoleRecord {
    /// Has the rights of the roles that it is a member of without SET ROLE.
    pub inherit: bool,
    /// May make and change roles.
    pub create_role: bool,
    /// May make databases.
    pub create_db: bool,
    /// The REPLICATION attribute.
    pub replication: bool,
    /// The BYPASSRLS attribute: row security does not apply.
    pub bypass_rls: bool,
    /// Maximum concurrent sessions; -1 for no limit.
    pub connection_limit: i32,
    /// When its password expires, in microseconds since 2000. The extremes mean infinity.
    pub valid_until: Option<i64>,
    /// The roles that it is a member of.
    pub member_of: Vec<Membership>,
    /// The initial settings of its sessions, in all databases (`None`) or in one.
    pub settings: Vec<(Option<DatabaseId>, RoleSettings)>,
    /// The default privileges on the objects that it will create.
    pub defaults: Vec<DefaultAcl>,
}

/// Names of settings in lower case, and values as SET takes them.
pub type RoleSettings = Vec<(String, String)>;

impl Default for RoleRecord {
    /// The defaults of CREATE ROLE.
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
    /// The record of a superuser of a new cluster.
    pub fn of_superuser() -> RoleRecord {
        let most = RoleRecord::default();
        RoleRecord { create_role: true, create_db: true, replication: true, bypass_rls: true, ..most }
    }

    /// The record of a role that an earlier release created.
    pub fn legacy_default(superuser: bool) -> RoleRecord {
        if superuser {
            return RoleRecord::of_superuser();
        }
        let everything = Membership::new(POSTGRES_ROLE, POSTGRES_ROLE);
        RoleRecord { member_of: vec![everything], ..RoleRecord::default() }
    }

    /// The value that the role gives to a setting in all databases (`None`) or in one.
    pub fn setting(&self, database: Option<DatabaseId>, name: &str) -> Option<&str> {
        let (_, settings) = self.settings.iter().find(|(known, _)| *known == database)?;
        settings.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether the role has [`CREATEROLE_NEEDS_ADMIN`] in all databases, which holds after SET ROLE too.
    pub fn createrole_needs_admin(&self) -> bool {
        self.setting(None, CREATEROLE_NEEDS_ADMIN) == Some("on")
    }
}

/// A membership in a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The role that it is a member of.
    pub role: RoleId,
    /// WITH ADMIN OPTION: may make others members.
    pub admin: bool,
    /// The role that granted the membership.
    pub grantor: RoleId,
    /// Stored behind the record, and only if some membership has other limits than the default.
    pub limits: MembershipLimits,
}

/// The options of a membership that PostgreSQL 16 has added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct MembershipLimits {
    /// Whether the member has the role's rights; `None` leaves that to the member's own attribute.
    pub inherit: Option<bool>,
    /// SET FALSE: the member may not become the role.
    pub bars_set: bool,
}

impl Membership {
    /// A membership without options.
    pub fn new(role: RoleId, grantor: RoleId) -> Membership {
        Membership { role, admin: false, grantor, limits: MembershipLimits::default() }
    }
}

impl Encode for Membership {
    fn encode<E: bincode::enc::Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.role, self.admin, self.grantor).encode(encoder)
    }
}

impl<C> Decode<C> for Membership {
    fn decode<D: bincode::de::Decoder<Context = C>>(decoder: &mut D) -> Result<Membership, DecodeError> {
        let (role, admin, grantor) = Decode::decode(decoder)?;
        Ok(Membership { admin, ..Membership::new(role, grantor) })
    }
}

bincode::impl_borrow_decode!(Membership);

/// Rights on objects that are still to be made in a database: ALTER DEFAULT PRIVILEGES.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DefaultAcl {
    /// The id of this entry.
    pub id: u32,
    /// The database that it applies to.
    pub database: DatabaseId,
    /// The schema that it applies to. `None` means all, and replaces PostgreSQL's own defaults.
    pub schema: Option<SchemaId>,
    /// PostgreSQL's letter for the kind of object: `r`, `S`, `f`, `T` or `n`.
    pub kind: char,
    /// The rights.
    pub acl: Acl,
}

impl DefaultAcl {
    /// Whether this is the entry for objects of this kind in this database and schema.
    pub fn is_for(&self, database: DatabaseId, schema: Option<SchemaId>, kind: char) -> bool {
        self.database == database && self.schema == schema && self.kind == kind
    }
}

/// The owner and the access lists of an object.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Ownership {
    /// The object's owner.
    pub owner: RoleId,
    /// The rights on the object; `None` means the defaults of its kind.
    pub acl: Option<Acl>,
    /// The rights on single columns.
    pub columns: Vec<(ColumnId, Acl)>,
    /// The initial settings of all sessions in a database.
    pub settings: RoleSettings,
}

impl Default for Ownership {
    /// The ownership of an object without a record.
    fn default() -> Ownership {
        Ownership::of(POSTGRES_ROLE)
    }
}

impl Ownership {
    /// The ownership of a new object.
    pub fn of(owner: RoleId) -> Ownership {
        Ownership { owner, acl: None, columns: Vec::new(), settings: Vec::new() }
    }
}
