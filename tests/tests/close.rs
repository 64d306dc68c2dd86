//! A closed database leaves nothing behind: no thread, no file handle, no lock. Alone in its process, to count threads.

#![cfg(target_os = "linux")]

use quorate::Database;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

#[test]
fn close_leaves_no_thread_and_no_file_handle() {
    let directory = tempfile::tempdir().unwrap();
    let runtime = on_this_thread().unwrap();
    let before = threads().unwrap().len();
    runtime.block_on(async {
        for round in 0..2 {
            let db = Database::open(directory.path()).await.unwrap();
            db.execute("CREATE TABLE IF NOT EXISTS t (a INT PRIMARY KEY)", ()).await.unwrap();
            db.execute("INSERT INTO t VALUES ($1)", (round,)).await.unwrap();
            assert_eq!(db.query_one::<i32>("SELECT count(*) FROM t", ()).await.unwrap(), round + 1);
            db.close().await.unwrap();
            assert_eq!(handles_below(directory.path()).unwrap(), Vec::<PathBuf>::new());
        }
    });
    drop(runtime);
    // A database that was never closed releases its directory when the runtime ends.
    for _ in 0..2 {
        let count = on_this_thread().unwrap().block_on(async {
            let db = Database::open(directory.path()).await.unwrap();
            db.query_one::<i32>("SELECT count(*) FROM t", ()).await.unwrap()
        });
        assert_eq!(count, 2);
    }
    // The system lists a thread until it is gone whole; a worker of the LSM tree reports its end just before.
    let ended = async {
        while threads().unwrap().len() > before {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let ended =
        on_this_thread().unwrap().block_on(async { tokio::time::timeout(Duration::from_secs(10), ended).await });
    assert!(ended.is_ok(), "there were {before} threads, and now there are {:?}", threads().unwrap());
}

fn on_this_thread() -> std::io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}

/// The names of this process's threads.
fn threads() -> std::io::Result<Vec<String>> {
    // One that ends meanwhile has none.
    let names =
        entries("/proc/self/task")?.into_iter().filter_map(|thread| std::fs::read_to_string(thread.join("comm")).ok());
    Ok(names.collect())
}

fn entries(directory: &str) -> std::io::Result<Vec<PathBuf>> {
    std::fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect()
}

/// Open files of this process in a directory.
fn handles_below(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let targets = entries("/proc/self/fd")?.into_iter().filter_map(|link| std::fs::read_link(link).ok());
    Ok(targets.filter(|target| target.starts_with(directory)).collect())
}
