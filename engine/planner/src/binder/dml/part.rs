//! Parts of columns as targets of INSERT and UPDATE: elements, slices and fields, to any depth.
//!
//! ```text
//!  SET c.f[1] = 9       c becomes ROW((c).e, assign((c).f, 1, 9))
//! ```

use crate::binder::Binder;
use crate::binder::scope::name_parts;
use crate::catalog::Table;
use crate::parser::{ASSIGNMENT_TARGET_MARKER, parse_indirection};
use crate::plan::Expr;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, AccessExpr};
use sqlparser::tokenizer::Span;

/// Maximum nodes of the expression that a part is assigned into, and maximum steps to a part.
const MAX_ASSIGNMENT_EXPR_NODES: usize = 20_000;
const MAX_ACCESS_STEPS: usize = 32;

/// The number of qualifiers before the column in a target's name, which may begin with the table's name.
pub(super) fn count_qualifiers(table: &Table, alias: &str, parts: &[String]) -> usize {
    let has_fields =
        table.position_of_name(alias).is_some_and(|place| matches!(table.columns[place].ty.base(), Type::Row(_)));
    usize::from(
        matches!(parts, [first, second, ..] if first == alias && !has_fields && !second.starts_with(ASSIGNMENT_TARGET_MARKER)),
    )
}

/// The fields and subscripts after the column in a target's name.
pub(super) fn target_access_steps(table: &Table, alias: &str, name: &ast::ObjectName) -> Result<Vec<AccessExpr>> {
    let (parts, mut steps) = (name_parts(name)?, Vec::new());
    for part in name.0.iter().filter_map(ast::ObjectNamePart::as_ident).skip(1 + count_qualifiers(table, alias, &parts))
    {
        match parse_indirection(part)? {
            Some(ast::Expr::CompoundFieldAccess { root: _, access_chain }) => steps.extend(access_chain),
            Some(_) => return Err(Error::internal("a target has lost its subscripts")),
            None => steps.push(AccessExpr::Dot(ast::Expr::Identifier(part.clone()))),
        }
    }
    Ok(steps)
}

impl Binder<'_> {
    /// The value `old`, with the part that `steps` lead to replaced by `value`. The caller checks domains.
    pub(in crate::binder) fn assign_into_part(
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
        if size > MAX_ASSIGNMENT_EXPR_NODES || steps.len() > MAX_ACCESS_STEPS {
            return self.fail(
                SqlState::STATEMENT_TOO_COMPLEX,
                format!("too many parts of column \"{column}\" are assigned"),
                span,
            );
        }
        let subscripts = steps.iter().take_while(|step| matches!(step, AccessExpr::Subscript(_))).count();
        match steps.split_at(subscripts) {
            ([], []) => Ok(value),
            (own, []) => self.bind_subscript_assignment(old, own, value, column, span),
            ([], [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..]) => {
                self.assign_into_field(old, name, rest, value, span)
            }
            ([], _) => {
                Err(self
                    .locate_error(Error::unsupported("this form of field is not supported", "Name the field."), span))
            }
            (own, rest) => {
                let element = self.bind_element_access(old.clone(), own, span)?;
                let element = self.assign_into_part(element, rest, value, column, span)?;
                self.bind_subscript_assignment(old, own, element, column, span)
            }
        }
    }

    /// Checks the domains of the fields that `steps` lead through, in a row that [`Binder::assign_into_part`] has made.
    pub(in crate::binder) fn check_field_domains(&mut self, row: &mut Expr, steps: &[AccessExpr]) -> Result<()> {
        let (Expr::Row { fields, ty: Type::Row(row) }, [AccessExpr::Dot(ast::Expr::Identifier(name)), rest @ ..]) =
            (row, steps)
        else {
            return Ok(());
        };
        let name = self.attribute_named(name);
        let Some((field, (_, ty))) = fields.iter_mut().zip(&row.fields).find(|(_, (known, _))| *known == name) else {
            return Ok(());
        };
        self.check_field_domains(field, rest)?;
        if ty != ty.base() {
            *field = self.add_domain_check(field.clone(), ty)?;
        }
        Ok(())
    }

    fn assign_into_field(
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
        let field = self.assign_into_part(fields[place].clone(), steps, value, name, span)?;
        fields[place] = self.coerce_for_named_column(field, row.fields[place].1.base(), Some(name), span)?;
        Ok(Expr::Row { fields, ty })
    }
}
