//! Values with tagged fields, so that stored structs can grow.
//!
//! ```text
//!   number     LEB128, zigzag if signed             struct, tuple   each field: tag, length, bytes
//!   string     its bytes                            list            each element: length, bytes
//!   option     1, then the value                    enum            the variant's tag, then its values as a tuple
//! ```
//! Zero, false, `""`, `None`, an empty list and variant 0 without values take no bytes, and a field without bytes is left out.
//! So a field that an older writer did not know reads as its zero: choose new fields such that zero means "as before".
//!
//! Invariant: an unknown tag is an error. A node never acts on a definition of which it understands only a part.

use std::any::Any;
use std::ops::Range;
use std::sync::Arc;

/// The bytes are no value of the expected type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnreadableField;

/// A value that can be part of a descriptor. Structs and enums implement it with `tagged!`.
pub trait DescriptorField: Sized {
    /// Appends the value.
    fn write(&self, out: &mut Vec<u8>);

    /// The value that takes all of `bytes`.
    fn read(bytes: &[u8]) -> Result<Self, UnreadableField>;

    /// Replaces each OID in it, for RESTORE. Every `u32` from `FIRST_USER_OID` on counts as one: keep other large numbers in
    /// another width. Parts that are shared with another value are left as they are.
    fn renumber(&mut self, _new_oid: &mut dyn FnMut(u32) -> u32) {}

    /// Visits each `Type`, `StoredSql` and `String` in the value, so that no kind of descriptor can forget one.
    fn visit<'f>(&'f self, _see: &mut dyn FnMut(&'f dyn Any)) {}

    /// Like [`DescriptorField::visit`], to change the first two. Parts that are shared with another value are copied.
    fn visit_mut(&mut self, _change: &mut dyn FnMut(&mut dyn Any)) {}
}

/// The types, or the stored texts, in a value.
pub fn collect_parts<T: Any>(value: &impl DescriptorField) -> Vec<&T> {
    let mut parts = Vec::new();
    value.visit(&mut |part| parts.extend(part.downcast_ref::<T>()));
    parts
}

/// Changes the types, or the stored texts, in a value.
pub fn change_parts<T: Any>(value: &mut impl DescriptorField, change: &mut dyn FnMut(&mut T)) {
    value.visit_mut(&mut |part| part.downcast_mut::<T>().into_iter().for_each(&mut *change));
}

/// Implements [`DescriptorField`]. A tag is never changed or used again.
///
/// ```text
///   tagged! { struct Index { 1 id, 2 name } }
///   tagged! { enum Meaning { 0 Nothing, 1 Relation(id), 2 Column { table, column } } }
///   tagged! { wrapper Label }
///   tagged! { oid TableId }
///   tagged! { number ColumnId }     // never an OID, however large
/// ```
macro_rules! tagged {
    (struct $name:ident { $($tag:literal $field:ident),* $(,)? } $(without $skipped:ident)?) => {
        impl $crate::catalog::codec::DescriptorField for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $($crate::catalog::codec::fields::write_field($tag, &self.$field, out);)*
            }

            fn read(bytes: &[u8]) -> std::result::Result<Self, $crate::catalog::codec::UnreadableField> {
                const { assert!($crate::catalog::codec::fields::are_distinct(&[$($tag),*]), "a tag is used twice") };
                let [$($field),*] = $crate::catalog::codec::fields::split_tagged_fields(bytes, [$($tag),*])?;
                Ok($name {
                    $($field: $crate::catalog::codec::DescriptorField::read($field)?,)*
                    $($skipped: Default::default(),)?
                })
            }

            fn renumber(&mut self, _new_oid: &mut dyn FnMut(u32) -> u32) {
                $($crate::catalog::codec::DescriptorField::renumber(&mut self.$field, _new_oid);)*
            }

            fn visit<'f>(&'f self, _see: &mut dyn FnMut(&'f dyn std::any::Any)) {
                $($crate::catalog::codec::DescriptorField::visit(&self.$field, _see);)*
            }

            fn visit_mut(&mut self, _change: &mut dyn FnMut(&mut dyn std::any::Any)) {
                $($crate::catalog::codec::DescriptorField::visit_mut(&mut self.$field, _change);)*
            }
        }
    };
    (enum $name:ident {
        $($tag:literal $variant:ident $(($($value:ident),+))? $({ $($field:ident),+ $(,)? })?),+ $(,)?
    }) => {
        impl $crate::catalog::codec::DescriptorField for $name {
            fn write(&self, out: &mut Vec<u8>) {
                match self {
                    $($name::$variant $(($($value),+))? $({ $($field),+ })? => {
                        let values = $crate::catalog::codec::fields::FieldTuple::default()
                            $($(.with($value))+)? $($(.with($field))+)?;
                        values.write_as_variant($tag, out);
                    })+
                }
            }

            fn read(bytes: &[u8]) -> std::result::Result<Self, $crate::catalog::codec::UnreadableField> {
                const { assert!($crate::catalog::codec::fields::are_distinct(&[$($tag),+]), "a tag is used twice") };
                match $crate::catalog::codec::fields::split_variant(bytes)? {
                    $(($tag, values) => {
                        let [$($($value),+)? $($($field),+)?] = $crate::catalog::codec::fields::split_tuple(values)?;
                        Ok($name::$variant
                            $(($($crate::catalog::codec::DescriptorField::read($value)?),+))?
                            $({ $($field: $crate::catalog::codec::DescriptorField::read($field)?),+ })?)
                    })+
                    _ => Err($crate::catalog::codec::UnreadableField),
                }
            }

            fn renumber(&mut self, _new_oid: &mut dyn FnMut(u32) -> u32) {
                match self {
                    $($name::$variant $(($($value),+))? $({ $($field),+ })? => {
                        $($($crate::catalog::codec::DescriptorField::renumber($value, _new_oid);)+)?
                        $($($crate::catalog::codec::DescriptorField::renumber($field, _new_oid);)+)?
                    })+
                }
            }

            fn visit<'f>(&'f self, _see: &mut dyn FnMut(&'f dyn std::any::Any)) {
                match self {
                    $($name::$variant $(($($value),+))? $({ $($field),+ })? => {
                        $($($crate::catalog::codec::DescriptorField::visit($value, _see);)+)?
                        $($($crate::catalog::codec::DescriptorField::visit($field, _see);)+)?
                    })+
                }
            }

            fn visit_mut(&mut self, _change: &mut dyn FnMut(&mut dyn std::any::Any)) {
                match self {
                    $($name::$variant $(($($value),+))? $({ $($field),+ })? => {
                        $($($crate::catalog::codec::DescriptorField::visit_mut($value, _change);)+)?
                        $($($crate::catalog::codec::DescriptorField::visit_mut($field, _change);)+)?
                    })+
                }
            }
        }
    };
    (oid $name:ident) => {
        impl $crate::catalog::codec::DescriptorField for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $crate::catalog::codec::DescriptorField::write(&self.0, out);
            }

            fn read(bytes: &[u8]) -> std::result::Result<Self, $crate::catalog::codec::UnreadableField> {
                $crate::catalog::codec::DescriptorField::read(bytes).map($name)
            }

            fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
                self.0 = new_oid(self.0);
            }
        }
    };
    (number $name:ident) => {
        impl $crate::catalog::codec::DescriptorField for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $crate::catalog::codec::DescriptorField::write(&self.0, out);
            }

            fn read(bytes: &[u8]) -> std::result::Result<Self, $crate::catalog::codec::UnreadableField> {
                $crate::catalog::codec::DescriptorField::read(bytes).map($name)
            }
        }
    };
    (wrapper $($name:ident),+ $(,)?) => {$(
        impl $crate::catalog::codec::DescriptorField for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $crate::catalog::codec::DescriptorField::write(&self.0, out);
            }

            fn read(bytes: &[u8]) -> std::result::Result<Self, $crate::catalog::codec::UnreadableField> {
                $crate::catalog::codec::DescriptorField::read(bytes).map($name)
            }

            fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
                $crate::catalog::codec::DescriptorField::renumber(&mut self.0, new_oid);
            }
        }
    )+};
}

pub(crate) use tagged;

/// The bytes of a value.
pub fn bytes_of(value: &impl DescriptorField) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.write(&mut bytes);
    bytes
}

fn write_varint(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn take_varint(bytes: &mut &[u8]) -> Result<u64, UnreadableField> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = bytes.split_off_first().ok_or(UnreadableField)?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Ok(number);
        }
    }
    Err(UnreadableField)
}

fn write_length_prefixed(bytes: &[u8], out: &mut Vec<u8>) {
    write_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

fn take_length_prefixed<'b>(bytes: &mut &'b [u8]) -> Result<&'b [u8], UnreadableField> {
    let length = usize::try_from(take_varint(bytes)?).map_err(|_| UnreadableField)?;
    bytes.split_off(..length).ok_or(UnreadableField)
}

/// Appends one field of a struct, unless it is zero.
pub fn write_field(tag: u64, value: &impl DescriptorField, out: &mut Vec<u8>) {
    let bytes = bytes_of(value);
    if !bytes.is_empty() {
        write_varint(tag, out);
        write_length_prefixed(&bytes, out);
    }
}

/// The bytes of each field of a struct, in the order of `tags`; none for a field that is absent.
pub fn split_tagged_fields<const N: usize>(mut bytes: &[u8], tags: [u64; N]) -> Result<[&[u8]; N], UnreadableField> {
    let mut fields = [&[][..]; N];
    while !bytes.is_empty() {
        let tag = take_varint(&mut bytes)?;
        let place = tags.iter().position(|known| *known == tag).ok_or(UnreadableField)?;
        fields[place] = take_length_prefixed(&mut bytes)?;
    }
    Ok(fields)
}

/// The bytes of each value of a [`FieldTuple`].
pub fn split_tuple<const N: usize>(bytes: &[u8]) -> Result<[&[u8]; N], UnreadableField> {
    split_tagged_fields(bytes, std::array::from_fn(|place| place as u64 + 1))
}

/// The tag of an enum's variant, and the bytes of its values.
pub fn split_variant(mut bytes: &[u8]) -> Result<(u64, &[u8]), UnreadableField> {
    let tag = if bytes.is_empty() { 0 } else { take_varint(&mut bytes)? };
    Ok((tag, bytes))
}

/// Whether no tag occurs twice.
pub const fn are_distinct(tags: &[u64]) -> bool {
    let [first, rest @ ..] = tags else { return true };
    let mut place = 0;
    while place < rest.len() {
        if rest[place] == *first {
            return false;
        }
        place += 1;
    }
    are_distinct(rest)
}

/// Values that are written as fields with the tags 1, 2, 3, ...
#[derive(Debug, Default)]
pub struct FieldTuple {
    count: u64,
    bytes: Vec<u8>,
}

impl FieldTuple {
    /// The tuple with one more value.
    #[must_use]
    pub fn with(mut self, value: &impl DescriptorField) -> FieldTuple {
        self.count += 1;
        write_field(self.count, value, &mut self.bytes);
        self
    }

    /// Appends the variant of an enum that holds these values.
    pub fn write_as_variant(self, tag: u64, out: &mut Vec<u8>) {
        if tag != 0 || !self.bytes.is_empty() {
            write_varint(tag, out);
        }
        out.extend(self.bytes);
    }
}

impl DescriptorField for u64 {
    fn write(&self, out: &mut Vec<u8>) {
        if *self != 0 {
            write_varint(*self, out);
        }
    }

    fn read(bytes: &[u8]) -> Result<u64, UnreadableField> {
        match split_variant(bytes)? {
            (number, []) => Ok(number),
            _ => Err(UnreadableField),
        }
    }
}

impl DescriptorField for i64 {
    fn write(&self, out: &mut Vec<u8>) {
        ((self << 1) ^ (self >> 63)).cast_unsigned().write(out);
    }

    fn read(bytes: &[u8]) -> Result<i64, UnreadableField> {
        u64::read(bytes).map(|zigzag| (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }
}

macro_rules! narrow_numbers {
    ($($narrow:ty as $wide:ty),+) => {$(
        impl DescriptorField for $narrow {
            fn write(&self, out: &mut Vec<u8>) {
                (*self as $wide).write(out);
            }

            fn read(bytes: &[u8]) -> Result<$narrow, UnreadableField> {
                <$narrow>::try_from(<$wide>::read(bytes)?).map_err(|_| UnreadableField)
            }
        }
    )+};
}

narrow_numbers!(u8 as u64, u16 as u64, usize as u64, char as u32, i16 as i64, i32 as i64);

impl DescriptorField for u32 {
    fn write(&self, out: &mut Vec<u8>) {
        u64::from(*self).write(out);
    }

    fn read(bytes: &[u8]) -> Result<u32, UnreadableField> {
        u32::try_from(u64::read(bytes)?).map_err(|_| UnreadableField)
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        if *self >= crate::catalog::FIRST_USER_OID {
            *self = new_oid(*self);
        }
    }
}

impl DescriptorField for bool {
    fn write(&self, out: &mut Vec<u8>) {
        u64::from(*self).write(out);
    }

    fn read(bytes: &[u8]) -> Result<bool, UnreadableField> {
        match bytes {
            [] => Ok(false),
            [1] => Ok(true),
            _ => Err(UnreadableField),
        }
    }
}

impl DescriptorField for String {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.as_bytes());
    }

    fn read(bytes: &[u8]) -> Result<String, UnreadableField> {
        str::from_utf8(bytes).map(str::to_owned).map_err(|_| UnreadableField)
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        see(self);
    }
}

impl<T: DescriptorField> DescriptorField for Option<T> {
    fn write(&self, out: &mut Vec<u8>) {
        if let Some(value) = self {
            out.push(1);
            value.write(out);
        }
    }

    fn read(bytes: &[u8]) -> Result<Option<T>, UnreadableField> {
        match bytes {
            [] => Ok(None),
            [1, value @ ..] => T::read(value).map(Some),
            _ => Err(UnreadableField),
        }
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        self.iter_mut().for_each(|value| value.renumber(new_oid));
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        self.iter().for_each(|value| value.visit(see));
    }

    fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
        self.iter_mut().for_each(|value| value.visit_mut(change));
    }
}

impl<T: DescriptorField> DescriptorField for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|element| write_length_prefixed(&bytes_of(element), out));
    }

    fn read(mut bytes: &[u8]) -> Result<Vec<T>, UnreadableField> {
        let mut elements = Vec::new();
        while !bytes.is_empty() {
            elements.push(T::read(take_length_prefixed(&mut bytes)?)?);
        }
        Ok(elements)
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        self.iter_mut().for_each(|element| element.renumber(new_oid));
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        self.iter().for_each(|element| element.visit(see));
    }

    fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
        self.iter_mut().for_each(|element| element.visit_mut(change));
    }
}

macro_rules! pointers {
    ($($pointer:ident $(of $bound:ident)? by $unique:expr, $own:expr);+) => {$(
        impl<T: DescriptorField $(+ $bound)?> DescriptorField for $pointer<T> {
            fn write(&self, out: &mut Vec<u8>) {
                T::write(self, out);
            }

            fn read(bytes: &[u8]) -> Result<$pointer<T>, UnreadableField> {
                T::read(bytes).map($pointer::new)
            }

            fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
                let unique: fn(&mut Self) -> Option<&mut T> = $unique;
                unique(self).into_iter().for_each(|value| value.renumber(new_oid));
            }

            fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
                T::visit(self, see);
            }

            fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
                let own: fn(&mut Self) -> &mut T = $own;
                own(self).visit_mut(change);
            }
        }
    )+};
}

pointers!(Box by |boxed| Some(&mut **boxed), Box::as_mut; Arc of Clone by Arc::get_mut, Arc::make_mut);

impl<A: DescriptorField, B: DescriptorField> DescriptorField for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        write_field(1, &self.0, out);
        write_field(2, &self.1, out);
    }

    fn read(bytes: &[u8]) -> Result<(A, B), UnreadableField> {
        let [first, second] = split_tuple(bytes)?;
        Ok((A::read(first)?, B::read(second)?))
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        self.0.renumber(new_oid);
        self.1.renumber(new_oid);
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        self.0.visit(see);
        self.1.visit(see);
    }

    fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
        self.0.visit_mut(change);
        self.1.visit_mut(change);
    }
}

impl<T: DescriptorField + Copy> DescriptorField for Range<T> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.start, self.end).write(out);
    }

    fn read(bytes: &[u8]) -> Result<Range<T>, UnreadableField> {
        DescriptorField::read(bytes).map(|(start, end)| start..end)
    }
}
