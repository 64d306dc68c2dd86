//! A cluster from one configuration: a list of names, and a secret ([`quorate_net::secret`]).
//!
//! An empty node is a *candidate*. It asks the listed nodes again and again, and joins as soon as one is a member. Only an
//! `init` creates a cluster:
//!
//! ```text
//!   1 survey    every listed node is a candidate with this list, and tells its ticket
//!   2 consent   every listed node notes durably that the first one's ticket may found a cluster, and no other
//!   3 found     the node with that ticket notes that it founds the cluster, and starts as node 1
//! ```
//! A ticket is a random number that names an empty directory, so an emptied node has another. Steps 2 and 3 name the ticket
//! that the survey saw, and a late message does nothing to a later directory. All inits of one list choose the same founder,
//! so they do not compete, and an interrupted one is simply run again.
//!
//! A majority's consent would not do: A and B found a cluster, A loses its disk, A and C found another. Nor is a consent
//! ever taken back: a founder that is silent, or has lost its disk, may have admitted nodes that are not listed.
//!
//! | file | job |
//! |---|---|
//! | `messages.rs` | requests and answers |
//! | `candidate.rs` | an empty node: its consent, and its search for a member |
//! | `init.rs` | the three steps |
//! | `member.rs` | a member: its answers, and the admission of candidates |
//!
//! Invariant: a second cluster needs a moment at which every listed node has lost all that it knew of the first.
//! Invariant: the founder admits no node and serves no client before `root` has the password of the `init`.

mod candidate;
mod init;
mod member;
mod messages;

pub(in crate::node) use candidate::CandidacyRecord;
pub use init::Formed;

use crate::error::{Error, Result, SqlState};
use crate::node::start::storage::NodeMetadataStore;
use crate::node::start::{FIRST_NODE, identity, network_error, no_network_error};
use crate::node::{Network, Node};
use candidate::{CandidateInbox, CandidateProfile};
use futures::future::join_all;
use messages::{FormingReply, FormingRequest};
use quorate_net::Runtime;
use quorate_net::secret::{
    SecretFile, SharedSecretAcceptor, SharedSecretCaller, SharedSecretClient, SharedSecretListener,
};
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The port of a listed node that names none.
const DEFAULT_PEER_PORT: u16 = 7433;
/// Maximum nodes in a list.
const MAX_LISTED_NODES: usize = 100;
/// The pause between two surveys.
const SURVEY_INTERVAL: Duration = Duration::from_millis(500);
/// The time limit of a request that needs no transaction.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The configuration that all nodes of a cluster share: the names of some of them, and a file of secrets.
///
/// ```no_run
/// # async fn example() -> quorate::Result<()> {
/// use quorate::node::MemberList;
/// let list = MemberList::new(["db1", "db2", "db3"], "/etc/quorate/secret")?;
/// list.init(Some("password of root"), std::time::Duration::from_secs(300), &|obstacles| println!("{obstacles}")).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct MemberList {
    /// Sorted, and each as `HOST:PORT`.
    names: Vec<String>,
    secrets: SecretFile,
    own_name: Option<String>,
}

impl MemberList {
    /// The list of these nodes, each `HOST` or `HOST:PORT`. Their order does not matter.
    ///
    /// # Errors
    /// A name is malformed, or the file cannot be used.
    pub fn new(names: impl IntoIterator<Item: AsRef<str>>, secret_file: impl Into<PathBuf>) -> Result<MemberList> {
        let names = canonical_names(names)?;
        let secrets = SecretFile::open(secret_file).map_err(|error| {
            configuration_error(error.to_string())
                .with_hint("It holds one secret a line; `quorate cluster secret` prints one.")
        })?;
        Ok(MemberList { names, secrets, own_name: None })
    }

    /// Like [`MemberList::new`], for a node that has joined already. It needs the secret only to admit others,
    /// so a file that cannot be used causes a warning. The node admits others as soon as the file is back.
    ///
    /// # Errors
    /// A name is malformed.
    pub fn for_member(
        names: impl IntoIterator<Item: AsRef<str>>,
        secret_file: impl Into<PathBuf>,
    ) -> Result<MemberList> {
        let names = canonical_names(names)?;
        let path = secret_file.into();
        if let Err(error) = SecretFile::open(&path) {
            tracing::warn!("{error}; until that is mended, no new node can join through this one without a token");
        }
        Ok(MemberList { names, secrets: SecretFile::unchecked(path), own_name: None })
    }

    /// A new random secret, as a line for the file.
    #[must_use]
    pub fn new_secret() -> String {
        SecretFile::generate_secret(&Runtime::real())
    }

    /// Sets the name of [`Node::known_as`] before the node joins. It takes the place of an earlier member with that name.
    #[must_use]
    pub fn known_as(self, own_name: Option<String>) -> MemberList {
        MemberList { own_name, ..self }
    }

    /// Creates the cluster unless it exists, and waits until all listed nodes have joined it and hold its replicas. `report`
    /// is told what it waits for, whenever that changes.
    ///
    /// # Errors
    /// 57014 if something is still in the way after `wait`; 55000 if the listed nodes are in different clusters.
    #[crate::boxed]
    pub async fn init(
        &self,
        root_password: Option<&str>,
        wait: Duration,
        report: &(dyn Fn(&str) + Sync),
    ) -> Result<Formed> {
        self.to_forming(&Runtime::real()).init(root_password, wait, report).await
    }

    fn to_forming(&self, runtime: &Runtime) -> Forming {
        let caller = Arc::new(SharedSecretCaller::new(self.secrets.clone(), runtime.clone()));
        Forming::new(self.names.clone(), caller, runtime.clone())
    }
}

/// The names of a list, sorted and without repetitions.
fn canonical_names(names: impl IntoIterator<Item: AsRef<str>>) -> Result<Vec<String>> {
    let names = names.into_iter().map(|name| canonical_host_port(name.as_ref())).collect::<Result<BTreeSet<_>>>()?;
    if !(1..=MAX_LISTED_NODES).contains(&names.len()) {
        return Err(configuration_error(format!("a list of members has 1 to {MAX_LISTED_NODES} names")));
    }
    Ok(names.into_iter().collect())
}

/// `HOST:PORT` in one spelling, so that lists can be compared.
fn canonical_host_port(text: &str) -> Result<String> {
    let text = text.trim();
    let address = text.trim_matches(['[', ']']).parse().map(|ip: IpAddr| SocketAddr::new(ip, DEFAULT_PEER_PORT));
    let (host, port) =
        text.split_once(':').map_or((text, Some(DEFAULT_PEER_PORT)), |(host, port)| (host, port.parse().ok()));
    let is_host = (1..=253).contains(&host.len())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
    match (address.or_else(|_| text.parse()), port) {
        (Ok(address), _) if address.port() != 0 => Ok(address.to_string()),
        (Err(_), Some(port @ 1..)) if is_host => Ok(format!("{}:{port}", host.to_ascii_lowercase())),
        _ => Err(configuration_error(format!("the member \"{text}\" is not of the form HOST or HOST:PORT"))),
    }
}

fn configuration_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::CONFIG_FILE_ERROR, message.into())
}

/// The protocol for one list, over a real or a simulated network.
#[doc(hidden)]
#[derive(Clone)]
pub struct Forming {
    names: Vec<String>,
    caller: Arc<dyn SharedSecretClient>,
    runtime: Runtime,
}

/// The answer of a listed node, or the reason why there is none, as words that follow its name.
type ListedNodeReply = std::result::Result<FormingReply, String>;

impl Forming {
    /// `names` are sorted.
    #[must_use]
    pub fn new(names: Vec<String>, caller: Arc<dyn SharedSecretClient>, runtime: Runtime) -> Forming {
        Forming { names, caller, runtime }
    }

    async fn call_listed_node(&self, name: &str, request: &FormingRequest, deadline: Duration) -> ListedNodeReply {
        let answer = self.caller.call(name, messages::encode(request), deadline).await;
        match messages::decode(&answer.map_err(|error| error.to_string())?) {
            Some(FormingReply::Refused(reason)) => Err(format!("refuses: {reason}")),
            answer => answer.ok_or_else(|| "gives an answer that cannot be read".to_owned()),
        }
    }

    /// The status of each listed node.
    async fn poll_listed_nodes(&self) -> Vec<(&str, ListedNodeReply)> {
        let answers = join_all(
            self.names.iter().map(|name| self.call_listed_node(name, &FormingRequest::Status, REQUEST_TIMEOUT)),
        )
        .await;
        self.names.iter().map(String::as_str).zip(answers).collect()
    }
}

/// The first step of a start without a token. With a list, an empty node waits here until it has joined a cluster or is to found one.
#[crate::boxed]
pub(in crate::node) async fn prepare_formation(
    list: Option<&MemberList>,
    network: Option<&Network>,
    place: &NodeMetadataStore,
    release: u16,
    runtime: &Runtime,
) -> Result<()> {
    if list.is_none() && network.is_none() {
        return Ok(());
    }
    let (candidacy, node, identity) = (place.candidacy()?, place.node()?, place.identity()?);
    let is_member = identity.as_ref().is_some_and(|identity| node.is_some() || identity.node() != FIRST_NODE.0);
    if is_member || candidacy.as_ref().is_some_and(CandidacyRecord::is_founder) {
        return Ok(());
    }
    let Some(list) = list else {
        if candidacy.as_ref().is_some_and(CandidacyRecord::has_consented) {
            let hint = "Start it with --members and --cluster-secret, or empty it.";
            return Err(configuration_error("the data directory waits for the cluster of an init").with_hint(hint));
        }
        return Ok(());
    };
    if node.is_some() || identity.is_some() {
        let hint = "Use an empty directory, or start this one once without --members to make it a cluster.";
        return Err(configuration_error("the data directory holds a database that is in no cluster").with_hint(hint));
    }
    let network = network.ok_or_else(no_network_error)?;
    check_advertised_address(network, &list.names)?;
    let addresses = identity::addresses_to_join(network, &list.names)?;
    let applicant = CandidateProfile { addresses, name: list.own_name.clone(), known: release };
    let (inbox, responder) = CandidateInbox::new();
    let lobby = SharedSecretListener::bind(
        network.listen,
        SharedSecretAcceptor::new(list.secrets.clone(), responder),
        runtime.clone(),
    );
    let lobby = lobby.map_err(|error| network_error(network.listen, &error))?;
    let outcome = list.to_forming(runtime).wait_to_join_or_found(place, inbox, &applicant).await;
    lobby.close().await;
    outcome
}

/// Fails if the list has names of machines, and the node would announce an address that means another node on each of them.
fn check_advertised_address(network: &Network, names: &[String]) -> Result<()> {
    let own = network.listen;
    let is_unreachable = network.advertise.is_empty() && (own.ip().is_loopback() || own.ip().is_unspecified());
    let is_machine = |name: &String| name.parse::<SocketAddr>().is_err() && !name.starts_with("localhost:");
    if is_unreachable && names.iter().any(is_machine) {
        let hint = "Say where they can: start it with --advertise HOST.";
        return Err(configuration_error(format!("the other nodes cannot reach this one at {own}")).with_hint(hint));
    }
    Ok(())
}

/// The last step of a start: the founder gives `root` its password, and a node with a list begins to admit candidates.
#[crate::boxed]
pub(in crate::node) async fn complete_formation(list: Option<&MemberList>, node: &Node) -> Result<()> {
    if node.inner.running.transport.is_none() {
        return Ok(());
    }
    let responder = member::responder(node, list.map_or(0, |list| list.names.len())).await?;
    if let Some(list) = list {
        node.inner.membership.reception.get_or_init(|| SharedSecretAcceptor::new(list.secrets.clone(), responder));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_among_named_machines_must_say_where_it_is() {
        for (listen, advertise, name, is_allowed) in [
            ("0.0.0.0:7433", None, "db1:7433", false),
            ("127.0.0.1:7433", None, "db1:7433", false),
            ("0.0.0.0:7433", Some("127.0.1.1:7433"), "db1:7433", true),
            ("10.0.0.1:7433", None, "db1:7433", true),
            ("127.0.0.1:7433", None, "localhost:7443", true),
            ("127.0.0.1:7433", None, "127.0.0.1:7443", true),
        ] {
            let advertise = advertise.into_iter().map(|text: &str| text.parse::<SocketAddr>().unwrap()).collect();
            let network = Network { listen: listen.parse().unwrap(), advertise };
            assert_eq!(check_advertised_address(&network, &[name.to_owned()]).is_ok(), is_allowed, "{listen} {name}");
        }
    }
}
