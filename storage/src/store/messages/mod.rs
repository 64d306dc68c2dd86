//! Messages between stores.
//!
//! ```text
//!   form       message.rs   envelope.rs (those for one node at a time)
//!   handling   outbox.rs (priorities)   validate.rs (checks on arrival)   heartbeats.rs (between nodes)
//! ```

pub mod envelope;
pub(super) mod heartbeats;
pub(super) mod message;
pub(super) mod outbox;
pub(super) mod validate;
