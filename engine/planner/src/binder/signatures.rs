//! Names of aggregates and of functions that return rows.

use crate::plan::{AggregateFunction as A, TableFunction as T};

pub(super) const AGGREGATES: &[(&str, A)] = &[
    ("count", A::Count),
    ("sum", A::Sum),
    ("avg", A::Avg),
    ("min", A::Min),
    ("max", A::Max),
    ("bool_and", A::BoolAnd),
    ("every", A::BoolAnd),
    ("bool_or", A::BoolOr),
    ("string_agg", A::StringAgg),
    ("array_agg", A::ArrayAgg),
    ("json_agg", A::JsonAgg),
    ("jsonb_agg", A::JsonbAgg),
    ("json_object_agg", A::JsonObjectAgg),
    ("jsonb_object_agg", A::JsonbObjectAgg),
    ("stddev", A::StddevSamp),
    ("stddev_samp", A::StddevSamp),
    ("stddev_pop", A::StddevPop),
    ("variance", A::VarSamp),
    ("var_samp", A::VarSamp),
    ("var_pop", A::VarPop),
    ("bit_and", A::BitAnd),
    ("bit_or", A::BitOr),
    ("grouping", A::Grouping),
];

pub(super) const TABLE_FUNCTIONS: &[(&str, T)] = &[
    ("generate_series", T::GenerateSeries),
    ("unnest", T::Unnest),
    ("generate_subscripts", T::GenerateSubscripts),
    ("regexp_split_to_table", T::RegexpSplitToTable),
    ("regexp_matches", T::RegexpMatches),
    ("string_to_table", T::StringToTable),
    ("json_array_elements", T::JsonArrayElements),
    ("jsonb_array_elements", T::JsonArrayElements),
    ("json_array_elements_text", T::JsonArrayElementsText),
    ("jsonb_array_elements_text", T::JsonArrayElementsText),
    ("json_each", T::JsonEach),
    ("jsonb_each", T::JsonEach),
    ("json_each_text", T::JsonEachText),
    ("jsonb_each_text", T::JsonEachText),
    ("json_object_keys", T::JsonObjectKeys),
    ("jsonb_object_keys", T::JsonObjectKeys),
    ("json_to_record", T::JsonToRecord),
    ("jsonb_to_record", T::JsonToRecord),
    ("json_to_recordset", T::JsonToRecordset),
    ("jsonb_to_recordset", T::JsonToRecordset),
    ("jsonb_path_query", T::JsonPathQuery),
    ("pg_partition_ancestors", T::PartitionAncestors),
    ("pg_options_to_table", T::OptionsToTable),
    ("pg_get_keywords", T::Keywords),
    ("aclexplode", T::AclExplode),
    ("_pg_expandarray", T::ExpandArray),
];

#[cfg(test)]
mod tests;
