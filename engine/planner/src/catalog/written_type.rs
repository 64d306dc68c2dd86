//! The built-in types as they are written in SQL.

use quorate_types::Type;
use quorate_types::named::base::{bit, search, timetz};
use sqlparser::ast::{CharacterLength, DataType, ExactNumberInfo, TimezoneInfo};

/// The type that is written, if it is built in and no array.
pub(super) fn built_in_type(data_type: &DataType) -> Option<Type> {
    if let Some((ty, modifiers)) = keyword_type(data_type) {
        return ty.with_modifiers(&modifiers).ok();
    }
    let name = data_type.to_string().to_lowercase().replace('"', "");
    Type::by_name(name.strip_prefix("pg_catalog.").unwrap_or(&name))
}

/// Types that sqlparser knows by keyword, with their modifiers.
pub(crate) fn keyword_type(data_type: &DataType) -> Option<(Type, Vec<i64>)> {
    use DataType as D;
    let plain = |ty: Type| Some((ty, Vec::new()));
    match data_type {
        D::Boolean | D::Bool => plain(Type::Bool),
        D::Int2(None) | D::SmallInt(None) => plain(Type::Int2),
        D::Int(None) | D::Int4(None) | D::Integer(None) => plain(Type::Int4),
        D::Int8(None) | D::BigInt(None) => plain(Type::Int8),
        D::Float4 | D::Real => plain(Type::Float4),
        D::Float8 | D::DoublePrecision | D::Double(ExactNumberInfo::None) => plain(Type::Float8),
        D::Float(ExactNumberInfo::None) => plain(Type::Float8),
        D::Float(ExactNumberInfo::Precision(bits @ 1..=53)) => {
            plain(if *bits <= 24 { Type::Float4 } else { Type::Float8 })
        }
        D::Numeric(info) | D::Decimal(info) | D::Dec(info) => Some((Type::NUMERIC, numeric_modifiers(info))),
        D::Text => plain(Type::Text),
        D::Varchar(length) | D::CharacterVarying(length) | D::CharVarying(length) => {
            Some((Type::VARCHAR, length_modifiers(length)?))
        }
        D::Char(length) | D::Character(length) => {
            let modifiers = length_modifiers(length)?;
            Some((Type::BPCHAR, if modifiers.is_empty() { vec![1] } else { modifiers }))
        }
        D::Bytea => plain(Type::Bytea),
        D::Date => plain(Type::Date),
        D::Time(digits, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => {
            Some((Type::TIME, precision_modifiers(digits)))
        }
        D::Time(digits, _) => Some((timetz::TIMETZ.ty(), precision_modifiers(digits))),
        D::Bit(length) => Some((bit::BIT.ty(), vec![length.unwrap_or(1) as i64])),
        D::BitVarying(length) | D::VarBit(length) => Some((bit::VARBIT.ty(), precision_modifiers(length))),
        D::Timestamp(digits, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => {
            Some((Type::TIMESTAMP, precision_modifiers(digits)))
        }
        D::Timestamp(digits, _) => Some((Type::TIMESTAMPTZ, precision_modifiers(digits))),
        D::Interval { fields: None, precision } => Some((Type::INTERVAL, precision_modifiers(precision))),
        D::Uuid => plain(Type::Uuid),
        D::JSON => plain(Type::Json),
        D::JSONB => plain(Type::Jsonb),
        D::Regclass => plain(Type::Regclass),
        D::TsVector => plain(search::TSVECTOR.ty()),
        D::TsQuery => plain(search::TSQUERY.ty()),
        _ => None,
    }
}

fn numeric_modifiers(info: &ExactNumberInfo) -> Vec<i64> {
    match info {
        ExactNumberInfo::None => Vec::new(),
        ExactNumberInfo::Precision(precision) => vec![*precision as i64],
        ExactNumberInfo::PrecisionAndScale(precision, scale) => vec![*precision as i64, *scale],
    }
}

fn length_modifiers(length: &Option<CharacterLength>) -> Option<Vec<i64>> {
    match length {
        None => Some(Vec::new()),
        Some(CharacterLength::IntegerLength { length, unit: None }) => Some(vec![*length as i64]),
        Some(_) => None,
    }
}

fn precision_modifiers(digits: &Option<u64>) -> Vec<i64> {
    digits.iter().map(|digits| *digits as i64).collect()
}
