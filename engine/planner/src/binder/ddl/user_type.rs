//! CREATE, ALTER and DROP of enums and composite types, and the parts that domains share with them.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_span};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{ObjectAddress, SchemaId, Table, UserType};
use crate::parser::{Attribute, AttributeAction, ObjectChange, TypeAction, TypeStatement};
use crate::plan::{Ddl, RequiredPrivilege, TypeChange};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::{EnumLabels, NamedKind};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// Maximum bytes of a label, as for a name.
const MAX_ENUM_LABEL_BYTES: usize = 63;
/// Maximum attributes of a composite type: PostgreSQL's limit for the columns of a table.
const MAX_ATTRIBUTES: usize = 1_600;

impl Binder<'_> {
    pub(super) fn type_statement(&mut self, statement: &TypeStatement) -> Result<Ddl> {
        self.tag = "CREATE TYPE";
        match statement {
            TypeStatement::CreateEnum { name, labels } => self.create_enum(name, labels),
            TypeStatement::CreateComposite { name, attributes } => {
                let mut fields = Vec::new();
                attributes.iter().try_for_each(|attribute| self.add_attribute(&mut fields, attribute))?;
                Ok(type_change_ddl(self.new_type(name, UserType::composite(fields))?))
            }
            TypeStatement::CreateDomain { name, base, clauses } => self.create_domain(name, base, clauses),
            TypeStatement::Alter { is_domain, name, action } => {
                self.tag = if *is_domain { "ALTER DOMAIN" } else { "ALTER TYPE" };
                let known = self.user_type(name, *is_domain)?;
                self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Type, known.id));
                self.alter_user_type(known.as_ref().clone(), action)
            }
            TypeStatement::Drop { is_domain, if_exists, names, cascade } => {
                self.tag = if *is_domain { "DROP DOMAIN" } else { "DROP TYPE" };
                self.drop_types(names, *is_domain, *if_exists, *cascade)
            }
        }
    }

    /// The enum, domain or composite type of this name.
    pub(in crate::binder) fn user_type(&self, name: &ast::ObjectName, wants_domain: bool) -> Result<Arc<UserType>> {
        let ty = self.custom_type(name, &[])?;
        let known = self.context.catalog.user_type(ty.oid());
        let (state, message) = match known {
            _ if wants_domain && known.is_none_or(|known| known.domain_base().is_none()) => {
                (SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a domain", ty.internal_name()))
            }
            Some(known) => return Ok(known.clone()),
            None if ty.is_composite() && self.tag == "DROP TYPE" => (
                SqlState::DEPENDENT_OBJECTS_STILL_EXIST,
                format!("cannot drop type {ty} because table {ty} requires it"),
            ),
            None if ty.is_composite() => (SqlState::WRONG_OBJECT_TYPE, format!("{ty} is a table's row type")),
            None => (SqlState::WRONG_OBJECT_TYPE, format!("type {ty} is part of the system or of another type")),
        };
        self.fail(state, message, name_span(name))
    }

    /// A type under a name that is free.
    pub(super) fn new_type(&self, name: &ast::ObjectName, ty: Type) -> Result<UserType> {
        let (schema, bare) = self.new_relation_name(name, false)?;
        self.check_type_name_free(schema, &bare)?;
        Ok(UserType::new(schema, bare, ty))
    }

    fn check_type_name_free(&self, schema: SchemaId, name: &str) -> Result<()> {
        match self.context.catalog.type_in(schema, name) {
            Some(_) => Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("type \"{name}\" already exists"))),
            None => Ok(()),
        }
    }

    fn drop_types(
        &mut self,
        names: &[ast::ObjectName],
        is_domain: bool,
        if_exists: bool,
        cascade: bool,
    ) -> Result<Ddl> {
        let mut objects = Vec::new();
        for name in names {
            match self.user_type(name, is_domain) {
                Ok(known) => {
                    self.require_privilege(RequiredPrivilege::DropType(known.id));
                    objects.push(ObjectAddress::whole(known.id));
                }
                Err(error) => match error.sqlstate() {
                    Some(SqlState::UNDEFINED_OBJECT | SqlState::INVALID_SCHEMA_NAME) if if_exists => {
                        self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, error.message().to_owned());
                    }
                    _ => return Err(error),
                },
            }
        }
        Ok(Ddl::Drop { objects, cascade })
    }

    fn alter_user_type(&mut self, known: UserType, action: &TypeAction) -> Result<Ddl> {
        match action {
            TypeAction::Change(change) => self.move_type(&known, change),
            TypeAction::AddValue { label, if_not_exists, neighbour } => {
                self.add_value(known, label, *if_not_exists, neighbour.as_ref())
            }
            TypeAction::RenameValue { label, to } => {
                let mut labels = labels_of(&known)?;
                let at = label_position(&labels, label)?;
                check_label(&labels, to)?;
                labels.rename(at, to.clone());
                Ok(redefine_type_ddl(known, UserType::unnamed(NamedKind::Enum(labels))))
            }
            TypeAction::Attributes(actions) => self.alter_attributes(known, actions),
            TypeAction::Domain(clause) => self.alter_domain(known, clause),
            TypeAction::DropConstraint { name, if_exists } => self.drop_domain_check(known, name, *if_exists),
            TypeAction::RenameConstraint { name, to } => super::domain::rename_check(known, name, to),
            TypeAction::ValidateConstraint(name) => self.validate_domain_check(known, name),
        }
    }

    /// RENAME TO, SET SCHEMA and OWNER TO.
    fn move_type(&mut self, known: &UserType, change: &ObjectChange) -> Result<Ddl> {
        match change {
            ObjectChange::Owner(owner) => Ok(self.set_owner(ObjectClass::Type, known.id, owner)),
            ObjectChange::Rename(new) => {
                self.require_schema_rights(known.schema, Rights::CREATE);
                self.check_type_name_free(known.schema, &ident(new))?;
                Ok(Ddl::Rename { id: known.id, name: ident(new) })
            }
            ObjectChange::SetSchema(new) => {
                let schema = self.destination_schema(new)?;
                if schema == known.schema {
                    return Ok(Ddl::Nothing);
                }
                self.require_schema_rights(schema, Rights::CREATE);
                self.check_type_name_free(schema, &known.name)?;
                Ok(Ddl::SetSchema { id: known.id, schema })
            }
        }
    }

    fn create_enum(&self, name: &ast::ObjectName, texts: &[String]) -> Result<Ddl> {
        let mut labels = EnumLabels::default();
        for text in texts {
            check_label(&labels, text)?;
            labels.insert(labels.all().len(), 0, text.clone());
        }
        Ok(type_change_ddl(self.new_type(name, UserType::unnamed(NamedKind::Enum(labels)))?))
    }

    fn add_value(
        &mut self,
        known: UserType,
        label: &str,
        if_not_exists: bool,
        neighbour: Option<&(String, bool)>,
    ) -> Result<Ddl> {
        let mut labels = labels_of(&known)?;
        if if_not_exists && labels.find(label).is_some() {
            return Ok(
                self.skip_with_notice(SqlState::DUPLICATE_OBJECT, format!("enum label \"{label}\" already exists"))
            );
        }
        check_label(&labels, label)?;
        let at = match neighbour {
            Some((neighbour, after)) => label_position(&labels, neighbour)? + usize::from(*after),
            None => labels.all().len(),
        };
        labels.insert(at, 0, label.to_owned());
        Ok(redefine_type_ddl(known, UserType::unnamed(NamedKind::Enum(labels))))
    }

    /// The type of an attribute, or the base type of a domain.
    pub(super) fn attribute_type(&self, attribute: &Attribute) -> Result<Type> {
        let mut ty = self.data_type(&attribute.data_type)?;
        if let Some(collation) = &attribute.collation {
            ty = self.collated_type(ty, collation)?;
        }
        self.require_type_use(&ty);
        self.refuse_unstorable(&ident(&attribute.name), &ty, attribute.name.span)?;
        Ok(ty)
    }

    /// Fails unless a column can hold values of the type.
    pub(super) fn refuse_unstorable(&self, column: &str, ty: &Type, span: Span) -> Result<()> {
        let inner = if let Type::Array(element) = ty { element } else { ty };
        if matches!(inner, Type::Unknown | Type::Record | Type::Row(_) | Type::Void) && !inner.is_composite() {
            let message = format!("column \"{column}\" has pseudo-type {}", ty.sql_name());
            return self.fail(SqlState::INVALID_TABLE_DEFINITION, message, span);
        }
        ty.check_size()
    }

    fn add_attribute(&self, fields: &mut Vec<(String, Type)>, attribute: &Attribute) -> Result<()> {
        let name = ident(&attribute.name);
        refuse_duplicate_attribute(fields, &name)?;
        if fields.len() >= MAX_ATTRIBUTES {
            let message = format!("composite types can have at most {MAX_ATTRIBUTES} attributes");
            return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
        }
        fields.push((name, self.attribute_type(attribute)?));
        Ok(())
    }

    fn alter_attributes(&mut self, mut known: UserType, actions: &[AttributeAction]) -> Result<Ddl> {
        let Some(mut fields) = known.attributes().map(<[_]>::to_vec) else {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a composite type", known.name)));
        };
        for action in actions {
            let place = |fields: &[(String, Type)], name: &ast::Ident| {
                fields.iter().position(|(field, _)| *field == ident(name)).ok_or_else(|| {
                    let message = format!("column \"{}\" of relation \"{}\" does not exist", ident(name), known.name);
                    Error::new(SqlState::UNDEFINED_COLUMN, message)
                })
            };
            match action {
                AttributeAction::Add(attribute) => self.add_attribute(&mut fields, attribute)?,
                AttributeAction::Drop { name, if_exists } => match place(&fields, name) {
                    Ok(at) => {
                        self.refuse_type_used_by_columns(&known)?;
                        fields.remove(at);
                    }
                    Err(error) if *if_exists => {
                        self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, error.message().to_owned());
                    }
                    Err(error) => return Err(error),
                },
                AttributeAction::SetType(attribute) => {
                    let at = place(&fields, &attribute.name)?;
                    self.refuse_type_used_by_columns(&known)?;
                    fields[at].1 = self.attribute_type(attribute)?;
                }
                AttributeAction::Rename { name, to } => {
                    let at = place(&fields, name)?;
                    refuse_duplicate_attribute(&fields, &ident(to))?;
                    fields[at].0 = ident(to);
                }
            }
        }
        known.redefine(UserType::composite(fields));
        let is_rename = actions.iter().all(|action| matches!(action, AttributeAction::Rename { .. }));
        Ok(Ddl::Type(Box::new(TypeChange { after: known, validate: Vec::new(), is_rename })))
    }

    /// Stored composite values are positional, so attributes keep their positions and types while a column uses the
    /// type.
    fn refuse_type_used_by_columns(&self, known: &UserType) -> Result<()> {
        let Some((table, place)) = self.columns_using_type(known.id).into_iter().next() else { return Ok(()) };
        let column = format!("{}.{}", table.name, table.columns[place].name);
        let message = format!("cannot alter type \"{}\" because column \"{column}\" uses it", known.name);
        Err(Error::unsupported(
            message,
            "Make a new type, and convert the column with ALTER COLUMN ... TYPE ... USING.",
        ))
    }

    /// The columns whose values are or contain those of a type, as tables and column positions.
    pub(super) fn columns_using_type(&self, oid: u32) -> Vec<(Arc<Table>, usize)> {
        let mut found = Vec::new();
        for table in self.context.catalog.tables_of(self.context.path.database) {
            let holding = table.visible_columns().filter(|(_, column)| column.ty.contains(oid));
            found.extend(holding.map(|(place, _)| (table.clone(), place)));
        }
        found
    }
}

/// The statement that stores a type whose values need no check.
pub(in crate::binder) fn type_change_ddl(after: UserType) -> Ddl {
    Ddl::Type(Box::new(TypeChange { after, validate: Vec::new(), is_rename: false }))
}

fn redefine_type_ddl(mut known: UserType, ty: Type) -> Ddl {
    known.redefine(ty);
    type_change_ddl(known)
}

fn refuse_duplicate_attribute(fields: &[(String, Type)], name: &str) -> Result<()> {
    if fields.iter().any(|(field, _)| field == name) {
        return Err(Error::new(SqlState::DUPLICATE_COLUMN, format!("column \"{name}\" specified more than once")));
    }
    Ok(())
}

fn labels_of(known: &UserType) -> Result<EnumLabels> {
    match known.ty.form() {
        Some(NamedKind::Enum(labels)) => Ok(labels.clone()),
        _ => Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("{} is not an enum", known.ty))),
    }
}

fn label_position(labels: &EnumLabels, text: &str) -> Result<usize> {
    labels.all().iter().position(|label| label.text == text).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("\"{text}\" is not an existing enum label"))
    })
}

/// Fails unless the enum can get this label.
fn check_label(labels: &EnumLabels, text: &str) -> Result<()> {
    if text.len() > MAX_ENUM_LABEL_BYTES {
        let error = Error::new(SqlState::INVALID_NAME, format!("invalid enum label \"{text}\""));
        return Err(error.with_detail(format!("Labels must be {MAX_ENUM_LABEL_BYTES} bytes or less.")));
    }
    if labels.find(text).is_some() {
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("enum label \"{text}\" already exists")));
    }
    if labels.all().len() >= EnumLabels::MOST {
        let message = format!("an enum can have at most {} labels", EnumLabels::MOST);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(())
}
