//! The flags and environment variables that open a backup store. Secrets never stand on the command line.

use super::super::non_empty_env_var;
use super::aws;
use crate::client::{LocalNode, TargetAddress};
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::backup::{RelayClient, Store};
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(super) struct StoreFlags {
    /// File with the password that encrypts the backups
    #[arg(long, value_name = "FILE", help_heading = "Backup store")]
    key_file: Option<PathBuf>,
    /// Address of an S3 service; or AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL
    #[arg(long, value_name = "URL", help_heading = "Backup store")]
    endpoint: Option<String>,
    /// Region of the bucket; or AWS_REGION
    #[arg(long, value_name = "NAME", hide_short_help = true, help_heading = "Backup store")]
    region: Option<String>,
    /// CA certificates for the S3 service, instead of the system's; or AWS_CA_BUNDLE
    #[arg(long, value_name = "FILE", hide_short_help = true, help_heading = "Backup store")]
    ca_file: Option<PathBuf>,
    /// Ask the machine's metadata service for credentials, instead of taking AWS_ACCESS_KEY_ID and
    /// AWS_SECRET_ACCESS_KEY
    #[arg(
        long,
        value_name = "URL",
        num_args = 0..=1,
        require_equals = true,
        hide_short_help = true,
        help_heading = "Backup store"
    )]
    instance_credentials: Option<Option<String>>,
}

impl StoreFlags {
    /// The store at `place`, or the one behind the relay to it.
    pub(super) fn open_store(&self, place: &str, relay: Option<&RelayClient>) -> Result<Store, Failure> {
        if place.starts_with("s3://") {
            aws::refuse_unsupported_settings(self.endpoint(place).as_deref(), &non_empty_env_var)?;
        }
        self.store_without_env_check(place, relay)
    }

    fn endpoint(&self, place: &str) -> Option<String> {
        let set = || non_empty_env_var("AWS_ENDPOINT_URL_S3").or_else(|| non_empty_env_var("AWS_ENDPOINT_URL"));
        self.endpoint.clone().or_else(|| set().filter(|_| place.starts_with("s3://")))
    }

    /// The store, without the check for proxies and profiles: for a statement that names it but does not open it.
    pub(super) fn store_without_env_check(&self, place: &str, relay: Option<&RelayClient>) -> Result<Store, Failure> {
        let mut store = match relay {
            Some(relay) => Store::new(relay.url()),
            None if place.contains("://") || place.is_empty() => Store::new(place),
            None => std::path::absolute(place)?.as_path().into(),
        };
        let variable = |name: &str| non_empty_env_var(name).filter(|_| place.starts_with("s3://"));
        let endpoint = self.endpoint(place);
        let bundle = variable("AWS_CA_BUNDLE").filter(|_| !endpoint.as_ref().is_some_and(|it| it.starts_with("http:")));
        let region = self.region.clone().or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
        store = endpoint.into_iter().fold(store, Store::endpoint);
        store = region.into_iter().fold(store, Store::region);
        if let Some(file) = self.ca_file.clone().or(bundle.map(PathBuf::from)) {
            store = store.certificate(read_text_file(&file)?);
        }
        if let Some(file) = &self.key_file {
            store = store.key(read_text_file(file)?.trim_end_matches(['\r', '\n']));
        }
        Ok(match (&self.instance_credentials, variable("AWS_ACCESS_KEY_ID").zip(variable("AWS_SECRET_ACCESS_KEY"))) {
            (Some(service), _) => store.instance_credentials(service.clone()),
            (None, Some((id, secret))) => store.credentials(id, secret, variable("AWS_SESSION_TOKEN")),
            (None, None) => store,
        })
    }
}

/// The relay by which another process reaches a directory as this one sees it. A node on the same machine may have
/// another user, other mounts and a `/tmp` of its own.
pub(super) fn relay_client_for(target: &TargetAddress, place: &str, may_write: bool) -> Option<RelayClient> {
    let is_elsewhere = match target {
        TargetAddress::Url(_) => true,
        TargetAddress::Directory(directory) => LocalNode::find(directory).is_some(),
        TargetAddress::Memory => false,
    };
    let root = std::path::absolute(place).ok().filter(|_| !place.contains("://") && is_elsewhere)?;
    Some(RelayClient::new(root, may_write))
}

fn read_text_file(file: &Path) -> Result<String, Failure> {
    let text = std::fs::read_to_string(file);
    let failure = |why: String| Failure::new(ExitStatus::Usage, format!("cannot read {}: {why}", file.display()));
    match text {
        Ok(text) if !text.contains('\0') => Ok(text),
        Err(error) if error.kind() != std::io::ErrorKind::InvalidData => Err(failure(error.to_string())),
        _ => Err(failure("it is no text".to_owned()).with_hint("Make a key with: openssl rand -base64 32 > FILE")),
    }
}
