//! User-defined functions, procedures and aggregates.
//!
//! A routine keeps the OIDs of its types and the text of its body. Both are looked up when it is called, so it follows changes
//! of the types, and a body in a string sees the tables of that moment. The statements of a standard body are stored SQL.
//!
//! A routine is listed in its schema as `name`, a NUL and the OIDs of its inputs, so overloads are adjacent.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::user_type::defining_descriptor_id;
use super::{
    CatalogObject, CatalogView, DatabaseId, Dependency, DependencyKind, FIRST_USER_OID, NameKind, ObjectAddress,
    ObjectName, SchemaId, SearchPath, StoredSql, quote_ident, system,
};
use quorate_function::Volatility;
use quorate_types::Type;
use std::sync::Arc;

/// OID of the result type of trigger functions.
pub const TRIGGER_OID: u32 = 2_279;
/// OID of `refcursor`. Its values are the names of cursors, as text.
pub const REFCURSOR_OID: u32 = 1_790;
/// OID of `anyenum`.
pub const ANYENUM_OID: u32 = 3_500;

/// A type of parameters that each call decides.
#[derive(Clone, Copy, Debug)]
pub struct PolymorphicType {
    pub oid: u32,
    pub name: &'static str,
    /// Arguments are cast to a common type, and need not have the same.
    pub is_compatible: bool,
    pub shape: PolymorphicShape,
}

/// How a polymorphic type follows from the element type of its family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolymorphicShape {
    Element,
    /// The element type, which must not be an array.
    NonArray,
    Array,
    Range,
    Multirange,
}

impl PolymorphicShape {
    /// Whether it is that of a range or multirange.
    pub fn is_ranged(self) -> bool {
        matches!(self, PolymorphicShape::Range | PolymorphicShape::Multirange)
    }
}

const POLYMORPHIC_TYPES: [PolymorphicType; 11] = [
    PolymorphicType { oid: 2_283, name: "anyelement", is_compatible: false, shape: PolymorphicShape::Element },
    PolymorphicType { oid: 2_277, name: "anyarray", is_compatible: false, shape: PolymorphicShape::Array },
    PolymorphicType { oid: 2_776, name: "anynonarray", is_compatible: false, shape: PolymorphicShape::NonArray },
    PolymorphicType { oid: ANYENUM_OID, name: "anyenum", is_compatible: false, shape: PolymorphicShape::NonArray },
    PolymorphicType { oid: 3_831, name: "anyrange", is_compatible: false, shape: PolymorphicShape::Range },
    PolymorphicType { oid: 4_537, name: "anymultirange", is_compatible: false, shape: PolymorphicShape::Multirange },
    PolymorphicType { oid: 5_077, name: "anycompatible", is_compatible: true, shape: PolymorphicShape::Element },
    PolymorphicType { oid: 5_078, name: "anycompatiblearray", is_compatible: true, shape: PolymorphicShape::Array },
    PolymorphicType {
        oid: 5_079,
        name: "anycompatiblenonarray",
        is_compatible: true,
        shape: PolymorphicShape::NonArray,
    },
    PolymorphicType { oid: 5_080, name: "anycompatiblerange", is_compatible: true, shape: PolymorphicShape::Range },
    PolymorphicType {
        oid: 4_538,
        name: "anycompatiblemultirange",
        is_compatible: true,
        shape: PolymorphicShape::Multirange,
    },
];

/// The polymorphic type with this OID.
pub fn polymorphic_type(oid: u32) -> Option<PolymorphicType> {
    POLYMORPHIC_TYPES.into_iter().find(|known| known.oid == oid)
}

/// The types that only routines can have, with their OIDs.
pub fn routine_only_types() -> impl Iterator<Item = (&'static str, u32)> {
    POLYMORPHIC_TYPES
        .into_iter()
        .map(|it| (it.name, it.oid))
        .chain([("trigger", TRIGGER_OID), ("refcursor", REFCURSOR_OID)])
}

/// A function, a procedure or an aggregate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Routine {
    /// Its OID in `pg_proc`; 0 until the executor gives it one, and for the code of a DO.
    pub id: u32,
    pub schema: SchemaId,
    pub name: String,
    pub is_procedure: bool,
    pub parameters: Vec<Parameter>,
    /// The OID of the type of its result, or of each of its rows.
    pub result: u32,
    pub returns_set: bool,
    pub language: Language,
    pub body: String,
    /// The body is `RETURN ...` or `BEGIN ATOMIC ... END`, not a string.
    pub is_standard: bool,
    /// The statements of a standard body with their name references; empty if these could not be stored.
    pub statements: Vec<StoredSql>,
    pub volatility: Volatility,
    /// A NULL argument gives NULL without a call.
    pub is_strict: bool,
    /// SECURITY DEFINER: it runs with the rights of its owner.
    pub is_definer: bool,
    /// The settings that hold while it runs.
    pub settings: Vec<(String, String)>,
    /// LEAKPROOF, PARALLEL (as its letter in `pg_proc`), COST and ROWS are kept to be shown.
    pub is_leakproof: bool,
    pub parallel: char,
    pub cost: Option<String>,
    pub rows: Option<String>,
    /// Long names in its body are cut to 63 bytes. Before cluster version 5 they were not, and such a body keeps its meaning.
    pub cuts_names: bool,
    /// An aggregate has this in place of a body.
    pub aggregate: Option<AggregateDefinition>,
}

tagged! {
    struct Routine {
        1 id, 2 schema, 3 name, 4 is_procedure, 5 parameters, 6 result, 7 returns_set, 8 language, 9 body, 10 is_standard,
        11 volatility, 12 is_strict, 13 is_definer, 14 settings, 15 is_leakproof, 16 parallel, 17 cost, 18 rows,
        19 statements, 20 aggregate, 21 cuts_names,
    }
}

/// The definition of an aggregate. Its functions are OIDs in `pg_proc`, of users or built in; 0 is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AggregateDefinition {
    /// Gives the next state from a state and the arguments of a row.
    pub transition: u32,
    /// The OID of the type of the state.
    pub state: u32,
    /// The first state as text; `None` is NULL.
    pub initial: Option<String>,
    /// Gives the result from the last state.
    pub finish: u32,
    /// The final function also gets a NULL of the type of each argument.
    pub has_extra: bool,
    /// FINALFUNC_MODIFY (as its letter in `pg_aggregate`), COMBINEFUNC and SSPACE are kept to be shown.
    pub modifies: char,
    pub combine: u32,
    pub space: i64,
}

tagged! {
    struct AggregateDefinition { 1 transition, 2 state, 3 initial, 4 finish, 5 has_extra, 6 modifies, 7 combine, 8 space }
}

impl AggregateDefinition {
    /// The OIDs of its functions.
    pub fn functions(&self) -> impl Iterator<Item = u32> {
        [self.transition, self.finish, self.combine].into_iter().filter(|id| *id != 0)
    }
}

tagged! { enum Volatility { 0 Volatile, 1 Stable, 2 Immutable } }

/// The language of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    Sql,
    Plpgsql,
}

tagged! { enum Language { 0 Sql, 1 Plpgsql } }

impl Language {
    /// Its name in `pg_language`.
    pub fn name(self) -> &'static str {
        if self == Language::Sql { "sql" } else { "plpgsql" }
    }
}

/// A parameter, or a column of RETURNS TABLE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// Empty if it has none.
    pub name: String,
    pub mode: Mode,
    /// The OID of its type.
    pub ty: u32,
    pub default: Option<StoredSql>,
}

tagged! { struct Parameter { 1 name, 2 mode, 3 ty, 4 default } }

pub use crate::parser::ParameterMode as Mode;

tagged! { enum Mode { 0 In, 1 Out, 2 InOut, 3 Variadic, 4 Table } }

impl Routine {
    /// A volatile function without parameters that returns nothing.
    pub fn new(schema: SchemaId, name: String, language: Language, body: String) -> Routine {
        Routine {
            id: 0,
            schema,
            name,
            is_procedure: false,
            parameters: Vec::new(),
            result: Type::Void.oid(),
            returns_set: false,
            language,
            body,
            is_standard: false,
            statements: Vec::new(),
            volatility: Volatility::Volatile,
            is_strict: false,
            is_definer: false,
            settings: Vec::new(),
            is_leakproof: false,
            cuts_names: true,
            parallel: 'u',
            cost: None,
            rows: None,
            aggregate: None,
        }
    }

    /// The parameters that take values.
    pub fn inputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_input())
    }

    /// The parameters that make up the result.
    pub fn outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_output())
    }

    /// The OIDs of its input types, which distinguish it from its overloads.
    pub fn input_types(&self) -> Vec<u32> {
        self.inputs().map(|parameter| parameter.ty).collect()
    }

    /// The OIDs of all types that it declares.
    pub fn types(&self) -> impl Iterator<Item = u32> {
        let state = self.aggregate.as_ref().map(|aggregate| aggregate.state);
        self.parameters.iter().map(|parameter| parameter.ty).chain([self.result]).chain(state)
    }

    /// `function`, `procedure` or `aggregate`.
    pub fn kind(&self) -> &'static str {
        if self.aggregate.is_some() { "aggregate" } else { self.noun() }
    }

    /// Whether a statement of its own calls it: CALL or DO.
    pub fn is_called_by_statement(&self) -> bool {
        self.is_procedure || self.id == 0
    }

    /// Whether it has a standard body without name references.
    pub fn is_unresolved(&self) -> bool {
        self.is_standard && self.statements.is_empty()
    }

    /// The search path for such a body, unless the routine sets one: its schema, then `public`.
    pub fn home_path(&self, catalog: &CatalogView) -> Option<SearchPath> {
        let is_set = self.settings.iter().any(|(name, _)| name == "search_path");
        let schema = catalog.schema(self.schema).filter(|_| self.is_unresolved() && !is_set)?;
        Some(SearchPath::new(schema.database, vec![schema.name.clone(), "public".to_owned()]))
    }

    /// The part of the caller's path on which a SECURITY DEFINER routine with such a body finds the names that its own path lacks.
    pub fn trusted_path(&self, catalog: &CatalogView, caller: &SearchPath) -> Option<SearchPath> {
        self.home_path(catalog).filter(|_| self.is_definer)?;
        let (owner, mut schemas) = (catalog.owner(ObjectClass::Function, self.id), caller.schemas.clone());
        schemas.retain(|name| owner.is_some_and(|owner| catalog.trusts_schema(owner, caller.database, name)));
        Some(SearchPath::new(caller.database, schemas))
    }

    /// Whether its types depend on the call.
    pub fn is_polymorphic(&self) -> bool {
        self.parameters.iter().any(|parameter| polymorphic_type(parameter.ty).is_some())
    }
}

impl CatalogObject for Routine {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        if self.is_procedure { "procedure" } else { "function" }
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Function)
    }

    fn name(&self) -> ObjectName {
        let types: Vec<String> = self.inputs().map(|parameter| parameter.ty.to_string()).collect();
        ObjectName {
            kind: NameKind::Routine,
            parent: self.schema.0,
            text: format!("{}\0{}", self.name, types.join(",")),
        }
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.display_name().to_owned());
    }

    fn texts(&self) -> Vec<&str> {
        self.parameters
            .iter()
            .filter_map(|parameter| parameter.default.as_ref())
            .map(StoredSql::original_text)
            .collect()
    }

    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        let whole = ObjectAddress::whole(self.id);
        let functions =
            self.aggregate.iter().flat_map(AggregateDefinition::functions).filter(|id| *id >= FIRST_USER_OID);
        let used = self.types().filter_map(defining_descriptor_id).chain(functions);
        let mut uses: Vec<Dependency> =
            used.map(|id| whole.uses(ObjectAddress::whole(id), DependencyKind::Normal)).collect();
        for text in self.parameters.iter().filter_map(|parameter| parameter.default.as_ref()).chain(&self.statements) {
            uses.extend(super::depend::uses_of_sql(whole, text).filter(|edge| edge.used != whole));
        }
        uses.sort_unstable();
        uses.dedup();
        uses
    }
}

impl ObjectName {
    /// The name as messages show it: that of a routine without its types.
    pub fn display_name(&self) -> &str {
        self.text.split('\0').next().unwrap_or_default()
    }
}

/// Whether a word that looks like a call is syntax. Unquoted, it never means a routine, which could otherwise run with the
/// rights of any role that uses that syntax.
pub fn is_call_like_keyword(word: &str) -> bool {
    const CALL_LIKE_KEYWORDS: &str = "coalesce current_time current_timestamp extract greatest grouping least localtime localtimestamp \
                         normalize nullif position row trim";
    CALL_LIKE_KEYWORDS.split(' ').any(|it| word.eq_ignore_ascii_case(it))
}

impl CatalogView {
    /// The function or procedure with this OID.
    pub fn routine(&self, id: u32) -> Option<&Arc<Routine>> {
        self.get(id)
    }

    /// The functions and procedures of a database.
    pub fn routines(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Routine>> {
        self.all::<Routine>().filter(move |routine| self.is_schema_in_database(routine.schema, database))
    }

    /// The routines that a name may mean, in the order of the search path. A temporary one must be named with its schema.
    pub fn routines_named(&self, path: &SearchPath, schema: Option<&str>, name: &str) -> Vec<Arc<Routine>> {
        let schemas = match schema {
            Some(schema) => self.schema_on_path(path, schema).into_iter().collect(),
            None => self.path_schemas(path, false),
        };
        let mut found: Vec<Arc<Routine>> = Vec::new();
        for id in schemas {
            if system::schema_name(id).is_some() || schema.is_none() && Some(id) == path.temporary {
                continue;
            }
            for routine in self.overloads(id.0, name).into_iter().filter_map(|id| self.routine(id)) {
                if found.iter().all(|earlier| earlier.input_types() != routine.input_types()) {
                    found.push(routine.clone());
                }
            }
        }
        found
    }

    /// Whether the path names `pg_catalog` after the routine's schema, so that it hides a built-in function of its signature.
    pub fn precedes_built_ins(&self, path: &SearchPath, routine: &Routine) -> bool {
        let before = path.schemas.iter().position(|name| name == system::PG_CATALOG).unwrap_or(0);
        path.schemas[..before].iter().any(|name| Some(name.as_str()) == self.schema_name(routine.schema))
    }

    /// Whether the bare name of a routine finds it.
    pub fn is_routine_visible(&self, path: &SearchPath, routine: &Routine) -> bool {
        self.routines_named(path, None, &routine.name).iter().any(|found| found.id == routine.id)
    }

    /// The name of a routine as SQL, with its schema unless `path` finds it without.
    pub fn routine_sql_name(&self, path: Option<&SearchPath>, routine: &Routine) -> String {
        let name = quote_ident(&routine.name);
        if path.is_some_and(|path| self.is_routine_visible(path, routine)) {
            return name;
        }
        format!("{}.{name}", quote_ident(self.schema_name(routine.schema).unwrap_or_default()))
    }

    /// A text of a routine, with its long names cut unless the routine is from an earlier release.
    pub fn text_with_truncated_names<'t>(&self, routine: &Routine, text: &'t str) -> std::borrow::Cow<'t, str> {
        if routine.cuts_names { self.truncate_long_names(text).0 } else { text.into() }
    }

    /// The name of a routine with its input types, as `regprocedure` shows it.
    pub fn routine_signature(&self, path: &SearchPath, routine: &Routine) -> String {
        let types: Vec<String> = routine.inputs().map(|input| self.declared_type_name(path, input.ty)).collect();
        format!("{}({})", self.routine_sql_name(Some(path), routine), types.join(","))
    }

    /// The type of the values of a parameter or result; `None` if the call decides it.
    pub fn declared_type(&self, oid: u32) -> Option<Type> {
        if oid == REFCURSOR_OID { Some(Type::Text) } else { self.type_by_oid(oid, -1) }
    }

    /// The name of the type of a parameter or result.
    pub fn declared_type_name(&self, path: &SearchPath, oid: u32) -> String {
        if let Some(ty) = Type::from_oid(oid, -1) {
            return if ty.extension().is_some() { self.type_sql_name(Some(path), &ty) } else { ty.sql_name() };
        }
        match routine_only_types().find(|(_, own)| *own == oid) {
            Some((name, _)) => name.to_owned(),
            None => self.type_by_oid(oid, -1).map_or_else(|| oid.to_string(), |ty| self.type_sql_name(Some(path), &ty)),
        }
    }
}
