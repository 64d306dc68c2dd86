//! The memory that the process may use, for default limits, and the resources that it has used, for metrics.

use std::fs::read_to_string;
use std::path::Path;
use std::sync::OnceLock;

/// Assumed where the system does not say.
const FALLBACK_MEMORY_BYTES: u64 = 8 << 30;

/// Bytes of the machine's memory, or the lowest limit of the control groups around this process, as first found.
pub(in crate::node) fn memory_limit_bytes() -> u64 {
    static MEMORY_LIMIT_BYTES: OnceLock<u64> = OnceLock::new();
    *MEMORY_LIMIT_BYTES.get_or_init(|| read_memory_limit(|path| read_to_string(path).ok()))
}

static HEAP_BYTES_READER: OnceLock<fn() -> u64> = OnceLock::new();

/// The resources that this process has used.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Process {
    /// CPU time of all threads.
    pub cpu_seconds: f64,
    /// The resident memory of the process.
    pub resident_bytes: u64,
    /// The resident part of mapped files: the program and its libraries.
    pub file_bytes: u64,
    /// The bytes that are allocated and not freed, if the program [counts them](Process::count_heap_with).
    pub heap_bytes: Option<u64>,
}

impl Process {
    /// Names the function that counts the bytes of the program's allocator. Nodes can then tell its free memory from
    /// their own. Only the first call has an effect.
    pub fn count_heap_with(bytes: fn() -> u64) {
        HEAP_BYTES_READER.get_or_init(|| bytes);
    }

    /// The CPU time of another process; `None` on systems without `/proc`.
    #[doc(hidden)]
    #[must_use]
    pub fn cpu_seconds_of(process: u32) -> Option<f64> {
        Some(parse_name_and_cpu_seconds(&read_to_string(format!("/proc/{process}/stat")).ok()?)?.1)
    }

    /// The figures of this moment; `None` on systems without `/proc`.
    #[must_use]
    pub fn current() -> Option<Process> {
        let (stat, status) = (read_to_string("/proc/self/stat").ok()?, read_to_string("/proc/self/status").ok()?);
        let bytes = |name| {
            let kib = status.lines().find_map(|line| line.strip_prefix(name)?.trim().strip_suffix(" kB"))?;
            Some(kib.parse::<u64>().ok()? << 10)
        };
        Some(Process {
            cpu_seconds: parse_name_and_cpu_seconds(&stat)?.1,
            resident_bytes: bytes("VmRSS:")?,
            file_bytes: bytes("RssFile:").unwrap_or(0),
            heap_bytes: HEAP_BYTES_READER.get().map(|bytes| bytes()),
        })
    }
}

/// The name and the CPU time of each thread of this process; empty on systems without `/proc`.
pub(in crate::node) fn thread_cpu_seconds() -> Vec<(String, f64)> {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let stats = threads.filter_map(|thread| read_to_string(thread.path().join("stat")).ok());
    stats
        .filter_map(|stat| parse_name_and_cpu_seconds(&stat).map(|(name, seconds)| (name.to_owned(), seconds)))
        .collect()
}

/// The name and the CPU time in the file `stat` of a process or thread.
fn parse_name_and_cpu_seconds(stat: &str) -> Option<(&str, f64)> {
    /// The unit of times in `/proc`, on all architectures that Quorate runs on.
    const TICKS_PER_SECOND: f64 = 100.0;
    // The name, in parentheses, may hold spaces.
    let (name, fields) = stat.split_once('(')?.1.rsplit_once(')')?;
    let times = fields.split_ascii_whitespace().skip(11).take(2);
    let ticks: f64 = times.map(|ticks| ticks.parse::<f64>().ok()).sum::<Option<f64>>()?;
    Some((name, ticks / TICKS_PER_SECOND))
}

fn read_memory_limit(read: impl Fn(&Path) -> Option<String>) -> u64 {
    let field = |file: &str, name: &str| {
        read(Path::new(file))?.lines().find_map(|line| Some(line.strip_prefix(name)?.trim().to_owned()))
    };
    let kib = field("/proc/meminfo", "MemTotal:").and_then(|text| text.strip_suffix(" kB")?.parse::<u64>().ok());
    let group = field("/proc/self/cgroup", "0::/").unwrap_or_default();
    let root = Path::new("/sys/fs/cgroup");
    // Above `memory.high` the kernel throttles the process, which harms the cluster more than ending it would.
    let limits_of = |group: &Path| ["memory.max", "memory.high"].map(|file| root.join(group).join(file));
    let version_2 = Path::new(&group).ancestors().flat_map(limits_of);
    let files = version_2.chain([root.join("memory/memory.limit_in_bytes")]);
    let limits = files.filter_map(|file| read(&file)?.trim().parse().ok());
    limits.fold(kib.map_or(FALLBACK_MEMORY_BYTES, |kib| kib << 10), u64::min)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_counts() {
        let files = [
            ("/proc/meminfo", "MemTotal:    4 kB\nMemFree:  1 kB\n"),
            ("/proc/self/cgroup", "0::/services/db\n"),
            ("/sys/fs/cgroup/services/db/memory.max", "max\n"),
            ("/sys/fs/cgroup/services/memory.max", "1000\n"),
            ("/sys/fs/cgroup/services/db/memory.high", "800\n"),
        ];
        let with = |count: usize| {
            read_memory_limit(|path| {
                files[..count].iter().find(|file| Path::new(file.0) == path).map(|file| file.1.to_owned())
            })
        };
        assert_eq!([0, 3, 4, 5].map(with), [FALLBACK_MEMORY_BYTES, 4096, 1000, 800]);
    }
}
