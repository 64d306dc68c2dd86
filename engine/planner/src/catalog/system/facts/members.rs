//! Members of extensions as rows of PostgreSQL's catalogs: the functions that read and write their types, their casts, and all
//! functions, aggregates and operators of `vector`. They are made from the declarations, and only a database that has the extension
//! lists them, in its schema.

use super::{FIXED_CATALOGS, PG_CATALOG_ID, by_name, oid_at, value};
use quorate_function::extension::vector::{HALFVEC_BUILTINS, OPERATORS, OTHER_BUILTINS, VECTOR_BUILTINS};
use quorate_function::{Builtin, Param, Signature};
use quorate_types::named::base::vector::{HALFVEC, VECTOR};
use quorate_types::named::base::{EXTENSION_BASE_TYPES, citext::CITEXT, hstore::HSTORE, inet::INET};
use quorate_types::{CastKind, Type, TypeContext, Value, can_cast, oid};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

/// The OIDs of each extension's members. No descriptor stores one, so a release may number the members anew.
const MEMBER_OID_RANGES: [(&str, Range<u32>); 4] =
    [("vector", 14_000..14_400), ("citext", 14_400..14_420), ("hstore", 14_420..14_440), ("ltree", 14_440..14_500)];
/// Pseudo-types of the functions that read and write values.
const CSTRING_OID: u32 = 2_275;
const INTERNAL_OID: u32 = 2_281;
const COMPARISON_OPERATORS: [(&str, &str); 6] =
    [("<", "lt"), ("<=", "le"), ("=", "eq"), ("<>", "ne"), (">=", "ge"), (">", "gt")];

static MEMBERS_BY_EXTENSION: LazyLock<BTreeMap<&str, ExtensionMemberRows>> = LazyLock::new(|| {
    MEMBER_OID_RANGES
        .into_iter()
        .map(|(extension, oids)| (extension, ExtensionMemberRows::of(extension, oids)))
        .collect()
});

/// The extension whose member would have this OID.
pub fn extension_of_member(oid: u32) -> Option<&'static str> {
    MEMBER_OID_RANGES.iter().find(|(_, oids)| oids.contains(&oid)).map(|(extension, _)| *extension)
}

/// The rows that an extension has in a catalog, in the order of their OIDs.
pub fn member_rows(extension: &str, table: &str) -> &'static [Vec<Value>] {
    MEMBERS_BY_EXTENSION.get(extension).and_then(|members| members.rows.get(table)).map_or(&[], Vec::as_slice)
}

/// The extensions that have functions of this name, and their OIDs.
pub fn members_named(name: &str) -> impl Iterator<Item = (&'static str, u32)> {
    let all = MEMBERS_BY_EXTENSION
        .keys()
        .flat_map(|extension| member_rows(extension, "pg_proc").iter().map(|row| (*extension, row)));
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

struct ExtensionMemberRows {
    rows: BTreeMap<&'static str, Vec<Vec<Value>>>,
    functions: Vec<(u32, Signature)>,
    unused: Range<u32>,
}

impl ExtensionMemberRows {
    fn of(extension: &str, oids: Range<u32>) -> ExtensionMemberRows {
        let mut members = ExtensionMemberRows { rows: BTreeMap::new(), functions: Vec::new(), unused: oids };
        match extension {
            "vector" => members.add_vector_members(),
            "citext" => members.add_citext_casts(),
            "hstore" => members.add_hstore_casts(),
            _ => {}
        }
        for (_, base) in EXTENSION_BASE_TYPES.iter().filter(|(owner, _)| *owner == extension) {
            members.add_io_functions(&base.ty());
        }
        members
    }

    fn add_vector_members(&mut self) {
        for signature in
            [VECTOR_BUILTINS, HALFVEC_BUILTINS, OTHER_BUILTINS].into_iter().flatten().flat_map(Builtin::signatures)
        {
            let params: Vec<u32> = signature.params.iter().map(|param| fixed_param_type(param).oid()).collect();
            let id = self.add_function(
                unqualified_name(&signature),
                'f',
                &params,
                fixed_param_type(&signature.result).oid(),
            );
            self.functions.push((id, signature));
        }
        [VECTOR.ty(), HALFVEC.ty()].iter().for_each(|ty| self.add_aggregates(ty));
        for (id, signature) in self.functions.clone() {
            self.add_operator(id, &signature);
            self.add_typmod_cast(id, &signature);
        }
    }

    fn add_citext_casts(&mut self) {
        let own = CITEXT.ty();
        for string in [Type::Text, Type::Varchar(None), Type::Char(None)] {
            self.add_cast(&own, &string, None);
        }
        for string in [Type::Text, Type::Varchar(None)] {
            self.add_cast(&string, &own, None);
        }
        for from in [Type::Char(None), Type::Bool, INET.ty()] {
            self.add_cast_with_function("citext", &from, &own);
        }
    }

    fn add_hstore_casts(&mut self) {
        let own = HSTORE.ty();
        self.add_cast_with_function("hstore", &Type::array_of(Type::Text), &own);
        self.add_cast_with_function("hstore_to_json", &own, &Type::Json);
        self.add_cast_with_function("hstore_to_jsonb", &own, &Type::Jsonb);
    }

    /// Adds a cast and its function.
    fn add_cast_with_function(&mut self, name: &str, from: &Type, to: &Type) {
        let function = self.add_function(name, 'f', &[from.oid()], to.oid());
        self.add_cast(from, to, Some(function));
    }

    /// Adds those that are not declared as functions of SQL.
    fn add_io_functions(&mut self, ty: &Type) {
        let own = ty.oid();
        for (end, from, to) in [
            ("in", CSTRING_OID, own),
            ("out", own, CSTRING_OID),
            ("recv", INTERNAL_OID, own),
            ("send", own, oid::BYTEA),
        ] {
            let name = io_name(ty, end);
            if self.functions.iter().all(|(_, signature)| unqualified_name(signature) != name) {
                self.add_function(&name, 'f', &[from], to);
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
        let head = FIXED_CATALOGS.iter().find(|facts| facts.table == table).and_then(|facts| facts.text.lines().next());
        let (Some(head), Some(known)) = (head, by_name(PG_CATALOG_ID, table)) else { return };
        let context = TypeContext::default();
        let cells = head.split('\t').zip(known.columns.iter()).skip(1).map(|(column, (name, ty))| {
            let own = given.iter().find(|(own, _)| own == name).map(|(_, text)| text.to_string());
            let usual = column.split_once('=').map_or("0", |(_, usual)| usual);
            value(own.as_deref().unwrap_or(usual), ty, &context).unwrap_or_default()
        });
        self.rows.entry(table).or_default().push(std::iter::once(Value::Oid(id)).chain(cells).collect());
    }

    fn add_function(&mut self, name: &str, kind: char, params: &[u32], result: u32) -> u32 {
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

    fn add_aggregates(&mut self, ty: &Type) {
        let [add, accumulate, finish, combine] = ["add", "accum", "avg", "combine"].map(|end| {
            let name = format!("{}_{end}", ty.internal_name());
            self.functions.iter().find(|(_, signature)| unqualified_name(signature) == name).map_or(0, |(id, _)| *id)
        });
        let avg = self.add_function("avg", 'a', &[ty.oid()], ty.oid());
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
        let sum = self.add_function("sum", 'a', &[ty.oid()], ty.oid());
        self.push("pg_aggregate", sum, &[("aggtransfn", &add), ("aggcombinefn", &add), ("aggtranstype", &ty.oid())]);
    }

    /// Adds the operator that calls a function, if there is one.
    fn add_operator(&mut self, function: u32, signature: &Signature) {
        let end = signature.name.rsplit('_').next();
        let called = OPERATORS.iter().find(|(_, name)| *name == signature.name);
        let Some((symbol, _)) = called.or_else(|| COMPARISON_OPERATORS.iter().find(|(_, own)| Some(*own) == end))
        else {
            return;
        };
        let (id, operand) = (self.next_oid(), fixed_param_type(&signature.params[0]).oid());
        self.push(
            "pg_operator",
            id,
            &[
                ("oprname", symbol),
                ("oprleft", &operand),
                ("oprright", &operand),
                ("oprresult", &fixed_param_type(&signature.result).oid()),
                ("oprcode", &function),
            ],
        );
    }

    /// Adds the cast of a function that takes a value, a modifier and a flag.
    fn add_typmod_cast(&mut self, function: u32, signature: &Signature) {
        let [from, _, Param::Fixed(Type::Bool)] = signature.params.as_slice() else { return };
        self.add_cast(fixed_param_type(from), fixed_param_type(&signature.result), Some(function));
    }

    /// Adds a cast. Without a function, it keeps the bytes.
    fn add_cast(&mut self, from: &Type, to: &Type, function: Option<u32>) {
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

fn unqualified_name(signature: &Signature) -> &'static str {
    signature.name.split_once('.').map_or(signature.name, |(_, bare)| bare)
}

fn fixed_param_type(param: &Param) -> &Type {
    if let Param::Fixed(ty) = param { ty } else { &Type::Unknown }
}
