//! Messages of the server, appended to the connection's buffer.
//!
//! The messages that every statement needs are encoded here; the rest by the `pgwire` crate.

use super::disconnect::{ConnectionResult, Disconnect};
use super::encoding::Encoding;
use super::frontend::{WireFormat, WireFormats};
use super::output::MessageWriter;
use super::portal::{EncodedDescription, ProtocolStatement};
use crate::error::{Error, ErrorKind, SqlState};
use crate::session::{ColumnDesc, CommandTag, CopyRows, DeclaredTypes, Notice, TransactionStatus, column_type};
use bytes::BytesMut;
use pgwire::messages::copy::{CopyInResponse, CopyOutResponse, MESSAGE_TYPE_BYTE_COPY_DATA};
use pgwire::messages::data::{MESSAGE_TYPE_BYTE_NO_DATA, MESSAGE_TYPE_BYTE_ROW_DESCRITION, ParameterDescription};
use pgwire::messages::extendedquery::{
    MESSAGE_TYPE_BYTE_BIND_COMPLETE, MESSAGE_TYPE_BYTE_CLOSE_COMPLETE, MESSAGE_TYPE_BYTE_PARSE_COMPLETE,
    MESSAGE_TYPE_BYTE_PORTAL_SUSPENDED,
};
use pgwire::messages::response::{
    MESSAGE_TYPE_BYTE_COMMAND_COMPLETE, MESSAGE_TYPE_BYTE_EMPTY_QUERY_RESPONSE, MESSAGE_TYPE_BYTE_ERROR_RESPONSE,
    MESSAGE_TYPE_BYTE_NOTICE_RESPONSE, MESSAGE_TYPE_BYTE_READY_FOR_QUERY,
};
use pgwire::messages::startup::{Authentication, BackendKeyData, NegotiateProtocolVersion, ParameterStatus, SecretKey};
use quorate_types::Type;

/// The version of the protocol that is spoken: 3.0.
const PROTOCOL_VERSION: i32 = 3 << 16;

/// A message without a body.
#[derive(Clone, Copy)]
pub(super) enum EmptyMessage {
    ParseComplete = MESSAGE_TYPE_BYTE_PARSE_COMPLETE as isize,
    BindComplete = MESSAGE_TYPE_BYTE_BIND_COMPLETE as isize,
    CloseComplete = MESSAGE_TYPE_BYTE_CLOSE_COMPLETE as isize,
    NoData = MESSAGE_TYPE_BYTE_NO_DATA as isize,
    EmptyQueryResponse = MESSAGE_TYPE_BYTE_EMPTY_QUERY_RESPONSE as isize,
    PortalSuspended = MESSAGE_TYPE_BYTE_PORTAL_SUSPENDED as isize,
    CopyDone = pgwire::messages::copy::MESSAGE_TYPE_BYTE_COPY_DONE as isize,
}

/// The severity of an error.
#[derive(Clone, Copy)]
pub(super) enum ErrorSeverity {
    /// The statement fails.
    Error,
    /// The connection ends.
    Fatal,
}

impl MessageWriter {
    pub(super) fn empty_message(&mut self, message: EmptyMessage) {
        self.buffer.extend_from_slice(&[message as u8, 0, 0, 0, 4]);
    }

    pub(super) fn ready_for_query(&mut self, status: TransactionStatus) {
        let status = match status {
            TransactionStatus::Idle => b'I',
            TransactionStatus::Open => b'T',
            TransactionStatus::Failed => b'E',
        };
        self.buffer.extend_from_slice(&[MESSAGE_TYPE_BYTE_READY_FOR_QUERY, 0, 0, 0, 5, status]);
        self.request_flush();
    }

    pub(super) fn command_complete(&mut self, tag: &CommandTag) {
        let at = self.begin_message(MESSAGE_TYPE_BYTE_COMMAND_COMPLETE);
        self.buffer.extend_from_slice(tag.verb.as_bytes());
        if let Some(rows) = tag.rows {
            self.buffer.extend_from_slice(tag.count_prefix().as_bytes());
            self.put_decimal(rows);
        }
        self.buffer.push(0);
        self.finish(at);
    }

    fn put_decimal(&mut self, number: u64) {
        if number >= 10 {
            self.put_decimal(number / 10);
        }
        self.buffer.push(b'0' + (number % 10) as u8);
    }

    /// The RowDescription of a statement, or NoData.
    pub(super) fn describe_rows(&mut self, statement: &ProtocolStatement, formats: &WireFormats) {
        let described = statement.prepared.as_ref().and_then(|it| Some((it.columns.as_ref()?, &it.declared)));
        let Some((columns, declared)) = described else { return self.empty_message(EmptyMessage::NoData) };
        let mut kept = statement.description.lock();
        if let Some(known) = kept.as_ref().filter(|known| known.formats == *formats && known.encoding == self.encoding)
        {
            return self.buffer.extend_from_slice(&known.message);
        }
        let start = self.buffer.len();
        self.row_description(columns, declared, formats);
        let message = self.buffer[start..].into();
        *kept = Some(EncodedDescription { formats: formats.clone(), encoding: self.encoding, message });
    }

    pub(super) fn row_description(&mut self, columns: &[ColumnDesc], declared: &DeclaredTypes, formats: &WireFormats) {
        let at = self.begin_message(MESSAGE_TYPE_BYTE_ROW_DESCRITION);
        self.put_u16(columns.len());
        for (index, column) in columns.iter().enumerate() {
            let ty = column_type(column, declared, index);
            self.put_string(&column.name);
            self.buffer.extend_from_slice(&column.origin.0.to_be_bytes());
            self.buffer.extend_from_slice(&column.origin.1.to_be_bytes());
            self.buffer.extend_from_slice(&ty.oid().to_be_bytes());
            self.buffer.extend_from_slice(&ty.type_len().to_be_bytes());
            self.buffer.extend_from_slice(&ty.typmod().to_be_bytes());
            self.put_u16(usize::from(formats.get(index) == WireFormat::Binary));
        }
        self.finish(at);
    }

    pub(super) fn parameter_description(&mut self, types: &[Type]) -> ConnectionResult<()> {
        self.message(&ParameterDescription::new(types.iter().map(Type::oid).collect()))
    }

    pub(super) fn copy_in(&mut self, binary: bool, columns: usize) -> ConnectionResult<()> {
        let (count, formats) = copy_formats(binary, columns);
        self.request_flush();
        self.message(&CopyInResponse::new(i8::from(binary), count, formats))
    }

    pub(super) fn copy_out(&mut self, binary: bool, columns: usize) -> ConnectionResult<()> {
        let (count, formats) = copy_formats(binary, columns);
        self.message(&CopyOutResponse::new(i8::from(binary), count, formats))
    }

    /// One CopyData per row, as PostgreSQL sends them. The session has encoded them.
    pub(super) async fn copy_rows(&mut self, rows: &CopyRows) -> ConnectionResult<Result<(), Error>> {
        for row in rows.iter() {
            let at = self.begin_message(MESSAGE_TYPE_BYTE_COPY_DATA);
            self.buffer.extend_from_slice(row);
            self.finish(at);
            if self.is_full()
                && let Err(error) = self.flush_buffered_rows().await?
            {
                return Ok(Err(error));
            }
        }
        Ok(self.check_row_encoding())
    }

    /// Sends an error. `sql` is the text that the error's position refers to.
    pub(super) fn error(&mut self, loudness: ErrorSeverity, error: &Error, sql: Option<&str>) -> ConnectionResult<()> {
        let severity = match loudness {
            ErrorSeverity::Error => "ERROR",
            ErrorSeverity::Fatal => "FATAL",
        };
        let mut fields = base_error_fields(severity, &sqlstate_of(error), error.message());
        let position = sql.and_then(|sql| error.char_position(sql)).map(|position| position.to_string());
        let optional = [
            (b'D', error.detail()),
            (b'H', error.hint()),
            (b'P', position.as_deref()),
            (b'W', error.context()),
            (b's', error.schema()),
            (b't', error.table()),
            (b'c', error.column()),
            (b'd', error.datatype()),
            (b'n', error.constraint()),
            (b'R', error.routine()),
        ];
        for (code, text) in optional {
            fields.extend(text.map(|text| (code, without_nul_bytes(text))));
        }
        self.request_flush();
        self.put_error_fields(MESSAGE_TYPE_BYTE_ERROR_RESPONSE, &fields);
        Ok(())
    }

    pub(super) fn notice(&mut self, notice: &Notice) -> ConnectionResult<()> {
        let mut fields = base_error_fields(notice.severity.as_str(), notice.sqlstate.as_str(), &notice.message);
        fields.extend(notice.detail.as_deref().map(|detail| (b'D', without_nul_bytes(detail))));
        fields.extend(notice.hint.as_deref().map(|hint| (b'H', without_nul_bytes(hint))));
        self.put_error_fields(MESSAGE_TYPE_BYTE_NOTICE_RESPONSE, &fields);
        Ok(())
    }

    /// The fields of an error or notice, each after its type letter.
    fn put_error_fields(&mut self, kind: u8, fields: &[(u8, String)]) {
        let at = self.begin_message(kind);
        for (letter, text) in fields {
            self.buffer.push(*letter);
            self.put_string(text);
        }
        self.buffer.push(0);
        self.finish(at);
    }

    pub(super) fn parameter_status(&mut self, name: &str, value: &str) -> ConnectionResult<()> {
        self.message(&ParameterStatus::new(name.to_owned(), without_nul_bytes(value)))
    }

    /// Sends the token of the next COMMIT. It is flushed at once, since the connection may be lost during the commit.
    pub(super) async fn send_commit_token(&mut self, token: &str) -> ConnectionResult<()> {
        self.parameter_status("txn_token", token)?;
        // Clearing an old token can wait for the answer.
        if token.is_empty() { Ok(()) } else { self.flush().await }
    }

    pub(super) fn notification(&mut self, notification: &crate::session::Notification) -> ConnectionResult<()> {
        let (channel, payload) = (without_nul_bytes(&notification.channel), without_nul_bytes(&notification.payload));
        self.message(&pgwire::messages::response::NotificationResponse::new(notification.process_id, channel, payload))
    }

    pub(super) fn authentication_ok(&mut self) -> ConnectionResult<()> {
        self.message(&Authentication::Ok)
    }

    /// Asks the client to authenticate with one of these mechanisms.
    pub(super) fn authentication_sasl(&mut self, mechanisms: &[&str]) -> ConnectionResult<()> {
        self.message(&Authentication::SASL(mechanisms.iter().map(|name| (*name).to_owned()).collect()))
    }

    pub(super) fn sasl_continue(&mut self, challenge: String) -> ConnectionResult<()> {
        self.message(&Authentication::SASLContinue(challenge.into()))
    }

    pub(super) fn sasl_final(&mut self, proof: String) -> ConnectionResult<()> {
        self.message(&Authentication::SASLFinal(proof.into()))
    }

    /// Sends the key that a CancelRequest must name.
    pub(super) fn backend_key_data(&mut self, process_id: i32, secret: i32) -> ConnectionResult<()> {
        self.message(&BackendKeyData::new(process_id, SecretKey::I32(secret)))
    }

    /// Sends the protocol version that is spoken, and the requested options that are not supported.
    pub(super) fn negotiate_protocol_version(&mut self, unsupported: Vec<String>) -> ConnectionResult<()> {
        self.message(&NegotiateProtocolVersion::new(PROTOCOL_VERSION, unsupported))
    }

    fn message(&mut self, message: &impl pgwire::messages::Message) -> ConnectionResult<()> {
        let mut encoded = BytesMut::with_capacity(message.message_length() + 1);
        message.encode(&mut encoded).map_err(|error| Disconnect::Fatal(Error::internal(error.to_string())))?;
        self.buffer.extend_from_slice(&encoded);
        Ok(())
    }

    /// Begins a message; returns where its length goes.
    pub(super) fn begin_message(&mut self, kind: u8) -> usize {
        self.buffer.extend_from_slice(&[kind, 0, 0, 0, 0]);
        self.buffer.len() - 4
    }

    /// Fills in the length of the message begun at `at`.
    pub(super) fn finish(&mut self, at: usize) {
        let length = (self.buffer.len() - at) as u32;
        self.buffer[at..at + 4].copy_from_slice(&length.to_be_bytes());
    }

    pub(super) fn put_u16(&mut self, number: usize) {
        self.buffer.extend_from_slice(&(number as u16).to_be_bytes());
    }

    fn put_string(&mut self, text: &str) {
        match self.encoding {
            Encoding::Utf8 => self.buffer.extend_from_slice(text.as_bytes()),
            encoding => encoding.encode_lossy(text, &mut self.buffer),
        }
        self.buffer.push(0);
    }
}

/// The number of columns of a COPY, and the format code of each.
fn copy_formats(binary: bool, columns: usize) -> (i16, Vec<i16>) {
    let count = i16::try_from(columns).unwrap_or(i16::MAX);
    (count, vec![i16::from(binary); usize::from(count.unsigned_abs())])
}

fn base_error_fields(severity: &str, code: &str, message: &str) -> Vec<(u8, String)> {
    vec![
        (b'S', severity.to_owned()),
        (b'V', severity.to_owned()),
        (b'C', code.to_owned()),
        (b'M', without_nul_bytes(message)),
    ]
}

/// Makes a text fit for the protocol, whose strings end with a zero byte and so cannot contain one.
fn without_nul_bytes(text: &str) -> String {
    text.replace('\0', "")
}

fn sqlstate_of(error: &Error) -> String {
    let by_kind = || match error.kind() {
        ErrorKind::Io => SqlState::IO_ERROR,
        ErrorKind::Config => SqlState::CONFIG_FILE_ERROR,
        ErrorKind::Canceled | ErrorKind::Timeout => SqlState::QUERY_CANCELED,
        ErrorKind::Unavailable => SqlState::RANGE_UNAVAILABLE,
        ErrorKind::Closed => SqlState::ADMIN_SHUTDOWN,
        _ => SqlState::INTERNAL_ERROR,
    };
    error.sqlstate().unwrap_or_else(by_kind).to_string()
}
