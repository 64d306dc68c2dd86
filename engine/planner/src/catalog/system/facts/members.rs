//! The functions, aggregates, operators and casts of the extension `vector`, as rows of PostgreSQL's catalogs. They are made from the
//! declarations, and only a database that has the extension lists them, in its schema.

use super::{FACTS, PG_CATALOG_ID, by_name, oid_at, value};
use quorate_function::extension::vector::{OF_HALFVEC, OF_VECTOR, OPERATORS, OTHERS};
use quorate_function::{Builtin, Param, Signature};
use quorate_types::named::base::vector::{HALFVEC, VECTOR};
use quorate_types::{CastKind, Type, TypeContext, Value, can_cast, oid};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

const EXTENSION: &str = "vector";
/// No descriptor stores one of these OIDs, so a release may number the members anew.
const OIDS: Range<u32> = 14_000..14_500;
const COMPARISONS: [(&str, &str); 6] =
    [("<", "lt"), ("<=", "le"), ("=", "eq"), ("<>", "ne"), (">=", "ge"), (">", "gt")];

static MEMBERS: LazyLock<Members> = LazyLock::new(Members::new);

/// The extension whose member would have this OID.
pub fn extension_of_member(oid: u32) -> Option<&'static str> {
    OIDS.contains(&oid).then_some(EXTENSION)
}

/// The rows that an extension has in a catalog, in the order of their OIDs.
pub fn member_rows(extension: &str, table: &str) -> &'static [Vec<Value>] {
    let rows = if extension == EXTENSION { MEMBERS.rows.get(table) } else { None };
    rows.map_or(&[], Vec::as_slice)
}

/// The extension that has functions of this name, and their OIDs.
pub fn members_named(name: &str) -> impl Iterator<Item = (&'static str, u32)> {
    let named = member_rows(EXTENSION, "pg_proc").iter().filter(move |row| row[1].as_str() == Some(name));
    named.map(|row| (EXTENSION, oid_at(row, 0)))
}

#[derive(Default)]
struct Members {
    rows: BTreeMap<&'static str, Vec<Vec<Value>>>,
    functions: Vec<(u32, Signature)>,
    count: u32,
}

impl Members {
    fn new() -> Members {
        let mut members = Members::default();
        for signature in [OF_VECTOR, OF_HALFVEC, OTHERS].into_iter().flatten().flat_map(Builtin::signatures) {
            let params: Vec<u32> = signature.params.iter().map(|param| fixed(param).oid()).collect();
            let id = members.function(bare(&signature), 'f', &params, fixed(&signature.result).oid());
            members.functions.push((id, signature));
        }
        [VECTOR.ty(), HALFVEC.ty()].iter().for_each(|ty| members.aggregates(ty));
        for (id, signature) in members.functions.clone() {
            members.operator(id, &signature);
            members.cast(id, &signature);
        }
        members
    }

    fn next_oid(&mut self) -> u32 {
        self.count += 1;
        OIDS.start + self.count - 1
    }

    /// Adds a row. A column that is not given has its usual value, or else 0.
    fn push(&mut self, table: &'static str, id: u32, given: &[(&str, &dyn ToString)]) {
        let head = FACTS.iter().find(|facts| facts.table == table).and_then(|facts| facts.text.lines().next());
        let (Some(head), Some(known)) = (head, by_name(PG_CATALOG_ID, table)) else { return };
        let context = TypeContext::default();
        let cells = head.split('\t').zip(known.columns.iter()).skip(1).map(|(column, (name, ty))| {
            let own = given.iter().find(|(own, _)| own == name).map(|(_, text)| text.to_string());
            let usual = column.split_once('=').map_or("0", |(_, usual)| usual);
            value(own.as_deref().unwrap_or(usual), ty, &context).unwrap_or_default()
        });
        self.rows.entry(table).or_default().push(std::iter::once(Value::Oid(id)).chain(cells).collect());
    }

    fn function(&mut self, name: &str, kind: char, params: &[u32], result: u32) -> u32 {
        let (id, types) = (self.next_oid(), Vec::from_iter(params.iter().map(u32::to_string)).join(" "));
        let source = if kind == 'a' { "aggregate_dummy" } else { name };
        self.push(
            "pg_proc",
            id,
            &[
                ("proname", &name),
                ("prokind", &kind),
                ("proisstrict", &(kind != 'a')),
                ("pronargs", &params.len()),
                ("prorettype", &result),
                ("proargtypes", &types),
                ("prosrc", &source),
            ],
        );
        id
    }

    fn aggregates(&mut self, ty: &Type) {
        let [add, accumulate, finish, combine] = ["add", "accum", "avg", "combine"].map(|end| {
            let name = format!("{}_{end}", ty.internal_name());
            self.functions.iter().find(|(_, signature)| bare(signature) == name).map_or(0, |(id, _)| *id)
        });
        let avg = self.function("avg", 'a', &[ty.oid()], ty.oid());
        self.push(
            "pg_aggregate",
            avg,
            &[
                ("aggtransfn", &accumulate),
                ("aggfinalfn", &finish),
                ("aggcombinefn", &combine),
                ("aggtranstype", &oid::FLOAT8_ARRAY),
                ("agginitval", &"{0}"),
            ],
        );
        let sum = self.function("sum", 'a', &[ty.oid()], ty.oid());
        self.push("pg_aggregate", sum, &[("aggtransfn", &add), ("aggcombinefn", &add), ("aggtranstype", &ty.oid())]);
    }

    /// Adds the operator that calls a function, if there is one.
    fn operator(&mut self, function: u32, signature: &Signature) {
        let end = signature.name.rsplit('_').next();
        let called = OPERATORS.iter().find(|(_, name)| *name == signature.name);
        let Some((symbol, _)) = called.or_else(|| COMPARISONS.iter().find(|(_, own)| Some(*own) == end)) else {
            return;
        };
        let (id, operand) = (self.next_oid(), fixed(&signature.params[0]).oid());
        self.push(
            "pg_operator",
            id,
            &[
                ("oprname", symbol),
                ("oprleft", &operand),
                ("oprright", &operand),
                ("oprresult", &fixed(&signature.result).oid()),
                ("oprcode", &function),
            ],
        );
    }

    /// Adds the cast of a function that takes a value, a modifier and a flag.
    fn cast(&mut self, function: u32, signature: &Signature) {
        let [from, _, Param::Fixed(Type::Bool)] = signature.params.as_slice() else { return };
        let (id, from, to) = (self.next_oid(), fixed(from), fixed(&signature.result));
        let context = if can_cast(from, to, CastKind::Implicit) { 'i' } else { 'a' };
        self.push(
            "pg_cast",
            id,
            &[
                ("castsource", &from.oid()),
                ("casttarget", &to.oid()),
                ("castfunc", &function),
                ("castcontext", &context),
                ("castmethod", &'f'),
            ],
        );
    }
}

fn bare(signature: &Signature) -> &'static str {
    signature.name.split_once('.').map_or(signature.name, |(_, bare)| bare)
}

fn fixed(param: &Param) -> &Type {
    if let Param::Fixed(ty) = param { ty } else { &Type::Unknown }
}
