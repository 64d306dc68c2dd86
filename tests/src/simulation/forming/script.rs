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
        // Two seeds in five have no opening.
        let openings = [Opening::HalvesInTurn, Opening::LoneFounder, Opening::OtherList];
        let opening = openings.get(rng.random_range(0..5_usize)).copied();
        let listed = match opening {
            // Two majorities that share only the founder need an odd number.
            Some(Opening::HalvesInTurn) => [3, 3, 5][rng.random_range(0..3)],
            _ => [2, 3, 3, 3, 4, 5][rng.random_range(0..6)],
        };
        let mut lists = vec![Vec::from_iter(0..listed); listed];
        // One more machine, whose own list overlaps the others', or that is not listed.
        if opening == Some(Opening::OtherList) || rng.random_bool(0.2) {
            lists.push(vec![listed - 1, listed]);
        } else if rng.random_bool(0.4) {
            lists.push(lists[0].clone());
        }
        let emptied = opening.map(|opening| opening.founder(listed));
        let keepers: Vec<usize> = (0..listed).filter(|machine| Some(*machine) != emptied).collect();
        let (machines, keeper) = (lists.len(), keepers[rng.random_range(0..keepers.len())]);
        let mut events = Vec::new();
        for machine in 0..machines {
            events.push((Duration::ZERO, Event::Crash { machine, down: up_to(&mut rng, 1_000) }));
        }
        let mut now = opening.map_or(Duration::ZERO, |opening| opening.draw(&mut rng, listed, machines, &mut events));
        // Events come in bursts, since the steps of an init take milliseconds.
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

/// A first init under a cut, the loss of the disk that it may have made the founder, and a second init.
///
/// A second cluster needs several faults at once before the first one has spread, which independent draws hardly ever give.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Opening {
    /// Half of the other listed machines are away during the first init, and the other half during the second.
    HalvesInTurn,
    /// No machine can join the founder, and all listed ones crash after their consent.
    LoneFounder,
    /// The first init has the overlapping list, and no machine can join its founder.
    OtherList,
}

impl Opening {
    /// The first machine in the list of the first init.
    fn founder(self, listed: usize) -> usize {
        if self == Opening::OtherList { listed - 1 } else { 0 }
    }

    /// Adds the events, and returns the time at which they are over.
    fn draw(self, rng: &mut StdRng, listed: usize, machines: usize, events: &mut Vec<(Duration, Event)>) -> Duration {
        // Each init begins after a pause, in which machines that are down come back.
        const PAUSE: Duration = Duration::from_secs(1);
        let [first, second] = [(); 2].map(|()| PAUSE + up_to(rng, 4_000));
        let (founder, turn) = (self.founder(listed), PAUSE + first);
        // The first cut outlasts the founder's disk, or the others would join in between.
        let lasts = turn + PAUSE / 2;
        if self == Opening::HalvesInTurn {
            let half = listed / 2;
            let early = links_across(machines + 1, |machine| (1..=half).contains(&machine));
            let late = links_across(machines + 1, |machine| (half + 1..listed).contains(&machine));
            events.push((Duration::ZERO, Event::Cut { links: early, lasts }));
            events.push((turn, Event::Cut { links: late, lasts: PAUSE + second }));
        } else {
            let links = links_across(machines, |machine| machine == founder);
            events.push((Duration::ZERO, Event::Cut { links, lasts }));
        }
        if self == Opening::LoneFounder {
            events.extend((1..listed).map(|machine| (turn, Event::Crash { machine, down: up_to(rng, 1_000) })));
        }
        let list_of = if self == Opening::OtherList { listed } else { 0 };
        events.push((PAUSE, Event::Init { list_of, lasts: first }));
        events.push((turn, Event::LoseDisk { machine: founder, down: up_to(rng, 1_000) }));
        events.push((turn + PAUSE, Event::Init { list_of: 0, lasts: second }));
        turn + PAUSE + second
    }
}

/// The links between the two sides of the first `machines`.
fn links_across(machines: usize, side: impl Fn(usize) -> bool) -> Vec<(usize, usize)> {
    let pairs = (0..machines).flat_map(|one| (0..one).map(move |other| (one, other)));
    pairs.filter(|(one, other)| side(*one) != side(*other)).collect()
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
            Event::Cut { links: links_across(machines + 1, |machine| sides[machine]), lasts: up_to(rng, 10_000) }
        }
    }
}
