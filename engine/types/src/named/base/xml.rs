//! `xml`: text that is a well-formed document or fragment, stored as it was given.
//!
//! Invariant: the check expands no entity and opens nothing that a document names.

use super::BaseType;
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{Type, Value, interrupt};
use std::collections::BTreeSet;
use xmlparser::{ElementEnd, Reference, Stream, Token, Tokenizer};

/// Bounds the memory for the names of open elements.
const MAX_DEPTH: usize = 1_000;

/// XML content.
pub static XML: BaseType = BaseType {
    oid: 142,
    array_oid: 143,
    name: "xml",
    spelling: ("xml", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Text,
    parse: |text, _| parse_well_formed(crate::io::parse::reject_nul_chars(text)?),
    write: |value, _, out| write(value, out),
    send: |value, out| {
        let mut text = String::new();
        write(value, &mut text);
        out.extend(text.as_bytes());
    },
    receive: |bytes| parse_well_formed(binary::utf8(bytes)?),
    modifier: None,
    casts: &[],
};

fn invalid_xml_error(detail: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_XML_CONTENT, "invalid XML content").with_detail(detail.into())
}

/// A text with a DOCTYPE must be a document; any other may have text and several elements at its top.
fn parse_well_formed(text: &str) -> Result<Value> {
    let (mut start, mut is_document) = (0, false);
    for token in Tokenizer::from(text).map_while(Result::ok) {
        interrupt::spend(1)?;
        match token {
            Token::Declaration { span, .. } => start = span.end(),
            Token::Comment { .. } | Token::ProcessingInstruction { .. } => {}
            other => {
                is_document = matches!(other, Token::DtdStart { .. } | Token::EmptyDtd { .. });
                break;
            }
        }
    }
    let tokens = if is_document { Tokenizer::from(text) } else { Tokenizer::from_fragment(text, start..text.len()) };
    let mut checker = WellFormednessChecker::default();
    for token in tokens {
        interrupt::spend(1)?;
        checker.take(token.map_err(|error| invalid_xml_error(format!("The text is not well-formed: {error}.")))?)?;
    }
    match checker.open.last() {
        Some((_, name)) => Err(invalid_xml_error(format!("The element \"{name}\" is not closed."))),
        None if is_document && !checker.has_element => Err(invalid_xml_error("The document has no element.")),
        None => Ok(text.into()),
    }
}

/// The rules that span tokens, which the tokenizer leaves to its caller. A name is a prefix and a local part.
#[derive(Default)]
struct WellFormednessChecker<'t> {
    open: Vec<(&'t str, &'t str)>,
    attributes: BTreeSet<(&'t str, &'t str)>,
    entities: BTreeSet<&'t str>,
    /// A DTD elsewhere may declare any entity.
    has_external_dtd: bool,
    has_element: bool,
}

impl<'t> WellFormednessChecker<'t> {
    fn take(&mut self, token: Token<'t>) -> Result<()> {
        match token {
            Token::DtdStart { external_id, .. } | Token::EmptyDtd { external_id, .. } => {
                self.has_external_dtd = external_id.is_some();
            }
            Token::EntityDeclaration { name, .. } => self.entities.extend([name.as_str()]),
            Token::ProcessingInstruction { target, .. } if target.as_str().eq_ignore_ascii_case("xml") => {
                return Err(invalid_xml_error(
                    "The XML declaration must stand at the start, and begin with the version.",
                ));
            }
            Token::ElementStart { .. } if self.open.len() == MAX_DEPTH => {
                return Err(invalid_xml_error(format!("Elements are nested more than {MAX_DEPTH} levels deep.")));
            }
            Token::ElementStart { prefix, local, .. } => {
                self.open.push((prefix.as_str(), local.as_str()));
                self.attributes.clear();
                self.has_element = true;
            }
            Token::Attribute { prefix, local, value, .. } => {
                if !self.attributes.insert((prefix.as_str(), local.as_str())) {
                    return Err(invalid_xml_error(format!("The attribute \"{local}\" is given twice.")));
                }
                self.check_references(value.as_str())?;
            }
            Token::ElementEnd { end: ElementEnd::Empty, .. } => self.open.truncate(self.open.len().saturating_sub(1)),
            Token::ElementEnd { end: ElementEnd::Close(prefix, local), .. } => {
                let closed = self.open.pop().filter(|name| *name == (prefix.as_str(), local.as_str()));
                closed
                    .ok_or_else(|| invalid_xml_error(format!("The end tag \"{local}\" does not match a start tag.")))?;
            }
            Token::Text { text } => self.check_references(text.as_str())?,
            _ => {}
        }
        Ok(())
    }

    fn check_references(&self, text: &str) -> Result<()> {
        for (at, _) in text.match_indices('&') {
            interrupt::spend(1)?;
            match Stream::from(&text[at..]).consume_reference() {
                Ok(Reference::Entity(name)) if !self.has_external_dtd && !self.entities.contains(name) => {
                    return Err(invalid_xml_error(format!("The entity \"{name}\" is not declared.")));
                }
                // The tokenizer reads each number that is no character as this one.
                Ok(Reference::Char(char::REPLACEMENT_CHARACTER)) if !is_replacement_char_ref(&text[at..]) => {
                    return Err(invalid_xml_error("A reference has the number of no character."));
                }
                Ok(_) => {}
                Err(_) => return Err(invalid_xml_error("An ampersand must begin a reference, such as &amp;.")),
            }
        }
        Ok(())
    }
}

/// Whether a text begins with a reference to U+FFFD.
fn is_replacement_char_ref(text: &str) -> bool {
    let digits = text.trim_start_matches(['&', '#', 'x', '0']).split(';').next().unwrap_or_default();
    digits.eq_ignore_ascii_case("fffd") || digits == "65533"
}

/// The declaration loses its encoding, which need not be the client's. If it then says only what holds anyway, it is left out.
fn write(value: &Value, out: &mut String) {
    let text = value.as_str().unwrap_or_default();
    let first = if text.starts_with("<?xml") { Tokenizer::from(text).next() } else { None };
    let (version, standalone, rest) = match first {
        Some(Ok(Token::Declaration { version, standalone, span, .. })) => {
            (version.as_str(), standalone, &text[span.end()..])
        }
        _ => ("1.0", None, text),
    };
    let standalone = match standalone {
        None if version == "1.0" => return out.push_str(rest.strip_prefix('\n').unwrap_or(rest)),
        None => "",
        Some(true) => " standalone=\"yes\"",
        Some(false) => " standalone=\"no\"",
    };
    out.extend(["<?xml version=\"", version, "\"", standalone, "?>", rest]);
}
