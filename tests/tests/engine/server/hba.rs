//! Access rules: their text, the function that replaces them, and logins. The shell's tests compare them with
//! PostgreSQL, and have the certificates.

use super::*;
use quorate::node::Network;
use quorate_exec::hba::{HbaRules, MAX_HBA_TEXT_BYTES};
use tokio::net::TcpSocket;

const ROLES: &str = "
    ALTER ROLE root PASSWORD 'pw';
    CREATE ROLE clerks;
    CREATE USER ann PASSWORD 'pw' IN ROLE clerks;
    CREATE USER boss SUPERUSER";
const ROOT_RULE: &str = "host all root 127.0.0.1/32 scram-sha-256";
const SET_RULES: &str = "SELECT quorate.set_hba_rules($1)";

async fn with_roles() -> Server {
    let server = Server::start().await;
    server.node.db().batch(ROLES).await.unwrap();
    server
}

/// Starts a node with a network.
async fn start_member(options: NodeOptions) -> Server {
    let node = Node::start(options.with_network(Network::loopback())).await.unwrap();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await;
    Server { node, listener: listener.unwrap() }
}

async fn set_rules(node: &Node, text: Option<&str>) {
    node.db().execute(SET_RULES, (text,)).await.unwrap();
}

/// Logs in from 127.0.0.`host`. The error is the SQLSTATE and the message, or says that a password is missing.
async fn log_in(listener: &Listener, host: u8, login: &str) -> Result<Client, String> {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, host], 0).into()).unwrap();
    let stream = socket.connect(listener.local_addr()).await.unwrap();
    let config: tokio_postgres::Config = format!("dbname=postgres {login}").parse().unwrap();
    let (client, connection) = config.connect_raw(stream, NoTls).await.map_err(|error| describe(&error))?;
    tokio::spawn(connection);
    Ok(client)
}

fn describe(error: &tokio_postgres::Error) -> String {
    let Some(told) = error.as_db_error() else { return format!("{error:?}") };
    format!("{} {} {}", told.code().code(), told.message(), told.detail().unwrap_or_default())
}

#[track_caller]
fn assert_fails<T>(outcome: Result<T, String>, words: &str) {
    let error = outcome.err().unwrap_or_else(|| panic!("no error with: {words}"));
    assert!(error.contains(words), "{error}");
}

async fn run(client: &Client, sql: &str) -> Result<(), String> {
    client.batch_execute(sql).await.map_err(|error| describe(&error))
}

#[test]
fn a_line_that_is_not_supported_fails_with_its_number() {
    let long_name = format!("host all {} all reject", "x".repeat(64));
    for (line, words) in [
        ("local all all scram-sha-256", "type \"local\""),
        ("hostgssenc all all all reject", "type \"hostgssenc\""),
        ("include other.conf", "type \"include\""),
        ("host,hostssl all all all reject", "multiple values specified for the connection type"),
        ("host", "ends before the database"),
        ("host all", "ends before the role"),
        ("host all all", "ends before the address"),
        ("host all all all # reject", "ends before the authentication method"),
        ("host all all 10.0.0.1", "ends before the mask"),
        ("host all all 10.0.0.1 reject", "invalid IP mask \"reject\""),
        ("host all all 10.0.0.1 ffff:: reject", "address and mask do not match"),
        ("host all all 10.0.0.0/33 reject", "invalid CIDR mask"),
        ("host all all ::/129 reject", "invalid CIDR mask"),
        ("host all all 10.0.0.0/ reject", "invalid CIDR mask"),
        ("host all all 010.0.0.0/8 reject", "invalid IP address"),
        ("host all all 10.0.0.0/8,11.0.0.0/8 reject", "multiple values specified for the address"),
        ("host all all db.example.com reject", "host names"),
        ("host all all samenet reject", "host names"),
        ("host all all \"all\" reject", "host names"),
        ("host replication all all reject", "database \"replication\""),
        ("host samerole all all reject", "database \"samerole\""),
        ("host @databases all all reject", "cannot be included"),
        ("host all \"/^a\" all reject", "regular expression"),
        ("host all + all reject", "a name is empty"),
        ("host all \"ann all reject", "a quote is not closed"),
        (&long_name, "longer than 63 bytes"),
        ("host all all all trust", "method \"trust\""),
        ("host all all all md5", "method \"md5\""),
        ("host all all all cert", "need the connection type hostssl"),
        ("hostnossl all all all scram-sha-256 clientcert=verify-full", "need the connection type hostssl"),
        ("hostssl all all all scram-sha-256 clientcert=verify-ca", "option \"clientcert\""),
        ("hostssl all all all cert map=people", "option \"map\""),
    ] {
        let error = HbaRules::parse(&format!("# first\r\nhost all all \\\n all reject\n\n{line}\n")).unwrap_err();
        let message = error.message();
        assert!(message.starts_with("line 5 of") && message.contains(words), "{line}: {message}");
        assert!(error.hint().is_some(), "{line}");
    }
    for empty in ["", " \n# host all all all reject", "# continued \\\nhost all all all reject"] {
        assert_eq!(HbaRules::parse(empty).unwrap_err().message(), "the access rules contain no entries");
    }
    let longest = format!("{ROOT_RULE}{}", " ".repeat(MAX_HBA_TEXT_BYTES - ROOT_RULE.len()));
    assert!(HbaRules::parse(&longest).is_ok());
    assert!(HbaRules::parse(&(longest + " ")).unwrap_err().message().contains("limited to 256 KiB"));
}

#[tokio::test]
async fn superusers_replace_and_read_the_rules() {
    let server = with_roles().await;
    let db = server.node.db();
    let text = "\u{feff}# ours\r\nhostssl a,\"b c\", sameuser +clerks,ann ::1/127 cert\r\n\
                hostnossl all \\\r\n all 10.1.0.0 255.255.0.0 reject";
    let stored = || db.query_one::<Option<String>>("SELECT quorate.hba_rules()", ());
    let rows = || db.query_one::<Option<String>>("SELECT string_agg(r::text, ' ') FROM pg_hba_file_rules r", ());
    assert_eq!((stored().await.unwrap(), rows().await.unwrap()), (None, None));

    let client = server.connect().await;
    set_rules(&server.node, Some(text)).await;
    assert!(db.execute(SET_RULES, ("host all all all trust",)).await.is_err());
    assert_eq!(stored().await.unwrap().as_deref(), Some(text));
    assert_eq!(
        rows().await.unwrap().unwrap(),
        "(2,hostssl,\"{a,\"\"b c\"\",sameuser}\",\"{+clerks,ann}\",::1,ffff:ffff:ffff:ffff:ffff:ffff:ffff:fffe,cert,\
         {clientcert=verify-full},) (3,hostnossl,{all},{all},10.1.0.0,255.255.0.0,reject,,)"
    );

    // The open session goes on, although the rules would refuse it.
    assert_fails(run(&client, "BEGIN READ ONLY; SELECT quorate.set_hba_rules(NULL)").await, "25006");
    run(&client, "ROLLBACK; GRANT pg_monitor, pg_read_all_data TO ann; SET ROLE ann").await.unwrap();
    for sql in ["SELECT quorate.set_hba_rules(NULL)", "SELECT quorate.hba_rules()", "TABLE pg_hba_file_rules"] {
        assert_fails(run(&client, sql).await, "42501");
    }
    run(&client, "RESET ROLE; GRANT SELECT ON pg_hba_file_rules TO clerks; SET ROLE ann").await.unwrap();
    run(&client, "TABLE pg_hba_file_rules; RESET ROLE; SELECT quorate.set_hba_rules(NULL)").await.unwrap();
    assert_eq!((stored().await.unwrap(), rows().await.unwrap()), (None, None));
    server.stop().await;
}

#[tokio::test]
async fn the_first_matching_rule_decides_even_on_a_trusting_listener() {
    let server = with_roles().await;
    let listener = &server.listener;
    let longest = "r".repeat(63);
    server.node.db().batch(&format!("CREATE USER {longest} PASSWORD 'pw' IN ROLE clerks")).await.unwrap();
    let rules = format!(
        "host all {longest} all reject\nhost all ann 127.0.0.3/32 reject
         host postgres +clerks 127.0.0.2/31 scram-sha-256"
    );
    set_rules(&server.node, Some(&rules)).await;

    let ann = "user=ann password=pw";
    log_in(listener, 2, ann).await.unwrap();
    assert_fails(log_in(listener, 2, "user=ann").await, "password missing");
    assert_fails(log_in(listener, 2, "user=ann password=wrong").await, "28P01");
    let place = "host \"127.0.0.3\", user \"ann\", database \"postgres\", no encryption";
    assert_fails(log_in(listener, 3, ann).await, &format!("28000 pg_hba.conf rejects connection for {place}"));
    assert_fails(log_in(listener, 4, ann).await, "28000 no pg_hba.conf entry");
    assert_fails(log_in(listener, 2, "user=ann password=pw dbname=template1").await, "no pg_hba.conf entry");
    assert_fails(log_in(listener, 2, "user=root password=pw").await, "no pg_hba.conf entry");
    // The catalog would find the role under this longer name.
    assert_fails(log_in(listener, 2, &format!("user={longest}x password=pw")).await, "rejects connection");

    // Other changes of the catalog keep the rules, and memberships count at once.
    server.node.db().batch("REVOKE clerks FROM ann").await.unwrap();
    assert_fails(log_in(listener, 2, ann).await, "no pg_hba.conf entry");
    set_rules(&server.node, None).await;
    log_in(listener, 4, "user=ann").await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn rules_that_would_lock_their_caller_out_are_refused() {
    let server = with_roles().await;
    let set = async |client: &Client, before: &str, text: &str| {
        run(client, &format!("{before}; SELECT quorate.set_hba_rules('{text}')")).await
    };
    let root = server.connect().await;
    for (text, words) in [
        ("host all root 127.0.0.2/32 scram-sha-256", "no pg_hba.conf entry"),
        ("host other root all scram-sha-256", "no pg_hba.conf entry"),
        ("hostssl all root all scram-sha-256", "no encryption"),
        ("host all +clerks all scram-sha-256", "no pg_hba.conf entry"),
        ("host all all all reject\nhost all all all scram-sha-256", "rejects connection"),
    ] {
        assert_fails(set(&root, "", text).await, words);
    }

    // The role that has logged in counts, with what is committed about it.
    let boss = log_in(&server.listener, 1, "user=boss").await.unwrap();
    for change in ["SET ROLE root", "SET SESSION AUTHORIZATION root"] {
        assert_fails(set(&boss, change, ROOT_RULE).await, "55000 these access rules would lock their caller out");
    }
    let for_all = "host all all all scram-sha-256";
    assert_fails(set(&boss, "ALTER ROLE boss PASSWORD 'pw'", for_all).await, "\"boss\" has no valid password");
    run(&boss, "ALTER ROLE boss PASSWORD 'pw' VALID UNTIL '2001-01-01'").await.unwrap();
    assert_fails(set(&boss, "", for_all).await, "\"boss\" has no valid password");
    log_in(&server.listener, 9, "user=boss").await.unwrap();

    set(&root, "SET ROLE boss", ROOT_RULE).await.unwrap();
    log_in(&server.listener, 1, "user=root password=pw").await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn trust_in_loopback_is_the_way_back() {
    let server = start_member(NodeOptions::memory()).await;
    server.node.db().batch(ROLES).await.unwrap();
    set_rules(&server.node, Some("host all all all reject")).await;
    assert_fails(log_in(&server.listener, 1, "user=root").await, "rejects connection");
    let mut options = ServerOptions::default();
    options.trust_loopback = true;
    let way_back = Listener::bind(([127, 0, 0, 1], 0).into(), server.node.gateway(), options).await.unwrap();
    let client = log_in(&way_back, 1, "user=root").await.unwrap();
    client.execute(SET_RULES, &[&"host all root 127.0.0.2/32 scram-sha-256"]).await.unwrap();
    log_in(&server.listener, 2, "user=root password=pw").await.unwrap();
    let warning = "SELECT message FROM quorate.warnings WHERE kind = 'passwords'";
    let warning: String = client.query_one(warning, &[]).await.unwrap().get(0);
    assert!(warning.contains("although the cluster has access rules"), "{warning}");
    way_back.shutdown(Duration::ZERO).await;
    server.stop().await;
}

#[tokio::test]
async fn stored_rules_that_are_damaged_admit_nobody() {
    let server = with_roles().await;
    let client = server.node.gateway().client.clone();
    let mut txn = client.begin(quorate_txn::TxnOptions::default()).await.unwrap();
    txn.put(vec![quorate_storage::keys::CATALOG_PREFIX, 0xf0, b'h'], b"host all all all scram\xfe".to_vec());
    quorate_exec::catalog::write_change_stamp(&client, &mut txn, u32::MAX);
    txn.commit().await.unwrap();
    assert_fails(log_in(&server.listener, 1, "user=root password=pw").await, "no pg_hba.conf entry");
    set_rules(&server.node, Some(ROOT_RULE)).await;
    log_in(&server.listener, 1, "user=root password=pw").await.unwrap();
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn nodes_that_join_or_restart_obey_the_rules_from_their_first_client() {
    let directory = tempfile::tempdir().unwrap();
    let first = start_member(NodeOptions::directory(directory.path())).await;
    first.node.db().batch(ROLES).await.unwrap();
    set_rules(&first.node, Some(ROOT_RULE)).await;
    first.stop().await;

    let first = start_member(NodeOptions::directory(directory.path())).await;
    assert_fails(log_in(&first.listener, 2, "user=root").await, "no pg_hba.conf entry");
    let second = start_member(NodeOptions::memory().joining(first.node.create_join_token().await.unwrap())).await;
    assert_fails(log_in(&second.listener, 2, "user=root").await, "no pg_hba.conf entry");
    for (host, changing, other) in [(2, &first, &second), (3, &second, &first), (4, &first, &second)] {
        set_rules(&changing.node, Some(&format!("host all root 127.0.0.{host}/32 scram-sha-256"))).await;
        assert_fails(log_in(&other.listener, host - 1, "user=root").await, "no pg_hba.conf entry");
        log_in(&other.listener, host, "user=root password=pw").await.unwrap();
    }
    for server in [second, first] {
        server.node.kill().await;
    }
}
