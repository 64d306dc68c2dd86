//! Functions that describe objects of the catalog.

use super::catalog_builtin;
use crate::Volatility::{Immutable, Stable, Volatile};
use crate::{Builtin, Call, builtin};
use CatalogFn as F;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};

/// The executor has one `match` arm for each of these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CatalogFn {
    FormatType,
    GetExpr,
    GetIndexdef,
    GetConstraintdef,
    GetViewdef,
    GetTriggerdef,
    GetRuledef,
    GetFunctiondef,
    GetFunctionArguments,
    GetFunctionIdentityArguments,
    GetFunctionResult,
    GetFunctionSqlbody,
    GetFunctionArgDefault,
    TriggerDepth,
    GetPartkeydef,
    GetStatisticsobjdef,
    GetStatisticsobjdefColumns,
    GetStatisticsobjdefExpressions,
    StatisticsIsVisible,
    GetUserbyid,
    GetSerialSequence,
    ObjDescription,
    ColDescription,
    ShobjDescription,
    TableIsVisible,
    TypeIsVisible,
    FunctionIsVisible,
    ObjectIsVisible,
    CollationIsVisible,
    IsOtherTempSchema,
    MyTempSchema,
    RelationIsPublishable,
    GetPublicationTables,
    GetReplicaIdentityIndex,
    RelationSize,
    TableSize,
    IndexesSize,
    TotalRelationSize,
    DatabaseSize,
    TablespaceSize,
    TablespaceLocation,
    ColumnSize,
    ToRegclass,
    ToRegtype,
    ToRegnamespace,
    ToRegproc,
    ToRegprocedure,
    OidvectorTypes,
    ToRegrole,
    StatGet,
    StatLive,
    StatScans,
    StatInserted,
    StatUpdated,
    StatDeleted,
    IndexColumnHasProperty,
    IndexHasProperty,
    IndexamHasProperty,
    SequenceLastValue,
    IsUpdatable,
    ColumnIsUpdatable,
    OfType(TypeAttribute),
    DescribeObject,
    IndexPosition,
    RowSecurityActive,
    PartitionConstraint,
    PartitionAncestors,
    PartitionRoot,
    PartitionTree,
    PartitionOf,
}

/// A column of `information_schema.columns` that follows from a type and its modifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TypeAttribute {
    Length,
    Octets,
    Precision,
    Radix,
    Scale,
    SecondDigits,
}

/// The partition of a table that has the rows with a key: `tableoid`.
pub static PARTITION_OF_BUILTIN: Builtin =
    catalog_builtin("partition_of(oid, any...) -> oid", Stable, F::PartitionOf).takes_nulls();

pub(crate) static BUILTINS: &[Builtin] = &[
    catalog_builtin("format_type(oid, int4) -> text", Stable, F::FormatType).takes_nulls(),
    catalog_builtin("pg_get_expr(text, oid, bool?) -> text", Stable, F::GetExpr),
    catalog_builtin("pg_get_indexdef(oid) -> text; pg_get_indexdef(oid, int4, bool) -> text", Stable, F::GetIndexdef),
    catalog_builtin("pg_get_constraintdef(oid, bool?) -> text", Stable, F::GetConstraintdef),
    catalog_builtin("pg_get_viewdef(oid, bool?) -> text", Stable, F::GetViewdef),
    catalog_builtin("pg_get_viewdef(oid, int4) -> text", Stable, F::GetViewdef),
    catalog_builtin("pg_get_viewdef(text, bool?) -> text", Stable, F::GetViewdef),
    catalog_builtin("pg_get_triggerdef(oid, bool?) -> text", Stable, F::GetTriggerdef),
    catalog_builtin("pg_get_ruledef(oid, bool?) -> text", Stable, F::GetRuledef),
    catalog_builtin("pg_get_functiondef(oid) -> text", Stable, F::GetFunctiondef),
    catalog_builtin("pg_get_function_arguments(oid) -> text", Stable, F::GetFunctionArguments),
    catalog_builtin("pg_get_function_identity_arguments(oid) -> text", Stable, F::GetFunctionIdentityArguments),
    catalog_builtin("pg_get_function_result(oid) -> text", Stable, F::GetFunctionResult),
    catalog_builtin("pg_get_function_sqlbody(oid) -> text", Stable, F::GetFunctionSqlbody),
    catalog_builtin("pg_get_function_arg_default(oid, int4) -> text", Stable, F::GetFunctionArgDefault),
    catalog_builtin("pg_trigger_depth() -> int4", Stable, F::TriggerDepth),
    catalog_builtin("pg_get_partkeydef(oid) -> text", Stable, F::GetPartkeydef),
    catalog_builtin("pg_get_statisticsobjdef_columns(oid) -> text", Stable, F::GetStatisticsobjdefColumns),
    catalog_builtin("pg_get_statisticsobjdef(oid) -> text", Stable, F::GetStatisticsobjdef),
    catalog_builtin("pg_get_statisticsobjdef_expressions(oid) -> text[]", Stable, F::GetStatisticsobjdefExpressions),
    catalog_builtin("pg_statistics_obj_is_visible(oid) -> bool", Stable, F::StatisticsIsVisible),
    catalog_builtin("pg_get_userbyid(oid) -> name", Stable, F::GetUserbyid),
    catalog_builtin("pg_get_serial_sequence(text, text) -> text", Stable, F::GetSerialSequence),
    catalog_builtin("obj_description(oid, name?) -> text", Stable, F::ObjDescription),
    catalog_builtin("col_description(oid, int4) -> text", Stable, F::ColDescription),
    catalog_builtin("shobj_description(oid, name) -> text", Stable, F::ShobjDescription),
    catalog_builtin("pg_table_is_visible(oid) -> bool", Stable, F::TableIsVisible),
    catalog_builtin("pg_type_is_visible(oid) -> bool", Stable, F::TypeIsVisible),
    catalog_builtin("pg_collation_is_visible(oid) -> bool", Stable, F::CollationIsVisible),
    catalog_builtin("pg_function_is_visible(oid) -> bool", Stable, F::FunctionIsVisible),
    catalog_builtin(
        "pg_operator_is_visible(oid) -> bool; pg_opclass_is_visible(oid) -> bool; \
         pg_opfamily_is_visible(oid) -> bool; \
         pg_conversion_is_visible(oid) -> bool; \
         pg_ts_config_is_visible(oid) -> bool; pg_ts_dict_is_visible(oid) -> bool; \
         pg_ts_parser_is_visible(oid) -> bool; pg_ts_template_is_visible(oid) -> bool",
        Stable,
        F::ObjectIsVisible,
    ),
    catalog_builtin("pg_is_other_temp_schema(oid) -> bool", Stable, F::IsOtherTempSchema),
    catalog_builtin("pg_my_temp_schema() -> oid", Stable, F::MyTempSchema),
    catalog_builtin("pg_relation_is_publishable(regclass) -> bool", Stable, F::RelationIsPublishable),
    catalog_builtin(
        "pg_get_publication_tables(text) -> setof (relid oid, attrs int2vector, qual text)",
        Stable,
        F::GetPublicationTables,
    ),
    catalog_builtin("pg_get_replica_identity_index(regclass) -> regclass", Stable, F::GetReplicaIdentityIndex),
    catalog_builtin("pg_relation_size(regclass, text?) -> int8", Volatile, F::RelationSize),
    catalog_builtin("pg_table_size(regclass) -> int8", Volatile, F::TableSize),
    catalog_builtin("pg_indexes_size(regclass) -> int8", Volatile, F::IndexesSize),
    catalog_builtin("pg_total_relation_size(regclass) -> int8", Volatile, F::TotalRelationSize),
    catalog_builtin("pg_database_size(name) -> int8; pg_database_size(oid) -> int8", Volatile, F::DatabaseSize),
    catalog_builtin("pg_tablespace_size(name) -> int8; pg_tablespace_size(oid) -> int8", Volatile, F::TablespaceSize),
    catalog_builtin("pg_tablespace_location(oid) -> text", Stable, F::TablespaceLocation),
    catalog_builtin("pg_column_size(any) -> int4", Stable, F::ColumnSize),
    catalog_builtin("to_regclass(text) -> regclass", Stable, F::ToRegclass),
    catalog_builtin("to_regtype(text) -> regtype", Stable, F::ToRegtype),
    catalog_builtin("to_regnamespace(text) -> regnamespace", Stable, F::ToRegnamespace),
    catalog_builtin("to_regproc(text) -> regproc", Stable, F::ToRegproc),
    catalog_builtin("oidvectortypes(oidvector) -> text", Stable, F::OidvectorTypes),
    catalog_builtin("to_regprocedure(text) -> regprocedure", Stable, F::ToRegprocedure),
    catalog_builtin("to_regrole(text) -> regrole", Stable, F::ToRegrole),
    catalog_builtin("pg_stat_get_numscans(oid) -> int8", Volatile, F::StatScans),
    catalog_builtin("pg_stat_get_tuples_inserted(oid) -> int8", Volatile, F::StatInserted),
    catalog_builtin("pg_stat_get_tuples_updated(oid) -> int8", Volatile, F::StatUpdated),
    catalog_builtin("pg_stat_get_tuples_deleted(oid) -> int8", Volatile, F::StatDeleted),
    catalog_builtin("pg_stat_get_live_tuples(oid) -> int8", Volatile, F::StatLive),
    catalog_builtin(
        "pg_stat_get_dead_tuples(oid) -> int8; \
         pg_stat_get_blocks_fetched(oid) -> int8; pg_stat_get_blocks_hit(oid) -> int8",
        Stable,
        F::StatGet,
    ),
    catalog_builtin("pg_index_column_has_property(regclass, int4, text) -> bool", Stable, F::IndexColumnHasProperty),
    catalog_builtin("pg_index_has_property(regclass, text) -> bool", Stable, F::IndexHasProperty),
    catalog_builtin("pg_indexam_has_property(oid, text) -> bool", Stable, F::IndexamHasProperty),
    catalog_builtin("pg_sequence_last_value(regclass) -> int8", Volatile, F::SequenceLastValue),
    catalog_builtin("pg_relation_is_updatable(regclass, bool) -> int4", Stable, F::IsUpdatable),
    catalog_builtin("pg_column_is_updatable(regclass, int2, bool) -> bool", Stable, F::ColumnIsUpdatable),
    catalog_builtin("row_security_active(regclass) -> bool", Stable, F::RowSecurityActive),
    catalog_builtin("_pg_char_max_length(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::Length)),
    catalog_builtin("_pg_char_octet_length(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::Octets)),
    catalog_builtin("_pg_numeric_precision(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::Precision)),
    catalog_builtin("_pg_numeric_precision_radix(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::Radix)),
    catalog_builtin("_pg_numeric_scale(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::Scale)),
    catalog_builtin("_pg_datetime_precision(oid, int4) -> int4", Immutable, F::OfType(TypeAttribute::SecondDigits)),
    builtin("_pg_truetypid(any, any) -> oid", Immutable, |c| column_or_domain_field(c, "atttypid", "typbasetype")),
    builtin("_pg_truetypmod(any, any) -> int4", Immutable, |c| column_or_domain_field(c, "atttypmod", "typtypmod")),
    catalog_builtin("_pg_index_position(oid, int2) -> int4", Stable, F::IndexPosition),
    catalog_builtin("pg_describe_object(oid, oid, int4) -> text", Stable, F::DescribeObject),
    catalog_builtin("pg_get_partition_constraintdef(oid) -> text", Stable, F::PartitionConstraint),
    catalog_builtin("pg_partition_ancestors(regclass) -> setof (relid regclass)", Volatile, F::PartitionAncestors),
    catalog_builtin("pg_partition_root(regclass) -> regclass", Stable, F::PartitionRoot),
    catalog_builtin(
        "pg_partition_tree(regclass) -> setof (relid regclass, parentrelid regclass, isleaf bool, level int4)",
        Volatile,
        F::PartitionTree,
    ),
];

/// Given a row of `pg_attribute` and one of `pg_type`: a field of the first, or of the second if that is a domain.
fn column_or_domain_field(call: &Call<'_>, of_column: &str, of_domain: &str) -> Result<Value> {
    let field = |index: usize, (table, name): (&str, &str)| match (call.arg_type(index), call.arg(index)) {
        (Type::Row(row), Value::Record(values)) if row.table.as_deref() == Some(table) => {
            row.fields.iter().zip(values.iter()).find(|((own, _), _)| own == name).map(|(_, value)| value.clone())
        }
        _ => None,
    };
    let found = field(1, ("pg_type", "typtype")).and_then(|kind| {
        let is_domain = kind == Value::parse("d", &Type::InternalChar, call.types).ok()?;
        if is_domain { field(1, ("pg_type", of_domain)) } else { field(0, ("pg_attribute", of_column)) }
    });
    found.ok_or_else(|| {
        Error::new(SqlState::UNDEFINED_FUNCTION, "the arguments must be rows of pg_attribute and pg_type")
    })
}
