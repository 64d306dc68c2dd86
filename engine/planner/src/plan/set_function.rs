//! The functions that return rows.

use super::Function;

/// Functions that return sets of rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TableFunction {
    /// `generate_series(start, stop [, step])` over integers, numerics and timestamps.
    GenerateSeries,
    /// `unnest(array, ...)`: one column per array, the shorter padded with NULL.
    Unnest,
    /// `generate_subscripts(array, dimension [, reverse])`
    GenerateSubscripts,
    /// `regexp_split_to_table(text, pattern)`
    RegexpSplitToTable,
    /// `regexp_matches(text, pattern [, flags])`
    RegexpMatches,
    /// `string_to_table(text, separator)`
    StringToTable,
    /// `json_array_elements`, `jsonb_array_elements`
    JsonArrayElements,
    /// `json_array_elements_text`, `jsonb_array_elements_text`
    JsonArrayElementsText,
    /// `json_each`, `jsonb_each`: key and value.
    JsonEach,
    /// `json_each_text`, `jsonb_each_text`
    JsonEachText,
    /// `json_object_keys`, `jsonb_object_keys`
    JsonObjectKeys,
    /// `json_to_record(json) AS x(a int)`; behind the document, names and NULLs of the types in turn.
    JsonToRecord,
    JsonToRecordset,
    /// `jsonb_path_query(target, path [, variables, silent])`
    JsonPathQuery,
    /// `pg_partition_ancestors(relation)`: the relation itself.
    PartitionAncestors,
    /// `pg_options_to_table(options)`: name and value of each `name=value`.
    OptionsToTable,
    /// `pg_get_keywords()`: word, catcode, barelabel, catdesc, baredesc.
    Keywords,
    /// `aclexplode(acl)`: grantor, grantee, privilege_type, is_grantable.
    AclExplode,
    /// `information_schema._pg_expandarray(array)`: each element with its place, from 1.
    ExpandArray,
    /// A scalar function in FROM: one row of its value.
    Scalar(Function),
}

impl TableFunction {
    /// The name in SQL, for EXPLAIN.
    pub fn name(self) -> &'static str {
        match self {
            TableFunction::GenerateSeries => "generate_series",
            TableFunction::Unnest => "unnest",
            TableFunction::GenerateSubscripts => "generate_subscripts",
            TableFunction::RegexpSplitToTable => "regexp_split_to_table",
            TableFunction::RegexpMatches => "regexp_matches",
            TableFunction::StringToTable => "string_to_table",
            TableFunction::JsonArrayElements => "json_array_elements",
            TableFunction::JsonArrayElementsText => "json_array_elements_text",
            TableFunction::JsonEach => "json_each",
            TableFunction::JsonEachText => "json_each_text",
            TableFunction::JsonObjectKeys => "json_object_keys",
            TableFunction::JsonToRecord => "json_to_record",
            TableFunction::JsonToRecordset => "json_to_recordset",
            TableFunction::JsonPathQuery => "jsonb_path_query",
            TableFunction::PartitionAncestors => "pg_partition_ancestors",
            TableFunction::OptionsToTable => "pg_options_to_table",
            TableFunction::Keywords => "pg_get_keywords",
            TableFunction::AclExplode => "aclexplode",
            TableFunction::ExpandArray => "_pg_expandarray",
            TableFunction::Scalar(_) => "function",
        }
    }
}
