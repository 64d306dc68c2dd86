//! The seeds that a run of `simulate` or `differ` plays: those that are named, or fresh ones until a time is up.

use quorate_net::runtime::Runtime;
use std::ops::Range;
use std::time::Duration;

/// The flags that choose seeds.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct SeedFlags {
    /// Seeds: one number, or A..B without B. Without it, twenty fixed ones; with --duration, fresh ones.
    #[arg(long, value_parser = range)]
    pub seeds: Option<Range<u64>>,
    /// Begin no seed after this time, such as 90s or 20m.
    #[arg(long, value_parser = duration)]
    pub duration: Option<Duration>,
}

impl SeedFlags {
    /// The chosen seeds, or `usual` if neither flag is given. The time counts from this call.
    pub fn chosen(&self, usual: Range<u64>) -> impl Iterator<Item = u64> + Send + use<> {
        let clock = Runtime::real();
        let (began, limit) = (clock.now(), self.duration);
        // Milliseconds since 1970. A seed takes longer than one, so no later run repeats it.
        let unnamed = if limit.is_some() { clock.wall_clock_micros() / 1_000..u64::MAX } else { usual };
        let seeds = self.seeds.clone().unwrap_or(unnamed);
        seeds.take_while(move |_| limit.is_none_or(|limit| clock.now() - began < limit))
    }
}

fn range(text: &str) -> Result<Range<u64>, &'static str> {
    let number = |text: &str| text.trim().parse::<u64>().map_err(|_| "expected one number, or A..B");
    match text.split_once("..") {
        Some((first, end)) => Ok(number(first)?..number(end)?),
        None => number(text).map(|seed| seed..seed.saturating_add(1)),
    }
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let seconds = |(unit, length): (char, u64)| text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(length);
    let seconds = [('s', 1), ('m', 60), ('h', 3_600)].into_iter().find_map(seconds);
    seconds.map(Duration::from_secs).ok_or("expected a number with s, m or h")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_three(seeds: Option<&str>, time: Option<&str>) -> Vec<u64> {
        let flags =
            SeedFlags { seeds: seeds.map(|it| range(it).unwrap()), duration: time.map(|it| duration(it).unwrap()) };
        flags.chosen(1..3).take(3).collect()
    }

    #[test]
    fn seeds_are_named_usual_or_fresh_and_end_with_their_time() {
        assert_eq!(first_three(None, None), [1, 2]);
        assert_eq!(first_three(Some("7"), None), [7]);
        assert_eq!(first_three(Some("7..99"), Some("1h")), [7, 8, 9]);
        assert!(first_three(None, Some("1h"))[2] > 1 << 40);
        assert!(first_three(Some("7..99"), Some("0s")).is_empty());
    }
}
