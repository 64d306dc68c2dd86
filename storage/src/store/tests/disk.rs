//! The real engine and log, reopened.

use super::world::{R, descriptor, proposing, put};
use crate::engine::{Engine, LsmEngine};
use crate::log::{DiskLog, LogSettings};
use crate::store::driver::step;
use crate::store::{OpenedStore, Store, StoreSettings};
use crate::{Command, Keyspace, NodeId, ProposalOutcome};
use std::path::Path;
use std::sync::Arc;

fn open(dir: &Path, log: &LogSettings) -> (OpenedStore, Arc<LsmEngine>) {
    let engine = Arc::new(LsmEngine::open(&dir.join("engine"), &Default::default()).unwrap());
    let log = Arc::new(DiskLog::open(&dir.join("log"), log).unwrap());
    (Store::open(NodeId(1), engine.clone(), log, StoreSettings::default()).unwrap(), engine)
}

/// Opens the store, expects `rows` rows, and adds ten of 10 kB each.
fn live_once(dir: &Path, log: &LogSettings, rows: usize) -> Arc<LsmEngine> {
    let (OpenedStore { mut store, mut applier, handle, .. }, engine) = open(dir, log);
    if rows == 0 {
        store.bootstrap(&[descriptor(&[1])]).unwrap();
    }
    step(&mut store, &mut applier, vec![]).unwrap();
    let view = handle.view(R).unwrap();
    assert_eq!(engine.scan(Keyspace::Data, &view.descriptor.span).count(), rows);
    for row in rows..rows + 10 {
        let ops = vec![put(&row.to_string(), &"v".repeat(10_000))];
        let command = Command { generation: 1, term: view.term, guards: vec![], ops, admin: None };
        let (event, mut answer) = proposing(R, command, None);
        step(&mut store, &mut applier, vec![event]).unwrap();
        assert!(matches!(answer.try_recv(), Ok(ProposalOutcome::Applied { .. })));
    }
    engine
}

#[test]
fn a_range_on_disk_is_found_again() {
    let dir = tempfile::tempdir().unwrap();
    for boot in 0..3 {
        live_once(dir.path(), &LogSettings::default(), boot * 10);
    }
}

#[test]
fn the_log_stays_short_though_no_life_logs_enough_for_a_checkpoint() {
    let dir = tempfile::tempdir().unwrap();
    let log = LogSettings { segment_bytes: 64 << 10, purge_bytes: 256 << 10, tail_bytes: 0, is_on_small_disk: false };
    for boot in 0..40 {
        // As a full memtable would be flushed.
        live_once(dir.path(), &log, boot * 10).persist().unwrap();
    }
    let files = std::fs::read_dir(dir.path().join("log")).unwrap().map(|file| file.unwrap().file_name());
    let files = files.filter(|name| name.to_string_lossy().contains(".raftlog")).count();
    assert!(files <= 16, "{files} files hold the log");
}
