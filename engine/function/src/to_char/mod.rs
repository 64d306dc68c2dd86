//! `to_char`, `to_date`, `to_timestamp` and `to_number`: values by the picture that a format gives of them.
//!
//! ```text
//!   picture.rs    a format cut into patterns, with their prefixes and suffixes, and literal text
//!   date.rs       FMDDth Month YYYY  ─►  2nd March 2023          read_date.rs     the way back
//!   number.rs     MI9G999D00         ─►  -1,234.50               read_number.rs   the way back
//! ```
//! Patterns are PostgreSQL's, all of them; its limits are the same too (EEEE and RN are written only, TZ and OF not read).

mod date;
mod number;
mod picture;
mod read_date;
mod read_number;

pub use date::{interval_to_char, moment_to_char};
pub use number::{NumberFormat, NumberToFormat, number_to_char};
pub use picture::DateFormat;
pub use read_date::{parse_datetime, parse_datetime_strict};
pub use read_number::to_number;
