//! The latest events, with those about single ranges summed up for a reader who does not know Raft.
//!
//! ```text
//!   2  leader  leads r8 in term 7  ┐
//!   2  leader  leads r5 in term 7  ┴─►  node 2 took over 2 ranges
//! ```

use super::parts::{badge, format_age};
use super::query::{ConsoleQuery, NamedRow, PageBuilder};
use maud::{Markup, html};
use std::collections::BTreeSet;

pub(super) const EVENTS_SQL: &str =
    "SELECT time, node_id, kind, message\nFROM quorate.events\nORDER BY time DESC LIMIT 1000";
const MAX_EVENT_LINES: usize = 8;
/// Seconds within which a node's events of one kind make one line.
const BURST_SECONDS: f64 = 10.0;
/// The kinds of events whose message names a range as its second word, with the text before and after the number of
/// ranges.
const SUMMARIZED_EVENT_KINDS: [(&str, &str, &str); 4] = [
    ("leader", "took over", ""),
    ("split", "split off", ""),
    ("merge", "merged", " away"),
    ("replica", "gave up its copy of", ""),
];

pub(super) struct ConsoleEvent {
    /// Seconds since it happened.
    pub(super) age: f64,
    pub(super) node: i64,
    pub(super) kind: String,
    pub(super) message: String,
}

/// The newest event of a burst, and the ranges of all its events.
struct EventBurst {
    event: ConsoleEvent,
    ranges: BTreeSet<String>,
}

impl EventBurst {
    fn text(&self) -> String {
        let ConsoleEvent { node, kind, message, .. } = &self.event;
        let Some((_, verb, end)) = SUMMARIZED_EVENT_KINDS.iter().find(|(summed, ..)| summed == kind) else {
            return message.clone();
        };
        let noun = if self.ranges.len() == 1 { "range" } else { "ranges" };
        format!("node {node} {verb} {} {noun}{end}", self.ranges.len())
    }
}

/// The rows of [`EVENTS_SQL`].
pub(super) fn events_from_query(page: &PageBuilder<'_>, query: &ConsoleQuery) -> Vec<ConsoleEvent> {
    let event = |row: NamedRow<'_>| ConsoleEvent {
        age: page.age(row, "time").unwrap_or(0.0),
        node: row.int("node_id"),
        kind: row.text("kind"),
        message: row.text("message"),
    };
    query.rows().map(event).collect()
}

/// A table of events, which come newest first.
pub(super) fn table(events: Vec<ConsoleEvent>) -> Markup {
    html! {
        .scroll { table {
            thead { tr { th { "When" } th { "Node" } th { "Kind" } th { "Event" } } }
            tbody { @for line in group_into_bursts(events) {
                @let ranges = Vec::from_iter(line.ranges.iter().map(String::as_str)).join(", ");
                tr {
                    td.dim { (format_age(line.event.age)) " ago" }
                    td { (line.event.node) }
                    td { (badge("idle", &line.event.kind)) }
                    td.rest title=[(!ranges.is_empty()).then_some(&ranges)] { (line.text()) }
                }
            } }
        } }
    }
}

fn group_into_bursts(events: Vec<ConsoleEvent>) -> Vec<EventBurst> {
    let mut lines: Vec<EventBurst> = Vec::new();
    for event in events {
        let is_summed = SUMMARIZED_EVENT_KINDS.iter().any(|(kind, ..)| *kind == event.kind);
        let range = event.message.split(' ').nth(1).filter(|_| is_summed).map(str::to_owned);
        let burst = lines.iter().position(|EventBurst { event: newest, .. }| {
            is_summed
                && newest.node == event.node
                && newest.kind == event.kind
                && event.age - newest.age <= BURST_SECONDS
        });
        match burst {
            Some(at) => lines[at].ranges.extend(range),
            None if lines.len() < MAX_EVENT_LINES => {
                lines.push(EventBurst { event, ranges: range.into_iter().collect() })
            }
            None => {}
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_one_node_and_kind_is_one_line() {
        let events = [
            (1.0, 2, "leader", "leads r8 in term 8"),
            (1.0, 3, "leader", "leads r4 in term 7"),
            (2.0, 2, "node", "node 1 does not answer"),
            (2.0, 2, "leader", "leads r8 in term 7"),
            (3.0, 2, "leader", "leads r5 in term 7"),
            (60.0, 2, "leader", "leads r2 in term 6"),
            (61.0, 2, "split", "split r8 off r5"),
        ];
        let events = events.map(|(age, node, kind, message)| ConsoleEvent {
            age,
            node,
            kind: kind.into(),
            message: message.into(),
        });
        let expected = [
            "node 2 took over 2 ranges",
            "node 3 took over 1 range",
            "node 1 does not answer",
            "node 2 took over 1 range",
            "node 2 split off 1 range",
        ];
        assert_eq!(Vec::from_iter(group_into_bursts(events.into()).iter().map(EventBurst::text)), expected);
    }
}
