//! Enums, domains and composite types, the row types of tables, and how the names and OIDs of types are found.
//!
//! Descriptors and plans hold a copy of the whole definition of each [`Type`] that they use.
//!
//! Invariant: within one version of the catalog all copies of a type are equal: a change rewrites the descriptors of its users.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::codec::version4::knows_type;
use super::{
    CatalogObject, CatalogView, Column, ColumnId, DatabaseId, Dependency, DependencyKind, FIRST_USER_OID, IndexColumn,
    NameKind, ObjectAddress, ObjectName, ObjectPart, Relation, SchemaId, SearchPath, StoredSql, Table, TableId,
    quote_ident, system,
};
use quorate_types::named::{NamedKind, NamedType};
use quorate_types::row::decode_row;
use quorate_types::{RowType, Type, TypeContext, Value};
use std::sync::Arc;

/// An enum, a domain or a composite type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserType {
    /// Its OID in `pg_type`; 0 until the executor gives it one.
    pub id: u32,
    pub schema: SchemaId,
    pub name: String,
    /// Its definition, which repeats the id and the name.
    pub ty: Type,
    /// NOT NULL of a domain.
    pub not_null: bool,
    /// The default of a domain.
    pub default: Option<StoredSql>,
    /// The CHECK constraints of a domain, by name.
    pub checks: Vec<DomainCheck>,
    /// Rises whenever a composite type loses an attribute. Under one number, a position means one attribute, whatever
    /// its name. It is 0 for a type that was last changed before cluster version 5.
    pub layout: u64,
}

tagged! { struct UserType { 1 id, 2 schema, 3 name, 4 ty, 5 not_null, 6 default, 7 checks, 8 layout } }

/// A CHECK constraint of a domain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DomainCheck {
    /// 0 until the executor gives it one.
    pub id: u32,
    pub name: String,
    /// A condition over a row of [`UserType::domain_value_table`].
    pub condition: StoredSql,
    /// Whether the existing values were checked.
    pub validated: bool,
}

tagged! { struct DomainCheck { 1 id, 2 name, 3 condition, 4 validated } }

/// The OID that a composite type has in `pg_class` is made of its own.
const COMPOSITE_CLASS_OID_BITS: u32 = 0x2000_0000;

impl UserType {
    /// A type without an id and without constraints.
    pub fn new(schema: SchemaId, name: String, ty: Type) -> UserType {
        let mut new =
            UserType { id: 0, schema, name, ty, not_null: false, default: None, checks: Vec::new(), layout: 0 };
        new.sync_id_and_name();
        new
    }

    /// The definition of an enum or domain that has no name yet.
    pub fn unnamed(form: NamedKind) -> Type {
        Type::Named(Arc::new(NamedType { oid: 0, array_oid: 0, name: String::new(), form }))
    }

    /// The definition of a composite type that has no name yet.
    pub fn composite(fields: Vec<(String, Type)>) -> Type {
        Type::Row(Arc::new(RowType { fields, ..RowType::default() }))
    }

    /// Gives the type another definition under the same name.
    pub fn redefine(&mut self, ty: Type) {
        self.ty = ty;
        self.sync_id_and_name();
    }

    /// Copies the id and the name into the definition.
    pub fn sync_id_and_name(&mut self) {
        let (oid, array_oid, name) = (self.id, system::row_array_type(self.id), self.name.clone());
        match &mut self.ty {
            Type::Named(named) => *named = Arc::new(NamedType { oid, array_oid, name, form: named.form.clone() }),
            Type::Row(row) => {
                *row =
                    Arc::new(RowType { table: Some(name), oids: Some((oid, array_oid)), fields: row.fields.clone() });
            }
            _ => {}
        }
    }

    /// The type right below a domain.
    pub fn domain_base(&self) -> Option<&Type> {
        match self.ty.form()? {
            NamedKind::Domain(base) => Some(base),
            _ => None,
        }
    }

    /// The default of a domain as PostgreSQL's catalog shows it.
    pub fn catalog_visible_default(&self) -> Option<&StoredSql> {
        let base = self.domain_base()?;
        self.default.as_ref().filter(|text| !text.is_null_default_for(base))
    }

    /// The attributes of a composite type.
    pub fn attributes(&self) -> Option<&[(String, Type)]> {
        match &self.ty {
            Type::Row(row) => Some(&row.fields),
            _ => None,
        }
    }

    /// The nameless table whose only column is the VALUE of a domain's constraints.
    pub fn domain_value_table(&self) -> Table {
        let mut table = Table { next_column: 1, ..Table::default() };
        table.add_column(Column::new("value", self.ty.base().clone()));
        table
    }

    /// The OID of a composite type in `pg_class`.
    pub fn class_oid(&self) -> Option<u32> {
        self.attributes().map(|_| COMPOSITE_CLASS_OID_BITS | self.id)
    }

    /// A composite type as `pg_class` and `pg_attribute` show it.
    pub fn as_table(&self) -> Option<Table> {
        let (id, name) = (TableId(self.class_oid()?), self.name.clone());
        let mut table = Table { id, schema: self.schema, name, next_column: 1, ..Table::default() };
        for (name, ty) in self.attributes()? {
            table.add_column(Column::new(name, ty.clone()));
        }
        table.primary.columns = vec![IndexColumn::ascending(table.add_rowid())];
        Some(table)
    }
}

impl CatalogObject for UserType {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        "type"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Type)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Type, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
        self.sync_id_and_name();
    }

    fn constraints(&self) -> Vec<(u32, &str)> {
        self.checks.iter().map(|check| (check.id, check.name.as_str())).collect()
    }

    fn remove(&mut self, part: ObjectAddress) {
        self.checks.retain(|check| check.id != part.id);
        if let (ObjectPart::Column(ColumnId(number)), Some(attributes)) = (part.part, self.attributes()) {
            let others = attributes.iter().zip(1..).filter(|(_, own)| *own != number);
            self.redefine(UserType::composite(others.map(|(attribute, _)| attribute.clone()).collect()));
            self.layout += u64::from(self.layout > 0);
        }
    }

    fn texts(&self) -> Vec<&str> {
        self.default
            .iter()
            .chain(self.checks.iter().map(|check| &check.condition))
            .map(StoredSql::original_text)
            .collect()
    }

    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        let whole = ObjectAddress::whole(self.id);
        let mut uses: Vec<Dependency> = self.domain_base().and_then(|base| whole.uses_type(base)).into_iter().collect();
        uses.extend(self.domain_base().and_then(|base| whole.uses_collation_of(base)));
        for ((_, ty), number) in self.attributes().unwrap_or_default().iter().zip(1..) {
            uses.extend(ObjectAddress::column(self.id, ColumnId(number)).uses_type(ty));
            uses.extend(ObjectAddress::column(self.id, ColumnId(number)).uses_collation_of(ty));
        }
        let checks = self.checks.iter().map(|check| (ObjectAddress::whole(check.id), &check.condition));
        for (user, text) in checks.chain(self.default.iter().map(|default| (whole, default))) {
            uses.extend(super::depend::uses_of_sql(user, text));
        }
        uses
    }
}

impl ObjectAddress {
    /// The edge to the type or table that defines `ty` or its elements; `None` for a built-in type.
    pub fn uses_type(self, ty: &Type) -> Option<Dependency> {
        Some(self.uses(ObjectAddress::whole(defining_descriptor_id(ty.oid())?), DependencyKind::Normal))
    }
}

/// The id of the descriptor that defines the type with this OID, or its elements.
pub fn defining_descriptor_id(oid: u32) -> Option<u32> {
    let id = system::relation_of_type(oid).map_or(oid, |(id, _)| id);
    (id >= FIRST_USER_OID).then_some(id)
}

impl Relation {
    /// The type of the rows of a table or view.
    pub fn row_type(&self) -> Option<Type> {
        let fields = match self {
            Relation::Table(table) => table.visible_columns().map(|(_, it)| (it.name.clone(), it.ty.clone())).collect(),
            Relation::Virtual(table) => {
                table.columns.iter().map(|(name, ty)| ((*name).to_owned(), ty.clone())).collect()
            }
            Relation::Index(..) | Relation::Sequence(_) => return None,
        };
        let oids = Some((system::row_type(self.oid()), system::row_array_type(self.oid())));
        Some(Type::Row(Arc::new(RowType { table: Some(self.name().to_owned()), oids, fields })))
    }
}

impl CatalogView {
    /// The enum, domain or composite type with this OID.
    pub fn user_type(&self, oid: u32) -> Option<&Arc<UserType>> {
        self.get(oid)
    }

    /// The enums, domains and composite types of a database.
    pub fn user_types(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<UserType>> {
        self.all::<UserType>().filter(move |it| self.is_schema_in_database(it.schema, database))
    }

    /// The composite type with this OID in `pg_class`.
    pub fn composite_of_class(&self, oid: u32) -> Option<&Arc<UserType>> {
        self.user_type(oid ^ COMPOSITE_CLASS_OID_BITS).filter(|it| it.class_oid() == Some(oid))
    }

    /// Any type by its OID and modifier.
    pub fn type_by_oid(&self, oid: u32, typmod: i32) -> Option<Type> {
        let of_user = |id| self.user_type(id).map(|it| it.ty.clone());
        match system::relation_of_type(oid) {
            Some((id, true)) => of_user(id).or_else(|| self.relation(id)?.row_type()).map(Type::array_of),
            Some((id, false)) => self.relation(id)?.row_type(),
            None => of_user(oid).or_else(|| Type::from_oid(oid, typmod)),
        }
    }

    /// A type as this version of the catalog defines it; as it is if it was dropped.
    pub fn current_type(&self, ty: &Type) -> Type {
        let found = defining_descriptor_id(ty.oid()).and_then(|_| self.type_by_oid(ty.oid(), ty.typmod()));
        match (found, ty.form()) {
            (Some(found), Some(NamedKind::Collated(_, collation))) => found.collated(*collation),
            (found, _) => found.unwrap_or_else(|| ty.clone()),
        }
    }

    /// The type that a user made, or the row type, that a name means on a search path. `_name` is the array of `name`.
    pub fn resolve_type(&self, path: &SearchPath, schema: Option<&str>, name: &str) -> Option<Type> {
        let within = |schema: SchemaId| {
            self.type_in(schema, name).or_else(|| self.type_in(schema, name.strip_prefix('_')?).map(Type::array_of))
        };
        match schema {
            Some(schema) => within(self.schema_on_path(path, schema)?),
            None => self.path_schemas(path, true).into_iter().find_map(within),
        }
    }

    /// The schemas whose objects keep a name that a built-in one has taken since cluster version 4. A definer must be able to
    /// keep them out, so they are not temporary, and the path does not name `pg_catalog` before them.
    pub fn schemas_shadowing_new_builtins(&self, path: &SearchPath) -> Vec<SchemaId> {
        let names = path.schemas.iter().take_while(|name| *name != system::PG_CATALOG);
        names.filter_map(|name| self.schema_on_path(path, name)).filter(|schema| !self.is_temporary(*schema)).collect()
    }

    /// The type of a user that the bare name of a built-in type means, as it did in the releases without that one.
    pub fn user_type_shadowing(&self, path: &SearchPath, built_in: &Type) -> Option<Type> {
        if let Type::Array(element) = built_in {
            return self.user_type_shadowing(path, element).map(Type::array_of);
        }
        if built_in.base_type().is_none() || knows_type(built_in) {
            return None;
        }
        let name = built_in.internal_name();
        let within = |schema: SchemaId| self.user_type(self.id_named(NameKind::Type, schema.0, &name)?);
        self.schemas_shadowing_new_builtins(path).into_iter().find_map(within).map(|own| own.ty.clone())
    }

    /// The type that a user made, or the row type, of this name in this schema.
    pub fn type_in(&self, schema: SchemaId, name: &str) -> Option<Type> {
        match self.id_named(NameKind::Type, schema.0, name) {
            Some(id) => self.user_type(id).map(|it| it.ty.clone()),
            None => self.extension_type(schema, name).or_else(|| self.relation_in(schema, name)?.row_type()),
        }
    }

    /// The schema of a type.
    pub fn schema_of_type(&self, ty: &Type) -> SchemaId {
        let id = system::relation_of_type(ty.oid()).map_or(ty.oid(), |(id, _)| id);
        let of_table = || self.relation(id).filter(|_| id != ty.oid()).map(|relation| relation.schema());
        self.user_type(id).map(|it| it.schema).or_else(of_table).unwrap_or(system::PG_CATALOG_ID)
    }

    /// Whether the bare name of a type finds it.
    pub fn is_type_visible(&self, path: &SearchPath, ty: &Type) -> bool {
        let ty = if let Type::Array(element) = ty { element } else { ty };
        if Type::from_oid(ty.oid(), -1).is_some() {
            return match ty.extension() {
                Some(extension) => self.extension_qualifier(path, extension).is_empty(),
                None => self.user_type_shadowing(path, ty).is_none(),
            };
        }
        let name = ty.internal_name();
        Type::by_name(&name).is_none() && self.resolve_type(path, None, &name).is_some_and(|found| found.same_base(ty))
    }

    /// The current text of a value of an enum or composite type, or of an array of one. `stored` is a row with the
    /// value in column 0.
    pub fn current_value_text(&self, ty: u32, stored: &[u8]) -> Option<String> {
        let (ty, mut row, mut text) = (self.type_by_oid(ty, -1)?, [Value::Null], String::new());
        decode_row(stored, &[(0, 0, ty.clone())], &mut row).ok()?;
        row[0].write_text(&ty, &TypeContext::default(), &mut text);
        Some(text)
    }

    /// A type as SQL with its modifiers, and with its schema unless `path` finds it without.
    pub fn type_sql_name(&self, path: Option<&SearchPath>, ty: &Type) -> String {
        if let Some((path, extension)) = path.zip(ty.extension()) {
            return format!("{}{ty}", self.extension_qualifier(path, extension));
        }
        if path.map_or_else(|| Type::from_oid(ty.oid(), -1).is_some(), |path| self.is_type_visible(path, ty)) {
            return ty.to_string();
        }
        format!("{}.{ty}", quote_ident(self.schema_name(self.schema_of_type(ty)).unwrap_or_default()))
    }
}
