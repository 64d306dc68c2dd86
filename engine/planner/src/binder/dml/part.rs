//! Parts of columns as targets of INSERT and UPDATE: elements, slices and fields, to any depth.
//!
//! ```text
//!  SET c.f[1] = 9       c becomes ROW((c).e, assign((c).f, 1, 9))
//! ```

use crate::binder::Binder;
use crate::binder::scope::name_parts;
use crate::catalog::Table;
use crate::parser::{TARGET, parse_steps};
use crate::plan::Expr;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, AccessExpr};
use sqlparser::tokenizer::Span;

/// Maximum nodes of the expression that a part is assigned into, and maximum steps to a part.
const MAX_SIZE: usize = 20_000;
const MAX_STEPS: usize = 32;

/// The number of qualifiers before the column in a target's name, which may begin with the table's name.
pub(super) fn qualifiers(table: &Table, alias: &str, parts: &[String]) -> usize {
    let has_fields =
        table.place_of_name(alias).is_some_and(|place| matches!(table.columns[place].ty.base(), Type::Row(_)));
    usize::from(matches!(parts, [first, second, ..] if first == alias && !has_fields && !second.starts_with(TARGET)))
}

/// The fields and subscripts after the column in a target's name.
pub(super) fn steps_of(table: &Table, alias: &str, name: &ast::ObjectName) -> Result<Vec<AccessExpr>> {
    let (parts, mut steps) = (name_parts(name)?, Vec::new());
    for part in name.0.iter().filter_map(ast::ObjectNamePart::as_ident).skip(1 + qualifiers(table, alias, &parts)) {
        match parse_steps(part)? {
            Some(ast::Expr::CompoundFieldAccess { root: _, access_chain }) => steps.extend(access_chain),
            Some(_) => return Err(Error::internal("a target has lost its subscripts")),
            None => steps.push(AccessExpr::Dot(ast::Expr::Identifier(part.clone()))),
        }
    }
    Ok(steps)
}

impl Binder<'_> {
    /// The value `old`, with the part that `steps` lead to replaced by `value`. The caller checks domains.
    pub(in crate::binder) fn with_part(
        &mut self,
        old: Expr,
        steps: &[AccessExpr],
        value: Expr,
        column: &str,
        span: Span,
    ) -> Result<Expr> {
        // Each step repeats the value before it, so many assignments to one column could grow without bound.
        let mut size = 0;
        old.walk(&mut |_| size += 1);
        if size > MAX_SIZE || steps.len() > MAX_STEPS {
            return self.fail(
                SqlState::STATEMENT_TOO_COMPLEX,
                format!("too many parts of column \"{column}\" are assigned"),
                span,
            );
        }
        let subscripts = steps.iter().take_while(|step| matches!(step, AccessExpr::Subscript(_))).count();
        match steps.split_at(subscripts) {
            ([], []) => Ok(value),
            (own, []) => self.assigned_part(old, own, value, column, span),
            ([], [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..]) => {
                self.with_field(old, name, rest, value, span)
            }
            ([], _) => Err(self.at(Error::unsupported("this form of field is not supported", "Name the field."), span)),
            (own, rest) => {
                let element = self.element(old.clone(), own, span)?;
                let element = self.with_part(element, rest, value, column, span)?;
                self.assigned_part(old, own, element, column, span)
            }
        }
    }

    /// Checks the domains of the fields that `steps` lead through, in a row that [`Binder::with_part`] has made.
    pub(in crate::binder) fn check_fields(&mut self, row: &mut Expr, steps: &[AccessExpr]) -> Result<()> {
        let (Expr::Row { fields, ty: Type::Row(row) }, [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..]) =
            (row, steps)
        else {
            return Ok(());
        };
        let name = self.attribute_named(name);
        let Some((field, (_, ty))) = fields.iter_mut().zip(&row.fields).find(|(_, (known, _))| *known == name) else {
            return Ok(());
        };
        self.check_fields(field, rest)?;
        if ty != ty.base() {
            *field = self.checked(field.clone(), ty)?;
        }
        Ok(())
    }

    fn with_field(
        &mut self,
        old: Expr,
        field: &ast::Ident,
        steps: &[AccessExpr],
        value: Expr,
        span: Span,
    ) -> Result<Expr> {
        let (ty, name) = (old.ty().clone(), &self.attribute_named(field));
        let Type::Row(row) = &ty else {
            let message =
                format!("cannot assign to field \"{name}\" because its type {} is not a composite type", ty.sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
        };
        let Some(place) = row.fields.iter().position(|(known, _)| known == name) else {
            let message = format!(
                "cannot assign to field \"{name}\" because there is no such column in data type {}",
                ty.sql_name()
            );
            return self.fail(SqlState::UNDEFINED_COLUMN, message, span);
        };
        self.note_attribute(&ty, place, field.span);
        let mut fields: Vec<Expr> = self.row_fields_of(old, span)?.into_iter().map(|(_, field)| field).collect();
        let field = self.with_part(fields[place].clone(), steps, value, name, span)?;
        fields[place] = self.assign_named(field, row.fields[place].1.base(), Some(name), span)?;
        Ok(Expr::Row { fields, ty })
    }
}
