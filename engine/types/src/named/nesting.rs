//! Types within types: elements of arrays, fields of rows and the base types of domains.

use super::NamedKind;
use crate::Type;
use crate::error::{Error, Result, SqlState};
use crate::oid::Oid;

/// Maximum nesting of arrays and rows in a stored value.
const MAX_NESTING_LEVELS: usize = 8;
/// Maximum nesting of domains.
const MAX_DOMAIN_NESTING: usize = 32;
/// Maximum types within one type, each counted as often as it occurs.
const MAX_COMPONENT_TYPES: usize = 10_000;

impl Type {
    fn component_types(&self) -> impl Iterator<Item = &Type> {
        let (only, fields) = match (self, self.form()) {
            (_, Some(NamedKind::Domain(base) | NamedKind::Collated(base, _))) => (Some(base), &[][..]),
            (Type::Array(element), _) => (Some(&**element), &[][..]),
            (Type::Row(row), _) => (None, &row.fields[..]),
            _ => (None, &[][..]),
        };
        only.into_iter().chain(fields.iter().map(|(_, ty)| ty))
    }

    /// Whether the type is a domain, with or without a collation of its own.
    pub fn is_domain(&self) -> bool {
        matches!(self.uncollated().form(), Some(NamedKind::Domain(_)))
    }

    /// The OIDs of the domains that the type is or contains; one may come twice.
    pub fn domains(&self) -> Vec<Oid> {
        let own = matches!(self.form(), Some(NamedKind::Domain(_))).then(|| self.oid());
        self.component_types().flat_map(Type::domains).chain(own).collect()
    }

    /// Whether the type is or contains a domain.
    pub fn has_domain(&self) -> bool {
        matches!(self.form(), Some(NamedKind::Domain(_))) || self.component_types().any(Type::has_domain)
    }

    /// Whether the type is or contains the one with this OID.
    pub fn contains(&self, oid: Oid) -> bool {
        self.oid() == oid || self.component_types().any(|part| part.contains(oid))
    }

    /// Whether the type or one within it passes a test.
    pub fn any_part(&self, test: &dyn Fn(&Type) -> bool) -> bool {
        test(self) || self.component_types().any(|part| part.any_part(test))
    }

    /// Fails with 54000 if the type is too large for a column.
    pub fn check_size(&self) -> Result<()> {
        let mut left = MAX_COMPONENT_TYPES;
        if self.is_within_nesting_limits(MAX_NESTING_LEVELS, MAX_DOMAIN_NESTING, &mut left) {
            return Ok(());
        }
        let detail = format!(
            "A type may have {MAX_NESTING_LEVELS} levels of rows and arrays, {MAX_DOMAIN_NESTING} of domains, and {MAX_COMPONENT_TYPES} parts in all."
        );
        Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("type {self} is too complex")).with_detail(detail))
    }

    fn is_within_nesting_limits(&self, levels: usize, domains: usize, parts: &mut usize) -> bool {
        // A range is stored as a row, and a multirange as a row of these.
        if self.range_type().is_some() && levels <= usize::from(self.is_multirange()) {
            return false;
        }
        let is_domain = matches!(self, Type::Named(_));
        let (levels, domains) =
            (levels.checked_sub(usize::from(!is_domain)), domains.checked_sub(usize::from(is_domain)));
        self.component_types().all(|part| {
            *parts = parts.saturating_sub(1);
            *parts > 0
                && levels
                    .zip(domains)
                    .is_some_and(|(levels, domains)| part.is_within_nesting_limits(levels, domains, parts))
        })
    }
}
