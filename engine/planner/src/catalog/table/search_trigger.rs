//! The built-in trigger functions: two keep a `tsvector` column up to date, and one skips updates that change nothing. Each trigger
//! gets a body of PL/pgSQL made of its arguments.

use super::trigger::{Events, Timing, Trigger};
use crate::catalog::routine::{Language, Routine, TRIGGER_OID};
use crate::catalog::{Table, quote_ident, system};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::TsConfiguration;

const TSVECTOR_UPDATE_TRIGGER_OID: u32 = 3_752;
const SUPPRESS_REDUNDANT_UPDATES_OID: u32 = 1_291;
const BUILT_IN_TRIGGER_FUNCTIONS: [(u32, &str); 3] = [
    (SUPPRESS_REDUNDANT_UPDATES_OID, "suppress_redundant_updates_trigger"),
    (TSVECTOR_UPDATE_TRIGGER_OID, "tsvector_update_trigger"),
    (3_753, "tsvector_update_trigger_column"),
];

/// The OID of such a function.
pub fn trigger_function_oid(name: &str) -> Option<u32> {
    let bare = name.strip_prefix("pg_catalog.").unwrap_or(name);
    BUILT_IN_TRIGGER_FUNCTIONS.into_iter().find(|(_, known)| *known == bare).map(|(oid, _)| oid)
}

impl Trigger {
    /// The name of its function, if that is built in.
    pub fn built_in_name(&self) -> Option<&'static str> {
        BUILT_IN_TRIGGER_FUNCTIONS.into_iter().find(|(oid, _)| *oid == self.function).map(|(_, name)| name)
    }

    /// The routine that stands for a built-in function.
    pub fn built_in_routine(&self, table: &Table) -> Result<Routine> {
        let name = self.built_in_name().ok_or_else(|| Error::internal("a trigger has lost its function"))?;
        let invalid = |message: &str| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{name}: {message}"));
        let with_body = |body: String| Routine {
            id: self.id,
            result: TRIGGER_OID,
            ..Routine::new(system::PG_CATALOG_ID, name.to_owned(), Language::Plpgsql, body)
        };
        if self.function == SUPPRESS_REDUNDANT_UPDATES_OID {
            if !self.for_each_row || self.timing != Timing::Before || self.events != Events::UPDATE {
                return Err(invalid("must be fired BEFORE UPDATE, for each row"));
            }
            // Comparing the text distinguishes values that `=` does not, such as 1.0 and 1.00.
            let body = "BEGIN IF NEW::text = OLD::text THEN RETURN NULL; END IF; RETURN NEW; END";
            return Ok(Routine {
                settings: vec![("extra_float_digits".to_owned(), "1".to_owned())],
                ..with_body(body.to_owned())
            });
        }
        if !self.for_each_row || self.timing != Timing::Before || self.events.intersects(Events::DELETE) {
            return Err(invalid("must be fired BEFORE INSERT or UPDATE, for each row"));
        }
        let [vector, configuration, texts @ ..] = self.arguments.as_slice() else {
            return Err(invalid("arguments must be tsvector_field, ts_config, text_field1, ..."));
        };
        let field = |column: &String| match table.position_of_name(column) {
            Some(_) => Ok(format!("NEW.{}", quote_ident(column))),
            None => Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{column}\" does not exist"))),
        };
        let configuration = match self.function {
            TSVECTOR_UPDATE_TRIGGER_OID => match TsConfiguration::named(configuration) {
                Some(known) => format!("'{}'", known.name()),
                None => {
                    let message = format!("text search configuration \"{configuration}\" does not exist");
                    return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
                }
            },
            _ => field(configuration)?,
        };
        let texts = texts.iter().map(|text| Ok(format!(", {}", field(text)?))).collect::<Result<String>>()?;
        let value = format!("pg_catalog.to_tsvector({configuration}, pg_catalog.concat_ws(' ', NULL{texts}))");
        let body = format!("BEGIN {} := {value}; RETURN NEW; END", field(vector)?);
        Ok(with_body(body))
    }
}
