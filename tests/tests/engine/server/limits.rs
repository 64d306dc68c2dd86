//! The bounds of sessions: of a listener, for those who are no superusers, and of a role.

use super::*;
use crate::support::wait_until;

const FULL: &str = "sorry, too many clients already";

/// A listener for so many sessions, none of which is open.
async fn server(max_connections: usize, roles: &str) -> Server {
    let server = Server::with(ServerOptions::default().with_max_connections(max_connections)).await;
    server.node.db().batch(roles).await.unwrap();
    server
}

async fn enter(server: &Server, role: &str) -> Result<Client, (String, String)> {
    let config = format!("host=127.0.0.1 port={} user={role} dbname=postgres", server.port());
    let (client, connection) = tokio_postgres::connect(&config, NoTls).await.map_err(|error| told(&error))?;
    tokio::spawn(connection);
    Ok(client)
}

async fn enter_many(server: &Server, role: &str, count: usize) -> Vec<Client> {
    futures::future::try_join_all((0..count).map(|_| enter(server, role))).await.unwrap()
}

#[tokio::test]
async fn seats_are_bounded_and_given_back() {
    let server = server(1, "CREATE USER ann").await;
    let root = enter(&server, "root").await.unwrap();
    assert_eq!(enter(&server, "root").await.unwrap_err(), pair("53300", FULL));
    drop(root);
    wait_until("no session", async || server.listener.sessions() == 0).await;
    enter(&server, "ann").await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn the_last_seats_are_for_superusers() {
    let server = server(8, "CREATE USER ann").await;
    let _others = enter_many(&server, "ann", 5).await;
    let reserved = "remaining connection slots are reserved for non-replication superuser connections";
    assert_eq!(enter(&server, "ann").await.unwrap_err(), pair("53300", reserved));
    let _superusers = enter_many(&server, "root", 3).await;
    assert_eq!(enter(&server, "root").await.unwrap_err(), pair("53300", FULL));
    server.stop().await;
}

#[tokio::test]
async fn roles_have_bounds_of_their_own() {
    let roles = "CREATE USER ann CONNECTION LIMIT 2; CREATE USER bob CONNECTION LIMIT 1;
        CREATE USER boss SUPERUSER CONNECTION LIMIT 0";
    let server = server(100, roles).await;
    let _open = enter_many(&server, "ann", 2).await;
    assert_eq!(enter(&server, "ann").await.unwrap_err(), pair("53300", "too many connections for role \"ann\""));
    enter(&server, "bob").await.unwrap();
    enter(&server, "boss").await.unwrap();
    server.stop().await;
}
