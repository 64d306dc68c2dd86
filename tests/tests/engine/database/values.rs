//! Rust values as parameters and as columns.

use quorate::{Database, ErrorKind, FromValue, IntoValue, SqlState};
use std::fmt::Debug;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Each direction is compared with the text, so that two mistakes cannot cancel out.
async fn both_ways<T>(db: &Database, value: T, ty: &str, text: &str)
where
    T: IntoValue + FromValue + Clone + Debug + PartialEq + Send,
{
    let sql = format!("SELECT $1::{ty}, '{text}'::{ty}");
    assert_eq!(db.query_one::<(String, T)>(sql, (value.clone(),)).await.unwrap(), (text.to_owned(), value));
}

async fn unreadable<T: FromValue + Debug>(db: &Database, expression: &str) {
    let error = db.query_one::<T>(format!("SELECT {expression}"), ()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Decode, "{expression}");
}

async fn out_of_range(db: &Database, value: impl IntoValue + Send, ty: &str) {
    let error = db.execute(format!("SELECT $1::{ty}"), (value,)).await.unwrap_err();
    assert!(error.message().contains("out of range"), "{error}");
}

#[tokio::test]
async fn the_wanted_type_decides() {
    let db = super::accounts().await;
    let any = "SELECT count(*) FROM account WHERE id = ANY($1)";
    assert_eq!(db.query_one::<usize>(any, (Vec::<i32>::new(),)).await.unwrap(), 0);
    assert_eq!(db.query_one::<usize>(any, (&[1_usize, 9][..],)).await.unwrap(), 1);
    assert_eq!(db.query_one::<usize>(any, (["1", "2"],)).await.unwrap(), 2);
    both_ways(&db, vec![0_u8, 255], "bytea", "\\x00ff").await;
    both_ways(&db, Some(Vec::<u8>::new()), "bytea", "\\x").await;
    both_ways(&db, vec![0_u8, 255], "int[]", "{0,255}").await;
    both_ways(&db, vec![vec![1_u8]], "bytea[]", r#"{"\\x01"}"#).await;
    both_ways(&db, vec![None::<i64>], "int[]", "{NULL}").await;
    both_ways(&db, i128::MIN, "numeric", &i128::MIN.to_string()).await;
    both_ways(&db, UNIX_EPOCH - Duration::from_millis(500), "timestamptz", "1969-12-31 23:59:59.5+00").await;
    both_ways(&db, Duration::from_secs(90), "interval", "00:01:30").await;
    assert_eq!(db.query_one::<String>("SELECT $1::int8[]", ([[1, 2], [3, 4]],)).await.unwrap(), "{{1,2},{3,4}}");
    out_of_range(&db, u64::MAX, "int8").await;
    out_of_range(&db, Duration::MAX, "interval").await;
    unreadable::<Vec<i32>>(&db, "'a'::bytea").await;
    unreadable::<Duration>(&db, "interval '1 month'").await;
    unreadable::<SystemTime>(&db, "timestamptz '-infinity'").await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn values_decide_each_time_where_the_text_does_not() {
    let db = Database::in_memory().await.unwrap();
    let tx = db.begin().await.unwrap();
    assert_eq!(tx.query_one::<f64>("SELECT $1 + $2", (1, 2)).await.unwrap(), 3.0);
    assert_eq!(tx.query_one::<f64>("SELECT $1 + $2", (1.25, 2)).await.unwrap(), 3.25);
    let sum = "SELECT sum(n) FROM unnest($1) AS n";
    assert_eq!(tx.query_one::<Option<i64>>(sum, (Vec::<i32>::new(),)).await.unwrap(), None);
    assert_eq!(tx.query_one::<i64>(sum, ([1, 2],)).await.unwrap(), 3);
    tx.commit().await.unwrap();
    db.close().await.unwrap();
}

#[tokio::test]
async fn any_column_is_a_string_as_its_session_prints_it() {
    let db = super::accounts().await;
    let session = db.session().await.unwrap();
    session.batch("SET TIME ZONE 2").await.unwrap();
    let sql = "SELECT 1.50, 'account'::regclass, ARRAY[timestamptz '2024-01-01 00:00Z'], NULL::int";
    let expected = ("1.50".to_owned(), "account".to_owned(), vec!["2024-01-01 02:00:00+02".to_owned()], None::<String>);
    assert_eq!(session.query_opt(sql, ()).await.unwrap(), Some(expected.clone()));
    assert_eq!(session.query(sql, ()).await.unwrap().next().await.unwrap(), Some(expected));
    unreadable::<String>(&db, "NULL::int").await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn enums_and_wrappers_are_derived() {
    #[derive(Clone, Debug, PartialEq, FromValue, IntoValue)]
    #[quorate(rename_all = "snake_case")]
    enum State {
        OnHold,
        #[quorate(rename = "done")]
        Closed,
    }
    #[derive(Clone, Debug, PartialEq, FromValue, IntoValue)]
    #[repr(u8)]
    enum Level {
        Low = 3,
        High,
    }
    #[derive(Clone, Debug, PartialEq, FromValue, IntoValue)]
    struct Id(i64);

    let db = Database::in_memory().await.unwrap();
    both_ways(&db, vec![State::OnHold, State::Closed], "text[]", "{on_hold,done}").await;
    both_ways(&db, State::Closed, "char(6)", "done  ").await;
    both_ways(&db, vec![Level::Low, Level::High], "int[]", "{3,4}").await;
    both_ways(&db, Id(7), "int", "7").await;
    unreadable::<Level>(&db, "5").await;
    let unknown = db.query_one::<State>("SELECT 'lost'", ()).await.unwrap_err();
    assert_eq!(unknown.detail(), Some("The value is \"lost\"."));
    assert!(
        db.execute("SELECT $1::int", (State::Closed,)).await.unwrap_err().is(SqlState::INVALID_TEXT_REPRESENTATION)
    );
    db.close().await.unwrap();
}

#[tokio::test]
async fn chrono_goes_both_ways() {
    use chrono::{FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta};
    let db = Database::in_memory().await.unwrap();
    let moment = NaiveDate::from_ymd_opt(1968, 2, 29).unwrap().and_hms_micro_opt(13, 5, 6, 7).unwrap();
    both_ways(&db, moment.date(), "date", "1968-02-29").await;
    both_ways(&db, moment.time(), "time", "13:05:06.000007").await;
    both_ways(&db, moment, "timestamp", "1968-02-29 13:05:06.000007").await;
    both_ways(&db, moment.and_utc(), "timestamptz", "1968-02-29 13:05:06.000007+00").await;
    let east = moment.and_local_timezone(FixedOffset::east_opt(3600).unwrap()).unwrap();
    both_ways(&db, east, "timestamptz", "1968-02-29 12:05:06.000007+00").await;
    both_ways(&db, TimeDelta::milliseconds(-1500), "interval", "-00:00:01.5").await;
    out_of_range(&db, vec![NaiveDate::MIN], "date[]").await;
    out_of_range(&db, NaiveDateTime::MIN, "timestamp").await;
    unreadable::<NaiveDate>(&db, "date '-infinity'").await;
    unreadable::<NaiveTime>(&db, "time '24:00'").await;
    unreadable::<NaiveDateTime>(&db, "now()").await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn time_goes_both_ways() {
    use time::{Date, Month, Time, UtcOffset};
    let db = Database::in_memory().await.unwrap();
    let moment = Date::from_calendar_date(1968, Month::February, 29).unwrap().with_hms_micro(13, 5, 6, 7).unwrap();
    both_ways(&db, moment.date(), "date", "1968-02-29").await;
    both_ways(&db, moment.time(), "time", "13:05:06.000007").await;
    both_ways(&db, moment, "timestamp", "1968-02-29 13:05:06.000007").await;
    let east = moment.assume_offset(UtcOffset::from_hms(1, 0, 0).unwrap());
    both_ways(&db, east, "timestamptz", "1968-02-29 12:05:06.000007+00").await;
    both_ways(&db, time::Duration::milliseconds(-1500), "interval", "-00:00:01.5").await;
    out_of_range(&db, Date::MIN, "date").await;
    unreadable::<Date>(&db, "date 'infinity'").await;
    unreadable::<Time>(&db, "time '24:00'").await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn jiff_goes_both_ways() {
    use jiff::{SignedDuration, Span, civil, tz};
    let db = Database::in_memory().await.unwrap();
    let moment = civil::date(1968, 2, 29).at(13, 5, 6, 7000);
    both_ways(&db, moment.date(), "date", "1968-02-29").await;
    both_ways(&db, moment.time(), "time", "13:05:06.000007").await;
    both_ways(&db, moment, "timestamp", "1968-02-29 13:05:06.000007").await;
    both_ways(&db, tz::offset(1).to_timestamp(moment).unwrap(), "timestamptz", "1968-02-29 12:05:06.000007+00").await;
    both_ways(&db, SignedDuration::from_millis(-1500), "interval", "-00:00:01.5").await;
    let span = -Span::new().years(1).days(3).minutes(4);
    let (text, back): (String, Span) = db.query_one("SELECT $1::interval, $1::interval", (span,)).await.unwrap();
    assert_eq!((text.as_str(), back.fieldwise()), ("-1 years -3 days -00:04:00", span.fieldwise()));
    unreadable::<Span>(&db, "interval '1 month -1 day'").await;
    unreadable::<civil::DateTime>(&db, "timestamp '-infinity'").await;
    unreadable::<civil::Time>(&db, "time '24:00'").await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn decimals_are_never_rounded() {
    use rust_decimal::Decimal;
    let db = Database::in_memory().await.unwrap();
    both_ways(&db, Decimal::new(-1250, 2), "numeric", "-12.50").await;
    both_ways(&db, Decimal::MAX, "numeric", "79228162514264337593543950335").await;
    assert_eq!(db.query_one::<Decimal>("SELECT 10::numeric(60, 40)", ()).await.unwrap(), Decimal::TEN);
    for expression in ["'NaN'::numeric", "1e30", "1 + 1e-30"] {
        unreadable::<Decimal>(&db, expression).await;
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn named_types_are_text_to_a_program() {
    use quorate::sql::types::Type;
    let db = super::accounts().await;
    let types = "CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN small AS int CHECK (VALUE < 9);
        CREATE TYPE visit AS (mood mood, guests small)";
    db.batch(types).await.unwrap();
    both_ways(&db, "ok".to_owned(), "mood", "ok").await;
    both_ways(&db, vec![Some("ok".to_owned()), None], "mood[]", "{ok,NULL}").await;
    both_ways(&db, 5, "small", "5").await;
    both_ways(&db, "(sad,2)".to_owned(), "visit", "(sad,2)").await;
    both_ways(&db, "10.0.0.1/8".to_owned(), "inet", "10.0.0.1/8").await;
    both_ways(&db, "{[1,3)}".to_owned(), "int4multirange", "{[1,3)}").await;
    both_ways(&db, vec!["empty".to_owned()], "numrange[]", "{empty}").await;
    both_ways(&db, "$1.50".to_owned(), "money", "$1.50").await;
    both_ways(&db, "<a/>".to_owned(), "xml", "<a/>").await;
    let added = "CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE COLLATION plain FROM \"C\"";
    db.batch(added).await.unwrap();
    both_ways(&db, r#""a"=>NULL"#.to_owned(), "hstore", r#""a"=>NULL"#).await;
    both_ways(&db, vec!["a.b".to_owned()], "ltree[]", "{a.b}").await;
    db.batch("CREATE EXTENSION vector").await.unwrap();
    both_ways(&db, vec![0.1_f32, -2.0], "vector(2)", "[0.1,-2]").await;
    both_ways(&db, Some(vec![0.5_f32]), "halfvec", "[0.5]").await;
    both_ways(&db, vec![0.1_f32, -2.0], "real[]", "{0.1,-2}").await;
    both_ways(&db, "[1,2]".to_owned(), "vector", "[1,2]").await;
    out_of_range(&db, vec![1e5_f32], "halfvec").await;
    let collated = db.prepare("SELECT $1::text COLLATE plain").await.unwrap();
    assert_eq!(collated.columns()[0].ty, Type::Text);
    let later = db.prepare("SELECT $1::mood WHERE $1 > 'sad'::mood").await.unwrap();
    assert_eq!((later.param_types(), &later.columns()[0].ty), (&[Type::Text][..], &Type::Text));
    let unknown = db.execute(&later, ("glad",)).await.unwrap_err();
    assert!(unknown.is(SqlState::INVALID_TEXT_REPRESENTATION), "{unknown}");
    db.batch("ALTER TYPE mood ADD VALUE 'glad'").await.unwrap();
    assert_eq!(db.query_one::<quorate::Value>(&later, ("glad",)).await.unwrap(), quorate::Value::text("glad"));
    let refused = db.execute("SELECT $1::visit", ("(ok,9)",)).await.unwrap_err();
    assert!(refused.is(SqlState::CHECK_VIOLATION), "{refused}");
}
