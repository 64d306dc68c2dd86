//! The choice of a node's HTTP address.

use crate::exit::Failure;
use quorate::Node;
use quorate::http::HttpListener;
use quorate::server::ServerOptions;
use std::net::{Ipv4Addr, SocketAddr};

/// The default port, if it is free.
pub(super) const DEFAULT_HTTP_PORT: u16 = 7480;

/// The value of `--http-addr`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HttpAddress {
    /// On loopback: the usual port, or any if that is taken, as by another node on this machine.
    Auto,
    Off,
    At(SocketAddr),
}

impl std::str::FromStr for HttpAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<HttpAddress, &'static str> {
        match text {
            "auto" => Ok(HttpAddress::Auto),
            "off" => Ok(HttpAddress::Off),
            _ => text.parse().map(HttpAddress::At).map_err(|_| "an address such as 127.0.0.1:7480, auto or off"),
        }
    }
}

impl HttpAddress {
    /// Answers health checks until the future is dropped. Ends at once if there is no port for them.
    pub(super) async fn listen_while_starting(self) -> Result<(), Failure> {
        match self {
            HttpAddress::Off => {}
            HttpAddress::At(address) => {
                let Err(error) = HttpListener::while_starting(address).await;
                return Err(Failure::from_start_error(&error).with_hint("Choose another with --http-addr."));
            }
            HttpAddress::Auto => {
                let Err(error) = HttpListener::while_starting((Ipv4Addr::LOCALHOST, DEFAULT_HTTP_PORT).into()).await;
                tracing::debug!(%error, "there are no health checks until the node has started");
            }
        }
        Ok(())
    }

    pub(super) async fn listen(self, node: &Node, options: &ServerOptions) -> Result<Option<HttpListener>, Failure> {
        let local = |port| HttpListener::bind((Ipv4Addr::LOCALHOST, port).into(), node, options);
        match self {
            HttpAddress::Off => Ok(None),
            HttpAddress::At(address) => {
                let bound = HttpListener::bind(address, node, options).await;
                bound
                    .map(Some)
                    .map_err(|error| Failure::from_start_error(&error).with_hint("Choose another with --http-addr."))
            }
            HttpAddress::Auto => {
                let bound = match local(DEFAULT_HTTP_PORT).await {
                    Err(_) => local(0).await,
                    usual => usual,
                };
                Ok(bound.inspect_err(|error| tracing::warn!(%error, "there is no console")).ok())
            }
        }
    }
}
