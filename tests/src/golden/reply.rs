//! A server's reply to one text: as a script shows it, and as it is compared with another server's.

use crate::wire::{FIRST_USER_OID, Socket, field};
use postgres_protocol::message::backend::{ErrorResponseBody, Message};
use std::{fmt, io};
use tokio_postgres::fallible_iterator::FallibleIterator;

/// The messages of a reply, in order.
pub struct Reply(Vec<Item>);

enum Item {
    /// The names of a result's columns or the start of COPY TO, and the OIDs of the columns' types.
    Header(String, Vec<u32>),
    Row(Vec<Option<String>>),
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
                    let types =
                        body.fields().map(|it| Ok(if it.type_oid() < FIRST_USER_OID { it.type_oid() } else { 0 }));
                    items.push(Item::Header(names.join(" | "), types.collect()?));
                }
                Message::DataRow(body) => {
                    let text = |bytes| String::from_utf8_lossy(&body.buffer()[bytes]).into_owned();
                    items.push(Item::Row(body.ranges().map(|bytes| Ok(bytes.map(text))).collect()?));
                }
                Message::CopyOutResponse(body) => {
                    items.push(Item::Header(
                        format!("COPY OUT of {} columns", body.column_formats().count()?),
                        Vec::new(),
                    ));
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
        let value = self.0.iter().find_map(|item| if let Item::Row(row) = item { row.first()?.clone() } else { None });
        self.0.retain(|item| matches!(item, Item::Notice(_)));
        value
    }

    /// The parts of the reply to `sql` that must be the same on both servers, as lines: the notices in their order; the columns
    /// with their built-in types, the rows and the tag of each statement that succeeds; and the SQLSTATE of an error. The order of
    /// rows counts only if the text has an ORDER BY, and the rows of EXPLAIN do not count.
    pub fn comparable(&self, sql: &str) -> String {
        let is_ordered = sql.to_lowercase().contains("order by");
        let (mut notices, mut results, mut result) = (Vec::new(), Vec::new(), Vec::<String>::new());
        for item in &self.0 {
            match item {
                Item::Notice(text) => notices.push(text.clone()),
                Item::Header(names, types) => result.push(format!("{names}  {types:?}")),
                Item::Row(_) if result.first().is_some_and(|header| header.starts_with("QUERY PLAN")) => {}
                Item::Row(values) => result.push(row(values, "\\N")),
                Item::Data(text) => result.extend(text.lines().map(str::to_owned)),
                Item::Tag(tag) => {
                    if let (false, [_, rows @ ..]) = (is_ordered, &mut result[..]) {
                        rows.sort_unstable();
                    }
                    results.extend(result.drain(..).chain([tag.clone()]));
                }
                Item::Error(state, _) => results.push(format!("ERROR {state}")),
            }
        }
        notices.iter().chain(&results).map(|text| lines(text)).collect()
    }
}

fn row(values: &[Option<String>], null: &str) -> String {
    values.iter().map(|value| value.as_deref().unwrap_or(null)).collect::<Vec<_>>().join(" | ")
}

/// A line of a plan with its estimated rows alone, so that a change of the optimizer's prices rewrites no script.
fn without_costs(line: String) -> String {
    let short = || {
        let (operator, rest) = line.split_once("  (cost=")?;
        let (rows, rest) = rest.split_once(' ')?.1.split_once(" width=")?;
        Some(format!("{operator}  ({rows}){}", rest.split_once(')')?.1))
    };
    short().unwrap_or(line)
}

/// The text as lines of a script. An empty line would end the answer, so it is shown as `(blank)`.
fn lines(text: &str) -> String {
    text.split('\n').flat_map(|line| [if line.is_empty() { "(blank)" } else { line }, "\n"]).collect()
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

/// The whole reply, as a script records it for Quorate.
impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for item in &self.0 {
            let text = match item {
                Item::Header(text, _) | Item::Tag(text) | Item::Notice(text) => lines(text.trim_end()),
                Item::Row(values) => lines(without_costs(row(values, "NULL")).trim_end()),
                Item::Data(text) => lines(text.strip_suffix('\n').unwrap_or(text)),
                Item::Error(state, text) => lines(&format!("ERROR {state}: {text}")),
            };
            f.write_str(&text)?;
        }
        Ok(())
    }
}
