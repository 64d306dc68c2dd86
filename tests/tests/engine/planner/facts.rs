//! The system tables, and the facts in them: checks that these parse and are true, and writes them anew from a PostgreSQL server.

use quorate_planner::binder::{BindContext, bind};
use quorate_planner::catalog::system::{
    INFORMATION_SCHEMA_ID, PG_CATALOG_ID, btree_class, by_name, fixed_rows, fixed_value, function_name,
    functions_named, has_operator,
};
use quorate_planner::catalog::{CatalogView, DatabaseId, SearchPath};
use quorate_planner::parser::parse;
use quorate_types::{CastKind, Type, TypeContext, Value, can_cast};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

const ANY_ARRAY_OID: u32 = 2_277;
const ANY_ENUM_OID: u32 = 3_500;
const ANY_RANGE_OID: u32 = 3_831;
const ANY_MULTIRANGE_OID: u32 = 4_537;

/// The rows of a catalog as COPY writes them.
struct Source {
    table: &'static str,
    columns: Vec<(&'static str, Type)>,
    rows: Vec<Vec<String>>,
    kept: BTreeSet<usize>,
}

impl Source {
    fn of(name: &str, rows: impl Iterator<Item = Vec<String>>) -> Source {
        let table = by_name(PG_CATALOG_ID, name).unwrap();
        Source { table: table.name, columns: table.columns.clone(), rows: rows.collect(), kept: BTreeSet::new() }
    }

    fn get(&self, row: usize, name: &str) -> &str {
        let place = self.columns.iter().position(|(column, _)| *column == name).unwrap();
        &self.rows[row][place]
    }

    fn oid(&self, row: usize, name: &str) -> u32 {
        self.get(row, name).parse().unwrap_or(0)
    }

    fn keep(&mut self, test: impl Fn(&Source, usize) -> bool) -> bool {
        let found: Vec<usize> =
            (0..self.rows.len()).filter(|row| !self.kept.contains(row) && test(self, *row)).collect();
        self.kept.extend(&found);
        !found.is_empty()
    }

    /// OIDs that the kept rows have in columns of this type or name.
    fn named(&self, wanted: impl Fn(&str, &Type) -> bool) -> BTreeSet<u32> {
        let places = (0..self.columns.len()).filter(|place| wanted(self.columns[*place].0, &self.columns[*place].1));
        let places: Vec<usize> = places.collect();
        let words = self.kept.iter().flat_map(|row| places.iter().map(|place| &*self.rows[*row][*place]));
        words.flat_map(str::split_ascii_whitespace).filter_map(|word| word.parse().ok()).collect()
    }
}

/// A value of a type of PostgreSQL as an argument, if there is such a type here.
fn argument(oid: u32) -> Option<String> {
    const ANY: [u32; 6] = [2276, 2283, 2776, 5077, 3500, 5079];
    Some(match oid {
        2277 | 5078 => "NULL::int4[]".to_owned(),
        ANY_RANGE_OID | 5080 => "NULL::int4range".to_owned(),
        ANY_MULTIRANGE_OID | 4538 => "NULL::int4multirange".to_owned(),
        2249 => "ROW(1)".to_owned(),
        oid if ANY.contains(&oid) => "NULL::int4".to_owned(),
        oid => format!("NULL::{}", Type::from_oid(oid, -1)?),
    })
}

/// The type of the first column of a query.
fn type_of(sql: &str) -> Option<Type> {
    let path = SearchPath::new(DatabaseId(5), Vec::new());
    let view = CatalogView::default();
    let context = BindContext { catalog: &view, path: &path, sql, parameters: &[], literals: false, actor: None };
    let bound = bind(parse(sql).ok()?.first()?, context).ok()?;
    bound.columns?.first().map(|column| column.ty.clone())
}

fn gives(sql: &str, result: u32) -> bool {
    let wanted = argument(result).and_then(|value| type_of(&format!("SELECT {value}")));
    type_of(sql).is_some_and(|ty| wanted.is_some_and(|wanted| wanted.same_base(&ty)))
}

/// Whether SQL can call the function with these very types.
fn is_callable(source: &Source, row: usize) -> bool {
    if !quorate_function::unsupported_signatures(source.get(row, "proname")).is_empty() {
        return false;
    }
    let types = source.get(row, "proargtypes").split_ascii_whitespace().map(|oid| oid.parse().unwrap());
    let mut types: Vec<u32> = types.collect();
    let variadic = source.oid(row, "provariadic");
    if let (Some(last), true) = (types.last_mut(), variadic != 0) {
        *last = variadic;
    }
    let Some(args) = types.into_iter().map(argument).collect::<Option<Vec<_>>>() else { return false };
    let call = format!("\"{}\"({})", source.get(row, "proname"), args.join(", "));
    let result = source.oid(row, "prorettype");
    match source.get(row, "prokind") {
        "w" => gives(&format!("SELECT {call} OVER ()"), result),
        _ if source.get(row, "proretset") == "t" => {
            let sql = format!("SELECT * FROM {call}");
            result == Type::Record.oid() && type_of(&sql).is_some() || gives(&sql, result)
        }
        _ => gives(&format!("SELECT {call}"), result),
    }
}

fn is_operator(source: &Source, row: usize) -> bool {
    let (left, right) = (source.oid(row, "oprleft"), source.oid(row, "oprright"));
    let left = if left == 0 { Some(String::new()) } else { argument(left) };
    let (Some(left), Some(right)) = (left, argument(right)) else { return false };
    gives(&format!("SELECT {left} {} {right}", source.get(row, "oprname")), source.oid(row, "oprresult"))
}

fn is_cast(source: &Source, row: usize) -> bool {
    let kind = match source.get(row, "castcontext") {
        "i" => CastKind::Implicit,
        "a" => CastKind::Assignment,
        _ => CastKind::Explicit,
    };
    let ty = |name| Type::from_oid(source.oid(row, name), -1);
    ty("castsource").zip(ty("casttarget")).is_some_and(|(from, to)| can_cast(&from, &to, kind))
}

/// Marks the objects that Quorate has, and those that they refer to.
fn choose(all: &mut BTreeMap<&str, Source>) {
    let known = |oid: u32| Type::from_oid(oid, -1).is_some();
    let indexed = |oid: u32| {
        [ANY_ARRAY_OID, ANY_ENUM_OID, ANY_RANGE_OID, ANY_MULTIRANGE_OID].contains(&oid)
            || Type::from_oid(oid, -1).is_some_and(|ty| ty.is_orderable())
    };
    let mut keep = |table: &str, test: &dyn Fn(&Source, usize) -> bool| all.get_mut(table).unwrap().keep(test);
    // Clients name `trigger` to distinguish trigger functions from others.
    keep("pg_type", &|it, row| known(it.oid(row, "oid")) || it.get(row, "typname") == "trigger");
    keep("pg_proc", &is_callable);
    let of_user_types = [
        "enum_in",
        "enum_out",
        "enum_recv",
        "enum_send",
        "enum_first",
        "enum_last",
        "enum_range",
        "domain_in",
        "domain_recv",
    ];
    keep("pg_proc", &|it, row| of_user_types.contains(&it.get(row, "proname")));
    keep("pg_operator", &is_operator);
    keep("pg_cast", &is_cast);
    keep("pg_range", &|it, row| known(it.oid(row, "rngtypid")));
    keep("pg_am", &|it, row| {
        matches!(it.get(row, "amname"), "heap" | "btree" | "hash" | "brin" | "gin" | "gist" | "spgist")
    });
    keep("pg_collation", &|it, row| matches!(it.get(row, "collname"), "default" | "C" | "POSIX" | "ucs_basic"));
    keep("pg_opclass", &|it, row| it.oid(row, "opcmethod") == 403 && indexed(it.oid(row, "opcintype")));
    let families = all["pg_opclass"].named(|name, _| name == "opcfamily");
    let operators = all["pg_operator"].named(|name, _| name == "oid");
    let functions = all["pg_proc"].named(|name, _| name == "oid");
    let mut keep = |table: &str, test: &dyn Fn(&Source, usize) -> bool| all.get_mut(table).unwrap().keep(test);
    keep("pg_opfamily", &|it, row| families.contains(&it.oid(row, "oid")));
    keep("pg_amop", &|it, row| {
        families.contains(&it.oid(row, "amopfamily")) && operators.contains(&it.oid(row, "amopopr"))
    });
    keep("pg_amproc", &|it, row| {
        let of = |name| indexed(it.oid(row, name));
        families.contains(&it.oid(row, "amprocfamily")) && of("amproclefttype") && of("amprocrighttype")
    });
    keep("pg_aggregate", &|it, row| functions.contains(&it.oid(row, "aggfnoid")));
    loop {
        let named = |wanted: &dyn Fn(&str, &Type) -> bool| -> BTreeSet<u32> {
            all.values().flat_map(|source| source.named(wanted)).collect()
        };
        let functions = named(&|name, ty| *ty == Type::Regproc || name == "castfunc" || name == "lanvalidator");
        let types = named(&|name, _| matches!(name, "proargtypes" | "prorettype" | "opcintype" | "provariadic"));
        let languages = named(&|name, _| name == "prolang");
        let mut keep = |table: &str, test: &dyn Fn(&Source, usize) -> bool| all.get_mut(table).unwrap().keep(test);
        let more = keep("pg_proc", &|it, row| functions.contains(&it.oid(row, "oid")))
            | keep("pg_type", &|it, row| it.get(row, "typtype") == "p" && types.contains(&it.oid(row, "oid")))
            | keep("pg_language", &|it, row| languages.contains(&it.oid(row, "oid")));
        if !more {
            break;
        }
    }
    let classes = [("pg_proc", 1255), ("pg_type", 1247), ("pg_operator", 2617), ("pg_am", 2601), ("pg_language", 2612)];
    let described: BTreeSet<(u32, u32)> = classes
        .iter()
        .flat_map(|(table, class)| all[table].named(|name, _| name == "oid").into_iter().map(|oid| (*class, oid)))
        .collect();
    let descriptions = all.get_mut("pg_description").unwrap();
    descriptions.keep(|it, row| described.contains(&(it.oid(row, "classoid"), it.oid(row, "objoid"))));
    descriptions.keep(|it, row| it.oid(row, "classoid") == 2615 && it.oid(row, "objoid") == PG_CATALOG_ID.0);
}

/// The kept rows in the form of the files.
fn written(source: &Source) -> String {
    let rows: Vec<&Vec<String>> = source.kept.iter().map(|row| &source.rows[*row]).collect();
    let usual: Vec<Option<&str>> = (0..source.columns.len())
        .map(|place| {
            let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
            rows.iter().for_each(|row| *counts.entry(&row[place]).or_default() += 1);
            let (value, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
            (place > 0 && count * 4 > rows.len() * 3).then_some(value)
        })
        .collect();
    let names = source.columns.iter().zip(&usual);
    let names: Vec<String> =
        names.map(|((name, _), usual)| usual.map_or(name.to_string(), |usual| format!("{name}={usual}"))).collect();
    let mut text = names.join("\t") + "\n";
    for row in rows {
        let cells = || row.iter().zip(&usual).enumerate();
        let varying = cells().filter(|(_, (_, usual))| usual.is_none()).map(|(_, (value, _))| value.clone());
        let unusual = cells().filter(|(_, (value, usual))| usual.is_some_and(|usual| usual != *value));
        let words: Vec<String> = varying.chain(unusual.map(|(at, (value, _))| format!("{at}={value}"))).collect();
        text += &(words.join("\t") + "\n");
    }
    text
}

/// Asks a server for a catalog.
fn ask(server: &str, name: &str) -> Source {
    let table = by_name(PG_CATALOG_ID, name).unwrap();
    let column = |(name, ty): &(&str, Type)| match (*name, ty) {
        ("prosqlbody" | "proacl" | "typacl" | "lanacl" | "typdefaultbin" | "collversion", _) => "NULL".to_owned(),
        ("proargdefaults", _) => "pg_get_expr(proargdefaults, 0)".to_owned(),
        (_, Type::Regproc) => format!("{name}::oid"),
        // The schema's OID differs from server to server.
        ("pronamespace", _) => format!(
            "CASE {name}::regnamespace::text WHEN 'information_schema' THEN {} ELSE {name} END",
            INFORMATION_SCHEMA_ID.0
        ),
        _ => (*name).to_owned(),
    };
    let columns: Vec<String> = table.columns.iter().map(column).collect();
    let sql = format!("COPY (SELECT {} FROM {name} ORDER BY 1, 2, 3) TO STDOUT", columns.join(", "));
    let answer = Command::new("psql").args(["-X", "-q", "-At", server, "-c", &sql]).output().unwrap();
    assert!(answer.status.success(), "{}", String::from_utf8_lossy(&answer.stderr));
    let text = String::from_utf8(answer.stdout).unwrap();
    Source::of(name, text.lines().map(|line| line.split('\t').map(str::to_owned).collect()))
}

/// A catalog as the planner has it. The planner asserts that it can read each value.
fn built_in(name: &str) -> Source {
    let table = by_name(PG_CATALOG_ID, name).unwrap();
    let text = |(value, (_, ty)): (&Value, &(&str, Type))| {
        let mut text = String::new();
        match value {
            Value::Null => text.push_str("\\N"),
            _ => {
                value.write_text(if *ty == Type::Regproc { &Type::Oid } else { ty }, &TypeContext::default(), &mut text)
            }
        }
        text
    };
    assert!(!fixed_rows(name).is_empty(), "{name} is not read");
    Source::of(name, fixed_rows(name).iter().map(|row| row.iter().zip(&table.columns).map(text).collect()))
}

#[test]
fn the_facts_are_what_there_is() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../engine/planner/src/catalog/system/facts");
    let files = std::fs::read_dir(&folder).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let names = Vec::from_iter(files.filter_map(|file| file.strip_suffix(".txt").map(str::to_owned)));
    if let Ok(server) = std::env::var("UPDATE_FACTS") {
        let mut all = names.iter().map(|name| (name.as_str(), ask(&server, name))).collect();
        choose(&mut all);
        all.values().for_each(|it| std::fs::write(folder.join(format!("{}.txt", it.table)), written(it)).unwrap());
        return;
    }
    let mut all = names.iter().map(|name| (name.as_str(), built_in(name))).collect();
    choose(&mut all);
    for source in all.values() {
        let unknown = (0..source.rows.len()).find(|row| !source.kept.contains(row)).map(|row| &source.rows[row]);
        assert_eq!(unknown, None, "{}: Quorate has no such thing; write the facts anew", source.table);
    }
    for ty in
        Type::SCALARS.into_iter().chain(quorate_types::named::base::BUILTIN_BASE_TYPES.iter().map(|base| base.ty()))
    {
        assert!(fixed_value("pg_type", ty.oid(), "oid").is_some(), "{ty} has no facts; write them anew");
    }
}

#[test]
fn functions_operators_and_classes_are_found() {
    assert_eq!(functions_named("now"), [1299]);
    assert_eq!(function_name(750), Some("array_in"));
    assert!(has_operator("=", &Type::Int2, &Type::Int4) && !has_operator("=", &Type::NUMERIC, &Type::Int4));
    assert_eq!(btree_class(&Type::VARCHAR), btree_class(&Type::Text));
    assert_ne!(btree_class(&Type::array_of(Type::Int4)), 0);
}

/// The planner asserts that it can read the line of each system table when the first one is looked up.
#[test]
fn every_line_is_read() {
    let class = by_name(PG_CATALOG_ID, "pg_class").unwrap();
    assert_eq!((class.oid, class.columns[1].clone()), (1259, ("relname", Type::Name)));
}
