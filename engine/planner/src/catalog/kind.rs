//! The kinds of descriptors, and the questions that each answers so that storing, naming and dropping are written once.

use super::acl::ObjectClass;
use super::codec::tagged;
use super::descriptor::{Database, DatabaseId, Schema, SchemaId, Sequence, Table};
use super::object::Dependency;
use super::role::Role;
use super::view::CatalogView;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

macro_rules! kinds {
    ($($tag:literal $variant:ident($kind:ty)),+ $(,)?) => {
        /// Any descriptor, as stored in a row of the catalog.
        #[derive(Clone, Debug, PartialEq, Eq)]
        #[allow(clippy::large_enum_variant, reason = "most descriptors are tables")]
        pub enum Descriptor {
            $($variant($kind)),+
        }

        tagged! { enum Descriptor { $($tag $variant(it)),+ } }

        /// A descriptor in a [`CatalogView`], which shares it with plans.
        #[derive(Clone, Debug)]
        pub enum Shared {
            $($variant(Arc<$kind>)),+
        }

        impl Shared {
            pub(super) const TAGS: &[u8] = &[$($tag),+];

            pub(super) fn new(descriptor: Descriptor) -> Shared {
                match descriptor {
                    $(Descriptor::$variant(it) => Shared::$variant(Arc::new(it))),+
                }
            }

            pub(super) fn tag(&self) -> u8 {
                match self {
                    $(Shared::$variant(_) => $tag),+
                }
            }

            /// A copy that can be changed.
            pub fn to_descriptor(&self) -> Descriptor {
                match self {
                    $(Shared::$variant(it) => Descriptor::$variant(it.as_ref().clone())),+
                }
            }
        }

        impl Deref for Shared {
            type Target = dyn Described;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Shared::$variant(it) => it.as_ref()),+
                }
            }
        }

        impl Deref for Descriptor {
            type Target = dyn Described;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Descriptor::$variant(it) => it),+
                }
            }
        }

        impl DerefMut for Descriptor {
            fn deref_mut(&mut self) -> &mut Self::Target {
                match self {
                    $(Descriptor::$variant(it) => it),+
                }
            }
        }

        $(impl Kind for $kind {
            const TAG: u8 = $tag;

            fn within(shared: &Shared) -> Option<&Arc<Self>> {
                if let Shared::$variant(it) = shared { Some(it) } else { None }
            }
        })+
    };
}

kinds! {
    0 Database(Database),
    1 Schema(Schema),
    2 Table(Table),
    3 Sequence(Sequence),
    4 Role(Role),
}

/// The struct of one kind of descriptor, for [`CatalogView::get`] and [`CatalogView::all`].
pub trait Kind: Described + Sized {
    /// Its number in stored descriptors.
    const TAG: u8;

    /// The descriptor, if it is of this kind.
    fn within(shared: &Shared) -> Option<&Arc<Self>>;
}

/// An object with a descriptor of its own.
pub trait Described: 'static {
    /// Its OID.
    fn id(&self) -> u32;

    /// Its kind in messages, such as `table`.
    fn noun(&self) -> &'static str;

    /// The class of its owner and rights; `None` if it has no owner.
    fn class(&self) -> Option<ObjectClass>;

    /// Its name, and where that is unique.
    fn name(&self) -> Name;

    /// Renames it, or moves it to another parent.
    fn set_name(&mut self, name: Name);

    /// The objects that are stored within this descriptor: their ids, and the names of those that are relations.
    fn members(&self) -> Vec<(u32, Option<Name>)> {
        Vec::new()
    }

    /// The SQL that it keeps, which is parsed whenever a statement uses it.
    fn texts(&self) -> Vec<&str> {
        Vec::new()
    }

    /// The objects that it, its members and its columns cannot be without. Its schema or database goes without saying.
    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        Vec::new()
    }
}

impl dyn Described {
    /// The names that it and its members take, each with the id that it stands for.
    pub fn names(&self) -> Vec<(Name, u32)> {
        let members = self.members().into_iter().filter_map(|(id, name)| Some((name?, id)));
        std::iter::once((self.name(), self.id())).chain(members).collect()
    }

    /// Its schema, if it is in one.
    pub fn schema(&self) -> Option<SchemaId> {
        let name = self.name();
        matches!(name.kind, NameKind::Relation | NameKind::Type).then_some(SchemaId(name.parent))
    }
}

/// The kinds of objects that share a set of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NameKind {
    /// Databases; no parent.
    Database,
    /// Schemas of a database.
    Schema,
    /// Tables, views, indexes and sequences of a schema.
    Relation,
    /// Types of a schema.
    Type,
    /// Roles; no parent.
    Role,
}

/// A name, which is unique among those of its kind and parent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    pub kind: NameKind,
    /// The id of the schema or database, or 0.
    pub parent: u32,
    pub text: String,
}

impl Name {
    /// A name in the schema or database with the id `parent`.
    pub fn new(kind: NameKind, parent: u32, text: &str) -> Name {
        Name { kind, parent, text: text.to_owned() }
    }
}

impl Described for Database {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "database"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Database)
    }

    fn name(&self) -> Name {
        Name::new(NameKind::Database, 0, &self.name)
    }

    fn set_name(&mut self, name: Name) {
        self.name = name.text;
    }
}

impl Described for Schema {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "schema"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Schema)
    }

    fn name(&self) -> Name {
        Name::new(NameKind::Schema, self.database.0, &self.name)
    }

    fn set_name(&mut self, name: Name) {
        (self.database, self.name) = (DatabaseId(name.parent), name.text);
    }
}

impl Described for Table {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        self.kind()
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Table)
    }

    fn name(&self) -> Name {
        Name::new(NameKind::Relation, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: Name) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }

    fn members(&self) -> Vec<(u32, Option<Name>)> {
        // The index over a hidden row id is no relation.
        let indexes = self.all_indexes().skip(usize::from(!self.has_primary_key()));
        let indexes =
            indexes.map(|index| (index.id.0, Some(Name::new(NameKind::Relation, self.schema.0, &index.name))));
        let constraints = self.checks.iter().map(|check| check.id).chain(self.foreign_keys.iter().map(|key| key.id));
        indexes.chain(constraints.map(|id| (id, None))).collect()
    }

    fn texts(&self) -> Vec<&str> {
        let defaults = self.columns.iter().filter_map(|column| column.default.as_ref());
        defaults.chain(self.checks.iter().map(|check| &check.expression)).map(super::Stored::written).collect()
    }
}

impl Described for Sequence {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "sequence"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Sequence)
    }

    fn name(&self) -> Name {
        Name::new(NameKind::Relation, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: Name) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }
}

impl Described for Role {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "role"
    }

    fn class(&self) -> Option<ObjectClass> {
        None
    }

    fn name(&self) -> Name {
        Name::new(NameKind::Role, 0, &self.name)
    }

    fn set_name(&mut self, name: Name) {
        self.name = name.text;
    }
}
