//! The constraints of domains, as casts apply them, and the plan of a change of a type.

use crate::catalog::{TableId, UserType};
use crate::plan::Expr;
use quorate_types::Type;

/// A condition on a value of a type that is or contains a domain.
#[derive(Clone, Debug, PartialEq)]
pub enum DomainValueRule {
    /// NOT NULL of a domain.
    NotNull(Type),
    /// A CHECK constraint of a domain, over a row that holds the value alone.
    Check { domain: Type, name: String, condition: Expr },
    /// The rules for each element of an array.
    Elements(Vec<DomainValueRule>),
    /// The rules for one field of a row.
    Field(usize, Vec<DomainValueRule>),
}

impl DomainValueRule {
    /// The condition of a CHECK.
    pub fn condition(&self) -> Option<&Expr> {
        if let DomainValueRule::Check { condition, .. } = self { Some(condition) } else { None }
    }

    /// Like [`Expr::calls_routine`].
    pub(in crate::plan) fn calls_routine(&self) -> bool {
        match self {
            DomainValueRule::NotNull(_) => false,
            DomainValueRule::Check { condition, .. } => condition.calls_routine(),
            DomainValueRule::Elements(rules) | DomainValueRule::Field(_, rules) => {
                rules.iter().any(DomainValueRule::calls_routine)
            }
        }
    }
}

/// CREATE or ALTER of a type.
#[derive(Clone, Debug)]
pub struct TypeChange {
    /// The type afterwards. The executor gives ids to the type, labels and constraints that have none.
    pub after: UserType,
    /// The stored values that must satisfy a new constraint of a domain.
    pub validate: Vec<DomainValidation>,
    /// Whether attributes with other names are renamed ones, rather than new ones at the same positions.
    pub is_rename: bool,
}

/// A column whose values must satisfy rules.
#[derive(Clone, Debug)]
pub struct DomainValidation {
    pub table: TableId,
    /// The position of the column in the table.
    pub place: usize,
    pub rules: Vec<DomainValueRule>,
}
