//! The stored bytes of descriptors and records. The first byte is the format.
//!
//! ```text
//!   descriptor   2   tagged fields (`fields`); each struct lists its tags beside its definition
//!                1   positional (`format1`); written while the cluster has nodes that read nothing else
//!   record       1   bincode of `OwnershipRecord`
//!                2   bincode of a `RoleRecord` and the limits of each membership; only if one has limits
//! ```

pub mod fields;
mod format1;
pub(crate) mod version4;
pub(crate) mod version5;

use super::access::role::{MembershipLimits, Ownership, RoleRecord};
use super::stored::SyntaxVersion;
use super::{Descriptor, StoredSql};
use bincode::config::{self, Configuration, Limit, LittleEndian, Varint};
use bincode::{Decode, Encode};
pub(crate) use fields::tagged;
pub use fields::{DescriptorField, UnreadableField, change_parts, collect_parts};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use std::any::Any;
use std::sync::Arc;

const FORMAT_POSITIONAL: u8 = 1;
const FORMAT_TAGGED: u8 = 2;
const FORMAT_WITH_MEMBERSHIP_OPTIONS: u8 = 2;

/// Maximum bytes of a descriptor or record.
const MAX_DESCRIPTOR_BYTES: usize = 16 << 20;

const BINCODE_CONFIG: Configuration<LittleEndian, Varint, Limit<MAX_DESCRIPTOR_BYTES>> =
    config::standard().with_limit::<MAX_DESCRIPTOR_BYTES>();

fn encode(value: &impl Encode) -> Result<Vec<u8>> {
    bincode::encode_to_vec(value, BINCODE_CONFIG)
        .map_err(|error| Error::internal("a catalog entry cannot be encoded").with_source(error))
}

fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, UnreadableField> {
    match bincode::decode_from_slice(bytes, BINCODE_CONFIG) {
        Ok((value, read)) if read == bytes.len() => Ok(value),
        _ => Err(UnreadableField),
    }
}

fn with_format_byte(format: u8, bytes: &[u8]) -> Result<Vec<u8>> {
    if bytes.len() > MAX_DESCRIPTOR_BYTES {
        let message = format!("a definition is limited to {} MiB", MAX_DESCRIPTOR_BYTES >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok([&[format], bytes].concat())
}

impl DescriptorField for Type {
    fn write(&self, out: &mut Vec<u8>) {
        (self.oid(), self.typmod()).write(out);
        if self.has_named() {
            fields::write_field(TYPE_DEFINITION_TAG, &TypeDefinition(self.clone()), out);
        }
    }

    fn read(bytes: &[u8]) -> Result<Type, UnreadableField> {
        match fields::split_tagged_fields(bytes, [1, 2, TYPE_DEFINITION_TAG])? {
            [oid, typmod, []] => {
                Type::from_oid(DescriptorField::read(oid)?, DescriptorField::read(typmod)?).ok_or(UnreadableField)
            }
            [_, _, definition] => TypeDefinition::read(definition).map(|TypeDefinition(ty)| ty),
        }
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        super::renumber::renumber_type(self, new_oid);
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        see(self);
    }

    fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
        change(self);
    }
}

/// The tag of the definition that follows the OID and modifier of a named or composite type.
const TYPE_DEFINITION_TAG: u64 = 3;

struct TypeDefinition(Type);

impl DescriptorField for TypeDefinition {
    fn write(&self, out: &mut Vec<u8>) {
        // Encoding a type into a vector cannot fail.
        out.extend(encode(&self.0).unwrap_or_default());
    }

    fn read(bytes: &[u8]) -> Result<TypeDefinition, UnreadableField> {
        decode(bytes).map(TypeDefinition)
    }
}

impl Descriptor {
    /// The stored bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        with_format_byte(FORMAT_TAGGED, &fields::bytes_of(self))
    }

    /// Removes everything that nodes of cluster version 4 cannot read. Its SQL then misses the same renames as in that
    /// version. Returns false if that is not possible, because it names a type or an extension that these nodes
    /// lack, or because rows have keys or partitions that they would not find.
    #[must_use]
    pub fn limit_to_version_4(&mut self) -> bool {
        change_parts(self, &mut super::StoredSql::limit_to_version_4);
        if !version4::can_read_descriptor(self) {
            return false;
        }
        match self {
            Descriptor::Routine(routine) => (routine.statements, routine.cuts_names) = (Vec::new(), false),
            Descriptor::Type(known) => known.layout = 0,
            _ => {}
        }
        let Descriptor::Table(table) = self else { return true };
        table.options.clear();
        // Version 4 accepts REPLICA IDENTITY without effect.
        table.set_identity(super::ReplicaIdentity::Default, None);
        table.provenance = Default::default();
        std::iter::once(&mut table.primary).chain(&mut table.indexes).for_each(|index| index.options.clear());
        let (columns, mut is_possible) = (&table.columns, true);
        for index in std::iter::once(&mut table.primary).chain(&mut table.indexes).filter(|index| index.has_shapes) {
            let is_plain = |id| columns.iter().any(|it| it.id == id && !quorate_types::row::may_contain_arrays(&it.ty));
            is_possible &= index.method.is_inverted() || index.columns.iter().all(|key| is_plain(key.column));
            index.has_shapes = false;
        }
        if let Some(partitioning) = table.partitioning.as_mut().filter(|it| it.is_exact).map(std::sync::Arc::make_mut) {
            partitioning.is_exact = false;
            is_possible &= partitioning.can_prune_by_comparison();
        }
        is_possible
    }

    /// Whether nodes of cluster version 6 can read it.
    pub fn is_of_version_6(&self) -> bool {
        !matches!(self, Descriptor::Table(table) if table.all_indexes().any(|index| index.first_id.is_some()))
            && collect_parts::<StoredSql>(self)
                .into_iter()
                .all(|text| text.syntax_version() < SyntaxVersion::OfVersion7)
    }

    /// The bytes that 0.2.0 reads; `None` if the descriptor holds anything that 0.2.0 does not know.
    pub fn to_format1(&self) -> Option<Vec<u8>> {
        with_format_byte(FORMAT_POSITIONAL, &format1::from_tagged(&fields::bytes_of(self))?).ok()
    }

    /// Reads stored bytes of either format; XX001 if they are none of ours.
    pub fn from_bytes(bytes: &[u8]) -> Result<Descriptor> {
        let read = match bytes {
            [FORMAT_TAGGED, rest @ ..] => Descriptor::read(rest),
            [FORMAT_POSITIONAL, rest @ ..] => format1::to_tagged(rest).and_then(|tagged| Descriptor::read(&tagged)),
            _ => Err(UnreadableField),
        };
        let mut descriptor =
            read.map_err(|UnreadableField| Error::new(SqlState::DATA_CORRUPTED, "a catalog descriptor is damaged"))?;
        if let Descriptor::Role(role) = &mut descriptor {
            role.record = RoleRecord::legacy_default(role.superuser);
        }
        if let Descriptor::Table(table) = &mut descriptor
            && let Some(partitioning) = table.partitioning.as_mut().and_then(Arc::get_mut)
        {
            // Before version 5, a key kept the labels that its enum had at CREATE TABLE.
            for key in &mut partitioning.keys {
                table.columns.iter().filter(|it| it.id == key.column).for_each(|it| key.ty.clone_from(&it.ty));
            }
        }
        Ok(descriptor)
    }
}

/// Owners and rights, which are stored beside the descriptor of an object. 0.1.0 does not read them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum OwnershipRecord {
    /// The record of a role.
    Role(RoleRecord),
    /// The record of any other object.
    Object(Ownership),
}

impl OwnershipRecord {
    /// The stored bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        if let OwnershipRecord::Role(record) = self {
            let limits = Vec::from_iter(record.member_of.iter().map(|membership| membership.limits));
            if limits.iter().any(|limits| *limits != MembershipLimits::default()) {
                return with_format_byte(FORMAT_WITH_MEMBERSHIP_OPTIONS, &encode(&(record, limits))?);
            }
        }
        with_format_byte(FORMAT_POSITIONAL, &encode(self)?)
    }

    /// Reads stored bytes; XX001 if they are none of ours.
    pub fn from_bytes(bytes: &[u8]) -> Result<OwnershipRecord> {
        let record = match bytes {
            [FORMAT_POSITIONAL, rest @ ..] => decode(rest),
            [FORMAT_WITH_MEMBERSHIP_OPTIONS, rest @ ..] => {
                decode(rest).and_then(OwnershipRecord::with_membership_options)
            }
            _ => Err(UnreadableField),
        };
        record.map_err(|UnreadableField| Error::new(SqlState::DATA_CORRUPTED, "a record of rights is damaged"))
    }

    fn with_membership_options(
        (mut record, limits): (RoleRecord, Vec<MembershipLimits>),
    ) -> Result<OwnershipRecord, UnreadableField> {
        if limits.len() != record.member_of.len() {
            return Err(UnreadableField);
        }
        record.member_of.iter_mut().zip(limits).for_each(|(membership, limits)| membership.limits = limits);
        Ok(OwnershipRecord::Role(record))
    }
}
