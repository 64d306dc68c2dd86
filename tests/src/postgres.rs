//! Finds PostgreSQL 15 and starts temporary servers of it, for the tests that compare answers.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// The release of PostgreSQL whose answers count.
pub(crate) const RELEASE: &str = "15";

/// The folder with the programs of PostgreSQL 15: where Debian and Red Hat put it, or on the path.
pub fn programs() -> Option<PathBuf> {
    let usual = [format!("/usr/lib/postgresql/{RELEASE}/bin"), format!("/usr/pgsql-{RELEASE}/bin")].map(PathBuf::from);
    let path = std::env::var_os("PATH").unwrap_or_default();
    usual.into_iter().chain(std::env::split_paths(&path)).find(|folder| {
        let version = output(Command::new(folder.join("initdb")).arg("--version"));
        version.is_ok_and(|text| text.contains(&format!(") {RELEASE}.")))
    })
}

/// The standard output of a program that must succeed.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let name = Path::new(command.get_program()).file_name().unwrap_or_default().display().to_string();
    let output = command.output().map_err(|error| format!("{name}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{name}: {}", String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A temporary data directory of PostgreSQL.
pub struct PostgresDirectory {
    folder: TempDir,
    programs: PathBuf,
    /// The user that owns it if this process runs as root, which PostgreSQL refuses.
    user: Option<u32>,
}

impl PostgresDirectory {
    /// Makes one with the collation C and this character type.
    ///
    /// # Errors
    /// `initdb` fails.
    pub fn create(programs: &Path, ctype: &str) -> Result<PostgresDirectory, String> {
        let id = |user: &[&str]| output(Command::new("id").arg("-u").args(user)).ok()?.trim().parse::<u32>().ok();
        let user = if id(&[]) == Some(0) { id(&["postgres"]).or_else(|| id(&["nobody"])) } else { None };
        let directory = PostgresDirectory::empty(programs, user)?;
        let options = ["--username=postgres", "--auth=trust", "--no-locale", "--encoding=UTF8", "--no-sync"];
        output(directory.command("initdb").args(options).args(["--lc-ctype", ctype]))?;
        Ok(directory)
    }

    /// Copies it, which is faster than to make another.
    ///
    /// # Errors
    /// The files cannot be copied.
    pub fn copy(&self) -> Result<PostgresDirectory, String> {
        let copy = PostgresDirectory::empty(&self.programs, self.user)?;
        output(Command::new("cp").arg("-Rp").arg(self.data()).arg(copy.data()))?;
        Ok(copy)
    }

    /// Writes a file that only the server can read, such as `server.key`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, name: &str, text: &str) -> Result<(), String> {
        let file = self.data().join(name);
        std::fs::write(&file, text).map_err(failed)?;
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).map_err(failed)?;
        std::os::unix::fs::chown(&file, self.user, None).map_err(failed)
    }

    /// Starts a server on loopback, with further settings as `name=value`.
    ///
    /// # Errors
    /// The server does not start.
    pub fn start(self, settings: &[&str]) -> Result<PostgresServer, String> {
        let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).map_err(failed)?.port();
        let postgres = PostgresServer { port, directory: self };
        let options = format!("-p {port} -h 127.0.0.1 -k '' -F -c autovacuum=off -c jit=off");
        let options = settings.iter().fold(options, |options, setting| format!("{options} -c {setting}"));
        output(postgres.directory.command("pg_ctl").args(["start", "--wait", "--log=log", "-o", &options]))?;
        Ok(postgres)
    }

    fn empty(programs: &Path, user: Option<u32>) -> Result<PostgresDirectory, String> {
        let folder = tempfile::tempdir().map_err(failed)?;
        std::os::unix::fs::chown(folder.path(), user, None).map_err(failed)?;
        Ok(PostgresDirectory { folder, programs: programs.to_owned(), user })
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        command.current_dir(self.folder.path()).env("PGDATA", self.data());
        if let Some(user) = self.user {
            command.uid(user);
        }
        command
    }
}

fn failed(error: impl std::fmt::Display) -> String {
    format!("starting PostgreSQL: {error}")
}

/// A running PostgreSQL server. It stops when this is dropped.
pub struct PostgresServer {
    port: u16,
    directory: PostgresDirectory,
}

impl PostgresServer {
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The address of its superuser, in libpq's format.
    pub fn address(&self) -> String {
        format!("host=127.0.0.1 port={} user=postgres", self.port)
    }
}

impl Drop for PostgresServer {
    fn drop(&mut self) {
        if let Err(message) = output(self.directory.command("pg_ctl").args(["stop", "--mode=immediate"])) {
            eprintln!("{message}");
        }
    }
}

/// Like [`programs`], for a test that is [skipped](crate::has_prerequisite) without them.
pub fn programs_or_skip() -> Option<PathBuf> {
    let programs = programs();
    crate::has_prerequisite("PostgreSQL 15", programs.is_some()).then_some(programs?)
}
