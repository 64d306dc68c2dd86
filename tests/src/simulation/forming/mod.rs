//! Machines with a list of names and a shared secret form a cluster, while inits race and faults strike.
//!
//! ```text
//!   script    the machines, their lists, and what happens when; drawn from a seed, or written by a test
//!   site      the machines: each waits as a candidate, and then runs a complete node of the `World`
//!   calls     the network between candidates, inits and members          behind net::secret::Caller
//! ```
//! At no time may a second directory found a cluster. After the script all faults end, and one more init runs. Then all
//! machines must be members, `root` must have the password of the init that won, and the ids of lost disks must be removed.
//! That is not owed if the script has lost two disks, or the founder's before its cluster was replicated.

mod calls;
mod script;
mod site;

pub use script::{Event, Script};

use super::{RunPlan, RunReport, World};
use site::{FormingSite, MachineCrash};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Virtual time that the healed machines may take to become one cluster.
const FORM_TIMEOUT: Duration = Duration::from_secs(120);
/// Virtual time of the last init if a cluster is not owed.
const LAST_CHANCE: Duration = Duration::from_secs(5);

/// Plays a script on its own thread and runtime, with the seed, the bug and the story of `plan`.
///
/// # Errors
/// The runtime cannot be made.
pub fn play(script: &Script, plan: &RunPlan) -> std::io::Result<RunReport> {
    let play_here = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build()?;
        quorate_storage::mutation::plant(plan.mutation);
        Ok(runtime.block_on(drive(script, plan)))
    };
    std::thread::scope(|scope| scope.spawn(play_here).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

async fn drive(script: &Script, plan: &RunPlan) -> RunReport {
    // The faults and the workload of a plan would change the settings of the nodes.
    let plain = RunPlan { tells: plan.tells, ..RunPlan::of(plan.seed, "counter", 0, 0, &[]) };
    let (world, began, mut report) = (World::unformed(&plain), Instant::now(), RunReport::default());
    let (site, mut machines) = FormingSite::open(world.clone(), script, plan.seed);
    let mut passing = JoinSet::new();
    for (at, event) in &script.events {
        sleep_until(began + *at).await;
        world.trace().note(|| format!("{event:?}"));
        *report.faults.entry(event.name()).or_default() += 1;
        passing.spawn(happen(site.clone(), event.clone()));
    }
    passing.join_all().await;
    site.calm();
    let verdict = judge(&site).await;
    machines.shutdown().await;
    report.violations = world.observed();
    if report.violations.is_empty() {
        report.violations.extend(verdict.err());
    }
    world.end().await;
    let trace = world.trace();
    RunReport {
        virtual_time: began.elapsed(),
        messages: world.network().sent(),
        hash: trace.hash(),
        story: trace.story(),
        ..report
    }
}

async fn happen(site: Arc<FormingSite>, event: Event) {
    match event {
        Event::Init { list_of, lasts } => drop(timeout(lasts, site.init(list_of, lasts)).await),
        Event::Crash { machine, down } => site.strike(machine, MachineCrash { down, loses_disk: false }).await,
        Event::LoseDisk { machine, down } => site.strike(machine, MachineCrash { down, loses_disk: true }).await,
        Event::Cut { links, lasts } => {
            site.cut(&links, true);
            sleep(lasts).await;
            site.cut(&links, false);
        }
    }
}

async fn judge(site: &Arc<FormingSite>) -> Result<(), String> {
    if !site.owes_a_cluster() {
        // This init may fail, but must not found a second cluster.
        drop(timeout(LAST_CHANCE * 2, site.init(0, LAST_CHANCE)).await);
        return Ok(());
    }
    site.init(0, FORM_TIMEOUT).await.map_err(|error| format!("the last init fails: {error}"))?;
    let deadline = Instant::now() + FORM_TIMEOUT;
    loop {
        let Err(why) = timeout(FORM_TIMEOUT, check_cluster(site)).await.map_err(|_| "the cluster does not answer")?
        else {
            return Ok(());
        };
        if Instant::now() > deadline {
            return Err(why);
        }
        sleep(Duration::from_millis(500)).await;
    }
}

async fn check_cluster(site: &FormingSite) -> Result<(), String> {
    let ids = site.running_ids().ok_or("a machine has not joined")?;
    let (node, runtime) = site.world.running(ids[0] as usize - 1).ok_or("a node is down")?;
    let read = runtime.spawn(async move {
        let members = node.db().query_one::<Vec<i64>>("SELECT array_agg(node_id) FROM quorate.nodes", ()).await?;
        let password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'root'";
        Ok::<_, quorate::Error>((members, node.db().query_one::<Option<String>>(password, ()).await?))
    });
    let (members, verifier) = read.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
    let members: BTreeSet<u64> = members.into_iter().map(i64::unsigned_abs).collect();
    if let Some(missing) = ids.iter().find(|id| !members.contains(id)) {
        return Err(format!("n{missing} runs, and is no member"));
    }
    if let Some(lost) = site.lost_ids().into_iter().find(|id| members.contains(id)) {
        return Err(format!("n{lost} has lost its disk, and is still a member"));
    }
    match (verifier, site.winner()) {
        (None, _) => Err("root has no password".to_owned()),
        (Some(own), Some(winner)) if own != winner => Err("root lacks the password of the init that won".to_owned()),
        _ => Ok(()),
    }
}
