//! The name of an output column without alias, as PostgreSQL chooses it.

use crate::binder::scope::{ident, name_parts};
use quorate_types::Type;
use sqlparser::ast::{self, SelectItem};

/// The name that an expression gives to its column; `None` is `?column?`.
pub(in crate::binder) fn name_of(expr: &ast::Expr) -> Option<String> {
    use ast::Expr as E;
    let fixed = match expr {
        E::Identifier(name) => return Some(ident(name)),
        E::CompoundIdentifier(parts) => return parts.last().map(ident),
        E::CompoundFieldAccess { root, access_chain } => return field_of(access_chain).or_else(|| name_of(root)),
        E::Nested(inner) | E::Collate { expr: inner, collation: _ } => return name_of(inner),
        E::Function(function) => return name_parts(&function.name).ok()?.pop(),
        E::Cast { kind: _, expr, data_type, format: _ } => {
            return name_below_casts(expr).or_else(|| type_name(data_type));
        }
        E::TypedString(typed) => return type_name(&typed.data_type),
        E::Case { case_token: _, end_token: _, operand: _, conditions: _, else_result } => {
            let name = else_result.as_deref().and_then(name_of);
            return name.filter(|name| name != "?column?").or_else(|| Some("case".to_string()));
        }
        E::Subquery(query) => return name_of_query(query),
        E::Array(_) => "array",
        E::Exists { subquery: _, negated: _ } => "exists",
        E::Interval(_) => "interval",
        E::Tuple(_) => "row",
        E::Extract { field: _, syntax: _, expr: _ } => "extract",
        E::Position { expr: _, r#in: _ } => "position",
        E::Substring { expr: _, substring_from: _, substring_for: _, special: _, shorthand } => {
            if *shorthand {
                "substr"
            } else {
                "substring"
            }
        }
        E::IsNormalized { expr: _, form: _, negated: false } => "is_normalized",
        E::Overlay { expr: _, overlay_what: _, overlay_from: _, overlay_for: _ } => "overlay",
        E::AtTimeZone { timestamp: _, time_zone: _ } => "timezone",
        E::Ceil { expr: _, field: _ } => "ceil",
        E::Floor { expr: _, field: _ } => "floor",
        E::Trim { trim_where, trim_what: _, expr: _, trim_characters: _ } => match trim_where {
            Some(ast::TrimWhereField::Leading) => "ltrim",
            Some(ast::TrimWhereField::Trailing) => "rtrim",
            _ => "btrim",
        },
        E::Value(ast::ValueWithSpan { value: ast::Value::Boolean(_), span: _ }) => "bool",
        _ => return None,
    };
    Some(fixed.to_string())
}

/// The name of a value below casts, unless that is only the name of its type or form.
fn name_below_casts(expr: &ast::Expr) -> Option<String> {
    use ast::Expr as E;
    match expr {
        E::Nested(inner)
        | E::Collate { expr: inner, collation: _ }
        | E::Cast { kind: _, expr: inner, data_type: _, format: _ } => name_below_casts(inner),
        E::Case { case_token: _, end_token: _, operand: _, conditions: _, else_result } => {
            name_below_casts(else_result.as_deref()?)
        }
        E::TypedString(_) | E::Interval(_) | E::Value(_) => None,
        other => name_of(other),
    }
}

/// The last field of `(row).field`. Subscripts after it have no names.
fn field_of(chain: &[ast::AccessExpr]) -> Option<String> {
    chain.iter().rev().find_map(|access| match access {
        ast::AccessExpr::Dot(ast::Expr::Identifier(name)) => Some(ident(name)),
        _ => None,
    })
}

/// A subquery is named after its column.
fn name_of_query(query: &ast::Query) -> Option<String> {
    let mut body = &*query.body;
    let select = loop {
        body = match body {
            ast::SetExpr::Select(select) => break select,
            ast::SetExpr::Query(inner) => &inner.body,
            ast::SetExpr::SetOperation { left, op: _, set_quantifier: _, right: _ } => left,
            ast::SetExpr::Values(_) => return Some("column1".to_string()),
            _ => return None,
        };
    };
    match select.projection.first()? {
        SelectItem::UnnamedExpr(expr) => name_of(expr),
        SelectItem::ExprWithAlias { expr: _, alias } => Some(ident(alias)),
        _ => None,
    }
}

fn type_name(data_type: &ast::DataType) -> Option<String> {
    use ast::ArrayElemTypeDef as A;
    match data_type {
        ast::DataType::Array(A::SquareBracket(element, _) | A::Qualified(element, _)) => return type_name(element),
        ast::DataType::Custom(name, _) => return name_parts(name).ok()?.pop(),
        ast::DataType::Float(ast::ExactNumberInfo::Precision(0..=24)) => return Some("float4".to_string()),
        ast::DataType::Interval { fields: _, precision: _ } => return Some("interval".to_string()),
        _ => {}
    }
    // Modifiers may be in the middle: `timestamp(3) with time zone`.
    let shown = data_type.to_string().to_lowercase().replace(|c: char| "(,)".contains(c), " ");
    let words = shown.split_whitespace().filter(|word| word.parse::<i64>().is_err());
    Type::by_name(&words.collect::<Vec<_>>().join(" ")).map(|ty| ty.internal_name())
}
