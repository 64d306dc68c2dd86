//! Definitions of constraints, defaults and functions as SQL, in the form in which `pg_get_constraintdef` and its
//! relatives give them: tools print and parse these texts.

use crate::eval::Env;
use quorate_planner::binder::ExpressionToDeparse;
use quorate_planner::catalog::quote_ident;
use quorate_planner::catalog::{
    CONSTRAINT_COMMENT_COLUMN, CheckConstraint, Column, ColumnId, ForeignKey, ForeignKeyRule, SchemaId, Table, system,
};
use quorate_types::{ObjectKind, Type, Value};

/// The name of a relation as the session would write it.
pub fn relation_name(env: &Env, oid: u32) -> String {
    let name = env.types.names.as_ref().and_then(|names| names.name_of(ObjectKind::Relation, oid));
    name.unwrap_or_else(|| oid.to_string())
}

/// The name of a column, quoted where needed.
pub fn column_name(table: &Table, id: ColumnId) -> String {
    table.column(id).map(|column| quote_ident(&column.name)).unwrap_or_default()
}

/// The names of columns, with commas between them.
pub fn column_list(table: &Table, columns: impl Iterator<Item = ColumnId>) -> String {
    columns.map(|id| column_name(table, id)).collect::<Vec<_>>().join(", ")
}

/// An expression of the catalog as the session would write it.
pub fn expression_text(env: &Env, expression: ExpressionToDeparse<'_>) -> String {
    expression.write(&env.facts.catalog, &env.facts.search_path, &env.types)
}

/// The default or generation expression of a column, unless it is implicit.
pub fn default_text(env: &Env, table: &Table, column: &Column) -> Option<String> {
    let text = &column.catalog_visible_default()?.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    let table = Some(table).filter(|_| column.generated);
    Some(expression_text(env, ExpressionToDeparse { text, table, target: Some(&column.ty), pretty: false }))
}

/// The default of a column in the form of `pg_attrdef.adbin`, which `pg_get_expr` can print. Only a literal depends on
/// the column's type.
pub fn adbin_default(env: &Env, table: &Table, column: &Column) -> Option<String> {
    let text = &column.catalog_visible_default()?.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    let quoted = text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
    if text.eq_ignore_ascii_case("null") || quoted.is_some_and(|inner| !inner.replace("''", "").contains('\'')) {
        return Some(format!(
            "{text}::{}",
            env.facts.catalog.type_sql_name(None, &column.ty.base().without_modifiers())
        ));
    }
    if text.contains('\'') && !text.ends_with("::regclass)") && ExpressionToDeparse::can_deparse_twice(text) {
        default_text(env, table, column)
    } else {
        Some(text.to_string())
    }
}

/// The condition of a check.
pub fn check_condition_text(env: &Env, table: &Table, check: &CheckConstraint, pretty: bool) -> String {
    let text = &check.expression.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    expression_text(env, ExpressionToDeparse { text, table: Some(table), target: Some(&Type::Bool), pretty })
}

/// The columns that a check looks at, in the order in which it names them.
pub fn columns_of_check(env: &Env, table: &Table, check: &CheckConstraint) -> Vec<ColumnId> {
    let text = &check.expression.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    let expression = ExpressionToDeparse { text, table: Some(table), target: None, pretty: false };
    expression.columns(&env.facts.catalog, &env.facts.search_path)
}

/// The definition of the constraint with this OID: of an index, a check or a foreign key.
pub fn constraint_definition(env: &Env, oid: u32, pretty: bool) -> Option<String> {
    let table = env.facts.catalog.table_of_constraint(oid)?;
    if let Some(index) = table.all_indexes().find(|index| index.oid() == oid && index.constraint) {
        return Some(match index.exclusion.is_empty() {
            true => super::index_definition::key_definition(table, index),
            false => super::index_definition::exclusion_definition(env, table, index, pretty),
        });
    }
    if let Some(check) = table.checks.iter().find(|check| check.id == oid) {
        let valid = if check.validated { "" } else { " NOT VALID" };
        return Some(format!("CHECK ({}){valid}", check_condition_text(env, table, check, pretty)));
    }
    if let Some(deferral) = table.triggers.iter().find(|trigger| trigger.id == oid).and_then(|it| it.deferral) {
        return Some(format!("TRIGGER{}", deferral.clause()));
    }
    let key = table.foreign_keys.iter().find(|key| key.id == oid)?;
    Some(foreign_key_definition(env, table, key))
}

fn foreign_key_definition(env: &Env, table: &Table, key: &ForeignKey) -> String {
    let Some(parent) = env.facts.catalog.table(key.parent) else { return String::new() };
    let mut text = format!(
        "FOREIGN KEY ({}) REFERENCES {}({})",
        column_list(table, key.columns.iter().copied()),
        relation_name(env, parent.id.0),
        column_list(parent, key.parent_columns.iter().copied())
    );
    if key.match_full {
        text.push_str(" MATCH FULL");
    }
    for (event, rule) in [("UPDATE", key.on_update), ("DELETE", key.on_delete)] {
        let action = match rule {
            ForeignKeyRule::NoAction => continue,
            ForeignKeyRule::Restrict => "RESTRICT",
            ForeignKeyRule::Cascade => "CASCADE",
            ForeignKeyRule::SetNull => "SET NULL",
            ForeignKeyRule::SetDefault => "SET DEFAULT",
        };
        text.push_str(&format!(" ON {event} {action}"));
        if event == "DELETE" && !key.delete_sets.is_empty() {
            text.push_str(&format!(" ({})", column_list(table, key.delete_sets.iter().copied())));
        }
    }
    text.push_str(key.deferral.clause());
    if !key.validated {
        text.push_str(" NOT VALID");
    }
    text
}

/// OID of `pg_constraint`.
const PG_CONSTRAINT_OID: u32 = 2_606;

/// A type by its OID, as `format_type(oid, NULL)` has it.
pub fn type_name(env: &Env, oid: u32) -> String {
    if let Some(ty) = Type::from_oid(oid, -1).filter(|ty| ty.extension().is_none()) {
        return ty.sql_name();
    }
    let name = env.types.names.as_ref().and_then(|names| names.name_of(ObjectKind::Type, oid));
    name.unwrap_or_else(|| if oid == 0 { "-".to_owned() } else { "???".to_owned() })
}

/// A built-in function, as the catalog facts describe it.
struct BuiltInFunction<'a> {
    env: &'a Env,
    oid: u32,
}

impl BuiltInFunction<'_> {
    fn attribute(&self, name: &str) -> Option<&'static Value> {
        system::fixed_value("pg_proc", self.oid, name)
    }

    fn text(&self, name: &str) -> &'static str {
        self.attribute(name).and_then(Value::as_str).unwrap_or_default()
    }

    fn has_flag(&self, name: &str) -> bool {
        self.attribute(name).is_some_and(Value::is_true)
    }

    fn list_attribute(&self, name: &str) -> Option<&'static [Value]> {
        match self.attribute(name) {
            Some(Value::Array(array)) => Some(array.values()),
            _ => None,
        }
    }

    /// Arguments with their modes, names and types; those of the result only if `table`.
    fn arguments(&self, table: bool, defaults: bool) -> String {
        let types =
            self.list_attribute("proallargtypes").or_else(|| self.list_attribute("proargtypes")).unwrap_or_default();
        let (modes, names) = (self.list_attribute("proargmodes"), self.list_attribute("proargnames"));
        let at = |list: Option<&'static [Value]>, place: usize| list?.get(place)?.as_str();
        let inputs = (0..types.len()).filter(|place| matches!(at(modes, *place), None | Some("i" | "b" | "v"))).count();
        // The defaults belong to the last of the inputs.
        let given: Vec<&str> = self.text("proargdefaults").split(", ").filter(|text| !text.is_empty()).collect();
        let mut shown = Vec::with_capacity(types.len());
        let mut input = 0;
        for (place, ty) in types.iter().enumerate() {
            let mode = at(modes, place).unwrap_or("i");
            if (mode == "t") != table {
                continue;
            }
            let word = match mode {
                "o" => "OUT ",
                "b" => "INOUT ",
                "v" => "VARIADIC ",
                _ => "",
            };
            let name = at(names, place).filter(|name| !name.is_empty());
            let name = name.map_or(String::new(), |name| format!("{} ", quote_ident(name)));
            let oid = ty.as_i64().and_then(|oid| u32::try_from(oid).ok()).unwrap_or_default();
            let mut text = format!("{word}{name}{}", type_name(self.env, oid));
            if matches!(mode, "i" | "b" | "v") {
                let default = (input + given.len()).checked_sub(inputs).and_then(|place| given.get(place));
                if let Some(default) = default.filter(|_| defaults) {
                    text.push_str(&format!(" DEFAULT {default}"));
                }
                input += 1;
            }
            shown.push(text);
        }
        shown.join(", ")
    }

    fn result(&self) -> String {
        if self.list_attribute("proargmodes").is_some_and(|modes| modes.iter().any(|mode| mode.as_str() == Some("t"))) {
            return format!("TABLE({})", self.arguments(true, false));
        }
        let ty = self.attribute("prorettype").and_then(Value::as_i64).and_then(|oid| u32::try_from(oid).ok());
        let set = if self.has_flag("proretset") { "SETOF " } else { "" };
        format!("{set}{}", type_name(self.env, ty.unwrap_or_default()))
    }

    fn definition(&self) -> String {
        let language = self.attribute("prolang").and_then(Value::as_i64).and_then(|oid| u32::try_from(oid).ok());
        let language = language.and_then(|oid| system::fixed_value("pg_language", oid, "lanname")?.as_str());
        let mut traits = Vec::new();
        traits.extend(match self.text("provolatile") {
            "i" => Some("IMMUTABLE"),
            "s" => Some("STABLE"),
            _ => None,
        });
        traits.extend(match self.text("proparallel") {
            "s" => Some("PARALLEL SAFE"),
            "r" => Some("PARALLEL RESTRICTED"),
            _ => None,
        });
        traits.extend(self.has_flag("proisstrict").then_some("STRICT"));
        traits.extend(self.has_flag("proleakproof").then_some("LEAKPROOF"));
        let traits = if traits.is_empty() { String::new() } else { format!(" {}\n", traits.join(" ")) };
        let facts = &self.env.facts;
        let extension =
            system::extension_of_member(self.oid).and_then(|it| facts.catalog.extension(facts.database_id, it));
        let schema = extension.and_then(|it| facts.catalog.schema_name(it.schema)).unwrap_or(system::PG_CATALOG);
        format!(
            "CREATE OR REPLACE FUNCTION {}.{}({})\n RETURNS {}\n LANGUAGE {}\n{traits}AS $function${}$function$\n",
            quote_ident(schema),
            quote_ident(self.text("proname")),
            self.arguments(false, true),
            self.result(),
            language.unwrap_or("internal"),
            self.text("prosrc"),
        )
    }
}

/// The parts of a function's definition that `pg_get_functiondef`, `pg_get_function_arguments` and their relatives
/// return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FunctionDefinitionPart {
    /// CREATE FUNCTION.
    Definition,
    /// The arguments with their defaults.
    Arguments,
    /// The arguments as ALTER FUNCTION names them.
    Identity,
    /// The type of the result.
    Result,
}

/// A part of the definition of a function; `None` if there is none with this OID.
pub fn function_definition(env: &Env, oid: u32, part: FunctionDefinitionPart) -> Option<String> {
    if let Some(routine) = env.facts.catalog.routine(oid) {
        return super::routine_definition::routine_definition(env, routine, part);
    }
    let function = BuiltInFunction { env, oid };
    function.attribute("oid")?;
    Some(match part {
        FunctionDefinitionPart::Definition => function.definition(),
        FunctionDefinitionPart::Arguments => function.arguments(false, true),
        FunctionDefinitionPart::Identity => function.arguments(false, false),
        FunctionDefinitionPart::Result => function.result(),
    })
}

/// The description of an object by its OID and, if that is known, the catalog that it is in.
pub fn description(env: &Env, oid: u32, class: Option<u32>) -> Option<&str> {
    // The index of a PRIMARY KEY or UNIQUE has the constraint's OID.
    let of_constraint = class == Some(PG_CONSTRAINT_OID) && env.facts.catalog.relation(oid).is_some();
    let column = if of_constraint { CONSTRAINT_COMMENT_COLUMN } else { 0 };
    if let Some(comment) = env.facts.catalog.comment(oid, column) {
        return Some(comment);
    }
    let is_public = || env.facts.catalog.schema(SchemaId(oid)).is_some_and(|schema| schema.name == "public");
    if class.is_none_or(|class| class == system::PG_NAMESPACE_OID) && is_public() {
        return Some("standard public schema");
    }
    system::description(oid, class)
}
