//! Full text search.
//!
//! ```text
//!   text ─ parser ─► tokens ─ dictionary ─► words ─ convert ─► tsvector, tsquery ─► matching, rank, headline
//! ```
//! `edit` holds the functions that take vectors and queries apart and put them together. A function without a configuration
//! gets the setting `default_text_search_config` as its last argument.

mod convert;
mod dictionary;
mod edit;
mod headline;
mod matching;
mod parser;
mod rank;

pub use convert::to_vector;
pub use dictionary::{configuration, dictionaries};

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, Call, builtin};
use convert::QuerySyntax;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::search::{QueryOp, TsConfiguration, TsQuery};

const DEFAULT_CONFIG_SETTING: &str = "default_text_search_config";

pub(crate) const OPERATORS: &[(&str, &str)] = &[
    ("@@", "ts_match_vq"),
    ("@@", "ts_match_qv"),
    ("@@", "ts_match_tt"),
    ("@@", "ts_match_tq"),
    ("@@@", "ts_match_vq"),
    ("@@@", "ts_match_qv"),
    ("||", "tsvector_concat"),
    ("||", "tsquery_or"),
    ("&&", "tsquery_and"),
    ("<->", "tsquery_phrase"),
    ("!!", "tsquery_not"),
    ("@>", "tsq_mcontains"),
    ("<@", "tsq_mcontained"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "to_tsvector(regconfig, text) -> tsvector; to_tsvector(regconfig, jsonb) -> tsvector; \
         to_tsvector(regconfig, json) -> tsvector; jsonb_to_tsvector(regconfig, jsonb, jsonb) -> tsvector; \
         json_to_tsvector(regconfig, json, jsonb) -> tsvector",
        Immutable,
        convert::call_to_tsvector,
    ),
    builtin(
        "to_tsvector(text) -> tsvector; to_tsvector(jsonb) -> tsvector; to_tsvector(json) -> tsvector; \
         jsonb_to_tsvector(jsonb, jsonb) -> tsvector; json_to_tsvector(json, jsonb) -> tsvector",
        Stable,
        convert::call_to_tsvector,
    )
    .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("to_tsquery(regconfig, text) -> tsquery", Immutable, |c| parse_query_call(c, QuerySyntax::Operators)),
    builtin("to_tsquery(text) -> tsquery", Stable, |c| parse_query_call(c, QuerySyntax::Operators))
        .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("plainto_tsquery(regconfig, text) -> tsquery", Immutable, |c| parse_query_call(c, QuerySyntax::Plain)),
    builtin("plainto_tsquery(text) -> tsquery", Stable, |c| parse_query_call(c, QuerySyntax::Plain))
        .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("phraseto_tsquery(regconfig, text) -> tsquery", Immutable, |c| parse_query_call(c, QuerySyntax::Phrase)),
    builtin("phraseto_tsquery(text) -> tsquery", Stable, |c| parse_query_call(c, QuerySyntax::Phrase))
        .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("websearch_to_tsquery(regconfig, text) -> tsquery", Immutable, |c| parse_query_call(c, QuerySyntax::Web)),
    builtin("websearch_to_tsquery(text) -> tsquery", Stable, |c| parse_query_call(c, QuerySyntax::Web))
        .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("get_current_ts_config() -> regconfig", Stable, |c| Ok(Value::Oid(configuration(c.arg(0))?.oid())))
        .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("ts_match_vq(tsvector, tsquery) -> bool", Immutable, |c| matching::matches(c.arg(0), &*c.text_query(1)?)),
    builtin("ts_match_qv(tsquery, tsvector) -> bool", Immutable, |c| matching::matches(c.arg(1), &*c.text_query(0)?)),
    builtin("ts_match_tq(text, tsquery) -> bool", Stable, |c| {
        matching::matches(&to_vector(configuration(c.arg(2))?, [c.text(0)], 0)?, &TsQuery::of(c.arg(1))?)
    })
    .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("ts_match_tt(text, text) -> bool", Stable, |c| {
        let config = configuration(c.arg(2))?;
        matching::matches(
            &to_vector(config, [c.text(0)], 0)?,
            &convert::to_query(config, c.text(1), QuerySyntax::Plain)?,
        )
    })
    .with_setting(DEFAULT_CONFIG_SETTING),
    builtin(
        "ts_rank(tsvector, tsquery, int4?) -> float4; ts_rank(float4[], tsvector, tsquery, int4?) -> float4",
        Immutable,
        rank::rank_by_frequency,
    ),
    builtin(
        "ts_rank_cd(tsvector, tsquery, int4?) -> float4; ts_rank_cd(float4[], tsvector, tsquery, int4?) -> float4",
        Immutable,
        rank::rank_by_cover_density,
    ),
    builtin(
        "ts_headline(regconfig, text, tsquery, text?) -> text; ts_headline(regconfig, jsonb, tsquery, text?) -> jsonb",
        Immutable,
        headline::headline,
    ),
    builtin(
        "ts_headline(text, tsquery, text?) -> text; ts_headline(jsonb, tsquery, text?) -> jsonb",
        Stable,
        headline::headline,
    )
    .with_setting(DEFAULT_CONFIG_SETTING),
    builtin("length(tsvector) -> int4", Immutable, edit::length),
    builtin("strip(tsvector) -> tsvector", Immutable, edit::strip),
    builtin("setweight(tsvector, \"char\", text[]?) -> tsvector", Immutable, edit::set_weight),
    builtin("ts_delete(tsvector, text) -> tsvector; ts_delete(tsvector, text[]) -> tsvector", Immutable, edit::delete),
    builtin("ts_filter(tsvector, \"char\"[]) -> tsvector", Immutable, edit::filter),
    builtin("tsvector_concat(tsvector, tsvector) -> tsvector", Immutable, edit::concat),
    builtin("tsvector_to_array(tsvector) -> text[]", Immutable, edit::to_array),
    builtin("array_to_tsvector(text[]) -> tsvector", Immutable, edit::from_array),
    builtin("unnest(tsvector) -> setof (lexeme text, positions int2[], weights text[])", Immutable, edit::unnest),
    builtin("tsquery_and(tsquery, tsquery) -> tsquery", Immutable, |c| edit::combine_queries(c, QueryOp::And)),
    builtin("tsquery_or(tsquery, tsquery) -> tsquery", Immutable, |c| edit::combine_queries(c, QueryOp::Or)),
    builtin("tsquery_phrase(tsquery, tsquery, int4?) -> tsquery", Immutable, |c| {
        edit::combine_queries(c, QueryOp::phrase(c.optional_arg(2).map_or(1, |_| c.int(2)))?)
    }),
    builtin("tsquery_not(tsquery) -> tsquery", Immutable, |c| Ok(TsQuery::of(c.arg(0))?.negated()?.value())),
    builtin("tsq_mcontains(tsquery, tsquery) -> bool", Immutable, |c| edit::contains(c.arg(0), c.arg(1))),
    builtin("tsq_mcontained(tsquery, tsquery) -> bool", Immutable, |c| edit::contains(c.arg(1), c.arg(0))),
    builtin("numnode(tsquery) -> int4", Immutable, |c| Ok(Value::Int4(TsQuery::of(c.arg(0))?.size() as i32))),
    builtin("querytree(tsquery) -> text", Immutable, edit::indexable_part),
    builtin("ts_lexize(regdictionary, text) -> text[]", Immutable, dictionary::lexize),
    builtin("ts_parse(text, text) -> setof (tokid int4, token text)", Stable, dictionary::ts_parse),
    builtin("ts_parse(oid, text) -> setof (tokid int4, token text)", Immutable, dictionary::ts_parse),
    builtin(
        "ts_token_type(text) -> setof (tokid int4, alias text, description text)",
        Stable,
        dictionary::ts_token_type,
    ),
    builtin(
        "ts_token_type(oid) -> setof (tokid int4, alias text, description text)",
        Immutable,
        dictionary::ts_token_type,
    ),
    builtin(
        "ts_debug(regconfig, text) -> setof (alias text, description text, token text, \
         dictionaries regdictionary[], dictionary regdictionary, lexemes text[])",
        Stable,
        dictionary::ts_debug,
    ),
    builtin(
        "ts_debug(text) -> setof (alias text, description text, token text, \
         dictionaries regdictionary[], dictionary regdictionary, lexemes text[])",
        Stable,
        dictionary::ts_debug,
    )
    .with_setting(DEFAULT_CONFIG_SETTING),
];

/// The configuration of a call, given first or taken from the setting, and the call with the other arguments alone.
fn split_off_config<'a>(call: &Call<'a>) -> Result<(TsConfiguration, Call<'a>)> {
    let (config, args) = match call.args {
        [config @ Value::Oid(_), args @ ..] | [args @ .., config] => (config, args),
        [] => (&Value::Null, call.args),
    };
    Ok((configuration(config)?, Call { args, ..*call }))
}

fn parse_query_call(call: &Call<'_>, syntax: QuerySyntax) -> Result<Value> {
    let (config, call) = split_off_config(call)?;
    Ok(convert::to_query(config, call.text(0), syntax)?.value())
}
