//! A server's reply to one text: as a script shows it, and as it is compared with another server's.

use crate::wire::{Socket, field};
use postgres_protocol::message::backend::{ErrorResponseBody, Message};
use std::{fmt, io};
use tokio_postgres::fallible_iterator::FallibleIterator;

/// The messages of a reply, in order.
pub struct Reply(Vec<Item>);

enum Item {
    /// The names of a result's columns, or the start of COPY TO.
    Header(String),
    Row(String),
    /// Lines of COPY TO, each with its line break.
    Data(String),
    Tag(String),
    Notice(String),
    /// An error's SQLSTATE, and its message with the other fields.
    Error(String, String),
}

impl Reply {
    /// Sends statements by the simple protocol. The text after a line `<<` is the data of a COPY.
    pub(super) async fn ask(socket: &mut Socket, text: &str) -> io::Result<Reply> {
        let (sql, data) = text.split_once("<<\n").unwrap_or((text, ""));
        socket.send_query(sql.trim_end())?;
        let mut items = Vec::new();
        loop {
            match socket.next().await? {
                Message::RowDescription(body) => {
                    let names: Vec<String> = body.fields().map(|it| Ok(it.name().to_owned())).collect()?;
                    items.push(Item::Header(names.join(" | ")));
                }
                Message::DataRow(body) => {
                    let text = |bytes| String::from_utf8_lossy(&body.buffer()[bytes]);
                    let values: Vec<_> = body.ranges().map(|bytes| Ok(bytes.map_or("NULL".into(), text))).collect()?;
                    items.push(Item::Row(values.join(" | ")));
                }
                Message::CopyOutResponse(body) => {
                    items.push(Item::Header(format!("COPY OUT of {} columns", body.column_formats().count()?)));
                }
                Message::CopyData(body) => items.push(Item::Data(String::from_utf8_lossy(body.data()).into_owned())),
                Message::CopyInResponse(_) => socket.send_copy_data(data)?,
                Message::CommandComplete(body) => items.push(Item::Tag(body.tag()?.to_owned())),
                Message::EmptyQueryResponse => items.push(Item::Tag("(empty)".to_owned())),
                Message::NoticeResponse(body) => {
                    let (severity, message) = (field(body.fields(), b'S')?, field(body.fields(), b'M')?);
                    items.push(Item::Notice(format!("{severity}: {message}")));
                }
                Message::ErrorResponse(body) => items.push(error(&body)?),
                Message::ReadyForQuery(_) => return Ok(Reply(items)),
                _ => {}
            }
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.0.iter().any(|item| matches!(item, Item::Error(..)))
    }

    /// Returns the first value, and removes all but the notices.
    pub(super) fn take_value(&mut self) -> Option<String> {
        let row = self.0.iter().find_map(|item| if let Item::Row(row) = item { row.split(' ').next() } else { None });
        let value = row.map(str::to_owned);
        self.0.retain(|item| matches!(item, Item::Notice(_)));
        value
    }

    /// The parts of the reply to `sql` that must be the same on both servers: the notices in their order, the column names, rows and
    /// tag of each statement that succeeds, and the SQLSTATE of an error. The order of rows counts only if the text has an
    /// ORDER BY, and the rows of EXPLAIN do not count.
    pub fn comparable(&self, sql: &str) -> [Vec<&str>; 2] {
        let is_ordered = sql.to_lowercase().contains("order by");
        let (mut notices, mut results, mut result) = (Vec::new(), Vec::new(), Vec::new());
        for item in &self.0 {
            match item {
                Item::Notice(text) => notices.push(text.as_str()),
                Item::Row(_) if result == ["QUERY PLAN"] => {}
                Item::Header(text) | Item::Row(text) | Item::Data(text) => result.push(text.as_str()),
                Item::Tag(tag) => {
                    if let (false, [_, rows @ ..]) = (is_ordered, &mut result[..]) {
                        rows.sort_unstable();
                    }
                    results.extend(result.drain(..).chain([tag.as_str()]));
                }
                Item::Error(state, _) => results.push(state),
            }
        }
        [notices, results]
    }
}

fn error(body: &ErrorResponseBody) -> io::Result<Item> {
    let mut text = field(body.fields(), b'M')?;
    for (name, tag) in [("POSITION", b'P'), ("DETAIL", b'D'), ("HINT", b'H'), ("CONTEXT", b'W')] {
        let value = field(body.fields(), tag)?;
        if !value.is_empty() {
            text += &format!("\n{name}: {value}");
        }
    }
    Ok(Item::Error(field(body.fields(), b'C')?, text))
}

/// The lines of a script. An empty line would end the answer, so it is shown as `(blank)`.
impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for item in &self.0 {
            let text = match item {
                Item::Header(text) | Item::Row(text) | Item::Tag(text) | Item::Notice(text) => text.trim_end(),
                Item::Data(text) => text.strip_suffix('\n').unwrap_or(text),
                Item::Error(state, text) => &format!("ERROR {state}: {text}"),
            };
            text.split('\n').try_for_each(|line| writeln!(f, "{}", if line.is_empty() { "(blank)" } else { line }))?;
        }
        Ok(())
    }
}
