//! The options of the plugin `pgoutput`.

use crate::history::slots::two_phase_unsupported_error;
use crate::settings::parse_boolean;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;

/// The newest version of the protocol. Versions after the first only add messages that a sender may do without.
const MAX_PROTOCOL_VERSION: u32 = 4;
/// Bytes of a name; longer ones are cut, as in SQL.
const MAX_NAME_BYTES: usize = 63;
const MAX_PUBLICATIONS: usize = 1_024;

/// The request of a consumer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamOptions {
    pub(super) publications: Vec<String>,
    pub(super) is_binary: bool,
}

impl StreamOptions {
    /// Reads the names and values that follow START_REPLICATION.
    pub fn parse(given: &[(String, Option<String>)]) -> Result<StreamOptions> {
        let (mut options, mut seen) = (StreamOptions::default(), BTreeSet::new());
        let (mut version, mut needed_version) = (None, 1);
        for (name, value) in given {
            if !seen.insert(name) {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            let text = value.as_deref().unwrap_or_default();
            let is_on = || {
                let unreadable = || Error::new(SqlState::SYNTAX_ERROR, format!("{name} requires a Boolean value"));
                value.as_deref().map_or(Some(true), parse_boolean).ok_or_else(unreadable)
            };
            match name.as_str() {
                "proto_version" => {
                    version = Some(text.parse::<u32>().map_err(|_| invalid_option_error("invalid proto_version"))?)
                }
                "publication_names" => options.publications = split_identifiers(text)?,
                "binary" => options.is_binary = is_on()?,
                // A transaction is read only after its commit, so none is ever sent ahead of it.
                "streaming" if text.eq_ignore_ascii_case("parallel") => needed_version = 4,
                "streaming" => needed_version = 1 + u32::from(is_on()?),
                // No statement emits logical messages.
                "messages" => is_on().map(|_| ())?,
                "origin" if text.eq_ignore_ascii_case("any") => {}
                "origin" if text.eq_ignore_ascii_case("none") => {
                    let hint = "Commits do not record whether a subscription has made them. Use origin = any.";
                    return Err(Error::unsupported("origin = none is not supported", hint));
                }
                "origin" => return Err(invalid_option_error(format!("unrecognized origin value: \"{text}\""))),
                "two_phase" if is_on()? => return Err(two_phase_unsupported_error()),
                "two_phase" => {}
                _ => return Err(invalid_option_error(format!("unrecognized pgoutput option: {name}"))),
            }
        }
        let version = version.ok_or_else(|| invalid_option_error("option \"proto_version\" missing"))?;
        if !(1..=MAX_PROTOCOL_VERSION).contains(&version) {
            let message =
                format!("client sent proto_version={version} but we only support protocol 1 to {MAX_PROTOCOL_VERSION}");
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        if version < needed_version {
            let message = format!(
                "requested proto_version={version} does not support streaming, need {needed_version} or higher"
            );
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        if options.publications.is_empty() {
            return Err(invalid_option_error("publication_names parameter missing"));
        }
        Ok(options)
    }
}

fn invalid_option_error(message: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// Splits a list of identifiers at its commas. Those without quotes are folded to lower case.
fn split_identifiers(list: &str) -> Result<Vec<String>> {
    let malformed = || Error::new(SqlState::INVALID_NAME, "invalid publication_names syntax");
    let (mut names, mut rest) = (Vec::new(), list.trim());
    while !rest.is_empty() {
        let mut name = String::new();
        if rest.starts_with('"') {
            while let Some(quoted) = rest.strip_prefix('"') {
                let (part, behind) = quoted.split_once('"').ok_or_else(malformed)?;
                name.push_str(part);
                name.extend(behind.starts_with('"').then_some('"'));
                rest = behind;
            }
        } else {
            let end = rest.find(|it: char| it == ',' || it.is_whitespace()).unwrap_or(rest.len());
            (name, rest) = (rest[..end].to_ascii_lowercase(), &rest[end..]);
        }
        name.truncate(name.floor_char_boundary(MAX_NAME_BYTES));
        rest = match rest.trim_start().strip_prefix(',').map(str::trim_start) {
            Some(more) if !more.is_empty() && !name.is_empty() => more,
            None if rest.is_empty() && !name.is_empty() => rest,
            _ => return Err(malformed()),
        };
        names.push(name);
        if names.len() > MAX_PUBLICATIONS {
            let message = format!("a stream can have at most {MAX_PUBLICATIONS} publications");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
    }
    Ok(names)
}
