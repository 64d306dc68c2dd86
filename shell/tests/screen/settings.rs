//! The settings of `\pset`.

use crate::support::terminal::Terminal;
use crate::support::{pipe, run};

#[test]
fn settings_change_the_formats() {
    for (settings, expected) in [
        ("\\pset tuples_only", " 1 |\n\n"),
        ("\\pset headers off\n\\pset null -", " 1 | -\n(1 row)\n\n"),
        ("\\pset footer off", " a | b \n---+---\n 1 |\n\n"),
        ("\\pset aligned", "a|b\n1|\n(1 row)\n"),
        ("\\pset aligned off\n\\pset tuples_only on\n\\pset fieldsep '\\t'", "1\t\n"),
        ("\\pset aligned\n\\pset aligned", " a | b \n---+---\n 1 |\n(1 row)\n\n"),
        (".mode list\n\\pset headers on", "a|b\n1|\n"),
        (".mode csv\n\\pset headers off\n\\pset null NA", "1,NA\n"),
        (".mode jsonl\n\\pset null NA", "{\"a\":1,\"b\":null}\n"),
        ("\\x\n\\pset tuples_only\n\\pset null ?", "a | 1\nb | ?\n"),
    ] {
        let ran = pipe(["sql"], &format!("{settings}\nSELECT 1 AS a, NULL AS b;"));
        assert_eq!((ran.out.as_str(), ran.err.as_str()), (expected, ""), "{settings}");
    }
    assert!(run(["sql", "-e", "\\pset keys nano"]).err.contains("\\pset keys needs: emacs|vi"));
    let listed = run(["sql", "-e", "\\pset keys vi", "-e", "\\pset"]).out;
    assert!(listed.ends_with("rows      all\nkeys      vi\n"), "{listed}");
}

#[test]
fn json_has_real_arrays_on_request() {
    let query = r#"SELECT ARRAY[[1, 2], [3, NULL]] a, '[0:1]={1.5,NaN}'::float[] b, ARRAY['{"k": [1]}'::jsonb, '"s"'] c,
                   ARRAY['NULL', NULL, 'a"b\', 'é,', '', '7'] d, ARRAY[true] e, '{}'::int[] f, '{1}'::text g"#;
    let expected = r#"{"a":[[1,2],[3,null]],"b":[1.5,"NaN"],"c":[{"k":[1]},"s"],"d":["NULL",null,"a\"b\\","é,","","7"],"e":[true],"f":[],"g":"{1}"}"#;
    assert_eq!(run(["sql", "--format", "jsonl", "--json-arrays", "-e", query]).out.trim_end(), expected);
    let script = "SELECT ARRAY[1] a;\n\\pset json_arrays on\nSELECT ARRAY[1] a;";
    assert_eq!(pipe(["sql", "--format", "json"], script).out, "[{\"a\":\"{1}\"}]\n[{\"a\":[1]}]\n");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn the_init_file_chooses_the_keys_of_vi() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(home.path().join(".config/quorate")).unwrap();
    std::fs::write(home.path().join(".config/quorate/sqlrc"), "\\pset keys vi\n").unwrap();
    let mut terminal = Terminal::open(home.path(), (20, 80), "sql --format raw");
    terminal.until("postgres");
    // The escape key is sent as a terminal does when it must not be taken for Alt.
    terminal.press("xselect 111 * 3;\x1b[27u0x\r");
    terminal.until("333");
    terminal.enter("\\pset keys emacs", "those of emacs");
    terminal.enter("elect 111 * 4;\x01s", "444");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}

#[test]
fn the_sample_of_the_demo_has_statistics() {
    let query = "SELECT count(DISTINCT tablename) FROM pg_stats WHERE schemaname = 'public'";
    let ran = run(["demo", "-n", "1", "--sample", "--http-addr", "off", "--format", "raw", "-e", query]);
    assert_eq!(ran.out, "3\n", "{ran:?}");
}
