//! Connection strings as libpq reads them: URLs and `keyword=value` pairs, completed by a service file and the
//! environment.
//!
//! ```text
//!   postgres://user:password@host:port,host:port/database?keyword=value&keyword=value
//!   host=db port=7432 options='-c search_path=shop'
//! ```
//! Invariant: no error quotes a value, or a word that may be part of one: it could be a password.

use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Every keyword of libpq, with the variable of the environment that stands in for it.
const KEYWORDS: [(&str, &str); 41] = [
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("service", "PGSERVICE"),
    ("options", "PGOPTIONS"),
    ("application_name", "PGAPPNAME"),
    ("fallback_application_name", ""),
    ("replication", ""),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("target_session_attrs", "PGTARGETSESSIONATTRS"),
    ("load_balance_hosts", "PGLOADBALANCEHOSTS"),
    ("require_auth", "PGREQUIREAUTH"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("sslmode", "PGSSLMODE"),
    ("requiressl", "PGREQUIRESSL"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslcertmode", "PGSSLCERTMODE"),
    // Refused if their value demands something that this client cannot do.
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("gssencmode", "PGGSSENCMODE"),
    // Without effect: this client reads no encrypted key and uses no Unix socket, and its sessions are in UTF-8.
    ("sslpassword", ""),
    ("sslsni", ""),
    ("sslcompression", ""),
    ("requirepeer", ""),
    ("krbsrvname", ""),
    ("gsslib", ""),
    ("client_encoding", ""),
    ("keepalives", ""),
    ("keepalives_idle", ""),
    ("keepalives_interval", ""),
    ("keepalives_count", ""),
    ("tcp_user_timeout", ""),
];

/// Reads a variable of the environment.
pub type EnvReader<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The values of a connection string, by keyword.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Conninfo(BTreeMap<&'static str, String>);

fn keyword(word: &str) -> Option<&'static str> {
    // The name that earlier releases took.
    let word = if word == "keepalives_retries" { "keepalives_count" } else { word };
    KEYWORDS.iter().map(|(keyword, _)| *keyword).find(|keyword| *keyword == word)
}

/// Whether the text is meant as a connection string, even a malformed one.
pub fn is_conninfo(text: &str) -> bool {
    let mut before_signs = text.split('=').rev().skip(1);
    text.contains("://") || before_signs.any(|part| part.split_whitespace().last().and_then(keyword).is_some())
}

/// A connection string as `keyword=value` pairs, without its passwords, certificate and key; empty if it is malformed.
pub fn without_password(text: &str) -> String {
    let secrets = ["password", "sslpassword", "sslcert", "sslkey"];
    Conninfo::of_text(text).map(|info| info.without(&secrets).text()).unwrap_or_default()
}

impl Conninfo {
    fn of_text(text: &str) -> Result<Conninfo, String> {
        let mut info = Conninfo::default();
        match text.split_once("://") {
            Some(("postgres" | "postgresql", rest)) => info.read_url(rest)?,
            Some((scheme, _)) if !scheme.contains('=') => return Err("a URL must begin with postgres://".to_owned()),
            _ => info.read_pairs(text)?,
        }
        Ok(info)
    }

    /// Reads a URL or pairs that name no service and no password file.
    pub fn parse_standalone(text: &str) -> Result<Conninfo, String> {
        let info = Conninfo::of_text(text)?;
        match ["service", "passfile"].into_iter().find(|keyword| info.get(keyword).is_some()) {
            Some(keyword) => Err(format!("{keyword} is not supported here; give all values in the connection string")),
            None => Ok(info),
        }
    }

    /// Reads a URL or pairs; what they leave open is taken from their service, then from the environment.
    pub fn read(text: &str, environment: EnvReader<'_>) -> Result<Conninfo, String> {
        let mut info = Conninfo::of_text(text)?;
        if let Some(service) = info.get("service").map(str::to_owned).or_else(|| environment("PGSERVICE")) {
            let file = file_or_home_default(environment("PGSERVICEFILE"), ".pg_service.conf", environment);
            let text = file.and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
            info.0 = Conninfo::of_service(&text, &service)?.0.into_iter().chain(info.0).collect();
        }
        for (keyword, variable) in KEYWORDS.iter().filter(|(_, variable)| !variable.is_empty()) {
            if let Some(value) = environment(variable) {
                info.0.entry(keyword).or_insert(value);
            }
        }
        Ok(info)
    }

    /// A value that is not empty.
    pub fn get(&self, keyword: &str) -> Option<&str> {
        self.0.get(keyword).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Takes keywords out.
    #[must_use]
    pub fn without(mut self, keywords: &[&str]) -> Conninfo {
        self.0.retain(|keyword, _| !keywords.contains(keyword));
        self
    }

    /// Gives a keyword a value, unless it has one.
    #[must_use]
    pub fn or(mut self, keyword: &'static str, value: &str) -> Conninfo {
        if self.get(keyword).is_none() {
            self.0.insert(keyword, value.to_owned());
        }
        self
    }

    /// All values as `keyword=value` pairs, passwords among them.
    pub fn text(&self) -> String {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.,:/".contains(c);
        let pair = |(keyword, value): (&&str, &String)| match !value.is_empty() && value.chars().all(is_plain) {
            true => format!("{keyword}={value}"),
            false => format!("{keyword}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'")),
        };
        self.0.iter().map(pair).collect::<Vec<_>>().join(" ")
    }

    /// Maps the value of `keyword` to one of `words`.
    pub(crate) fn parse_choice<T: Copy>(&self, keyword: &str, words: &[(&str, T)]) -> Result<Option<T>, String> {
        let Some(value) = self.get(keyword) else { return Ok(None) };
        let found = words.iter().find(|(word, _)| *word == value).map(|(_, meaning)| Some(*meaning));
        found.ok_or_else(|| {
            let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            format!("{keyword} must be one of: {}", words.join(", "))
        })
    }

    fn set(&mut self, word: &str, value: String) -> Result<(), String> {
        let is_behind_password = self.0.contains_key("password");
        let unknown = || match is_behind_password {
            true => "a keyword behind the password is unknown".to_owned(),
            false => format!("the keyword \"{word}\" is unknown"),
        };
        self.0.insert(keyword(word).ok_or_else(unknown)?, value);
        Ok(())
    }

    fn read_pairs(&mut self, text: &str) -> Result<(), String> {
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let pair = rest.split_once('=').map(|(word, value)| (word.trim_end(), value.trim_start()));
            let pair = pair.filter(|(word, _)| !word.contains(char::is_whitespace));
            let (word, text) = pair.ok_or("a keyword lacks its \"=\"; a value with spaces needs single quotes")?;
            let (value, behind) = split_first_value(text)?;
            self.set(word, value)?;
            rest = behind.trim_start();
        }
        Ok(())
    }

    /// Reads what follows `://`.
    fn read_url(&mut self, url: &str) -> Result<(), String> {
        let (login, rest) = split_login(url);
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (place, options) = rest.split_once('?').unwrap_or((rest, ""));
        let (servers, database) = place.split_once('/').unwrap_or((place, ""));
        let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.split(',').map(split_port).unzip();
        let (hosts, ports) = (hosts.join(","), ports.join(","));
        let parts = [("user", user), ("password", password), ("host", &hosts), ("port", &ports), ("dbname", database)];
        for (keyword, text) in parts.into_iter().filter(|(_, text)| !text.trim_matches(',').is_empty()) {
            self.0.insert(keyword, percent_decode(text)?);
        }
        for option in options.split('&').filter(|option| !option.is_empty()) {
            match option.split_once('=').ok_or("an option of the URL lacks its \"=\"")? {
                // The word may be a part of a password that has a raw `/` and `?`.
                (word, _) if options.contains('@') && word != "ssl" && keyword(&percent_decode(word)?).is_none() => {
                    return Err("an option of the URL is unknown, or its password is not percent-encoded".to_owned());
                }
                // As JDBC writes it.
                ("ssl", "true") => self.set("sslmode", "require".to_owned())?,
                (word, value) => self.set(&percent_decode(word)?, percent_decode(value)?)?,
            }
        }
        Ok(())
    }

    /// The section `[service]` of a service file.
    fn of_service(file: &str, service: &str) -> Result<Conninfo, String> {
        let head = format!("[{service}]");
        let mut lines = file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines.find(|line| *line == head).ok_or_else(|| format!("the service \"{service}\" is not defined"))?;
        let mut info = Conninfo::default();
        for line in lines.take_while(|line| !line.starts_with('[')) {
            let (word, value) = line.split_once('=').ok_or("a line of the service file lacks its \"=\"")?;
            info.set(word.trim(), value.trim().to_owned())?;
        }
        Ok(info)
    }
}

/// The named file, or else the file `name` in the home directory.
pub(crate) fn file_or_home_default(named: Option<String>, name: &str, environment: EnvReader<'_>) -> Option<PathBuf> {
    named.map(PathBuf::from).or_else(|| Some(PathBuf::from(environment("HOME")?).join(name)))
}

/// Splits `text` into its first value and the rest.
fn split_first_value(text: &str) -> Result<(String, &str), String> {
    let quoted = text.strip_prefix('\'');
    let (mut value, mut chars) = (String::new(), quoted.unwrap_or(text).chars());
    loop {
        match chars.next() {
            Some('\\') => value.extend(chars.next()),
            Some('\'') if quoted.is_some() => break,
            Some(c) if c.is_whitespace() && quoted.is_none() => break,
            Some(c) => value.push(c),
            None if quoted.is_some() => return Err("a quote is not closed".to_owned()),
            None => break,
        }
    }
    Ok((value, chars.as_str()))
}

/// Splits a URL into `user:password` and the part after the `@`. A password may hold a raw `@` or `/`, although it
/// should be encoded.
fn split_login(url: &str) -> (&str, &str) {
    let before = |end: char| url.split(end).next().unwrap_or(url);
    let at = before('?').rfind('@').or_else(|| before('/').rfind('@'));
    at.map_or(("", url), |at| (&url[..at], &url[at + 1..]))
}

/// Host and port of `host:port` or `[address]:port`; the port may be missing.
fn split_port(server: &str) -> (&str, &str) {
    match server.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, port)) => (address, port.strip_prefix(':').unwrap_or(port)),
        None => server.split_once(':').unwrap_or((server, "")),
    }
}

fn percent_decode(text: &str) -> Result<String, String> {
    let text = percent_decode_str(text).decode_utf8().map_err(|_| "a part of the URL is not UTF-8")?;
    Ok(text.into_owned())
}

/// The password that the text of a password file has for host, port, database and user.
pub(crate) fn lookup_passfile_password(file: &str, wanted: [&str; 4]) -> Option<String> {
    file.lines().filter(|line| !line.starts_with('#')).find_map(|line| {
        let (mut fields, mut chars) = (vec![String::new()], line.chars());
        while let Some(c) = chars.next() {
            match c {
                ':' => fields.push(String::new()),
                '\\' => fields.last_mut()?.extend(chars.next()),
                c => fields.last_mut()?.push(c),
            }
        }
        let fits = fields.iter().zip(wanted).all(|(field, wanted)| field == "*" || field == wanted);
        fields.into_iter().nth(4).filter(|_| fits)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<String, String> {
        let environment = |name: &str| (name == "PGUSER").then(|| "eve".to_owned());
        let pairs = Conninfo::read(text, &environment)?.0.into_iter().map(|(word, value)| format!("{word}={value}"));
        Ok(pairs.collect::<Vec<_>>().join(";"))
    }

    #[test]
    fn urls_and_pairs_say_the_same() {
        for (text, expected) in [
            ("postgres://", "user=eve"),
            ("postgresql://ann:p%20w@a:1,[::1]/b%2F", "dbname=b/;host=a,::1;password=p w;port=1,;user=ann"),
            (
                r"dbname = b/ host=a,::1 password='p w' port=1, user=\ann",
                "dbname=b/;host=a,::1;password=p w;port=1,;user=ann",
            ),
            ("postgres://ann:p/@w@a", "host=a;password=p/@w;user=ann"),
            (
                "postgres://a/?options=-c%20x%3Dy&application_name=a@b",
                "application_name=a@b;host=a;options=-c x=y;user=eve",
            ),
            ("postgres://a?ssl=true&host=b", "host=b;sslmode=require;user=eve"),
            (r"password='it\'s://' user=''", "password=it's://;user="),
        ] {
            assert_eq!(read(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn no_error_shows_a_password() {
        for text in [
            "postgress://ann:secret@a",
            "postgres://ann:secret@a?nope=1",
            "postgres://ann:a?secret@a?nope",
            "postgres://ann:a/b?secret=c@a",
            "password=my secret",
            "password=my secret=1",
            "password='secret",
        ] {
            assert!(is_conninfo(text) && !read(text).unwrap_err().contains("secret"), "{text}");
        }
        assert!(!["./bank", "year=2024", "host", "./host=a"].into_iter().any(is_conninfo));
    }

    #[test]
    fn a_string_is_shown_without_its_password() {
        assert_eq!(
            without_password("postgres://ann:secret@a:1/b?sslpassword=secret"),
            "dbname=b host=a port=1 user=ann"
        );
        assert_eq!(without_password("password='secret"), "");
        let info = Conninfo::of_text(r"password='it\'s \\ =' user='' options=a://b").unwrap();
        assert!(Conninfo::of_text(&info.text()).unwrap() == info);
    }

    #[test]
    fn services_and_passwords_come_from_files() {
        let file = "# ours\n[other]\nhost=x\n[shop]\nhost=db\n\nport=1\n[last]\nuser=y\n";
        let info = Conninfo::of_service(file, "shop").unwrap();
        assert_eq!(["host", "port", "user"].map(|word| info.get(word)), [Some("db"), Some("1"), None]);
        assert!(Conninfo::of_service(file, "none").is_err());
        let file = "#db:*:*:*:no\ndb:1:*:bob:no\n*:7432:*:ann:a\\:b\n";
        assert_eq!(lookup_passfile_password(file, ["db", "7432", "shop", "ann"]).as_deref(), Some("a:b"));
        assert_eq!(lookup_passfile_password(file, ["db", "1", "shop", "ann"]), None);
    }
}
