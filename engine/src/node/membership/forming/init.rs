//! Creates a cluster by the three steps in [`super`]. An init keeps nothing: each round begins with a new survey.

use super::messages::{CandidateId, CandidateStatus, FormingReply, FormingRequest, MemberStatus};
use super::{Forming, ListedNodeReply, REQUEST_TIMEOUT, SURVEY_INTERVAL};
use crate::error::{Error, Result, SqlState};
use quorate_exec::password;
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;
use std::time::Duration;

/// The least time that the listed nodes get to join a cluster which this init has created.
const MIN_JOIN_WAIT: Duration = Duration::from_secs(60);

/// The result of [`MemberList::init`](super::MemberList::init).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Formed {
    /// The cluster's display name.
    pub cluster_name: String,
    /// Whether this init has created the cluster. Otherwise it has changed nothing, not even the password.
    pub is_new: bool,
}

/// The things that an init waits for, each a sentence about one node.
type InitBlockers = Vec<String>;

/// One run of `init`.
struct ClusterInitRun<'a> {
    forming: &'a Forming,
    id: u64,
    verifier: Option<String>,
    /// Whether it has told a node to found the cluster.
    has_asked: bool,
    /// The init that has created the cluster, once the founder has named it.
    creator: Option<u64>,
}

impl Forming {
    /// See [`MemberList::init`](super::MemberList::init).
    ///
    /// # Errors
    /// Likewise.
    #[crate::boxed]
    pub async fn init(
        &self,
        root_password: Option<&str>,
        wait: Duration,
        report: &(dyn Fn(&str) + Sync),
    ) -> Result<Formed> {
        let runtime = &self.runtime;
        let verifier = root_password.map(|given| password::verifier_of(given, runtime.random_bytes())).transpose()?;
        let mut init =
            ClusterInitRun { forming: self, id: runtime.random_u64(), verifier, has_asked: false, creator: None };
        let (began, mut limit, mut told) = (runtime.now(), wait, String::new());
        loop {
            let (survey, had_asked) = (self.poll_listed_nodes().await, init.has_asked);
            check_single_cluster(&survey)?;
            let obstacles = match init.run_init_round(&survey).await {
                Ok(formed) => return Ok(formed),
                Err(obstacles) => obstacles.join("; "),
            };
            let waited = runtime.now() - began;
            if init.has_asked && !had_asked {
                limit = limit.max(waited + MIN_JOIN_WAIT);
            }
            if waited >= limit {
                return Err(Error::new(SqlState::QUERY_CANCELED, format!("the cluster is not complete: {obstacles}"))
                    .with_hint("Each listed node must run with this list and this secret. Then run the init again."));
            }
            if obstacles != told {
                report(&obstacles);
                told = obstacles;
            }
            runtime.sleep(SURVEY_INTERVAL).await;
        }
    }
}

fn members<'a>(survey: &'a [(&'a str, ListedNodeReply)]) -> impl Iterator<Item = (&'a str, &'a MemberStatus)> {
    survey.iter().filter_map(|(name, heard)| match heard {
        Ok(FormingReply::Member(status)) => Some((*name, status)),
        _ => None,
    })
}

/// Fails if the list names members of two clusters, as it can after plain starts.
pub(super) fn check_single_cluster(survey: &[(&str, ListedNodeReply)]) -> Result<()> {
    let Some((first, own)) = members(survey).next() else { return Ok(()) };
    let Some((other, _)) = members(survey).find(|(_, status)| status.cluster != own.cluster) else { return Ok(()) };
    let message = format!("{first} and {other} are in different clusters");
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Correct the list, or empty the directories of the cluster that is not meant."))
}

impl ClusterInitRun<'_> {
    async fn run_init_round(
        &mut self,
        survey: &[(&str, ListedNodeReply)],
    ) -> std::result::Result<Formed, InitBlockers> {
        if let Some((_, member)) = members(survey).next() {
            return self.result_for_existing_cluster(survey, member);
        }
        let candidates = self.candidates(survey)?;
        let (name, founder) = choose_founder(&candidates)?;
        for (name, candidate) in &candidates {
            self.get_consent(name, candidate.ticket, founder).await?;
        }
        self.has_asked = true;
        let found = FormingRequest::Found { ticket: founder, init: self.id, verifier: self.verifier.clone() };
        Err(vec![self.describe_node_state(name, &self.forming.call_listed_node(name, &found, REQUEST_TIMEOUT).await)])
    }

    fn describe_node_state(&self, name: &str, heard: &ListedNodeReply) -> String {
        format!("{name} {}", self.forming.describe(heard))
    }

    /// The result, given that a cluster exists. Its creator waits until it can lose a node.
    fn result_for_existing_cluster(
        &mut self,
        survey: &[(&str, ListedNodeReply)],
        member: &MemberStatus,
    ) -> std::result::Result<Formed, InitBlockers> {
        self.creator = self.creator.or_else(|| members(survey).find_map(|(_, status)| status.init));
        let obstacle = |(name, heard): &(&str, ListedNodeReply)| match heard {
            Ok(FormingReply::Member(status)) => (!status.is_replicated).then(|| format!("{name} copies its ranges")),
            Ok(FormingReply::Candidate(_)) => Some(format!("{name} has not joined yet")),
            _ => Some(self.describe_node_state(name, heard)),
        };
        let obstacles: InitBlockers = survey.iter().filter_map(obstacle).collect();
        if self.has_asked && self.creator.is_none_or(|creator| creator == self.id) && !obstacles.is_empty() {
            return Err(obstacles);
        }
        let cluster_name = member.cluster_name.clone().unwrap_or_default();
        Ok(Formed { cluster_name, is_new: self.creator == Some(self.id) })
    }

    /// All listed nodes, if they are different candidates with this list.
    fn candidates<'a>(
        &self,
        survey: &'a [(&'a str, ListedNodeReply)],
    ) -> std::result::Result<Vec<(&'a str, &'a CandidateStatus)>, InitBlockers> {
        let (mut candidates, mut obstacles, mut seen) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (name, heard) in survey {
            match heard {
                Ok(FormingReply::Candidate(status))
                    if status.names == self.forming.names || planted("lists-not-compared") =>
                {
                    match seen.insert(status.ticket, name) {
                        Some(other) => obstacles.push(format!("{name} is the same node as {other}, or a copy of it")),
                        None => candidates.push((*name, status)),
                    }
                }
                _ => obstacles.push(self.describe_node_state(name, heard)),
            }
        }
        let suffice = obstacles.is_empty() || planted("majority-consents") && candidates.len() > obstacles.len();
        if suffice { Ok(candidates) } else { Err(obstacles) }
    }

    async fn get_consent(
        &self,
        name: &str,
        ticket: CandidateId,
        founder: CandidateId,
    ) -> std::result::Result<(), InitBlockers> {
        match self.forming.call_listed_node(name, &FormingRequest::Consent { ticket, founder }, REQUEST_TIMEOUT).await {
            Ok(FormingReply::Candidate(status)) if status.ticket == ticket && status.founder == Some(founder) => Ok(()),
            Ok(FormingReply::Candidate(_)) => Err(vec![format!("{name} has changed since it was asked")]),
            heard => Err(vec![self.describe_node_state(name, &heard)]),
        }
    }
}

/// The founder that has consents already, and otherwise the first of the list.
fn choose_founder<'a>(
    candidates: &[(&'a str, &CandidateStatus)],
) -> std::result::Result<(&'a str, CandidateId), InitBlockers> {
    let chosen = candidates.iter().find_map(|(_, status)| status.founder);
    let founder = candidates.iter().find(|(_, status)| chosen.is_none_or(|chosen| status.ticket == chosen));
    let founder = founder.map(|(name, status)| (*name, status.ticket));
    let is_bound = |consent| founder.is_none_or(|(_, ticket)| consent != ticket);
    let bound = candidates.iter().filter(|(_, status)| status.founder.is_some_and(is_bound));
    let obstacle = |(name, _): &(&str, _)| {
        format!(
            "{name} has consented to a founder whose directory is missing (bring that back, or empty {name} if no \
             node of that cluster is left)"
        )
    };
    let obstacles: InitBlockers = bound.map(obstacle).collect();
    founder.filter(|_| obstacles.is_empty()).ok_or(obstacles)
}
