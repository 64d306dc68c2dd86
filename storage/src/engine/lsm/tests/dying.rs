//! A disk that dies at a chosen operation, in the middle of it.

use crate::Error;
use crate::engine::lsm::files::{DiskFiles, FileOperations};
use parking_lot::Mutex;
use std::fs::File;
use std::io::Write;
use std::path::Path;

/// A misbehaviour of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    None,
    /// The disk reports appended bytes as durable and loses them: the model has to notice.
    Forgets,
}

/// Carries out some operations, dies in the next one, and refuses all others.
pub struct Dying {
    fault: Fault,
    state: Mutex<State>,
}

struct State {
    left: u64,
    random: u64,
}

impl Dying {
    pub fn after(left: u64, seed: u64, fault: Fault) -> Dying {
        Dying { fault, state: Mutex::new(State { left, random: seed | 1 }) }
    }

    /// How many operations it would still carry out.
    pub fn left(&self) -> u64 {
        self.state.lock().left
    }

    /// Carries out `whole`, or dies: then perhaps `part` of it happens, given a random number.
    fn act(&self, whole: impl FnOnce() -> Result<(), Error>, part: impl FnOnce(u64)) -> Result<(), Error> {
        let mut state = self.state.lock();
        let is_last = state.left == 1;
        if state.left > 1 {
            state.left -= 1;
            drop(state);
            return whole();
        }
        state.left = 0;
        if is_last {
            part(next(&mut state.random));
        }
        Err(Error::io("the disk", std::io::Error::other("it died")))
    }
}

/// The next number of a generator (xorshift64*).
pub fn next(random: &mut u64) -> u64 {
    *random ^= *random >> 12;
    *random ^= *random << 25;
    *random ^= *random >> 27;
    random.wrapping_mul(0x2545_f491_4f6c_dd1d)
}

impl FileOperations for Dying {
    fn append(&self, path: &Path, file: &File, bytes: &[u8]) -> Result<(), Error> {
        if self.fault == Fault::Forgets {
            return self.act(|| Ok(()), |_| {});
        }
        // The bytes reach the disk completely, in part, with some sectors empty, or not at all.
        let part = |random: u64| {
            let mut torn = bytes.to_vec();
            let cut = (random >> 8) as usize % (bytes.len() + 1);
            match random % 4 {
                0 => torn.clear(),
                1 => torn.truncate(cut),
                2 => {
                    let at = std::fs::metadata(path).unwrap().len() as usize;
                    let from = (at + cut).next_multiple_of(512).saturating_sub(at).min(bytes.len());
                    torn[from..].fill(0);
                }
                _ => {}
            }
            let mut end = file;
            end.write_all(&torn).unwrap();
        };
        self.act(|| DiskFiles.append(path, file, bytes), part)
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> Result<(), Error> {
        let part = |random: u64| match random % 3 {
            0 => {}
            1 => std::fs::write(path.with_extension("new"), &bytes[..bytes.len() / 2]).unwrap(),
            _ => DiskFiles.replace(path, bytes).unwrap(),
        };
        self.act(|| DiskFiles.replace(path, bytes), part)
    }

    fn write_back(&self, path: &Path, table: &File) -> Result<(), Error> {
        self.act(|| DiskFiles.write_back(path, table), |_| {})
    }

    /// Often too little for a whole compaction, and at times for a step of one.
    fn available_bytes(&self, _directory: &Path) -> Option<u64> {
        Some(next(&mut self.state.lock().random) % 40_000)
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        let part = |random: u64| {
            if random.is_multiple_of(2) {
                DiskFiles.remove(path).unwrap();
            }
        };
        self.act(|| DiskFiles.remove(path), part)
    }
}
