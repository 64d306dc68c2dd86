//! Messages of the server, appended to the connection's buffer.

use super::disconnect::{ConnectionResult, Disconnect};
use super::encoding::Encoding;
use super::frontend::{WireFormat, WireFormats};
use super::output::MessageWriter;
use super::portal::{EncodedDescription, ProtocolStatement};
use crate::error::{Error, ErrorKind, SqlState};
use crate::session::{ColumnDesc, CommandTag, CopyRows, DeclaredTypes, Notice, TransactionStatus, column_type};
use postgres_protocol::message::backend;
use quorate_types::Type;

/// The version of the protocol that is spoken: 3.0.
const PROTOCOL_VERSION: i32 = 3 << 16;
/// libpq takes a longer ParameterStatus for a loss of synchronization.
const MAX_PARAMETER_STATUS_BYTES: usize = 30_000;
const NEGOTIATE_PROTOCOL_VERSION_TAG: u8 = b'v';

/// The kind of an Authentication message.
enum Authentication {
    Ok = 0,
    Sasl = 10,
    SaslContinue = 11,
    SaslFinal = 12,
}

/// A message without a body.
#[derive(Clone, Copy)]
pub(super) enum EmptyMessage {
    ParseComplete = backend::PARSE_COMPLETE_TAG as isize,
    BindComplete = backend::BIND_COMPLETE_TAG as isize,
    CloseComplete = backend::CLOSE_COMPLETE_TAG as isize,
    NoData = backend::NO_DATA_TAG as isize,
    EmptyQueryResponse = backend::EMPTY_QUERY_RESPONSE_TAG as isize,
    PortalSuspended = backend::PORTAL_SUSPENDED_TAG as isize,
    CopyDone = backend::COPY_DONE_TAG as isize,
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
        self.buffer.extend_from_slice(&[backend::READY_FOR_QUERY_TAG, 0, 0, 0, 5, status]);
        self.request_flush();
    }

    pub(super) fn command_complete(&mut self, tag: &CommandTag) {
        let at = self.begin_message(backend::COMMAND_COMPLETE_TAG);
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
        let at = self.begin_message(backend::ROW_DESCRIPTION_TAG);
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

    pub(super) fn parameter_description(&mut self, types: &[Type]) {
        let at = self.begin_message(backend::PARAMETER_DESCRIPTION_TAG);
        self.put_u16(types.len());
        self.buffer.extend(types.iter().flat_map(|ty| ty.oid().to_be_bytes()));
        self.finish(at);
    }

    pub(super) fn copy_in(&mut self, binary: bool, columns: usize) {
        self.copy_response(backend::COPY_IN_RESPONSE_TAG, binary, columns);
        self.request_flush();
    }

    pub(super) fn copy_out(&mut self, binary: bool, columns: usize) {
        self.copy_response(backend::COPY_OUT_RESPONSE_TAG, binary, columns);
    }

    /// The format of a COPY, the number of its columns, and the format of each.
    fn copy_response(&mut self, kind: u8, binary: bool, columns: usize) {
        let at = self.begin_message(kind);
        let columns = columns.min(i16::MAX as usize);
        self.buffer.push(binary.into());
        self.put_u16(columns);
        (0..columns).for_each(|_| self.put_u16(binary.into()));
        self.finish(at);
    }

    /// One CopyData per row, as PostgreSQL sends them. The session has encoded them.
    pub(super) async fn copy_rows(&mut self, rows: &CopyRows) -> ConnectionResult<Result<(), Error>> {
        // The statement still holds the page that the lines were made from.
        let _charge = match self.charge_batch(2 * rows.iter().map(<[u8]>::len).sum::<usize>()) {
            Ok(charge) => charge,
            Err(error) => return Ok(Err(error)),
        };
        for row in rows.iter() {
            let at = self.begin_message(backend::COPY_DATA_TAG);
            self.buffer.extend_from_slice(row);
            self.finish(at);
            if self.is_full()
                && let Err(error) = self.flush_buffered_rows().await?
            {
                return Ok(Err(error));
            }
        }
        Ok(self.take_row_error())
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
        self.put_error_fields(backend::ERROR_RESPONSE_TAG, &fields);
        Ok(())
    }

    pub(super) fn notice(&mut self, notice: &Notice) -> ConnectionResult<()> {
        let mut fields = base_error_fields(notice.severity.as_str(), notice.sqlstate.as_str(), &notice.message);
        fields.extend(notice.detail.as_deref().map(|detail| (b'D', without_nul_bytes(detail))));
        fields.extend(notice.hint.as_deref().map(|hint| (b'H', without_nul_bytes(hint))));
        self.put_error_fields(backend::NOTICE_RESPONSE_TAG, &fields);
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
        let body = utf8_strings([name, value]);
        if 4 + body.len() > MAX_PARAMETER_STATUS_BYTES {
            let message = format!("the value of parameter \"{name}\" is too long to be reported");
            return Err(Disconnect::Fatal(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)));
        }
        self.message(backend::PARAMETER_STATUS_TAG, &[&body]);
        Ok(())
    }

    /// Sends the token of the next COMMIT. It is flushed at once, since the connection may be lost during the commit.
    pub(super) async fn send_commit_token(&mut self, token: &str) -> ConnectionResult<()> {
        self.parameter_status("txn_token", token)?;
        // Clearing an old token can wait for the answer.
        if token.is_empty() { Ok(()) } else { self.flush().await }
    }

    pub(super) fn notification(&mut self, notification: &crate::session::Notification) {
        let texts = utf8_strings([&*notification.channel, &*notification.payload]);
        self.message(backend::NOTIFICATION_RESPONSE_TAG, &[&notification.process_id.to_be_bytes(), &texts]);
    }

    pub(super) fn authentication_ok(&mut self) {
        self.authentication(Authentication::Ok, &[]);
    }

    /// Asks the client to authenticate with one of these mechanisms.
    pub(super) fn authentication_sasl(&mut self, mechanisms: &[&str]) {
        self.authentication(Authentication::Sasl, &utf8_strings(mechanisms.iter().copied().chain([""])));
    }

    pub(super) fn sasl_continue(&mut self, challenge: &str) {
        self.authentication(Authentication::SaslContinue, challenge.as_bytes());
    }

    pub(super) fn sasl_final(&mut self, proof: &str) {
        self.authentication(Authentication::SaslFinal, proof.as_bytes());
    }

    fn authentication(&mut self, kind: Authentication, data: &[u8]) {
        self.message(backend::AUTHENTICATION_TAG, &[&(kind as i32).to_be_bytes(), data]);
    }

    /// Sends the key that a CancelRequest must name.
    pub(super) fn backend_key_data(&mut self, process_id: i32, secret: i32) {
        self.message(backend::BACKEND_KEY_DATA_TAG, &[&process_id.to_be_bytes(), &secret.to_be_bytes()]);
    }

    /// Sends the protocol version that is spoken, and the requested options that are not supported.
    pub(super) fn negotiate_protocol_version(&mut self, unsupported: &[String]) {
        let count = unsupported.len() as u32;
        let names = utf8_strings(unsupported.iter().map(String::as_str));
        self.message(NEGOTIATE_PROTOCOL_VERSION_TAG, &[&PROTOCOL_VERSION.to_be_bytes(), &count.to_be_bytes(), &names]);
    }

    fn message(&mut self, kind: u8, parts: &[&[u8]]) {
        let at = self.begin_message(kind);
        parts.iter().for_each(|part| self.buffer.extend_from_slice(part));
        self.finish(at);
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

/// Texts as strings of the protocol, in UTF-8 whatever the client's encoding is.
fn utf8_strings<'t>(texts: impl IntoIterator<Item = &'t str>) -> Vec<u8> {
    texts.into_iter().flat_map(|text| text.bytes().filter(|byte| *byte != 0).chain([0])).collect()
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
