//! An ordinary application's use of each library, on the URL of an embedded database.

mod with_diesel;
mod with_sea_orm;
mod with_sqlx;
