//! The state that `AS OF SYSTEM TIME` names, for reads, backups and restores.

use crate::error::{Error, Result, SqlState};
use quorate_exec::pg_to_wall;
use quorate_planner::parser::AsOf;
use quorate_txn::oracle::{PastMoment, PastState, UnknownTime};
use quorate_txn::{Client, TxnId};

/// The ID of the state that a transaction reads.
pub(crate) async fn as_of_id(client: &Client, as_of: AsOf) -> Result<TxnId> {
    let moment = match as_of {
        AsOf::Id(id) => return Ok(TxnId(id)),
        AsOf::Ago(age) => PastMoment::Ago(age.unsigned_abs()),
        AsOf::Time(time) => PastMoment::At(past_wall_time(client, time)?),
    };
    Ok(state_at(client, moment, "Read a newer state, or raise the cluster setting retention.").await?.id)
}

/// The microseconds since 1970 of a timestamp, which must not lie in the future.
pub(crate) fn past_wall_time(client: &Client, timestamp: i64) -> Result<u64> {
    let time = pg_to_wall(timestamp);
    if time > client.oracle().agreed_time_micros() { Err(future_time_error()) } else { Ok(time) }
}

/// The state of this cluster at a moment. `too_old_hint` is the hint of the error for one that is no longer kept.
pub(crate) async fn state_at(client: &Client, moment: PastMoment, too_old_hint: &'static str) -> Result<PastState> {
    client.oracle().state_at(moment).await?.map_err(|unknown| match unknown {
        UnknownTime::Forgotten => {
            Error::new(SqlState::SNAPSHOT_TOO_OLD, "no state of that time is kept").with_hint(too_old_hint)
        }
        UnknownTime::Ambiguous => ambiguous_time_error()
            .with_hint("Name the state by its ID, which quorate.changes() shows, or by its age, such as '-10min'."),
        UnknownTime::Future => future_time_error(),
    })
}

pub(crate) fn ambiguous_time_error() -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, "AS OF SYSTEM TIME is ambiguous, because a clock was set back")
}

fn future_time_error() -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, "AS OF SYSTEM TIME lies in the future")
}
