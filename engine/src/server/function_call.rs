//! FunctionCall: a function by its OID, the way in which old clients call one without a statement.
//!
//! ```text
//!  client  F oid, arguments     server  V result | ErrorResponse, then ReadyForQuery in both cases
//! ```

use super::connection::ClientConnection;
use super::disconnect::ConnectionResult;
use super::frontend::{self, FunctionCall, protocol_violation_error};
use super::params;
use crate::error::{Error, Result, SqlState};
use crate::session::{ExecuteMode, TransactionStatus, column_type, failed_transaction_error};
use quorate_types::budget::ListBuilder;
use quorate_types::{Type, Value};

const FUNCTION_CALL_RESPONSE_TAG: u8 = b'V';

impl ClientConnection {
    /// Calls a function and sends its result or error, up to ReadyForQuery.
    pub(super) async fn call_function(&mut self, body: &[u8]) -> ConnectionResult<()> {
        let called = match frontend::parse_function_call(body) {
            Ok(call) => Box::pin(self.evaluate(&call)).await.map(|result| (call, result)),
            Err(error) => Err(error),
        };
        let succeeded = match called {
            Ok((call, (ty, value))) => {
                let context = self.session.type_context();
                let at = self.output.begin_message(FUNCTION_CALL_RESPONSE_TAG);
                self.output.value(&value, &ty, call.result_format, &context);
                self.output.finish(at);
                true
            }
            Err(error) => self.fail_simple_query(&error, None)?,
        };
        self.finish_simple_query(succeeded).await
    }

    async fn evaluate(&mut self, call: &FunctionCall<'_>) -> Result<(Type, Value)> {
        if self.session.transaction_status() == TransactionStatus::Failed {
            return Err(failed_transaction_error());
        }
        let name = self.session.function_name(call.function).ok_or_else(|| {
            let message = format!("function with OID {} does not exist", call.function);
            Error::new(SqlState::UNDEFINED_FUNCTION, message)
        })?;
        let places: Vec<String> = (1..=call.arguments.len()).map(|place| format!("${place}")).collect();
        let sql = format!("SELECT {name}({})", places.join(", "));
        let prepared = self.session.prepare(&sql, &[]).await?;
        let context = self.session.type_context();
        let values = call.arguments.iter().zip(&prepared.parameters).enumerate();
        let values = values.map(|(place, (bytes, ty))| {
            params::value(*bytes, call.formats.get(place), ty, self.output.encoding, &context)
        });
        // The message is small, but its values need not be.
        let (values, _budget) = self.session.run_interruptible(|| ListBuilder::collect(values))?.into_parts();
        let mut execution = self.session.execute(&prepared, values, ExecuteMode::Autocommit).await?;
        let mut rows = self.session.fetch(&mut execution, 2).await?.rows;
        let columns = execution.columns().cloned().unwrap_or_default();
        match (rows.pop().and_then(|mut row| row.pop()), &columns[..]) {
            (Some(value), [column]) if rows.is_empty() => {
                Ok((column_type(column, &execution.declared, 0).into_owned(), value))
            }
            _ => Err(protocol_violation_error("a function that is called by its OID returns one value")),
        }
    }
}
