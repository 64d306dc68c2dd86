//! RAISE, ASSERT and GET DIAGNOSTICS.

use super::interpreter::Interpreter;
use crate::audit::RAISE_ERROR_ROUTINE;
use crate::notice::{Notice, Severity};
use quorate_planner::parser::plpgsql::{
    AssignmentTarget, DiagnosticItem as D, EmbeddedSqlId, Raise, RaiseLevel, sqlstate_of_condition,
};
use quorate_types::budget::{TextBuilder, ValueBudget, to_text_within_budget};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};

/// The fields of an error beside its code and message.
const DIAGNOSTIC_FIELDS: [D; 8] =
    [D::Detail, D::Hint, D::ErrorContext, D::Column, D::Constraint, D::Datatype, D::Table, D::Schema];

fn field(error: &Error, field: D) -> Option<&str> {
    match field {
        D::Message => Some(error.message()),
        D::Detail => error.detail(),
        D::Hint => error.hint(),
        D::ErrorContext => error.context(),
        D::Column => error.column(),
        D::Constraint => error.constraint(),
        D::Datatype => error.datatype(),
        D::Table => error.table(),
        D::Schema => error.schema(),
        D::State | D::RowCount | D::Context => None,
    }
}

/// The bytes of an error's texts.
pub(super) fn size_of_error(error: &Error) -> usize {
    DIAGNOSTIC_FIELDS.into_iter().chain([D::Message]).filter_map(|it| field(error, it)).map(str::len).sum()
}

fn with_field(error: Error, field: D, text: String) -> Error {
    match field {
        D::Detail => error.with_detail(text),
        D::Hint => error.with_hint(text),
        D::ErrorContext => error.with_context(text),
        D::Column => error.with_column(text),
        D::Constraint => error.with_constraint(text),
        D::Datatype => error.with_datatype(text),
        D::Table => error.with_table(text),
        D::Schema => error.with_schema(text),
        D::State | D::Message | D::RowCount | D::Context => error,
    }
}

fn outside_handler_error(what: &str) -> Error {
    let message = format!("{what} cannot be used outside an exception handler");
    Error::new(SqlState::STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER, message)
}

impl Interpreter<'_, '_> {
    async fn text(&mut self, id: EmbeddedSqlId) -> Result<Option<String>> {
        let (value, ty) = self.value(id).await?;
        (!value.is_null()).then(|| to_text_within_budget(&value, &ty, &self.env.types)).transpose()
    }

    /// The format with an argument in place of each `%`.
    async fn format_raise_message(&mut self, format: &str, arguments: &[EmbeddedSqlId]) -> Result<String> {
        let (mut message, mut arguments) = (TextBuilder::default(), arguments.iter());
        let mut letters = format.chars().peekable();
        while let Some(letter) = letters.next() {
            if letter == '%'
                && letters.next_if_eq(&'%').is_none()
                && let Some(id) = arguments.next()
            {
                message.push(self.text(*id).await?.as_deref().unwrap_or("<NULL>"))?;
            } else {
                message.push(letter.encode_utf8(&mut [0; 4]))?;
            }
        }
        Ok(message.into_string())
    }

    pub(super) async fn raise(&mut self, raise: &Raise) -> Result<()> {
        let (mut condition, mut fields) = (raise.condition.clone(), Vec::new());
        if let Some(format) = &raise.format {
            fields.push((D::Message, self.format_raise_message(format, &raise.arguments).await?));
        }
        let mut budget = ValueBudget::default();
        for (option, id) in &raise.options {
            // The texts so far are held while the next option is evaluated, which may call routines.
            budget.reach(fields.iter().map(|(_, text)| text.len()).sum())?;
            let null = || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "RAISE statement option cannot be null");
            let text = self.text(*id).await?.ok_or_else(null)?;
            if fields.iter().any(|(known, _)| known == option) || *option == D::State && condition.is_some() {
                let name =
                    if *option == D::State { "ERRCODE".to_owned() } else { format!("{option:?}").to_uppercase() };
                return Err(Error::new(SqlState::SYNTAX_ERROR, format!("RAISE option already specified: {name}")));
            }
            match option {
                D::State => condition = Some((text.clone(), sqlstate_of_condition(&text)?)),
                _ => fields.push((*option, text)),
            }
        }
        let usual = match raise.level {
            RaiseLevel::Exception => SqlState::RAISE_EXCEPTION,
            RaiseLevel::Warning => SqlState::WARNING,
            _ => SqlState::SUCCESSFUL_COMPLETION,
        };
        let (name, state) =
            condition.filter(|(_, it)| *it != SqlState::SUCCESSFUL_COMPLETION).unwrap_or((usual.to_string(), usual));
        let message = fields.iter().find(|(known, _)| *known == D::Message).map_or(name, |(_, text)| text.clone());
        let error =
            fields.into_iter().fold(Error::new(state, message), |error, (field, text)| with_field(error, field, text));
        match raise.level {
            RaiseLevel::Exception => Err(error.with_routine(RAISE_ERROR_ROUTINE)),
            RaiseLevel::Warning => self.send_notice(Severity::Warning, state, &error),
            RaiseLevel::Notice => self.send_notice(Severity::Notice, state, &error),
            RaiseLevel::Info => self.send_notice(Severity::Info, state, &error),
            RaiseLevel::Log => {
                tracing::debug!(routine = self.instance.call.routine.name, message = error.message(), "RAISE");
                Ok(())
            }
        }
    }

    fn send_notice(&mut self, severity: Severity, sqlstate: SqlState, report: &Error) -> Result<()> {
        if !severity.is_told(self.env.settings.derived().least_severity) {
            return Ok(());
        }
        let [message, detail, hint] = [D::Message, D::Detail, D::Hint].map(|it| field(report, it).map(str::to_owned));
        self.env.try_notice(Notice { severity, sqlstate, message: message.unwrap_or_default(), detail, hint })
    }

    /// A copy of the error that is being handled.
    pub(super) fn reraised_error(&self) -> Error {
        let Some(handled) = self.frame.error_being_handled() else {
            return outside_handler_error("RAISE without parameters");
        };
        let copy = Error::new(handled.sqlstate().unwrap_or(SqlState::RAISE_EXCEPTION), handled.message().to_owned());
        let fields = DIAGNOSTIC_FIELDS.into_iter().filter_map(|it| Some((it, field(handled, it)?.to_owned())));
        fields.fold(copy, |copy, (field, text)| with_field(copy, field, text)).with_routine(RAISE_ERROR_ROUTINE)
    }

    pub(super) async fn assert(&mut self, condition: EmbeddedSqlId, message: Option<EmbeddedSqlId>) -> Result<()> {
        let is_off =
            self.env.settings.get("plpgsql.check_asserts").and_then(crate::settings::parse_boolean) == Some(false);
        if is_off || self.value_as(condition, &Type::Bool).await?.is_true() {
            return Ok(());
        }
        let message = if let Some(message) = message { self.text(message).await? } else { None };
        Err(Error::new(SqlState::ASSERT_FAILURE, message.unwrap_or_else(|| "assertion failed".to_owned())))
    }

    pub(super) fn get_diagnostics(&mut self, items: &[(AssignmentTarget, D)]) -> Result<()> {
        for (target, item) in items {
            let (value, ty) = match (item, self.frame.error_being_handled()) {
                (D::RowCount, _) => (Value::Int8(self.frame.row_count as i64), Type::Int8),
                (D::Context, _) => (Value::text(self.current_error_context()), Type::Text),
                (_, None) => return Err(outside_handler_error("GET STACKED DIAGNOSTICS")),
                (D::State, Some(error)) => (error.sqlstate().map(|state| state.to_string()).into(), Type::Text),
                (_, Some(error)) => (Value::text(field(error, *item).unwrap_or_default()), Type::Text),
            };
            self.assign_to_target(target, value, &ty)?;
        }
        Ok(())
    }
}
