//! Copies of descriptors under other ids, for RESTORE. [`DescriptorField::renumber`] reaches every id, so no kind needs code of its own.

use super::Descriptor;
use super::codec::DescriptorField;
use quorate_types::Type;
use quorate_types::error::Result;
use quorate_types::named::NamedKind;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The bits that make the OIDs of row types, arrays and composite classes out of an id.
const DERIVED_OID_BITS: u32 = 0xe000_0000;

/// The id that an OID is, or is made of.
pub fn base_id_of_oid(oid: u32) -> u32 {
    oid & !DERIVED_OID_BITS
}

/// The OID that is made of the new id as `oid` is made of the old one.
pub fn renumbered_oid(oid: u32, new_id: &mut dyn FnMut(u32) -> u32) -> u32 {
    oid & DERIVED_OID_BITS | new_id(base_id_of_oid(oid))
}

impl Descriptor {
    /// A copy in which each id, its own among them, is replaced.
    pub fn renumbered(&self, new_id: &mut dyn FnMut(u32) -> u32) -> Result<Descriptor> {
        // A freshly decoded copy shares nothing with the original.
        let mut copy = Descriptor::from_bytes(&self.to_bytes()?)?;
        copy.renumber(&mut |oid| renumbered_oid(oid, new_id));
        Ok(copy)
    }

    /// All ids in it: its own, those of its parts, and those of the objects that it names.
    pub fn mentioned_ids(&self) -> BTreeSet<u32> {
        let mut ids = BTreeSet::new();
        self.clone().renumber(&mut |oid| {
            ids.insert(base_id_of_oid(oid));
            oid
        });
        ids
    }
}

/// [`DescriptorField::renumber`] of a type, which holds the whole definitions of the types inside it.
pub(super) fn renumber_type(ty: &mut Type, new_oid: &mut dyn FnMut(u32) -> u32) {
    match ty {
        Type::Array(element) => renumber_type(element, new_oid),
        Type::Row(row) => {
            let row = Arc::make_mut(row);
            row.oids.renumber(new_oid);
            row.fields.iter_mut().for_each(|(_, field)| renumber_type(field, new_oid));
        }
        Type::Named(named) => {
            let named = Arc::make_mut(named);
            named.oid.renumber(new_oid);
            named.array_oid.renumber(new_oid);
            match &mut named.form {
                NamedKind::Enum(labels) => labels.oids_mut().for_each(|oid| oid.renumber(new_oid)),
                NamedKind::Domain(base) => renumber_type(base, new_oid),
                NamedKind::Collated(base, collation) => {
                    if !collation.is_built_in() {
                        *collation = quorate_types::Collation::defined(new_oid(collation.oid()), collation.rules());
                    }
                    renumber_type(base, new_oid);
                }
                NamedKind::Base(..) => {}
            }
        }
        _ => {}
    }
}
