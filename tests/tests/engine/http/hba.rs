//! The access rules over HTTP.

use super::{ask, listen, log_in, page, status};
use quorate::Node;
use quorate_function::encode::base64_encode;

const LOGIN: &str = "POST /login HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost";

async fn set_rules(node: &Node, text: &str) {
    node.db().execute("SELECT quorate.set_hba_rules($1)", (text,)).await.unwrap();
}

#[tokio::test]
async fn the_rules_apply_to_logins_cookies_and_the_databases_of_pages() {
    let (node, listener) = listen("127.0.0.1:0").await;
    node.db().batch("CREATE USER ann PASSWORD 'x'").await.unwrap();
    node.db().batch("CREATE DATABASE shop").await.unwrap();
    set_rules(&node, "host postgres ann 127.0.0.1/32 scram-sha-256").await;
    let form = "role=ann&database=postgres&password=x";
    let cookie = log_in(&listener, form).await;
    assert!(!page(&listener, "/statements", &cookie).await.contains("pg_hba.conf"));
    for path in ["/statements?db=shop", "/statements?db=missing"] {
        assert!(page(&listener, path, &cookie).await.contains("no pg_hba.conf entry"), "{path}");
    }
    assert_eq!(status(&listener, LOGIN, "role=ann&database=shop&password=x").await, 403);

    for rules in
        ["host all ann 127.0.0.2/32 scram-sha-256", "hostssl all ann all scram-sha-256", "host all all all reject"]
    {
        set_rules(&node, rules).await;
        assert!(page(&listener, "/nodes", &cookie).await.starts_with("HTTP/1.1 303"), "{rules}");
        // A refused visitor does not learn whether its password is right.
        for form in [form, "role=ann&database=postgres&password=wrong"] {
            let answer = ask(&listener, LOGIN, form).await;
            assert!(answer.starts_with("HTTP/1.1 403") && answer.contains("pg_hba.conf"), "{rules}: {answer}");
        }
    }

    // The operator's one-time address still works on loopback, and so do requests that name no role.
    let ticket = format!("ticket={}", listener.key().login_url().split_once('#').unwrap().1);
    let shown = page(&listener, "/nodes", &log_in(&listener, &ticket).await).await;
    assert!(shown.starts_with("HTTP/1.1 200") && !shown.contains("pg_hba.conf"), "{shown}");
    for path in ["/readyz", "/metrics"] {
        assert_eq!(status(&listener, &format!("GET {path} HTTP/1.1\r\nHost: localhost"), "").await, 200);
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_rules_apply_to_the_password_for_metrics() {
    let (node, listener) = listen("0.0.0.0:0").await;
    node.db().batch("CREATE USER a PASSWORD 'b' IN ROLE pg_monitor").await.unwrap();
    let head = format!("GET /metrics HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {}", base64_encode(b"a:b"));
    for (rules, expected) in [
        ("host postgres +pg_monitor 127.0.0.1/32 scram-sha-256", 200),
        ("host other all all scram-sha-256", 403),
        ("host all all 10.0.0.0/8 scram-sha-256", 403),
    ] {
        set_rules(&node, rules).await;
        assert_eq!(status(&listener, &head, "").await, expected, "{rules}");
    }
    node.shutdown().await.unwrap();
}
