//! Objects of the catalog and their parts as nodes of one graph, whose edges are dependencies.

use super::descriptor::ColumnId;

/// Anything that can be dropped. Ids are unique over all kinds of objects, indexes and constraints included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectAddress {
    pub id: u32,
    pub part: ObjectPart,
}

/// A part of an object that has no id of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectPart {
    Whole,
    Column(ColumnId),
    /// The default of a column.
    Default(ColumnId),
}

impl ObjectAddress {
    /// A table, schema, index, constraint or any other object with an id.
    pub const fn whole(id: u32) -> ObjectAddress {
        ObjectAddress { id, part: ObjectPart::Whole }
    }

    /// A column of the relation with this id.
    pub const fn column(id: u32, column: ColumnId) -> ObjectAddress {
        ObjectAddress { id, part: ObjectPart::Column(column) }
    }

    /// The default of a column of the relation with this id.
    pub const fn default_of(id: u32, column: ColumnId) -> ObjectAddress {
        ObjectAddress { id, part: ObjectPart::Default(column) }
    }

    /// The edge from this object to one that it uses.
    pub const fn uses(self, used: ObjectAddress, tie: DependencyKind) -> Dependency {
        Dependency { used, user: self, tie }
    }
}

/// The effect on an object when the one that it uses is dropped: `pg_depend.deptype`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyKind {
    /// Dropped with CASCADE; otherwise the DROP is refused.
    Normal,
    /// Dropped silently.
    Auto,
    /// Dropped silently, and never by itself.
    Internal,
}

/// An edge of the graph. Edges sort by the object that is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    pub used: ObjectAddress,
    pub user: ObjectAddress,
    pub tie: DependencyKind,
}
