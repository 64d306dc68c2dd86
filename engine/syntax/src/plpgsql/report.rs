//! RAISE, ASSERT and GET DIAGNOSTICS, and the names of conditions.

use super::code::{DiagnosticItem as D, EmbeddedSqlId, Op, Raise, RaiseLevel};
use super::reader::{BodyParser, syntax_error};
use quorate_types::error::{Error, Result, SqlState};

const RAISE_LEVELS: [(&str, RaiseLevel); 6] = [
    ("debug", RaiseLevel::Log),
    ("log", RaiseLevel::Log),
    ("info", RaiseLevel::Info),
    ("notice", RaiseLevel::Notice),
    ("warning", RaiseLevel::Warning),
    ("exception", RaiseLevel::Exception),
];

/// The fields of an error: the option of RAISE, and the item of GET STACKED DIAGNOSTICS.
const ERROR_FIELDS: [(&str, &str, D); 9] = [
    ("errcode", "returned_sqlstate", D::State),
    ("message", "message_text", D::Message),
    ("detail", "pg_exception_detail", D::Detail),
    ("hint", "pg_exception_hint", D::Hint),
    ("column", "column_name", D::Column),
    ("constraint", "constraint_name", D::Constraint),
    ("datatype", "pg_datatype_name", D::Datatype),
    ("table", "table_name", D::Table),
    ("schema", "schema_name", D::Schema),
];

/// Conditions of PostgreSQL's that Quorate never raises itself.
const UNRAISED_PG_CONDITIONS: &str = "03000 sql_statement_not_yet_complete 09000 triggered_action_exception 0F000 locator_exception \
    0Z000 diagnostics_exception 22002 null_value_no_indicator_parameter 2200B escape_character_conflict \
    2200C invalid_use_of_escape_character 2200F zero_length_character_string 2200G most_specific_type_mismatch \
    2200L not_an_xml_document 2200M invalid_xml_document 2200N invalid_xml_content 22018 invalid_character_value_for_cast \
    22024 unterminated_c_string 22027 trim_error 22030 duplicate_json_object_key_value 22032 invalid_json_text \
    23P01 exclusion_violation 2B000 dependent_privilege_descriptors_still_exist 2F000 sql_routine_exception \
    2F002 modifying_sql_data_not_permitted 2F003 prohibited_sql_statement_attempted 2F004 reading_sql_data_not_permitted \
    39000 external_routine_invocation_exception 39P01 trigger_protocol_violated \
    3B000 savepoint_exception 40002 transaction_integrity_constraint_violation 42P09 ambiguous_alias \
    42P12 invalid_database_definition 42P14 invalid_prepared_statement_definition 42P15 invalid_schema_definition \
    42P21 collation_mismatch 55P04 unsafe_new_enum_value_usage 57P04 database_dropped 58P01 undefined_file \
    58P02 duplicate_file F0001 lock_file_exists HV000 fdw_error P0000 plpgsql_error";

/// The code of a condition, by its name or by the code itself.
pub fn sqlstate_of_condition(name: &str) -> Result<SqlState> {
    let others: Vec<&str> = UNRAISED_PG_CONDITIONS.split_whitespace().collect();
    let other = || others.chunks(2).find(|pair| pair.get(1) == Some(&name)).and_then(|pair| parse_sqlstate(pair[0]));
    let own = SqlState::all().iter().find(|(_, known)| *known == name).map(|(state, _)| *state);
    own.or_else(other)
        .or_else(|| parse_sqlstate(name))
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized exception condition \"{name}\"")))
}

fn parse_sqlstate(text: &str) -> Option<SqlState> {
    SqlState::from_code(text).filter(|_| !text.contains(|letter: char| letter.is_ascii_lowercase()))
}

impl BodyParser<'_> {
    /// The name of a condition or `SQLSTATE 'code'`: as written, and its code.
    pub(super) fn parse_error_condition(&mut self) -> Result<(String, SqlState)> {
        if !self.eat("sqlstate") {
            let name = self.name()?;
            return sqlstate_of_condition(&name).map(|state| (name, state));
        }
        let invalid = self.error_at_next_token("invalid SQLSTATE code");
        let text = self.take_string_literal()?.ok_or_else(|| self.unexpected_token_error())?;
        parse_sqlstate(&text).map(|state| (text, state)).ok_or(invalid)
    }

    pub(super) fn parse_raise(&mut self) -> Result<()> {
        self.place.1 = "at RAISE";
        self.expect("raise")?;
        if self.is_word_at(0, ";") {
            self.emit(Op::RaiseAgain);
            return Ok(());
        }
        let level =
            RAISE_LEVELS.into_iter().find(|(word, _)| self.eat(word)).map_or(RaiseLevel::Exception, |(_, level)| level);
        let format = self.take_string_literal()?;
        let condition =
            (format.is_none() && !self.is_word_at(0, "using")).then(|| self.parse_error_condition()).transpose()?;
        let arguments =
            if format.is_some() && self.eat(",") { self.parse_expression_list(&[";", "using"])? } else { Vec::new() };
        let wanted = format.as_ref().map_or(0, |format| format.replace("%%", "").matches('%').count());
        if wanted != arguments.len() {
            let how = if wanted > arguments.len() { "few" } else { "many" };
            return Err(syntax_error(format!("too {how} parameters specified for RAISE")));
        }
        let options = if self.eat("using") { self.parse_raise_options()? } else { Vec::new() };
        self.emit(Op::Raise(Box::new(Raise { level, condition, format, arguments, options })));
        Ok(())
    }

    fn parse_raise_options(&mut self) -> Result<Vec<(D, EmbeddedSqlId)>> {
        let mut options = Vec::new();
        while options.is_empty() || self.eat(",") {
            let found = ERROR_FIELDS.into_iter().find(|(word, ..)| self.eat(word));
            let (.., option) = found.ok_or_else(|| self.error_at_next_token("unrecognized RAISE statement option"))?;
            if !self.eat(":=") {
                self.expect("=")?;
            }
            options.push((option, self.parse_expression(&[";", ","])?));
        }
        Ok(options)
    }

    pub(super) fn parse_assert(&mut self) -> Result<()> {
        self.place.1 = "at ASSERT";
        self.expect("assert")?;
        let condition = self.parse_expression(&[";", ","])?;
        let message = self.eat(",").then(|| self.parse_expression(&[";"])).transpose()?;
        self.emit(Op::Assert(condition, message));
        Ok(())
    }

    pub(super) fn parse_get_diagnostics(&mut self) -> Result<()> {
        self.expect("get")?;
        let is_stacked = !self.eat("current") && self.eat("stacked");
        self.place.1 = if is_stacked { "at GET STACKED DIAGNOSTICS" } else { "at GET DIAGNOSTICS" };
        self.expect("diagnostics")?;
        let mut items = Vec::new();
        while items.is_empty() || self.eat(",") {
            let target = self.parse_assignment_target()?;
            if !self.eat(":=") {
                self.expect("=")?;
            }
            if self.eat("pg_routine_oid") {
                let hint = "Cast the routine's name and types to regprocedure.";
                return Err(quorate_types::error::Error::unsupported("PG_ROUTINE_OID is not supported", hint));
            }
            let own =
                [("row_count", D::RowCount), ("pg_context", D::Context), ("pg_exception_context", D::ErrorContext)];
            let found = ERROR_FIELDS
                .map(|(_, word, item)| (word, item))
                .into_iter()
                .chain(own)
                .find(|(word, _)| self.eat(word));
            let (word, item) = found.ok_or_else(|| self.error_at_next_token("unrecognized GET DIAGNOSTICS item"))?;
            if item != D::Context && is_stacked == (item == D::RowCount) {
                let (word, area) = (word.to_uppercase(), if is_stacked { "STACKED" } else { "CURRENT" });
                return Err(syntax_error(format!("diagnostics item {word} is not allowed in GET {area} DIAGNOSTICS")));
            }
            items.push((target, item));
        }
        self.emit(Op::Diagnostics(items));
        Ok(())
    }
}
