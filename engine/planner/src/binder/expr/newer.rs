//! The expressions that PostgreSQL 16 to 18 have added: `IS JSON`, and the refusals of those that look like older syntax.
//! The parser refuses the rest (`newer.txt` of its grammar).

use crate::binder::Binder;
use crate::plan::Expr;
use quorate_function::{is_sql_json, syntax};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast::{self, JsonKeyUniqueness, JsonPredicateType, Spanned};

/// The options of `IS JSON`.
#[derive(Clone, Copy)]
pub(in crate::binder) struct JsonTest {
    kind: JsonPredicateType,
    has_unique_keys: bool,
}

impl JsonTest {
    pub(in crate::binder) fn new(kind: Option<JsonPredicateType>, keys: Option<JsonKeyUniqueness>) -> JsonTest {
        let has_unique_keys = keys == Some(JsonKeyUniqueness::WithUniqueKeys);
        JsonTest { kind: kind.unwrap_or(JsonPredicateType::Value), has_unique_keys }
    }

    /// The test as PostgreSQL prints it.
    pub(in crate::binder) fn sql_keywords(self) -> &'static str {
        let all = match self.kind {
            JsonPredicateType::Value => "IS JSON WITH UNIQUE KEYS",
            JsonPredicateType::Scalar => "IS JSON SCALAR WITH UNIQUE KEYS",
            JsonPredicateType::Array => "IS JSON ARRAY WITH UNIQUE KEYS",
            JsonPredicateType::Object => "IS JSON OBJECT WITH UNIQUE KEYS",
        };
        if self.has_unique_keys { all } else { all.trim_end_matches(" WITH UNIQUE KEYS") }
    }
}

impl Binder<'_> {
    pub(super) fn is_json(&mut self, input: &ast::Expr, test: JsonTest, negated: bool) -> Result<Expr> {
        let value = self.expr(input)?;
        let value = match value.ty() {
            Type::Json | Type::Jsonb | Type::Bytea => value,
            ty if ty.is_string() => self.coerce(value, &Type::Text, CastKind::Implicit, input.span())?,
            other => {
                let message = format!("cannot use type {} in IS JSON predicate", other.sql_name());
                return self.fail(SqlState::DATATYPE_MISMATCH, message, input.span());
            }
        };
        self.note_needs_version_6();
        let kind = Expr::literal(Value::text(test.kind.to_string().to_lowercase()), Type::Text);
        let args = vec![value, kind, Expr::bool(test.has_unique_keys)];
        let holds = Expr::Call { function: &syntax::IS_JSON, args, ty: Type::Bool };
        Ok(if negated { Expr::Not(Box::new(holds)) } else { holds })
    }
}

/// The refusal of a function of SQL/JSON.
pub(in crate::binder) fn sql_json_unsupported_error(name: &str) -> Error {
    let message = format!("{} of SQL/JSON is not supported", name.to_uppercase());
    Error::unsupported(message, "Use the functions json_build_*, json_agg and jsonb_path_*.")
}

/// Whether a call has the syntax of SQL/JSON, which no user's function of the same name can take.
pub(super) fn has_json_clauses(name: &str, list: &ast::FunctionArgumentList) -> bool {
    use ast::FunctionArgOperator::{Colon, Value};
    let is_pair = |arg: &ast::FunctionArg| match arg {
        ast::FunctionArg::Named { name: _, arg: _, operator }
        | ast::FunctionArg::ExprNamed { name: _, arg: _, operator } => matches!(operator, Colon | Value),
        ast::FunctionArg::Unnamed(_) => false,
    };
    let is_json = |clause: &ast::FunctionArgumentClause| !matches!(clause, ast::FunctionArgumentClause::OrderBy(_));
    is_sql_json(name) && (list.args.iter().any(is_pair) || list.clauses.iter().any(is_json))
}

/// Whether a function that Quorate has takes these arguments only from PostgreSQL 16 on.
pub(super) fn is_newer_postgres_overload(name: &str, types: &[Type]) -> bool {
    match (name, types) {
        ("random" | "json_strip_nulls" | "jsonb_strip_nulls", [_, _])
        | ("json_object", [])
        | ("reverse", [Type::Bytea])
        | ("timezone", [_])
        | ("generate_series", [_, _, _, _]) => true,
        ("min" | "max", [only]) => only.is_row(),
        _ => false,
    }
}

/// Turns the error about a missing `old` or `new` in RETURNING into a refusal.
pub(in crate::binder) fn returning_old_new_error(error: Error) -> Error {
    let is_missing = error.is(SqlState::UNDEFINED_TABLE) || error.is(SqlState::UNDEFINED_COLUMN);
    let names = |row: &str| {
        [format!("missing FROM-clause entry for table \"{row}\""), format!("column \"{row}\" does not exist")]
            .iter()
            .any(|message| message == error.message())
    };
    if !is_missing || !names("old") && !names("new") {
        return error;
    }
    let hint = "Bare names give the new values. Join the table to itself for the old ones.";
    let refusal = Error::unsupported("OLD or NEW in RETURNING is not supported", hint);
    match error.span() {
        Some((start, end)) => refusal.with_span(start, end),
        None => refusal,
    }
}
