//! Detects settings of other S3 clients that the commands do not support. Ignoring them would send a backup by a route
//! that the user did not intend.

use crate::exit::{ExitStatus, Failure};
use std::net::IpAddr;
use std::path::PathBuf;

type EnvLookup<'e> = &'e dyn Fn(&str) -> Option<String>;

/// Fails if the environment names a proxy for the service, or a profile with an endpoint while none is given.
pub(super) fn refuse_unsupported_settings(endpoint: Option<&str>, variable: EnvLookup<'_>) -> Result<(), Failure> {
    let (scheme, rest) = endpoint.and_then(|it| it.split_once("://")).unwrap_or(("https", "s3.amazonaws.com"));
    let host = host_of(rest.split('/').next().unwrap_or_default());
    if let Some(name) = proxy_variable_for(scheme, host, variable) {
        let spared = if endpoint.is_some() { host } else { "amazonaws.com" };
        return Err(Failure::new(
            ExitStatus::Usage,
            format!("{name} names a proxy, and S3 cannot be reached through one"),
        )
        .with_hint(format!("If the nodes reach the service directly, add {spared} to NO_PROXY.")));
    }
    let home = || Some(PathBuf::from(variable("HOME")?).join(".aws/config"));
    let Some(file) = variable("AWS_CONFIG_FILE").map(PathBuf::from).or_else(home).filter(|_| endpoint.is_none()) else {
        return Ok(());
    };
    let profile = variable("AWS_PROFILE").unwrap_or_else(|| "default".to_owned());
    if std::fs::read_to_string(&file).is_ok_and(|config| has_endpoint(&config, &profile)) {
        let message =
            format!("profile \"{profile}\" in {} names an endpoint, and profiles are not used", file.display());
        return Err(
            Failure::new(ExitStatus::Usage, message).with_hint("Give it with --endpoint or AWS_ENDPOINT_URL_S3.")
        );
    }
    Ok(())
}

fn host_of(authority: &str) -> &str {
    let has_port = authority.contains("]:") || authority.matches(':').count() == 1;
    authority.rsplit_once(':').filter(|_| has_port).map_or(authority, |(host, _)| host).trim_matches(['[', ']'])
}

/// The variable that would send requests to this host through a proxy.
fn proxy_variable_for(scheme: &str, host: &str, variable: EnvLookup<'_>) -> Option<String> {
    let set = |name: &str| [name.to_owned(), name.to_uppercase()].into_iter().find(|name| variable(name).is_some());
    let exceptions = set("no_proxy").and_then(|name| variable(&name)).unwrap_or_default();
    let covers = |entry: &str| {
        if let Some(range) = entry.trim().split_once('/') {
            return is_in_network(host, range);
        }
        let domain = host_of(entry.trim()).trim_start_matches(['*', '.']);
        entry.trim() == "*" || host == domain || !domain.is_empty() && host.ends_with(&format!(".{domain}"))
    };
    let is_local = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
    set(&format!("{scheme}_proxy"))
        .or_else(|| set("all_proxy"))
        .filter(|_| !is_local && !exceptions.split(',').any(covers))
}

/// Whether a host is an address of a network such as `10.0.0.0/8`.
fn is_in_network(host: &str, (network, length): (&str, &str)) -> bool {
    let bits = |text: &str| match text.parse().ok()? {
        IpAddr::V4(address) => Some(u128::from(address.to_bits()) << 96),
        IpAddr::V6(address) => Some(address.to_bits()),
    };
    let common = bits(host).zip(bits(network)).map(|(host, network)| (host ^ network).leading_zeros());
    common.zip(length.parse().ok()).is_some_and(|(common, length)| common >= length)
}

/// Whether a profile has an endpoint of its own, or a section of services, which exists for endpoints.
fn has_endpoint(config: &str, profile: &str) -> bool {
    let is_head = |line: &&str| [format!("[{profile}]"), format!("[profile {profile}]")].iter().any(|it| it == line);
    let lines = config.lines().map(str::trim).skip_while(|line| !is_head(line)).skip(1);
    let mut keys =
        lines.take_while(|line| !line.starts_with('[')).filter_map(|line| Some(line.split_once('=')?.0.trim()));
    keys.any(|key| ["endpoint_url", "services"].contains(&key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_counts_unless_the_host_is_spared() {
        let is_refused = |endpoint, spared: &str| {
            let variables = [("HTTPS_PROXY", "http://proxy:3128"), ("no_proxy", spared)];
            let variable = |name: &str| variables.iter().find(|it| it.0 == name).map(|it| it.1.to_owned());
            refuse_unsupported_settings(endpoint, &variable).is_err()
        };
        assert!(is_refused(None, "example.com") && is_refused(Some("https://s3.badexample.com:9000"), "example.com,"));
        assert!(
            !is_refused(None, "a, .amazonaws.com") && !is_refused(Some("https://s3.example.com:9000/"), "example.com")
        );
        assert!(!is_refused(Some("http://s3.example.com"), "") && !is_refused(Some("https://[::1]:9000"), ""));
        let spared =
            ["10.0.0.0/8", "10.2.0.0/16", "10.1.2.3:9000"].map(|it| is_refused(Some("https://10.1.2.3:9000"), it));
        assert_eq!(spared, [false, true, false]);
    }

    #[test]
    fn only_the_endpoint_of_the_chosen_profile_counts() {
        let config =
            "[default]\nregion = eu-west-1\n\n[profile lab]\n  endpoint_url=https://lab\n[profile b]\nservices = s\n";
        assert_eq!(["default", "lab", "b", "none"].map(|it| has_endpoint(config, it)), [false, true, true, false]);
    }
}
