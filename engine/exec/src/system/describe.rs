//! Objects in words, such as `constraint positive on table app.t`: for messages, and for `pg_describe_object`.

use super::classes::default_oid;
use crate::eval::Env;
use quorate_planner::catalog::{
    CatalogView, ColumnId, IndexMethod, ListedRelation, ObjectAddress, ObjectPart, OperatorClass, Relation, RoleId,
    SchemaId, SharedDescriptor, TableId, quote_ident, system,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Collation, ObjectKind, Value};

/// The columns with the numbers -1, -2 and so on.
const SYSTEM_COLUMNS: [&str; 6] = ["ctid", "xmin", "cmin", "xmax", "cmax", "tableoid"];

/// Describes the objects of a catalog by the names that a session knows them by.
pub struct ObjectDescriber<'d> {
    pub view: &'d CatalogView,
    pub env: &'d Env,
}

impl ObjectDescriber<'_> {
    /// The kind and name of a relation or of an object with a descriptor, such as `table app.t`.
    pub fn describe_by_id(&self, id: u32) -> String {
        if let Some(routine) = self.view.routine(id) {
            return format!("function {}", self.view.routine_signature(&self.env.facts.search_path, routine));
        }
        let switched = || self.view.trigger_by_override_oid(id).map(|(table, it)| (table, it.trigger));
        if let Some((table, trigger)) = self.view.trigger(id).or_else(switched) {
            return format!("trigger {} on {}", trigger.name, self.describe_by_id(table.id.0));
        }
        match (self.view.relation(id), self.view.descriptor(id)) {
            (Some(relation), _) => {
                let name = self.name(ObjectKind::Relation, id).unwrap_or_else(|| quote_ident(relation.name()));
                format!("{} {name}", relation.kind())
            }
            (None, Some(other)) => {
                let name = other.schema().and_then(|_| self.name(ObjectKind::Type, id));
                format!("{} {}", other.noun(), name.unwrap_or_else(|| other.name().text))
            }
            (None, None) => format!("object {id}"),
        }
    }

    /// The kind and name of any object or part.
    pub fn describe_object(&self, ObjectAddress { id, part }: ObjectAddress) -> String {
        match part {
            ObjectPart::Column(column) => self.describe_column(id, column),
            ObjectPart::Default(column) => format!("default value for {}", self.describe_column(id, column)),
            ObjectPart::Whole => {
                let member = self
                    .describe_policy(id)
                    .or_else(|| self.describe_constraint(id))
                    .or_else(|| self.describe_publication_entry(id));
                member.unwrap_or_else(|| self.describe_by_id(id))
            }
        }
    }

    /// `policy p on table t`, if this is the id of a policy.
    pub fn describe_policy(&self, id: u32) -> Option<String> {
        let table = self.view.table_of_constraint(id)?;
        Some(format!("policy {} on {}", table.security.policy(id)?.name, self.describe_by_id(table.id.0)))
    }

    /// `publication of table t in publication p`, if this is the id of such an entry.
    fn describe_publication_entry(&self, id: u32) -> Option<String> {
        let publication = self.view.publication_of_entry(id)?;
        let table = publication.tables.iter().find(|entry| entry.id == id).map(|entry| entry.table.0);
        let schema = || publication.schemas.iter().find(|entry| entry.id == id).map(|entry| entry.schema.0);
        Some(format!(
            "publication of {} in {}",
            self.describe_by_id(table.or_else(schema)?),
            self.describe_by_id(publication.id)
        ))
    }

    /// The object with an OID in a system table, or a column of it; `None` if there is none.
    pub fn describe_address(&self, class: u32, id: u32, column: i64) -> Result<Option<String>> {
        let Some(class) = system::by_oid(class) else {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized object class: {class}")));
        };
        let named = |noun: &str, name: Option<String>| Some(format!("{noun} {}", name?));
        let fixed = |column| Some(system::fixed_value(class.name, id, column)?.as_str()?.to_owned());
        let own = |noun| self.view.descriptor(id).filter(|it| it.noun() == noun).map(|_| self.describe_by_id(id));
        Ok(match class.name {
            "pg_class" => self.describe_relation(id, column),
            "pg_attrdef" => self.default(id),
            "pg_rewrite" => {
                let is_view = self.view.table(TableId(id)).is_some_and(|table| table.view.is_some())
                    || system::by_oid(id).is_some_and(|table| table.is_view);
                is_view.then(|| format!("rule {} on {}", super::user_views::VIEW_RULE_NAME, self.describe_by_id(id)))
            }
            "pg_constraint" => self.describe_constraint(id).filter(|_| self.describe_policy(id).is_none()),
            "pg_policy" => self.describe_policy(id),
            "pg_trigger" => (self.view.trigger(id).is_some() || self.view.trigger_by_override_oid(id).is_some())
                .then(|| self.describe_by_id(id)),
            "pg_proc" => named("function", self.env.types.names.as_ref().and_then(|names| names.signature_of(id))),
            "pg_operator" => named("operator", self.env.types.names.as_ref().and_then(|it| it.operator_signature(id))),
            "pg_cast" => {
                let side =
                    |column| self.name(ObjectKind::Type, system::fixed_value("pg_cast", id, column)?.as_i64()? as u32);
                side("castsource").zip(side("casttarget")).map(|(from, to)| format!("cast from {from} to {to}"))
            }
            "pg_type" => named("type", self.name(ObjectKind::Type, id)),
            "pg_namespace" => named("schema", self.view.schema_name(SchemaId(id)).map(str::to_owned)),
            "pg_authid" => named("role", self.view.role(RoleId(id)).map(|it| it.name.clone())),
            "pg_database" => own("database"),
            "pg_statistic_ext" => own("statistics object"),
            "pg_publication" => own("publication"),
            "pg_publication_rel" | "pg_publication_namespace" => self.describe_publication_entry(id),
            "pg_extension" => {
                own("extension").or_else(|| (id == system::PLPGSQL_OID).then(|| "extension plpgsql".into()))
            }
            "pg_collation" => own("collation")
                .or_else(|| named("collation", Collation::from_oid(id).map(|it| quote_ident(it.name())))),
            "pg_language" if id == system::PLPGSQL_LANGUAGE_OID => Some("language plpgsql".to_owned()),
            "pg_language" => named("language", fixed("lanname")),
            "pg_tablespace" => {
                system::TABLESPACES.iter().find(|(own, _)| *own == id).map(|(_, name)| format!("tablespace {name}"))
            }
            "pg_am" => named("access method", method_name(id).map(str::to_owned)),
            "pg_opclass" => named("operator class", describe_operator_class(id, class.name, ("opcname", "opcmethod"))),
            "pg_opfamily" => {
                named("operator family", describe_operator_class(id, class.name, ("opfname", "opfmethod")))
            }
            other => {
                let message = format!("pg_describe_object is not supported for the objects of {other}");
                return Err(Error::unsupported(message, "Query that table."));
            }
        })
    }

    fn name(&self, kind: ObjectKind, id: u32) -> Option<String> {
        self.env.types.names.as_ref()?.name_of(kind, id)
    }

    /// A relation, or its column with a number other than 0.
    fn describe_relation(&self, id: u32, number: i64) -> Option<String> {
        let place = usize::try_from(number.unsigned_abs()).ok()?.checked_sub(1);
        if let Some(place) = place.filter(|_| number < 0) {
            let table = self.describe_relation(id, 0).filter(|whole| whole.starts_with("table "))?;
            return Some(format!("column {} of {table}", SYSTEM_COLUMNS.get(place)?));
        }
        let relation = self.view.listed_relation(id)?;
        let whole = match &relation {
            ListedRelation::Composite(composite) => format!("composite {}", self.describe_by_id(composite.id)),
            ListedRelation::Relation(Relation::Virtual(table)) if !table.is_view => {
                format!("table {}", self.name(ObjectKind::Relation, id)?)
            }
            ListedRelation::Relation(_) => self.describe_by_id(id),
        };
        if number == 0 {
            return Some(whole);
        }
        Some(format!("column {} of {whole}", relation.column_name(ColumnId::of_number(number))?))
    }

    fn default(&self, oid: u32) -> Option<String> {
        self.view.tables_of(self.env.facts.database_id).find_map(|table| {
            let column = table.columns.iter().find(|it| it.default.is_some() && default_oid(table, it.id) == oid)?;
            Some(self.describe_object(ObjectAddress::default_of(table.id.0, column.id)))
        })
    }

    fn describe_column(&self, id: u32, column: ColumnId) -> String {
        if let Some(composite) = self.view.user_type(id).and_then(|it| it.as_table()) {
            let name = composite.column(column).map_or("", |it| &it.name);
            return format!("column {name} of composite {}", self.describe_by_id(id));
        }
        let name = self.view.table(TableId(id)).and_then(|table| table.column(column));
        format!(
            "column {} of {}",
            name.map_or_else(|| column.to_string(), |it| it.name.clone()),
            self.describe_by_id(id)
        )
    }

    fn describe_constraint(&self, id: u32) -> Option<String> {
        let holder = self.view.containing_descriptor(id)?;
        let of_index = match holder {
            SharedDescriptor::Table(table) => table.index_by_oid(id).filter(|index| index.constraint),
            _ => None,
        };
        let of_others = || holder.constraints().into_iter().find(|(own, _)| *own == id).map(|(_, name)| name);
        let name = of_index.map(|index| index.name.as_str()).or_else(of_others)?;
        Some(format!("constraint {name} on {}", self.describe_by_id(holder.id())))
    }
}

/// An operator class or family with its access method. The facts have it in these columns of `table`, unless it is inverted
/// or for vectors.
fn describe_operator_class(id: u32, table: &str, (name, method): (&str, &str)) -> Option<String> {
    let (name, method) = match OperatorClass::all().iter().find(|class| class.oid == id) {
        Some(class) => (class.name.as_str(), class.method.oid()),
        None => match (system::fixed_value(table, id, name)?.as_str()?, system::fixed_value(table, id, method)?) {
            (name, Value::Oid(method)) => (name, *method),
            _ => return None,
        },
    };
    Some(format!("{name} for access method {}", method_name(method)?))
}

/// The name of an access method, which the facts lack if an extension brings it.
fn method_name(id: u32) -> Option<&'static str> {
    let of_index = IndexMethod::ALL.into_iter().find(|method| method.oid() == id).map(IndexMethod::name);
    of_index.or_else(|| system::fixed_value("pg_am", id, "amname")?.as_str())
}
