//! Random views, generated columns and checks give the answers of sqlite3, or get a warning.
//!
//! `IMPORT_SEEDS=100..200` runs other seeds.

use super::generator::Generator;
use super::{has_sqlite3, paths, sqlite3};
use crate::support::{pipe, run};
use std::collections::BTreeMap;
use std::ops::Range;

const ROWS: usize = 12;
const VIEWS: usize = 110;
/// Tables with a generated column, and as many with a check.
const TABLES: usize = 5;

/// The reasons for which the import may leave a generated expression out.
const REFUSALS: [&str; 4] = ["a blob as a text", "operator for type json", "from a Julian day", "out of range"];

/// An object, with the scripts that make it and that print `name|id|type|value` for its rows.
struct Case {
    name: String,
    definition: String,
    theirs: String,
    ours: String,
}

impl Case {
    /// Compares the column `v`.
    fn of_values(name: String, definition: String) -> Case {
        let theirs = format!("SELECT '{name}', id, typeof(v), v FROM {name};");
        let ours =
            format!("SELECT '{name}', id, CASE WHEN v IS NULL THEN 'null' ELSE pg_typeof(v)::text END, v FROM {name};");
        Case { name, definition, theirs, ours }
    }

    /// Compares the rows that the check lets through.
    fn of_check(name: String, definition: String) -> Case {
        let update =
            |id: usize| format!("UPDATE {name} SET id = id WHERE id = {id} RETURNING '{name}', id, 'null', NULL;");
        let ours = (1..=ROWS).map(update).collect();
        let theirs = format!(
            "DELETE FROM {name}; INSERT OR IGNORE INTO {name} SELECT * FROM t RETURNING '{name}', id, 'null', NULL;"
        );
        Case { name, definition, theirs, ours }
    }
}

fn cases(generator: &mut Generator, seed: u64) -> Vec<Case> {
    let table = |name: &str, last: String| {
        format!("CREATE TABLE {name} ({}, {last}); INSERT INTO {name} SELECT * FROM t;", Generator::columns())
    };
    let mut cases = Vec::new();
    for number in 0..VIEWS {
        let name = format!("view{number:03}");
        let definition = format!("CREATE VIEW {name} AS {};", generator.query(seed as usize * VIEWS + number));
        cases.push(Case::of_values(name, definition));
    }
    for number in 0..TABLES {
        let (ty, rule) = [("", 'A'), ("TEXT", 'A'), ("REAL", 'N'), ("NUMERIC", 'N'), ("INTEGER", 'C')][number % 5];
        let name = format!("generated{number:03}");
        let definition = table(&name, format!("v {ty} AS ({})", generator.expression(rule)));
        cases.push(Case::of_values(name, definition));
        let name = format!("checked{number:03}");
        let definition = table(&name, format!("CHECK ({})", generator.expression('C')));
        cases.push(Case::of_check(name, definition));
    }
    cases
}

/// The type and the value, by the object and the id.
fn answers(output: &str) -> BTreeMap<&str, BTreeMap<&str, (&str, &str)>> {
    let mut answers: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for line in output.lines() {
        let [name, id, ty, value] = line.splitn(4, '|').collect::<Vec<_>>()[..] else { panic!("{line}") };
        answers.entry(name).or_default().insert(id, (ty, value));
    }
    answers
}

fn is_equal((class, theirs): (&str, &str), (ty, ours): (&str, &str)) -> bool {
    let digits = |time: &str| time.replace(|c: char| !c.is_ascii_digit(), "").trim_end_matches('0').to_owned();
    match (class, ty) {
        ("null", _) | (_, "null") => class == ty,
        ("integer", "boolean") => theirs == if ours == "t" { "1" } else { "0" },
        ("integer", "bigint" | "integer") | ("text", "text" | "citext" | "uuid" | "json" | "boolean") => theirs == ours,
        // sqlite3 prints 15 digits.
        ("integer" | "real", "numeric" | "double precision") => {
            let (theirs, ours): (f64, f64) = (theirs.parse().unwrap(), ours.parse().unwrap());
            (theirs - ours).abs() <= theirs.abs() * 2e-14
        }
        ("text", _) if ty == "date" || ty.starts_with("time") => digits(theirs) == digits(ours),
        _ => false,
    }
}

/// Returns the number of objects that were compared, and the differences.
fn play(seed: u64) -> (usize, Vec<String>) {
    let root = tempfile::tempdir().unwrap();
    let [source, target] = &paths(root.path());
    let mut generator = Generator::new(seed);
    let (rows, cases) = (generator.rows(ROWS), cases(&mut generator, seed));
    let script = |part: fn(&Case) -> &str| cases.iter().map(part).collect::<Vec<_>>().join("\n");
    let table = format!("CREATE TABLE t ({}); INSERT INTO t VALUES {rows};", Generator::columns());
    sqlite3(
        source,
        &format!("PRAGMA ignore_check_constraints = ON; BEGIN; {table} {} COMMIT;", script(|case| &case.definition)),
    );

    let imported = run(["import", source, target, "-q"]);
    assert_eq!(imported.code, 0, "seed {seed}: {imported:?}");
    let theirs = sqlite3(source, &format!("BEGIN; {}", script(|case| &case.theirs)));
    // One line for each case, which the errors name.
    let script: String = cases.iter().map(|case| format!("{}\n", case.ours)).collect();
    let ours = pipe(["sql", target, "-q", "--format", "raw", "--keep-going"], &script);
    let (their_answers, our_answers, none) = (answers(&theirs), answers(&ours.out), BTreeMap::new());

    let (mut compared, mut differences) = (0, Vec::new());
    for (case, line) in cases.iter().zip(1..) {
        let mut warnings = imported.err.lines().filter(|it| it.contains(&case.name) && !it.contains("NOT VALID"));
        let mut errors =
            ours.err.lines().filter(|it| it.starts_with(&format!("<stdin>:{line}:")) && !it.contains("23514"));
        let [theirs, ours] = [&their_answers, &our_answers].map(|answers| answers.get(&*case.name).unwrap_or(&none));
        let difference = if let Some(warning) = warnings.next_back() {
            let is_expected = warning.contains("may differ") || REFUSALS.iter().any(|reason| warning.contains(reason));
            (!is_expected).then(|| warning.to_owned())
        } else if let Some(error) = errors.next() {
            // The manual says that a number beyond 64 bits is an error.
            (!error.contains("22003")).then(|| error.to_owned())
        } else {
            compared += 1;
            let differs = |id: &&&str| !theirs.get(**id).zip(ours.get(**id)).is_some_and(|(a, b)| is_equal(*a, *b));
            let id = theirs.keys().chain(ours.keys()).find(differs);
            id.map(|id| format!("row {id}: sqlite3 has {:?}, and Quorate {:?}", theirs.get(id), ours.get(id)))
        };
        let definition = case.definition.replace(&Generator::columns(), "...");
        differences.extend(difference.map(|difference| format!("seed {seed}: {definition}\n    {difference}")));
    }
    (compared, differences)
}

#[test]
#[ignore = "needs sqlite3: .ci/run runs it"]
fn random_expressions_mean_what_they_mean_in_sqlite() {
    let seeds = std::env::var("IMPORT_SEEDS").unwrap_or_else(|_| "0..1".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    compare_with_sqlite(first.parse().unwrap()..end.parse().unwrap());
}

#[test]
#[ignore = "needs sqlite3: .ci/run runs it"]
fn further_random_expressions_mean_what_they_mean_in_sqlite() {
    compare_with_sqlite(1..5);
}

fn compare_with_sqlite(seeds: Range<u64>) {
    if !has_sqlite3() {
        return;
    }
    let (counts, differences): (Vec<usize>, Vec<_>) = seeds.map(play).unzip();
    let (compared, all) = (counts.iter().sum::<usize>(), counts.len() * (VIEWS + 2 * TABLES));
    println!("compared {compared} of {all} objects");
    assert!(differences.concat().is_empty(), "{}", differences.concat().join("\n"));
    assert!(compared * 5 >= all * 4, "warnings have taken the place of translations");
}
