//! Asks both sides about case mapping, the order of text and stems, and finds the columns that a different answer concerns.
//!
//! - Case mapping: both sides convert every letter in every collation. Whole columns are then searched for the letters
//!   that differ. A difference in an ASCII letter is reported without a search.
//! - Order: both sides sort the first values of each column.
//! - Stems: both sides stem words that have changed between releases of Snowball, in each language that a `tsvector`
//!   column or an index names. A column that names none is checked in the default language, and in any that its stems
//!   reveal.
//!
//! Invariant: no answer of either side is assumed, and no value of a row is shown.

use super::super::CommandContext;
use super::differences::{ColumnDifferences, DifferenceCause};
use super::progress::ProgressDisplay;
use super::source::SourceSession;
use super::sql::{PUBLISHABLE_CONDITION, RelationName, USER_RELATIONS_SQL, quote_identifier};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use crate::client::SqlError;
use crate::repl::literal;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// The rows from which the order of a column, or the language of its vectors, is judged.
const SAMPLE_ROWS: usize = 1_000;
/// The characters of a value that are sorted, and those of a row that are stemmed.
const SORT_SAMPLE_CHARS: usize = 40;
const STEM_SAMPLE_CHARS: usize = 2_000;
/// The last characters of Unicode, Latin-1 and ASCII. A source refuses those that its encoding lacks.
const CHARSET_MAX_CHARS: [char; 3] = [char::MAX, '\u{ff}', '\u{7f}'];
/// Words whose stems the releases of Snowball have changed. Some configurations stem ASCII words as English.
const STEMMER_PROBE_WORDS: [(&str, &str); 12] = [
    ("english", "added adding egged university evening biologist pasted organization"),
    ("russian", "added university"),
    ("hindi", "added university"),
    ("german", "System ansammeln abhaengige manuelles Lehrerinnen"),
    ("italian", "divano"),
    ("romanian", "accelerația referinţe derulați"),
    ("dutch", "gegeven lichamelijke opheffende"),
    ("spanish", "informacion"),
    ("swedish", "kärlekslöst paketet"),
    ("norwegian", "kilometers"),
    ("french", "jaloux mauvaise"),
    ("lithuanian", "serveriai"),
];

/// Stems as a vector writes them, by language.
type ChangedStems = BTreeMap<&'static str, Vec<String>>;

/// The target, and behind it a database with the collations that the target does not have yet.
pub(super) struct ComparedDatabases<'a>(pub(super) Vec<&'a mut TargetDatabase>);

impl ComparedDatabases<'_> {
    async fn rows<const N: usize>(&mut self, sql: &str) -> Result<Vec<[String; N]>, SqlError> {
        let mut answer = Ok(Vec::new());
        for side in &mut self.0 {
            answer = side.query_rows(sql).await;
            if !answer.as_ref().is_err_and(|error| matches!(error.sqlstate.as_deref(), Some("42704" | "3F000"))) {
                break;
            }
        }
        answer
    }
}

/// The ways in which the sides treat the strings of a collation differently.
struct CollationDifferences {
    /// The letters whose lower or upper case differs.
    letters: String,
    /// Whether some side orders otherwise than by bytes.
    has_language: bool,
}

pub(super) async fn check(
    context: &CommandContext,
    source: &mut SourceSession,
    sides: &mut ComparedDatabases<'_>,
    tables: &BTreeSet<RelationName>,
    differences: &mut ColumnDifferences,
) -> Result<(), MigrationStop> {
    let sql = format!(
        "SELECT n.nspname, c.relname, a.attname, a.attcollation::regcollation FROM pg_attribute a, {USER_RELATIONS_SQL} \
         AND {PUBLISHABLE_CONDITION} AND a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.attcollation <> 0"
    );
    let (mut texts, mut collations) = (BTreeMap::<RelationName, Vec<(String, String)>>::new(), BTreeMap::new());
    for [schema, name, column, collation] in source.query_rows(&sql).await? {
        let Some(table) = Some(RelationName::new(schema, name)).filter(|table| tables.contains(table)) else {
            continue;
        };
        if let Entry::Vacant(entry) = collations.entry(collation.clone()) {
            entry.insert(compare_collation(source, sides, &collation).await?);
        }
        texts.entry(table).or_default().push((column, collation));
    }
    let mut progress = ProgressDisplay::new(context, "text");
    for (done, (table, columns)) in texts.iter().enumerate() {
        progress.show(done as u64, texts.len() as u64, &format!("{done} of {} tables; {table}", texts.len()));
        let mut searched = Vec::new();
        for (column, name) in columns {
            let (CollationDifferences { letters, has_language }, subject) =
                (&collations[name], table.column_label(column));
            // The next row would have such a letter.
            if let Some(letter) = letters.chars().find(char::is_ascii) {
                differences.add(DifferenceCause::Case, subject.clone(), &letter.to_string());
            } else if !letters.is_empty() && !differences.is_accepted(DifferenceCause::Case, &subject) {
                searched.push((column.as_str(), format!("[{letters}]")));
            }
            if *has_language
                && !differences.is_accepted(DifferenceCause::Order, &subject)
                && !has_same_sort_order(source, sides, table, column, name).await?
            {
                differences.add(DifferenceCause::Order, subject, "");
            }
        }
        for ((column, _), [letter]) in searched.iter().zip(find_pattern_matches(source, table, &searched).await?) {
            if !letter.is_empty() {
                differences.add(DifferenceCause::Case, table.column_label(column), &letter);
            }
        }
    }
    check_stems(source, sides, tables, differences).await
}

async fn compare_collation(
    source: &mut SourceSession,
    sides: &mut ComparedDatabases<'_>,
    name: &str,
) -> Result<CollationDifferences, MigrationStop> {
    let sql = format!("SELECT 'a' < 'B' COLLATE {name}");
    let has_language = source.row(&sql).await? == ["t"] || sides.rows(&sql).await? == [["t"]];
    let mut letters = String::new();
    for last in CHARSET_MAX_CHARS {
        let has_case =
            |letter: &char| letter.is_lowercase() || letter.is_uppercase() || !letter.to_lowercase().eq([*letter]);
        // The letter before it shows the mappings that only hold at the end of a word.
        let sql = format!(
            "SELECT c, lower('A' || c COLLATE {name}), upper(c COLLATE {name}) FROM unnest(string_to_array('{}', NULL)) c",
            String::from_iter(('A'..=last).filter(has_case))
        );
        let expected: BTreeSet<[String; 3]> = match source.query_rows(&sql).await {
            Err(error) if error.sqlstate.starts_with("22") => continue,
            rows => rows?.into_iter().collect(),
        };
        letters.extend(
            sides.rows(&sql).await?.into_iter().filter(|row| !expected.contains(row)).map(|[letter, ..]| letter),
        );
        break;
    }
    Ok(CollationDifferences { letters, has_language })
}

/// For each column a match of its pattern, or an empty text. The table is read once.
async fn find_pattern_matches(
    source: &mut SourceSession,
    table: &RelationName,
    columns: &[(&str, String)],
) -> Result<Vec<[String; 1]>, MigrationStop> {
    if columns.is_empty() {
        return Ok(Vec::new());
    }
    let found = |(column, pattern): &(&str, String)| {
        format!("max(substring({}::text COLLATE \"C\" FROM {}))", quote_identifier(column), literal(pattern))
    };
    let list = Vec::from_iter(columns.iter().map(found)).join(", ");
    let sql = format!("SELECT unnest(found) FROM (SELECT ARRAY[{list}] FROM ONLY {}) t (found)", table.to_quoted_sql());
    Ok(source.query_rows(&sql).await?)
}

async fn has_same_sort_order(
    source: &mut SourceSession,
    sides: &mut ComparedDatabases<'_>,
    table: &RelationName,
    column: &str,
    collation: &str,
) -> Result<bool, MigrationStop> {
    let sorted =
        |from: String| format!("SELECT v FROM {from} AS t (v) ORDER BY v COLLATE {collation}, v COLLATE \"C\"");
    let (column, table) = (quote_identifier(column), table.to_quoted_sql());
    let first = format!(
        "(SELECT left({column}::text, {SORT_SAMPLE_CHARS}) FROM ONLY {table} WHERE {column} IS NOT NULL LIMIT {SAMPLE_ROWS})"
    );
    let mut expected: Vec<[String; 1]> = source.query_rows(&sorted(first)).await?;
    expected.dedup();
    if expected.len() < 2 {
        return Ok(true);
    }
    let values = Vec::from_iter(expected.iter().map(|[value]| literal(value))).join(", ");
    Ok(sides.rows::<1>(&sorted(format!("unnest(ARRAY[{values}])"))).await? == expected)
}

/// Finds the columns and indexes that hold stems of a language in which the sides differ.
async fn check_stems(
    source: &mut SourceSession,
    sides: &mut ComparedDatabases<'_>,
    tables: &BTreeSet<RelationName>,
    differences: &mut ColumnDifferences,
) -> Result<(), MigrationStop> {
    let sql = format!(
        "SELECT n.nspname, c.relname, u.name, ARRAY(SELECT cfgname FROM pg_ts_config \
           WHERE oid < 16384 AND strpos(replace(u.code, 'pg_catalog.', ''), quote_literal(cfgname)) > 0), u.is_column \
         FROM (SELECT a.attrelid, a.attname, true, concat(\
             (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum = a.attnum), \
             (SELECT string_agg(code, ' ') FROM (SELECT pg_get_triggerdef(g.oid) || prosrc FROM pg_trigger g \
               JOIN pg_proc p ON p.oid = g.tgfoid WHERE g.tgrelid = a.attrelid) t (code) WHERE strpos(code, a.attname) > 0)) \
           FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid WHERE NOT a.attisdropped \
             AND ARRAY[t.oid, t.typelem, t.typbasetype] && ARRAY['tsvector'::regtype, 'tsquery'::regtype]::oid[] \
           UNION ALL SELECT indrelid, x.relname, false, pg_get_indexdef(x.oid) FROM pg_index JOIN pg_class x ON x.oid = indexrelid \
           WHERE pg_get_expr(indexprs, indrelid) LIKE '%to_tsvector(%') u (id, name, is_column, code), \
         {USER_RELATIONS_SQL} AND c.oid = u.id"
    );
    let mut searched = source.query_rows::<5>(&sql).await?;
    searched.retain(|[schema, table, ..]| tables.contains(&RelationName::new(schema.clone(), table.clone())));
    if searched.is_empty() {
        return Ok(());
    }
    let changed = changed_stems(source, sides).await?;
    let [default] = source.row("SELECT get_current_ts_config()").await?;
    for [schema, table, name, named, is_column] in searched {
        let table = RelationName::new(schema, table);
        let mut used = BTreeSet::from_iter(named.split(['{', ',', '}']).filter(|it| changed.contains_key(it)));
        if named == "{}" && !differences.is_accepted(DifferenceCause::Stems, &table.column_label(&name)) {
            used.extend(changed.keys().copied().filter(|language| *language == default || is_column != "t"));
            if is_column == "t" {
                used.extend(detect_languages(source, &table, &name, &changed).await?);
            }
        }
        if !used.is_empty() {
            differences.add(
                DifferenceCause::Stems,
                table.column_label(&name),
                &format!("in {}", Vec::from_iter(used).join(", ")),
            );
        }
    }
    Ok(())
}

/// The languages in which the sides differ, each with stems that only the source makes.
async fn changed_stems(
    source: &mut SourceSession,
    sides: &mut ComparedDatabases<'_>,
) -> Result<ChangedStems, MigrationStop> {
    let mut changed = ChangedStems::new();
    for (language, words) in STEMMER_PROBE_WORDS {
        let sql = format!(
            "SELECT word, strip(to_tsvector('pg_catalog.{language}', word)) FROM unnest(string_to_array('{words}', ' ')) word"
        );
        let mut expected: Vec<[String; 2]> = match source.query_rows(&sql).await {
            // The source's encoding cannot hold the words of this language, so it has no stems to compare.
            Err(error) if error.sqlstate.starts_with("22") => continue,
            rows => rows?,
        };
        let found = sides.rows(&sql).await?;
        expected.retain(|row| !found.contains(row));
        if !expected.is_empty() {
            changed.insert(language, expected.into_iter().map(|[_, stem]| stem).collect());
        }
    }
    Ok(changed)
}

/// A vector does not say by which configuration it was made. A language shows by one of its changed stems, or by a stem
/// that it makes of the row's other columns and the default configuration does not.
async fn detect_languages(
    source: &mut SourceSession,
    table: &RelationName,
    column: &str,
    changed: &ChangedStems,
) -> Result<Vec<&'static str>, MigrationStop> {
    let patterns = Vec::from_iter(changed.values().map(|stems| (column, stems.join("|"))));
    let mut seen = Vec::new();
    for (language, [stem]) in changed.keys().zip(find_pattern_matches(source, table, &patterns).await?) {
        let sql = format!(
            "SELECT EXISTS (SELECT FROM (SELECT {}::text, left((to_jsonb(t.*) - {})::text, {STEM_SAMPLE_CHARS}) \
               FROM ONLY {} t LIMIT {SAMPLE_ROWS}) s (vector, body), unnest(to_tsvector('{language}', body)) stem \
             WHERE strpos(vector, quote_literal(lexeme)) > 0 \
             AND lexeme <> ALL (tsvector_to_array(to_tsvector(body) || to_tsvector('simple', body))))",
            quote_identifier(column),
            literal(column),
            table.to_quoted_sql()
        );
        if !stem.is_empty() || source.row(&sql).await? == ["t"] {
            seen.push(*language);
        }
    }
    Ok(seen)
}
