//! Structs as rows and as parameters, JSON, addresses, and rows for serde.

use super::database;
use quorate::convert::Json;
use quorate::{ColumnMap, ErrorKind, FromRow, IntoValue, Params, Row, params, positional};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Prefs {
    theme: String,
    limit: u64,
}

#[derive(Debug, PartialEq, FromRow, Params)]
struct Address {
    city: String,
    zip: Option<i32>,
}

#[derive(Debug, PartialEq, FromRow, Params)]
struct User {
    #[quorate(flatten)]
    address: Option<Address>,
    #[quorate(rename = "user_id")]
    id: i64,
    #[quorate(skip)]
    cache: Vec<std::time::Instant>,
    #[quorate(json)]
    prefs: Prefs,
    #[quorate(json, default)]
    old: Option<Prefs>,
    #[quorate(default)]
    r#type: String,
}

const USERS: &str =
    "CREATE TABLE users (user_id int PRIMARY KEY, city text, zip int, prefs jsonb, old json, type text)";

fn user(id: i64, city: Option<&str>) -> User {
    let prefs = Prefs { theme: "dark".to_owned(), limit: u64::MAX };
    let address = city.map(|city| Address { city: city.to_owned(), zip: None });
    User { address, id, cache: Vec::new(), old: city.map(|_| prefs.clone()), prefs, r#type: "admin".to_owned() }
}

#[tokio::test]
async fn one_struct_is_written_and_read() {
    let db = database(USERS).await;
    let users = [user(1, Some("Oslo")), user(2, None), user(3, None), user(4, Some("Rome"))];
    let insert = "INSERT INTO users VALUES (:user_id, :city, :zip, :prefs, :old, :type)";
    db.execute(insert, &users[0]).await.unwrap();
    db.execute(insert, user(2, None)).await.unwrap();
    db.insert_all("users", &[], &users[2..]).await.unwrap();
    // Stored rows and computed rows are read in different ways.
    for sql in ["SELECT * FROM users", "SELECT * FROM users ORDER BY user_id + 0"] {
        assert_eq!(db.query_all::<User>(sql, ()).await.unwrap(), users);
    }
    assert_eq!(db.query_one::<i64>("SELECT count(old) FROM users", ()).await.unwrap(), 2);

    let some = "SELECT user_id, city, zip, prefs FROM users WHERE user_id = :user_id";
    let found: User = db.query_one(some, &users[1]).await.unwrap();
    assert_eq!(found, User { r#type: String::new(), ..user(2, None) });
    let missing = db.execute("SELECT :cache", &users[0]).await.unwrap_err();
    assert_eq!(missing.message(), "parameter :cache was not given");
    let unused = db.execute("SELECT :a", params! { a: 1, b: 2 }).await.unwrap_err();
    assert_eq!(unused.message(), "the statement has no parameter :b");
}

#[tokio::test]
async fn a_struct_may_be_generic_borrow_and_lack_clone() {
    #[derive(IntoValue)]
    struct Token(i32);

    #[derive(Params)]
    struct Search<'a, T: IntoValue> {
        text: &'a str,
        token: T,
    }
    let db = database("").await;
    let sql = "SELECT :text::text || :token::int";
    assert_eq!(db.query_one::<String>(sql, Search { text: "a", token: Token(1) }).await.unwrap(), "a1");
    assert_eq!(db.query_one::<String>(sql, &Search { text: "b", token: 2 }).await.unwrap(), "b2");
}

#[tokio::test]
async fn flattened_fields_share_columns_but_refuse_ambiguous_ones() {
    #[derive(Debug, PartialEq)]
    struct ByHand(i32);

    impl FromRow for ByHand {
        fn resolve(columns: &[quorate::session::ColumnDesc]) -> quorate::Result<ColumnMap> {
            ColumnMap::by_name(columns, &["zip"])
        }

        fn from_row(mut row: Row, map: &ColumnMap) -> quorate::Result<ByHand> {
            row.take(map.position(0)).map(ByHand)
        }
    }

    #[derive(Debug, FromRow)]
    struct Joined {
        #[quorate(flatten)]
        by_hand: ByHand,
        #[quorate(flatten)]
        address: Address,
        zip: i32,
    }
    let db = database("").await;
    let joined: Joined = db.query_one("SELECT 'Oslo' AS city, 7 AS zip", ()).await.unwrap();
    assert_eq!((joined.by_hand, joined.address.zip, joined.zip), (ByHand(7), Some(7), 7));
    let twice = db.query_one::<Joined>("SELECT 'Oslo' AS city, 7 AS zip, 'Rome' AS city", ()).await.unwrap_err();
    assert_eq!(twice.message(), "the result has two columns named \"city\"");
}

#[tokio::test]
async fn json_keeps_null_apart_and_its_errors_name_the_place() {
    let db = database("").await;
    let nulls = (None::<Json<i32>>, Json(None::<i32>), vec![Json([1]), Json([2])]);
    let read: (Option<Json<i32>>, Json<Option<i32>>, Vec<Json<[i32; 1]>>) =
        db.query_one("SELECT $1::jsonb, $2::jsonb, $3::jsonb[]", &nulls).await.unwrap();
    assert_eq!(read, nulls);

    let error = db.query_one::<Option<Json<Prefs>>>(r#"SELECT '{"theme": "x"}'::jsonb AS p"#, ()).await.unwrap_err();
    assert_eq!((error.kind(), error.column()), (ErrorKind::Decode, Some("p")));
    assert!(error.message().contains("Prefs>: missing field `limit`"), "{error}");

    let unwritable = Json(BTreeMap::from([((1, 2), 3)]));
    for sql in ["SELECT $1::json", "SELECT $1::jsonb", "SELECT $1::text", "SELECT $1"] {
        let error = db.execute(sql, (&unwritable,)).await.unwrap_err();
        assert_eq!(error.message(), "parameter $1 cannot be written as JSON: key must be a string");
    }
}

#[tokio::test]
async fn a_positional_list_grows_at_run_time() {
    let db = database("").await;
    let mut list = positional![1, "a", None::<bool>];
    list.push(2.5);
    let sql = format!("SELECT concat($1::int, $2::text, $3::bool, ${}::float8)", list.len());
    assert_eq!(db.query_one::<String>(&sql, &list).await.unwrap(), "1a2.5");
    assert_eq!(db.query_one::<i32>("SELECT 1", positional![]).await.unwrap(), 1);
}

#[tokio::test]
async fn addresses_are_hosts() {
    let db = database("CREATE TABLE host (one inet, many inet[])").await;
    let many: Vec<IpAddr> = ["10.0.0.1", "::1", "::ffff:1.2.3.4"].map(|text| text.parse().unwrap()).into();
    db.execute("INSERT INTO host VALUES ($1, $2)", (Ipv4Addr::LOCALHOST, &many)).await.unwrap();
    let read = db.query_one("SELECT one, many, many[2]::cidr FROM host WHERE $1 = ANY(many)", (many[0],)).await;
    assert_eq!(read.ok(), Some((Ipv4Addr::LOCALHOST, many, Ipv6Addr::LOCALHOST)));
    for network in ["10.0.0.1/8", "2001:db8::/32"] {
        assert_eq!(db.query_one::<IpAddr>("SELECT $1::inet", (network,)).await.unwrap_err().kind(), ErrorKind::Decode);
    }
}

#[tokio::test]
async fn a_row_is_serialized_as_to_json_writes_it() {
    let db = database("CREATE TYPE pair AS (a int, b date)").await;
    let session = db.session().await.unwrap();
    session.batch("SET timezone = 'Asia/Tokyo'; SET datestyle = German").await.unwrap();
    let select = r#"SELECT 1 AS z, 0.1::real AS f, 'NaN'::float8 AS nan, true AS t, NULL AS n, 'x'::char(2) AS c,
        '{{1,2},{3,NULL}}'::int[] AS m, '{}'::text[] AS e, '\x01'::bytea AS b, (1, '2024-02-29')::pair AS p,
        '2024-02-29 12:00Z'::timestamptz AS at, '1 day'::interval AS i, '::1'::inet AS ip,
        '{"b":[1.5,"\n"],"a":null}'::json AS j, '{"k":true}'::jsonb->'k' AS k"#;
    let row: Row = session.query_one(select, ()).await.unwrap();
    let expected: String = session.query_one(format!("SELECT to_json(r) FROM ({select}) r"), ()).await.unwrap();
    assert_eq!(serde_json::to_string(&row).unwrap(), expected);

    let exact = "SELECT 1.10 AS n, '[1.10, 18446744073709551615, 0.12345678901234567890123]'::jsonb AS j";
    let row: Row = db.query_one(exact, ()).await.unwrap();
    let expected = r#"{"n":"1.10","j":[1.1,18446744073709551615,"0.12345678901234567890123"]}"#;
    assert_eq!(serde_json::to_string(&row).unwrap(), expected);

    let twice: Row = db.query_one("SELECT 1 AS a, 2 AS a", ()).await.unwrap();
    assert!(serde_json::to_string(&twice).unwrap_err().to_string().contains("two columns named \"a\""));
}
