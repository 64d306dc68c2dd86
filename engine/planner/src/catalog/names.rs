//! Names of objects in strings, as the `reg*` types read and write them: `'s."T"'::regclass`.

use super::access::acl::{ObjectClass, Rights};
use super::access::rights::ActingRole;
use super::listed::cross_database_error;
use super::{CatalogView, SchemaId, SearchPath, system};
use quorate_types::error::Result;
use quorate_types::identifier::quote_ident;
use quorate_types::record_types::RecordTypes;
use quorate_types::spelling::{WrittenTypeName, split_signature};
use quorate_types::{ObjectKind, ObjectNames, Type, Value};
use std::sync::Arc;

/// `cstring[]`, which only the functions that read type modifiers mention.
const CSTRING_ARRAY_OID: u32 = 1_263;

/// The parts of a possibly qualified, possibly quoted name in a string; `None` if it is not one.
pub fn parse_qualified(text: &str) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    let mut rest = text.trim();
    loop {
        let (part, after) = parse_part(rest)?;
        parts.push(part);
        rest = after.trim_start();
        match rest.strip_prefix('.') {
            Some(more) => rest = more.trim_start(),
            None if rest.is_empty() => return Some(parts),
            None => return None,
        }
    }
}

fn parse_part(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find(|c: char| c == '.' || c == '"' || c.is_whitespace()).unwrap_or(text.len());
        return (end > 0).then(|| (text[..end].to_lowercase(), &text[end..]));
    };
    let mut name = String::new();
    let mut chars = quoted.char_indices().peekable();
    while let Some((at, c)) = chars.next() {
        if c != '"' {
            name.push(c);
        } else if chars.peek().is_some_and(|(_, next)| *next == '"') {
            name.push('"');
            chars.next();
        } else {
            return (!name.is_empty()).then(|| (name, &quoted[at + 1..]));
        }
    }
    None
}

/// The name of a relation or type as SQL, with its schema unless `path` finds it without.
pub fn object_sql_name(catalog: &CatalogView, path: Option<&SearchPath>, kind: ObjectKind, oid: u32) -> Option<String> {
    if kind == ObjectKind::Type {
        return Some(catalog.type_sql_name(path, &catalog.type_by_oid(oid, -1)?));
    }
    if let Some(composite) = catalog.composite_of_class(oid) {
        return Some(catalog.type_sql_name(path, &composite.ty));
    }
    let relation = catalog.relation(oid)?;
    let name = quote_ident(relation.name());
    if path.is_some_and(|path| catalog.is_visible(path, &relation)) {
        return Some(name);
    }
    Some(format!("{}.{name}", quote_ident(catalog.schema_name(relation.schema())?)))
}

/// The schema and a dot, for a function or operator of the system or of an extension that the search path does not
/// find.
pub fn built_in_qualifier(catalog: &CatalogView, path: &SearchPath, oid: u32) -> String {
    if let Some(extension) = system::extension_of_member(oid) {
        return catalog.extension_qualifier(path, extension);
    }
    let hidden = system::function_schema(oid).filter(|schema| !catalog.path_schemas(path, true).contains(schema));
    hidden.and_then(system::schema_name).map(|name| format!("{name}.")).unwrap_or_default()
}

/// The catalog as the `reg*` types see it from one session.
#[derive(Clone, Debug)]
pub struct CatalogNames {
    /// The catalog.
    pub view: Arc<CatalogView>,
    /// The session's path.
    pub path: SearchPath,
    /// The role that sent the names as values, if any: objects in schemas that it may not use are not found.
    pub actor: Option<Arc<ActingRole>>,
    /// The session has `bytea_output = escape`.
    pub escapes_bytea: bool,
    /// The types of the records that the session's routines have returned.
    pub records: Option<Arc<RecordTypes>>,
}

impl ObjectNames for CatalogNames {
    fn escapes_bytea(&self) -> bool {
        self.escapes_bytea
    }

    fn record_types(&self) -> Option<&RecordTypes> {
        self.records.as_deref()
    }

    fn check_name(&self, name: &str) -> Result<()> {
        match parse_qualified(name).as_deref() {
            Some(parts @ [database, _, _]) if !self.is_current_database(database) => Err(cross_database_error(parts)),
            _ => Ok(()),
        }
    }

    fn oid_of(&self, kind: ObjectKind, name: &str) -> Option<u32> {
        if kind == ObjectKind::Type {
            return self.oid_of_type(name);
        }
        let parts = parse_qualified(name)?;
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        match (kind, parts.as_slice()) {
            (ObjectKind::Relation, [name]) => self.view.resolve_listed(&self.path, None, name).map(|found| found.oid()),
            (ObjectKind::Relation, [database, _, _]) if !self.is_current_database(database) => None,
            (ObjectKind::Relation, [schema, name] | [_, schema, name]) => {
                self.usable_schema(schema)?;
                self.view.resolve_listed(&self.path, Some(schema), name).map(|found| found.oid())
            }
            (ObjectKind::Schema, [name]) => self.view.schema_named(self.path.database, name).map(|id| id.0),
            (ObjectKind::Role, [name]) => self.view.role_named(name).map(|role| role.id.0),
            (ObjectKind::Function, [schema @ .., name])
                if let [only] = self.routines(schema.last().copied(), name).as_slice() =>
            {
                Some(only.id)
            }
            (ObjectKind::Function, [schema @ .., name])
                if let [only] = self.extension_functions_named(schema.last().copied(), name).as_slice() =>
            {
                Some(*only)
            }
            (ObjectKind::Function, [name] | [_, name]) => {
                match built_in_functions_named(&parts[..parts.len() - 1], name).as_slice() {
                    [only] => Some(*only),
                    _ => None,
                }
            }
            _ => None,
        }
    }

    fn name_of(&self, kind: ObjectKind, oid: u32) -> Option<String> {
        match kind {
            ObjectKind::Relation if let Some(composite) = self.view.composite_of_class(oid) => {
                self.name_of(ObjectKind::Type, composite.id)
            }
            ObjectKind::Relation => {
                let relation = self.view.relation(oid)?;
                let name = quote_ident(relation.name());
                if self.view.is_visible(&self.path, &relation) {
                    return Some(name);
                }
                let schema = self.view.schema_name(relation.schema())?;
                Some(format!("{}.{name}", quote_ident(schema)))
            }
            ObjectKind::Schema => self.view.schema_name(SchemaId(oid)).map(quote_ident),
            ObjectKind::Role => self.view.role(super::RoleId(oid)).map(|role| quote_ident(&role.name)),
            ObjectKind::Function if let Some(routine) = self.view.routine(oid) => {
                let is_only = self.routines(None, &routine.name).len() == 1;
                Some(self.view.routine_sql_name(is_only.then_some(&self.path), routine))
            }
            ObjectKind::Function if let Some(extension) = system::extension_of_member(oid) => {
                let (name, own) = (system::function_name(oid)?, self.view.extension(self.path.database, extension)?);
                let is_only =
                    self.extension_functions_named(None, name).len() == 1 && system::functions_named(name).is_empty();
                let schema = quote_ident(self.view.schema_name(own.schema)?);
                Some(if is_only { quote_ident(name) } else { format!("{schema}.{}", quote_ident(name)) })
            }
            ObjectKind::Function => {
                let name = system::function_name(oid)?;
                let shown = quote_ident(name);
                // A name that several functions share does not mean this one by itself.
                let is_only = system::functions_named(name).len() == 1 && self.qualifier(oid).is_empty();
                let schema = system::schema_name(system::function_schema(oid)?)?;
                Some(if is_only { shown } else { format!("{schema}.{shown}") })
            }
            ObjectKind::Type => match self.view.type_by_oid(oid, -1) {
                Some(ty) => Some(self.view.type_sql_name(Some(&self.path), &ty)),
                None if oid == CSTRING_ARRAY_OID => Some("cstring[]".to_owned()),
                None => {
                    let own =
                        || super::routine::routine_only_types().find(|(_, own)| *own == oid).map(|(name, _)| name);
                    system::pseudo_type_name(oid).or_else(own).map(quote_ident)
                }
            },
        }
    }

    fn type_hiding(&self, built_in: &Type) -> Option<u32> {
        self.view.user_type_shadowing(&self.path, built_in).map(|own| own.oid())
    }

    fn oid_of_signature(&self, signature: &str) -> Option<u32> {
        let (name, types) = split_signature(signature)?;
        let wanted: Vec<u32> = types.into_iter().map(|name| self.type_oid(name)).collect::<Option<_>>()?;
        let parts = parse_qualified(name)?;
        let (name, schema) = parts.split_last()?;
        let members = self.extension_functions_named(schema.last().map(String::as_str), name);
        let known = built_in_functions_named(schema, name);
        let own = self.routines(schema.last().map(String::as_str), name);
        let own = own.iter().find(|routine| routine.input_types() == wanted).map(|routine| routine.id);
        known.iter().chain(&members).find(|oid| system::argument_types(**oid) == wanted).copied().or(own)
    }

    fn signature_of(&self, oid: u32) -> Option<String> {
        if let Some(routine) = self.view.routine(oid) {
            return Some(self.view.routine_signature(&self.path, routine));
        }
        let types = system::argument_types(oid).into_iter().map(|oid| self.type_name(oid));
        let types: Vec<String> = types.collect::<Option<_>>()?;
        Some(format!("{}{}({})", self.qualifier(oid), quote_ident(system::function_name(oid)?), types.join(",")))
    }

    fn oid_of_operator(&self, signature: &str) -> Option<u32> {
        let (symbol, types) = split_signature(signature)?;
        let [left, right] = types.as_slice() else { return None };
        let symbol = match symbol.rsplit_once('.') {
            Some((schema, bare)) if parse_qualified(schema)? == [system::PG_CATALOG] => bare.trim(),
            _ => symbol,
        };
        let left = if left.trim().eq_ignore_ascii_case("none") { 0 } else { self.type_oid(left)? };
        let wanted = Some((symbol, left, self.type_oid(right)?));
        let members =
            self.view.extensions(self.path.database).flat_map(|it| system::member_rows(&it.name, "pg_operator"));
        let mut all = system::fixed_rows("pg_operator").iter().chain(members).filter_map(|row| as_oid(row.first()?));
        all.find(|oid| operator(*oid) == wanted)
    }

    fn operator_signature(&self, oid: u32) -> Option<String> {
        let (symbol, left, right) = operator(oid)?;
        let left = if left == 0 { "NONE".to_owned() } else { self.type_name(left)? };
        Some(format!("{}{symbol}({left},{})", self.qualifier(oid), self.type_name(right)?))
    }
}

/// The built-in functions of this name, in the schema that is written before it, if there is one.
fn built_in_functions_named(qualifiers: &[impl AsRef<str>], name: &str) -> Vec<u32> {
    let is_meant = |oid: &u32| {
        let own = system::function_schema(*oid).and_then(system::schema_name);
        qualifiers.iter().all(|schema| Some(schema.as_ref()) == own)
    };
    system::functions_named(name).iter().copied().filter(is_meant).collect()
}

/// The symbol of a built-in operator and the types of its operands; the first is 0 for a prefix.
fn operator(oid: u32) -> Option<(&'static str, u32, u32)> {
    let column = |name| system::fixed_value("pg_operator", oid, name);
    Some((column("oprname")?.as_str()?, as_oid(column("oprleft")?)?, as_oid(column("oprright")?)?))
}

fn as_oid(value: &Value) -> Option<u32> {
    u32::try_from(value.as_i64()?).ok()
}

impl CatalogNames {
    /// The functions of this name that extensions have in a schema, or else on the search path.
    fn extension_functions_named(&self, schema: Option<&str>, name: &str) -> Vec<u32> {
        let is_found = |extension: &str| {
            self.view.extension(self.path.database, extension).is_some_and(|known| match schema {
                Some(schema) => self.view.schema_name(known.schema) == Some(schema),
                None => self.view.extension_qualifier(&self.path, extension).is_empty(),
            })
        };
        system::members_named(name).filter(|(extension, _)| is_found(extension)).map(|(_, oid)| oid).collect()
    }

    fn qualifier(&self, oid: u32) -> String {
        built_in_qualifier(&self.view, &self.path, oid)
    }

    fn type_oid(&self, name: &str) -> Option<u32> {
        quorate_types::type_oid(name.trim(), Some(self))
    }

    fn type_name(&self, oid: u32) -> Option<String> {
        Type::from_oid(oid, -1)
            .filter(|ty| ty.extension().is_none())
            .map(|ty| ty.sql_name())
            .or_else(|| self.name_of(ObjectKind::Type, oid))
    }

    fn is_current_database(&self, database: &str) -> bool {
        self.view.database(self.path.database).is_some_and(|current| current.name == database)
    }

    fn routines(&self, schema: Option<&str>, name: &str) -> Vec<Arc<super::routine::Routine>> {
        if schema.is_some_and(|schema| self.usable_schema(schema).is_none()) {
            return Vec::new();
        }
        self.view.routines_named(&self.path, schema, name)
    }

    /// The id of a schema, unless the role may not use it.
    fn usable_schema(&self, name: &str) -> Option<SchemaId> {
        let id = self.view.schema_on_path(&self.path, name)?;
        let is_usable =
            |actor: &Arc<ActingRole>| actor.rights_on(&self.view, ObjectClass::Schema, id.0).has(Rights::USAGE);
        self.actor.as_ref().is_none_or(is_usable).then_some(id)
    }

    /// The type that a user made, the row type, or the array of either, that a text names.
    pub fn type_named(&self, text: &str) -> Option<Type> {
        self.user_type(&self.parse_local_type_name(text)?)
    }

    fn user_type(&self, spelling: &WrittenTypeName) -> Option<Type> {
        let schema = match spelling.qualifiers.as_slice() {
            [] => None,
            [schema] => self.usable_schema(schema).map(|_| Some(schema.as_str()))?,
            _ => return None,
        };
        let ty = self.view.resolve_type(&self.path, schema, &spelling.name)?;
        Some(if spelling.is_array { Type::array_of(ty) } else { ty })
    }

    /// The OID of a type of any kind, also of a pseudo-type.
    fn oid_of_type(&self, text: &str) -> Option<u32> {
        let spelling = self.parse_local_type_name(text)?;
        if let Some(ty) = self.user_type(&spelling).or_else(|| Type::spelled(&spelling)) {
            return Some(ty.oid());
        }
        let is_in_catalog = spelling.qualifiers.iter().all(|schema| schema == system::PG_CATALOG);
        let name = is_in_catalog.then_some(spelling.name.as_str())?;
        if spelling.is_array {
            return (name == "cstring").then_some(CSTRING_ARRAY_OID);
        }
        system::pseudo_type(name)
            .or_else(|| super::routine::routine_only_types().find(|(own, _)| *own == name).map(|it| it.1))
    }

    /// The parts of a type's name, without the current database in front.
    fn parse_local_type_name(&self, text: &str) -> Option<WrittenTypeName> {
        let mut spelling = WrittenTypeName::parse(text)?;
        if matches!(spelling.qualifiers.as_slice(), [database, _] if self.is_current_database(database)) {
            spelling.qualifiers.remove(0);
        }
        Some(spelling)
    }
}
