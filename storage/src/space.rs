//! The size of the file system under a directory.

use std::ffi::CString;
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

/// The size of a file system, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    /// The total size.
    pub capacity: u64,
    /// The bytes that a process without privileges may still write.
    pub available: u64,
}

impl DiskSpace {
    /// The size of the file system that holds `path`.
    ///
    /// # Errors
    /// Any error of `statvfs`.
    #[expect(unsafe_code, reason = "the standard library lacks this system call")]
    pub fn of(path: &Path) -> io::Result<DiskSpace> {
        let path = CString::new(path.as_os_str().as_bytes())?;
        let mut facts = MaybeUninit::<libc::statvfs>::zeroed();
        // SAFETY: the path ends with NUL, and the call writes only the struct, for which zeroes are valid too.
        let (done, facts) = unsafe { (libc::statvfs(path.as_ptr(), facts.as_mut_ptr()), facts.assume_init()) };
        if done != 0 {
            return Err(io::Error::last_os_error());
        }
        // The widths of these fields differ between systems.
        let bytes = |blocks| u64::try_from(u128::from(blocks) * u128::from(facts.f_frsize)).unwrap_or(u64::MAX);
        Ok(DiskSpace { capacity: bytes(facts.f_blocks), available: bytes(facts.f_bavail) })
    }
}
