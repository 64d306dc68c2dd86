//! Scripts and data as editors and spreadsheets save them: the same result, or a message that names the cause.

mod formats;
mod queries;
mod target;
mod types;

use crate::support::{Ran, pipe, quorate};
use std::process::Stdio;

const CREATE: &str = "create table t (name text, n int)";

/// Runs commands, going on after errors, in a folder with these files under the names 0, 1, ...
fn with_files(files: &[impl AsRef<[u8]>], commands: &str) -> Ran {
    let place = tempfile::tempdir().unwrap();
    for (name, bytes) in files.iter().enumerate() {
        std::fs::write(place.path().join(name.to_string()), bytes).unwrap();
    }
    let args = ["sql", "-q", "--keep-going", "--format", "raw", "-e", CREATE, "-e", commands];
    quorate().args(args).current_dir(place.path()).stdin(Stdio::null()).output().unwrap().into()
}

/// A folder with these files.
fn folder(files: &[(&str, &[u8])]) -> tempfile::TempDir {
    let place = tempfile::tempdir().unwrap();
    files.iter().for_each(|(name, bytes)| std::fs::write(place.path().join(name), bytes).unwrap());
    place
}

/// Runs commands, going on after errors, in a folder with these files.
fn with_named_files(files: &[(&str, &[u8])], commands: &str) -> Ran {
    let (place, args) = (folder(files), ["sql", "-q", "--keep-going", "--format", "raw", "-e", commands]);
    quorate().args(args).current_dir(place.path()).stdin(Stdio::null()).output().unwrap().into()
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut packed, text.as_bytes()).unwrap();
    packed.finish().unwrap()
}

/// The text in each form that is recognized without an option.
fn saved(text: &str) -> Vec<Vec<u8>> {
    let endings = ["\n", "\r\n", "\r"].map(|ending| text.replace('\n', ending));
    let marked = endings.into_iter().flat_map(|text| [format!("\u{feff}{text}"), text]);
    let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
    marked
        .flat_map(|text| [utf16(&text, u16::to_le_bytes), utf16(&text, u16::to_be_bytes), text.into_bytes()])
        .collect()
}

#[test]
fn scripts_have_the_same_results_and_lines_in_every_form() {
    let files = saved(
        "\\set n 2\n-- it's\ncopy t from stdin;\né€\t2\n\\.\ndelete from t -- all?\nwhere n = :n returning name;\nselect\nnope;",
    );
    let ran = with_files(&files, &(0..files.len()).map(|name| format!("\\i {name}\n")).collect::<String>());
    assert_eq!(ran.out, "é€\n".repeat(files.len()));
    assert_eq!(
        ran.err.matches(":9: ERROR:  42703: column \"nope\" does not exist\nLINE 2: nope;\n").count(),
        files.len(),
        "{ran:?}"
    );
}

#[test]
fn csv_has_the_same_rows_in_every_form() {
    let files = saved("\"é,€\",1\n😀,\n");
    let load: String =
        (0..files.len()).map(|name| format!("\\copy t from '{name}'(format csv)\n.import {name} t\n")).collect();
    let ran = with_files(&files, &format!("{load}select name, n, count(*) from t group by 1, 2 order by 1"));
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("é,€|1|36\n😀||36\n", ""));
}

#[test]
fn windows_1252_is_named_and_never_guessed() {
    let files = [&b"\x80,1\n"[..], b"\nselect '\x80';", b"set client_encoding = win1252;\nselect '\x80';"];
    let refused = with_files(&files, "\\copy t from 0 csv\n\\i 1");
    assert!(refused.err.contains("ENCODING 'WIN1252'") && refused.err.contains("--encoding win1252"), "{refused:?}");
    assert!(refused.err.contains("1:2: ERROR:  22021") && refused.code == 1, "{refused:?}");
    let load =
        "\\i 2\n\\encoding cp1252\n\\i 1\n\\copy t from 0 csv\n\\copy t from 0 csv encoding 'win1252'\n.import 0 t";
    assert_eq!(with_files(&files, &format!("{load}\nselect name from t")).out, "€\n".repeat(5));
}

#[test]
fn an_argument_copies_from_standard_input() {
    let ran = pipe(["sql", "-e", CREATE, "-e", "copy t from stdin csv; copy t to stdout\n"], "a,1\n\\.\nb,2\n");
    assert_eq!(ran.out, "CREATE TABLE\nCOPY 1\na\t1\n");
    assert_eq!(ran.err, "WARNING:  the data after the end marker \\. on line 2 were not copied\n");
    let ran = pipe(["sql", "-e", CREATE, "-e", "copy t from stdin csv header"], "a,1");
    assert!(ran.err.starts_with("WARNING:  no rows were copied from 1 line\n"), "{ran:?}");
    assert!(with_files(&["copy t from stdin;\n"], "\\i 0").err.contains("the script ends after the COPY"));
}

#[test]
fn a_copy_that_fails_keeps_no_row_and_runs_no_data() {
    let rows = "select 'data' as a_rather_long_name_of_a_column;\t1\n".repeat(1500);
    let script = format!("copy t from stdin;\n{rows}a\tx\n{rows}{rows}\\.\ncopy nope from stdin;\n{rows}\\.\n");
    let cut_short = rows.encode_utf16().flat_map(u16::to_le_bytes).chain([1]).collect();
    let ran = with_files(&[script.into_bytes(), cut_short], "\\i 0\n\\copy t from 1\nselect count(*) from t");
    assert_eq!((ran.out.as_str(), ran.err.matches("ERROR").count()), ("0\n", 3), "{}", ran.err);
    assert!(ran.err.contains("CONTEXT:  COPY t, line 1501, column n: \"x\"\n"), "{}", ran.err);
}

#[test]
fn an_export_replaces_its_file_only_if_the_query_runs() {
    let ran = with_files(
        &["old\n"],
        "\\copy nope to 0\n\\! cat 0\n\\copy (select 'to' from generate_series(1, 1)) to 0\n\\! cat 0",
    );
    assert_eq!(ran.out, "old\nto\n");
}

#[test]
fn import_finds_delimiter_and_header() {
    let files = [
        "N;Name\n1;a,b\n\n \n",
        "sep=|\nc;d|2\n",
        "name,count\ne,3\n",
        "Title\nId\t\"x\"\");\"\n4\tf\n",
        "Title\na,b\n1,2\n3\n",
    ];
    let load =
        ".import 0 t\n.import --csv 1 t\n.import 2 t\n.import --skip 1 2 t\n.import --skip 1 3 u\n.import --skip 1 4 v";
    let ran =
        with_files(&files, &format!("{load}\ntable t order by n; select id, \"x\"\");\", to_regclass('v') from u"));
    assert_eq!(ran.out, "a,b|1\nc;d|2\ne|3\n4|f|\n", "{ran:?}");
    assert!(
        ran.err.contains("has no column \"count\"") && ran.err.contains("line 4 has 1 field instead of 2"),
        "{ran:?}"
    );
}

#[test]
fn import_neither_joins_rows_nor_guesses_in_silence() {
    let files = [
        "name,n\n12\" pipe,1\n\nhose,2\n8\" nail,3\n\\.,4\n",
        "Vorname,Ort\nAnn,Ulm\n",
        "d\n04.03.2024\n",
        "a,1\n\nb,x\n",
    ];
    let ran = with_files(&files, ".import 0 t\ntable t order by n");
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("12\" pipe|1\nhose|2\n8\" nail|3\n\\.|4\n", ""));
    let ran = with_files(&files, "create table p (name text, city text);\n.import 1 p\n.import 1 t\n.import 3 t");
    assert!(ran.err.contains("was loaded as a row: Vorname, Ort"), "{ran:?}");
    assert!(ran.err.matches("--skip 1").count() == 2 && ran.err.contains("COPY t, line 3, column n"), "{ran:?}");
    let ran =
        with_files(&files, "create table d (d date);\n.import 2 d\n.import --dates dmy 2 d\ntable d; show datestyle");
    assert_eq!(ran.out, "2024-03-04\nISO, MDY\n", "{ran:?}");
    assert!(ran.err.contains("line 2: \"04.03.2024\" would be read month first"), "{ran:?}");
}

/// The rows and the messages of an import of one file into `s`, `m` or a new table.
fn imported(file: &str, args: &str) -> (String, String) {
    let table = args.rsplit(' ').next().unwrap();
    let create =
        "create table s (id serial, name text, score numeric, day date); create table m (model text, mpg real);";
    let ran = with_files(&[file], &format!("{create}\n.import {args}\n.mode jsonl\ntable {table} order by 1"));
    (ran.out.replace('"', ""), ran.err)
}

/// Asserts the rows, in JSON without its quotes, and a part of the first message.
#[track_caller]
fn assert_imports(file: &str, args: &str, rows: &[&str], message: &str) {
    let (out, err) = imported(file, args);
    assert_eq!(Vec::from_iter(out.lines().map(|row| row.trim_matches(['{', '}']))), rows, "{err}");
    assert!(err.lines().next().unwrap_or_default().contains(message) && err.is_empty() == message.is_empty(), "{err}");
}

#[test]
fn import_takes_the_names_of_rows_from_pandas_and_r() {
    let pandas = ",name,score\n0,NA,1.5\n1,Bob,\n";
    assert_imports(pandas, "0 new", &["column1:0,name:NA,score:1.5", "column1:1,name:Bob,score:null"], "");
    let rows = ["id:1,name:NA,score:1.5,day:null", "id:2,name:Bob,score:null,day:null"];
    assert_imports(pandas, "0 s", &rows, "field 1 has no name in the header, and was left out");
    assert_imports("\"\",\"mpg\"\n\"Fiat\",32.5\n", "0 m", &["model:Fiat,mpg:32.5"], "loaded into column \"model\"");
    assert_imports("a,,b\n1,2,3\n", "0 new", &["a:1,column2:2,b:3"], "");
    assert_imports("a;A;a_2;a;;\r\n1;2;3;4;;\r\n", "0 new", &["a:1,a_3:2,a_2:3,a_4:4"], "");
    assert_imports("Report,,,2026\na,b,c,d\n", "0 new", &[], "field 2 of the header has no name");
    assert_imports("\"a\"\t\"b\"\n\"1\"\t2\t3\n", "0 new", &[], "line 2 has 3 fields instead of 2");
}

#[test]
fn import_keeps_values_below_unnamed_fields() {
    let (doubt, file) = ("taken for the header, although 2 fields have no name", "id,name,,,\n1,a,,,\n2,b,,x,\n");
    let rows = ["id:1,name:a,column3:null,column4:null", "id:2,name:b,column3:null,column4:x"];
    assert_imports(file, "0 new", &rows, doubt);
    assert_imports(file, "--skip 0 0 new", &rows, "");
    assert_imports("id,,,name\n1,a,b,c\n", "0 new", &["id:1,column2:a,column3:b,name:c"], doubt);
    assert!(imported("model,mpg,\na,1,x\n", "0 m").1.contains("no name in the header"));
    let twice =
        with_files(&[file, "3,c,,\n"], ".import 0 u\n.import 0 u\n.import 1 u\nselect count(*), count(column4) from u");
    assert_eq!(twice.out, "5|2\n", "{twice:?}");
}

#[test]
fn import_knows_missing_values() {
    let r = "\"\",\"a\",\"b\"\n\"1\",\"NA\",NA\n";
    assert_imports(r, "0 new", &["column1:1,a:NA,b:null"], "line 2: NA was read as NULL");
    assert_imports(r, "--null '' 0 new", &["column1:1,a:NA,b:NA"], "");
    assert_imports("\"a\",\"b\"\n\"x\",NA\n", "0 new", &["a:x,b:NA"], "line 2: NA was kept as text");
    assert_imports("model,mpg\nNA,NA\n", "0 m", &["model:NA,mpg:null"], "line 2: NA was read as NULL");
    assert_imports("model,mpg\nn/a,n/a\n", "--null n/a 0 m", &["model:null,mpg:null"], "");
    assert!(imported("model,mpg\na,n/a\n", "0 m").1.contains("name it with --null"));
    assert!(imported("model,mpg\n\"a\nb\",1\nc,x\n", "0 m").1.contains("COPY m, line 4,"));
    assert!(imported("Report,\nmodel,mpg\n", "0 m").1.contains("If a title stands above the header"));
    assert_imports(
        "name,score,day\n\"\",\"\",\"\"\n",
        "0 s",
        &["id:1,name:,score:null,day:null"],
        "line 2: a row without",
    );
}

#[test]
fn import_takes_a_decimal_comma_where_it_is_clear() {
    assert_imports("model;mpg\na;1,250\n1,5;-0,5\n", "0 m", &["model:1,5,mpg:-0.5", "model:a,mpg:1.25"], "");
    assert_imports("model,mpg\na,\"1,250\"\n", "0 m", &[], "line 2: the comma in \"1,250\" may be");
    assert_imports("a;1,250\n", "--decimal-comma 0 m", &["model:a,mpg:1.25"], "");
    assert_imports("a;1.250\n", "--decimal-comma 0 m", &[], "line 1: \"1.250\" has a point");
    assert_imports("model;mpg\na;1.250\nb;2,5\n", "0 m", &[], "\"1.250\" in line 2 has a point, but \"2,5\" in line 3");
    assert_imports("model;mpg\na;1.250,5\n", "0 m", &[], "line 2: \"1.250,5\" has separators of thousands");
}

#[test]
fn import_takes_a_delimiter_at_the_end_of_every_row() {
    for file in ["model;mpg;\na;1;\n", "model;mpg\na;1;\n", "model;mpg;;\na;1\n", "a;1;\n"] {
        assert_imports(file, "0 m", &["model:a,mpg:1"], "");
    }
    assert_imports("Art,Wert\nmodel,\nx,\n", "--skip 1 0 m", &["model:model,mpg:null", "model:x,mpg:null"], "");
    assert_imports("a,b,\n1,,\n", "0 new", &["a:1,b:null"], "");
    assert_imports("a,b\n1,2\nSmith, Ann,\n", "0 new", &[], "line 3 has 3 fields instead of 2");
    assert_imports("Report,,\na,b,c\n", "0 new", &[], "field 2 of the header has no name");
}

#[test]
fn import_joins_no_rows_of_a_file_with_tabs() {
    let file = "id\ttitle\n1\t\"Heroes\" live\n2\t\"Unfinished\n3\tplain\n4\tsingle 7\"\n";
    assert_imports(file, "0 new", &[], "line 3: the quote in field 2 would join the lines up to 5");
    let rows = [r"id:1,title:\Heroes\ live", r"id:2,title:\Unfinished", "id:3,title:plain", r"id:4,title:single 7\"];
    assert_imports(file, "--quotes off 0 new", &rows, "");
    assert_imports(file, "--quotes on 0 new", &[rows[0], r"id:2,title:Unfinished\n3\tplain\n4\tsingle 7"], "");
    assert_imports("a\tb\n1\t\"x\ny\"\n", "0 new", &[r"a:1,b:x\ny"], "");
    assert_imports(
        "a\tb\n1\t\"Heroes\"\n",
        "0 new",
        &["a:1,b:Heroes"],
        "line 2: the quotes around field 2 were removed",
    );
    assert_imports("\"a\"\t\"b\"\n1\t\"x\ty\nz\"\n", "0 new", &[r"a:1,b:x\ty\nz"], "");
    assert_imports("a,b\n1,\"x\" y\n", "0 new", &[r"a:1,b:\x\ y"], "line 2: the quotes in field 2 were kept");
    assert_imports("a\t\"b\n1\t2\n", "0 new", &[], "line 1 has a quote that is never closed");
}

#[test]
fn files_of_other_kinds_are_named() {
    let tar = [b"a".as_slice(), &[0; 256], b"ustar\0"].concat();
    for (bytes, cause) in [
        (b"\xfd7zXZ\0\0\x04".as_slice(), "xzcat"),
        (b"\x28\xb5\x2f\xfd\x04", "zstdcat"),
        (&tar, "tar archive"),
        (b"SQLite format 3\0", "database of SQLite"),
        (b"PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n", "dump of SQLite"),
        (b"-- MySQL dump 10.13\n/*!50503 SET NAMES utf8mb4 */;\nDROP TABLE IF EXISTS `pet`;\n", "dump of MySQL"),
    ] {
        let ran = with_files(&[bytes], "\\i 0");
        assert!(ran.code == 1 && ran.err.contains(cause), "{ran:?}");
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, b"SQLite format 3\0").unwrap();
    let ran = pipe(["sql", file.path().to_str().unwrap()], "");
    assert!(ran.code == 11 && ran.err.contains("database of SQLite"), "{ran:?}");
}
