//! `uuid` as the type of the crate of that name.

use super::{Value, from_value, into_value};
use uuid::Uuid;

into_value! {
    Uuid => Uuid, |uuid| Value::Uuid(uuid.into_bytes());
}

from_value! {
    Uuid: Value::Uuid(bytes) => Some(Uuid::from_bytes(bytes));
}
