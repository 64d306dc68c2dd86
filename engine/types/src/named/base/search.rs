//! The types of full text search. Vectors, and queries of one size, sort by their stored bytes, which is not PostgreSQL's order.

use super::BaseType;
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::search::{
    TsConfiguration, TsQuery, UNACCENT_DICTIONARY_OID, decode_binary_vector, parse_query, parse_vector, write_vector,
};
use crate::{Type, TypeContext, Value};

/// The words of a document.
pub static TSVECTOR: BaseType = BaseType {
    oid: 3_614,
    array_oid: 3_643,
    name: "tsvector",
    spelling: ("tsvector", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| parse_vector(text),
    write: |value, _, out| write_vector(value, out),
    send: |value, out| binary::encode(value, &Type::Bytea, out),
    receive: decode_binary_vector,
    modifier: None,
    casts: &[],
};

/// A condition on the words of a document.
pub static TSQUERY: BaseType = BaseType {
    oid: 3_615,
    array_oid: 3_645,
    name: "tsquery",
    spelling: ("tsquery", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| Ok(parse_query(text, &mut |term| Ok(TsQuery::term(term)?.into()))?.value()),
    write: |value, _, out| TsQuery::of(value).unwrap_or_default().write(out),
    send: TsQuery::send,
    receive: |bytes| Ok(TsQuery::receive(bytes)?.value()),
    modifier: None,
    casts: &[],
};

/// The OID of a text search configuration, shown as its name.
pub static REGCONFIG: BaseType = BaseType {
    oid: 3_734,
    array_oid: 3_735,
    name: "regconfig",
    spelling: ("regconfig", ""),
    category: 'N',
    is_preferred: false,
    length: 4,
    needs_session: false,
    stored: Type::Oid,
    parse: |text, ctx| parse_name(text, TsConfiguration::named(text).map(TsConfiguration::oid), "configuration", ctx),
    write: |value, ctx, out| match TsConfiguration::all().find(|known| value.as_i64() == Some(known.oid().into())) {
        Some(known) => out.push_str(known.name()),
        None => value.write_text(&Type::Oid, ctx, out),
    },
    send: |value, out| binary::encode(value, &Type::Oid, out),
    receive: |bytes| binary::decode(bytes, &Type::Oid),
    modifier: None,
    casts: &[],
};

/// The OID of a text search dictionary, shown as its name.
pub static REGDICTIONARY: BaseType = BaseType {
    oid: 3_769,
    array_oid: 3_770,
    name: "regdictionary",
    spelling: ("regdictionary", ""),
    category: 'N',
    is_preferred: false,
    length: 4,
    needs_session: false,
    stored: Type::Oid,
    parse: |text, ctx| {
        let unaccent = (text.rsplit('.').next() == Some("unaccent")).then_some(UNACCENT_DICTIONARY_OID);
        parse_name(
            text,
            TsConfiguration::of_dictionary(text).map(TsConfiguration::dictionary_oid).or(unaccent),
            "dictionary",
            ctx,
        )
    },
    write: |value, ctx, out| match TsConfiguration::all().find(|it| value.as_i64() == Some(it.dictionary_oid().into()))
    {
        Some(known) => out.push_str(&known.dictionary_name()),
        None if *value == Value::Oid(UNACCENT_DICTIONARY_OID) => out.push_str("unaccent"),
        None => value.write_text(&Type::Oid, ctx, out),
    },
    send: |value, out| binary::encode(value, &Type::Oid, out),
    receive: |bytes| binary::decode(bytes, &Type::Oid),
    modifier: None,
    casts: &[],
};

fn parse_name(text: &str, found: Option<u32>, kind: &str, ctx: &TypeContext) -> Result<Value> {
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Value::parse(text, &Type::Oid, ctx);
    }
    let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("text search {kind} \"{text}\" does not exist"));
    found.map(Value::Oid).ok_or_else(missing)
}
