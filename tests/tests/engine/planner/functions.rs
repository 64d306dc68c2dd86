//! Checks the declarations of functions against PostgreSQL's `pg_proc` and against the list in `docs/functions.md`,
//! which `UPDATE_GOLDEN=1` rewrites.

use super::world::World;
use quorate_function::{Builtin, FUNCTION_FAMILIES, Param, Signature, Volatility};
use quorate_planner::catalog::system::{fixed_value, functions_named};
use quorate_planner::plan::AggregateFunction;
use quorate_planner::plan::fragment::function_at;
use quorate_types::error::SqlState;
use quorate_types::{Type, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const MARK: &str = "<!-- Generated from the declarations in engine/function. -->\n";

fn names(names: impl Iterator<Item = &'static str>) -> String {
    let sorted: BTreeSet<String> = names.map(|name| format!("`{name}`")).collect();
    Vec::from_iter(sorted).chunks(5).map(|line| line.join(", ")).collect::<Vec<_>>().join(",\n")
}

fn list() -> String {
    let mut sections: BTreeMap<&str, BTreeMap<&str, Vec<String>>> = BTreeMap::new();
    for (heading, table) in FUNCTION_FAMILIES {
        for Signature { name, text, .. } in table.iter().flat_map(Builtin::signatures) {
            let form = format!("`{}`", text[name.len()..].replace("->", "→"));
            let name = name.split_once('.').filter(|(prefix, _)| *prefix != "quorate").map_or(name, |(_, bare)| bare);
            sections.entry(heading).or_default().entry(name).or_default().push(form);
        }
    }
    let aggregates = AggregateFunction::ALL.iter().flat_map(|function| function.names()).copied();
    let mut text = format!("\n## Aggregates\n\n{}\n", names(aggregates));
    for (heading, functions) in sections {
        text += &format!("\n## {heading}\n\n| Function | Signatures |\n|---|---|\n");
        text.extend(functions.iter().map(|(name, forms)| format!("| `{name}` | {} |\n", forms.join(", "))));
    }
    text
}

#[test]
fn the_manual_lists_every_function() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/functions.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (introduction, listed) = page.split_once(MARK).unwrap();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, format!("{introduction}{MARK}{}", list())).unwrap();
    } else {
        assert!(listed == list(), "docs/functions.md is out of date: run this test with UPDATE_GOLDEN=1");
    }
}

fn declared() -> impl Iterator<Item = Signature> {
    FUNCTION_FAMILIES.iter().flat_map(|(_, table)| *table).flat_map(Builtin::signatures)
}

#[test]
fn every_signature_is_read_and_declared_once() {
    let mut seen = BTreeSet::new();
    for signature in declared() {
        let unknown = Param::Fixed(Type::Unknown);
        assert!(!signature.params.contains(&unknown) && signature.result != unknown, "{}", signature.text);
        assert!([0, signature.params.len()].contains(&signature.names.len()), "{}", signature.text);
        assert!(seen.insert(signature.text), "{}", signature.text);
    }
}

/// Whether a row of `pg_proc` has the parameters of one of the calls that a signature allows.
fn has_parameters(oid: u32, signature: &Signature) -> bool {
    let Some(Value::Array(types)) = fixed_value("pg_proc", oid, "proargtypes") else { return false };
    let fits = |(param, ty): (&Param, &Value)| match param {
        Param::Fixed(own) => ty.as_i64() == Some(i64::from(own.oid())),
        _ => !matches!(ty.as_i64().and_then(|oid| Type::from_oid(oid as u32, -1)), Some(Type::Text)),
    };
    (signature.required..=signature.params.len()).contains(&types.values().len())
        && signature.params.iter().zip(types.values()).all(fits)
}

#[test]
fn declarations_agree_with_pg_proc() {
    let (mut compared, mut different) = (0, Vec::new());
    for signature in declared() {
        for oid in functions_named(signature.name).iter().filter(|oid| has_parameters(**oid, &signature)) {
            let fact = |name| fixed_value("pg_proc", *oid, name).unwrap();
            let volatility = match fact("provolatile").as_str() {
                Some("i") => Volatility::Immutable,
                Some("s") => Volatility::Stable,
                _ => Volatility::Volatile,
            };
            let volatility = if waits(signature.function) { Volatility::Volatile } else { volatility };
            // This one reads the catalog, which an immutable call cannot.
            let volatility = if signature.name == "pg_partition_root" { Volatility::Stable } else { volatility };
            let result = fact("prorettype").as_i64();
            if signature.function.volatility() != volatility
                || signature.returns_rows != fact("proretset").is_true()
                || signature.function.is_strict() && !signature.params.is_empty() && !fact("proisstrict").is_true()
                || matches!(&signature.result, Param::Fixed(own) if Some(i64::from(own.oid())) != result)
            {
                different.push(signature.text);
            }
            compared += 1;
        }
    }
    assert_eq!(different, [""; 0], "volatility, strictness or result differ from PostgreSQL's");
    assert!(compared > 300, "only {compared} rows of pg_proc were compared");
}

/// Whether a function that is stable in PostgreSQL has to wait here, which only a volatile one may do in every place.
fn waits(function: quorate_function::Function) -> bool {
    use quorate_function::hosted::{CatalogFn as C, ExecutorFnTag, SessionFn as S};
    matches!(
        function.tag(),
        Some(
            ExecutorFnTag::Session(S::TxidCurrent | S::TxidIfAssigned | S::TransactionAge)
                | ExecutorFnTag::Catalog(
                    C::StatScans | C::StatInserted | C::StatUpdated | C::StatDeleted | C::StatLive
                )
        )
    )
}

#[test]
fn the_nearest_signature_wins() {
    let world = World::new("");
    let chosen = |call: &str| {
        let plan = world.plan(&format!("select {call}"), &[]).unwrap();
        (plan.parameters.clone(), plan.columns.as_ref().unwrap()[0].ty.clone())
    };
    assert_eq!(chosen("abs(1::int2)"), (vec![], Type::Int2));
    assert_eq!(chosen("sqrt(1::int4)"), (vec![], Type::Float8));
    assert_eq!(chosen("length($1)"), (vec![Type::Text], Type::Int4));
    assert!(world.plan("select lower(1::int4)", &[]).unwrap_err().is(SqlState::UNDEFINED_FUNCTION));
    assert_eq!(chosen("array_position('{a}'::name[], 'a'::name)"), (vec![], Type::Int4));
    assert_eq!(chosen("array_position('{a}'::name[], $1)"), (vec![Type::Name], Type::Int4));
    assert_eq!(chosen("array_remove('{a}'::name[], 'a'::name)"), (vec![], Type::array_of(Type::Name)));
}

/// The functions that a leaseholder may call. The planner asserts that each one exists when it reads their list.
#[test]
fn the_listed_functions_exist_and_are_immutable() {
    let listed = Vec::from_iter((0..).map_while(function_at));
    assert!(listed.len() >= 34, "the list is only appended to");
    for function in listed {
        assert_eq!(function.volatility(), Volatility::Immutable, "{function:?}");
    }
}
