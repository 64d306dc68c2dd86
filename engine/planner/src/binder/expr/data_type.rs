//! Types as written in SQL.

use crate::binder::{Binder, scope};
use crate::catalog::access::acl::Rights;
use crate::catalog::written_type::keyword_type;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{IntervalFields, Type};
use sqlparser::ast::{self, ArrayElemTypeDef, DataType};

/// `serial` and its relatives, which are types in CREATE TABLE only.
pub(in crate::binder) fn serial_base_type(data_type: &DataType) -> Option<Type> {
    let DataType::Custom(name, _) = data_type else { return None };
    match name.to_string().to_lowercase().as_str() {
        "serial" | "serial4" => Some(Type::Int4),
        "bigserial" | "serial8" => Some(Type::Int8),
        "smallserial" | "serial2" => Some(Type::Int2),
        _ => None,
    }
}

impl Binder<'_> {
    /// Resolves a type as written; 42704 if it does not exist.
    pub(in crate::binder) fn data_type(&self, data_type: &DataType) -> Result<Type> {
        let (ty, modifiers) = match data_type {
            DataType::Array(element) => return self.array_type(element),
            DataType::Custom(name, modifiers) => return self.custom_type(name, modifiers),
            DataType::Interval { fields: Some(fields), precision } => return interval_type(fields, *precision),
            other => match keyword_type(other) {
                Some(found) => found,
                // A word that is a type in another dialect may be the name of one here.
                None => {
                    let name = ast::ObjectName::from(vec![ast::Ident::new(other.to_string())]);
                    return self.custom_type(&name, &[]).map_err(|error| error.with_hint(SUPPORTED_TYPES_HINT));
                }
            },
        };
        ty.with_modifiers(&modifiers)
    }

    fn array_type(&self, element: &ArrayElemTypeDef) -> Result<Type> {
        match element {
            ArrayElemTypeDef::SquareBracket(element, _)
            | ArrayElemTypeDef::AngleBracket(element)
            | ArrayElemTypeDef::Qualified(element, _)
            | ArrayElemTypeDef::Parenthesis(element)
            | ArrayElemTypeDef::ParenthesisNotNull(element) => Ok(Type::array_of(self.data_type(element)?)),
            ArrayElemTypeDef::None => {
                Err(Error::new(SqlState::UNDEFINED_OBJECT, "type \"array\" does not exist")
                    .with_hint(SUPPORTED_TYPES_HINT))
            }
        }
    }

    /// A type by its name: built in, made by a user, or of the rows of a table.
    pub(in crate::binder) fn custom_type(
        &self,
        name: &ast::ObjectName,
        modifiers: &[ast::TypeModifier],
    ) -> Result<Type> {
        let parts = scope::name_parts(name)?;
        let bare = match parts.as_slice() {
            [name] => name,
            [schema, name] if schema == "pg_catalog" || schema == "information_schema" => name,
            _ => "",
        };
        let mut numbers = Vec::new();
        for modifier in modifiers {
            let parsed = modifier.to_string().parse::<i64>();
            numbers.push(
                parsed.map_err(|_| Error::new(SqlState::SYNTAX_ERROR, "type modifiers must be simple constants"))?,
            );
        }
        let found = information_schema_type(bare).or_else(|| Type::by_name(bare));
        let found = found.filter(|_| !self.has_stored_user_type(scope::name_span(name)));
        let found = found.map(|ty| self.written_type(ty, parts.len() > 1, scope::name_span(name)));
        match found.map_or_else(|| self.find_catalog_type(name), |ty| Ok(Some(ty)))? {
            Some(ty) => ty.with_modifiers(&numbers),
            // sqlparser does not know this keyword, and reads it as a name.
            None if name.to_string().eq_ignore_ascii_case("nchar") => {
                Type::BPCHAR.with_modifiers(if numbers.is_empty() { &[1] } else { numbers.as_slice() })
            }
            None if UNSUPPORTED_TYPE_NAMES.split(' ').any(|lacking| lacking == bare.trim_start_matches('_')) => {
                Err(self.locate_error(
                    Error::unsupported(format!("type {bare} is not supported"), SUPPORTED_TYPES_HINT),
                    scope::name_span(name),
                ))
            }
            None if parts.last().is_some_and(|it| it == "sparsevec") && self.extension_type("vector").is_some() => {
                let error = Error::unsupported("type sparsevec is not supported", "Use vector or halfvec.");
                Err(self.locate_error(error, scope::name_span(name)))
            }
            None => {
                let message = format!("type \"{}\" does not exist", parts.join("."));
                let error = Error::new(SqlState::UNDEFINED_OBJECT, message);
                Err(self.locate_error(error, scope::name_span(name)))
            }
        }
    }

    fn find_catalog_type(&self, name: &ast::ObjectName) -> Result<Option<Type>> {
        let (catalog, path) = (self.context.catalog, self.context.path);
        let (schema, bare) = self.split_qualified_name(name)?;
        let note = |ty: &Type| self.note_type(&bare, scope::name_span(name), ty);
        if self.is_binding_stored_sql() {
            return Ok(self.stored_type(&bare, scope::name_span(name)).inspect(note));
        }
        if let Some(schema) = &schema {
            let Some(id) = catalog.schema_on_path(path, schema) else {
                let message = format!("schema \"{schema}\" does not exist");
                return self.fail(SqlState::INVALID_SCHEMA_NAME, message, scope::name_span(name));
            };
            self.require_schema_rights(id, Rights::USAGE);
        }
        let found = catalog.resolve_type(path, schema.as_deref(), &bare);
        let found = found.or_else(|| self.extension_type(&bare).filter(|_| schema.is_none()));
        self.require_extension_use(found.as_ref().and_then(Type::extension));
        Ok(found.inspect(note))
    }
}

/// PostgreSQL's built-in types that Quorate does not have.
const UNSUPPORTED_TYPE_NAMES: &str = "aclitem box cid circle line lseg path pg_node_tree pg_snapshot point \
    polygon refcursor regcollation regoper txid_snapshot";

const SUPPORTED_TYPES_HINT: &str = "Supported are smallint, integer, bigint, numeric, real, double precision, boolean, text, varchar, char, bytea, date, time, timestamp, timestamptz, interval, uuid, json, jsonb, inet, cidr, bit, tsvector, tsquery, macaddr, money, xml, ranges, enums, domains, composite types, and arrays of these.";

fn information_schema_type(name: &str) -> Option<Type> {
    match name {
        "sql_identifier" => Some(Type::Name),
        "cardinal_number" => Some(Type::Int4),
        "character_data" | "yes_or_no" => Some(Type::VARCHAR),
        _ => None,
    }
}

/// `interval day to second(3)`
fn interval_type(fields: &ast::IntervalFields, precision: Option<u64>) -> Result<Type> {
    let written = fields.to_string().to_lowercase();
    let (first, last) = match written.split_once(" to ") {
        Some((first, last)) => (first, Some(last)),
        None => (written.as_str(), None),
    };
    let digits = precision.map(|digits| digits.min(6) as u8);
    let kept = IntervalFields::between(first, last, digits);
    kept.map(|kept| Type::Interval(Some(kept)))
        .ok_or_else(|| Error::new(SqlState::SYNTAX_ERROR, format!("syntax error in interval {written}")))
}
