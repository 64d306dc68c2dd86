//! Functions that describe objects of the catalog.

use super::catalog;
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
    OfType(TypeFact),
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
pub enum TypeFact {
    Length,
    Octets,
    Precision,
    Radix,
    Scale,
    SecondDigits,
}

/// The partition of a table that has the rows with a key: `tableoid`.
pub static PARTITION_OF: Builtin = catalog("partition_of(oid, any...) -> oid", Stable, F::PartitionOf).takes_nulls();

pub(crate) static BUILTINS: &[Builtin] = &[
    catalog("format_type(oid, int4) -> text", Stable, F::FormatType).takes_nulls(),
    catalog("pg_get_expr(text, oid, bool?) -> text", Stable, F::GetExpr),
    catalog("pg_get_indexdef(oid) -> text; pg_get_indexdef(oid, int4, bool) -> text", Stable, F::GetIndexdef),
    catalog("pg_get_constraintdef(oid, bool?) -> text", Stable, F::GetConstraintdef),
    catalog("pg_get_viewdef(oid, bool?) -> text", Stable, F::GetViewdef),
    catalog("pg_get_viewdef(oid, int4) -> text", Stable, F::GetViewdef),
    catalog("pg_get_viewdef(text, bool?) -> text", Stable, F::GetViewdef),
    catalog("pg_get_triggerdef(oid, bool?) -> text", Stable, F::GetTriggerdef),
    catalog("pg_get_ruledef(oid, bool?) -> text", Stable, F::GetRuledef),
    catalog("pg_get_functiondef(oid) -> text", Stable, F::GetFunctiondef),
    catalog("pg_get_function_arguments(oid) -> text", Stable, F::GetFunctionArguments),
    catalog("pg_get_function_identity_arguments(oid) -> text", Stable, F::GetFunctionIdentityArguments),
    catalog("pg_get_function_result(oid) -> text", Stable, F::GetFunctionResult),
    catalog("pg_get_function_sqlbody(oid) -> text", Stable, F::GetFunctionSqlbody),
    catalog("pg_get_function_arg_default(oid, int4) -> text", Stable, F::GetFunctionArgDefault),
    catalog("pg_trigger_depth() -> int4", Stable, F::TriggerDepth),
    catalog("pg_get_partkeydef(oid) -> text", Stable, F::GetPartkeydef),
    catalog("pg_get_statisticsobjdef_columns(oid) -> text", Stable, F::GetStatisticsobjdefColumns),
    catalog("pg_get_statisticsobjdef(oid) -> text", Stable, F::GetStatisticsobjdef),
    catalog("pg_get_statisticsobjdef_expressions(oid) -> text[]", Stable, F::GetStatisticsobjdefExpressions),
    catalog("pg_statistics_obj_is_visible(oid) -> bool", Stable, F::StatisticsIsVisible),
    catalog("pg_get_userbyid(oid) -> name", Stable, F::GetUserbyid),
    catalog("pg_get_serial_sequence(text, text) -> text", Stable, F::GetSerialSequence),
    catalog("obj_description(oid, name?) -> text", Stable, F::ObjDescription),
    catalog("col_description(oid, int4) -> text", Stable, F::ColDescription),
    catalog("shobj_description(oid, name) -> text", Stable, F::ShobjDescription),
    catalog("pg_table_is_visible(oid) -> bool", Stable, F::TableIsVisible),
    catalog("pg_type_is_visible(oid) -> bool", Stable, F::TypeIsVisible),
    catalog("pg_collation_is_visible(oid) -> bool", Stable, F::CollationIsVisible),
    catalog("pg_function_is_visible(oid) -> bool", Stable, F::FunctionIsVisible),
    catalog(
        "pg_operator_is_visible(oid) -> bool; pg_opclass_is_visible(oid) -> bool; \
         pg_opfamily_is_visible(oid) -> bool; \
         pg_conversion_is_visible(oid) -> bool; \
         pg_ts_config_is_visible(oid) -> bool; pg_ts_dict_is_visible(oid) -> bool; \
         pg_ts_parser_is_visible(oid) -> bool; pg_ts_template_is_visible(oid) -> bool",
        Stable,
        F::ObjectIsVisible,
    ),
    catalog("pg_is_other_temp_schema(oid) -> bool", Stable, F::IsOtherTempSchema),
    catalog("pg_my_temp_schema() -> oid", Stable, F::MyTempSchema),
    catalog("pg_relation_is_publishable(regclass) -> bool", Stable, F::RelationIsPublishable),
    catalog(
        "pg_get_publication_tables(text) -> setof (relid oid, attrs int2vector, qual text)",
        Stable,
        F::GetPublicationTables,
    ),
    catalog("pg_get_replica_identity_index(regclass) -> regclass", Stable, F::GetReplicaIdentityIndex),
    catalog("pg_relation_size(regclass, text?) -> int8", Volatile, F::RelationSize),
    catalog("pg_table_size(regclass) -> int8", Volatile, F::TableSize),
    catalog("pg_indexes_size(regclass) -> int8", Volatile, F::IndexesSize),
    catalog("pg_total_relation_size(regclass) -> int8", Volatile, F::TotalRelationSize),
    catalog("pg_database_size(name) -> int8; pg_database_size(oid) -> int8", Volatile, F::DatabaseSize),
    catalog("pg_tablespace_size(name) -> int8; pg_tablespace_size(oid) -> int8", Volatile, F::TablespaceSize),
    catalog("pg_tablespace_location(oid) -> text", Stable, F::TablespaceLocation),
    catalog("pg_column_size(any) -> int4", Stable, F::ColumnSize),
    catalog("to_regclass(text) -> regclass", Stable, F::ToRegclass),
    catalog("to_regtype(text) -> regtype", Stable, F::ToRegtype),
    catalog("to_regnamespace(text) -> regnamespace", Stable, F::ToRegnamespace),
    catalog("to_regproc(text) -> regproc", Stable, F::ToRegproc),
    catalog("oidvectortypes(oidvector) -> text", Stable, F::OidvectorTypes),
    catalog("to_regprocedure(text) -> regprocedure", Stable, F::ToRegprocedure),
    catalog("to_regrole(text) -> regrole", Stable, F::ToRegrole),
    catalog("pg_stat_get_numscans(oid) -> int8", Volatile, F::StatScans),
    catalog("pg_stat_get_tuples_inserted(oid) -> int8", Volatile, F::StatInserted),
    catalog("pg_stat_get_tuples_updated(oid) -> int8", Volatile, F::StatUpdated),
    catalog("pg_stat_get_tuples_deleted(oid) -> int8", Volatile, F::StatDeleted),
    catalog("pg_stat_get_live_tuples(oid) -> int8", Volatile, F::StatLive),
    catalog(
        "pg_stat_get_dead_tuples(oid) -> int8; \
         pg_stat_get_blocks_fetched(oid) -> int8; pg_stat_get_blocks_hit(oid) -> int8",
        Stable,
        F::StatGet,
    ),
    catalog("pg_index_column_has_property(regclass, int4, text) -> bool", Stable, F::IndexColumnHasProperty),
    catalog("pg_index_has_property(regclass, text) -> bool", Stable, F::IndexHasProperty),
    catalog("pg_indexam_has_property(oid, text) -> bool", Stable, F::IndexamHasProperty),
    catalog("pg_sequence_last_value(regclass) -> int8", Volatile, F::SequenceLastValue),
    catalog("pg_relation_is_updatable(regclass, bool) -> int4", Stable, F::IsUpdatable),
    catalog("pg_column_is_updatable(regclass, int2, bool) -> bool", Stable, F::ColumnIsUpdatable),
    catalog("row_security_active(regclass) -> bool", Stable, F::RowSecurityActive),
    catalog("_pg_char_max_length(oid, int4) -> int4", Immutable, F::OfType(TypeFact::Length)),
    catalog("_pg_char_octet_length(oid, int4) -> int4", Immutable, F::OfType(TypeFact::Octets)),
    catalog("_pg_numeric_precision(oid, int4) -> int4", Immutable, F::OfType(TypeFact::Precision)),
    catalog("_pg_numeric_precision_radix(oid, int4) -> int4", Immutable, F::OfType(TypeFact::Radix)),
    catalog("_pg_numeric_scale(oid, int4) -> int4", Immutable, F::OfType(TypeFact::Scale)),
    catalog("_pg_datetime_precision(oid, int4) -> int4", Immutable, F::OfType(TypeFact::SecondDigits)),
    builtin("_pg_truetypid(any, any) -> oid", Immutable, |c| below_domain(c, "atttypid", "typbasetype")),
    builtin("_pg_truetypmod(any, any) -> int4", Immutable, |c| below_domain(c, "atttypmod", "typtypmod")),
    catalog("_pg_index_position(oid, int2) -> int4", Stable, F::IndexPosition),
    catalog("pg_describe_object(oid, oid, int4) -> text", Stable, F::DescribeObject),
    catalog("pg_get_partition_constraintdef(oid) -> text", Stable, F::PartitionConstraint),
    catalog("pg_partition_ancestors(regclass) -> setof (relid regclass)", Volatile, F::PartitionAncestors),
    catalog("pg_partition_root(regclass) -> regclass", Stable, F::PartitionRoot),
    catalog(
        "pg_partition_tree(regclass) -> setof (relid regclass, parentrelid regclass, isleaf bool, level int4)",
        Volatile,
        F::PartitionTree,
    ),
];

/// Given a row of `pg_attribute` and one of `pg_type`: a field of the first, or of the second if that is a domain.
fn below_domain(call: &Call<'_>, of_column: &str, of_domain: &str) -> Result<Value> {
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
