//! Files that are mistaken for scripts or CSV, recognized by their beginnings.

use crate::client::SqlError;
use std::io::Read;
use std::path::Path;

pub(super) const GZIP_SIGNATURE: &[u8] = b"\x1f\x8b";

/// Signatures of binary files: offset, bytes, and advice for such a file.
const BINARY_FILE_SIGNATURES: [(usize, &[u8], &str); 15] = [
    (0, b"\xff\xfe\0\0", "it is in UTF-32; save it as UTF-8"),
    (0, b"\0\0\xfe\xff", "it is in UTF-32; save it as UTF-8"),
    (0, GZIP_SIGNATURE, "it is compressed with gzip; pipe it through zcat"),
    (0, b"\xfd7zXZ\0", "it is compressed with xz; pipe it through xzcat"),
    (0, b"\x28\xb5\x2f\xfd", "it is compressed with zstd; pipe it through zstdcat"),
    (0, b"\x04\x22\x4d\x18", "it is compressed with lz4; pipe it through lz4cat"),
    (4, b"1AY&SY", "it is compressed with bzip2; pipe it through bzcat"),
    (0, b"7z\xbc\xaf\x27\x1c", "it is a 7z archive; unpack it"),
    (0, b"PK\x03\x04", "it is a workbook or a zip archive; save it as CSV, or unpack it"),
    (0, b"\xd0\xcf\x11\xe0", "it is a workbook of Excel; save it as CSV"),
    (0, b"PAR1\x15", "it is a Parquet file; convert it to CSV"),
    (0, b"PGDMP\x01", "it is an archive of pg_dump; load it with pg_restore"),
    (0, b"toc.dat\0", "it is a tar archive of pg_dump; load it with pg_restore"),
    (257, b"ustar", "it is a tar archive; unpack it"),
    (0, b"SQLite format 3\0", "it is a database of SQLite; move it in with quorate import"),
];

/// First lines of the dumps of other databases.
const FOREIGN_DUMP_HEADERS: [(&str, &str); 7] = [
    ("PRAGMA foreign_keys=OFF;", "SQLite"),
    ("/* WARNING: Script requires that SQLITE", "SQLite"),
    ("-- MySQL dump", "MySQL"),
    ("-- phpMyAdmin SQL Dump", "MySQL"),
    ("/*!40", "MySQL"),
    ("-- MariaDB dump", "MariaDB"),
    ("/*M!", "MariaDB"),
];

/// The kind of a binary file with this beginning; `None` if it may be text.
pub(super) fn detect_binary_format(start: &[u8]) -> Option<&'static str> {
    // The header of a tar archive is padded with zeros; a text may have the same word in the same place.
    let fits = |at: usize, signature: &[u8]| {
        start.get(at..).is_some_and(|rest| rest.starts_with(signature)) && (at < 100 || start[..at].contains(&0))
    };
    BINARY_FILE_SIGNATURES.iter().find(|(at, signature, _)| fits(*at, signature)).map(|(.., what)| *what)
}

/// The kind of a binary file; `None` if it may be text.
pub fn detect_binary_file(path: &Path) -> Option<&'static str> {
    let mut start = Vec::new();
    std::fs::File::open(path).ok()?.take(512).read_to_end(&mut start).ok()?;
    detect_binary_format(&start)
}

/// The database whose dumps begin with this line.
pub(super) fn detect_dump_source(first_line: &str) -> Option<&'static str> {
    let line = first_line.trim_start_matches('\u{feff}');
    FOREIGN_DUMP_HEADERS.iter().find(|(start, _)| line.starts_with(start)).map(|(_, database)| *database)
}

/// Adds to an error that its real cause is a dump of another database system.
pub(super) fn with_foreign_dump_hint(database: &str, error: SqlError) -> SqlError {
    let message = format!("this is a dump of {database}, whose SQL is not PostgreSQL's: {}", error.message);
    SqlError { message, ..error }.with_hint(match database {
        "SQLite" => "Move it in with `quorate import`.",
        _ => "Create the tables in PostgreSQL's dialect, and load the rows as CSV with .import.",
    })
}
