//! The terminals: each draws, runs and retries transactions until time is up.

use super::random::{NurandConstants, TerminalRandom};
use super::transactions::{TransactionAttempt, TransactionInput, TransactionKind, TransactionOutcome};
use super::{Options, TerminalPacing, procedures};
use crate::target::{Connection, Target, TargetError};
use hdrhistogram::Histogram;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Microseconds between 1970-01-01 and 2000-01-01.
const EPOCH_2000_UNIX_MICROS: u64 = 946_684_800_000_000;
/// The pause of a terminal whose transaction was refused for a full disk, so that it does not spin until there is room.
const FULL_DISK_PAUSE: Duration = Duration::from_millis(100);

/// The results of one type of transaction.
#[derive(Debug, Clone)]
pub struct TransactionTypeResults {
    /// Latencies of committed and rolled back executions, microseconds.
    pub latency: Histogram<u64>,
    pub committed: u64,
    /// Rolled back as the specification requires.
    pub rolled_back: u64,
    /// Attempts that failed and ran again.
    pub retries: u64,
    /// Executions given up, by SQLSTATE.
    pub errors: BTreeMap<String, u64>,
}

/// The results of a run.
#[derive(Debug, Clone)]
pub struct RunResults {
    /// By type, in the order of [`TransactionKind::ALL`].
    pub types: Vec<TransactionTypeResults>,
    /// Retried failures by SQLSTATE.
    pub retried: BTreeMap<String, u64>,
    /// COMMITs whose outcome is unknown.
    pub ambiguous: u64,
    /// Measured seconds.
    pub seconds: f64,
    /// New orders committed from the first statement on, ramp included.
    pub all_new_orders: u64,
    /// Orders delivered from the first statement on, ramp included.
    pub all_deliveries: u64,
    /// The text of the first error for which a transaction was given up, if any.
    pub first_error: Option<String>,
}

/// Counters of a run in progress, for a display.
#[derive(Debug, Default)]
pub struct LiveCounters {
    types: [LiveTypeCounters; 5],
    stop: AtomicBool,
}

/// Counters of one type.
#[derive(Debug, Default)]
pub struct LiveTypeCounters {
    /// Committed so far.
    pub committed: AtomicU64,
    /// Retried so far.
    pub retries: AtomicU64,
    /// Given up so far.
    pub errors: AtomicU64,
    /// Sum of latencies, microseconds.
    pub latency: AtomicU64,
}

impl LiveCounters {
    /// Counters by type, in the order of [`TransactionKind::ALL`].
    pub fn types(&self) -> &[LiveTypeCounters; 5] {
        &self.types
    }

    /// Ends the run early; what was measured so far is reported.
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

impl TransactionTypeResults {
    fn new() -> Result<TransactionTypeResults, TargetError> {
        let latency = Histogram::new_with_bounds(1, 3_600_000_000, 3)
            .map_err(|error| TargetError::new("XX000", error.to_string()))?;
        Ok(TransactionTypeResults { latency, committed: 0, rolled_back: 0, retries: 0, errors: BTreeMap::new() })
    }
}

impl RunResults {
    fn new() -> Result<RunResults, TargetError> {
        Ok(RunResults {
            types: (0..TransactionKind::ALL.len()).map(|_| TransactionTypeResults::new()).collect::<Result<_, _>>()?,
            retried: BTreeMap::new(),
            ambiguous: 0,
            seconds: 0.0,
            all_new_orders: 0,
            all_deliveries: 0,
            first_error: None,
        })
    }

    fn merge(&mut self, other: RunResults) {
        for (mine, theirs) in self.types.iter_mut().zip(other.types) {
            // Same bounds on both sides, so that adding cannot fail.
            mine.latency.add(&theirs.latency).unwrap_or_default();
            mine.committed += theirs.committed;
            mine.rolled_back += theirs.rolled_back;
            mine.retries += theirs.retries;
            add_counts(&mut mine.errors, theirs.errors);
        }
        add_counts(&mut self.retried, other.retried);
        self.ambiguous += other.ambiguous;
        self.all_new_orders += other.all_new_orders;
        self.all_deliveries += other.all_deliveries;
        self.first_error = self.first_error.take().or(other.first_error);
    }

    /// New orders per minute of the measured time.
    pub fn new_orders_per_minute(&self) -> f64 {
        self.types[0].committed as f64 * 60.0 / self.seconds.max(1e-9)
    }

    /// Failed attempts and errors as a share of all attempts.
    pub fn abort_share(&self) -> f64 {
        let retries: u64 = self.types.iter().map(|of| of.retries).sum();
        let done: u64 = self.types.iter().map(|of| of.committed + of.rolled_back).sum();
        retries as f64 / (retries + done).max(1) as f64
    }
}

fn add_counts(into: &mut BTreeMap<String, u64>, from: BTreeMap<String, u64>) {
    for (key, count) in from {
        *into.entry(key).or_default() += count;
    }
}

/// Runs the mix with `options.clients` terminals; `wall` is the Unix time in microseconds now. It writes to the tables that it
/// finds, which [`super::check_tables_are_own`] can vouch for.
pub async fn run(
    target: Arc<dyn Target>,
    options: &Options,
    wall: u64,
    live: Arc<LiveCounters>,
) -> Result<RunResults, TargetError> {
    run_terminals(target, options, wall, live, false).await
}

/// Like [`run`], with each transaction as one call of a stored procedure. It first creates or replaces the procedures; see
/// [`super::check_procedures_are_own`].
pub async fn run_procedures(
    target: Arc<dyn Target>,
    options: &Options,
    wall: u64,
    live: Arc<LiveCounters>,
) -> Result<RunResults, TargetError> {
    procedures::create(target.connect(0).await?.as_mut()).await?;
    run_terminals(target, options, wall, live, true).await
}

async fn run_terminals(
    target: Arc<dyn Target>,
    options: &Options,
    wall: u64,
    live: Arc<LiveCounters>,
    calls: bool,
) -> Result<RunResults, TargetError> {
    let start = Instant::now();
    let measure = start + options.ramp;
    let end = measure + options.duration;
    let constants = NurandConstants::run(NurandConstants::load(options.seed), options.seed);
    let mut terminals = tokio::task::JoinSet::new();
    let owns_warehouses = target.nodes().is_some_and(|nodes| nodes as i64 <= options.warehouses);
    for number in 0..options.clients.max(1) {
        let home = number % options.warehouses as usize;
        let index = if owns_warehouses { home } else { number };
        let (target, live, options) = (target.clone(), live.clone(), options.clone());
        let random = TerminalRandom::new(options.seed.wrapping_mul(1_000_003).wrapping_add(number as u64), constants);
        terminals.spawn(async move {
            let connection = connect(target.as_ref(), index, &options, calls).await?;
            let terminal = Terminal {
                home: home as i64 + 1,
                target: target.as_ref(),
                index,
                connection,
                options: &options,
                random,
                results: RunResults::new()?,
                live: &live,
                deck: Vec::new(),
                calls,
                wall_base: wall.saturating_sub(EPOCH_2000_UNIX_MICROS) as i64,
                start,
                measure,
            };
            terminal.run_until(end).await
        });
    }
    let mut results = RunResults::new()?;
    while let Some(done) = terminals.join_next().await {
        results.merge(done.map_err(|error| TargetError::new("XX000", error.to_string()))??);
    }
    results.seconds = Instant::now().min(end).saturating_duration_since(measure).as_secs_f64();
    Ok(results)
}

/// A CALL has no BEGIN before it, so its session must know the isolation level.
async fn connect(
    target: &dyn Target,
    index: usize,
    options: &Options,
    calls: bool,
) -> Result<Box<dyn Connection>, TargetError> {
    let mut connection = target.connect(index).await?;
    if calls {
        connection
            .batch(&format!("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {}", options.isolation.sql()))
            .await?;
    }
    Ok(connection)
}

struct Terminal<'a> {
    home: i64,
    target: &'a dyn Target,
    /// The number of its connection, which chooses the node.
    index: usize,
    connection: Box<dyn Connection>,
    options: &'a Options,
    random: TerminalRandom,
    results: RunResults,
    live: &'a LiveCounters,
    deck: Vec<TransactionKind>,
    /// Whether the terminal calls stored procedures.
    calls: bool,
    wall_base: i64,
    start: Instant,
    measure: Instant,
}

/// Sleeps unless the time is zero: a timer of zero fires only with the next millisecond.
async fn pause(time: Duration) {
    if !time.is_zero() {
        tokio::time::sleep(time).await;
    }
}

impl Terminal<'_> {
    async fn run_until(mut self, end: Instant) -> Result<RunResults, TargetError> {
        while Instant::now() < end && !self.live.stop.load(Ordering::Relaxed) {
            let kind = self.next_kind();
            let (keying, think) = self.keying_and_think_times(kind);
            pause(keying).await;
            let input = TransactionInput::draw(kind, self.home, self.options.warehouses, &mut self.random);
            self.execute(kind, &input).await?;
            pause(think).await;
        }
        Ok(self.results)
    }

    /// The next card of a shuffled deck: 10 new-order, 10 payment, 1 of each other kind (clause 5.2.4.2), which gives
    /// 43.5/43.5/4.3/4.3/4.3 %.
    fn next_kind(&mut self) -> TransactionKind {
        if self.deck.is_empty() {
            self.deck.extend([TransactionKind::NewOrder; 10]);
            self.deck.extend([TransactionKind::Payment; 10]);
            self.deck.extend([TransactionKind::OrderStatus, TransactionKind::Delivery, TransactionKind::StockLevel]);
            self.random.shuffle(&mut self.deck);
        }
        self.deck.pop().unwrap_or(TransactionKind::NewOrder)
    }

    fn keying_and_think_times(&mut self, kind: TransactionKind) -> (Duration, Duration) {
        let TerminalPacing::Factor(factor) = self.options.pace else { return (Duration::ZERO, Duration::ZERO) };
        let (keying, mean) = kind.pace_seconds();
        // Negative exponential, cut at ten times the mean (clause 5.2.5.4).
        let think = (-self.random.unit_interval().max(1e-5).ln() * mean).min(10.0 * mean);
        (Duration::from_secs_f64(keying * factor), Duration::from_secs_f64(think * factor))
    }

    /// Runs one transaction until it commits, rolls back as specified, or fails permanently.
    async fn execute(&mut self, kind: TransactionKind, input: &TransactionInput) -> Result<(), TargetError> {
        let began = Instant::now();
        let at = kind as usize;
        for tries in 0.. {
            let now = self.wall_base + self.start.elapsed().as_micros() as i64;
            let connection = self.connection.as_mut();
            let done = match self.calls {
                true => procedures::call(connection, input, now).await,
                false => TransactionAttempt { connection, isolation: self.options.isolation, now }.run(input).await,
            };
            match done {
                Ok(done) => {
                    self.record_outcome(kind, done, began);
                    break;
                }
                Err(error) if error.is_retryable() && tries < self.options.retry_budget => {
                    self.roll_back().await?;
                    self.live.types[at].retries.fetch_add(1, Ordering::Relaxed);
                    if began >= self.measure {
                        self.results.types[at].retries += 1;
                        *self.results.retried.entry(error.sqlstate).or_default() += 1;
                    }
                    let most = 1u64 << tries.min(6);
                    let wait = self.random.uniform(0, most as i64 * 500) as u64;
                    tokio::time::sleep(Duration::from_micros(wait)).await;
                }
                Err(error) => {
                    self.give_up(at, error).await?;
                    break;
                }
            }
        }
        Ok(())
    }

    fn record_outcome(&mut self, kind: TransactionKind, done: TransactionOutcome, began: Instant) {
        let latency = began.elapsed().as_micros() as u64;
        if let TransactionOutcome::Committed { delivered } = done {
            self.results.all_deliveries += u64::from(delivered);
            self.results.all_new_orders += u64::from(kind == TransactionKind::NewOrder);
            self.live.types[kind as usize].committed.fetch_add(1, Ordering::Relaxed);
            self.live.types[kind as usize].latency.fetch_add(latency, Ordering::Relaxed);
        }
        if began < self.measure {
            return;
        }
        let of = &mut self.results.types[kind as usize];
        of.latency.saturating_record(latency);
        match done {
            TransactionOutcome::Committed { .. } => of.committed += 1,
            TransactionOutcome::RolledBack => of.rolled_back += 1,
        }
    }

    async fn give_up(&mut self, at: usize, error: TargetError) -> Result<(), TargetError> {
        tracing::debug!(kind = TransactionKind::ALL[at].name(), %error, "given up");
        self.live.types[at].errors.fetch_add(1, Ordering::Relaxed);
        self.results.ambiguous += u64::from(error.is_ambiguous());
        *self.results.types[at].errors.entry(error.sqlstate.clone()).or_default() += 1;
        let lost = error.sqlstate.starts_with("08") || error.sqlstate.starts_with("57P");
        self.results.first_error.get_or_insert_with(|| error.to_string());
        if lost {
            return self.reconnect().await;
        }
        self.roll_back().await?;
        if error.sqlstate == "53100" {
            tokio::time::sleep(FULL_DISK_PAUSE).await;
        }
        Ok(())
    }

    async fn roll_back(&mut self) -> Result<(), TargetError> {
        if self.calls {
            return Ok(());
        }
        match self.connection.batch("ROLLBACK").await {
            Ok(()) => Ok(()),
            Err(_) => self.reconnect().await,
        }
    }

    /// Reconnects, to another node if there are several; gives up after half a minute.
    async fn reconnect(&mut self) -> Result<(), TargetError> {
        for tries in 0..120u64 {
            self.index += 1;
            match connect(self.target, self.index, self.options, self.calls).await {
                Ok(connection) => {
                    self.connection = connection;
                    return Ok(());
                }
                Err(error) if tries == 119 => return Err(error),
                Err(_) => tokio::time::sleep(Duration::from_millis(250)).await,
            }
        }
        Ok(())
    }
}
