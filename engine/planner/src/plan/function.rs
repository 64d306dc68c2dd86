//! The functions that plans call. The binder knows their names and signatures (`binder::signatures`), the executor what
//! they do.
//!
//! A function is strict (NULL if an argument is NULL) unless [`Function::is_strict`] says otherwise.

pub use super::set_function::{AggregateFunction, TableFunction};
use crate::catalog::acl::ObjectClass;

/// How a text is matched against the patterns of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ArrayMatch {
    /// Regular expressions rather than patterns of LIKE.
    pub regex: bool,
    /// Ignoring the case.
    pub fold: bool,
    /// The text must not match.
    pub negated: bool,
    /// ALL rather than ANY.
    pub all: bool,
}

/// A scalar function. Each family has one exhaustive `match` in `exec::function`, so a new variant does not compile until it
/// is implemented.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Function {
    Text(TextFn),
    Regexp(RegexpFn),
    Math(MathFn),
    Time(TimeFn),
    Array(ArrayFn),
    ArrayPart(ArrayPartFn),
    JsonBuild(JsonBuildFn),
    Json(JsonFn),
    Session(SessionFn),
    Catalog(CatalogFn),
    Privilege(PrivilegeFn),
}

/// Functions of text and bytea.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TextFn {
    /// characters of a text, bytes of a bytea.
    Length,
    OctetLength,
    BitLength,
    Lower,
    Upper,
    Initcap,
    /// btrim(text [, characters]).
    Trim,
    Ltrim,
    Rtrim,
    /// substring(text, from [, for]) by numbers.
    Substring,
    /// strpos(text, part).
    Position,
    Replace,
    Translate,
    /// overlay(text, part, from [, for]).
    Overlay,
    /// concat of any values, NULLs left out.
    Concat,
    /// concat_ws (not strict in all but the first).
    ConcatWs,
    Left,
    Right,
    Lpad,
    Rpad,
    Repeat,
    Reverse,
    SplitPart,
    StartsWith,
    Ascii,
    Chr,
    /// md5 of text or bytea.
    Md5,
    QuoteIdent,
    QuoteLiteral,
    QuoteNullable,
    Format,
    ToHex,
    /// encode(bytea, format).
    Encode,
    /// decode(text, format).
    Decode,
    /// string_to_array(text, separator [, null text]).
    StringToArray,
}

/// Matching against regular expressions and other patterns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum RegexpFn {
    /// substring(text from pattern).
    SubstringRegex,
    /// substring(text from pattern for escape), the pattern being one of SIMILAR TO.
    SubstringSimilar,
    /// similar_to_escape(pattern [, escape]): the regular expression of a pattern of SIMILAR TO.
    SimilarEscape,
    /// `text LIKE ANY (array)`, `text !~ ALL (array)` and their relatives.
    MatchArray(ArrayMatch),
    /// regexp_replace(text, pattern, replacement [, start [, n]] [, flags]).
    RegexpReplace,
    /// regexp_like(text, pattern [, flags]).
    RegexpLike,
    /// regexp_count(text, pattern [, start [, flags]]).
    RegexpCount,
    /// regexp_instr(text, pattern [, start [, n [, endoption [, flags [, group]]]]]).
    RegexpInstr,
    /// regexp_substr(text, pattern [, start [, n [, flags [, group]]]]).
    RegexpSubstr,
    /// regexp_match(text, pattern [, flags]).
    RegexpMatch,
    RegexpSplitToArray,
}

/// Functions of numbers, and those that choose among their arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum MathFn {
    Abs,
    Ceil,
    Floor,
    /// round(x [, digits]).
    Round,
    /// trunc(x [, digits]).
    Trunc,
    Sqrt,
    Cbrt,
    Exp,
    Ln,
    /// log (base 10), or log(base, x) of numerics.
    Log,
    Power,
    Mod,
    /// div of numerics.
    DivInteger,
    Sign,
    Pi,
    Random,
    Degrees,
    Radians,
    Sin,
    Cos,
    Tan,
    Asin,
    Acos,
    Atan,
    Atan2,
    Gcd,
    Lcm,
    /// scale of a numeric.
    Scale,
    Factorial,
    /// greatest; NULLs left out.
    Greatest,
    /// least; NULLs left out.
    Least,
    /// nullif(a, b).
    NullIf,
    NumNulls,
    NumNonnulls,
}

/// Functions of dates, times and intervals, and formatting by a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TimeFn {
    /// to_char(value, format).
    ToChar,
    /// to_number(text, format).
    ToNumber,
    /// to_date(text, format).
    ToDate,
    /// to_timestamp(text, format), or (double precision) of seconds since 1970.
    ToTimestamp,
    /// now, transaction_timestamp, CURRENT_TIMESTAMP.
    Now,
    StatementTimestamp,
    ClockTimestamp,
    /// CURRENT_DATE in the session's zone.
    CurrentDate,
    CurrentTime,
    LocalTimestamp,
    /// date_part(field, value), a double.
    DatePart,
    /// EXTRACT(field FROM value), a numeric; the field is the first argument.
    Extract,
    /// date_trunc(field, value).
    DateTrunc,
    /// age(a [, b]).
    Age,
    MakeDate,
    MakeTime,
    MakeTimestamp,
    /// make_interval(years, months, weeks, days, hours, mins, secs).
    MakeInterval,
    /// timezone(zone, value): AT TIME ZONE.
    AtTimeZone,
    IsFinite,
    JustifyDays,
    JustifyHours,
    JustifyInterval,
    TimeOfDay,
    /// date_bin(stride, source, origin).
    DateBin,
    MakeTimestamptz,
    /// `(start, end) OVERLAPS (start, end)`.
    Overlaps,
}

/// Functions of whole arrays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ArrayFn {
    /// array_length(array, dimension).
    ArrayLength,
    ArrayUpper,
    ArrayLower,
    ArrayNdims,
    Cardinality,
    /// array_position(array, element).
    ArrayPosition,
    ArrayPositions,
    ArrayRemove,
    ArrayReplace,
    /// array_to_string(array, separator [, null text]).
    ArrayToString,
    ArrayAppend,
    ArrayPrepend,
    ArrayCat,
}

/// Functions that deal with the bounds and slices of arrays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ArrayPartFn {
    /// array_fill(value, lengths [, lower bounds]).
    ArrayFill,
    ArrayDims,
    /// trim_array(array, n).
    TrimArray,
    /// `a[1:2]`: the array, then lower and upper bounds in turn; a NULL of unknown type was left out.
    ArraySlice,
    /// The array after `SET a[i] = value`: array, value, subscripts.
    ArrayAssign,
    /// The array after `SET a[i:j] = array`: array, value, bounds.
    ArrayAssignSlice,
}

/// Functions that build a JSON value or describe one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum JsonBuildFn {
    /// to_json (any value).
    ToJson,
    ToJsonb,
    JsonBuildObject,
    JsonbBuildObject,
    JsonBuildArray,
    JsonbBuildArray,
    /// array_to_json(array [, pretty]).
    ArrayToJson,
    /// json_object(texts [, values]).
    JsonObject,
    /// jsonb_object(texts [, values]).
    JsonbObject,
    /// json_typeof, jsonb_typeof.
    JsonTypeof,
    /// json_array_length, jsonb_array_length.
    JsonArrayLength,
    RowToJson,
}

/// Functions that read or change parts of a JSON value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum JsonFn {
    /// json_strip_nulls, jsonb_strip_nulls.
    JsonStripNulls,
    /// json_extract_path, and subscripts of jsonb.
    JsonExtractPath,
    JsonExtractPathText,
    JsonbPretty,
    /// jsonb_set(target, path, value [, create]).
    JsonbSet,
    JsonbSetLax,
    /// jsonb_insert(target, path, value [, after]).
    JsonbInsert,
    /// `-` of jsonb, by key, keys or place.
    JsonbDelete,
    /// `#-` of jsonb.
    JsonbDeletePath,
    /// The jsonb after `SET j['a'] = value`: jsonb, path, value.
    JsonbAssign,
    /// `?|` of jsonb.
    JsonExists,
    /// `?&` of jsonb.
    JsonExistsAll,
    /// jsonb_path_exists(target, path [, variables, silent]), `@?`.
    JsonPathExists,
    /// jsonb_path_match, `@@`.
    JsonPathMatch,
    JsonPathArray,
    JsonPathFirst,
}

/// Functions of the session, its sequences and the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum SessionFn {
    /// Field n, from 0, of a row.
    RowField,
    GenRandomUuid,
    /// nextval(regclass).
    NextVal,
    /// currval(regclass).
    CurrVal,
    /// setval(regclass, value [, called]).
    SetVal,
    LastVal,
    Version,
    /// current_database, current_catalog.
    CurrentDatabase,
    CurrentSchema,
    /// current_schemas(implicit).
    CurrentSchemas,
    /// current_user, user.
    CurrentUser,
    SessionUser,
    /// current_setting(name [, missing_ok]).
    CurrentSetting,
    /// set_config(name, value, is_local).
    SetConfig,
    BackendPid,
    Sleep,
    TypeOf,
    /// txid_current, pg_current_xact_id.
    TxidCurrent,
    IsInRecovery,
    PostmasterStartTime,
    ConfLoadTime,
    ClientEncoding,
    InetClientAddr,
    InetServerPort,
    AdvisoryUnlockAll,
    CancelBackend,
    TerminateBackend,
    BlockingPids,
    /// quorate.create_join_token().
    CreateJoinToken,
    /// quorate.revoke_join_token(id).
    RevokeJoinToken,
    /// quorate.decommission_node(id).
    DecommissionNode,
    /// quorate.recommission_node(id).
    RecommissionNode,
    /// quorate.remove_node(id).
    RemoveNode,
    /// quorate.drain_node(id).
    DrainNode,
    /// quorate.set_cluster_setting(name, value).
    SetClusterSetting,
    /// quorate.ca_certificate().
    CaCertificate,
    /// quorate.txn_status(token).
    TxnStatus,
}

/// Functions that describe objects of the catalog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum CatalogFn {
    /// format_type(oid, typmod).
    FormatType,
    /// pg_get_expr(tree, relation [, pretty]).
    GetExpr,
    /// pg_get_indexdef(index [, column, pretty]).
    GetIndexdef,
    /// pg_get_constraintdef(constraint [, pretty]).
    GetConstraintdef,
    /// pg_get_viewdef(view [, pretty]).
    GetViewdef,
    /// pg_get_triggerdef(trigger [, pretty]).
    GetTriggerdef,
    /// pg_get_ruledef(rule [, pretty]).
    GetRuledef,
    /// pg_get_functiondef(function).
    GetFunctiondef,
    GetFunctionArguments,
    GetFunctionIdentityArguments,
    GetFunctionResult,
    GetPartkeydef,
    GetStatisticsobjdefColumns,
    GetUserbyid,
    /// pg_get_serial_sequence(table, column).
    GetSerialSequence,
    /// obj_description(oid [, catalog]).
    ObjDescription,
    /// col_description(table, column).
    ColDescription,
    /// shobj_description(oid, catalog).
    ShobjDescription,
    TableIsVisible,
    TypeIsVisible,
    FunctionIsVisible,
    /// pg_operator_is_visible, pg_opclass_is_visible, pg_collation_is_visible, pg_conversion_is_visible and the like.
    ObjectIsVisible,
    EncodingToChar,
    CharToEncoding,
    IsOtherTempSchema,
    MyTempSchema,
    RelationIsPublishable,
    /// pg_relation_size(relation [, fork]).
    RelationSize,
    TableSize,
    IndexesSize,
    TotalRelationSize,
    /// pg_database_size (by name or oid).
    DatabaseSize,
    TablespaceSize,
    TablespaceLocation,
    SizePretty,
    ColumnSize,
    ToRegclass,
    ToRegtype,
    ToRegnamespace,
    ToRegproc,
    ToRegrole,
    /// pg_stat_get_... (counters that are not kept: 0).
    StatGet,
    IndexColumnHasProperty,
    IndexHasProperty,
    IndexamHasProperty,
    SequenceLastValue,
    /// pg_relation_is_updatable(relation, include_triggers).
    IsUpdatable,
    /// information_schema._pg_char_max_length and its relatives.
    CharMaxLength,
}

/// Functions that test or build privileges.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum PrivilegeFn {
    /// has_table_privilege, has_schema_privilege, has_database_privilege and the like.
    HasPrivilege(ObjectClass),
    HasAnyColumnPrivilege,
    HasRole,
    AclDefault,
    MakeAclItem,
}

impl Function {
    /// The name that EXPLAIN shows.
    pub fn label(self) -> String {
        let member: &dyn std::fmt::Debug = match &self {
            Function::Text(function) => function,
            Function::Regexp(function) => function,
            Function::Math(function) => function,
            Function::Time(function) => function,
            Function::Array(function) => function,
            Function::ArrayPart(function) => function,
            Function::JsonBuild(function) => function,
            Function::Json(function) => function,
            Function::Session(function) => function,
            Function::Catalog(function) => function,
            Function::Privilege(function) => function,
        };
        format!("{member:?}").to_lowercase()
    }

    /// Whether the function answers NULL as soon as one argument is NULL.
    pub fn is_strict(self) -> bool {
        match self {
            Function::Text(function) => !matches!(
                function,
                TextFn::Concat | TextFn::ConcatWs | TextFn::QuoteNullable | TextFn::Format | TextFn::StringToArray
            ),
            Function::Math(function) => !matches!(
                function,
                MathFn::Greatest | MathFn::Least | MathFn::NullIf | MathFn::NumNulls | MathFn::NumNonnulls
            ),
            Function::Time(function) => !matches!(function, TimeFn::Overlaps),
            Function::Array(function) => !matches!(
                function,
                ArrayFn::ArrayPosition
                    | ArrayFn::ArrayPositions
                    | ArrayFn::ArrayRemove
                    | ArrayFn::ArrayReplace
                    | ArrayFn::ArrayToString
                    | ArrayFn::ArrayAppend
                    | ArrayFn::ArrayPrepend
                    | ArrayFn::ArrayCat
            ),
            Function::ArrayPart(function) => !matches!(
                function,
                ArrayPartFn::ArrayFill
                    | ArrayPartFn::ArraySlice
                    | ArrayPartFn::ArrayAssign
                    | ArrayPartFn::ArrayAssignSlice
            ),
            Function::JsonBuild(function) => !matches!(
                function,
                JsonBuildFn::JsonBuildObject
                    | JsonBuildFn::JsonbBuildObject
                    | JsonBuildFn::JsonBuildArray
                    | JsonBuildFn::JsonbBuildArray
            ),
            Function::Json(function) => !matches!(function, JsonFn::JsonbSetLax | JsonFn::JsonbAssign),
            Function::Session(function) => {
                !matches!(function, SessionFn::SetConfig | SessionFn::TypeOf | SessionFn::SetVal)
            }
            Function::Catalog(function) => !matches!(function, CatalogFn::FormatType),
            Function::Regexp(_) | Function::Privilege(_) => true,
        }
    }

    /// Whether two calls within one statement may give different answers, or a call changes something.
    pub fn is_volatile(self) -> bool {
        match self {
            Function::Math(function) => matches!(function, MathFn::Random),
            Function::Time(function) => matches!(function, TimeFn::ClockTimestamp | TimeFn::TimeOfDay),
            Function::Session(function) => matches!(
                function,
                SessionFn::GenRandomUuid
                    | SessionFn::NextVal
                    | SessionFn::CurrVal
                    | SessionFn::SetVal
                    | SessionFn::LastVal
                    | SessionFn::SetConfig
                    | SessionFn::Sleep
                    | SessionFn::AdvisoryUnlockAll
                    | SessionFn::CancelBackend
                    | SessionFn::TerminateBackend
                    | SessionFn::CreateJoinToken
                    | SessionFn::RevokeJoinToken
                    | SessionFn::DecommissionNode
                    | SessionFn::RecommissionNode
                    | SessionFn::RemoveNode
                    | SessionFn::DrainNode
                    | SessionFn::SetClusterSetting
                    | SessionFn::CaCertificate
                    | SessionFn::TxnStatus
            ),
            Function::Text(_)
            | Function::Regexp(_)
            | Function::Array(_)
            | Function::ArrayPart(_)
            | Function::JsonBuild(_)
            | Function::Json(_)
            | Function::Catalog(_)
            | Function::Privilege(_) => false,
        }
    }
}
