//! The machines of a run, and the events that they meet.

use quorate_sort::IndirectSort;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::time::Duration;

/// The inputs of one run. Machines are numbered from 0.
#[derive(Clone, Debug)]
pub struct Script {
    /// The list of each machine, ascending. The first machine's is the one that is meant.
    pub lists: Vec<Vec<usize>>,
    /// The events with their times, ascending.
    pub events: Vec<(Duration, Event)>,
    /// The share of calls that are lost, and of those that arrive again much later.
    pub unreliability: f64,
}

/// Something that an operator or a fault does.
#[derive(Clone, Debug)]
pub enum Event {
    /// An init runs with the list of a machine.
    Init {
        /// The machine whose list it has.
        list_of: usize,
        /// The time after which it is killed.
        lasts: Duration,
    },
    /// A machine loses power.
    Crash {
        /// The machine's number.
        machine: usize,
        /// The time until it starts again.
        down: Duration,
    },
    /// A machine crashes, and comes back with an empty disk.
    LoseDisk {
        /// The machine's number.
        machine: usize,
        /// The time until it starts again.
        down: Duration,
    },
    /// Links carry nothing.
    Cut {
        /// Pairs of machines; the number after the last is the one on which inits run.
        links: Vec<(usize, usize)>,
        /// The time until they are back.
        lasts: Duration,
    },
}

impl Event {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Event::Init { .. } => "init",
            Event::Crash { .. } => "crash",
            Event::LoseDisk { .. } => "lost-disk",
            Event::Cut { .. } => "cut",
        }
    }
}

impl Script {
    /// The script of a seed. One listed machine keeps its disk, since all of them together may begin anew.
    #[must_use]
    pub fn of(seed: u64) -> Script {
        let mut rng = StdRng::seed_from_u64(seed ^ 0x666f_726d);
        let listed = [2, 3, 3, 3, 4, 5][rng.random_range(0..6)];
        let mut lists = vec![Vec::from_iter(0..listed); listed];
        match rng.random_range(0..3) {
            // One more machine that is not listed, or whose own list overlaps the others'.
            0 => lists.push(lists[0].clone()),
            1 => lists.push(vec![listed - 1, listed]),
            _ => {}
        }
        let (machines, keeper) = (lists.len(), rng.random_range(0..listed));
        let mut events = Vec::new();
        for machine in 0..machines {
            events.push((Duration::ZERO, Event::Crash { machine, down: up_to(&mut rng, 1_000) }));
        }
        // Events come in bursts, since the steps of an init take milliseconds.
        let mut now = Duration::ZERO;
        for _ in 0..rng.random_range(2..5) {
            now += up_to(&mut rng, 6_000);
            for _ in 0..rng.random_range(1..4) {
                let longest = if rng.random_bool(0.5) { 400 } else { 10_000 };
                let init = Event::Init { list_of: rng.random_range(0..machines), lasts: up_to(&mut rng, longest) };
                events.push((now + up_to(&mut rng, 100), init));
            }
            for _ in 0..rng.random_range(0..4) {
                events.push((now + up_to(&mut rng, 600), fault(&mut rng, machines, keeper)));
            }
        }
        events.indirect_sort_by(|a, b| a.0.cmp(&b.0));
        Script { lists, events, unreliability: [0.0, 0.05, 0.2][rng.random_range(0..3)] }
    }
}

fn up_to(rng: &mut StdRng, milliseconds: u64) -> Duration {
    Duration::from_millis(rng.random_range(0..milliseconds))
}

fn fault(rng: &mut StdRng, machines: usize, keeper: usize) -> Event {
    // The founder is the machine that matters most.
    let machine = if rng.random_bool(0.3) { 0 } else { rng.random_range(0..machines) };
    match rng.random_range(0..5) {
        0 if machine != keeper => Event::LoseDisk { machine, down: up_to(rng, 2_000) },
        0..=2 => Event::Crash { machine, down: up_to(rng, 4_000) },
        _ => {
            let sides: Vec<bool> = (0..=machines).map(|_| rng.random()).collect();
            let pairs = (0..=machines).flat_map(|one| (0..one).map(move |other| (one, other)));
            let links = pairs.filter(|(one, other)| sides[*one] != sides[*other]).collect();
            Event::Cut { links, lasts: up_to(rng, 10_000) }
        }
    }
}
