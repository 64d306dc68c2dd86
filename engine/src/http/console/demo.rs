//! The buttons that only `quorate demo` has: a workload, and nodes that come and go.

use super::PageKind;
use super::chart::grouped;
use super::parts::{badge, button};
use crate::http::logins::ConsoleLogin;
use crate::node::Node;
use async_trait::async_trait;
use maud::{Markup, html};

/// The role that gets the buttons.
pub(super) const DEMO_CONTROLS_ROLE: &str = "root";

/// A cluster in this process that the console may break.
#[async_trait]
pub trait Demo: Send + Sync {
    /// A node that runs, if there is one.
    fn node(&self) -> Option<Node>;
    /// Its nodes and its workload.
    fn state(&self) -> DemoState;
    /// Carries out an action, and returns a sentence on its outcome.
    async fn act(&self, action: DemoAction) -> Result<String, String>;
}

/// A button of the demo. Nodes are named by their ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DemoAction {
    /// Begin transfers between the accounts of a bank.
    StartWorkload,
    /// Stop the transfers.
    StopWorkload,
    /// Let one more node join.
    AddNode,
    /// End a node as a crash would.
    Kill(u64),
    /// Start a killed node again.
    Restart(u64),
}

/// The demo at one moment.
#[derive(Clone, Debug)]
pub struct DemoState {
    /// The nodes, ordered by id.
    pub nodes: Vec<DemoNode>,
    /// The bank, once it has been opened.
    pub workload: Option<Workload>,
}

/// A node of the demo.
#[derive(Clone, Copy, Debug)]
pub struct DemoNode {
    /// The node's id in the cluster.
    pub id: u64,
    /// Whether it runs.
    pub is_running: bool,
}

/// The progress of the bank.
#[derive(Clone, Copy, Debug, Default)]
pub struct Workload {
    /// Whether transfers are being made.
    pub is_running: bool,
    /// Transfers that have committed.
    pub transfers: u64,
    /// The sum of all accounts when the bank was opened.
    pub opening: i64,
    /// The sum that the last audit has read.
    pub total: i64,
    /// Audits so far.
    pub audits: u64,
    /// Audits whose sum differed from the opening one.
    pub wrong: u64,
}

impl DemoAction {
    pub(super) fn named(action: &str, target: i64) -> Option<DemoAction> {
        Some(match action {
            "start" => DemoAction::StartWorkload,
            "stop" => DemoAction::StopWorkload,
            "add" => DemoAction::AddNode,
            "kill" => DemoAction::Kill(target.unsigned_abs()),
            "restart" => DemoAction::Restart(target.unsigned_abs()),
            _ => return None,
        })
    }
}

pub(super) fn controls(state: &DemoState, login: &ConsoleLogin, back: PageKind) -> Markup {
    let offer =
        |label: &str, action: &str, target: u64| button(login, back, label, (action, target.cast_signed()), None);
    html! {
        section.card.demo {
            .bank {
                @match state.workload {
                    None => {
                        div { h2 { "Try to break it" } p.dim { "Start transfers between the accounts of a bank. Then kill a node, and watch the total." } }
                        (offer("Start the bank", "start", 0))
                    }
                    Some(bank) => {
                        div {
                            h2 { "The bank holds " span #total { (grouped(bank.total as f64)) } }
                            p.dim {
                                (grouped(bank.transfers as f64)) " transfers. "
                                @match bank.wrong {
                                    0 => { "All " (grouped(bank.audits as f64)) " audits found the " (grouped(bank.opening as f64)) " that it began with." }
                                    wrong => { (wrong) " audits found another total than " (grouped(bank.opening as f64)) "." }
                                }
                            }
                        }
                        @if bank.is_running { (offer("Stop transfers", "stop", 0)) } @else { (offer("Resume transfers", "start", 0)) }
                    }
                }
            }
            .machines {
                @for node in &state.nodes {
                    .machine {
                        (badge(if node.is_running { "ok" } else { "bad" }, &format!("node {}", node.id)))
                        @if node.is_running { (offer("Kill", "kill", node.id)) } @else { (offer("Restart", "restart", node.id)) }
                    }
                }
                (offer("Add a node", "add", 0))
            }
        }
    }
}
