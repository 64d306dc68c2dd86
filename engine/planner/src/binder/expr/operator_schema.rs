//! `OPERATOR(schema.op)`. Users cannot define operators, so each is in `pg_catalog` or in the schema of its extension.

use super::row_ops::array_match;
use super::{compare_op, named_operator};
use crate::binder::Binder;
use crate::catalog::access::acl::Rights;
use crate::catalog::{SchemaId, system};
use crate::plan::Expr;
use quorate_types::error::{Result, SqlState};
use quorate_types::named::base::citext::CITEXT;
use quorate_types::{CastKind, Type};
use sqlparser::ast::{self, BinaryOperator as B, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// The schema that an operator names; 3F000 if there is no such schema.
    pub(in crate::binder) fn operator_schema(&self, op: &B, span: Span) -> Result<Option<SchemaId>> {
        let B::PGCustomBinaryOperator(parts) = op else { return Ok(None) };
        let ([.., written, _], true) = (parts.as_slice(), self.is_new_text()) else { return Ok(None) };
        let quoted = written.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        let name = quoted.map_or_else(|| written.to_lowercase(), str::to_owned);
        if name == system::PG_CATALOG {
            return Ok(Some(system::PG_CATALOG_ID));
        }
        let Some(schema) = self.context.catalog.schema_named(self.context.path.database, &name) else {
            return self.fail(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"), span);
        };
        self.require_schema_rights(schema, Rights::USAGE);
        Ok(Some(schema))
    }

    /// Converts the left operand for the operator in the schema that `op` names; 42883 if that schema has none for
    /// these types. `right` is the type of the other operand or of its elements, and that operand's tree unless it is a
    /// field of a row.
    pub(super) fn operand_in_schema(
        &mut self,
        op: &B,
        left: Expr,
        (right, tree): (&Type, Option<&ast::Expr>),
        span: Span,
    ) -> Result<Expr> {
        let (Some(named), B::PGCustomBinaryOperator(parts)) = (self.operator_schema(op, span)?, op) else {
            let is_of_citext = right.is_citext() && array_match(op, false).is_some() && self.is_new_text();
            return if is_of_citext { self.coerce_untyped_to_citext(left, right.base(), span) } else { Ok(left) };
        };
        let symbol = parts.last().map_or("", String::as_str);
        let citext = CITEXT.ty();
        let of_citext = self.context.catalog.extension(self.context.path.database, "citext").map(|it| it.schema);
        let has_only_citext = of_citext == Some(named) && named != system::PG_CATALOG_ID;
        let left = match has_only_citext && is_citext_operator(symbol, &citext, right) {
            true => self.coerce_untyped_to_citext(left, &citext, span)?,
            false => left,
        };
        let is_of_citext = is_citext_operator(symbol, left.ty(), right);
        let function = self.operator_function(symbol, &[left.ty().clone(), right.clone()]);
        let extension = if is_of_citext { Some("citext") } else { function.and_then(|it| Some(it.split_once('.')?.0)) };
        let compared =
            || comparison_extension(&super::operator::comparison_type(left.ty(), right)?).filter(|it| *it != "citext");
        let extension =
            extension.or_else(|| named_operator(symbol).and_then(|op| compare_op(&op)).and_then(|_| compared()));
        let extension = extension.and_then(|name| self.context.catalog.extension(self.context.path.database, name));
        if named == extension.map_or(system::PG_CATALOG_ID, |extension| extension.schema) {
            return Ok(left);
        }
        if !is_of_citext || named != system::PG_CATALOG_ID {
            return Err(self.no_operator_error(&parts.join("."), left.ty(), right, span));
        }
        let what = "an operator of pg_catalog between rows with a citext in a definition";
        self.refuse_if(tree.is_none() && self.notes.borrow().is_some(), what, "Cast the field to text.", span)?;
        self.record_note(|notes| notes.casts.text_operators.extend(tree.map(Spanned::span)));
        self.coerce(left, &Type::Text, CastKind::Implicit, span)
    }

    /// Gives an operand without a type that of the operator or function of `citext`.
    pub(in crate::binder) fn coerce_untyped_to_citext(
        &mut self,
        operand: Expr,
        citext: &Type,
        span: Span,
    ) -> Result<Expr> {
        if *operand.ty() != Type::Unknown {
            return Ok(operand);
        }
        self.note_citext(&operand, citext);
        self.coerce(operand, citext, CastKind::Implicit, span)
    }

    /// Like [`Binder::operand_in_schema`], for a field of a row, if an operator was written.
    pub(super) fn field_in_schema(&mut self, op: Option<&B>, left: Expr, right: &Type, span: Span) -> Result<Expr> {
        match op {
            Some(op) => self.operand_in_schema(op, left, (right, None), span),
            None => Ok(left),
        }
    }
}

/// The extension that has the comparisons of a type. Those of arrays are built in.
pub(in crate::binder) fn comparison_extension(ty: &Type) -> Option<&'static str> {
    ty.base().extension().filter(|_| ty.element().is_none())
}

/// Whether an operator matches a text with a pattern.
pub(in crate::binder) fn is_pattern_operator(symbol: &str) -> bool {
    named_operator(symbol).is_some_and(|op| array_match(&op, false).is_some())
}

/// Whether a bare operator between these types is that of `citext`, which ignores case.
pub(in crate::binder) fn is_citext_operator(symbol: &str, left: &Type, right: &Type) -> bool {
    if is_pattern_operator(symbol) {
        return left.is_citext() && right.is_string();
    }
    named_operator(symbol).is_some_and(|op| compare_op(&op).is_some())
        && super::operator::comparison_type(left, right).is_some_and(|ty| ty.is_citext())
}
