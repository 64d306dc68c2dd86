//! Access lists: the privileges on an object, with grantee, grantor and grant option.
//!
//! ```text
//!   app=arw*/root     the role `app` may INSERT, SELECT and UPDATE, and grant UPDATE to others; `root` has granted it
//!   =r/root           PUBLIC may SELECT
//! ```
//! The rules are PostgreSQL's: a grant belongs to its grantor, which must keep the grant option, and the owner has all of them.

use crate::catalog::descriptor::RoleId;
use bincode::{Decode, Encode};
use quorate_types::error::{Error, Result, SqlState};

/// The grantee that stands for all roles.
pub const PUBLIC_ROLE: RoleId = RoleId(0);

/// A set of rights.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Rights(pub u16);

/// Names and letters of the rights, in the order of their bits.
const RIGHT_NAMES: [(&str, char); 15] = [
    ("INSERT", 'a'),
    ("SELECT", 'r'),
    ("UPDATE", 'w'),
    ("DELETE", 'd'),
    ("TRUNCATE", 'D'),
    ("REFERENCES", 'x'),
    ("TRIGGER", 't'),
    ("EXECUTE", 'X'),
    ("USAGE", 'U'),
    ("CREATE", 'C'),
    ("TEMPORARY", 'T'),
    ("CONNECT", 'c'),
    ("SET", 's'),
    ("ALTER SYSTEM", 'A'),
    ("MAINTAIN", 'm'),
];

impl Rights {
    pub const NONE: Rights = Rights(0);
    pub const INSERT: Rights = Rights(1);
    pub const SELECT: Rights = Rights(1 << 1);
    pub const UPDATE: Rights = Rights(1 << 2);
    pub const DELETE: Rights = Rights(1 << 3);
    pub const TRUNCATE: Rights = Rights(1 << 4);
    pub const REFERENCES: Rights = Rights(1 << 5);
    pub const TRIGGER: Rights = Rights(1 << 6);
    pub const EXECUTE: Rights = Rights(1 << 7);
    pub const USAGE: Rights = Rights(1 << 8);
    pub const CREATE: Rights = Rights(1 << 9);
    pub const TEMPORARY: Rights = Rights(1 << 10);
    pub const CONNECT: Rights = Rights(1 << 11);
    /// SET, on a setting.
    pub const SET: Rights = Rights(1 << 12);
    /// ALTER SYSTEM, on a setting.
    pub const ALTER_SYSTEM: Rights = Rights(1 << 13);
    /// ANALYZE, REINDEX, REFRESH and LOCK of a table. Its owner needs no such right.
    pub const MAINTAIN: Rights = Rights(1 << 14);

    /// The union of both sets.
    pub const fn union_with(self, other: Rights) -> Rights {
        Rights(self.0 | other.0)
    }

    /// The intersection of both sets.
    pub const fn intersect_with(self, other: Rights) -> Rights {
        Rights(self.0 & other.0)
    }

    /// This set without another.
    pub const fn without(self, other: Rights) -> Rights {
        Rights(self.0 & !other.0)
    }

    /// Whether all of `other` is in it.
    pub const fn has(self, other: Rights) -> bool {
        self.0 & other.0 == other.0
    }

    /// Whether the set is empty.
    pub const fn is_none(self) -> bool {
        self.0 == 0
    }

    /// The right of this name.
    pub fn named(name: &str) -> Option<Rights> {
        let name = if name.eq_ignore_ascii_case("temp") { "TEMPORARY" } else { name };
        let place = RIGHT_NAMES.iter().position(|(known, _)| known.eq_ignore_ascii_case(name))?;
        Some(Rights(1 << place))
    }

    /// The single rights in it, with their names.
    pub fn iter_named(self) -> impl Iterator<Item = (Rights, &'static str)> {
        let all = RIGHT_NAMES.iter().enumerate().map(|(place, (name, _))| (Rights(1 << place), *name));
        all.filter(move |(right, _)| self.has(*right))
    }
}

/// The kinds of objects that rights can be granted on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ObjectClass {
    /// A table, or a system table.
    Table,
    /// A column of a table.
    Column,
    /// A sequence.
    Sequence,
    /// A database.
    Database,
    /// A schema.
    Schema,
    /// A function.
    Function,
    /// A language of functions.
    Language,
    /// A type.
    Type,
    /// A tablespace.
    Tablespace,
    /// A setting.
    Parameter,
    /// A collation, which has an owner but no rights.
    Collation,
    /// A publication, likewise.
    Publication,
    /// A statistics object, likewise.
    Statistics,
}

impl ObjectClass {
    /// The name of the class in messages.
    pub fn name(self) -> &'static str {
        match self {
            ObjectClass::Table => "table",
            ObjectClass::Column => "column",
            ObjectClass::Sequence => "sequence",
            ObjectClass::Database => "database",
            ObjectClass::Schema => "schema",
            ObjectClass::Function => "function",
            ObjectClass::Language => "language",
            ObjectClass::Type => "type",
            ObjectClass::Tablespace => "tablespace",
            ObjectClass::Parameter => "parameter",
            ObjectClass::Collation => "collation",
            ObjectClass::Publication => "publication",
            ObjectClass::Statistics => "statistics object",
        }
    }

    /// All rights that exist for this class. MAINTAIN is granted only by its name: under PostgreSQL 15's meaning of ALL, it
    /// would widen the grants of existing programs, and change the access lists that they parse.
    pub const fn all_existing_rights(self) -> Rights {
        if matches!(self, ObjectClass::Table) {
            self.grant_all_rights().union_with(Rights::MAINTAIN)
        } else {
            self.grant_all_rights()
        }
    }

    /// The rights that GRANT ALL gives, and that an owner begins with.
    pub const fn grant_all_rights(self) -> Rights {
        let of_columns =
            Rights::INSERT.union_with(Rights::SELECT).union_with(Rights::UPDATE).union_with(Rights::REFERENCES);
        match self {
            ObjectClass::Table => {
                of_columns.union_with(Rights::DELETE).union_with(Rights::TRUNCATE).union_with(Rights::TRIGGER)
            }
            ObjectClass::Column => of_columns,
            ObjectClass::Sequence => Rights::USAGE.union_with(Rights::SELECT).union_with(Rights::UPDATE),
            ObjectClass::Database => Rights::CREATE.union_with(Rights::TEMPORARY).union_with(Rights::CONNECT),
            ObjectClass::Schema => Rights::USAGE.union_with(Rights::CREATE),
            ObjectClass::Function => Rights::EXECUTE,
            ObjectClass::Language | ObjectClass::Type => Rights::USAGE,
            ObjectClass::Collation | ObjectClass::Publication | ObjectClass::Statistics => Rights::NONE,
            ObjectClass::Tablespace => Rights::CREATE,
            ObjectClass::Parameter => Rights::SET.union_with(Rights::ALTER_SYSTEM),
        }
    }

    /// The default privileges of PUBLIC.
    fn default_public_rights(self) -> Rights {
        match self {
            ObjectClass::Database => Rights::TEMPORARY.union_with(Rights::CONNECT),
            ObjectClass::Function => Rights::EXECUTE,
            ObjectClass::Language | ObjectClass::Type => Rights::USAGE,
            _ => Rights::NONE,
        }
    }
}

/// The rights that one role has granted another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AclItem {
    /// A role, or [`PUBLIC_ROLE`].
    pub grantee: RoleId,
    pub grantor: RoleId,
    pub rights: Rights,
    /// The rights that the grantee may pass on.
    pub grantable: Rights,
}

/// An access list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Acl(pub Vec<AclItem>);

/// GRANT or REVOKE, as far as it is the same for all objects.
#[derive(Clone, Copy, Debug)]
pub struct AclChange {
    /// GRANT rather than REVOKE.
    pub grant: bool,
    /// WITH GRANT OPTION, or GRANT OPTION FOR: REVOKE takes only that.
    pub option: bool,
    /// REVOKE ... CASCADE.
    pub cascade: bool,
}

/// The roles that a GRANT or REVOKE involves.
#[derive(Clone, Copy, Debug)]
pub struct GrantRoles {
    pub grantee: RoleId,
    pub grantor: RoleId,
    /// The owner of the object.
    pub owner: RoleId,
}

impl Acl {
    /// The rights on an object before any GRANT or REVOKE.
    pub fn default_of(class: ObjectClass, owner: RoleId) -> Acl {
        let item = |grantee, rights| AclItem { grantee, grantor: owner, rights, grantable: Rights::NONE };
        let of_owner = if class == ObjectClass::Column { Rights::NONE } else { class.grant_all_rights() };
        let items = [item(PUBLIC_ROLE, class.default_public_rights()), item(owner, of_owner)];
        Acl(items.into_iter().filter(|item| !item.rights.is_none()).collect())
    }

    /// The rights of the roles that `counts` selects, including those of PUBLIC.
    pub fn rights_of(&self, counts: impl Fn(RoleId) -> bool) -> Rights {
        let items = self.0.iter().filter(|item| item.grantee == PUBLIC_ROLE || counts(item.grantee));
        items.fold(Rights::NONE, |rights, item| rights.union_with(item.rights))
    }

    /// The rights that the roles selected by `counts` may pass on. The owner may pass on everything.
    pub fn grantable_by(&self, owner: RoleId, counts: impl Fn(RoleId) -> bool) -> Rights {
        if counts(owner) {
            return Rights(u16::MAX);
        }
        let items = self.0.iter().filter(|item| counts(item.grantee));
        items.fold(Rights::NONE, |rights, item| rights.union_with(item.grantable))
    }

    /// Applies a GRANT or REVOKE. `holds(a, b)` says whether `a` has the rights of `b`.
    ///
    /// # Errors
    /// 2BP01 when others have passed on what is revoked, 0LP01 when a grant option would go in a circle.
    pub fn apply_change(
        &mut self,
        change: AclChange,
        roles: GrantRoles,
        rights: Rights,
        holds: &dyn Fn(RoleId, RoleId) -> bool,
    ) -> Result<()> {
        let AclChange { grant, option, cascade } = change;
        let GrantRoles { grantee, grantor, owner } = roles;
        if grant && option && grantee == PUBLIC_ROLE {
            let message = "grant options can only be granted to roles";
            return Err(Error::new(SqlState::INVALID_GRANT_OPERATION, message));
        }
        let if_set = |condition: bool| if condition { rights } else { Rights::NONE };
        let item = AclItem { grantee, grantor, rights: if_set(grant || !option), grantable: if_set(!grant || option) };
        if grant { self.add(item, owner, holds) } else { self.take(item, owner, cascade, holds) }
    }

    fn add(&mut self, item: AclItem, owner: RoleId, holds: &dyn Fn(RoleId, RoleId) -> bool) -> Result<()> {
        if item.grantee != PUBLIC_ROLE {
            self.refuse_circular_grant(item, owner, holds)?;
        }
        let same = |known: &&mut AclItem| known.grantee == item.grantee && known.grantor == item.grantor;
        match self.0.iter_mut().find(same) {
            Some(known) => {
                known.rights = known.rights.union_with(item.rights);
                known.grantable = known.grantable.union_with(item.grantable);
            }
            None => self.0.push(item),
        }
        Ok(())
    }

    /// Revokes rights and grant options, and the grants that were made with them.
    fn take(
        &mut self,
        item: AclItem,
        owner: RoleId,
        cascade: bool,
        holds: &dyn Fn(RoleId, RoleId) -> bool,
    ) -> Result<()> {
        let same = |known: &AclItem| known.grantee == item.grantee && known.grantor == item.grantor;
        let Some(place) = self.0.iter().position(same) else { return Ok(()) };
        let known = &mut self.0[place];
        let before = known.grantable;
        known.rights = known.rights.without(item.rights);
        known.grantable = known.grantable.without(item.grantable);
        let lost = before.without(known.grantable);
        if known.rights.is_none() {
            self.0.remove(place);
        }
        if lost.is_none() { Ok(()) } else { self.revoke_dependent_grants(item.grantee, lost, owner, cascade, holds) }
    }

    fn revoke_dependent_grants(
        &mut self,
        by: RoleId,
        lost: Rights,
        owner: RoleId,
        cascade: bool,
        holds: &dyn Fn(RoleId, RoleId) -> bool,
    ) -> Result<()> {
        let lost = lost.without(self.grantable_by(owner, |role| holds(by, role)));
        let passed = |item: &&AclItem| item.grantor == by && !item.rights.intersect_with(lost).is_none();
        while let Some(item) = self.0.iter().find(passed).copied() {
            if !cascade {
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist")
                    .with_hint("Use CASCADE to revoke them too."));
            }
            self.take(AclItem { rights: lost, grantable: lost, ..item }, owner, true, holds)?;
        }
        Ok(())
    }

    /// A grant option must not depend on itself.
    fn refuse_circular_grant(
        &self,
        item: AclItem,
        owner: RoleId,
        holds: &dyn Fn(RoleId, RoleId) -> bool,
    ) -> Result<()> {
        if item.grantor == owner || item.grantable.is_none() {
            return Ok(());
        }
        let mut without = self.clone();
        let of_grantee = |known: &&AclItem| known.grantee == item.grantee && !known.grantable.is_none();
        while let Some(known) = without.0.iter().find(of_grantee).copied() {
            without.take(AclItem { rights: Rights::NONE, ..known }, owner, true, holds)?;
        }
        if without.grantable_by(owner, |role| holds(item.grantor, role)).has(item.grantable) {
            return Ok(());
        }
        let message = "grant options cannot be granted back to your own grantor";
        Err(Error::new(SqlState::INVALID_GRANT_OPERATION, message))
    }

    /// Replaces the old owner by the new one.
    pub fn change_owner(&mut self, old: RoleId, new: RoleId) {
        let renamed = |role: RoleId| if role == old { new } else { role };
        let renamed =
            |item: AclItem| AclItem { grantee: renamed(item.grantee), grantor: renamed(item.grantor), ..item };
        let items = Acl(std::mem::take(&mut self.0).into_iter().map(renamed).collect());
        self.merge(&items);
    }

    /// Adds the grants of another list.
    pub fn merge(&mut self, other: &Acl) {
        for item in &other.0 {
            match self.0.iter_mut().find(|known| known.grantee == item.grantee && known.grantor == item.grantor) {
                Some(known) => {
                    known.rights = known.rights.union_with(item.rights);
                    known.grantable = known.grantable.union_with(item.grantable);
                }
                None => self.0.push(*item),
            }
        }
    }

    /// Whether another list says the same, in whatever order.
    pub fn is_same(&self, other: &Acl) -> bool {
        self.0.len() == other.0.len() && self.0.iter().all(|item| other.0.contains(item))
    }

    /// Removes roles, and the grants that they have made.
    pub fn remove_roles(&mut self, roles: &[RoleId]) {
        self.0.retain(|item| !roles.contains(&item.grantee) && !roles.contains(&item.grantor));
    }

    /// Whether a role is named in it.
    pub fn mentions_role(&self, role: RoleId) -> bool {
        self.0.iter().any(|item| item.grantee == role || item.grantor == role)
    }
}

impl AclItem {
    /// As PostgreSQL writes it: `app=arw*/root`.
    pub fn to_text(&self, name: impl Fn(RoleId) -> String) -> String {
        let mut text = if self.grantee == PUBLIC_ROLE { String::new() } else { name(self.grantee) };
        text.push('=');
        for (place, (_, letter)) in RIGHT_NAMES.iter().enumerate() {
            let right = Rights(1 << place);
            if self.rights.has(right) {
                text.push(*letter);
            }
            if self.grantable.has(right) {
                text.push('*');
            }
        }
        text.push('/');
        text + &name(self.grantor)
    }

    /// Reads what [`AclItem::to_text`] writes; `None` if it is something else, or names a role that `role` does not know.
    pub fn parse(text: &str, role: impl Fn(&str) -> Option<RoleId>) -> Option<AclItem> {
        let (grantee, rest) = split_name(text, '=')?;
        let (letters, grantor) = rest.split_once('/')?;
        let (grantor, _) = split_name(grantor, '\0').unwrap_or_else(|| (unquoted(grantor), ""));
        let grantee = if grantee.is_empty() { PUBLIC_ROLE } else { role(&grantee)? };
        let mut item = AclItem { grantee, grantor: role(&grantor)?, rights: Rights::NONE, grantable: Rights::NONE };
        let mut last = Rights::NONE;
        for letter in letters.chars() {
            if letter == '*' {
                item.grantable = item.grantable.union_with(last);
                continue;
            }
            last = Rights(1 << RIGHT_NAMES.iter().position(|(_, known)| *known == letter)?);
            item.rights = item.rights.union_with(last);
        }
        Some(item)
    }
}

/// The name before `end`, which may be quoted, and what follows.
fn split_name(text: &str, end: char) -> Option<(String, &str)> {
    let mut quoted = false;
    let place = text.char_indices().find(|(_, c)| {
        quoted ^= *c == '"';
        *c == end && !quoted
    })?;
    Some((unquoted(&text[..place.0]), &text[place.0 + end.len_utf8()..]))
}

fn unquoted(name: &str) -> String {
    match name.strip_prefix('"').and_then(|name| name.strip_suffix('"')) {
        Some(inner) => inner.replace("\"\"", "\""),
        None => name.to_owned(),
    }
}
