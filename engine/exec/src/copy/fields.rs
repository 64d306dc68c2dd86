//! The fields of one line of COPY, in one text, so that a line takes two allocations and one check of its encoding.

use super::{MAX_LINE_FIELDS, extra_data_error};
use quorate_types::Encoding;
use quorate_types::error::Error;

/// Follows each field in the text. Without it, the invalid bytes of two fields could form a character.
const SEPARATOR: u8 = b',';
/// The room for fields with which a line begins.
const TYPICAL_FIELDS: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq)]
struct Field {
    start: usize,
    end: usize,
    /// A NULL keeps the text that stood for it, which FORCE_NOT_NULL needs.
    is_null: bool,
}

/// One line's fields.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CopyFields {
    text: String,
    fields: Vec<Field>,
}

impl CopyFields {
    /// The text of each field; `None` is NULL.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Option<&str>> {
        self.fields.iter().map(|field| (!field.is_null).then(|| &self.text[field.start..field.end]))
    }

    /// Copies of the fields.
    pub fn to_vec(&self) -> Vec<Option<String>> {
        self.iter().map(|field| field.map(str::to_owned)).collect()
    }

    /// The number of fields.
    pub fn count(&self) -> usize {
        self.fields.len()
    }

    /// The bytes that it has allocated.
    pub fn heap_size(&self) -> usize {
        self.text.capacity() + self.fields.capacity() * size_of::<Field>()
    }

    /// Applies FORCE_NOT_NULL and FORCE_NULL to a field. `null` is the text that stands for NULL.
    pub(super) fn apply_null_options(&mut self, place: usize, null: &str, never_null: bool, always_null: bool) {
        let field = &mut self.fields[place];
        field.is_null = match field.is_null {
            true => !never_null,
            false => always_null && self.text[field.start..field.end] == *null,
        };
    }
}

/// Collects the fields of a line.
pub(super) struct FieldsBuilder {
    /// The finished fields in UTF-8, and then the current one in its own encoding. Callers append to it.
    pub bytes: Vec<u8>,
    /// The start of the current field.
    start: usize,
    fields: Vec<Field>,
    encoding: Encoding,
}

impl FieldsBuilder {
    pub fn new(line: &[u8], encoding: Encoding) -> FieldsBuilder {
        let bytes = Vec::with_capacity(line.len() + 1);
        let fields = Vec::with_capacity(TYPICAL_FIELDS);
        FieldsBuilder { bytes, start: 0, fields, encoding }
    }

    pub fn current_field(&self) -> &[u8] {
        &self.bytes[self.start..]
    }

    #[inline]
    pub fn end_field(&mut self, is_null: bool) -> Result<(), Error> {
        if self.fields.len() == MAX_LINE_FIELDS {
            return Err(extra_data_error());
        }
        if self.encoding != Encoding::Utf8 {
            let text = self.encoding.text(self.bytes.split_off(self.start))?;
            self.bytes.extend_from_slice(text.as_bytes());
        }
        self.fields.push(Field { start: self.start, end: self.bytes.len(), is_null });
        self.bytes.push(SEPARATOR);
        self.start = self.bytes.len();
        Ok(())
    }

    pub fn finish(self) -> Result<CopyFields, Error> {
        Ok(CopyFields { text: Encoding::Utf8.text(self.bytes)?, fields: self.fields })
    }
}
