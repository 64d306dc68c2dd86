//! Finds PostgreSQL 15 and starts temporary servers of it, for the tests that compare answers.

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

/// A PostgreSQL server in a temporary directory. It stops when this is dropped.
pub struct Postgres {
    port: u16,
    folder: TempDir,
    programs: PathBuf,
    /// The user that runs the server if this process runs as root, which PostgreSQL refuses.
    user: Option<u32>,
}

impl Postgres {
    /// Starts a server on loopback, with the collation C, this character type, and further settings as `name=value`.
    ///
    /// # Errors
    /// A program of PostgreSQL fails.
    pub fn start(programs: &Path, ctype: &str, settings: &[&str]) -> Result<Postgres, String> {
        let failed = |error: std::io::Error| format!("starting PostgreSQL: {error}");
        let id = |user: &[&str]| output(Command::new("id").arg("-u").args(user)).ok()?.trim().parse::<u32>().ok();
        let user = if id(&[]) == Some(0) { id(&["postgres"]).or_else(|| id(&["nobody"])) } else { None };
        let folder = tempfile::tempdir().map_err(failed)?;
        std::os::unix::fs::chown(folder.path(), user, None).map_err(failed)?;
        let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).map_err(failed)?.port();
        let postgres = Postgres { port, folder, programs: programs.to_owned(), user };
        postgres.run(
            "initdb",
            &[
                "--username=postgres",
                "--auth=trust",
                "--no-locale",
                "--lc-ctype",
                ctype,
                "--encoding=UTF8",
                "--no-sync",
            ],
        )?;
        let options = format!("-p {port} -h 127.0.0.1 -k '' -F -c autovacuum=off -c jit=off");
        let options = settings.iter().fold(options, |options, setting| format!("{options} -c {setting}"));
        postgres.run("pg_ctl", &["start", "--wait", "--log=log", "-o", &options])?;
        Ok(postgres)
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    /// The address of its superuser, in libpq's format.
    pub fn address(&self) -> String {
        format!("host=127.0.0.1 port={} user=postgres", self.port)
    }

    fn run(&self, program: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new(self.programs.join(program));
        command.args(arguments).current_dir(self.folder.path()).env("PGDATA", self.folder.path().join("data"));
        if let Some(user) = self.user {
            command.uid(user);
        }
        output(&mut command)
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        if let Err(message) = self.run("pg_ctl", &["stop", "--mode=immediate"]) {
            eprintln!("{message}");
        }
    }
}

/// Like [`programs`], for a test that is [skipped](crate::skip) without them.
pub fn programs_or_skip() -> Option<PathBuf> {
    let programs = programs();
    if programs.is_none() {
        crate::skip("the comparison with PostgreSQL 15, which is not installed");
    }
    programs
}
