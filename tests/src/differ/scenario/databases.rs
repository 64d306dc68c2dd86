//! The databases and roles of a story: names that no other has, and their removal.

use super::connection::Connection;
use super::servers::Servers;
use quorate_net::runtime::Runtime;
use tokio_postgres::Config;

const SETTINGS: &str = "SET TimeZone = 'UTC'; SET default_transaction_isolation = 'read committed'";

/// Runs `work` with a fresh prefix for names and an empty database `{prefix}story` on each side. Afterwards it drops
/// all databases and roles with that prefix, none of which existed before.
pub(super) async fn in_fresh_databases<T>(
    servers: &Servers,
    work: impl AsyncFnOnce(&str) -> Result<T, String>,
) -> Result<T, String> {
    let prefix = format!("differ_{:x}_{:x}_", std::process::id(), Runtime::real().wall_clock_micros());
    let databases = format!("SELECT datname FROM pg_database WHERE starts_with(datname, '{prefix}')");
    let roles = format!("SELECT rolname FROM pg_roles WHERE starts_with(rolname, '{prefix}')");
    let sides = [Connection::open(&servers.postgres, "").await?, Connection::open(&servers.quorate[0], "").await?];
    for side in &sides {
        if let Some(name) = side.column(&format!("{databases} UNION ALL {roles}")).await?.first() {
            return Err(format!("{name} exists already"));
        }
    }
    let outcome = async {
        sides[0].rows(&create_database(&prefix, "story")).await?;
        sides[1].rows(&format!("CREATE DATABASE {prefix}story")).await?;
        work(&prefix).await
    }
    .await;
    let remove = async |side: &Connection| {
        for name in side.column(&databases).await? {
            side.rows(&format!("DROP DATABASE {name} WITH (FORCE)")).await?;
        }
        for name in side.column(&roles).await? {
            side.rows(&format!("DROP ROLE {name}")).await?;
        }
        Ok::<(), String>(())
    };
    let (first, second) = futures::join!(remove(&sides[0]), remove(&sides[1]));
    outcome.and_then(|value| first.and(second).map(|()| value))
}

/// Makes a database of PostgreSQL that sorts text by bytes, as Quorate does.
pub(super) fn create_database(prefix: &str, name: &str) -> String {
    format!("CREATE DATABASE {prefix}{name} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'")
}

/// A session in one of the databases of a story.
pub(super) async fn connect(server: &Config, prefix: &str, database: &str) -> Result<Connection, String> {
    let connection = Connection::open(server.clone().dbname(format!("{prefix}{database}")), prefix).await?;
    connection.rows(SETTINGS).await?;
    Ok(connection)
}
