//! Data files as tables.
