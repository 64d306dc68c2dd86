//! Every function, aggregate and operator with large arguments: each call answers or fails, soon and without an internal error.

use super::{Lines, answer, connect, run_all};
use quorate::error::SqlState;
use quorate::node::{Node, NodeOptions};
use quorate::session::ExecuteMode;
use quorate_function::aggregate::AggregateFunction;
use quorate_function::{Builtin, FUNCTION_FAMILIES, Param, Signature, Volatility};
use quorate_net::Runtime;
use quorate_types::Type;
use std::time::Duration;

const TEXTS: &[&str] = &[
    "repeat('a', 200000)",
    "repeat('ä,''\"\\', 30000)",
    "repeat('%_', 20000) || 'b'",
    "repeat('(a*)*', 300) || '\\1b'",
    "repeat('Month9', 20000)",
    "repeat('%1$999999s', 5000)",
    "'(?=.*b)a'",
    "''",
    "'g'",
    "'hex'",
];
const NUMBERS: &[&str] = &["2147483647", "-2147483648", "100000", "1", "0"];
const NUMERICS: &[&str] = &["1e20000", "1e-16000", "0.999999", "123456.789", "'NaN'", "-2"];
const FLOATS: &[&str] = &["1e308", "-1e308", "1e-300", "'Infinity'", "'NaN'", "1e15"];
const DOCUMENTS: &[&str] = &[
    "'[' || repeat('1,', 10000) || '2]'",
    "'[' || repeat('[1e-16000],', 1000) || '[]]'",
    "repeat('{\"a\":', 199) || '1' || repeat('}', 199)",
];
const PATHS: &[&str] =
    &["'$.**.**.**.**.**'", "'$[*] ? ($[*] > $[*] + @ || $.** == -1)'", "'$' || repeat('[0,0]', 60)"];
const MOMENTS: &[&str] = &["'infinity'", "'294276-12-31'", "'4713-01-01 BC'", "'2024-02-29'"];
const INTERVALS: &[&str] = &["'178000000 years'", "'-2147483648 days'", "'1 microsecond'", "'2562047788 hours'"];
const ARRAYS: &[&str] = &[
    "array_fill('a'::text, ARRAY[20000])",
    "array_fill(repeat('x', 20000), ARRAY[200])",
    "array_fill('0'::text, ARRAY[2, 2], ARRAY[2147483645, -2147483648])",
];
const OPERATORS: &str = "+ - * / % ^ & | # << >> || @> <@ && -> ->> #> #>> #- ? ?| ?& @? @@ = < ~ ~* LIKE ILIKE";

/// Draws arguments from a seed.
struct Draw(Runtime);

impl Draw {
    fn one<'a, T>(&self, among: &'a [T]) -> &'a T {
        &among[(self.0.random_u64() % among.len() as u64) as usize]
    }

    fn of_type(&self, ty: &Type) -> String {
        let among: &[&str] = match ty {
            Type::Int2 => &["32767", "-32768"],
            Type::Int4 | Type::Oid => NUMBERS,
            Type::Int8 => &["9223372036854775807", "-9223372036854775808", "30000", "1"],
            Type::Numeric(_) => NUMERICS,
            Type::Float4 | Type::Float8 => FLOATS,
            Type::Bool => &["true", "false"],
            Type::Json | Type::Jsonb => DOCUMENTS,
            Type::Jsonpath => PATHS,
            Type::Date | Type::Timestamp(_) | Type::Timestamptz(_) => MOMENTS,
            Type::Time(_) => &["'24:00'"],
            Type::Interval(_) => INTERVALS,
            Type::Array(element) if **element == Type::Int4 => &["'{100000,100}'", "'{2147483647}'", "'{1000}'"],
            Type::Array(_) => ARRAYS,
            Type::Record => return format!("{}{}{}", "ROW(".repeat(40), self.of_type(&Type::Text), ")".repeat(40)),
            _ => TEXTS,
        };
        format!("({})::{ty}", self.one(among))
    }

    fn any(&self) -> String {
        let texts = Type::array_of(Type::Text);
        self.of_type(self.one(&[Type::Text, Type::Bytea, Type::NUMERIC, Type::Json, Type::Jsonb, Type::Record, texts]))
    }

    fn call(&self, signature: &Signature) -> String {
        let argument = |param: &Param| match param {
            Param::Fixed(ty) => self.of_type(ty),
            Param::Array => self.of_type(&Type::array_of(Type::Text)),
            Param::Any => self.any(),
            _ => self.of_type(&Type::Text),
        };
        let count = *self.one(&[signature.required, signature.params.len()]);
        let args: Vec<String> = signature.params.iter().take(count).map(argument).collect();
        let name = signature.name.replace('.', "\".\"");
        format!("SELECT count(r) FROM (SELECT \"{name}\"({}) AS r) s", args.join(", "))
    }

    fn statements(&self) -> Vec<String> {
        // Volatile functions sleep, or change the session and the cluster.
        let functions =
            FUNCTION_FAMILIES.iter().flat_map(|(_, table)| *table).filter(|it| it.volatility() != Volatility::Volatile);
        let mut all: Vec<String> = functions.flat_map(Builtin::signatures).map(|it| self.call(&it)).collect();
        for name in AggregateFunction::ALL.iter().map(|function| function.name()) {
            let lists =
                [self.any(), self.of_type(&Type::NUMERIC), [(); 2].map(|()| self.of_type(&Type::Text)).join(", ")];
            all.extend(lists.map(|args| format!("SELECT {name}({args}) IS NULL FROM generate_series(1, 100000)")));
        }
        let texts = Type::array_of(Type::Text);
        for ty in [Type::Text, Type::Bytea, Type::NUMERIC, Type::Int8, Type::Jsonb, Type::INTERVAL, texts.clone()] {
            for operator in OPERATORS.split(' ') {
                let other = self.one(&[Type::Text, Type::Float8, Type::Jsonpath, texts.clone()]).clone();
                let rights = [self.of_type(&ty), self.of_type(&other)];
                all.extend(rights.map(|right| format!("SELECT ({} {operator} {right}) IS NULL", self.of_type(&ty))));
            }
        }
        all
    }
}

/// `SEED=n` draws other arguments.
#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn no_call_with_large_arguments_escapes_the_limits() {
    let node = Node::start(NodeOptions { query_memory: Some(16 << 20), ..NodeOptions::memory() }).await.unwrap();
    let (runtime, mut session) = (node.gateway().runtime.clone(), connect(node.gateway(), "postgres").await.unwrap());
    session.simple("SET statement_timeout = 30", &mut Lines::default()).await.unwrap();
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    let (mut faults, mut answered) = (Vec::new(), 0);
    for sql in Draw(Runtime::seeded(seed)).statements() {
        let begin = runtime.now();
        let error = session.simple(&sql, &mut Lines::default()).await.err();
        let took = runtime.now() - begin;
        answered += usize::from(error.is_none());
        // Far above the time-out, since the machine may be busy.
        if took > Duration::from_secs(5) || error.as_ref().is_some_and(|error| error.is(SqlState::INTERNAL_ERROR)) {
            faults.push(format!("{took:?} {sql}: {:.200}", error.map(|error| error.to_string()).unwrap_or_default()));
        }
    }
    assert!(faults.is_empty(), "seed {seed}\n{}", faults.join("\n"));
    assert!(answered > 100, "only {answered} calls were answered");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn values_that_would_not_fit_are_refused() {
    let node = Node::start(NodeOptions { query_memory: Some(4 << 20), ..NodeOptions::memory() }).await.unwrap();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let greedy = [
        "array_to_string(array_fill('a'::text, ARRAY[1000]), repeat('x', 100000))".to_owned(),
        "array_fill(repeat('x', 100000), ARRAY[100000])".to_owned(),
        "string_to_array(repeat('x', 1000000), NULL)".to_owned(),
        "('[' || repeat('1,', 500000) || '1]')::jsonb".to_owned(),
        "('[' || repeat('1e-16000,', 1000) || '1]')::jsonb".to_owned(),
        "to_char(now(), repeat('Month', 500000))".to_owned(),
        "regexp_replace(repeat('a', 3000), 'a', repeat('b', 3000), 'g')".to_owned(),
        "jsonb_path_query_array('[1]', ('$' || repeat('[0,0]', 60))::jsonpath)".to_owned(),
        format!("{}1 FROM repeat('x', 100000) s", "s, ".repeat(100)),
        "ARRAY(SELECT s FROM repeat('x', 100000) s, generate_series(1, 1000))".to_owned(),
        format!("num_nulls({}1)", "repeat('x', 1000000), ".repeat(100)),
        format!("{}'\"'{}", "ROW(".repeat(40), ")".repeat(40)),
    ];
    for value in greedy {
        let error = session.simple(&format!("SELECT {value}"), &mut Lines::default()).await.err();
        let is_refused = |error: &quorate::error::Error| {
            error.is(SqlState::OUT_OF_MEMORY) || error.is(SqlState::PROGRAM_LIMIT_EXCEEDED)
        };
        assert!(error.as_ref().is_some_and(is_refused), "{value:.100}: {error:?}");
    }
    // All memory has come back.
    session.simple("SELECT length(repeat('x', 3000000))", &mut Lines::default()).await.unwrap();
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_portal_locks_ahead_only_the_rows_that_fit_in_memory() {
    let node = Node::start(NodeOptions { query_memory: Some(4 << 20), ..NodeOptions::memory() }).await.unwrap();
    let mut holder = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let fill = "INSERT INTO t SELECT g, repeat('x', 1000) FROM generate_series(1, 6000) g";
    run_all(&mut holder, &["CREATE TABLE t (id int PRIMARY KEY, pad text)", fill]).await;
    run_all(&mut holder, &["BEGIN ISOLATION LEVEL READ COMMITTED"]).await;
    let prepared = holder.prepare("SELECT * FROM t FOR UPDATE", &[]).await.unwrap();
    let mut portal = holder.execute(&prepared, Vec::new(), ExecuteMode::Pipelined).await.unwrap();
    let free = answer(&mut other, "SELECT id FROM t WHERE id IN (2, 6000) FOR UPDATE SKIP LOCKED").await;
    assert_eq!(free, "id\n6000\nSELECT 1\n");
    let mut rows = 0;
    loop {
        let fetched = holder.fetch(&mut portal, 0).await.unwrap();
        rows += fetched.rows.len();
        if fetched.done {
            break;
        }
    }
    assert_eq!(rows, 6000);
}
