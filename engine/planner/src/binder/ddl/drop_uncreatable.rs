//! DROP ... IF EXISTS of the kinds of objects that cannot be created: only a built-in one can exist.
//!
//! The statement gives a notice, or fails with 0A000 if it names a built-in object. Built-in casts are recognized by
//! their types, operators by their symbol and types, and other objects by their name.

use crate::binder::Binder;
use crate::binder::scope::{name_parts, name_span};
use crate::catalog::{FIRST_USER_OID, OperatorClass, system};
use crate::parser::{DropUnsupportedKind, UnsupportedDropTarget};
use crate::plan::Ddl;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, can_cast};
use sqlparser::ast::BinaryOperator;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn drop_uncreatable_object(
        &mut self,
        DropUnsupportedKind { tag, objects }: &DropUnsupportedKind,
    ) -> Result<Ddl> {
        self.tag = tag;
        let kind = tag.trim_start_matches("DROP ").to_lowercase();
        for object in objects {
            if let Some(name) = object.name.as_ref().filter(|_| kind == "foreign table")
                && let Some(relation) = self.find_relation(name)?
            {
                let message = format!("\"{}\" is not a foreign table", relation.name());
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
            }
            if self.may_be_built_in(&kind, object)? {
                return Err(Error::unsupported(format!("{tag} is not supported"), "The object may be a built-in one."));
            }
            let name = object.name.as_ref().map(name_parts).transpose()?;
            let name = name.map_or_else(|| object.text.clone(), |parts| format!("\"{}\"", parts.join(".")));
            self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, format!("{kind} {name} does not exist"));
        }
        Ok(Ddl::Nothing)
    }

    fn may_be_built_in(&mut self, kind: &str, object: &UnsupportedDropTarget) -> Result<bool> {
        let mut parts = object.name.as_ref().map(name_parts).transpose()?.unwrap_or_default();
        let name = parts.pop().unwrap_or_default();
        // Only an extension puts a built-in object into another schema.
        let in_catalog = parts.last().is_none_or(|schema| schema == system::PG_CATALOG);
        let is_among = |names: &str| in_catalog && names.split(' ').any(|known| known == name);
        let reads_as = |ty: &str| {
            in_catalog && Type::by_spelling(ty).is_some_and(|ty| Value::parse(&name, &ty, &self.types).is_ok())
        };
        let is_class = |table, column| {
            OperatorClass::all().iter().any(|class| class.name == name)
                || in_catalog
                    && system_table_values(table, [column]).any(|[known]| known.as_str() == Some(name.as_str()))
        };
        Ok(match kind {
            "access method" => is_among("heap btree hash brin gin gist spgist bloom hnsw ivfflat"),
            "language" => is_among("c internal sql plpgsql"),
            "tablespace" => is_among("pg_default pg_global"),
            "rule" => name == "_RETURN",
            "operator class" => is_class("pg_opclass", "opcname"),
            "operator family" => is_class("pg_opfamily", "opfname"),
            "text search configuration" => reads_as("regconfig"),
            "text search dictionary" => name == "unaccent" || reads_as("regdictionary"),
            "text search parser" => is_among("default"),
            "text search template" => name == "unaccent" || is_among("simple synonym ispell thesaurus snowball"),
            "cast" | "operator" => match self.built_in_types(object)?.as_deref() {
                Some([from, to]) if kind == "cast" => is_built_in_cast(from, to),
                Some([left, right]) => self.is_built_in_operator(&object.symbol, left, right),
                Some([operand]) => {
                    let mut all = system_table_values("pg_operator", ["oprname", "oprleft"]);
                    operand.extension().is_some()
                        || all.any(|[symbol, left]| {
                            symbol.as_str() == Some(object.symbol.as_str()) && left.as_i64() == Some(0)
                        })
                }
                _ => false,
            },
            _ => false,
        })
    }

    fn is_built_in_operator(&mut self, symbol: &str, left: &Type, right: &Type) -> bool {
        if left.extension().or(right.extension()).is_none() {
            return system::has_operator(symbol, left, right);
        }
        let op = BinaryOperator::PGCustomBinaryOperator(vec![symbol.to_owned()]);
        self.operator_for_column_types(&op, left, right, Span::empty()).is_ok()
    }

    /// The types of a cast or an operator; `None` if one of them is missing, or is a user's.
    fn built_in_types(&self, object: &UnsupportedDropTarget) -> Result<Option<Vec<Type>>> {
        match object.types.iter().map(|ty| self.data_type(ty)).collect::<Result<Vec<_>>>() {
            Ok(types) => Ok(Some(types).filter(|all| all.iter().all(|ty| ty.oid() < FIRST_USER_OID))),
            Err(error) if error.is(SqlState::UNDEFINED_OBJECT) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// A conversion through text, as from `varchar` to `uuid`, works without a cast in the catalog.
fn is_built_in_cast(from: &Type, to: &Type) -> bool {
    if from.extension().or(to.extension()).is_some() {
        return can_cast(from, to, CastKind::Explicit);
    }
    let wanted = [from, to].map(|ty| Some(i64::from(ty.oid())));
    system_table_values("pg_cast", ["castsource", "casttarget"]).any(|row| row.map(Value::as_i64) == wanted)
}

/// Some columns of the built-in rows of a system table.
fn system_table_values<const N: usize>(table: &str, columns: [&str; N]) -> impl Iterator<Item = [&'static Value; N]> {
    static NULL: Value = Value::Null;
    let oids = system::fixed_rows(table).iter().filter_map(|row| u32::try_from(row.first()?.as_i64()?).ok());
    oids.map(move |oid| columns.map(|column| system::fixed_value(table, oid, column).unwrap_or(&NULL)))
}
