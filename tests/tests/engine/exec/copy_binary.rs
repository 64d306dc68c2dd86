//! The binary format of COPY.

use proptest::prelude::*;
use quorate_exec::Row;
use quorate_exec::copy::binary::{HEADER, RowDecoder, TRAILER, encode_row};
use quorate_types::error::{Result, SqlState};
use quorate_types::{Encoding, Type, Value};

const TYPES: [Type; 2] = [Type::Int4, Type::Text];

fn read(pieces: &[&[u8]], encoding: Encoding) -> Result<Vec<Row>> {
    let (mut decoder, mut rows) = (RowDecoder::new("t", &["a".into(), "b".into()], &TYPES, encoding), Vec::new());
    for piece in pieces {
        decoder.feed(piece, |_, row| rows.push(row))?;
    }
    decoder.finish().map(|()| rows)
}

#[test]
fn rows_are_read_back_wherever_the_data_are_cut() {
    let rows = vec![vec![Value::Int4(7), Value::text("5 €")], vec![Value::Null, Value::text("")]];
    for encoding in [Encoding::Utf8, Encoding::Win1252] {
        let mut data = HEADER.to_vec();
        rows.iter().for_each(|row| encode_row(row, &TYPES, encoding, &mut data).unwrap());
        assert_eq!(data.contains(&0x80), encoding == Encoding::Win1252);
        assert!(read(&[&data[..data.len() - 1]], encoding).unwrap_err().is(SqlState::BAD_COPY_FILE_FORMAT));
        data.extend_from_slice(TRAILER);
        for cut in 0..data.len() {
            assert_eq!(read(&[&data[..cut], &data[cut..]], encoding).unwrap(), rows);
        }
        assert!(read(&[&data, b"x"], encoding).unwrap_err().is(SqlState::BAD_COPY_FILE_FORMAT));
    }
}

proptest! {
    #[test]
    fn any_bytes_are_rows_or_an_error(data in prop::collection::vec(prop::sample::select(vec![0u8, 2, 4, 255]), 0..40)) {
        let bytewise: Vec<&[u8]> = [HEADER].into_iter().chain(data.chunks(1)).collect();
        prop_assert_eq!(read(&[HEADER, &data], Encoding::Utf8).ok(), read(&bytewise, Encoding::Utf8).ok());
    }
}
