//! The file of a cluster's secrets: one a line, and several while one replaces another.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;

use ring::hmac;

use crate::runtime::Runtime;

/// The fewest characters of a secret.
const MIN_SECRET_CHARS: usize = 32;
/// The most secrets in a file.
const MAX_SECRETS: usize = 16;
const MAX_FILE_BYTES: u64 = 64 << 10;

/// A file of secrets. It is read for each connection, so a change takes effect at once.
#[derive(Clone, Debug)]
pub struct SecretFile(PathBuf);

/// Why a file of secrets cannot be used. No message shows any of its content.
#[derive(Debug, thiserror::Error)]
#[error("the secret file {} {problem}", path.display())]
pub struct SecretError {
    path: PathBuf,
    problem: String,
}

impl SecretFile {
    /// Checks that the file can be used now.
    ///
    /// # Errors
    /// It cannot be read, has no secret, or has a line that is none.
    pub fn open(path: impl Into<PathBuf>) -> Result<Self, SecretError> {
        let file = Self(path.into());
        file.read().map(|_| file)
    }

    /// A file that need not exist yet. Connections are refused while it cannot be used.
    #[must_use]
    pub fn unchecked(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    /// A new secret: 256 random bits in hexadecimal.
    #[must_use]
    pub fn generate_secret(runtime: &Runtime) -> String {
        runtime.random_bytes::<32>().iter().map(|byte| format!("{byte:02x}")).collect()
    }

    /// The secrets of this moment, read on a thread that may block.
    pub(super) async fn read_keys(&self, runtime: &Runtime) -> Result<Vec<hmac::Key>, SecretError> {
        let file = self.clone();
        runtime.run_blocking(move || file.read()).await.unwrap_or_else(|| Err(self.error("was not read".to_owned())))
    }

    fn read(&self) -> Result<Vec<hmac::Key>, SecretError> {
        let mut content = Vec::new();
        let read = File::open(&self.0).and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut content));
        read.map_err(|error| self.error(format!("cannot be read: {error}")))?;
        let secrets = parse_secrets(&content).map_err(|problem| self.error(problem))?;
        Ok(secrets.into_iter().map(|secret| hmac::Key::new(hmac::HMAC_SHA256, secret)).collect())
    }

    fn error(&self, problem: String) -> SecretError {
        SecretError { path: self.0.clone(), problem }
    }
}

/// The lines that are not blank, without the white space around them.
fn parse_secrets(content: &[u8]) -> Result<Vec<&[u8]>, String> {
    if content.len() as u64 > MAX_FILE_BYTES {
        return Err(format!("is larger than {} KiB", MAX_FILE_BYTES >> 10));
    }
    let mut secrets = Vec::new();
    for (number, line) in (1..).zip(content.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii)) {
        if !line.iter().all(|byte| (b' '..=b'~').contains(byte)) {
            return Err(format!("has other characters than printable ASCII in line {number}"));
        }
        match line.len() {
            0 => {}
            1..MIN_SECRET_CHARS => {
                return Err(format!("has fewer than {MIN_SECRET_CHARS} characters in line {number}"));
            }
            _ => secrets.push(line),
        }
    }
    match secrets.len() {
        0 => Err("is empty".to_owned()),
        1..=MAX_SECRETS => Ok(secrets),
        _ => Err(format!("has more than {MAX_SECRETS} secrets")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_a_secret_or_the_file_is_refused() {
        let (drawn, shortest) = (SecretFile::generate_secret(&Runtime::seeded(1)), "x".repeat(MIN_SECRET_CHARS));
        let two = format!("{drawn}\r\n\n  {shortest}");
        assert_eq!(parse_secrets(two.as_bytes()).unwrap(), [drawn.as_bytes(), shortest.as_bytes()]);
        for (content, problem) in [
            (" \n".to_owned(), "is empty"),
            (format!("{drawn}\n{}", &shortest[1..]), "has fewer than 32 characters in line 2"),
            (format!("{drawn}é"), "has other characters than printable ASCII in line 1"),
            (format!("{drawn}\n").repeat(MAX_SECRETS + 1), "has more than 16 secrets"),
            (drawn.repeat(2_000), "is larger than 64 KiB"),
        ] {
            assert_eq!(parse_secrets(content.as_bytes()).unwrap_err(), problem);
        }
    }
}
