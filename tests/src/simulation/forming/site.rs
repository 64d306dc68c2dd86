//! The machines of a script. Each has a supervisor, which starts it again after every blow.

use super::Script;
use super::calls::{MachineCalls, name};
use crate::simulation::{LinkFaults, World};
use parking_lot::Mutex;
use quorate::node::{Forming, MemoryStorage};
use quorate_net::secret::SharedSecretServer;
use quorate_net::{Runtime, SimulatedProcess};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// A crash of a machine.
#[derive(Clone, Copy)]
pub(super) struct MachineCrash {
    pub(super) down: Duration,
    pub(super) loses_disk: bool,
}

/// A blow, and the notice that it is over.
type Strike = (MachineCrash, oneshot::Sender<()>);

pub(super) struct FormingSite {
    pub(super) world: Arc<World>,
    lists: Vec<Vec<usize>>,
    supervisors: Vec<mpsc::UnboundedSender<Strike>>,
    state: Mutex<State>,
}

struct State {
    rng: StdRng,
    unreliability: f64,
    machines: Vec<Machine>,
    /// A link is here once for each cut.
    cuts: Vec<(usize, usize)>,
    inits: u32,
    /// The verifier of the init that was told that it has created the cluster.
    winner: Option<String>,
    /// The disk that has founded the cluster.
    founder: Option<Arc<MemoryStorage>>,
    lost_disks: usize,
    lost_ids: Vec<u64>,
    is_founder_lost_early: bool,
}

#[derive(Default)]
struct Machine {
    files: Arc<MemoryStorage>,
    /// The id of the node that has run from this disk, if one has.
    id: Option<u64>,
    listener: Option<(Arc<dyn SharedSecretServer>, Runtime)>,
}

impl FormingSite {
    /// Starts the machines. They run as long as the tasks.
    pub(super) fn open(world: Arc<World>, script: &Script, seed: u64) -> (Arc<FormingSite>, JoinSet<()>) {
        let (supervisors, inboxes): (Vec<_>, Vec<_>) = script.lists.iter().map(|_| mpsc::unbounded_channel()).unzip();
        let state = State {
            rng: StdRng::seed_from_u64(seed ^ 0x7369_7465),
            unreliability: script.unreliability,
            machines: script.lists.iter().map(|_| Machine::default()).collect(),
            cuts: Vec::new(),
            inits: 0,
            winner: None,
            founder: None,
            lost_disks: 0,
            lost_ids: Vec::new(),
            is_founder_lost_early: false,
        };
        let site = Arc::new(FormingSite { world, lists: script.lists.clone(), supervisors, state: Mutex::new(state) });
        let mut tasks = JoinSet::new();
        for (machine, strikes) in inboxes.into_iter().enumerate() {
            tasks.spawn(site.clone().supervise(machine, strikes));
        }
        (site, tasks)
    }

    pub(super) fn machines(&self) -> usize {
        self.lists.len()
    }

    /// Draws with the generator of the site, and the present unreliability of calls.
    pub(super) fn draw<T>(&self, draw: impl FnOnce(&mut StdRng, f64) -> T) -> T {
        let state = &mut *self.state.lock();
        draw(&mut state.rng, state.unreliability)
    }

    pub(super) fn listener(&self, machine: usize) -> Option<(Arc<dyn SharedSecretServer>, Runtime)> {
        self.state.lock().machines[machine].listener.clone()
    }

    pub(super) fn is_cut(&self, one: usize, other: usize) -> bool {
        self.state.lock().is_cut(one, other)
    }

    /// Begins or ends a cut of these links.
    pub(super) fn cut(&self, links: &[(usize, usize)], begins: bool) {
        let mut state = self.state.lock();
        for link in links {
            if begins {
                state.cuts.push(*link);
            } else if let Some(at) = state.cuts.iter().position(|cut| cut == link) {
                state.cuts.remove(at);
            }
        }
        self.set_weather(&state);
    }

    /// Makes calls and messages reliable.
    pub(super) fn calm(&self) {
        let mut state = self.state.lock();
        state.unreliability = 0.0;
        self.set_weather(&state);
    }

    /// Gives the links between nodes the faults of those between their machines.
    fn set_weather(&self, state: &State) {
        let nodes = || state.machines.iter().enumerate().filter_map(|(at, machine)| Some((at, machine.id?)));
        let share = state.unreliability / 2.0;
        for ((one, from), (other, to)) in nodes().flat_map(|from| nodes().map(move |to| (from, to))) {
            let weather =
                LinkFaults { cut: state.is_cut(one, other), loss: share, duplicates: share, ..LinkFaults::default() };
            self.world.network().set(from, to, |link| *link = weather);
        }
    }

    /// Returns when the machine starts again.
    pub(super) async fn strike(&self, machine: usize, blow: MachineCrash) {
        let (notice, over) = oneshot::channel();
        if self.supervisors[machine].send((blow, notice)).is_err() || over.await.is_err() {
            self.world.found(format!("the supervisor of m{machine} has ended"));
        }
    }

    /// The protocol in a new process on the machine `from`, with the list of the machine `list_of`.
    fn process(self: &Arc<FormingSite>, from: usize, list_of: usize) -> (Forming, SimulatedProcess, Runtime) {
        let process = SimulatedProcess::start();
        let runtime = Runtime::simulated(self.draw(|rng, _| rng.random()), process.clone());
        let names = self.lists[list_of].iter().copied().map(name).collect();
        (Forming::new(names, Arc::new(MachineCalls { site: self.clone(), from }), runtime.clone()), process, runtime)
    }

    /// Runs an init with a password of its own.
    pub(super) async fn init(self: &Arc<FormingSite>, list_of: usize, wait: Duration) -> quorate::Result<()> {
        let (forming, ..) = self.process(self.machines(), list_of);
        let number = {
            let mut state = self.state.lock();
            state.inits += 1;
            state.inits
        };
        // A ready verifier saves the hashing.
        let verifier = format!("SCRAM-SHA-256${number}:c2FsdA==${key}:{key}", key = "A".repeat(43) + "=");
        let report = |obstacles: &str| self.world.trace().note(|| format!("init {number} waits: {obstacles}"));
        let formed = forming.init(Some(&verifier), wait, &report).await?;
        self.world.trace().note(|| format!("init {number} ends: {formed:?}"));
        if formed.is_new && self.state.lock().winner.replace(verifier).is_some() {
            self.world.found("two inits have created a cluster".to_owned());
        }
        Ok(())
    }

    async fn supervise(self: Arc<FormingSite>, machine: usize, mut strikes: mpsc::UnboundedReceiver<Strike>) {
        loop {
            let (forming, process, runtime) = self.process(machine, machine);
            let Some((blow, notice)) = self.live(machine, forming, &runtime, &mut strikes).await else { return };
            process.kill();
            let id = {
                let own = &mut self.state.lock().machines[machine];
                own.listener = None;
                own.id
            };
            if let Some(id) = id {
                self.world.crash(id as usize - 1).await;
            }
            if blow.loses_disk {
                self.state.lock().lose_disk(machine, self.lists[0].len());
            }
            sleep(blow.down).await;
            notice.send(()).unwrap_or_default();
        }
    }

    /// Takes the steps of a start, and returns the blow that ends this life.
    async fn live(
        self: &Arc<FormingSite>,
        machine: usize,
        forming: Forming,
        runtime: &Runtime,
        strikes: &mut mpsc::UnboundedReceiver<Strike>,
    ) -> Option<Strike> {
        let id = tokio::select! {
            biased;
            strike = strikes.recv() => return strike,
            id = runtime.spawn(self.clone().wait(machine, forming.clone(), runtime.clone())) => id.ok().flatten(),
        };
        if let Some(id) = id
            && let Err(why) = self.start_node(machine, id, forming).await
        {
            self.world.found(format!("m{machine} does not start: {why}"));
        }
        strikes.recv().await
    }

    /// Waits until the machine has an id. A second founder gets none, since the world has room for one cluster.
    async fn wait(self: Arc<FormingSite>, machine: usize, forming: Forming, runtime: Runtime) -> Option<u64> {
        let files = self.state.lock().machines[machine].files.clone();
        let listen = |responder| self.state.lock().machines[machine].listener = Some((responder, runtime.clone()));
        let waited = forming.wait_simulated(files.clone(), name(machine), &listen).await;
        let id = waited.inspect_err(|error| self.world.found(format!("m{machine} fails: {error}"))).ok()?;
        if id == 1 && !Arc::ptr_eq(self.state.lock().founder.get_or_insert_with(|| files.clone()), &files) {
            self.world.found(format!("m{machine} founds a second cluster"));
            return None;
        }
        // A real node takes time to start, in which it can crash.
        sleep(self.draw(|rng, _| Duration::from_millis(rng.random_range(0..200)))).await;
        Some(id)
    }

    async fn start_node(self: &Arc<FormingSite>, machine: usize, id: u64, forming: Forming) -> Result<(), String> {
        {
            let mut state = self.state.lock();
            let is_new = state.machines[machine].id.is_none();
            if is_new && (state.lost_ids.contains(&id) || state.machines.iter().any(|other| other.id == Some(id))) {
                return Err(format!("another disk has had the id {id}"));
            }
            state.machines[machine].id = Some(id);
            self.world.install(id, state.machines[machine].files.clone());
            self.set_weather(&state);
        }
        self.world.trace().note(|| format!("m{machine} is n{id}"));
        self.world.start(id as usize - 1).await?;
        let (node, runtime) = self.world.running(id as usize - 1).ok_or("its node is down")?;
        let (site, own) = (self.clone(), runtime.clone());
        drop(runtime.spawn(async move {
            match forming.complete_simulated(&node).await {
                Ok(responder) => site.state.lock().machines[machine].listener = Some((responder, own)),
                Err(error) => site.world.found(format!("m{machine} does not complete its start: {error}")),
            }
        }));
        Ok(())
    }

    /// Whether the lost disks have left enough for a cluster.
    pub(super) fn owes_a_cluster(&self) -> bool {
        let state = self.state.lock();
        state.lost_disks < 2 && !state.is_founder_lost_early
    }

    /// The id of each machine, if all have one.
    pub(super) fn running_ids(&self) -> Option<Vec<u64>> {
        self.state.lock().machines.iter().map(|machine| machine.id).collect()
    }

    pub(super) fn lost_ids(&self) -> Vec<u64> {
        self.state.lock().lost_ids.clone()
    }

    pub(super) fn winner(&self) -> Option<String> {
        self.state.lock().winner.clone()
    }
}

impl State {
    fn is_cut(&self, one: usize, other: usize) -> bool {
        self.cuts.contains(&(one, other)) || self.cuts.contains(&(other, one))
    }

    fn lose_disk(&mut self, machine: usize, listed: usize) {
        // Of two nodes, only the founder has a vote.
        let is_replicated = self.winner.is_some() && listed >= 3;
        self.is_founder_lost_early |= machine == 0 && self.inits > 0 && !is_replicated;
        self.lost_disks += 1;
        self.lost_ids.extend(std::mem::take(&mut self.machines[machine]).id);
    }
}
