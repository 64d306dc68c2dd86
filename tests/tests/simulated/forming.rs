//! Machines form one cluster from a list and a secret: under the faults of seeds, and in the scenes that planted bugs need.

use quorate_tests::simulation::forming::{Event, Script, play};
use quorate_tests::simulation::{RunPlan, RunReport};
use std::ops::Range;
use std::time::Duration;

/// The machine on which inits run, beside three listed ones.
const OPERATOR: usize = 3;

fn report(script: &Script, seed: u64, mutation: &'static str) -> RunReport {
    play(script, &RunPlan { mutation, ..RunPlan::of(seed, "counter", 0, 0, &[]) }).unwrap()
}

fn check_seeds(seeds: Range<u64>) {
    for seed in seeds {
        assert_eq!(report(&Script::of(seed), seed, "").violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn machines_form_one_cluster() {
    check_seeds(1..4);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn machines_form_one_cluster_with_further_seeds() {
    check_seeds(4..20);
    assert_eq!(report(&Script::of(1), 1, "").hash, report(&Script::of(1), 1, "").hash);
}

/// A script of three machines with one list, from events at whole seconds.
fn scene<const N: usize>(events: [(u64, Event); N]) -> Script {
    let events = events.map(|(second, event)| (Duration::from_secs(second), event));
    Script { lists: vec![vec![0, 1, 2]; 3], events: events.into(), unreliability: 0.0 }
}

fn init(list_of: usize, seconds: u64) -> Event {
    Event::Init { list_of, lasts: Duration::from_secs(seconds) }
}

fn cut(links: &[(usize, usize)], seconds: u64) -> Event {
    Event::Cut { links: links.to_vec(), lasts: Duration::from_secs(seconds) }
}

fn lose_disk(machine: usize) -> Event {
    Event::LoseDisk { machine, down: Duration::ZERO }
}

fn crash(machine: usize) -> Event {
    Event::Crash { machine, down: Duration::ZERO }
}

fn assert_second_cluster_only_with(bug: &'static str, script: &Script) {
    assert_eq!(report(script, 1, "").violations, [""; 0]);
    let violations = report(script, 1, bug).violations;
    assert!(violations.iter().any(|found| found.contains("founds a second cluster")), "{violations:?}");
}

#[test]
fn the_founder_comes_back_with_an_empty_disk_and_a_new_id() {
    let script = scene([(0, init(0, 20)), (0, init(0, 20)), (20, lose_disk(0)), (20, init(0, 1))]);
    assert_eq!(report(&script, 1, "").violations, [""; 0]);
}

#[test]
fn the_consent_of_a_majority_is_noticed() {
    let away = |machine| [0, 1, 2, OPERATOR].map(|other| (machine, other));
    let script =
        scene([(0, cut(&away(2), 4)), (0, init(0, 3)), (4, cut(&away(1), 4)), (4, lose_disk(0)), (5, init(0, 3))]);
    assert_second_cluster_only_with("majority-consents", &script);
}

#[test]
fn a_consent_that_a_crash_takes_back_is_noticed() {
    let unjoined = cut(&[(0, 1), (0, 2)], 4);
    let script = scene([(0, unjoined), (0, init(0, 2)), (2, crash(1)), (2, crash(2)), (2, lose_disk(0))]);
    assert_second_cluster_only_with("consent-not-durable", &script);
}

#[test]
fn an_init_with_another_list_is_noticed() {
    let apart = cut(&[(2, 0), (2, 1), (2, 3)], 6);
    let mut script = scene([(0, apart), (0, init(3, 2)), (2, lose_disk(2)), (3, init(0, 2))]);
    script.lists.push(vec![2, 3]);
    assert_second_cluster_only_with("lists-not-compared", &script);
}
