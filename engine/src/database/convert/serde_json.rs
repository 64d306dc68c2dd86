//! `json` and `jsonb` as trees of `serde_json`, and as any type that serde can read and write.

use super::{Value, from_value, into_value};
use crate::database::params::unwritable_json;
use crate::database::{FromValue, IntoValue};
use crate::sql::types::{Type, TypeContext};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::ops::{Deref, DerefMut};

into_value! {
    serde_json::Value => Json, |json| Value::Json(json.to_string().into());
}

from_value! {
    serde_json::Value: json @ (Value::Json(_) | Value::Jsonb(_)) => {
        serde_json::from_str(&json.to_text(&TypeContext::default())).ok()
    };
}

/// A value that is stored as JSON: in a column of type `json` or `jsonb`, or as text. `Option<Json<T>>` reads and
/// writes SQL's NULL, and `Json<Option<T>>` JSON's `null`.
///
/// ```
/// # async fn example(db: quorate::Database) -> quorate::Result<()> {
/// use quorate::convert::Json;
///
/// db.execute("INSERT INTO post (tags) VALUES ($1)", (Json(["rust", "sql"]),)).await?;
/// let Json(tags): Json<Vec<String>> = db.query_one("SELECT tags FROM post", ()).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Json<T>(pub T);

impl<T> Deref for Json<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for Json<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}

impl<T: Serialize> IntoValue for Json<T> {
    fn into_value(self) -> Value {
        match serde_json::to_string(&self.0) {
            Ok(text) => Value::Json(text.into()),
            Err(error) => unwritable_json(&error),
        }
    }

    fn sql_type() -> Type {
        Type::Json
    }
}

impl<T: DeserializeOwned> FromValue for Json<T> {
    const NAME: &'static str = "Json";

    fn from_value(value: Value) -> Option<Json<T>> {
        serde_json::from_str(&json_text(&value)?).ok()
    }

    fn full_type_name() -> String {
        format!("Json<{}>", std::any::type_name::<T>())
    }

    fn mismatch_reason(value: &Value) -> Option<String> {
        serde_json::from_str::<Json<T>>(&json_text(value)?).err().map(|error| error.to_string())
    }
}

fn json_text(value: &Value) -> Option<String> {
    let is_json = matches!(value, Value::Json(_) | Value::Jsonb(_) | Value::Text(_));
    if is_json { Some(value.to_text(&TypeContext::default())) } else { None }
}
