//! `citext`: text that compares without regard to case.
//!
//! It is stored as `bpchar`, whose values end with padding that comparisons, hashes and keys ignore. Here the padding holds the
//! spelling, between two zero bytes, which no string of SQL has:
//!
//! ```text
//!   'Ann'    ann 00 Ann 00          'ann'    ann 00 00
//! ```
//! So joins, groups, keys and arrays handle it correctly without special code. The type has a name only where its
//! extension is installed.

use super::{BaseCast, BaseType};
use crate::error::Result;
use crate::io::binary;
use crate::{CastKind, Type, TypeContext, Value, oid};

const CITEXT_OID: u32 = 13_900;

/// Text that ignores case.
pub static CITEXT: BaseType = BaseType {
    oid: CITEXT_OID,
    array_oid: 13_901,
    name: "citext",
    spelling: ("citext", ""),
    category: 'S',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::BPCHAR,
    parse: |text, _| Ok(to_stored_value(crate::io::parse::reject_nul_chars(text)?)),
    write: |value, _, out| out.push_str(original_text(value)),
    send: |value, out| out.extend_from_slice(original_text(value).as_bytes()),
    receive: |bytes| Ok(to_stored_value(binary::utf8(bytes)?)),
    modifier: None,
    casts: &[
        BaseCast { from: CITEXT_OID, to: oid::TEXT, kind: CastKind::Implicit, convert: Some(to_text) },
        BaseCast { from: CITEXT_OID, to: oid::VARCHAR, kind: CastKind::Implicit, convert: Some(to_text) },
        BaseCast { from: CITEXT_OID, to: oid::BPCHAR, kind: CastKind::Assignment, convert: Some(to_text) },
        BaseCast { from: oid::TEXT, to: CITEXT_OID, kind: CastKind::Assignment, convert: Some(from_text) },
        BaseCast { from: oid::VARCHAR, to: CITEXT_OID, kind: CastKind::Assignment, convert: Some(from_text) },
        BaseCast { from: oid::BPCHAR, to: CITEXT_OID, kind: CastKind::Assignment, convert: Some(from_text) },
        BaseCast { from: oid::NAME, to: CITEXT_OID, kind: CastKind::Assignment, convert: Some(from_text) },
    ],
};

fn to_stored_value(text: &str) -> Value {
    let folded = text.to_lowercase();
    let spelling = if folded == text { "" } else { text };
    Value::Bpchar(format!("{folded}\0{spelling}\0").into())
}

/// The text as it was given.
pub fn original_text(value: &Value) -> &str {
    let mut parts = value.as_str().unwrap_or_default().split('\0');
    let folded = parts.next().unwrap_or_default();
    parts.next().filter(|spelling| !spelling.is_empty()).unwrap_or(folded)
}

fn to_text(value: &Value, _: i32, _: &TypeContext) -> Result<Value> {
    Ok(original_text(value).into())
}

fn from_text(value: &Value, _: i32, _: &TypeContext) -> Result<Value> {
    Ok(to_stored_value(match value {
        Value::Bpchar(padded) => padded.trim_end_matches(' '),
        other => other.as_str().unwrap_or_default(),
    }))
}

impl Type {
    /// Whether this is `citext`, or a domain over it.
    pub fn is_citext(&self) -> bool {
        self.base().base_type() == Some(&CITEXT)
    }
}
