//! Extensions, their access methods, the operator classes of inverted and vector indexes and the configurations of text search in `pg_catalog`.

use super::types::{self, PgTypeRow, TypeSource};
use super::{BUILT_IN_OWNER_OID, SystemRows, char_value, oid, rights, text};
use quorate_function::extension::{self, AVAILABLE_EXTENSIONS};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{IndexMethod, OperatorClass, SchemaId, system};
use quorate_types::named::base::EXTENSION_BASE_TYPES;
use quorate_types::search::TsConfiguration;
use quorate_types::{Type, Value};

/// OIDs of catalogs.
const PG_AM_OID: u32 = 2_601;
const PG_CAST_OID: u32 = 2_605;
const PG_TS_CONFIG_OID: u32 = 3_602;
const PG_EXTENSION_OID: u32 = 3_079;
const PG_NAMESPACE_OID: u32 = system::PG_NAMESPACE_OID;
const PG_OPERATOR_OID: u32 = 2_617;
const PG_OPCLASS_OID: u32 = 2_616;
const PG_OPFAMILY_OID: u32 = 2_753;
const PG_TYPE_OID: u32 = 1_247;

const DEFAULT_TS_PARSER_OID: u32 = 3_722;
const SIMPLE_TS_TEMPLATE_OID: u32 = 3_727;
const SNOWBALL_TS_TEMPLATE_OID: u32 = 13_700;

struct InstalledExtension {
    id: u32,
    name: &'static str,
    schema: SchemaId,
}

fn installed_extensions(rows: &SystemRows<'_>) -> Vec<InstalledExtension> {
    let facts = &rows.env.facts;
    let own = facts.catalog.extensions(facts.database_id);
    let own = own.filter_map(|it| {
        Some(InstalledExtension { id: it.id, name: extension::extension_by_name(&it.name)?.name, schema: it.schema })
    });
    let always = InstalledExtension { id: system::PLPGSQL_OID, name: "plpgsql", schema: system::PG_CATALOG_ID };
    std::iter::once(always).chain(own).collect()
}

/// Adds the rows that these objects have in the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    match rows.name() {
        "pg_extension" => fill_extensions(rows),
        "pg_available_extensions" => fill_available_extensions(rows),
        "pg_available_extension_versions" => fill_extension_versions(rows),
        "pg_description" => fill_comments(rows),
        "pg_depend" => fill_extension_members(rows),
        "pg_type" => fill_base_types(rows),
        "pg_proc" | "pg_aggregate" | "pg_operator" | "pg_cast" => add_declared_members(rows),
        "pg_am" => {
            for method in installed_extensions(rows).iter().flat_map(|it| methods_of(it.name)) {
                let (id, name) = (oid(method.oid()), text(method.name()));
                rows.push([("oid", id), ("amname", name), ("amhandler", oid(0)), ("amtype", char_value('i'))]);
            }
        }
        "pg_opclass" | "pg_opfamily" => fill_operator_classes(rows),
        "pg_collation" => super::collations::fill(rows),
        "pg_ts_config" | "pg_ts_dict" => TsConfiguration::all().for_each(|config| add_ts_config_rows(rows, config)),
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
            rows.push([("oid", oid(DEFAULT_TS_PARSER_OID)), ("prsname", text("default")), ("prsnamespace", schema)]);
        }
        "pg_ts_template" => {
            for (id, name) in [(SIMPLE_TS_TEMPLATE_OID, "simple"), (SNOWBALL_TS_TEMPLATE_OID, "snowball")] {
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

fn fill_extensions(rows: &mut SystemRows<'_>) {
    let owner = rights::owner(rows, ObjectClass::Database, rows.env.facts.database_id.0).0;
    for InstalledExtension { id, name, schema } in installed_extensions(rows) {
        rows.push([
            ("oid", oid(id)),
            ("extname", text(name)),
            ("extowner", oid(if id == system::PLPGSQL_OID { BUILT_IN_OWNER_OID } else { owner })),
            ("extnamespace", oid(schema.0)),
            ("extrelocatable", Value::Bool(false)),
            ("extversion", extension::extension_by_name(name).map(|known| known.version).into()),
        ]);
    }
}

fn fill_available_extensions(rows: &mut SystemRows<'_>) {
    let installed = installed_extensions(rows);
    for known in &AVAILABLE_EXTENSIONS {
        rows.push([
            ("name", text(known.name)),
            ("default_version", text(known.version)),
            ("installed_version", installed.iter().any(|it| it.name == known.name).then_some(known.version).into()),
            ("comment", text(known.comment)),
        ]);
    }
}

/// Each extension has one version, which any role with CREATE on the database may install.
fn fill_extension_versions(rows: &mut SystemRows<'_>) {
    let installed = installed_extensions(rows);
    for known in &AVAILABLE_EXTENSIONS {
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

fn fill_comments(rows: &mut SystemRows<'_>) {
    for config in TsConfiguration::all() {
        let about = match config {
            TsConfiguration::SIMPLE => "simple configuration".to_owned(),
            language => format!("configuration for {} language", language.name()),
        };
        let (id, class) = (oid(config.oid()), oid(PG_TS_CONFIG_OID));
        rows.push([("objoid", id), ("classoid", class), ("objsubid", Value::Int4(0)), ("description", text(&about))]);
    }
    for InstalledExtension { id, name, .. } in installed_extensions(rows) {
        let own =
            rows.env.facts.catalog.comment(id, 0).or(extension::extension_by_name(name).map(|known| known.comment));
        let description = Value::from(own);
        rows.push([
            ("objoid", oid(id)),
            ("classoid", oid(PG_EXTENSION_OID)),
            ("objsubid", Value::Int4(0)),
            ("description", description),
        ]);
    }
}

/// pg_dump leaves out the members of an extension.
fn fill_extension_members(rows: &mut SystemRows<'_>) {
    for InstalledExtension { id, name, schema } in installed_extensions(rows) {
        let classes = OperatorClass::all().iter().filter(|class| class.extension == Some(name));
        let classes = classes.flat_map(|class| [(PG_OPCLASS_OID, class.oid), (PG_OPFAMILY_OID, class.oid)]);
        let types = types_of(name).map(|ty| ty.oid());
        let tables =
            [(super::routines::PG_PROC, "pg_proc"), (PG_OPERATOR_OID, "pg_operator"), (PG_CAST_OID, "pg_cast")];
        let declared = tables.into_iter().flat_map(|(class, table)| {
            let ids = system::member_rows(name, table).iter().filter_map(|row| row.first()?.as_i64());
            ids.map(move |id| (class, id as u32))
        });
        let methods = methods_of(name).map(|method| (PG_AM_OID, method.oid()));
        for (class, member) in classes.chain(types.map(|ty| (PG_TYPE_OID, ty))).chain(declared).chain(methods) {
            super::depend::add_dependency_row(rows, (class, member, 0), (PG_EXTENSION_OID, id, 0), 'e');
        }
        types_of(name).for_each(|ty| add_type_dependents(rows, name, &ty));
        if schema != system::PG_CATALOG_ID {
            super::depend::add_dependency_row(rows, (PG_EXTENSION_OID, id, 0), (PG_NAMESPACE_OID, schema.0, 0), 'n');
        }
    }
}

/// The array over a type of an extension, and the casts from and to that type.
fn add_type_dependents(rows: &mut SystemRows<'_>, extension: &str, ty: &Type) {
    let used = (PG_TYPE_OID, ty.oid(), 0);
    super::depend::add_dependency_row(rows, (PG_TYPE_OID, ty.array_oid(), 0), used, 'i');
    for row in system::member_rows(extension, "pg_cast") {
        if let [Value::Oid(cast), source, target, ..] = row.as_slice()
            && [source, target].contains(&&oid(ty.oid()))
        {
            super::depend::add_dependency_row(rows, (PG_CAST_OID, *cast, 0), used, 'n');
        }
    }
}

/// Functions, aggregates, operators and casts.
fn add_declared_members(rows: &mut SystemRows<'_>) {
    let place = rows.asked.table.columns.iter().position(|(column, _)| column.ends_with("namespace"));
    for InstalledExtension { name, schema, .. } in installed_extensions(rows) {
        for mut row in system::member_rows(name, rows.name()).iter().cloned() {
            if let Some(place) = place {
                row[place] = oid(schema.0);
            }
            rows.push_full_row(&row);
        }
    }
}

fn methods_of(extension: &str) -> impl Iterator<Item = IndexMethod> {
    IndexMethod::ALL.into_iter().filter(move |method| method.extension() == Some(extension))
}

fn types_of(extension: &str) -> impl Iterator<Item = Type> {
    EXTENSION_BASE_TYPES.iter().filter(move |(name, _)| *name == extension).map(|(_, base)| base.ty())
}

fn fill_base_types(rows: &mut SystemRows<'_>) {
    for InstalledExtension { name, schema, .. } in installed_extensions(rows) {
        for ty in types_of(name) {
            let (id, array, name, form) =
                (ty.oid(), ty.array_oid(), ty.internal_name(), system::type_storage_info(&ty));
            let owner = TypeSource { id, class: ObjectClass::Type, name: &name, schema };
            let base = || PgTypeRow { kind: 'b', form, ..PgTypeRow::default() };
            types::push(
                rows,
                &owner,
                PgTypeRow {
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
                PgTypeRow { id: array, name, category: 'A', element: id, functions: "array", ..base() },
            );
        }
    }
}

/// Each class has a family of its own, with the same OID.
fn fill_operator_classes(rows: &mut SystemRows<'_>) {
    let installed = installed_extensions(rows);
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
                ("opfowner", oid(BUILT_IN_OWNER_OID)),
            ]);
            continue;
        }
        rows.push([
            ("oid", id.clone()),
            ("opcmethod", method),
            ("opcname", name),
            ("opcnamespace", schema),
            ("opcowner", oid(BUILT_IN_OWNER_OID)),
            ("opcfamily", id),
            ("opcintype", oid(class.input)),
            ("opcdefault", Value::Bool(class.is_default)),
            ("opckeytype", oid(0)),
        ]);
    }
}

fn add_ts_config_rows(rows: &mut SystemRows<'_>, config: TsConfiguration) {
    let schema = oid(system::PG_CATALOG_ID.0);
    if rows.name() == "pg_ts_config" {
        return rows.push([
            ("oid", oid(config.oid())),
            ("cfgname", text(config.name())),
            ("cfgnamespace", schema),
            ("cfgowner", oid(BUILT_IN_OWNER_OID)),
            ("cfgparser", oid(DEFAULT_TS_PARSER_OID)),
        ]);
    }
    let is_simple = config == TsConfiguration::SIMPLE;
    rows.push([
        ("oid", oid(config.dictionary_oid())),
        ("dictname", text(config.dictionary_name())),
        ("dictnamespace", schema),
        ("dictowner", oid(BUILT_IN_OWNER_OID)),
        ("dicttemplate", oid(if is_simple { SIMPLE_TS_TEMPLATE_OID } else { SNOWBALL_TS_TEMPLATE_OID })),
        ("dictinitoption", (!is_simple).then(|| format!("language = '{}'", config.name())).into()),
    ]);
}
