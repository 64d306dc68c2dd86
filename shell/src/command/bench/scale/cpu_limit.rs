//! Limits the CPU time of a node through a control group of Linux, of version 1 or 2.
//!
//! A limited node stands for a slow machine, so many fit on one, and their rate can be measured. But it spends its
//! quota in a burst and then waits for the next period. So it batches more than a machine of its own would.

use crate::exit::{ExitStatus, Failure};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::{fs, io};

const CGROUP_ROOT: &str = "/sys/fs/cgroup";
/// The kernel renews a quota after each period. At its default of 100 ms, every message could wait that long.
const PERIOD_MICROS: u32 = 20_000;
/// In cores. The kernel grants no quota below a millisecond.
const VALID_LIMITS: RangeInclusive<f64> = 0.05..=1_024.0;
const REQUIREMENTS: &str = "--cpu-limit needs root, and Linux with the controller `cpu` of control groups. \
    With version 2 of these, /sys/fs/cgroup/cgroup.subtree_control must list it.";

/// Parses a limit in cores.
pub(super) fn parse(text: &str) -> Result<f64, String> {
    match text.parse() {
        Ok(cores) if VALID_LIMITS.contains(&cores) => Ok(cores),
        _ => Err(format!("it must be a number of cores from {} to {}", VALID_LIMITS.start(), VALID_LIMITS.end())),
    }
}

/// Refuses limits that leave no CPU time for the clients: the rate would be that of the machine, not of the nodes.
pub(super) fn check_fits_machine(limit: f64, nodes: usize) -> Result<(), Failure> {
    let cores = std::thread::available_parallelism()?.get();
    if limit * (nodes as f64) < cores as f64 {
        return Ok(());
    }
    let message =
        format!("--cpu-limit times the nodes ({limit} × {nodes}) must be below this machine's cores ({cores})");
    Err(Failure::new(ExitStatus::Usage, message).with_hint("Leave about a third of the cores to the clients."))
}

#[derive(Clone, Copy)]
enum CgroupVersion {
    V1,
    V2,
}

/// The control group of one process. Dropping it removes it, so the process must have ended by then.
pub(super) struct ControlGroup {
    path: PathBuf,
    version: CgroupVersion,
}

impl ControlGroup {
    /// Moves a process into a new group, which has no limit yet.
    pub(super) fn create(name: &str, process: u32) -> Result<ControlGroup, Failure> {
        ControlGroup::create_below(Path::new(CGROUP_ROOT), name, process).map_err(|error| {
            Failure::new(ExitStatus::Failed, format!("cannot limit the CPU time of a node in {CGROUP_ROOT}: {error}"))
                .with_hint(REQUIREMENTS)
        })
    }

    fn create_below(root: &Path, name: &str, process: u32) -> io::Result<ControlGroup> {
        let (path, version) = if root.join("cpu/cpu.cfs_quota_us").exists() {
            (root.join("cpu").join(name), CgroupVersion::V1)
        } else {
            (root.join(name), CgroupVersion::V2)
        };
        fs::create_dir(&path)?;
        let group = ControlGroup { path, version };
        // A missing controller must fail now, and not after minutes of loading.
        group.set_limit(None)?;
        group.write("cgroup.procs", &process.to_string())?;
        Ok(group)
    }

    /// Limits the process to so many cores, or lifts the limit.
    pub(super) fn set_limit(&self, cores: Option<f64>) -> io::Result<()> {
        let quota = cores.map(|cores| format!("{:.0}", cores * f64::from(PERIOD_MICROS)));
        match self.version {
            CgroupVersion::V1 => {
                self.write("cpu.cfs_period_us", &PERIOD_MICROS.to_string())?;
                self.write("cpu.cfs_quota_us", quota.as_deref().unwrap_or("-1"))
            }
            CgroupVersion::V2 => {
                self.write("cpu.max", &format!("{} {PERIOD_MICROS}", quota.as_deref().unwrap_or("max")))
            }
        }
    }

    /// Creates no file: in a directory that is no control group, that would succeed and limit nothing.
    fn write(&self, file: &str, value: &str) -> io::Result<()> {
        let mut file = fs::File::options().write(true).open(self.path.join(file))?;
        io::Write::write_all(&mut file, value.as_bytes())
    }
}

impl Drop for ControlGroup {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir(&self.path) {
            tracing::warn!(%error, path = %self.path.display(), "a control group of the benchmark is left");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_without_the_controller_is_refused_and_left_empty() {
        let root = tempfile::tempdir().unwrap();
        assert!(ControlGroup::create_below(root.path(), "node", 1).is_err());
        assert_eq!(fs::read_dir(&root).unwrap().count(), 0);
    }

    #[test]
    fn version_2_gets_the_quota_and_the_period_in_one_file() {
        for (limit, expected) in [(Some(0.14), "2800 20000"), (None, "max 20000")] {
            let folder = tempfile::tempdir().unwrap();
            let file = folder.path().join("cpu.max");
            fs::write(&file, "").unwrap();
            ControlGroup { path: folder.path().to_owned(), version: CgroupVersion::V2 }.set_limit(limit).unwrap();
            assert_eq!(fs::read_to_string(file).unwrap(), expected);
        }
    }
}
