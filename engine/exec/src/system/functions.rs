//! Functions of the catalog that tools call.

use crate::cluster::call::TableCounter;
use crate::eval::SessionFunctionCall;
use crate::function::definition::{
    FunctionDefinitionPart, column_name, constraint_definition, function_definition, type_name,
};
use crate::function::routine_definition::trigger_definition;
use crate::function::{
    description, expression_text, index_definition, key_texts, monitor, parameter_default, partition, publication,
    session, statistics_definition,
};
use crate::system::{ObjectDescriber, type_attribute_value, user_views};
use quorate_function::value::text_value;
use quorate_planner::binder::{ExpressionToDeparse, view_text};
use quorate_planner::catalog::names::built_in_qualifier;
use quorate_planner::catalog::{
    CatalogView, Index, IndexMethod, Relation, RoleId, Table, TableId, quote_ident, system,
};
use quorate_planner::plan::CatalogFn;
use quorate_types::error::Result;
use quorate_types::{ObjectKind, ObjectNames, Type, Value};
use std::sync::Arc;

pub fn call(function: CatalogFn, call: &SessionFunctionCall<'_>) -> Result<Value> {
    use CatalogFn as F;
    match function {
        F::FormatType => Ok(format_type(call)),
        F::GetExpr => Ok(get_expr(call)),
        F::GetViewdef => view_definition(call),
        F::GetRuledef => Ok(rule_definition(call).map_or(Value::Null, text_value)),
        F::ColumnIsUpdatable => {
            let place = usize::try_from(call.int(1) - 1).ok();
            Ok(Value::Bool(
                updatable_columns(call).zip(place).is_some_and(|(columns, place)| columns.get(place) == Some(&true)),
            ))
        }
        F::GetTriggerdef => {
            Ok(trigger_definition(call.env, oid_argument(call, 0), call.optional_arg(1).is_some_and(Value::is_true))
                .into())
        }
        F::GetFunctionSqlbody => {
            let routine = catalog(call).routine(oid_argument(call, 0)).filter(|it| it.is_standard);
            Ok(routine
                .map(|it| quorate_planner::binder::body_text(catalog(call), &call.env.facts.search_path, it))
                .into())
        }
        F::GetFunctionArgDefault => {
            let routine = catalog(call).routine(oid_argument(call, 0));
            let parameter =
                routine.zip(usize::try_from(call.int(1) - 1).ok()).and_then(|(it, at)| it.parameters.get(at));
            Ok(parameter.and_then(|parameter| parameter_default(call.env, parameter)).into())
        }
        F::TriggerDepth => Ok(Value::Int4(call.env.nesting.triggers as i32)),
        F::GetIndexdef => Ok(get_indexdef(call)),
        F::GetConstraintdef => {
            let pretty = call.optional_arg(1).is_some_and(Value::is_true);
            let of_domain = || crate::system::domain_constraint(call.env, oid_argument(call, 0), pretty);
            Ok(constraint_definition(call.env, oid_argument(call, 0), pretty)
                .or_else(of_domain)
                .map_or(Value::Null, text_value))
        }
        F::GetFunctiondef => Ok(function_definition_value(call, FunctionDefinitionPart::Definition)),
        F::GetFunctionArguments => Ok(function_definition_value(call, FunctionDefinitionPart::Arguments)),
        F::GetFunctionIdentityArguments => Ok(function_definition_value(call, FunctionDefinitionPart::Identity)),
        F::GetFunctionResult => Ok(function_definition_value(call, FunctionDefinitionPart::Result)),
        function @ (F::GetStatisticsobjdef
        | F::GetStatisticsobjdefColumns
        | F::GetStatisticsobjdefExpressions
        | F::StatisticsIsVisible) => Ok(statistics_definition::call(function, call.env, oid_argument(call, 0))),
        F::GetPartkeydef
        | F::PartitionConstraint
        | F::PartitionAncestors
        | F::PartitionRoot
        | F::PartitionTree
        | F::PartitionOf => partition::call(function, call),
        F::GetUserbyid => Ok(text_value(role_name(call, 0))),
        F::GetSerialSequence => serial_sequence(call),
        F::ObjDescription => Ok(object_description(call)),
        F::ShobjDescription => Ok(catalog(call).comment(oid_argument(call, 0), 0).map_or(Value::Null, text_value)),
        F::ColDescription => {
            let column = u32::try_from(call.int(1)).ok().filter(|column| *column > 0);
            let comment = column.and_then(|column| catalog(call).comment(oid_argument(call, 0), column));
            Ok(comment.map_or(Value::Null, text_value))
        }
        F::TableIsVisible => Ok(match catalog(call).relation(oid_argument(call, 0)) {
            Some(relation) => Value::Bool(catalog(call).is_visible(&call.env.facts.search_path, &relation)),
            None => catalog(call)
                .composite_of_class(oid_argument(call, 0))
                .map_or(Value::Null, |it| type_is_visible(call, it.id)),
        }),
        F::TypeIsVisible => Ok(type_is_visible(call, oid_argument(call, 0))),
        F::FunctionIsVisible => Ok(match catalog(call).routine(oid_argument(call, 0)) {
            Some(routine) => Value::Bool(catalog(call).is_routine_visible(&call.env.facts.search_path, routine)),
            None => {
                let qualifier = built_in_qualifier(catalog(call), &call.env.facts.search_path, oid_argument(call, 0));
                system::fixed_value("pg_proc", oid_argument(call, 0), "oid").map(|_| qualifier.is_empty()).into()
            }
        }),
        F::CollationIsVisible => {
            Ok(catalog(call).is_collation_visible(&call.env.facts.search_path, oid_argument(call, 0)).into())
        }
        F::ObjectIsVisible => Ok(Value::Bool(true)),
        F::IsOtherTempSchema => {
            let schema = quorate_planner::catalog::SchemaId(u32::try_from(call.int(0)).unwrap_or(0));
            let is_temporary = catalog(call).schema(schema).is_some_and(|schema| schema.node.is_some());
            Ok(Value::Bool(is_temporary && call.env.facts.search_path.temporary != Some(schema)))
        }
        F::MyTempSchema => {
            Ok(Value::Oid(catalog(call).temporary_schema(&call.env.facts.search_path).unwrap_or_default().0))
        }
        F::RelationIsPublishable => Ok(publication::is_publishable(call, oid_argument(call, 0))),
        F::GetPublicationTables => publication::publication_tables(call),
        F::GetReplicaIdentityIndex => Ok(publication::identity_index(call, oid_argument(call, 0))),
        F::RelationSize | F::TableSize | F::IndexesSize | F::TotalRelationSize => {
            monitor::relation_size(call, function)
        }
        F::DatabaseSize => monitor::database_size(call),
        F::TablespaceSize => monitor::tablespace_size(call),
        F::TablespaceLocation => Ok(text_value("")),
        F::ToRegclass => {
            call.env.types.names.iter().try_for_each(|names| names.check_name(call.text(0)))?;
            Ok(lookup_object_by_name(call, ObjectKind::Relation))
        }
        F::ColumnSize => Ok(Value::Int4(column_size(call))),
        F::ToRegnamespace => Ok(lookup_object_by_name(call, ObjectKind::Schema)),
        F::ToRegrole => Ok(lookup_object_by_name(call, ObjectKind::Role)),
        F::ToRegproc => Ok(lookup_object_by_name(call, ObjectKind::Function)),
        F::OidvectorTypes => {
            let Value::Array(oids) = call.arg(0) else { return Ok(Value::Null) };
            let oids = oids.values().iter().filter_map(|oid| u32::try_from(oid.as_i64()?).ok());
            Ok(text_value(oids.map(|oid| type_name(call.env, oid)).collect::<Vec<_>>().join(", ")))
        }
        F::ToRegprocedure => {
            let found = call.types.names.as_ref().and_then(|names| names.oid_of_signature(call.text(0)));
            Ok(found.map_or(Value::Null, Value::Oid))
        }
        F::ToRegtype if Type::by_spelling(call.text(0)).is_some() => {
            Value::parse(call.text(0), &Type::Regtype, call.types)
        }
        F::ToRegtype => Ok(lookup_object_by_name(call, ObjectKind::Type)),
        F::StatGet => Ok(Value::Int8(0)),
        F::StatLive => monitor::live_rows(call),
        F::StatScans => monitor::table_counter_value(call, TableCounter::Scans),
        F::StatInserted => monitor::table_counter_value(call, TableCounter::Inserted),
        F::StatUpdated => monitor::table_counter_value(call, TableCounter::Updated),
        F::StatDeleted => monitor::table_counter_value(call, TableCounter::Deleted),
        F::IndexColumnHasProperty => Ok(index_column_property(call)),
        F::IndexHasProperty => Ok(match call.text(1) {
            _ if index_of(catalog(call), oid_argument(call, 0)).is_none() => Value::Null,
            "index_scan" | "backward_scan" => Value::Bool(true),
            "clusterable" | "bitmap_scan" => Value::Bool(false),
            _ => Value::Null,
        }),
        F::IndexamHasProperty => {
            let able: &[&str] = match call.text(1).to_ascii_lowercase().as_str() {
                "can_order" | "can_unique" => &["btree"],
                "can_multi_col" => &["btree", "gist", "gin", "brin", "bloom"],
                "can_exclude" => &["btree", "hash", "gist", "spgist"],
                "can_include" => &["btree", "gist", "spgist"],
                _ => return Ok(Value::Null),
            };
            let method = IndexMethod::ALL.into_iter().find(|method| method.oid() == oid_argument(call, 0));
            Ok(method.map(|method| able.contains(&method.name())).into())
        }
        F::SequenceLastValue => session::sequence_last_value(call),
        // One bit each for UPDATE, INSERT and DELETE.
        F::IsUpdatable => {
            Ok(Value::Int4(updatable_columns(call).map_or(0, |columns| if columns.contains(&true) { 28 } else { 16 })))
        }
        F::RowSecurityActive => {
            let table = catalog(call).table(TableId(oid_argument(call, 0)));
            Ok(Value::Bool(table.is_some_and(|table| catalog(call).hides_rows(&call.env.facts.actor, table))))
        }
        F::OfType(fact) => Ok(Type::from_oid(oid_argument(call, 0), call.int(1) as i32)
            .map_or(Value::Null, |ty| type_attribute_value(fact, &ty))),
        F::IndexPosition => {
            let index = index_of(catalog(call), oid_argument(call, 0));
            let place =
                index.and_then(|(_, index)| index.columns.iter().position(|key| key.column.0 == oid_argument(call, 1)));
            Ok(place.map(|place| place as i32 + 1).into())
        }
        F::DescribeObject if oid_argument(call, 0) == 0 => Ok(Value::Null),
        F::DescribeObject => {
            let describer = ObjectDescriber { view: catalog(call), env: call.env };
            describer.describe_address(oid_argument(call, 0), oid_argument(call, 1), call.int(2)).map(Value::from)
        }
    }
}

fn catalog<'a>(call: &'a SessionFunctionCall<'_>) -> &'a Arc<CatalogView> {
    &call.env.facts.catalog
}

fn oid_argument(call: &SessionFunctionCall<'_>, index: usize) -> u32 {
    u32::try_from(call.int(index)).unwrap_or_default()
}

/// `adbin` and `conbin` hold the expression as the catalog keeps it.
fn get_expr(call: &SessionFunctionCall<'_>) -> Value {
    let text = call.text(0);
    let pretty = call.optional_arg(2).is_some_and(Value::is_true);
    let table = match catalog(call).relation(oid_argument(call, 1)) {
        Some(Relation::Table(table)) => Some(table),
        _ => None,
    };
    let expression = ExpressionToDeparse { text, table: table.as_deref(), target: None, pretty };
    text_value(expression_text(call.env, expression))
}

fn function_definition_value(call: &SessionFunctionCall<'_>, part: FunctionDefinitionPart) -> Value {
    function_definition(call.env, oid_argument(call, 0), part).map_or(Value::Null, text_value)
}

/// `obj_description(oid, catalog)`
fn object_description(call: &SessionFunctionCall<'_>) -> Value {
    let class = match call.optional_arg(1) {
        Some(_) => match system::by_name(system::PG_CATALOG_ID, call.text(1)) {
            Some(class) => Some(class.oid),
            None => return Value::Null,
        },
        None => None,
    };
    description(call.env, oid_argument(call, 0), class).map_or(Value::Null, text_value)
}

fn type_is_visible(call: &SessionFunctionCall<'_>, oid: u32) -> Value {
    match catalog(call).type_by_oid(oid, -1) {
        Some(ty) => Value::Bool(catalog(call).is_type_visible(&call.env.facts.search_path, &ty)),
        None => system::pseudo_type_name(oid).map(|_| true).into(),
    }
}

fn format_type(call: &SessionFunctionCall<'_>) -> Value {
    let Some(oid) = call.args.first().and_then(Value::as_i64) else { return Value::Null };
    let oid = u32::try_from(oid).unwrap_or_default();
    // Without a modifier, use the SQL standard's name; with one, even -1, the name of exactly this type.
    let typmod = call.optional_arg(1).and_then(Value::as_i64);
    match typmod.and_then(|typmod| Type::from_oid(oid, typmod as i32)) {
        Some(ty) => text_value(catalog(call).type_sql_name(Some(&*call.env.facts.search_path), &ty)),
        None => text_value(type_name(call.env, oid)),
    }
}

/// The table and index of an index's OID.
fn index_of(catalog: &CatalogView, oid: u32) -> Option<(Arc<Table>, Index)> {
    match catalog.relation(oid)? {
        Relation::Index(table, id) => {
            let index = table.index(id)?.clone();
            Some((table, index))
        }
        _ => None,
    }
}

fn get_indexdef(call: &SessionFunctionCall<'_>) -> Value {
    let Some((table, index)) = index_of(catalog(call), oid_argument(call, 0)) else { return Value::Null };
    let pretty = call.optional_arg(2).is_some_and(Value::is_true);
    let Some(place) = call.optional_arg(1).and_then(Value::as_i64).filter(|place| *place != 0) else {
        return text_value(index_definition(call.env, &table, &index, pretty));
    };
    let included = index.include.iter().map(|column| column_name(&table, *column));
    let mut columns = key_texts(call.env, &table, &index, pretty).into_iter().chain(included);
    text_value(usize::try_from(place - 1).ok().and_then(|place| columns.nth(place)).unwrap_or_default())
}

fn role_name(call: &SessionFunctionCall<'_>, argument: usize) -> String {
    let oid = oid_argument(call, argument);
    let role = catalog(call).role(RoleId(oid));
    role.map_or_else(|| format!("unknown (OID={oid})"), |role| role.name.clone())
}

fn serial_sequence(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let relation = catalog(call).listed_relation_named(&call.env.facts.search_path, call.text(0))?;
    let owner = (TableId(relation.oid()), relation.column_named(call.text(1))?);
    Ok(catalog(call).sequence_of(owner).map_or(Value::Null, |sequence| {
        let schema = catalog(call).schema_name(sequence.schema).unwrap_or_default();
        text_value(format!("{}.{}", quote_ident(schema), quote_ident(&sequence.name)))
    }))
}

/// The bytes of a value without compression: those of its type, or of its binary form with a length.
fn column_size(call: &SessionFunctionCall<'_>) -> i32 {
    let (ty, mut bytes) = (call.arg_type(0), Vec::new());
    if ty.type_len() > 0 {
        return ty.type_len().into();
    }
    quorate_types::io::binary::encode_length_prefixed(call.arg(0), ty, &mut bytes);
    bytes.len() as i32
}

fn lookup_object_by_name(call: &SessionFunctionCall<'_>, kind: ObjectKind) -> Value {
    let names = quorate_planner::catalog::names::CatalogNames {
        view: catalog(call).clone(),
        path: call.env.facts.search_path.as_ref().clone(),
        actor: Some(call.env.facts.actor.clone()),
        escapes_bytea: false,
        records: None,
    };
    names.oid_of(kind, call.text(0)).map_or(Value::Null, Value::Oid)
}

fn index_column_property(call: &SessionFunctionCall<'_>) -> Value {
    let Some((_, index)) = index_of(catalog(call), oid_argument(call, 0)) else { return Value::Null };
    let key = usize::try_from(call.int(1) - 1).ok().and_then(|place| index.columns.get(place));
    let Some(key) = key else { return Value::Null };
    Value::Bool(match call.text(2) {
        property if index.method.is_vector() => property == "distance_orderable",
        "asc" => !key.descending,
        "desc" => key.descending,
        "nulls_first" => key.nulls_first(),
        "nulls_last" => !key.nulls_first(),
        "orderable" | "returnable" | "search_nulls" => true,
        _ => false,
    })
}

/// For each column of the relation in the first argument, whether it can be written; `None` if no rows can be changed.
fn updatable_columns(call: &SessionFunctionCall<'_>) -> Option<Vec<bool>> {
    user_views::writable_columns(call.env, catalog(call).table(TableId(oid_argument(call, 0)))?)
}

/// `pg_get_viewdef` of an OID or a name.
fn view_definition(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let id = match call.arg(0).as_str() {
        Some(name) => {
            Value::parse(name, &Type::Regclass, &call.env.types)?.as_i64().and_then(|id| u32::try_from(id).ok())
        }
        None => Some(oid_argument(call, 0)),
    };
    Ok(id.and_then(|id| view_query_text(call, id)).map_or(Value::Null, text_value))
}

/// The query of a view. A width of lines as the second argument implies the pretty style.
fn view_query_text(call: &SessionFunctionCall<'_>, id: u32) -> Option<String> {
    if let Some(table) = system::by_oid(id) {
        return table.is_view.then(|| user_views::placeholder_view_query(&table));
    }
    let table = catalog(call).table(TableId(id))?;
    let pretty = call.optional_arg(1).is_some_and(|value| value.as_bool() != Some(false));
    view_text(catalog(call), &call.env.facts.search_path, &call.env.types, table, pretty)
}

/// The rule that holds the query of a view.
fn rule_definition(call: &SessionFunctionCall<'_>) -> Option<String> {
    let query = view_query_text(call, oid_argument(call, 0))?;
    let name = quorate_planner::catalog::names::object_sql_name(
        catalog(call),
        None,
        ObjectKind::Relation,
        oid_argument(call, 0),
    )?;
    Some(format!("CREATE RULE \"{}\" AS\n    ON SELECT TO {name} DO INSTEAD {query}", user_views::VIEW_RULE_NAME))
}
