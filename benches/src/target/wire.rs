//! The statements of a workload as messages of the PostgreSQL protocol. Each execution is one round trip.
//!
//! ```text
//!   simple     Query
//!   extended   Parse Bind Describe Execute Sync
//!   prepared   Parse Describe Sync, once; then Bind Execute Sync
//! ```
//! The last two have binary parameters and results.

use super::{Cell, Connection, Param, QueryProtocol, Row, Statement, TargetError};
use bytes::BytesMut;
use postgres_protocol::message::frontend::{self, BindError};
use postgres_types::{FromSql, IsNull, ToSql, Type};
use quorate_pgclient::{Client, ErrorKind, Frame, MessageBody};
use std::fmt::Write as _;
use std::io;

/// The format code of binary values.
const BINARY: Option<i16> = Some(1);

pub(super) struct WireConnection {
    client: Client,
    protocol: QueryProtocol,
    /// By the ID of the statement.
    prepared: Vec<Option<PreparedStatement>>,
    /// The number in the name of the next statement. A preparation that was given up may have taken its name.
    next_number: usize,
    request: BytesMut,
    text: String,
}

#[derive(Default)]
struct PreparedStatement {
    /// Empty for the unnamed statement.
    name: String,
    params: Vec<Type>,
    columns: Vec<Type>,
}

impl WireConnection {
    pub(super) fn new(client: Client, protocol: QueryProtocol) -> WireConnection {
        let request = BytesMut::new();
        let text = String::new();
        WireConnection { client, protocol, prepared: Vec::new(), next_number: 0, request, text }
    }

    async fn run_extended(&mut self, sql: &str, params: &[Param]) -> Result<Vec<Row>, TargetError> {
        let mut statement =
            PreparedStatement { params: params.iter().map(natural_type).collect(), ..PreparedStatement::default() };
        frontend::parse("", sql, statement.params.iter().map(Type::oid), &mut self.request).map_err(encoding_error)?;
        statement.write_bind(params, &mut self.request)?;
        frontend::describe(b'S', "", &mut self.request).map_err(encoding_error)?;
        statement.execute(&mut self.client, &mut self.request).await
    }

    async fn run_prepared(&mut self, statement: &Statement, params: &[Param]) -> Result<Vec<Row>, TargetError> {
        if self.prepared.len() <= statement.id {
            self.prepared.resize_with(statement.id + 1, || None);
        }
        let prepared = match &mut self.prepared[statement.id] {
            Some(prepared) => prepared,
            absent => {
                let mut new = PreparedStatement { name: format!("s{}", self.next_number), ..Default::default() };
                self.next_number += 1;
                frontend::parse(&new.name, statement.sql, [], &mut self.request).map_err(encoding_error)?;
                frontend::describe(b'S', &new.name, &mut self.request).map_err(encoding_error)?;
                new.sync(&mut self.client, &mut self.request).await?;
                absent.insert(new)
            }
        };
        prepared.write_bind(params, &mut self.request)?;
        prepared.execute(&mut self.client, &mut self.request).await
    }

    /// Sends the Query that `request` holds.
    async fn run_simple(&mut self) -> Result<Vec<Row>, TargetError> {
        let mut rows = Vec::new();
        let mut read = |frame: Frame| {
            if frame.tag == b'D' {
                let texts = frame.body.read_data_row()?;
                rows.push(texts.into_iter().map(|text| text.map_or(Cell::Null, Cell::Text)).collect());
            }
            Ok(())
        };
        self.client.exchange(&self.request, &mut read).await.map_err(to_target_error)?;
        Ok(rows)
    }
}

#[async_trait::async_trait]
impl Connection for WireConnection {
    async fn run(&mut self, statement: &'static Statement, params: &[Param]) -> Result<Vec<Row>, TargetError> {
        self.request.clear();
        match self.protocol {
            QueryProtocol::Simple => {
                self.text.clear();
                inline_params(statement.sql, params, &mut self.text);
                frontend::query(&self.text, &mut self.request).map_err(encoding_error)?;
                self.run_simple().await
            }
            QueryProtocol::Extended => self.run_extended(statement.sql, params).await,
            QueryProtocol::Prepared => self.run_prepared(statement, params).await,
        }
    }

    async fn batch(&mut self, sql: &str) -> Result<(), TargetError> {
        self.query(sql).await.map(drop)
    }

    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, TargetError> {
        self.request.clear();
        frontend::query(sql, &mut self.request).map_err(encoding_error)?;
        self.run_simple().await
    }
}

impl PreparedStatement {
    fn write_bind(&self, params: &[Param], request: &mut BytesMut) -> Result<(), TargetError> {
        if params.len() != self.params.len() {
            return Err(encoding_error(format!("{} parameters for {}", params.len(), self.params.len())));
        }
        let write = |(param, ty): (&Param, &Type), out: &mut BytesMut| {
            param.to_sql(ty, out).map(|is_null| match is_null {
                IsNull::Yes => postgres_protocol::IsNull::Yes,
                IsNull::No => postgres_protocol::IsNull::No,
            })
        };
        let values = params.iter().zip(&self.params);
        frontend::bind("", &self.name, BINARY, values, write, BINARY, request).map_err(|error| match error {
            BindError::Conversion(error) => encoding_error(error),
            BindError::Serialization(error) => encoding_error(error),
        })
    }

    async fn execute(&mut self, client: &mut Client, request: &mut BytesMut) -> Result<Vec<Row>, TargetError> {
        frontend::execute("", 0, request).map_err(encoding_error)?;
        self.sync(client, request).await
    }

    /// Sends `request` with a Sync. Notes the types that the answer describes, and returns its rows.
    async fn sync(&mut self, client: &mut Client, request: &mut BytesMut) -> Result<Vec<Row>, TargetError> {
        let type_of = |oid| Type::from_oid(oid).unwrap_or(Type::UNKNOWN);
        let mut rows = Vec::new();
        let mut read = |Frame { tag, mut body }| {
            match tag {
                b't' => {
                    let types = (0..body.i16()?).map(|_| body.i32().map(|oid| type_of(oid.cast_unsigned())));
                    self.params = types.collect::<io::Result<_>>()?;
                }
                b'T' => self.columns = body.read_row_description()?.iter().map(|it| type_of(it.type_oid)).collect(),
                b'D' => rows.push(read_binary_row(body, &self.columns)?),
                _ => {}
            }
            Ok(())
        };
        frontend::sync(request);
        client.exchange(request, &mut read).await.map_err(to_target_error)?;
        request.clear();
        Ok(rows)
    }
}

fn read_binary_row(mut body: MessageBody, columns: &[Type]) -> io::Result<Row> {
    if usize::try_from(body.i16()?) != Ok(columns.len()) {
        return Err(io::Error::other("a row differs from its description"));
    }
    let read_cell = |ty| match usize::try_from(body.i32()?) {
        Ok(length) => Cell::from_sql(ty, &body.bytes(length)?).map_err(io::Error::other),
        Err(_) => Ok(Cell::Null),
    };
    columns.iter().map(read_cell).collect()
}

fn natural_type(param: &Param) -> Type {
    match param {
        Param::Int(_) => Type::INT8,
        Param::Decimal(_) => Type::NUMERIC,
        Param::Text(_) | Param::Null => Type::TEXT,
        Param::Time(_) => Type::TIMESTAMP,
    }
}

/// Writes `sql` with `$n` replaced by literals.
fn inline_params(sql: &str, params: &[Param], out: &mut String) {
    let mut rest = sql;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let digits = rest[at + 1..].bytes().take_while(u8::is_ascii_digit).count();
        let number: Option<usize> = rest[at + 1..at + 1 + digits].parse().ok();
        match number.and_then(|number| params.get(number - 1)) {
            Some(param) => param.write_literal(out),
            None => write!(out, "${}", &rest[at + 1..at + 1 + digits]).unwrap_or_default(),
        }
        rest = &rest[at + 1 + digits..];
    }
    out.push_str(rest);
}

/// An error of the server keeps its SQLSTATE, and those of the client have 08006.
pub(super) fn to_target_error(error: quorate_pgclient::Error) -> TargetError {
    let sqlstate = if error.kind == ErrorKind::NoPassword { "08006" } else { &error.sqlstate };
    let detail = error.detail.map(|detail| format!(" ({detail})")).unwrap_or_default();
    TargetError::new(sqlstate, format!("{}{detail}", error.message))
}

fn encoding_error(why: impl std::fmt::Display) -> TargetError {
    TargetError::new("08006", format!("a statement cannot be sent: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_inlined_by_number() {
        let mut text = String::new();
        inline_params("select $2, $11, $1 from t", &[Param::Int(7), Param::Text("x".into())], &mut text);
        assert_eq!(text, "select 'x', $11, 7 from t");
    }
}
