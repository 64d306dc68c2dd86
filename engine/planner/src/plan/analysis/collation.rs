//! The collation of an expression, by PostgreSQL's rules.
//!
//! `COLLATE` is an explicit cast to a collated type, which changes no value. A column has the collation of its declared type. Any
//! other string has that of the strings that it is made of, where one from `COLLATE` wins over those of columns.

use crate::plan::Expr;
use quorate_function::syntax;
use quorate_types::named::NamedKind;
use quorate_types::{CastKind, Collation, Type};

/// The outcome for an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CollationDerivation {
    Default,
    Implicit(Collation),
    /// Columns disagree, which is an error only if an order is needed.
    Unclear,
    Explicit(Collation),
    /// Two `COLLATE` clauses disagree.
    Mismatch(Collation, Collation),
}

impl CollationDerivation {
    /// The outcome for the strings among some values.
    pub fn of<'e>(values: impl IntoIterator<Item = &'e Expr>) -> CollationDerivation {
        values.into_iter().fold(CollationDerivation::Default, |all, value| all.and(value.collation_derivation()))
    }

    /// The outcome for two strings together.
    pub fn and(self, other: CollationDerivation) -> CollationDerivation {
        use CollationDerivation::{Default, Explicit, Implicit, Mismatch, Unclear};
        match (self, other) {
            (one, other) if one == other => one,
            (Default, only) | (only, Default) => only,
            (mismatch @ Mismatch(..), _) | (_, mismatch @ Mismatch(..)) => mismatch,
            (Explicit(one), Explicit(other)) => Mismatch(one, other),
            (explicit @ Explicit(_), _) | (_, explicit @ Explicit(_)) => explicit,
            (Implicit(_) | Unclear, _) => Unclear,
        }
    }

    /// A type that passes the collation on, for a column that holds the value.
    pub fn apply_to_type(self, ty: &Type) -> Type {
        match self {
            CollationDerivation::Implicit(collation) | CollationDerivation::Explicit(collation)
                if ty.is_collatable() && ty.collation().unwrap_or(Collation::DEFAULT) != collation =>
            {
                ty.collated(collation)
            }
            _ => ty.clone(),
        }
    }
}

impl Expr {
    pub fn collation_derivation(&self) -> CollationDerivation {
        if !self.ty().is_collatable() {
            return CollationDerivation::Default;
        }
        match (self.as_collate(), self.declared_ty().collation(), self) {
            (Some((_, collation)), ..) => CollationDerivation::Explicit(collation),
            (_, Some(collation), _) if collation != Collation::DEFAULT => CollationDerivation::Implicit(collation),
            (_, _, Expr::Share { body, .. }) => body.collation_derivation(),
            _ => {
                let mut all = CollationDerivation::Default;
                self.children(&mut |child| all = all.and(child.collation_derivation()));
                all
            }
        }
    }

    /// The expression's base type, with its collation.
    pub fn collated_ty(&self) -> Type {
        self.collation_derivation().apply_to_type(self.ty())
    }

    /// The expression's base type, with the collation only if that changes which strings are equal.
    pub fn compared_ty(&self) -> Type {
        Some(self.collated_ty()).filter(|ty| ty.inexact_collation().is_some()).unwrap_or_else(|| self.ty().clone())
    }

    /// The value with the collation of a type that it stands for, if other strings would be equal in its own.
    pub fn with_equality_of(self, ty: &Type) -> Expr {
        if self.collated_ty().inexact_collation() == ty.inexact_collation() {
            return self;
        }
        Expr::Share { value: Box::new(self), body: Box::new(Expr::Shared { ty: ty.clone() }) }
    }

    /// `self COLLATE collation`
    pub fn collate(self, collation: Collation) -> Expr {
        let input = self.uncollated();
        Expr::Cast { to: input.ty().collated(collation), input: Box::new(input), kind: CastKind::Explicit }
    }

    /// The operand and the collation of `COLLATE`.
    pub fn as_collate(&self) -> Option<(&Expr, Collation)> {
        let Expr::Cast { input, to, .. } = self else { return None };
        let Some(NamedKind::Collated(_, collation)) = to.form() else { return None };
        Some((input, *collation))
    }

    /// The expression without a `COLLATE` around it.
    pub fn uncollated(self) -> Expr {
        match self {
            Expr::Cast { input, to, .. } if matches!(to.form(), Some(NamedKind::Collated(..))) => *input,
            other => other,
        }
    }

    /// The value that sorts bytewise as this string does in a collation.
    pub fn sort_key(self, collation: Collation) -> Expr {
        let ty = if self.ty().element().is_some() { Type::array_of(Type::Bytea) } else { Type::Bytea };
        let args = vec![self, Expr::literal(collation.to_value(), Type::of(&collation.to_value()))];
        Expr::Call { function: &syntax::SORT_KEY, args, ty }
    }

    pub fn is_sort_key(&self) -> bool {
        matches!(self, Expr::Call { function, .. } if **function == syntax::SORT_KEY)
    }
}
