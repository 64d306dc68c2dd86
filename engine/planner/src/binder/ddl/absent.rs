//! DROP ... IF EXISTS of the kinds of objects that cannot be created: only a built-in one can exist.

use crate::binder::Binder;
use crate::binder::scope::{name_parts, name_span};
use crate::catalog::FIRST_USER_OID;
use crate::parser::{AbsentObject, DropAbsent};
use crate::plan::Ddl;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, can_cast};
use sqlparser::ast::BinaryOperator;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn drop_absent(&mut self, DropAbsent { tag, objects }: &DropAbsent) -> Result<Ddl> {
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
            self.skip(SqlState::SUCCESSFUL_COMPLETION, format!("{kind} {name} does not exist"));
        }
        Ok(Ddl::Nothing)
    }

    fn may_be_built_in(&mut self, kind: &str, object: &AbsentObject) -> Result<bool> {
        let name =
            object.name.as_ref().map(name_parts).transpose()?.and_then(|mut parts| parts.pop()).unwrap_or_default();
        let is_among = |names: &str| names.split(' ').any(|known| known == name);
        let reads_as = |ty: &str| Type::by_spelling(ty).is_some_and(|ty| Value::parse(&name, &ty, &self.types).is_ok());
        Ok(match kind {
            "access method" => is_among("heap btree hash brin gin gist spgist bloom"),
            "language" => is_among("c internal sql plpgsql"),
            "tablespace" => is_among("pg_default pg_global"),
            "rule" => name == "_RETURN",
            "operator class" | "operator family" => name.ends_with("_ops"),
            "text search configuration" => reads_as("regconfig"),
            "text search dictionary" => reads_as("regdictionary"),
            "text search parser" => name == "default",
            "text search template" => is_among("simple synonym ispell thesaurus snowball unaccent"),
            "cast" | "operator" => match self.built_in_types(object)?.as_deref() {
                None => false,
                Some([from, to]) if kind == "cast" => can_cast(from, to, CastKind::Explicit),
                Some([left, right]) => {
                    let op = BinaryOperator::PGCustomBinaryOperator(vec![object.symbol.clone()]);
                    self.operator_over(&op, left, right, Span::empty()).is_ok()
                }
                Some(_) => true,
            },
            _ => false,
        })
    }

    /// The types of a cast or an operator; `None` if one of them is missing, or is a user's.
    fn built_in_types(&self, object: &AbsentObject) -> Result<Option<Vec<Type>>> {
        match object.types.iter().map(|ty| self.data_type(ty)).collect::<Result<Vec<_>>>() {
            Ok(types) => Ok(Some(types).filter(|all| all.iter().all(|ty| ty.oid() < FIRST_USER_OID))),
            Err(error) if error.is(SqlState::UNDEFINED_OBJECT) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
