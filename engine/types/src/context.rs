//! `TypeContext`: the session state that reading, writing and casting values depend on.

use super::datetime::Zone;
use super::oid::Oid;
use super::ty::Type;
use std::fmt;
use std::sync::Arc;

/// How `01/02/03` is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateOrder {
    /// Month, day, year.
    #[default]
    Mdy,
    /// Day, month, year.
    Dmy,
    /// Year, month, day.
    Ymd,
}

/// How dates and times are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateStyle {
    /// `2019-04-02 08:30:00+02`
    #[default]
    Iso,
    /// `Tue Apr 02 08:30:00 2019 CEST`
    Postgres,
    /// `04/02/2019 08:30:00 CEST`
    Sql,
    /// `02.04.2019 08:30:00 CEST`
    German,
}

/// How intervals are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IntervalStyle {
    /// `1 day 02:00:00`
    #[default]
    Postgres,
    /// `@ 1 day 2 hours`
    PostgresVerbose,
    /// `1 2:00:00`
    SqlStandard,
    /// `P1DT2H`
    Iso8601,
}

/// The settings that the text forms of values depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextStyle {
    /// How `01/02/03` is read, and in which order days and months are written.
    pub date_order: DateOrder,
    /// How dates and times are written.
    pub dates: DateStyle,
    /// How intervals are written; `sql_standard` also spreads a leading minus over all fields that are read.
    pub intervals: IntervalStyle,
    /// `extra_float_digits`: above 0, floats have the digits that read back the same.
    pub float_digits: i8,
}

impl Default for TextStyle {
    fn default() -> TextStyle {
        TextStyle {
            date_order: DateOrder::default(),
            dates: DateStyle::default(),
            intervals: IntervalStyle::default(),
            float_digits: 1,
        }
    }
}

/// Kinds of objects that the `reg*` types name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ObjectKind {
    /// Tables, indexes, views and sequences (regclass).
    Relation,
    /// Functions (regproc).
    Function,
    /// Schemas (regnamespace).
    Schema,
    /// Roles (regrole).
    Role,
    /// Types that are not built in (regtype): those of the rows of tables.
    Type,
}

/// The catalog as the `reg*` types see it. Built-in types are known here and need no catalog.
pub trait ObjectNames: Send + Sync {
    /// The OID of the object called `name` (as written, perhaps quoted and qualified) on the session's search path.
    fn oid_of(&self, kind: ObjectKind, name: &str) -> Option<Oid>;
    /// Fails if a name that was not found is one that cannot be looked for, such as that of a relation in another database.
    fn check_name(&self, _name: &str) -> crate::error::Result<()> {
        Ok(())
    }
    /// The shortest name, quoted where needed, by which the session can mean the object.
    fn name_of(&self, kind: ObjectKind, oid: Oid) -> Option<String>;
    /// Whether the session has `bytea_output = escape`. This belongs in [`TextStyle`], which cannot get another field.
    #[doc(hidden)]
    fn escapes_bytea(&self) -> bool {
        false
    }
    /// The types of the records that the session's routines have returned. This belongs in [`TypeContext`], which cannot get
    /// another field.
    #[doc(hidden)]
    fn record_types(&self) -> Option<&crate::record_types::RecordTypes> {
        None
    }
    /// The OID of the user's type that has the bare name of a built-in one, and comes before it.
    #[doc(hidden)]
    fn type_hiding(&self, _built_in: &Type) -> Option<Oid> {
        None
    }
    /// The OID of the function with this name and these types of arguments, such as `abs(integer)`.
    fn oid_of_signature(&self, _signature: &str) -> Option<Oid> {
        None
    }
    /// The name of a function with the types of its arguments.
    fn signature_of(&self, _oid: Oid) -> Option<String> {
        None
    }
    /// The OID of the operator with this symbol and these types of operands, such as `-(NONE,integer)`.
    fn oid_of_operator(&self, _signature: &str) -> Option<Oid> {
        None
    }
    /// The symbol of an operator with the types of its operands.
    fn operator_signature(&self, _oid: Oid) -> Option<String> {
        None
    }
}

/// The OID of the type that a text names, as `regtype` reads it.
pub fn type_oid(text: &str, names: Option<&dyn ObjectNames>) -> Option<Oid> {
    let Some(built_in) = Type::by_spelling(text) else { return names?.oid_of(ObjectKind::Type, text) };
    let own = names.filter(|_| !text.contains('.')).and_then(|names| names.type_hiding(&built_in));
    Some(own.unwrap_or(built_in.oid()))
}

/// Settings and facts of a session that the text forms of values depend on.
#[derive(Clone, Default)]
pub struct TypeContext {
    /// The session's time zone.
    pub zone: Zone,
    /// The transaction's time in microseconds since 2000-01-01 00:00 UTC, for `now` and `today`.
    pub now: i64,
    /// How values are written and read.
    pub style: TextStyle,
    /// The catalog, for `regclass` and its relatives.
    pub names: Option<Arc<dyn ObjectNames>>,
}

impl fmt::Debug for TypeContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TypeContext")
            .field("zone", &self.zone)
            .field("now", &self.now)
            .field("style", &self.style)
            .finish_non_exhaustive()
    }
}
