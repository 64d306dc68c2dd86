//! `quorate cluster secret` and `init`: a cluster from a list of names and a shared secret.

use crate::command::{CommandContext, non_empty_env_var, runtime, units};
use crate::exit::{ExitStatus, Failure};
use crate::render::sanitize_message;
use clap::Args;
use quorate::SqlState;
use quorate::node::MemberList;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(super) const SECRET_EXAMPLES: &str = "\
Examples:
  quorate cluster secret > secret      the file for --cluster-secret
  quorate cluster secret >> secret     a second secret, to replace the first";

const EXAMPLES: &str = "\
Examples:
  quorate cluster init --members db1,db2,db3 --cluster-secret secret
  quorate cluster init --members db1,db2,db3 --cluster-secret secret --root-password-file password";

#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct InitArgs {
    /// The list that the nodes were started with: HOST[:PORT],...
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', required = true, env = "QUORATE_MEMBERS")]
    members: Vec<String>,
    /// The secret that they share
    #[arg(long, value_name = "FILE", env = "QUORATE_CLUSTER_SECRET")]
    cluster_secret: PathBuf,
    /// The first password of root; QUORATE_ROOT_PASSWORD may hold the password instead
    #[arg(long, value_name = "FILE", env = "QUORATE_ROOT_PASSWORD_FILE")]
    root_password_file: Option<PathBuf>,
    /// How long to wait for the nodes
    #[arg(long, value_name = "TIME", default_value = "5min", value_parser = units::parse_duration)]
    wait: Duration,
}

/// The list of `--members` and `--cluster-secret`.
pub(in crate::command) fn member_list(members: &[String], secret: &Path) -> Result<MemberList, Failure> {
    MemberList::new(members, secret).map_err(|error| Failure::from_usage_error(&error))
}

pub(super) fn print_secret() -> Result<(), Failure> {
    Ok(writeln!(io::stdout().lock(), "{}", MemberList::new_secret())?)
}

pub(super) fn run(context: &CommandContext, args: &InitArgs) -> Result<(), Failure> {
    let list = member_list(&args.members, &args.cluster_secret)?;
    let password = args.root_password_file.as_deref().map(read_password_file).transpose()?;
    let password = password.or_else(|| non_empty_env_var("QUORATE_ROOT_PASSWORD"));
    let report = |obstacles: &str| context.print_progress(&format!("waiting: {}", sanitize_message(obstacles)));
    let runtime = runtime()?;
    let formed = runtime.block_on(list.init(password.as_deref(), args.wait, &report));
    // The look-up of a name may still hang.
    runtime.shutdown_background();
    let formed = formed.map_err(|error| match Failure::from_start_error(&error) {
        failure if error.is(SqlState::QUERY_CANCELED) => Failure { exit: ExitStatus::TimedOut, ..failure },
        failure => failure,
    })?;
    let outcome = if formed.is_new { "is formed" } else { "was formed already; nothing was changed" };
    Ok(writeln!(io::stdout().lock(), "The cluster \"{}\" {outcome}.", sanitize_message(&formed.cluster_name))?)
}

/// The first line of the file.
fn read_password_file(file: &Path) -> Result<String, Failure> {
    let wrong = |why: String| Failure::new(ExitStatus::Usage, format!("the password file {} {why}", file.display()));
    let text = std::fs::read_to_string(file).map_err(|error| wrong(format!("cannot be read: {error}")))?;
    let line = text.lines().next().filter(|line| !line.is_empty());
    line.map(str::to_owned).ok_or_else(|| wrong("has no password in its first line".to_owned()))
}
