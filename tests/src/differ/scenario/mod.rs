//! A tester with state: stories of DDL, DML, roles and two sessions, played on Quorate and on PostgreSQL 15.
//!
//! ```text
//!   rules/      the statements that there are, and the facts of the catalog that they are made from
//!   grammar     reads and expands the rules        author     a seed's story, step by step
//!   step        a step, and stories as scripts     player     plays a step on both sides, and compares
//!   servers     given, or started for the run      checks     rows, CHECK, backup, UNDO and UNDROP
//!   connection  a session and its replies          dump, feed the other two checks
//!   explained   acceptable differences             coverage   each kind of statement succeeds, or is excused
//!   databases   their names, and their removal     difference two answers, as they are shown
//!   run         seeds, and the report              vectors    vector indexes on Quorate's side alone
//!   shrink      drops steps of a story             interleaving  stories of three sessions that wait for each other
//!   stream      logical replication on both sides
//! ```
//! The author has no model of the database: after each change of the schema it asks PostgreSQL's catalog what exists.
//! So a step uses the objects of the steps before it, whatever failed, was rolled back or went with a CASCADE.
//!
//! Each step is compared in its rows or SQLSTATE, in the notices that its triggers raise, and in the rows of all tables
//! after it. The first difference ends a story. Steps are then dropped for as long as it stays, and the rest is
//! printed:
//!
//! ```text
//! target/release/differ stories --duration 20m --nodes 3
//! target/release/differ stories --quorate "host=127.0.0.1 port=7432 user=root" --seeds 0..50
//! target/release/differ stories --script found.sql
//! ```
//!
//! Invariant: on its servers, a run changes only databases and roles that it has made, and it drops them.
//! Invariant: a statement that Quorate refuses is not run by PostgreSQL, so both sides go on from the same state.

mod author;
mod checks;
mod connection;
pub mod coverage;
mod databases;
mod difference;
mod dump;
mod explained;
mod feed;
pub mod grammar;
pub mod interleaving;
mod player;
pub mod run;
pub mod servers;
mod shrink;
pub mod step;
mod stream;
mod vectors;
