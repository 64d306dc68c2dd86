//! The extensions that are installed in a database.
//!
//! Their functions, types and operator classes are built in, and have no descriptors. So definitions state no edges to an
//! extension; its users are looked for when it is dropped.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::routine::{Language, Mode, Parameter, Routine};
use super::stored::{NameRef, NameTarget as Named};
use super::{
    CatalogObject, CatalogView, ColumnId, DatabaseId, Dependency, DependencyKind, NameKind, ObjectAddress, ObjectName,
    SchemaId, SearchPath, StoredSql, Table, UserType, quote_ident,
};
use crate::parser::TokenOutline;
use quorate_function::Param;
use quorate_types::Type;
use quorate_types::named::base::citext::CITEXT;
use quorate_types::named::base::find_extension_type;
use std::sync::Arc;

/// An installed extension. It belongs to the owner of its database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extension {
    /// 0 until the executor gives it one.
    pub id: u32,
    pub database: DatabaseId,
    /// The schema of its functions, types and operator classes.
    pub schema: SchemaId,
    pub name: String,
}

tagged! { struct Extension { 1 id, 2 database, 3 schema, 4 name } }

impl CatalogObject for Extension {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        "extension"
    }

    fn class(&self) -> Option<ObjectClass> {
        None
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Extension, self.database.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.database, self.name) = (DatabaseId(name.parent), name.text);
    }

    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        let own = ObjectAddress::whole(self.id);
        vec![
            own.uses(ObjectAddress::whole(self.database.0), DependencyKind::Auto),
            own.uses(ObjectAddress::whole(self.schema.0), DependencyKind::Normal),
        ]
    }
}

impl Extension {
    /// The edges from the objects that depend on the extension.
    pub(super) fn dependents(&self, catalog: &CatalogView) -> Vec<Dependency> {
        let mut users = Vec::new();
        catalog.tables_of(self.database).for_each(|table| self.users_in_table(table, &mut users));
        catalog.user_types(self.database).for_each(|known| self.users_in_type(known, &mut users));
        users.extend(
            catalog
                .routines(self.database)
                .filter(|it| self.is_used_by_routine(it))
                .map(|it| ObjectAddress::whole(it.id)),
        );
        users.into_iter().map(|user| user.uses(ObjectAddress::whole(self.id), DependencyKind::Normal)).collect()
    }

    /// Whether a table or view depends on the extension.
    pub fn is_used_by(&self, table: &Table) -> bool {
        let mut users = Vec::new();
        self.users_in_table(table, &mut users);
        !users.is_empty()
    }

    fn users_in_table(&self, table: &Table, users: &mut Vec<ObjectAddress>) {
        let id = table.id.0;
        let keys = table.partitioning.iter().flat_map(|it| &it.keys).flat_map(|key| &key.expression);
        if keys.chain(table.view.iter().map(|view| &view.query)).any(|text| self.is_named_in(text)) {
            users.push(ObjectAddress::whole(id));
        }
        let triggers = table.triggers.iter().filter(|it| it.condition.iter().any(|text| self.is_named_in(text)));
        let policies =
            table.security.policies.iter().filter(|it| it.condition_texts().any(|text| self.is_named_in(text)));
        users.extend(triggers.map(|it| it.id).chain(policies.map(|it| it.id)).map(ObjectAddress::whole));
        for column in table.columns.iter().filter(|_| table.view.is_none()) {
            let has_default = column.default.as_ref().is_some_and(|text| self.is_named_in(text));
            if self.has_type(&column.ty) || has_default && column.generated {
                users.push(ObjectAddress::column(id, column.id));
            } else if has_default {
                users.push(ObjectAddress::default_of(id, column.id));
            }
        }
        users.extend(
            table.checks.iter().filter(|it| self.is_named_in(&it.expression)).map(|it| ObjectAddress::whole(it.id)),
        );
        for index in &table.indexes {
            let mut classes = index.columns.iter().filter_map(|key| key.operator_class()?.extension);
            if classes.any(|name| name == self.name) || index.stored_sql().any(|text| self.is_named_in(text)) {
                users.push(ObjectAddress::whole(index.oid()));
            }
        }
    }

    fn users_in_type(&self, known: &UserType, users: &mut Vec<ObjectAddress>) {
        if known.domain_base().is_some_and(|base| self.has_type(base))
            || known.default.iter().any(|it| self.is_named_in(it))
        {
            users.push(ObjectAddress::whole(known.id));
        }
        let attributes =
            known.attributes().unwrap_or_default().iter().zip(1..).filter(|((_, ty), _)| self.has_type(ty));
        users.extend(attributes.map(|(_, number)| ObjectAddress::column(known.id, ColumnId(number))));
        users.extend(
            known.checks.iter().filter(|it| self.is_named_in(&it.condition)).map(|it| ObjectAddress::whole(it.id)),
        );
    }

    fn is_used_by_routine(&self, routine: &Routine) -> bool {
        let defaults = routine.parameters.iter().flat_map(|parameter| &parameter.default);
        routine.types().any(|oid| Type::from_oid(oid, -1).is_some_and(|ty| self.has_type(&ty)))
            || defaults.chain(&routine.statements).any(|text| self.is_named_in(text))
    }

    fn has_type(&self, ty: &Type) -> bool {
        ty.extension() == Some(&self.name)
    }

    /// Whether a text calls one of its functions, or casts to one of its types.
    fn is_named_in(&self, text: &StoredSql) -> bool {
        let is_own = |oid: u32| Type::from_oid(oid, -1).is_some_and(|ty| self.has_type(&ty));
        let names_type = |place: &NameRef| matches!(place.name, Named::Type(oid) | Named::Cast(oid) if is_own(oid));
        // A label such as `vector` is no type. Resolved texts have references to theirs, except in the casts that the binder adds.
        let may_name_type = !text.is_resolved() || text.name_refs().iter().any(names_type);
        let text = text.without_references();
        let outline = TokenOutline::of(&text);
        (0..outline.pieces.len()).any(|at| {
            let Some(name) = outline.name(at) else {
                // These operators take a built-in type.
                let rest = text.get(outline.pieces[at].bytes.start..).unwrap_or_default();
                return self.name == "vector" && (rest.starts_with("<~>") || rest.starts_with("<%>"));
            };
            let is_call = outline.is_word_at(at + 1, "(") && quorate_function::signatures(&name).is_none();
            let is_label = !may_name_type && !text[..outline.pieces[at].bytes.start].ends_with([':', '.']);
            !is_label && find_extension_type(&name).is_some_and(|(extension, _)| extension == self.name)
                || is_call
                    && quorate_function::extension::extension_of_function(&name)
                        .is_some_and(|(it, _)| it.name == self.name)
        })
    }
}

/// The extension that has an aggregate or a function of this built-in name for its own types, without a declaration of its own.
pub(crate) fn extension_overloading(name: &str) -> Option<&'static str> {
    match name {
        "avg" | "sum" => Some("vector"),
        "min" | "max" => Some("citext"),
        _ => regexp_flags_position(name).map(|_| "citext"),
    }
}

/// The position of the flags argument of a regular expression function that `citext` overloads.
pub(crate) fn regexp_flags_position(name: &str) -> Option<usize> {
    match name {
        "regexp_match" | "regexp_matches" | "regexp_split_to_array" | "regexp_split_to_table" => Some(2),
        "regexp_replace" => Some(3),
        _ => None,
    }
}

/// The extension that has functions of this name in PostgreSQL, and the OIDs of the parameters that each has there.
fn signatures(name: &str) -> Option<(&'static str, Vec<Vec<u32>>)> {
    const ANYELEMENT_OID: u32 = 2283;
    /// Declarations that stand in for PostgreSQL's casts.
    const CAST_STAND_IN_FUNCTIONS: [&str; 4] =
        ["hstore.hstore(text)", "hstore.hstore(hstore)", "unaccent.unaccent(text, text)", "vector.l2_norm(vector)"];
    let (citext, text) = (CITEXT.ty().oid(), Type::Text.oid());
    let all = match name {
        "set_limit" => return Some(("pg_trgm", vec![vec![Type::Float4.oid()]])),
        "avg" | "sum" => {
            vec![vec![find_extension_type("vector")?.1.oid()], vec![find_extension_type("halfvec")?.1.oid()]]
        }
        "min" | "max" => vec![vec![citext]],
        "strpos" => vec![vec![citext; 2]],
        "replace" => vec![vec![citext; 3]],
        "split_part" => vec![vec![citext, citext, Type::Int4.oid()]],
        "translate" => vec![vec![citext, citext, text]],
        _ if let Some(place) = regexp_flags_position(name) => {
            [place, place + 1].map(|count| [citext, citext, text, text][..count].to_vec()).into()
        }
        _ => {
            let (extension, declared) = quorate_function::extension::extension_of_function(name)?;
            let oid = |param: &Param| if let Param::Fixed(ty) = param { ty.oid() } else { ANYELEMENT_OID };
            let all = quorate_function::signatures(declared)?
                .iter()
                .filter(|it| !CAST_STAND_IN_FUNCTIONS.iter().any(|text| it.text.starts_with(text)))
                .flat_map(|it| (it.required..=it.params.len()).map(move |count| &it.params[..count]));
            return Some((extension.name, all.map(|params| params.iter().map(oid).collect()).collect()));
        }
    };
    Some((extension_overloading(name).unwrap_or("citext"), all))
}

/// Whether a routine has the name and the inputs of one of this extension's functions.
pub(crate) fn duplicates_extension_function(extension: &str, routine: &Routine) -> bool {
    signatures(&routine.name).is_some_and(|(own, all)| own == extension && all.contains(&routine.input_types()))
}

impl CatalogView {
    /// The extension of this name, if the database has it.
    pub fn extension(&self, database: DatabaseId, name: &str) -> Option<&Arc<Extension>> {
        self.get(self.id_named(NameKind::Extension, database.0, name)?)
    }

    /// The extensions of a database, without `plpgsql`, which all have.
    pub fn extensions(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Extension>> {
        self.ids_in(NameKind::Extension, database.0).filter_map(|id| self.get(id))
    }

    /// The installed extensions' functions of this name, described like a user's as far as the choice among overloads needs. Their id is 0.
    pub fn extension_routines(&self, database: DatabaseId, name: &str) -> Vec<Arc<Routine>> {
        let Some((extension, all)) = signatures(name) else { return Vec::new() };
        let Some(extension) = self.extension(database, extension) else { return Vec::new() };
        let input = |ty| Parameter { name: String::new(), mode: Mode::In, ty, default: None };
        let described = |types: Vec<u32>| Routine {
            parameters: types.into_iter().map(input).collect(),
            ..Routine::new(extension.schema, name.to_owned(), Language::Sql, String::new())
        };
        all.into_iter().map(described).map(Arc::new).collect()
    }

    /// The schema and a dot that must stand before a name from an extension; empty if the path finds it without.
    pub fn extension_qualifier(&self, path: &SearchPath, extension: &str) -> String {
        let schema = self.extension(path.database, extension).map(|known| known.schema);
        let hidden = schema.filter(|schema| !self.path_schemas(path, true).contains(schema));
        hidden
            .and_then(|schema| self.schema_name(schema))
            .map(|name| format!("{}.", quote_ident(name)))
            .unwrap_or_default()
    }

    /// The schema of an installed extension, as SQL.
    pub fn extension_schema(&self, database: DatabaseId, extension: &str) -> Option<String> {
        self.schema_name(self.extension(database, extension)?.schema).map(quote_ident)
    }

    /// Like [`CatalogView::extension_qualifier`], for the call of a function. It is also needed where a user's routine could capture the call.
    pub fn call_qualifier(&self, path: &SearchPath, extension: &str, function: &str) -> String {
        match self.extension_schema(path.database, extension) {
            Some(schema) if !self.routines_named(path, None, function).is_empty() => format!("{schema}."),
            _ => self.extension_qualifier(path, extension),
        }
    }

    /// The type that an extension has put into a schema under this name.
    pub(super) fn extension_type(&self, schema: SchemaId, name: &str) -> Option<Type> {
        let (extension, ty) = find_extension_type(name)?;
        (self.extension(self.schema(schema)?.database, extension)?.schema == schema).then_some(ty)
    }
}
