//! Faults in the middle of a run: `--kill` and `--cut`, and their schedule.
//!
//! A node inside this process cannot really crash: to free its directory it closes its connections and flushes its memtable. So for a
//! run with faults each node is a child process (`node.rs`), which `cluster.rs` starts, kills with SIGKILL, and tells which links are cut.
//!
//! Invariant: a fault reaches only processes that this command has started.

mod cluster;
pub(super) mod node;
mod resumption;

pub(super) use cluster::ProcessCluster;
pub(super) use resumption::judge_resumption;

use super::super::units;
use serde::Serialize;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// A fault as the user has asked for it. Times count from the start of the measurement.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    kind: FaultKind,
    from: Duration,
    until: Option<Duration>,
}

/// Nodes count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub(super) enum FaultKind {
    Kill {
        node: usize,
    },
    /// The lower number comes first.
    Cut {
        nodes: [usize; 2],
    },
}

/// A fault as it has happened, in seconds since the start of the measurement.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct InjectedFault {
    #[serde(flatten)]
    pub kind: FaultKind,
    pub from: f64,
    /// `None` if the fault has lasted to the end.
    pub until: Option<f64>,
}

impl Fault {
    /// Reads `2@10s` or `2@10s..15s`.
    pub fn parse_kill(text: &str) -> Result<Fault, String> {
        let form = "a node and a time, such as 2@10s or 2@10s..15s";
        let (node, times) = text.split_once('@').ok_or(form)?;
        Fault::with_times(FaultKind::Kill { node: node.parse().map_err(|_| form)? }, times)
    }

    /// Reads `1-2@10s` or `1-2@10s..15s`.
    pub fn parse_cut(text: &str) -> Result<Fault, String> {
        let form = "two different nodes and a time, such as 1-2@10s or 1-2@10s..15s";
        let (link, times) = text.split_once('@').ok_or(form)?;
        match link.split_once('-').map(|(one, other)| (one.parse::<usize>(), other.parse::<usize>())) {
            Some((Ok(one), Ok(other))) if one != other => {
                Fault::with_times(FaultKind::Cut { nodes: [one.min(other), one.max(other)] }, times)
            }
            _ => Err(form.to_owned()),
        }
    }

    fn with_times(kind: FaultKind, times: &str) -> Result<Fault, String> {
        let (from, until) = times.split_once("..").map_or((times, None), |(from, until)| (from, Some(until)));
        let (from, until) = (units::parse_duration(from)?, until.map(units::parse_duration).transpose()?);
        if until.is_some_and(|until| until <= from) {
            return Err("the second time must be later than the first".to_owned());
        }
        Ok(Fault { kind, from, until })
    }

    fn overlaps(&self, other: &Fault) -> bool {
        let begins_in = |one: &Fault, other: &Fault| other.until.is_none_or(|until| one.from <= until);
        self.kind == other.kind && begins_in(self, other) && begins_in(other, self)
    }
}

impl FaultKind {
    fn nodes(&self) -> &[usize] {
        match self {
            FaultKind::Kill { node } => std::slice::from_ref(node),
            FaultKind::Cut { nodes } => nodes,
        }
    }

    /// The thing that fails, and the words for the begin and the end of its fault.
    fn words(self) -> (String, &'static str, &'static str) {
        match self {
            FaultKind::Kill { node } => (format!("node {node}"), "killed", "restarted"),
            FaultKind::Cut { nodes: [one, other] } => (format!("link {one}-{other}"), "cut", "healed"),
        }
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, begun, _) = self.words();
        write!(f, "{subject} {begun}")
    }
}

impl fmt::Display for InjectedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {:.1} s", self.kind, self.from)?;
        self.until.map_or(Ok(()), |until| write!(f, ", {} at {until:.1} s", self.kind.words().2))
    }
}

/// Checks that each fault can happen in a measurement of this `duration`, on so many `nodes`.
pub(super) fn check_schedule(faults: &[Fault], nodes: usize, duration: Duration) -> Result<(), String> {
    for (at, fault) in faults.iter().enumerate() {
        let (subject, ..) = fault.kind.words();
        if let Some(node) = fault.kind.nodes().iter().find(|node| !(1..=nodes).contains(*node)) {
            return Err(format!("there is no node {node}: the nodes have the numbers 1 to {nodes}"));
        }
        if fault.until.unwrap_or(fault.from) >= duration {
            return Err(format!("the times of {subject} must be before the end of --duration, {duration:?}"));
        }
        if faults[..at].iter().any(|earlier| earlier.overlaps(fault)) {
            return Err(format!("two faults of {subject} overlap"));
        }
    }
    Ok(())
}

/// Begins and ends each fault at its time after `start`, and notes in `injected` what has happened.
pub(super) async fn inject(
    cluster: &ProcessCluster,
    faults: &[Fault],
    start: Instant,
    injected: &mut Vec<InjectedFault>,
    announce: impl Fn(&str),
) {
    // Each event is a time, the index of its fault, and whether it begins the fault.
    let begins = faults.iter().enumerate().map(|(at, fault)| (fault.from, at, true));
    let ends = faults.iter().enumerate().filter_map(|(at, fault)| Some((fault.until?, at, false)));
    for (time, at, is_begin) in std::collections::BTreeSet::from_iter(begins.chain(ends)) {
        sleep_until(start + time).await;
        let (kind, now) = (faults[at].kind, start.elapsed().as_secs_f64());
        match kind {
            FaultKind::Kill { node } if is_begin => cluster.kill(node),
            FaultKind::Kill { node } => cluster.restart(node),
            FaultKind::Cut { nodes } => cluster.set_cut(nodes, is_begin),
        }

        let (subject, begun, ended) = kind.words();
        announce(&format!("{subject} {} at {now:.1} s", if is_begin { begun } else { ended }));
        if is_begin {
            injected.push(InjectedFault { kind, from: now, until: None });
        } else if let Some(fault) = injected.iter_mut().rfind(|fault| fault.kind == kind) {
            fault.until = Some(now);
        }
    }
}
