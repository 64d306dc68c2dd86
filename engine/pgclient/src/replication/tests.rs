//! Round trips of all messages, and bytes that are none.

use super::*;
use bytes::Bytes;

fn messages() -> Vec<Message> {
    let row = vec![Datum::Text("1".into()), Datum::Null, Datum::Unchanged, Datum::Binary(Bytes::new())];
    let column = Column { is_key: true, name: "id".into(), type_id: 23, modifier: -1 };
    let (schema, name) = ("public".to_owned(), "t".to_owned());
    let changes = [
        Change::Insert { relation: 7, new: row.clone() },
        Change::Update { relation: 7, old: None, new: row.clone() },
        Change::Update { relation: 7, old: Some(OldRow::Key(row.clone())), new: row.clone() },
        Change::Delete { relation: 7, old: OldRow::Whole(row) },
        Change::Truncate { relations: vec![7, 8], cascades: false, restarts_identity: true },
    ];
    let others = [
        Message::Begin { commit: Lsn(9), time: -1, xid: 3 },
        Message::Origin { commit: Lsn(1), name: name.clone() },
        Message::Type { id: 6, schema: schema.clone(), name: name.clone() },
        Message::Relation(Relation { id: 7, schema, name, identity: ReplicaIdentity::Index, columns: vec![column] }),
        Message::Logical { is_transactional: true, position: Lsn(8), prefix: "p".into(), content: "c".into() },
        Message::Commit { commit: Lsn(9), end: Lsn(10), time: 4 },
    ];
    others.into_iter().chain(changes.map(Message::Change)).collect()
}

#[test]
fn messages_are_read_whole_or_not_at_all() {
    for message in messages() {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        assert_eq!(Message::decode(bytes.clone().into()).as_ref(), Ok(&message));
        for end in 0..bytes.len() {
            assert!(Message::decode(bytes[..end].to_vec().into()).is_err(), "{message:?} cut at {end}");
        }
        bytes.push(0);
        assert!(Message::decode(bytes.into()).is_err(), "{message:?}");
    }
}

#[test]
fn counts_beyond_the_message_are_refused() {
    for bytes in [&b"T\xff\xff\xff\xff\0"[..], b"I\0\0\0\x07N\xff\xff", b"I\0\0\0\x07N\0\x01t\xff\xff\xff\xff"] {
        assert_eq!(Message::decode(bytes.into()), Err(MalformedMessage("a message ends too early")));
    }
}

#[test]
fn positions_are_written_as_in_postgresql() {
    assert_eq!("16/b374d848".parse(), Ok(Lsn(0x16_b374_d848)));
    assert_eq!(Lsn(0x16_0000_00ab).to_string(), "16/AB");
    for text in ["", "1", "/1", "1/", "+1/1", "1/100000000", "1/1/1"] {
        assert!(text.parse::<Lsn>().is_err(), "{text}");
    }
}
