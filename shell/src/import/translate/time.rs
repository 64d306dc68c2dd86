//! Dates and times. SQLite keeps them as texts in UTC; here they are computed as `timestamp`, and become texts only on
//! demand.

use super::Untranslatable;
use super::expr::{Expr, ValueKind};
use super::scope::{ExprPosition, Scope};
use crate::import::text_format::ValueTextFormat;
use crate::import::types::Type;
use crate::import::value::Value;
use crate::repl::literal;

const UTC_NOW_SQL: &str = "(now() AT TIME ZONE 'UTC')";

/// The dates that SQLite's functions read, from the year 1 on.
const ISO_DATE_REGEX: &str = concat!(
    "^(?!0000)[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])",
    r"([ T]([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9](\.[0-9]+)?)? *(Z|[-+](0[0-9]|1[0-4]):[0-5][0-9])?)?$"
);

/// The letter in `strftime`, the pattern of `to_char`, the field of `extract`, and the number of digits.
const STRFTIME_FIELDS: [(char, &str, &str, u8); 7] = [
    ('Y', "YYYY", "year", 4),
    ('m', "MM", "month", 2),
    ('d', "DD", "day", 2),
    ('H', "HH24", "hour", 2),
    ('M', "MI", "minute", 2),
    ('S', "SS", "second", 2),
    ('j', "DDD", "doy", 3),
];

impl Scope<'_> {
    pub fn time_function(&self, name: &str, arguments: &[Expr]) -> Result<Expr, Untranslatable> {
        if let ("strftime", [format, arguments @ ..]) = (name, arguments) {
            let format = format.as_text().ok_or("strftime with a computed format has no translation")?;
            return self.strftime(format, &self.apply_time_modifiers(arguments)?);
        }
        let time = self.apply_time_modifiers(arguments)?;
        let parsed =
            |ty: Type, sql: String| Expr::new(ValueKind::Parsed(ty, ValueTextFormat::sqlite_default_for(ty)), sql);
        Ok(match name {
            "date" => parsed(Type::Date, format!("{time}::date")),
            "time" => parsed(Type::Time, format!("date_trunc('second', {time})::time")),
            "datetime" => parsed(Type::Timestamp, format!("date_trunc('second', {time})")),
            "unixepoch" => Expr::new(ValueKind::Integer, extract_integer_sql("epoch", &time)),
            // SQLite counts milliseconds from noon of the first Julian day.
            "julianday" => {
                let milliseconds = format!("(round(extract(epoch FROM {time}) * 1000) + 210866760000000)");
                Expr::new(ValueKind::Real, format!("({milliseconds}::float8 / 86400000)"))
            }
            _ => return Err(format!("{name} lacks its arguments")),
        })
    }

    /// The `timestamp` of a time value with its modifiers.
    fn apply_time_modifiers(&self, arguments: &[Expr]) -> Result<String, Untranslatable> {
        let (mut time, modifiers) = match arguments {
            [] => return Ok(UTC_NOW_SQL.to_owned()),
            [seconds, unit, rest @ ..] if unit.as_text().is_some_and(|it| it.eq_ignore_ascii_case("unixepoch")) => {
                (self.timestamp_from_epoch(seconds)?, rest)
            }
            [value, rest @ ..] => (self.utc_timestamp(value)?, rest),
        };
        for modifier in modifiers {
            let text = modifier.as_text().ok_or("a computed modifier of a date has no translation")?;
            time = apply_modifier(&time, &text.to_ascii_lowercase())
                .ok_or_else(|| format!("the modifier {} has no translation", modifier.sql))?;
            self.charge_sql_bytes(&time)?;
        }
        Ok(time)
    }

    fn timestamp_from_epoch(&self, seconds: &Expr) -> Result<String, Untranslatable> {
        if seconds.kind != ValueKind::Integer {
            self.add_caveat("'unixepoch' reads whole seconds");
        }
        let seconds = self.convert_to_integer(seconds)?;
        // The years 1 to 9999.
        let is_valid = format!("{seconds} BETWEEN -62135596800 AND 253402300799");
        Ok(format!("CASE WHEN {is_valid} THEN to_timestamp({seconds}::float8) AT TIME ZONE 'UTC' END"))
    }

    /// The `timestamp` in UTC that a value stands for.
    pub fn utc_timestamp(&self, value: &Expr) -> Result<String, Untranslatable> {
        let of_time = |time: String| format!("(DATE '2000-01-01' + {time})");
        Ok(match (value.kind, &value.constant) {
            (ValueKind::Null | ValueKind::Parsed(Type::Date, _), _) => value.cast("timestamp"),
            (ValueKind::Parsed(Type::Timestamp, _), _) => value.sql.clone(),
            (ValueKind::Parsed(Type::Timestamptz, _), _) => format!("({} AT TIME ZONE 'UTC')", value.sql),
            (ValueKind::Parsed(Type::Time, _), _) => of_time(value.sql.clone()),
            (_, Some(Value::Text(text))) if text.eq_ignore_ascii_case(b"now") => UTC_NOW_SQL.to_owned(),
            (_, Some(text)) if Type::Timestamp.fits(text) => value.cast("timestamp"),
            (_, Some(text)) if Type::Time.fits(text) => of_time(value.cast("time")),
            (kind, _) if kind.is_number() => return Err("a date from a Julian day has no translation".to_owned()),
            _ => {
                if !value.is_iso {
                    self.add_caveat("a text is read as a date only in the form of ISO 8601, and otherwise gives NULL");
                }
                parse(&self.text(value)?)
            }
        })
    }

    /// The text that SQLite has for a date or a time.
    pub fn time_text(&self, value: &Expr, spelling: ValueTextFormat) -> Result<String, Untranslatable> {
        let ValueTextFormat::Fixed { length, has_t, zone } = spelling else {
            self.add_caveat("dates are written in one format, but SQLite has their texts, which have several");
            return self.time_text(value, ValueTextFormat::sqlite_default_for(value.kind.ty()));
        };
        let (format, width) = match (value.kind.ty(), length) {
            (Type::Time, _) => ("%H:%M:%S", 8),
            (_, 10) => ("%Y-%m-%d", 10),
            _ => (if has_t { "%Y-%m-%dT%H:%M:%S" } else { "%Y-%m-%d %H:%M:%S" }, 19),
        };
        let time = self.utc_timestamp(value)?;
        let mut text = self.strftime(format, &time)?.sql;
        if length > width {
            let fraction = format!("lpad(({} % 1000000)::text, 6, '0')", extract_integer_sql("microseconds", &time));
            text = format!("({text} || '.' || {fraction})");
        }
        if length != width {
            text = format!("rpad({text}, {length}, '0')");
        }
        Ok(if zone.is_empty() { text } else { format!("({text} || '{zone}')") })
    }

    fn strftime(&self, format: &str, time: &str) -> Result<Expr, Untranslatable> {
        // Each piece as SQL, and as a pattern of `to_char` if it has one.
        let (mut pieces, mut chars) = (Vec::new(), format.chars());
        let mut digits = None;
        while let Some(next) = chars.next() {
            let letter = if next == '%' { Some(chars.next().unwrap_or(' ')).filter(|it| *it != '%') } else { None };
            let (sql, pattern) = match letter {
                None if "-: /.".contains(next) => (literal(&next.to_string()), Some(next.to_string())),
                None => (literal(&next.to_string()), next.is_alphanumeric().then(|| format!("\"{next}\""))),
                Some(letter @ ('s' | 'w')) => {
                    let number = digits.insert(extract_integer_sql(if letter == 's' { "epoch" } else { "dow" }, time));
                    (format!("{number}::text"), None)
                }
                Some('f') => {
                    (format!("lpad(least(round(extract(second FROM {time}), 3), 59.999)::text, 6, '0')"), None)
                }
                Some(letter) => {
                    let field = STRFTIME_FIELDS.iter().find(|field| field.0 == letter);
                    let (_, pattern, field, width) =
                        field.ok_or_else(|| format!("%{letter} of strftime has no translation"))?;
                    let number = digits.insert(extract_integer_sql(field, time));
                    // The quotes keep two patterns from being read as one.
                    (format!("lpad({number}::text, {width}, '0')"), Some(format!("{pattern}\"\"")))
                }
            };
            self.charge_sql_bytes(&sql)?;
            pieces.push((sql, pattern));
        }
        let digits = digits.filter(|_| pieces.len() == 1);
        let (pieces, patterns): (Vec<String>, Vec<Option<String>>) = pieces.into_iter().unzip();
        let sql = match patterns.into_iter().collect::<Option<String>>() {
            // `to_char` is shorter, but not immutable.
            Some(pattern) if self.context.place == ExprPosition::Query && !pattern.is_empty() => {
                let pattern = "-: /."
                    .chars()
                    .fold(pattern, |pattern, sign| pattern.replace(&format!("\"\"{sign}"), &sign.to_string()));
                format!("to_char({time}, {})", literal(pattern.strip_suffix("\"\"").unwrap_or(&pattern)))
            }
            _ if pieces.is_empty() => return Err("strftime lacks its format".to_owned()),
            _ => format!("CASE WHEN {time} IS NOT NULL THEN {} END", pieces.join(" || ")),
        };
        Ok(Expr { digits, ..Expr::new(ValueKind::Text, sql) })
    }
}

fn extract_integer_sql(field: &str, time: &str) -> String {
    format!("floor(extract({field} FROM {time}))::bigint")
}

/// Reads a text field by field: a cast is not immutable, and fails where SQLite gives NULL.
fn parse(text: &str) -> String {
    let field = |pattern: &str, ty: &str| format!("coalesce(substring({text}, '{pattern}')::{ty}, 0)");
    let month = format!("make_date(substr({text}, 1, 4)::int, substr({text}, 6, 2)::int, 1)");
    let offset = format!("coalesce(replace(substring({text}, '[-+]..:..$'), ':', '')::int, 0)");
    let (hours, minutes) = (field("^.{11}(..)", "int"), field("^.{14}(..)", "int"));
    let rest = format!(
        "make_interval(0, 0, 0, substr({text}, 9, 2)::int - 1, {hours} - {offset} / 100, {minutes} - {offset} % 100, {})",
        field("^.{16}:([0-9.]+)", "float8")
    );
    format!("CASE WHEN {text} ~ '{ISO_DATE_REGEX}' THEN {month} + {rest} END")
}

fn apply_modifier(time: &str, modifier: &str) -> Option<String> {
    if let Some(unit) = modifier.strip_prefix("start of ") {
        let unit = ["day", "month", "year"].into_iter().find(|known| *known == unit)?;
        return Some(format!("date_trunc('{unit}', {time})"));
    }
    let (count, unit) = modifier.split_once(' ')?;
    let (count, unit): (i32, _) = (count.parse().ok()?, unit.strip_suffix('s').unwrap_or(unit));
    let unit = ["second", "minute", "hour", "day", "month", "year"].into_iter().find(|known| *known == unit)?;
    let interval = format!("INTERVAL '{count} {unit}'");
    Some(match unit {
        // The days that the month lacks run over into the next one, where PostgreSQL stops at its end.
        "month" | "year" => {
            format!("(date_trunc('month', {time}) + {interval} + ({time} - date_trunc('month', {time})))")
        }
        _ => format!("({time} + {interval})"),
    })
}
