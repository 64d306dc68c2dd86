//! Calls by secret between simulated machines. A request may be lost, outlive its caller, or arrive again seconds later.

use super::site::FormingSite;
use async_trait::async_trait;
use bytes::Bytes;
use quorate_net::secret::{CallError, SharedSecretClient};
use rand::RngExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The time after which a caller gives up on a machine that is down or cut off.
const GIVEN_UP: Duration = Duration::from_millis(500);

/// The name of a machine. Names sort as numbers do, up to 9.
pub(super) fn name(machine: usize) -> String {
    format!("m{machine}:7433")
}

/// The calls of one machine.
pub(super) struct MachineCalls {
    pub(super) site: Arc<FormingSite>,
    pub(super) from: usize,
}

/// The fate of one call.
struct Fate {
    there: Duration,
    back: Duration,
    is_request_lost: bool,
    is_answer_lost: bool,
    again: Option<Duration>,
}

#[async_trait]
impl SharedSecretClient for MachineCalls {
    async fn call(&self, callee: &str, request: Bytes, deadline: Duration) -> Result<Bytes, CallError> {
        let (site, from) = (&self.site, self.from);
        let to = (0..site.machines()).find(|machine| name(*machine) == callee).ok_or(CallError::Unresolved)?;
        let fate = site.draw(|rng, unreliability| Fate {
            there: Duration::from_millis(rng.random_range(1..30)),
            back: Duration::from_millis(rng.random_range(1..30)),
            is_request_lost: rng.random_bool(unreliability / 2.0),
            is_answer_lost: rng.random_bool(unreliability / 2.0),
            again: rng.random_bool(unreliability).then(|| Duration::from_millis(rng.random_range(0..8_000))),
        });
        let send = |delay| tokio::spawn(deliver(site.clone(), (from, to), request.clone(), delay));
        drop(fate.again.map(send));
        if !fate.is_request_lost
            && let Ok(Ok(Some(answer))) = timeout(deadline, send(fate.there)).await
        {
            sleep(fate.back).await;
            if !fate.is_answer_lost && !site.is_cut(from, to) {
                return Ok(answer);
            }
        }
        sleep(GIVEN_UP).await;
        Err(CallError::Silent)
    }
}

async fn deliver(site: Arc<FormingSite>, (from, to): (usize, usize), request: Bytes, delay: Duration) -> Option<Bytes> {
    sleep(delay).await;
    let (responder, runtime) = site.listener(to).filter(|_| !site.is_cut(from, to))?;
    // Only the kind is hashed, since keys are not drawn from the seed.
    let kind = *request.first()?;
    let ends = [from as u64, to as u64];
    site.world.trace().event("secret", ends, &[kind], || format!("m{from} ─► m{to}  request of kind {kind}"));
    runtime.spawn(async move { responder.respond(request).await }).await.ok()?
}
