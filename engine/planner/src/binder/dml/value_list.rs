//! The rows of a bulk INSERT, bound to a [`ValueList`].
//!
//! The values of a column are of a few kinds: an integer, a string, a parameter with a cast, DEFAULT. Each kind is bound once, by the
//! code that binds any value of INSERT, with a column in the place of the value. The casts of that expression are then applied to
//! each literal, as far as the binder would fold them, and the rest is left to the execution as a form.
//!
//! Invariant: no error is reported here. If a value is wrong, or needs more than that, the rows are bound as trees, which gives
//! errors their order and their positions.

use super::insert::{InsertTarget, ValueSource};
use crate::binder::Binder;
use crate::binder::expr::coerce::is_foldable;
use crate::binder::scope::QueryLevel;
use crate::catalog::Column;
use crate::parser::{BulkRows, RowConstant};
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{CellInput, Expr, ListCell, ValueList};
use quorate_types::{CastKind, Type, Value, arith, cast, meter};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// The rows that are being bound, and their forms so far.
struct ValueListBuilder<'l> {
    rows: &'l BulkRows,
    overriding: Option<&'l ast::InsertOverriding>,
    forms: Vec<Expr>,
}

/// A column of the table, and the kinds of values that it has got so far.
struct ColumnValueKinds<'l> {
    column: &'l Column,
    col: Col,
    default: &'l Expr,
    /// The position of its values in the written rows.
    given_at: Option<usize>,
    /// By the number of the keyword or call; `None` stands for a column that is left out.
    expressions: Vec<(Option<usize>, ListCell)>,
    literals: Vec<LiteralKind>,
    parameters: Vec<ParameterKind>,
}

/// The literals of one type that have the same written cast, or none.
struct LiteralKind {
    ty: Type,
    written_cast: Option<usize>,
    /// The casts that may be folded, the innermost first.
    casts: Vec<(Type, Type, CastKind)>,
    /// The form that is left, by the number of casts that were folded.
    forms: Vec<Option<u32>>,
}

/// The parameters of one type, or of none so far, that have the same written cast, or none.
struct ParameterKind {
    ty: Option<Type>,
    written_cast: Option<usize>,
    /// The type that such a parameter has afterwards.
    decided: Option<Type>,
    form: Option<u32>,
}

impl ValueListBuilder<'_> {
    /// Adds an expression to the forms, unless it is just the given value.
    fn register_form(&mut self, expr: &Expr) -> Option<u32> {
        if matches!(expr, Expr::Column { .. }) {
            return None;
        }
        self.forms.push(expr.clone());
        Some(self.forms.len() as u32 - 1)
    }
}

impl Binder<'_> {
    /// Whether values may be bound without their positions and their trees. A stored text needs both, and the parameters that stand
    /// for literals adapt their types.
    pub(super) fn can_use_value_list(&self) -> bool {
        !self.context.literals && self.notes.borrow().is_none() && !self.is_binding_stored_sql()
    }

    /// The rows, with a value for each column of the table. `None` if they have to be bound as trees.
    pub(super) fn value_list(
        &mut self,
        target: &InsertTarget<'_>,
        (cells, defaults): (&[ValueSource], &[Expr]),
        rows: &BulkRows,
    ) -> Option<Query> {
        let mut columns = Vec::with_capacity(cells.len());
        for (column, (cell, default)) in target.table.columns.iter().zip(cells.iter().zip(defaults)) {
            let given_at = match cell {
                ValueSource::Given(at) => Some(*at),
                ValueSource::Default => None,
                ValueSource::Parts(_) => return None,
            };
            let (col, (expressions, literals, parameters)) = (self.new_col(column.ty.clone()), Default::default());
            columns.push(ColumnValueKinds { column, col, default, given_at, expressions, literals, parameters });
        }
        let mut list = ValueListBuilder { rows, overriding: target.overriding, forms: Vec::new() };
        let parameters = self.parameters.clone();
        self.levels.push(QueryLevel::new("VALUES"));
        let cells = self.list_cells(&mut list, &mut columns);
        self.levels.pop();
        let Some(cells) = cells.filter(|_| !list.forms.iter().any(has_subquery)) else {
            self.parameters = parameters;
            return None;
        };
        let list = ValueList { cells: Arc::new(cells), width: columns.len(), forms: list.forms };
        let columns: Vec<Col> = columns.into_iter().map(|kinds| kinds.col).collect();
        Some(Query { rel: Rel::ValueList { list, columns: columns.clone() }, columns })
    }

    fn list_cells(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        columns: &mut [ColumnValueKinds<'_>],
    ) -> Option<Vec<ListCell>> {
        let count = list.rows.row_count() * columns.len();
        meter::count_bytes(count * size_of::<ListCell>());
        let mut cells = Vec::with_capacity(count);
        for row in 0..list.rows.row_count() {
            meter::spend(columns.len()).ok()?;
            for kinds in columns.iter_mut() {
                cells.push(self.list_cell(list, kinds, row)?);
            }
        }
        Some(cells)
    }

    fn list_cell(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        kinds: &mut ColumnValueKinds<'_>,
        row: usize,
    ) -> Option<ListCell> {
        let (rows, Some(at)) = (list.rows, kinds.given_at) else { return self.expression_cell(list, kinds, None) };
        let (constant, written_cast) = rows.get(row, at).ok()?;
        let literal = match constant {
            RowConstant::Null => (Value::Null, Type::Unknown),
            RowConstant::Bool(value) => (Value::Bool(value), Type::Bool),
            RowConstant::Number(text) => self.signed_number(text)?,
            RowConstant::String(text) => (Value::text(&*text), Type::Unknown),
            RowConstant::Parameter(name) => return self.parameter_cell(list, kinds, name, written_cast),
            RowConstant::Expression(number) => return self.expression_cell(list, kinds, Some(number)),
        };
        self.literal_cell(list, kinds, literal, written_cast)
    }

    fn signed_number(&self, text: &str) -> Option<(Value, Type)> {
        // This also takes the smallest integer, whose digits alone are a bigint.
        if let Ok(value) = text.parse() {
            return Some((Value::Int4(value), Type::Int4));
        }
        let digits = text.strip_prefix('-');
        let (value, ty) = self.number(digits.unwrap_or(text)).ok()?;
        Some((if digits.is_some() { arith::neg(&value).ok()? } else { value }, ty))
    }

    fn literal_cell(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        kinds: &mut ColumnValueKinds<'_>,
        (mut value, ty): (Value, Type),
        written_cast: Option<usize>,
    ) -> Option<ListCell> {
        let at = kinds.literals.iter().take_while(|it| (&it.ty, it.written_cast) != (&ty, written_cast)).count();
        if at == kinds.literals.len() {
            let kind = self.literal_kind(list, kinds, ty, written_cast)?;
            kinds.literals.push(kind);
        }
        let (known, mut folded) = (&kinds.literals[at], 0);
        while let Some((from, to, kind)) = known.casts.get(folded)
            && (value.is_null() || is_foldable(&value, from, to))
        {
            value = cast(&value, from, to, *kind, &self.types).ok()?;
            folded += 1;
        }
        meter::count_bytes(value.size() - size_of::<Value>());
        Some(ListCell { given: CellInput::Value(value), form: known.forms[folded] })
    }

    fn literal_kind(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        kinds: &ColumnValueKinds<'_>,
        ty: Type,
        written_cast: Option<usize>,
    ) -> Option<LiteralKind> {
        let mut expr =
            self.apply_assignment_casts(list, kinds.column, Expr::column(kinds.col.id, ty.clone()), written_cast)?;
        let (mut casts, mut forms) = (Vec::new(), vec![list.register_form(&expr)]);
        while let Some(cast) = take_first_cast(&mut expr) {
            // The statement depends on the relation that each such literal names.
            if cast.1 == Type::Regclass {
                return None;
            }
            casts.push(cast);
            forms.push(list.register_form(&expr));
        }
        Some(LiteralKind { ty, written_cast, casts, forms })
    }

    fn parameter_cell(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        kinds: &mut ColumnValueKinds<'_>,
        name: &str,
        written_cast: Option<usize>,
    ) -> Option<ListCell> {
        let parameter = self.parameter(name, Span::empty()).ok()?;
        let Expr::Parameter { index, .. } = parameter else { return None };
        let (given, ty) = (CellInput::Parameter(index), self.parameters[index].clone());
        if let Some(known) = kinds.parameters.iter().find(|it| it.ty == ty && it.written_cast == written_cast) {
            self.parameters[index].clone_from(&known.decided);
            return Some(ListCell { given, form: known.form });
        }
        let mut expr = self.apply_assignment_casts(list, kinds.column, parameter, written_cast)?;
        expr.transform(&mut |part| {
            if let Expr::Parameter { ty, .. } = part {
                *part = Expr::column(kinds.col.id, ty.clone());
            }
        });
        let (decided, form) = (self.parameters[index].clone(), list.register_form(&expr));
        kinds.parameters.push(ParameterKind { ty, written_cast, decided, form });
        Some(ListCell { given, form })
    }

    /// The cell of the keyword or call with this number, or else of the column's default.
    fn expression_cell(
        &mut self,
        list: &mut ValueListBuilder<'_>,
        kinds: &mut ColumnValueKinds<'_>,
        number: Option<usize>,
    ) -> Option<ListCell> {
        if let Some((_, cell)) = kinds.expressions.iter().find(|(known, _)| *known == number) {
            return Some(cell.clone());
        }
        let expr = match number {
            Some(number) => self
                .bind_insert_value(kinds.column, list.rows.expression(number), kinds.default, list.overriding)
                .ok()?,
            None => kinds.default.clone(),
        };
        let cell = match expr.as_literal() {
            Some(value) => ListCell { given: CellInput::Value(value.clone()), form: None },
            None => ListCell { given: CellInput::Value(Value::Null), form: list.register_form(&expr) },
        };
        kinds.expressions.push((number, cell.clone()));
        Some(cell)
    }

    /// A value after its written cast and its assignment to a column. `None` also if the column ignores or refuses given values.
    fn apply_assignment_casts(
        &mut self,
        list: &ValueListBuilder<'_>,
        column: &Column,
        value: Expr,
        written_cast: Option<usize>,
    ) -> Option<Expr> {
        if !self.value_overrides_identity(column, list.overriding, Span::empty()).ok()? {
            return None;
        }
        let value = match written_cast {
            Some(number) => {
                let ty = self.data_type(list.rows.cast_type(number)).ok()?;
                self.coerce(value, &ty, CastKind::Explicit, Span::empty()).ok()?
            }
            None => value,
        };
        self.coerce_for_named_column(value, &column.ty, None, Span::empty()).ok()
    }
}

/// Takes the cast out that is applied directly to the column of a form. Returns its types and its kind.
fn take_first_cast(form: &mut Expr) -> Option<(Type, Type, CastKind)> {
    let mut taken = None;
    form.transform(&mut |part| {
        if taken.is_none()
            && let Expr::Cast { input, to, kind } = part
            && let Expr::Column { slot, ty } = &**input
        {
            taken = Some((ty.clone(), to.clone(), *kind));
            *part = Expr::column(*slot, to.clone());
        }
    });
    taken
}
