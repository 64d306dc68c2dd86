//! The kinds of descriptors, and the trait that each implements so that storing, naming and dropping are written once.

use super::access::acl::ObjectClass;
use super::access::role::Role;
use super::catalog_view::CatalogView;
use super::codec::{collect_parts, tagged};
use super::collation::UserCollation;
use super::depend;
use super::descriptor::{Database, DatabaseId, Schema, SchemaId, Table};
use super::extension::Extension;
use super::object::{Dependency, ObjectAddress, ObjectPart};
use super::publication::Publication;
use super::routine::Routine;
use super::sequence::Sequence;
use super::statistics_object::StatisticsObject;
use super::stored::StoredSql;
use super::user_type::UserType;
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
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum SharedDescriptor {
            $($variant(Arc<$kind>)),+
        }

        impl SharedDescriptor {
            /// The tags of all kinds.
            pub const TAGS: &[u8] = &[$($tag),+];

            pub(super) fn new(descriptor: Descriptor) -> SharedDescriptor {
                match descriptor {
                    $(Descriptor::$variant(it) => SharedDescriptor::$variant(Arc::new(it))),+
                }
            }

            /// The tag of its kind.
            pub fn tag(&self) -> u8 {
                match self {
                    $(SharedDescriptor::$variant(_) => $tag),+
                }
            }

            /// All SQL that it keeps.
            pub fn stored(&self) -> Vec<&StoredSql> {
                match self {
                    $(SharedDescriptor::$variant(it) => collect_parts(it)),+
                }
            }

            /// Visits the parts that [`DescriptorField::visit`](super::codec::DescriptorField::visit) does.
            pub(super) fn visit<'s>(&'s self, see: &mut dyn FnMut(&'s dyn std::any::Any)) {
                match self {
                    $(SharedDescriptor::$variant(it) => super::codec::DescriptorField::visit(it, see)),+
                }
            }

            /// A copy that can be changed.
            pub fn to_descriptor(&self) -> Descriptor {
                match self {
                    $(SharedDescriptor::$variant(it) => Descriptor::$variant(it.as_ref().clone())),+
                }
            }
        }

        impl Deref for SharedDescriptor {
            type Target = dyn CatalogObject;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(SharedDescriptor::$variant(it) => it.as_ref()),+
                }
            }
        }

        impl Deref for Descriptor {
            type Target = dyn CatalogObject;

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

        $(impl DescriptorKind for $kind {
            const TAG: u8 = $tag;

            fn within(shared: &SharedDescriptor) -> Option<&Arc<Self>> {
                if let SharedDescriptor::$variant(it) = shared { Some(it) } else { None }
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
    6 Type(UserType),
    7 Routine(Routine),
    12 Extension(Extension),
    13 Collation(UserCollation),
    14 Publication(Publication),
    15 Statistics(StatisticsObject),
}

/// The struct of one kind of descriptor, for [`CatalogView::get`] and [`CatalogView::all`].
pub trait DescriptorKind: CatalogObject + Sized {
    /// Its number in stored descriptors.
    const TAG: u8;

    /// The descriptor, if it is of this kind.
    fn within(shared: &SharedDescriptor) -> Option<&Arc<Self>>;
}

/// An object with a descriptor of its own.
pub trait CatalogObject: 'static {
    /// The object's OID.
    fn id(&self) -> u32;

    /// Its kind in messages, such as `table`.
    fn noun(&self) -> &'static str;

    /// The class of its owner and rights; `None` if it has no owner.
    fn class(&self) -> Option<ObjectClass>;

    /// Its name, and where that is unique.
    fn name(&self) -> ObjectName;

    /// Renames it, or moves it to another parent.
    fn set_name(&mut self, name: ObjectName);

    /// The indexes that are stored within this descriptor, with their ids.
    fn indexes(&self) -> Vec<(u32, ObjectName)> {
        Vec::new()
    }

    /// The constraints that are stored within it and are no indexes, with their ids.
    fn constraints(&self) -> Vec<(u32, &str)> {
        Vec::new()
    }

    /// The ids of the policies that are stored within it.
    fn policies(&self) -> Vec<u32> {
        Vec::new()
    }

    /// The ids of its triggers.
    fn triggers(&self) -> Vec<u32> {
        Vec::new()
    }

    /// The ids of the entries of a publication.
    fn entries(&self) -> Vec<u32> {
        Vec::new()
    }

    /// Removes one of its indexes, constraints, columns, defaults or entries.
    fn remove(&mut self, _part: ObjectAddress) {}

    /// The SQL that it keeps, which is parsed whenever a statement uses it.
    fn texts(&self) -> Vec<&str> {
        Vec::new()
    }

    /// The objects that it and its parts depend on. Its schema or database is implicit.
    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        Vec::new()
    }
}

impl dyn CatalogObject {
    /// The names that it and its indexes take, each with the id that it stands for.
    pub fn names(&self) -> Vec<(ObjectName, u32)> {
        std::iter::once((self.id(), self.name())).chain(self.indexes()).map(|(id, name)| (name, id)).collect()
    }

    /// The ids of its indexes and constraints.
    pub fn index_and_constraint_ids(&self) -> Vec<u32> {
        let indexes = self.indexes().into_iter().map(|(id, _)| id);
        indexes
            .chain(self.policies())
            .chain(self.triggers())
            .chain(self.entries())
            .chain(self.constraints().into_iter().map(|(id, _)| id))
            .collect()
    }

    /// Its schema, if it is in one.
    pub fn schema(&self) -> Option<SchemaId> {
        let name = self.name();
        NameKind::SCHEMA_SCOPED_KINDS.contains(&name.kind).then_some(SchemaId(name.parent))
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
    /// Extensions of a database.
    Extension,
    /// Functions and procedures of a schema, each with its types.
    Routine,
    /// Collations of a schema.
    Collation,
    /// Publications of a database.
    Publication,
    /// Statistics objects of a schema.
    Statistics,
}

impl NameKind {
    /// The kinds whose parent is a schema.
    pub const SCHEMA_SCOPED_KINDS: [NameKind; 5] =
        [NameKind::Relation, NameKind::Type, NameKind::Routine, NameKind::Collation, NameKind::Statistics];
}

/// A name, which is unique among those of its kind and parent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectName {
    pub kind: NameKind,
    /// The id of the schema or database, or 0.
    pub parent: u32,
    pub text: String,
}

impl ObjectName {
    /// A name in the schema or database with the id `parent`.
    pub fn new(kind: NameKind, parent: u32, text: &str) -> ObjectName {
        ObjectName { kind, parent, text: text.to_owned() }
    }
}

impl CatalogObject for Database {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "database"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Database)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Database, 0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        self.name = name.text;
    }
}

impl CatalogObject for Schema {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "schema"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Schema)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Schema, self.database.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.database, self.name) = (DatabaseId(name.parent), name.text);
    }
}

impl CatalogObject for Table {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        self.kind()
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Table)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Relation, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }

    fn indexes(&self) -> Vec<(u32, ObjectName)> {
        // The index over a hidden row id is no relation.
        let indexes = self.all_indexes().skip(usize::from(!self.has_primary_key()));
        indexes.map(|index| (index.oid(), ObjectName::new(NameKind::Relation, self.schema.0, &index.name))).collect()
    }

    fn constraints(&self) -> Vec<(u32, &str)> {
        let checks = self.checks.iter().map(|check| (check.id, check.name.as_str()));
        checks.chain(self.foreign_keys.iter().map(|key| (key.id, key.name.as_str()))).collect()
    }

    fn policies(&self) -> Vec<u32> {
        self.security.policies.iter().map(|policy| policy.id).collect()
    }

    fn triggers(&self) -> Vec<u32> {
        self.triggers.iter().map(|trigger| trigger.id).chain(self.switches.iter().map(|switch| switch.id)).collect()
    }

    fn remove(&mut self, ObjectAddress { id, part }: ObjectAddress) {
        match part {
            ObjectPart::Whole => {
                self.indexes.retain(|index| index.oid() != id);
                self.checks.retain(|check| check.id != id);
                self.triggers.retain(|trigger| trigger.id != id);
                self.security.policies.retain(|policy| policy.id != id);
                self.foreign_keys.retain(|key| key.id != id);
            }
            ObjectPart::Column(id) => self.columns.retain(|column| column.id != id),
            ObjectPart::Default(id) => {
                self.columns.iter_mut().filter(|it| it.id == id).for_each(|it| it.default = None)
            }
        }
    }

    fn uses(&self, catalog: &CatalogView) -> Vec<Dependency> {
        depend::table_dependencies(self, catalog)
    }

    fn texts(&self) -> Vec<&str> {
        let defaults = self.columns.iter().filter_map(|column| column.default.as_ref());
        let checks = self.checks.iter().map(|check| &check.expression);
        let keys = self.partitioning.iter().flat_map(|it| &it.keys).filter_map(|key| key.expression.as_ref());
        defaults
            .chain(checks)
            .chain(keys)
            .chain(self.triggers.iter().filter_map(|trigger| trigger.condition.as_ref()))
            .chain(self.indexes.iter().flat_map(super::Index::stored_sql))
            .map(StoredSql::original_text)
            .collect()
    }
}

impl CatalogObject for Sequence {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "sequence"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Sequence)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Relation, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }

    fn uses(&self, catalog: &CatalogView) -> Vec<Dependency> {
        depend::sequence_dependencies(self, catalog)
    }
}

impl CatalogObject for Role {
    fn id(&self) -> u32 {
        self.id.0
    }

    fn noun(&self) -> &'static str {
        "role"
    }

    fn class(&self) -> Option<ObjectClass> {
        None
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Role, 0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        self.name = name.text;
    }
}
