//! The manifests of one series as a graph, built from their names alone.
//!
//! ```text
//!   base 100 ── layer (100, 140] ── layer (140, 190] ── layer (190, 230]
//!        └───────── layer (100, 190] ──────────┘ │
//!                                           base 190
//! ```
//! A point is an ID with a random mark. A layer leads from one point to another, and a base stands for a point by
//! itself. Every path to a point gives the same state, so a longer layer or a new base can be added beside the others
//! at any time, and two writers of one cluster do not interfere.

use super::archive::MANIFESTS_FOLDER;
use super::seal::hex;
use bincode::{Decode, Encode};
use quorate_sort::IndirectSort;
use std::collections::{BTreeMap, BTreeSet};

/// How long small layers stay after a longer one covers them, in microseconds: a restore may be reading them.
const COVERED_LAYER_GRACE_MICROS: u64 = 3_600_000_000;
/// Of two layers that have one time, one that is so many times as long as the other spans a jump of the clock.
const MIN_LENGTH_RATIO_OF_JUMP: u64 = 10;

/// The name of a manifest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(in crate::backup) struct ManifestName {
    /// The ID of the point that it leads to.
    pub upto: u64,
    /// The ID of the point that it begins at; 0 for a base.
    pub after: u64,
    /// All commits up to this time are at or below `upto`; in microseconds since 1970.
    pub time: u64,
    /// The bytes of the manifest's pieces and catalog.
    pub bytes: u64,
    pub mark: u64,
    /// The mark of the point that it begins at.
    pub parent: u64,
}

impl ManifestName {
    pub fn is_base(&self) -> bool {
        self.after == 0
    }

    pub fn path(&self, source: &str) -> String {
        let ManifestName { upto, after, time, bytes, mark, parent } = self;
        format!("{source}/{MANIFESTS_FOLDER}/{upto:020}-{after}-{time}-{bytes}-{mark:x}-{parent:x}")
    }

    pub fn parse(name: &str) -> Option<ManifestName> {
        let mut fields = name.split('-');
        let mut next = |radix| u64::from_str_radix(fields.next()?, radix).ok();
        let (upto, after, time, bytes) = (next(10)?, next(10)?, next(10)?, next(10)?);
        let link = ManifestName { upto, after, time, bytes, mark: next(16)?, parent: next(16)? };
        (fields.next().is_none() && after < upto).then_some(link)
    }
}

/// The folder of the series that one cluster writes of itself, or of one database.
pub(in crate::backup) fn series_folder_name(writer: u64, database: Option<&(u32, String)>) -> String {
    let Some((id, name)) = database else { return format!("{writer:016x}") };
    format!("{writer:016x}.{id}.{}", escape_name(name))
}

pub(in crate::backup) fn escape_name(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    name.bytes().map(|it| if is_plain(it) { char::from(it).to_string() } else { format!("-{}", hex(&[it])) }).collect()
}

/// The cluster that writes a series; `None` if this is not the name of a series.
pub(in crate::backup) fn writer_cluster_of(source: &str) -> Option<u64> {
    u64::from_str_radix(source.split('.').next().filter(|digits| digits.len() == 16)?, 16).ok()
}

/// The bits of a cluster's name that its successors inherit: the clusters restored from its backups, or recovered from
/// it.
const CLUSTER_LINEAGE_MASK: u64 = 0xffff_ffff_0000_0000;

/// The name under which a successor of the cluster `writer` writes.
pub(crate) fn successor_of(writer: u64, random: u64) -> u64 {
    writer & CLUSTER_LINEAGE_MASK | random & !CLUSTER_LINEAGE_MASK
}

pub(in crate::backup) fn have_same_lineage(one: u64, other: u64) -> bool {
    one & CLUSTER_LINEAGE_MASK == other & CLUSTER_LINEAGE_MASK
}

/// The escaped name of the database of a series; `None` for a whole cluster.
pub(in crate::backup) fn database_of(source: &str) -> Option<&str> {
    source.split('.').nth(2)
}

/// A base and the layers that follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::backup) struct BaseWithLayers {
    pub base: ManifestName,
    pub last: ManifestName,
    pub layers: u64,
    pub bytes: u64,
}

#[derive(Debug)]
pub(in crate::backup) struct BackupChain {
    /// In ascending order.
    pub links: Vec<ManifestName>,
    /// For each reachable point, the last link of the shortest path there.
    ways: BTreeMap<(u64, u64), ManifestName>,
}

impl BackupChain {
    pub fn new(mut links: Vec<ManifestName>) -> BackupChain {
        links.indirect_sort();
        let mut ways = BTreeMap::new();
        for link in &links {
            if link.is_base() || ways.contains_key(&(link.after, link.parent)) {
                ways.entry((link.upto, link.mark)).or_insert(*link);
            }
        }
        BackupChain { links, ways }
    }

    /// The last link of the shortest path to the beginning of a layer.
    pub fn before(&self, link: &ManifestName) -> Option<ManifestName> {
        self.ways.get(&(link.after, link.parent)).copied()
    }

    /// Whether no manifest is missing between a base and this one.
    pub fn is_complete(&self, link: &ManifestName) -> bool {
        link.is_base() || self.before(link).is_some()
    }

    /// The link to the greatest ID, which need not be complete.
    pub fn tip(&self) -> Option<ManifestName> {
        self.links.last().map(|last| self.ways.get(&(last.upto, last.mark)).copied().unwrap_or(*last))
    }

    /// The path from a base to a complete link.
    pub fn path(&self, link: ManifestName) -> Vec<ManifestName> {
        let mut path: Vec<ManifestName> = std::iter::successors(Some(link), |link| self.before(link)).collect();
        path.reverse();
        path
    }

    /// The link that has an ID.
    pub fn link_at_id(&self, id: u64) -> Option<ManifestName> {
        let has = |link: &&ManifestName| id == link.upto || !link.is_base() && link.after < id && id < link.upto;
        self.links.iter().filter(has).min_by_key(|link| self.rank(link)).copied()
    }

    /// Whether the clock was set back during a layer, so that its end is dated before its beginning.
    fn is_set_back(&self, link: &ManifestName) -> bool {
        self.before(link).is_some_and(|before| before.time > link.time)
    }

    /// Whether the names do not tell from when on a layer has the times, since the clock was set back during it or the
    /// layer before. Its first mark does.
    pub fn has_doubtful_start(&self, link: &ManifestName) -> bool {
        self.is_set_back(link) || self.before(link).is_some_and(|before| self.is_set_back(&before))
    }

    /// The link that has a time, unless it is `excluded`. Fails with two of them if a clock that was set back has
    /// passed the time twice.
    pub fn link_at_time(
        &self,
        time: u64,
        excluded: &[ManifestName],
    ) -> Result<Option<ManifestName>, Box<[ManifestName; 2]>> {
        let start = |link: &ManifestName| {
            if self.is_set_back(link) {
                self.links.iter().rfind(|it| it.upto < link.upto && it.time < link.time).map_or(0, |it| it.time)
            } else {
                self.before(link).map_or(link.time, |before| before.time)
            }
        };

        // The best link of each pass of the clock over the time.
        let mut passes: Vec<ManifestName> = Vec::new();
        let mut is_new_pass = true;
        for link in &self.links {
            is_new_pass |= link.time < time || self.is_set_back(link);
            let has_time = time == link.time || time < link.time && start(link) < time;
            if !has_time || excluded.contains(link) {
                continue;
            }
            match passes.last_mut() {
                Some(best) if !is_new_pass => *best = std::cmp::min_by_key(*best, *link, |it| self.rank(it)),
                _ => passes.push(*link),
            }
            is_new_pass = false;
        }

        let length = |link: &ManifestName| link.time.saturating_sub(start(link));
        passes.indirect_sort_by_key(length);
        match *passes.as_slice() {
            [first, second, ..] if length(&second) / MIN_LENGTH_RATIO_OF_JUMP < length(&first) => {
                Err(Box::new([first, second]))
            }
            _ => Ok(passes.first().copied()),
        }
    }

    /// Orders the links that have one moment: complete ones first, and a base before a layer.
    fn rank(&self, link: &ManifestName) -> (bool, u64) {
        (!self.is_complete(link), link.after)
    }

    /// The IDs at which a manifest should end and none does.
    pub fn gaps(&self) -> Vec<u64> {
        let ends: BTreeSet<(u64, u64)> = self.links.iter().map(|link| (link.upto, link.mark)).collect();
        let loose =
            self.links.iter().filter(|link| !self.is_complete(link) && !ends.contains(&(link.after, link.parent)));
        loose.map(|link| link.after).collect::<BTreeSet<u64>>().into_iter().collect()
    }

    /// The intervals that can be restored, the oldest first.
    pub fn runs(&self) -> Vec<BaseWithLayers> {
        let (mut runs, mut places) = (Vec::<BaseWithLayers>::new(), BTreeMap::new());
        for link in &self.links {
            if link.is_base() {
                places.insert(*link, runs.len());
                runs.push(BaseWithLayers { base: *link, last: *link, layers: 0, bytes: link.bytes });
            } else if let Some(place) = self.before(link).and_then(|before| places.get(&before).copied()) {
                places.insert(*link, place);
                let run = &mut runs[place];
                (run.last, run.layers, run.bytes) = (*link, run.layers + 1, run.bytes.saturating_add(link.bytes));
            }
        }
        runs
    }

    /// The time from which backups are needed to restore the last `keep` microseconds for which the series was written.
    /// The time between two points counts up to `max_pause`; more than that is an outage, or a jump of the clock.
    pub fn window_start(&self, now: u64, keep: u64, max_pause: u64) -> u64 {
        let mut since = now.saturating_sub(keep);
        let mut later = now;
        let mut left = keep;
        for link in self.links.iter().rev() {
            let pause = later.saturating_sub(link.time).min(max_pause);
            if left <= pause {
                return since.min(later - left);
            }
            left -= pause;
            later = link.time;
            since = since.min(link.time);
        }
        since
    }

    /// The manifests that are needed neither for the times from `since` on nor for the newest backup.
    pub fn expired(&self, now: u64, since: u64) -> Vec<ManifestName> {
        let mut by_end = self.links.clone();
        by_end.indirect_sort_by_key(|link| (std::cmp::Reverse(link.upto), link.after));
        let (mut wanted, mut covered_from) = (Vec::new(), u64::MAX);
        for link in by_end {
            if link.time >= since && (link.is_base() || link.after < covered_from) {
                wanted.push(link);
            }
            if !link.is_base() && self.is_complete(&link) && link.time.saturating_add(COVERED_LAYER_GRACE_MICROS) <= now
            {
                covered_from = covered_from.min(link.after);
            }
        }
        wanted.extend(self.ways.last_key_value().map(|(_, link)| *link));
        let mut needed = BTreeSet::new();
        while let Some(link) = wanted.pop() {
            if needed.insert(link) {
                wanted.extend(self.before(&link));
            }
        }
        self.links.iter().filter(|link| !needed.contains(link)).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Links whose marks and times are their IDs.
    fn chain(links: &[(u64, u64)]) -> BackupChain {
        let link = |&(after, upto)| ManifestName { upto, after, time: upto, bytes: 1, mark: upto, parent: after };
        BackupChain::new(links.iter().map(link).collect())
    }

    fn ends(links: Vec<ManifestName>) -> Vec<(u64, u64)> {
        links.iter().map(|link| (link.after, link.upto)).collect()
    }

    #[test]
    fn the_shortest_way_is_taken_and_a_gap_is_named() {
        let whole = chain(&[(0, 10), (10, 14), (14, 19), (10, 19), (19, 23)]);
        assert_eq!(ends(whole.path(whole.tip().unwrap())), [(0, 10), (10, 19), (19, 23)]);
        let broken = chain(&[(0, 10), (14, 19), (19, 23)]);
        assert_eq!((broken.is_complete(&broken.tip().unwrap()), broken.gaps()), (false, vec![14]));
        assert_eq!(ManifestName::parse(whole.links[1].path("s").rsplit('/').next().unwrap()), Some(whole.links[1]));
    }

    #[test]
    fn a_time_that_the_clock_has_passed_twice_is_found_or_refused() {
        let found = |times: [u64; 5], time| {
            let mut links = chain(&[(0, 1), (1, 2), (2, 3), (3, 4), (4, 5)]).links;
            links.iter_mut().zip(times).for_each(|(link, time)| link.time = time);
            let found = BackupChain::new(links).link_at_time(time, &[]);
            found.map(|link| link.map(|link| link.upto)).map_err(|rivals| rivals.map(|link| link.upto))
        };
        assert_eq!(
            [999, 1000, 1015].map(|time| found([1000, 1010, 1020, 1030, 1040], time)),
            [None, Some(1), Some(3)].map(Ok)
        );
        assert_eq!(found([1000, 1010, 9000, 1030, 1040], 1035), Ok(Some(5)), "one backup is dated ahead");
        assert_eq!(found([1000, 1010, 9000, 1030, 1040], 1025), Ok(Some(4)), "the layer after it");
        assert_eq!(found([1000, 1010, 20, 1030, 1040], 1005), Ok(Some(2)), "one backup is dated behind");
        assert_eq!(found([1000, 1010, 1020, 1010, 1020], 1015), Err([3, 5]));
    }

    #[test]
    fn a_jump_of_the_clock_hardly_shortens_the_window() {
        let mut chain = chain(&[(0, 100), (100, 110), (110, 120), (120, 130), (130, 140)]);
        assert_eq!(chain.window_start(145, 30, 10), 115);
        assert_eq!(chain.window_start(9_000, 30, 10), 120);
        chain.links[4].time = 8_995;
        assert_eq!(chain.window_start(9_000, 30, 10), 115, "the newest backup has the wrong time too");
        assert_eq!(chain.window_start(9_000, 300, 10), 100);
    }

    #[test]
    fn expiry_keeps_the_window_and_the_newest_backup() {
        let chain = chain(&[(0, 10), (10, 14), (14, 19), (10, 19), (0, 19), (19, 23), (23, 30)]);
        assert_eq!(ends(chain.expired(30, 0)), []);
        assert_eq!(ends(chain.expired(COVERED_LAYER_GRACE_MICROS + 19, 0)), [(10, 14), (14, 19)]);
        assert_eq!(ends(chain.expired(30, 15)), [], "time 15 needs the old base");
        for since in [20, 1_000] {
            assert_eq!(ends(chain.expired(30, since)), [(0, 10), (10, 14), (10, 19), (14, 19)]);
        }
    }
}
