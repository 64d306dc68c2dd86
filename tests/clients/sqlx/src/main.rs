//! sqlx as an application uses it: migrations from two connections at once, queries, savepoints, locks, COPY.

use sqlx::migrate::Migrator;
use sqlx::postgres::{PgAdvisoryLock, PgPool};
use sqlx::{Column, Connection, Executor, Row, TypeInfo};
use std::path::PathBuf;

type Outcome = Result<(), Box<dyn std::error::Error>>;

fn main() -> Outcome {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(run())
}

async fn run() -> Outcome {
    let pool = PgPool::connect(&std::env::var("DATABASE_URL")?).await?;
    let folder = PathBuf::from(std::env::args().nth(1).ok_or("name the folder of migrations")?);
    let (migrator, rival) = (Migrator::new(folder.clone()).await?, Migrator::new(folder).await?);
    let other = pool.clone();
    let beside = tokio::spawn(async move { rival.run(&other).await });
    migrator.run(&pool).await?;
    beside.await??;
    versions(&pool).await?;
    queries(&pool).await?;
    describe(&pool).await?;
    locks(&pool).await?;
    for target in [1, 0] {
        migrator.undo(&pool, target).await?;
        versions(&pool).await?;
    }
    Ok(())
}

async fn versions(pool: &PgPool) -> Outcome {
    let sql = "SELECT version, description, success FROM _sqlx_migrations ORDER BY version";
    println!("{:?}", sqlx::query_as::<_, (i64, String, bool)>(sql).fetch_all(pool).await?);
    Ok(())
}

async fn queries(pool: &PgPool) -> Outcome {
    let insert = "INSERT INTO account (name, tags, plan) VALUES ($1, $2, 'paid') RETURNING id";
    let mut outer = pool.begin().await?;
    let id: i64 = sqlx::query_scalar(insert).bind("ann").bind(["a", "b"]).fetch_one(&mut *outer).await?;
    let mut inner = outer.begin().await?;
    let twice = sqlx::query(insert).bind("ann").bind(["c"]).execute(&mut *inner).await.err().ok_or("no error")?;
    println!("{:?}", twice.as_database_error().map(|error| (error.kind(), error.constraint())));
    inner.rollback().await?;
    let mut copy = outer.copy_in_raw("COPY note (account, body) FROM STDIN (FORMAT csv)").await?;
    copy.send(format!("{id},first\n{id},\n").into_bytes()).await?;
    println!("copied {}", copy.finish().await?);
    outer.commit().await?;
    let sql = "SELECT tags, plan, body FROM account a JOIN note n ON n.account = a.id WHERE a.id = ANY ($1) ORDER BY n.id";
    for row in sqlx::query(sql).bind([id]).fetch_all(pool).await? {
        let (tags, plan): (Vec<String>, String) = (row.try_get(0)?, row.try_get_unchecked(1)?);
        println!("{tags:?} {plan} {:?}", row.try_get::<Option<String>, _>(2)?);
    }
    Ok(())
}

/// The `query!` macros ask the same when they are compiled.
async fn describe(pool: &PgPool) -> Outcome {
    let join = "SELECT a.id, n.id, n.body FROM account a LEFT JOIN note n ON n.account = a.id WHERE a.plan = $1";
    for sql in ["SELECT name, plan, tags, balance + 1 FROM account WHERE id = $1", join] {
        let described = pool.describe(sql).await?;
        for (at, column) in described.columns().iter().enumerate() {
            println!("{} {} nullable {:?}", column.name(), column.type_info().name(), described.nullable(at));
        }
    }
    Ok(())
}

async fn locks(pool: &PgPool) -> Outcome {
    let lock = PgAdvisoryLock::new("nightly report");
    let guard = lock.acquire(pool.acquire().await?).await?;
    println!("free while held: {}", lock.try_acquire(pool.acquire().await?).await?.is_left());
    guard.release_now().await?;
    println!("free afterwards: {}", lock.try_acquire(pool.acquire().await?).await?.is_left());
    Ok(())
}
