//! The listener as programs see it. Browsers are tested by `tests/console/run.sh`.
