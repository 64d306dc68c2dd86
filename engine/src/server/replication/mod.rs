//! The commands of a connection with `replication=database`. Any other text on it is SQL.
//!
//! `command.rs` reads them, and `stream.rs` serves the copy in both directions that START_REPLICATION begins.

mod command;
mod stream;

use super::connection::ClientConnection;
use super::disconnect::ConnectionResult;
use super::frontend::{WireFormat, WireFormats};
use crate::error::Error;
use crate::session::{ColumnDesc, CommandTag};
use crate::sql::types::Type as ColumnType;
use command::ReplicationCommand;
use quorate_types::Value;

pub(super) use command::{is_command, physical_replication_error};

/// One row, with the name of each value.
type CommandResultRow = Vec<(&'static str, Value)>;

impl ClientConnection {
    /// Runs a text for which [`is_command`] holds. Returns whether it succeeded.
    pub(super) async fn run_command(&mut self, text: &str) -> ConnectionResult<bool> {
        let outcome = match self.session.begin_command(text).and_then(|()| command::parse(text)) {
            Ok(command) => self.execute_replication_command(text, command).await?,
            Err(error) => Err(error),
        };
        self.session.end_command();
        match outcome {
            Ok(verb) => {
                self.output.command_complete(&CommandTag::new(verb));
                Ok(true)
            }
            Err(error) => self.fail_simple_query(&error, None),
        }
    }

    /// Sends the result of a command, and returns its tag.
    async fn execute_replication_command(
        &mut self,
        text: &str,
        command: ReplicationCommand,
    ) -> ConnectionResult<Result<&'static str, Error>> {
        let (input, seat, session) = (&mut self.input, &self.seat, &mut self.session);
        Ok(match command {
            ReplicationCommand::IdentifySystem => {
                let database = Value::text(&*session.database);
                input.run_cancelling_on_disconnect(seat, session.identify_system()).await.map(|(system, position)| {
                    self.send_result_row(vec![
                        ("systemid", Value::text(system.to_string())),
                        ("timeline", Value::Int4(1)),
                        ("xlogpos", Value::text(position.to_string())),
                        ("dbname", database),
                    ]);
                    "IDENTIFY_SYSTEM"
                })
            }
            ReplicationCommand::CreateSlot(slot) => {
                input.run_cancelling_on_disconnect(seat, session.create_slot(&slot)).await.map(|(start, snapshot)| {
                    self.send_result_row(vec![
                        ("slot_name", Value::text(slot.name.as_str())),
                        ("consistent_point", Value::text(start.to_string())),
                        ("snapshot_name", snapshot.into()),
                        ("output_plugin", Value::text(slot.plugin.as_str())),
                    ]);
                    "CREATE_REPLICATION_SLOT"
                })
            }
            ReplicationCommand::DropSlot { name, waits } => input
                .run_cancelling_on_disconnect(seat, session.drop_slot(&name, waits))
                .await
                .map(|()| "DROP_REPLICATION_SLOT"),
            ReplicationCommand::Start { slot, start, options } => {
                match input.run_cancelling_on_disconnect(seat, session.open_stream(text, &slot, start, options)).await {
                    Ok((stream, progress)) => {
                        self.serve_replication_stream(stream, progress).await?.map(|()| "START_REPLICATION")
                    }
                    Err(error) => Err(error),
                }
            }
        })
    }

    fn send_result_row(&mut self, answer: CommandResultRow) {
        let describe = |(name, value): &(&str, Value)| {
            let ty = if matches!(value, Value::Int4(_)) { ColumnType::Int4 } else { ColumnType::Text };
            ColumnDesc { name: (*name).into(), ty, origin: (0, 0) }
        };
        let (columns, text): (Vec<ColumnDesc>, _) =
            (answer.iter().map(describe).collect(), WireFormats::All(WireFormat::Text));
        let row: Vec<Value> = answer.into_iter().map(|(_, value)| value).collect();
        self.output.row_description(&columns, &None, &text);
        self.output.data_row(&row, &columns, &None, &text, &self.plain);
    }
}
