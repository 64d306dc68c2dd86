//! Statements for operators.

mod check;
mod cluster;
