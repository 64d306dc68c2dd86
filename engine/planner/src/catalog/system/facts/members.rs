//! Members of extensions as rows of PostgreSQL's catalogs: the functions that read and write their types, their casts, and all
//! functions, aggregates and operators of `vector`. They are made from the declarations, and only a database that has the extension
//! lists them, in its schema.

use super::{FACTS, PG_CATALOG_ID, by_name, oid_at, value};
use quorate_function::extension::vector::{OF_HALFVEC, OF_VECTOR, OPERATORS, OTHERS};
use quorate_function::{Builtin, Param, Signature};
use quorate_types::named::base::vector::{HALFVEC, VECTOR};
use quorate_types::named::base::{OF_EXTENSIONS, citext::CITEXT, hstore::HSTORE, inet::INET};
use quorate_types::{CastKind, Type, TypeContext, Value, can_cast, oid};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

/// The OIDs of each extension's members. No descriptor stores one, so a release may number the members anew.
const OIDS: [(&str, Range<u32>); 4] =
    [("vector", 14_000..14_400), ("citext", 14_400..14_420), ("hstore", 14_420..14_440), ("ltree", 14_440..14_500)];
/// Pseudo-types of the functions that read and write values.
const CSTRING: u32 = 2_275;
const INTERNAL: u32 = 2_281;
const COMPARISONS: [(&str, &str); 6] =
    [("<", "lt"), ("<=", "le"), ("=", "eq"), ("<>", "ne"), (">=", "ge"), (">", "gt")];

static MEMBERS: LazyLock<BTreeMap<&str, Members>> =
    LazyLock::new(|| OIDS.into_iter().map(|(extension, oids)| (extension, Members::of(extension, oids))).collect());

/// The extension whose member would have this OID.
pub fn extension_of_member(oid: u32) -> Option<&'static str> {
    OIDS.iter().find(|(_, oids)| oids.contains(&oid)).map(|(extension, _)| *extension)
}

/// The rows that an extension has in a catalog, in the order of their OIDs.
pub fn member_rows(extension: &str, table: &str) -> &'static [Vec<Value>] {
    MEMBERS.get(extension).and_then(|members| members.rows.get(table)).map_or(&[], Vec::as_slice)
}

/// The extensions that have functions of this name, and their OIDs.
pub fn members_named(name: &str) -> impl Iterator<Item = (&'static str, u32)> {
    let all =
        MEMBERS.keys().flat_map(|extension| member_rows(extension, "pg_proc").iter().map(|row| (*extension, row)));
    all.filter(move |(_, row)| row[1].as_str() == Some(name)).map(|(extension, row)| (extension, oid_at(row, 0)))
}

/// The function of an extension's type whose name ends in `in`, `out`, `recv` or `send`.
pub fn io_function(ty: &Type, end: &str) -> Option<u32> {
    ty.extension()?;
    members_named(&io_name(ty, end)).next().map(|(_, oid)| oid)
}

fn io_name(ty: &Type, end: &str) -> String {
    match ty.internal_name().as_str() {
        "citext" => format!("citext{end}"),
        "ltxtquery" => format!("ltxtq_{end}"),
        name => format!("{name}_{end}"),
    }
}

struct Members {
    rows: BTreeMap<&'static str, Vec<Vec<Value>>>,
    functions: Vec<(u32, Signature)>,
    unused: Range<u32>,
}

impl Members {
    fn of(extension: &str, oids: Range<u32>) -> Members {
        let mut members = Members { rows: BTreeMap::new(), functions: Vec::new(), unused: oids };
        match extension {
            "vector" => members.of_vector(),
            "citext" => members.casts_of_citext(),
            "hstore" => members.casts_of_hstore(),
            _ => {}
        }
        for (_, base) in OF_EXTENSIONS.iter().filter(|(owner, _)| *owner == extension) {
            members.io_functions(&base.ty());
        }
        members
    }

    fn of_vector(&mut self) {
        for signature in [OF_VECTOR, OF_HALFVEC, OTHERS].into_iter().flatten().flat_map(Builtin::signatures) {
            let params: Vec<u32> = signature.params.iter().map(|param| fixed(param).oid()).collect();
            let id = self.function(bare(&signature), 'f', &params, fixed(&signature.result).oid());
            self.functions.push((id, signature));
        }
        [VECTOR.ty(), HALFVEC.ty()].iter().for_each(|ty| self.aggregates(ty));
        for (id, signature) in self.functions.clone() {
            self.operator(id, &signature);
            self.cast(id, &signature);
        }
    }

    fn casts_of_citext(&mut self) {
        let own = CITEXT.ty();
        for string in [Type::Text, Type::Varchar(None), Type::Char(None)] {
            self.cast_between(&own, &string, None);
        }
        for string in [Type::Text, Type::Varchar(None)] {
            self.cast_between(&string, &own, None);
        }
        for from in [Type::Char(None), Type::Bool, INET.ty()] {
            self.cast_by("citext", &from, &own);
        }
    }

    fn casts_of_hstore(&mut self) {
        let own = HSTORE.ty();
        self.cast_by("hstore", &Type::array_of(Type::Text), &own);
        self.cast_by("hstore_to_json", &own, &Type::Json);
        self.cast_by("hstore_to_jsonb", &own, &Type::Jsonb);
    }

    /// Adds a cast and its function.
    fn cast_by(&mut self, name: &str, from: &Type, to: &Type) {
        let function = self.function(name, 'f', &[from.oid()], to.oid());
        self.cast_between(from, to, Some(function));
    }

    /// Adds those that are not declared as functions of SQL.
    fn io_functions(&mut self, ty: &Type) {
        let own = ty.oid();
        for (end, from, to) in
            [("in", CSTRING, own), ("out", own, CSTRING), ("recv", INTERNAL, own), ("send", own, oid::BYTEA)]
        {
            let name = io_name(ty, end);
            if self.functions.iter().all(|(_, signature)| bare(signature) != name) {
                self.function(&name, 'f', &[from], to);
            }
        }
    }

    fn next_oid(&mut self) -> u32 {
        self.unused.start += 1;
        debug_assert!(!self.unused.is_empty(), "an extension has an OID for each member");
        self.unused.start - 1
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
        self.cast_between(fixed(from), fixed(&signature.result), Some(function));
    }

    /// Adds a cast. Without a function, it keeps the bytes.
    fn cast_between(&mut self, from: &Type, to: &Type, function: Option<u32>) {
        let contexts = [(CastKind::Implicit, 'i'), (CastKind::Assignment, 'a')];
        let context =
            contexts.into_iter().find(|(kind, _)| can_cast(from, to, *kind)).map_or('e', |(_, letter)| letter);
        let id = self.next_oid();
        self.push(
            "pg_cast",
            id,
            &[
                ("castsource", &from.oid()),
                ("casttarget", &to.oid()),
                ("castfunc", &function.unwrap_or(0)),
                ("castcontext", &context),
                ("castmethod", &function.map_or('b', |_| 'f')),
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
