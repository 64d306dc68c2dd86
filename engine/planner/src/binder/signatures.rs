//! Names of functions that return rows.

use crate::plan::TableFunction as T;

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
