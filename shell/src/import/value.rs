//! The values of SQLite, read from the constant expressions that a dump writes them as.

use super::lex::{Token, split_at_commas};

/// Maximum bytes of a value that `replace` may build.
const MAX_VALUE_BYTES: usize = 64 << 20;

#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Null,
    Integer(i64),
    Real(f64),
    /// SQLite does not check that a text is UTF-8.
    Text(Vec<u8>),
    Blob(Vec<u8>),
}

impl Value {
    /// The value of a literal, or of the calls by which dumps write line ends.
    pub fn of(tokens: &[Token]) -> Option<Value> {
        match tokens {
            [Token::Text(text)] => Some(Value::Text(text.clone())),
            [Token::Blob(bytes)] => Some(Value::Blob(bytes.clone())),
            [Token::Group(inner)] => Value::of(inner),
            [word] if word.is("null") => Some(Value::Null),
            [word] if word.is_any(&["true", "false"]) => Some(Value::Integer(word.is("true").into())),
            [digits] => number("", digits),
            [sign, digits] if sign.is("-") => number("-", digits),
            [sign, digits] if sign.is("+") => number("", digits),
            [function, Token::Group(arguments)] => evaluate_call(function, arguments).map(Value::Text),
            _ => None,
        }
    }

    /// The text, if PostgreSQL's `text` can hold it.
    pub fn text(&self) -> Option<&str> {
        let Value::Text(bytes) = self else { return None };
        std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))
    }

    /// The bytes of a text or blob, or the digits of a number.
    pub fn into_bytes(self) -> Vec<u8> {
        match self {
            Value::Null => Vec::new(),
            Value::Integer(number) => number.to_string().into_bytes(),
            Value::Real(number) if number.is_infinite() => number.to_string().replace("inf", "Infinity").into_bytes(),
            // The shortest digits that give the same number back.
            Value::Real(number) => format!("{number:?}").into_bytes(),
            Value::Text(bytes) | Value::Blob(bytes) => bytes,
        }
    }

    /// The value for a message: its kind, and its beginning.
    pub fn describe(&self) -> String {
        match (self, self.text()) {
            (_, Some(text)) if text.chars().count() <= 30 => format!("the text '{text}'"),
            (_, Some(text)) => format!("the text '{}...'", text.chars().take(30).collect::<String>()),
            (Value::Text(_), None) => "a text with NUL or with bytes that are not UTF-8".to_owned(),
            (Value::Blob(_), None) => "a blob".to_owned(),
            (Value::Integer(number), None) => format!("the number {number}"),
            (Value::Real(number), None) => format!("the number {number:?}"),
            (Value::Null, None) => "NULL".to_owned(),
        }
    }
}

fn number(sign: &str, token: &Token) -> Option<Value> {
    let digits = match token {
        Token::Number(digits) => digits,
        Token::Word(word) if token.is("inf") => word,
        _ => return None,
    };
    if let Some(hexadecimal) = digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        let bits = u64::from_str_radix(hexadecimal, 16).ok()?.cast_signed();
        return Some(Value::Integer(if sign.is_empty() { bits } else { bits.checked_neg()? }));
    }
    let signed = format!("{sign}{digits}");
    signed.parse().map(Value::Integer).ok().or_else(|| signed.parse().map(Value::Real).ok())
}

fn evaluate_call(function: &Token, arguments: &[Token]) -> Option<Vec<u8>> {
    let arguments: Vec<Value> = split_at_commas(arguments).take(4).map(Value::of).collect::<Option<_>>()?;
    match &arguments[..] {
        [Value::Integer(code)] if function.is("char") => {
            Some(char::from_u32(u32::try_from(*code).ok()?)?.to_string().into_bytes())
        }
        [Value::Text(text), Value::Text(old), Value::Text(new)] if function.is("replace") => replace(text, old, new),
        [Value::Text(text)] if function.is("unistr") => unistr(text),
        _ => None,
    }
}

fn replace(mut text: &[u8], old: &[u8], new: &[u8]) -> Option<Vec<u8>> {
    let mut replaced = Vec::with_capacity(text.len());
    while let Some((first, rest)) = text.split_first() {
        text = match text.strip_prefix(old).filter(|_| !old.is_empty()) {
            Some(_) if replaced.len() > MAX_VALUE_BYTES => return None,
            Some(after) => {
                replaced.extend_from_slice(new);
                after
            }
            None => {
                replaced.push(*first);
                rest
            }
        };
    }
    Some(replaced)
}

/// Undoes the escapes `\\` and `\uXXXX`, which SQLite writes from version 3.50 on.
fn unistr(mut text: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(text.len());
    while let Some(byte) = text.split_off_first() {
        if *byte != b'\\' {
            plain.push(*byte);
        } else if *text.split_off_first()? == b'\\' {
            plain.push(b'\\');
        } else {
            let code = u32::from_str_radix(std::str::from_utf8(text.split_off(..4)?).ok()?, 16).ok()?;
            plain.extend_from_slice(char::from_u32(code)?.to_string().as_bytes());
        }
    }
    Some(plain)
}

#[cfg(test)]
mod tests {
    use super::super::lex::tokenize;
    use super::*;

    #[test]
    fn values_are_read_as_each_version_of_sqlite_writes_them() {
        let text = |text: &str| Some(Value::Text(text.into()));
        for (sql, value) in [
            (r"replace(replace('a\012b\r\n','\r',char(13)),'\012',char(10))", text("a\nb\r\\n")),
            (r"unistr('a\u000ab\\n''')", text("a\nb\\n'")),
            ("-9223372036854775808", Some(Value::Integer(i64::MIN))),
            ("0.10000000000000000555", Some(Value::Real(0.1))),
            ("-9.0e+999", Some(Value::Real(f64::NEG_INFINITY))),
            ("X'00fF'", Some(Value::Blob(vec![0, 255]))),
            ("nan", None),
            ("random()", None),
        ] {
            assert_eq!(Value::of(&tokenize(sql)), value, "{sql}");
        }
    }
}
