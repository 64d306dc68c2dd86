//! [`Executor`] without `async`. The methods are in a supertrait for the reason that [`crate::database::executor`]
//! gives.

use super::{Database, Rows, Session, Transaction};
use crate::database::executor::sealed::Sealed;
use crate::database::{FromRow, Params, Statement, ToStatement};
use crate::error::Result;
use std::io::{Read, Write};
use std::ops::Deref;

/// A [`Database`], a [`Session`], a [`Transaction`], or a pointer to one; see [`crate::Executor`]. It has the methods
/// of [`ExecutorMethods`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot run blocking statements",
    note = "pass a `quorate::blocking::Database`, `Session` or `Transaction`; async code uses `quorate::Executor`"
)]
pub trait Executor: ExecutorMethods {}

#[diagnostic::do_not_recommend]
impl<T: ExecutorMethods> Executor for T {}

/// Declares the trait, and implements each method by that of the type itself, or of the type pointed to.
macro_rules! executor_methods {
    ($($name:ident $(<$row:ident>)? ($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        /// The methods of an [`Executor`]. There is no need to import this trait.
        pub trait ExecutorMethods: Sealed {
            $(
                #[doc = concat!("See [`Database::", stringify!($name), "`].")]
                fn $name $(<$row: FromRow>)? (&self, $($argument: $type),*) -> Result<$output>;
            )*
        }

        macro_rules! forward_methods {
            ($target:ty) => { $(
                fn $name $(<$row: FromRow>)? (&self, $($argument: $type),*) -> Result<$output> {
                    <$target>::$name(self, $($argument),*)
                }
            )* };
        }
    };
}

executor_methods! {
    execute(sql: impl ToStatement, params: impl Params) -> u64;
    query<T>(sql: impl ToStatement, params: impl Params) -> Rows<T>;
    query_all<T>(sql: impl ToStatement, params: impl Params) -> Vec<T>;
    query_one<T>(sql: impl ToStatement, params: impl Params) -> T;
    query_opt<T>(sql: impl ToStatement, params: impl Params) -> Option<T>;
    batch(sql: &str) -> ();
    prepare(sql: &str) -> Statement;
    copy_in(sql: &str, data: impl Read) -> u64;
    copy_out(sql: &str, out: impl Write) -> u64;
    insert_all(table: &str, columns: &[&str], rows: impl IntoIterator<Item: Params>) -> u64;
}

macro_rules! executors {
    ($($type:ident)*) => { $(
        impl Sealed for $type {}

        impl ExecutorMethods for $type {
            forward_methods!($type);
        }
    )* };
}

executors!(Database Session Transaction);

impl<P: Deref<Target: ExecutorMethods>> ExecutorMethods for P {
    forward_methods!(P::Target);
}
