//! Expressions as templates, by the type of their result.
//!
//! ```text
//!   {int4}        an expression of this type             {T} {A} {M} {N}   of one type of the class, the same in all places
//!   {query T}     a query of one column                  {query}           a query of any columns
//!   {one T}       a query of one column and at most one row
//!   {column T}    a column, or a constant                {=}               what stood in the last place, once more
//! ```
//! Absent are functions that read clocks or random numbers, sums of floats (their last digits depend on the order of
//! the rows), and aggregates that depend on the order of rows without ORDER BY. An expression that can fail needs a
//! guard, or a line among the open errors of [`excuses`](super::excuses).

/// Type of the result, or its class; template.
pub type Rule = (&'static str, &'static str);

/// Expressions over rows.
#[rustfmt::skip]
pub const VALUES: &[Rule] = &[
    // Conditions.
    ("bool", "{T} = {T}"), ("bool", "{T} = {T}"), ("bool", "{T} <> {T}"), ("bool", "{T} < {T}"), ("bool", "{T} >= {T}"),
    ("bool", "{int4} = {int4}"), ("bool", "{int4} > {int4}"), ("bool", "{text} <= {text}"),
    ("bool", "{bool} AND {bool}"), ("bool", "{bool} AND {bool}"), ("bool", "{bool} OR {bool}"), ("bool", "{bool} OR {bool}"),
    ("bool", "NOT {bool}"), ("bool", "{A} IS NULL"), ("bool", "{A} IS NOT NULL"), ("bool", "{bool} IS TRUE"),
    ("bool", "{bool} IS NOT FALSE"), ("bool", "{bool} IS UNKNOWN"),
    ("bool", "{T} IS DISTINCT FROM {T}"), ("bool", "{T} IS NOT DISTINCT FROM {T}"),
    ("bool", "{T} BETWEEN {T} AND {T}"), ("bool", "{T} NOT BETWEEN {T} AND {T}"),
    ("bool", "{T} BETWEEN SYMMETRIC {T} AND {T}"), ("bool", "{T} NOT BETWEEN SYMMETRIC {T} AND {T}"),
    ("bool", "({timestamp}, {timestamp}) OVERLAPS ({timestamp}, {timestamp})"), ("bool", "({date}, {date}) OVERLAPS ({date}, {interval})"),
    ("bool", "{T} IN ({T}, {T})"), ("bool", "{T} IN ({T}, {T}, {T})"), ("bool", "{T} NOT IN ({T}, {T})"),
    ("bool", "({int4}, {text}) = ({int4}, {text})"), ("bool", "({int4}, {text}) < ({int4}, {text})"),
    ("bool", "({int4}, {numeric}) IS DISTINCT FROM ({int4}, {numeric})"),
    // Subqueries.
    ("bool", "EXISTS ({query})"), ("bool", "EXISTS ({query})"), ("bool", "NOT EXISTS ({query})"),
    ("bool", "{T} IN ({query T})"), ("bool", "{T} IN ({query T})"), ("bool", "{T} NOT IN ({query T})"),
    ("bool", "{T} = ANY ({query T})"), ("bool", "{T} < ANY ({query T})"), ("bool", "{T} >= ALL ({query T})"),
    ("bool", "{T} <> ALL ({query T})"), ("T", "({one T})"), ("T", "({one T})"), ("int4[]", "ARRAY({one int4})"),
    // Comparisons of different types.
    ("bool", "{int4} = {int8}"), ("bool", "{int2} < {int4}"), ("bool", "{int8} >= {numeric}"), ("bool", "{int4} = {float8}"),
    ("bool", "{float4} = {float8}"), ("bool", "{numeric} <= {float8}"), ("bool", "{date} <= {timestamp}"),
    ("bool", "{timestamp} = {timestamptz}"), ("bool", "{date} = {timestamptz}"), ("bool", "{varchar} = {text}"),
    ("bool", "{bpchar} = {text}"), ("bool", "{varchar} = {bpchar}"), ("bool", "{numeric} = {int4}"),
    // Expressions of any type.
    ("A", "CASE WHEN {bool} THEN {A} ELSE {A} END"), ("A", "CASE WHEN {bool} THEN {A} WHEN {bool} THEN {A} END"),
    ("T", "CASE {int4} WHEN {int4} THEN {T} ELSE {T} END"), ("A", "coalesce({A}, {A})"), ("T", "nullif({T}, {T})"),
    ("T", "greatest({T}, {T})"), ("T", "least({T}, {T}, {T})"), ("text", "(ARRAY[{text}, {text}])[{int4}]"),
    // Numbers.
    ("int4", "{int4} + {int4}"), ("int4", "{int4} - {int4}"), ("int4", "{int4} * {int4}"), ("int4", "{int4} / nullif({int4}, 0)"),
    ("int4", "{int4} % nullif({int4}, 0)"), ("int4", "- {int4}"), ("int4", "abs({int4})"), ("int4", "{int4} & {int4}"),
    ("int4", "{int4} | {int4}"), ("int4", "{int2}::int4"), ("int4", "{bool}::int4"), ("int4", "{int4} + {int2}"),
    ("int4", "length({text})"), ("int4", "length({bpchar})"), ("int4", "octet_length({bytea})"), ("int4", "strpos({text}, {text})"),
    ("int4", "ascii({text})"), ("int4", "num_nulls({A}, {A})"), ("int4", "cardinality({int4[]})"), ("int4", "array_length({text[]}, 1)"),
    ("int4", "{date} - {date}"), ("int4", "sign({int4})::int4"),
    ("int2", "{int2} + {int2}"), ("int2", "({int4} % 100)::int2"), ("int2", "{int2} / nullif({int2}, 0::int2)"),
    ("int8", "{int8} + {int4}"), ("int8", "{int8} - {int8}"), ("int8", "{int4}::int8"), ("int8", "{int4} * {int8}"),
    ("int8", "mod({int8}, nullif({int8}, 0))"), ("int8", "{int8} / nullif({int4}, 0)"),
    ("numeric", "{numeric} + {numeric}"), ("numeric", "{numeric} - {int4}"), ("numeric", "{numeric} * {numeric}"),
    ("numeric", "{numeric} / nullif({numeric}, 0)"), ("numeric", "{numeric} % nullif({numeric}, 0)"), ("numeric", "round({numeric}, 1)"),
    ("numeric", "round({numeric})"), ("numeric", "trunc({numeric}, 1)"), ("numeric", "floor({numeric})"), ("numeric", "ceil({numeric})"),
    ("numeric", "abs({numeric})"), ("numeric", "{int4}::numeric"), ("numeric", "{int8}::numeric(12,1)"), ("numeric", "sign({numeric})"),
    ("numeric", "extract(day FROM {date})"), ("numeric", "extract(year FROM {timestamp})"), ("numeric", "extract(epoch FROM {interval})"),
    ("numeric", "extract(dow FROM {timestamp})"), ("numeric", "extract(second FROM {time})"),
    ("float8", "{float8} + {float8}"), ("float8", "{float8} * {float8}"), ("float8", "{float8} - {int4}"), ("float8", "{int4}::float8"),
    ("float8", "{float8} / nullif({float8}, 0)"), ("float8", "round({float8})"), ("float8", "floor({float8})"), ("float8", "{numeric}::float8"),
    ("float8", "abs({float8})"), ("float8", "{float4}::float8"), ("float8", "{float4} + {float8}"),
    ("float4", "{float4} + {float4}"), ("float4", "{float4} * {float4}"), ("float4", "{int4}::float4"), ("float4", "- {float4}"),
    // Expressions that fail without their guard.
    ("int4", "CASE WHEN {column int4} <> 0 THEN 100 / {=} END"),
    ("int4", "CASE WHEN {column int4} = 0 THEN 0 ELSE 7 % {=} END"),
    ("bool", "CASE WHEN {column int4} <> 0 THEN 6 / {=} > {int4} ELSE {bool} END"),
    ("bool", "CASE WHEN {column int4} <> 0 THEN 6 / {=} IN ({query int4}) END"),
    ("int4", "CASE WHEN {column int4} <> 0 THEN (SELECT count(*)::int4 FROM t0 WHERE t0.id < 6 / {=}) END"),
    ("int4", "coalesce(CASE WHEN {column int4} = 0 THEN 0 END, 100 / {=})"),
    ("int4", "CASE WHEN {column text} ~ '^[0-9]$' THEN {=}::int4 END"),
    ("int4", "CASE WHEN array_ndims({column int4[]}) IS DISTINCT FROM 2 THEN array_position({=}, {int4}) END"),
    ("int4[]", "CASE WHEN array_ndims({column int4[]}) IS DISTINCT FROM 2 THEN array_remove({=}, {int4}) END"),
    // Texts.
    ("bool", "{text} LIKE {text}"), ("bool", "{text} LIKE 'a%'"), ("bool", "{text} NOT LIKE '%b'"), ("bool", "{text} ILIKE 'A_'"),
    ("bool", "{text} ~ '^a'"), ("bool", "starts_with({text}, {text})"), ("bool", "{varchar} LIKE '%a%'"),
    ("text", "{text} || {text}"), ("text", "{text} || {int4}"), ("text", "{text} || {varchar}"), ("text", "{bpchar} || {text}"),
    ("text", "lower({text})"), ("text", "upper({text})"), ("text", "{A}::text"), ("text", "{T}::text"), ("text", "concat({A}, {A})"),
    ("text", "concat_ws('-', {text}, {int4}, {bool})"), ("text", "substr({text}, {int4})"), ("text", "substring({text} FROM 2 FOR 1)"),
    ("text", "left({text}, {int4})"), ("text", "right({text}, {int4})"), ("text", "replace({text}, {text}, {text})"), ("text", "trim({text})"),
    ("text", "rtrim({bpchar})"), ("text", "reverse({text})"), ("text", "lpad({text}, 3, 'x')"), ("text", "repeat({text}, 2)"),
    ("text", "split_part({text}, 'a', 1)"), ("text", "translate({text}, 'ab', 'x')"), ("text", "initcap({text})"), ("text", "md5({text})"),
    ("text", "quote_literal({text})"), ("text", "to_char({date}, 'YYYY-MM-DD')"), ("text", "to_char({int4}, '999')"),
    ("text", "array_to_string({text[]}, ',', '?')"), ("text", "{jsonb} ->> 'a'"), ("text", "{json} ->> 0"), ("text", "jsonb_typeof({jsonb})"),
    ("text", "format('%s-%s', {text}, {int4})"), ("text", "encode({bytea}, 'hex')"), ("text", "pg_typeof({A})::text"),
    ("varchar", "{text}::varchar(3)"), ("varchar", "{bpchar}::varchar"), ("bpchar", "{text}::char(3)"), ("bpchar", "{varchar}::bpchar"),
    ("bytea", "{bytea} || {bytea}"), ("bytea", "substr({bytea}, 1, 1)"), ("bytea", "decode(md5({text}), 'hex')"),
    // Times.
    ("date", "{date} + {int4}"), ("date", "{date} - {int4}"), ("date", "{timestamp}::date"), ("date", "{timestamptz}::date"),
    ("timestamp", "{timestamp} + {interval}"), ("timestamp", "{date} + {time}"), ("timestamp", "{date}::timestamp"),
    ("timestamp", "date_trunc('month', {timestamp})"), ("timestamp", "{timestamptz} AT TIME ZONE 'UTC'"), ("timestamp", "{date} - {interval}"),
    ("timestamptz", "{timestamptz} + {interval}"), ("timestamptz", "{timestamp}::timestamptz"), ("timestamptz", "date_trunc('day', {timestamptz})"),
    ("interval", "{interval} + {interval}"), ("interval", "{interval} * {int4}"), ("interval", "- {interval}"), ("interval", "{time} - {time}"),
    ("interval", "justify_hours({interval})"), ("interval", "{time}::interval"), ("interval", "age({timestamp}, {timestamp})"),
    ("time", "{time} + {interval}"), ("time", "{timestamp}::time"),
    ("bool", "isfinite({date})"),
    // Documents and arrays.
    ("jsonb", "{jsonb} -> 'a'"), ("jsonb", "{jsonb} -> 0"), ("jsonb", "{json}::jsonb"), ("jsonb", "to_jsonb({A})"), ("jsonb", "{jsonb} || {jsonb}"),
    ("jsonb", "jsonb_build_object('a', {A})"), ("json", "json_build_array({A}, {int4})"), ("json", "{jsonb}::json"), ("json", "to_json({A})"),
    ("bool", "{jsonb} @> {jsonb}"), ("bool", "{jsonb} ? 'a'"),
    ("int4[]", "ARRAY[{int4}, {int4}]"), ("int4[]", "{int4[]} || {int4}"), ("int4[]", "{int4[]} || {int4[]}"),
    ("text[]", "ARRAY[{text}]"), ("text[]", "string_to_array({text}, 'a')"), ("text[]", "array_append({text[]}, {text})"),
    ("int4", "({int4[]})[1]"), ("text", "({text[]})[{int4}]"),
    ("bool", "{int4} = ANY ({int4[]})"), ("bool", "{int4} < ALL ({int4[]})"), ("bool", "{text} = ANY (ARRAY[{text}, {text}])"),
    ("bool", "{int4[]} @> {int4[]}"), ("bool", "{text[]} && {text[]}"),
    ("uuid", "md5({text})::uuid"),
];

/// Expressions over groups; their parts are expressions over the rows of the group.
#[rustfmt::skip]
pub const AGGREGATES: &[Rule] = &[
    ("int8", "count(*)"), ("int8", "count(*)"), ("int8", "count({A})"), ("int8", "count(DISTINCT {T})"), ("int8", "count(*) FILTER (WHERE {bool})"),
    ("int8", "sum({int4})"), ("int8", "sum(DISTINCT {int4})"), ("int8", "sum({int4}) FILTER (WHERE {bool})"), ("int4", "sum({int2})::int4"),
    ("numeric", "sum({int8})"), ("numeric", "sum({numeric})"), ("numeric", "avg({int4})"), ("numeric", "avg({numeric})"), ("interval", "sum({interval})"),
    ("M", "min({M})"), ("M", "max({M})"), ("M", "max({M}) FILTER (WHERE {bool})"), ("int4", "count(*)::int4"), ("text", "min({varchar})"),
    ("bool", "bool_and({bool})"), ("bool", "bool_or({bool})"), ("bool", "every({bool})"), ("int4", "bit_or({int4})"), ("int4", "bit_and({int4})"),
    ("text", "string_agg({column text}, ',' ORDER BY {=})"), ("text", "string_agg(DISTINCT {column text}, ',' ORDER BY {=} DESC)"),
    ("int4[]", "array_agg({column int4} ORDER BY {=} DESC)"), ("text[]", "array_agg({column text} ORDER BY {=} NULLS FIRST)"),
    ("json", "json_agg({column int4} ORDER BY {=})"), ("jsonb", "jsonb_agg({column text} ORDER BY {=})"),
    ("numeric", "round(stddev({int4}), 6)"), ("numeric", "round(var_pop({numeric}), 6)"),
];
