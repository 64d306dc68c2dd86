//! Format 1 of descriptors, which releases up to 0.2.0 read and write: bincode of the structs below.
//!
//! These structs are frozen. They carry the tags of their successors, so a descriptor goes from one format to the other through
//! its tagged bytes, and a field or kind that is unknown here makes that fail.
//!
//! Three fields came after the format. They are stored as CHECK constraints that call unknown functions, so that 0.1.0 refuses
//! to write to the table rather than break its rules:
//!
//! ```text
//!   quorate.nulls_not_distinct(2, 3)     the unique indexes over the columns 2, 3
//!   quorate.on_delete_sets(16390, 2)     the foreign key 16390, and the columns that ON DELETE changes
//!   quorate.closed(0)                    writes to the table wait
//! ```

use super::fields::{DescriptorField, UnreadableField, bytes_of, tagged};
use super::{decode, encode};
use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

/// The tagged bytes of a descriptor in format 1.
pub fn to_tagged(bytes: &[u8]) -> Result<Vec<u8>, UnreadableField> {
    let mut descriptor = decode(bytes)?;
    if let Descriptor::Table(table) = &mut descriptor {
        table.take_carrier_checks();
    }
    Ok(bytes_of(&descriptor))
}

/// A tagged descriptor in format 1; `None` if that cannot express it.
pub fn from_tagged(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut descriptor = Descriptor::read(bytes).ok()?;
    if let Descriptor::Table(table) = &mut descriptor {
        if !table.columns.iter().all(|column| FORMAT1_TYPE_OIDS.contains(&column.ty.oid)) {
            return None;
        }
        table.add_carrier_checks();
    }
    encode(&descriptor).ok()
}

/// OIDs of the types that 0.2.0 knows.
const FORMAT1_TYPE_OIDS: &[u32] = &[
    16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 28, 30, 114, 199, 700, 701, 705, 1000, 1001, 1002, 1003, 1005, 1006,
    1007, 1008, 1009, 1011, 1013, 1014, 1015, 1016, 1021, 1022, 1028, 1042, 1043, 1082, 1083, 1114, 1115, 1182, 1183,
    1184, 1185, 1186, 1187, 1231, 1700, 2205, 2206, 2210, 2211, 2249, 2278, 2287, 2950, 2951, 3802, 3807, 4072, 4073,
    4089, 4090, 4096, 4097,
];

macro_rules! frozen {
    ($($name:ident { $($tag:literal $field:ident: $ty:ty),+ $(,)? })+) => {$(
        #[derive(Encode, Decode)]
        struct $name {
            $($field: $ty),+
        }

        tagged! { struct $name { $($tag $field),+ } }
    )+};
}

frozen! {
    Database { 1 id: u32, 2 name: String }
    Schema { 1 id: u32, 2 database: u32, 3 name: String }
    Table {
        1 id: u32, 2 schema: u32, 3 name: String, 4 columns: Vec<Column>, 5 next_column: u32, 6 primary: Index,
        7 indexes: Vec<Index>, 8 checks: Vec<Check>, 9 foreign_keys: Vec<ForeignKey>,
        10 referenced_by: Vec<Reference>, 11 closed: CarriedField<bool>,
    }
    Column {
        1 id: u32, 2 name: String, 3 ty: Type, 4 nullable: bool, 5 default: Option<String>,
        6 identity: Option<Identity>, 7 hidden: bool,
    }
    Type { 1 oid: u32, 2 typmod: i32 }
    Index {
        1 id: u32, 2 name: String, 3 columns: Vec<IndexColumn>, 4 unique: bool, 5 constraint: bool, 6 ready: bool,
        7 nulls_equal: CarriedField<bool>,
    }
    IndexColumn { 1 column: u32, 2 descending: bool }
    Check { 1 id: u32, 2 name: String, 3 expression: String, 4 validated: bool }
    ForeignKey {
        1 id: u32, 2 name: String, 3 columns: Vec<u32>, 4 parent: u32, 5 parent_columns: Vec<u32>, 6 on_delete: Rule,
        7 on_update: Rule, 8 validated: bool, 9 delete_sets: CarriedField<Vec<u32>>,
    }
    Reference { 1 child: u32, 2 foreign_key: u32 }
    Sequence { 1 id: u32, 2 schema: u32, 3 name: String, 4 options: SequenceOptions, 5 owned_by: Option<(u32, u32)> }
    SequenceOptions { 1 ty: Type, 2 start: i64, 3 increment: i64, 4 min: i64, 5 max: i64, 6 cache: i64, 7 cycle: bool }
    Role { 1 id: u32, 2 name: String, 3 login: bool, 4 superuser: bool, 5 verifier: Option<String> }
}

#[derive(Encode, Decode)]
enum Descriptor {
    Database(Database),
    Schema(Schema),
    Table(Box<Table>),
    Sequence(Sequence),
    Role(Role),
}

#[derive(Encode, Decode)]
enum Identity {
    Always,
    ByDefault,
}

#[derive(Encode, Decode)]
enum Rule {
    NoAction,
    Restrict,
    Cascade,
    SetNull,
    SetDefault,
}

tagged! { enum Descriptor { 0 Database(it), 1 Schema(it), 2 Table(it), 3 Sequence(it), 4 Role(it) } }
tagged! { enum Identity { 0 Always, 1 ByDefault } }
tagged! { enum Rule { 0 NoAction, 1 Restrict, 2 Cascade, 3 SetNull, 4 SetDefault } }

/// A field that takes no bytes of its own in this format.
struct CarriedField<T>(T);

impl<T: DescriptorField> DescriptorField for CarriedField<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
    }

    fn read(bytes: &[u8]) -> Result<CarriedField<T>, UnreadableField> {
        T::read(bytes).map(CarriedField)
    }
}

impl<T> Encode for CarriedField<T> {
    fn encode<E: Encoder>(&self, _: &mut E) -> Result<(), EncodeError> {
        Ok(())
    }
}

impl<C, T: Default> Decode<C> for CarriedField<T> {
    fn decode<D: Decoder<Context = C>>(_: &mut D) -> Result<CarriedField<T>, DecodeError> {
        Ok(CarriedField(T::default()))
    }
}

bincode::impl_borrow_decode!(CarriedField<bool>);
bincode::impl_borrow_decode!(CarriedField<Vec<u32>>);

const NULLS_NOT_DISTINCT_MARKER: &str = "quorate.nulls_not_distinct";
const ON_DELETE_SETS_MARKER: &str = "quorate.on_delete_sets";
const CLOSED_MARKER: &str = "quorate.closed";

fn make_carrier_check(name: &str, function: &str, arguments: impl Iterator<Item = u32>) -> Check {
    let arguments: Vec<String> = arguments.map(|argument| argument.to_string()).collect();
    let expression = format!("{function}({})", arguments.join(", "));
    Check { id: 0, name: name.to_owned(), expression, validated: true }
}

/// The arguments, if the check is a carrier of this kind.
fn carrier_arguments(check: &Check, function: &str) -> Option<Vec<u32>> {
    let arguments = check.expression.strip_prefix(function)?.strip_prefix('(')?.strip_suffix(')')?;
    arguments.split(", ").map(|argument| argument.parse().ok()).collect()
}

impl Table {
    fn add_carrier_checks(&mut self) {
        for index in self.indexes.iter().filter(|index| index.nulls_equal.0) {
            self.checks.push(make_carrier_check(
                &index.name,
                NULLS_NOT_DISTINCT_MARKER,
                index.columns.iter().map(|key| key.column),
            ));
        }
        for key in self.foreign_keys.iter().filter(|key| !key.delete_sets.0.is_empty()) {
            let arguments = std::iter::once(key.id).chain(key.delete_sets.0.iter().copied());
            self.checks.push(make_carrier_check(&key.name, ON_DELETE_SETS_MARKER, arguments));
        }
        if self.closed.0 {
            self.checks.push(make_carrier_check("closed", CLOSED_MARKER, std::iter::once(0)));
        }
    }

    fn take_carrier_checks(&mut self) {
        let Table { checks, indexes, foreign_keys, closed, .. } = self;
        checks.retain(|check| {
            if carrier_arguments(check, CLOSED_MARKER).is_some() {
                closed.0 = true;
                return false;
            }
            if let Some(columns) = carrier_arguments(check, NULLS_NOT_DISTINCT_MARKER) {
                let is_meant = |index: &&mut Index| index.columns.iter().map(|key| key.column).eq(columns.clone());
                indexes.iter_mut().filter(is_meant).for_each(|index| index.nulls_equal.0 = true);
                return false;
            }
            if let Some(arguments) = carrier_arguments(check, ON_DELETE_SETS_MARKER) {
                if let Some(key) = foreign_keys.iter_mut().find(|key| arguments.first() == Some(&key.id)) {
                    key.delete_sets.0 = arguments[1..].to_vec();
                }
                return false;
            }
            true
        });
    }
}
