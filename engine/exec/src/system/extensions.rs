//! Extensions, their access methods, the operator classes of inverted and vector indexes and the configurations of text search in `pg_catalog`.

use super::types::{self, TypeColumns, TypeOwner};
use super::{OWNER, SystemRows, letter, oid, rights, text};
use quorate_function::extension::{self, AVAILABLE};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{IndexMethod, OperatorClass, SchemaId, system};
use quorate_types::named::base::OF_EXTENSIONS;
use quorate_types::search::TsConfiguration;
use quorate_types::{Type, Value};

/// OIDs of catalogs.
const ACCESS_METHOD: u32 = 2_601;
const CAST: u32 = 2_605;
const CONFIGURATION: u32 = 3_602;
const EXTENSION: u32 = 3_079;
const NAMESPACE: u32 = system::NAMESPACE_CLASS;
const OPERATOR: u32 = 2_617;
const OPERATOR_CLASS: u32 = 2_616;
const OPERATOR_FAMILY: u32 = 2_753;
const TYPE: u32 = 1_247;

const DEFAULT_PARSER: u32 = 3_722;
const SIMPLE_TEMPLATE: u32 = 3_727;
const SNOWBALL_TEMPLATE: u32 = 13_700;

struct Installed {
    id: u32,
    name: &'static str,
    schema: SchemaId,
}

fn installed(rows: &SystemRows<'_>) -> Vec<Installed> {
    let facts = &rows.env.facts;
    let own = facts.catalog.extensions(facts.database_id);
    let own =
        own.filter_map(|it| Some(Installed { id: it.id, name: extension::named(&it.name)?.name, schema: it.schema }));
    let always = Installed { id: system::PLPGSQL_OID, name: "plpgsql", schema: system::PG_CATALOG_ID };
    std::iter::once(always).chain(own).collect()
}

/// Adds the rows that these objects have in the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    match rows.name() {
        "pg_extension" => extensions(rows),
        "pg_available_extensions" => available(rows),
        "pg_available_extension_versions" => versions(rows),
        "pg_description" => comments(rows),
        "pg_depend" => members(rows),
        "pg_type" => base_types(rows),
        "pg_proc" | "pg_aggregate" | "pg_operator" | "pg_cast" => declared_members(rows),
        "pg_am" => {
            for method in installed(rows).iter().flat_map(|it| methods_of(it.name)) {
                let (id, name) = (oid(method.oid()), text(method.name()));
                rows.push([("oid", id), ("amname", name), ("amhandler", oid(0)), ("amtype", letter('i'))]);
            }
        }
        "pg_opclass" | "pg_opfamily" => operator_classes(rows),
        "pg_collation" => super::collations::fill(rows),
        "pg_ts_config" | "pg_ts_dict" => TsConfiguration::all().for_each(|config| configuration(rows, config)),
        "pg_ts_config_map" => TsConfiguration::all().for_each(|config| {
            for (kind, dictionary) in quorate_function::search::dictionaries(config) {
                let (kind, first) = (Value::Int4(kind), Value::Int4(1));
                rows.push([
                    ("mapcfg", oid(config.oid())),
                    ("maptokentype", kind),
                    ("mapseqno", first),
                    ("mapdict", oid(dictionary)),
                ]);
            }
        }),
        "pg_ts_parser" => {
            let schema = oid(system::PG_CATALOG_ID.0);
            rows.push([("oid", oid(DEFAULT_PARSER)), ("prsname", text("default")), ("prsnamespace", schema)]);
        }
        "pg_ts_template" => {
            for (id, name) in [(SIMPLE_TEMPLATE, "simple"), (SNOWBALL_TEMPLATE, "snowball")] {
                rows.push([
                    ("oid", oid(id)),
                    ("tmplname", text(name)),
                    ("tmplnamespace", oid(system::PG_CATALOG_ID.0)),
                ]);
            }
        }
        _ => {}
    }
}

fn extensions(rows: &mut SystemRows<'_>) {
    let owner = rights::owner(rows, ObjectClass::Database, rows.env.facts.database_id.0).0;
    for Installed { id, name, schema } in installed(rows) {
        rows.push([
            ("oid", oid(id)),
            ("extname", text(name)),
            ("extowner", oid(if id == system::PLPGSQL_OID { OWNER } else { owner })),
            ("extnamespace", oid(schema.0)),
            ("extrelocatable", Value::Bool(false)),
            ("extversion", extension::named(name).map(|known| known.version).into()),
        ]);
    }
}

fn available(rows: &mut SystemRows<'_>) {
    let installed = installed(rows);
    for known in &AVAILABLE {
        rows.push([
            ("name", text(known.name)),
            ("default_version", text(known.version)),
            ("installed_version", installed.iter().any(|it| it.name == known.name).then_some(known.version).into()),
            ("comment", text(known.comment)),
        ]);
    }
}

/// Each extension has one version, which any role with CREATE on the database may install.
fn versions(rows: &mut SystemRows<'_>) {
    let installed = installed(rows);
    for known in &AVAILABLE {
        rows.push([
            ("name", text(known.name)),
            ("version", text(known.version)),
            ("installed", installed.iter().any(|it| it.name == known.name).into()),
            ("superuser", false.into()),
            ("trusted", true.into()),
            ("relocatable", false.into()),
            ("schema", (known.name == "plpgsql").then_some(system::PG_CATALOG).into()),
            ("comment", text(known.comment)),
        ]);
    }
}

fn comments(rows: &mut SystemRows<'_>) {
    for config in TsConfiguration::all() {
        let about = match config {
            TsConfiguration::SIMPLE => "simple configuration".to_owned(),
            language => format!("configuration for {} language", language.name()),
        };
        let (id, class) = (oid(config.oid()), oid(CONFIGURATION));
        rows.push([("objoid", id), ("classoid", class), ("objsubid", Value::Int4(0)), ("description", text(&about))]);
    }
    for Installed { id, name, .. } in installed(rows) {
        let own = rows.env.facts.catalog.comment(id, 0).or(extension::named(name).map(|known| known.comment));
        let description = Value::from(own);
        rows.push([
            ("objoid", oid(id)),
            ("classoid", oid(EXTENSION)),
            ("objsubid", Value::Int4(0)),
            ("description", description),
        ]);
    }
}

/// pg_dump leaves out the members of an extension.
fn members(rows: &mut SystemRows<'_>) {
    for Installed { id, name, schema } in installed(rows) {
        let classes = OperatorClass::all().iter().filter(|class| class.extension == Some(name));
        let classes = classes.flat_map(|class| [(OPERATOR_CLASS, class.oid), (OPERATOR_FAMILY, class.oid)]);
        let types = types_of(name).map(|ty| ty.oid());
        let tables = [(super::routines::PG_PROC, "pg_proc"), (OPERATOR, "pg_operator"), (CAST, "pg_cast")];
        let declared = tables.into_iter().flat_map(|(class, table)| {
            let ids = system::member_rows(name, table).iter().filter_map(|row| row.first()?.as_i64());
            ids.map(move |id| (class, id as u32))
        });
        let methods = methods_of(name).map(|method| (ACCESS_METHOD, method.oid()));
        for (class, member) in classes.chain(types.map(|ty| (TYPE, ty))).chain(declared).chain(methods) {
            super::depend::depends(rows, (class, member, 0), (EXTENSION, id, 0), 'e');
        }
        types_of(name).for_each(|ty| users_of_type(rows, name, &ty));
        if schema != system::PG_CATALOG_ID {
            super::depend::depends(rows, (EXTENSION, id, 0), (NAMESPACE, schema.0, 0), 'n');
        }
    }
}

/// The array over a type of an extension, and the casts from and to that type.
fn users_of_type(rows: &mut SystemRows<'_>, extension: &str, ty: &Type) {
    let used = (TYPE, ty.oid(), 0);
    super::depend::depends(rows, (TYPE, ty.array_oid(), 0), used, 'i');
    for row in system::member_rows(extension, "pg_cast") {
        if let [Value::Oid(cast), source, target, ..] = row.as_slice()
            && [source, target].contains(&&oid(ty.oid()))
        {
            super::depend::depends(rows, (CAST, *cast, 0), used, 'n');
        }
    }
}

/// Functions, aggregates, operators and casts.
fn declared_members(rows: &mut SystemRows<'_>) {
    let place = rows.asked.table.columns.iter().position(|(column, _)| column.ends_with("namespace"));
    for Installed { name, schema, .. } in installed(rows) {
        for mut row in system::member_rows(name, rows.name()).iter().cloned() {
            if let Some(place) = place {
                row[place] = oid(schema.0);
            }
            rows.push_whole(&row);
        }
    }
}

fn methods_of(extension: &str) -> impl Iterator<Item = IndexMethod> {
    IndexMethod::ALL.into_iter().filter(move |method| method.extension() == Some(extension))
}

fn types_of(extension: &str) -> impl Iterator<Item = Type> {
    OF_EXTENSIONS.iter().filter(move |(name, _)| *name == extension).map(|(_, base)| base.ty())
}

fn base_types(rows: &mut SystemRows<'_>) {
    for Installed { name, schema, .. } in installed(rows) {
        for ty in types_of(name) {
            let (id, array, name, form) = (ty.oid(), ty.array_oid(), ty.internal_name(), system::form(&ty));
            let owner = TypeOwner { id, class: ObjectClass::Type, name: &name, schema };
            let base = || TypeColumns { kind: 'b', form, ..TypeColumns::default() };
            types::push(
                rows,
                &owner,
                TypeColumns {
                    id,
                    name: name.clone(),
                    category: ty.category_letter(),
                    array,
                    of_extension: Some(&ty),
                    ..base()
                },
            );
            let name = format!("_{name}");
            types::push(
                rows,
                &owner,
                TypeColumns { id: array, name, category: 'A', element: id, functions: "array", ..base() },
            );
        }
    }
}

/// Each class has a family of its own, with the same OID.
fn operator_classes(rows: &mut SystemRows<'_>) {
    let installed = installed(rows);
    for class in OperatorClass::all() {
        let Some(home) = installed.iter().find(|it| it.name == class.extension.unwrap_or("plpgsql")) else { continue };
        let (id, method, name, schema) =
            (oid(class.oid), oid(class.method.oid()), text(&class.name), oid(home.schema.0));
        if rows.name() == "pg_opfamily" {
            rows.push([
                ("oid", id),
                ("opfmethod", method),
                ("opfname", name),
                ("opfnamespace", schema),
                ("opfowner", oid(OWNER)),
            ]);
            continue;
        }
        rows.push([
            ("oid", id.clone()),
            ("opcmethod", method),
            ("opcname", name),
            ("opcnamespace", schema),
            ("opcowner", oid(OWNER)),
            ("opcfamily", id),
            ("opcintype", oid(class.input)),
            ("opcdefault", Value::Bool(class.is_default)),
            ("opckeytype", oid(0)),
        ]);
    }
}

fn configuration(rows: &mut SystemRows<'_>, config: TsConfiguration) {
    let schema = oid(system::PG_CATALOG_ID.0);
    if rows.name() == "pg_ts_config" {
        return rows.push([
            ("oid", oid(config.oid())),
            ("cfgname", text(config.name())),
            ("cfgnamespace", schema),
            ("cfgowner", oid(OWNER)),
            ("cfgparser", oid(DEFAULT_PARSER)),
        ]);
    }
    let is_simple = config == TsConfiguration::SIMPLE;
    rows.push([
        ("oid", oid(config.dictionary_oid())),
        ("dictname", text(config.dictionary_name())),
        ("dictnamespace", schema),
        ("dictowner", oid(OWNER)),
        ("dicttemplate", oid(if is_simple { SIMPLE_TEMPLATE } else { SNOWBALL_TEMPLATE })),
        ("dictinitoption", (!is_simple).then(|| format!("language = '{}'", config.name())).into()),
    ]);
}
