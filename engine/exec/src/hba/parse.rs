//! From the fields of a line to a rule. A part of PostgreSQL's format that is missing here is refused, since a rule
//! that was skipped could be the one that keeps a client out.

use super::tokens::{Token, logical_lines, split_fields};
use super::{AuthMethod, ConnectionType, HbaRule, HbaRules, IpNetwork, NamePattern};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::{MAX_NAME_BYTES, truncate_name};
use std::net::IpAddr;

/// Maximum bytes of the text, which every node keeps in memory. Some 4,000 rules fit.
pub const MAX_HBA_TEXT_BYTES: usize = 256 << 10;

const RULE_HINT: &str = "A rule has a type, databases, roles, an address and a method: \
                         hostssl all all 10.0.0.0/8 scram-sha-256";
const ADDRESS_HINT: &str = "Write all, an address with a length such as 10.0.0.0/8, or an address and a mask.";
const NAMES_HINT: &str = "List the names, separated by commas.";

/// The fields of a line that are still to be read.
type Fields = std::vec::IntoIter<Vec<Token>>;

/// The fault of a line, and its remedy.
struct LineError {
    message: String,
    hint: &'static str,
}

type LineResult<T> = std::result::Result<T, LineError>;

fn fail<T>(message: impl Into<String>, hint: &'static str) -> LineResult<T> {
    Err(LineError { message: message.into(), hint })
}

impl HbaRules {
    /// Reads a text in the format of `pg_hba.conf`.
    ///
    /// # Errors
    /// F0000 for the first line that is wrong or not supported, and for a text without rules; 54000 beyond
    /// [`MAX_HBA_TEXT_BYTES`].
    pub fn parse(text: &str) -> Result<HbaRules> {
        if text.len() > MAX_HBA_TEXT_BYTES {
            let message = format!("access rules are limited to {} KiB", MAX_HBA_TEXT_BYTES >> 10);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .with_hint("Name groups as +role, and ranges of addresses."));
        }
        let mut rules = Vec::new();
        for (number, line) in logical_lines(text) {
            rules.extend(parse_line(number, &line).map_err(|LineError { message, hint }| {
                Error::new(SqlState::CONFIG_FILE_ERROR, format!("line {number} of the access rules: {message}"))
                    .with_hint(hint)
            })?);
        }
        // A script that fails to read its file passes an empty text, which must not open the cluster.
        if rules.is_empty() {
            return Err(Error::new(SqlState::CONFIG_FILE_ERROR, "the access rules contain no entries")
                .with_hint("To remove the rules: SELECT quorate.set_hba_rules(NULL)."));
        }
        Ok(HbaRules { text: text.to_owned(), rules })
    }
}

/// The rule of a line; `None` if it is blank or a comment.
fn parse_line(line_number: usize, line: &str) -> LineResult<Option<HbaRule>> {
    let Some(fields) = split_fields(line) else {
        return fail("a quote is not closed", "Inside quotes, write a quote twice.");
    };
    if fields.is_empty() {
        return Ok(None);
    }
    let fields = &mut fields.into_iter();
    let connection_type = parse_connection_type(&next_token(fields, "connection type")?.text)?;
    let databases = next_list(fields, "database")?.into_iter().map(parse_database).collect::<LineResult<_>>()?;
    let roles = next_list(fields, "role")?.into_iter().map(parse_role).collect::<LineResult<_>>()?;
    let network = parse_network(fields)?;
    let method = parse_method(&next_token(fields, "authentication method")?.text)?;
    let needs_certificate = parse_options(fields)? || method == Some(AuthMethod::Certificate);
    if needs_certificate && connection_type != ConnectionType::HostSsl {
        return fail("cert and clientcert need the connection type hostssl", "Begin the rule with hostssl.");
    }
    Ok(Some(HbaRule { line_number, connection_type, databases, roles, network, method, needs_certificate }))
}

fn next_list(fields: &mut Fields, field: &str) -> LineResult<Vec<Token>> {
    fields.next().map_or_else(|| fail(format!("the line ends before the {field}"), RULE_HINT), Ok)
}

fn next_token(fields: &mut Fields, field: &str) -> LineResult<Token> {
    match <[Token; 1]>::try_from(next_list(fields, field)?) {
        Ok([token]) => Ok(token),
        Err(_) => fail(format!("multiple values specified for the {field}"), "Write a rule for each of them."),
    }
}

fn parse_connection_type(word: &str) -> LineResult<ConnectionType> {
    match word {
        "host" => Ok(ConnectionType::Host),
        "hostssl" => Ok(ConnectionType::HostSsl),
        "hostnossl" => Ok(ConnectionType::HostNoSsl),
        "local" => fail("connection type \"local\" is not supported", "Remove the line: there are no Unix sockets."),
        _ => fail(format!("connection type \"{word}\" is not supported"), "Use host, hostssl or hostnossl."),
    }
}

fn parse_database(token: Token) -> LineResult<NamePattern> {
    match token.text.as_str() {
        _ if token.is_quoted => parse_name(token).map(NamePattern::Exact),
        "all" => Ok(NamePattern::All),
        "sameuser" => Ok(NamePattern::SameUser),
        "replication" => fail(
            "database \"replication\" is not supported",
            "Remove it: it stands for physical replication. Logical replication matches the name of its database.",
        ),
        word @ ("samerole" | "samegroup") => fail(format!("database \"{word}\" is not supported"), NAMES_HINT),
        _ => parse_name(token).map(NamePattern::Exact),
    }
}

fn parse_role(token: Token) -> LineResult<NamePattern> {
    match token.text.strip_prefix('+') {
        _ if token.is_quoted => parse_name(token).map(NamePattern::Exact),
        Some(group) => parse_name(Token { text: group.to_owned(), is_quoted: false }).map(NamePattern::MemberOf),
        None if token.text == "all" => Ok(NamePattern::All),
        None => parse_name(token).map(NamePattern::Exact),
    }
}

/// The name of a role or a database. A name that none can have is refused, since its rule would never match.
fn parse_name(Token { text, is_quoted }: Token) -> LineResult<String> {
    match text.chars().next() {
        None => fail("a name is empty", "A group is written without a space: +admins."),
        Some('@') if !is_quoted => fail(format!("the file \"{text}\" cannot be included"), NAMES_HINT),
        Some('/') => fail(format!("the regular expression \"{text}\" is not supported"), NAMES_HINT),
        _ if text.len() > MAX_NAME_BYTES => fail(
            format!("the name \"{}...\" is longer than {MAX_NAME_BYTES} bytes", truncate_name(&text)),
            "Write the name as the catalog has it.",
        ),
        _ => Ok(text),
    }
}

/// Reads the address, and the mask if that is a field of its own. `None` stands for `all`.
fn parse_network(fields: &mut Fields) -> LineResult<Option<IpNetwork>> {
    let Token { text, is_quoted } = next_token(fields, "address")?;
    let network = match text.as_str() {
        "all" if !is_quoted => return Ok(None),
        _ if text.contains('/') => text.parse(),
        _ if text.parse::<IpAddr>().is_ok() => IpNetwork::with_mask(&text, &next_token(fields, "mask")?.text),
        _ => Err(format!("\"{text}\" is no IP address; host names, samehost and samenet are not supported")),
    };
    network.map(Some).or_else(|message| fail(message, ADDRESS_HINT))
}

/// Reads the method. `None` stands for `reject`.
fn parse_method(word: &str) -> LineResult<Option<AuthMethod>> {
    match word {
        "scram-sha-256" => Ok(Some(AuthMethod::Password)),
        "cert" => Ok(Some(AuthMethod::Certificate)),
        "reject" => Ok(None),
        _ => fail(format!("authentication method \"{word}\" is not supported"), "Use scram-sha-256, cert or reject."),
    }
}

/// Reads the rest of the line, and returns whether it asks for a certificate.
fn parse_options(fields: &mut Fields) -> LineResult<bool> {
    let mut needs_certificate = false;
    for Token { text, .. } in fields.flatten() {
        if text != "clientcert=verify-full" {
            // The value is left out, since it may be the password of a directory server.
            let name = text.split('=').next().unwrap_or_default();
            let hint = "The only option is clientcert=verify-full.";
            return fail(format!("authentication option \"{name}\" is not supported in this form"), hint);
        }
        needs_certificate = true;
    }
    Ok(needs_certificate)
}
