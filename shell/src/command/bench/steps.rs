//! The steps of TPC-C, on one database or on two: load, runs, checks; and the report at the end.

use super::super::{CommandContext, runtime};
use super::cpu::ServerProcesses;
use super::faults::{self, ProcessCluster};
use super::html::PageFile;
use super::interrupt::Interrupt;
use super::measure::MeasuredRun;
use super::target::{OwnNodes, remote_target, server_urls};
use super::usage::{self, usage_error};
use super::{BenchStep, TpccArgs, data, plan, progress, report, series};
use crate::exit::{ExitStatus, Failure};
use quorate_bench::target::{Target, TargetError};
use quorate_bench::tpcc::{ConsistencyCondition, RunPlan, SchemaLayout};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Time limit for the threads of the runtime to end. After an interrupt, some may be in long work.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(200);

/// The things that all steps need.
pub(super) struct Benchmark<'a> {
    pub context: &'a CommandContext,
    pub args: &'a TpccArgs,
    pub interrupt: &'a Interrupt,
    /// The nodes that get the faults, if the run has any.
    pub faulty: Option<&'a ProcessCluster>,
}

/// A database under test, and its results so far.
pub(super) struct Database {
    pub target: Arc<dyn Target>,
    /// The description of the database in reports.
    pub description: String,
    pub processes: Option<ServerProcesses>,
    plans: Vec<RunPlan>,
    pub runs: Vec<MeasuredRun>,
    /// Empty if they were not checked.
    pub conditions: Vec<ConsistencyCondition>,
}

/// Runs `quorate bench tpcc`.
pub(super) fn run(context: &CommandContext, args: &TpccArgs) -> Result<(), Failure> {
    if let (Some(port), Some(directory)) = (args.serve_node, &args.dir) {
        return faults::node::serve(directory, port);
    }
    usage::refuse_conflicts(args)?;
    if args.step.is_none() {
        // A plan that cannot run must not cost a load first.
        plan::series(args, &plan::from_flags(args))?;
    }
    let page = args.html.as_deref().map(PageFile::reserve).transpose()?;

    let (runtime, mut own) = (runtime()?, OwnNodes::default());
    let done = runtime.block_on(async {
        let interrupt = &Interrupt::listen()?;
        let done = match interrupt.guard(open_targets(context, args, &mut own)).await {
            Ok(targets) => {
                Benchmark { context, args, interrupt, faulty: own.children.as_deref() }.run(targets, page).await
            }
            Err(failure) => Err(failure),
        };
        done.and(own.stop(interrupt).await)
    });
    runtime.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    done.and(own.remove_temporary_directory())
}

/// The first database, and that of `--against`. It names them before anything happens there.
async fn open_targets(
    context: &CommandContext,
    args: &TpccArgs,
    own: &mut OwnNodes,
) -> Result<Vec<Arc<dyn Target>>, Failure> {
    let second =
        (!args.against.is_empty()).then(|| remote_target("--against", &args.against, args.protocol)).transpose()?;
    let (urls, source) = server_urls(args);
    let first = if urls.is_empty() {
        own.start(context, args).await?
    } else {
        let first = remote_target("--url", &urls, args.protocol)?;
        print_status(context, &format!("running on {}{source}", first.describe()));
        first
    };
    if let Some(second) = &second {
        print_status(context, &format!("against {}", second.describe()));
        if urls.is_empty() && args.includes(BenchStep::Run) {
            usage::warn(context, "only the second database is reached over the network; --url compares like with like");
        }
    }
    usage::warn_of_ignored_flags(context, args, !urls.is_empty());
    Ok([first].into_iter().chain(second).collect())
}

impl Benchmark<'_> {
    async fn run(&self, targets: Vec<Arc<dyn Target>>, page: Option<PageFile<'_>>) -> Result<(), Failure> {
        let targets = self.interrupt.guard(self.check_ownership(targets)).await?;
        self.interrupt.guard(self.run_data_steps(&targets)).await?;
        if !self.args.includes(BenchStep::Run) {
            return Ok(());
        }
        let mut databases = self.interrupt.guard(self.plan_runs(targets)).await?;
        let done = match self.take_turns(&mut databases).await {
            Ok(()) => self.interrupt.guard(self.judge(&mut databases)).await,
            Err(failure) => Err(failure),
        };

        // Scripts end a long `run` by a signal, and take the exit code for its verdict. Faults excuse errors, so they need the checks.
        let is_open_ended = self.args.step == Some(BenchStep::Run) && !self.is_series() && self.faulty.is_none();
        let unfinished = match &done {
            Ok(()) => None,
            Err(_) if self.interrupt.has_come() => (!is_open_ended).then_some("it was interrupted"),
            Err(failure) => Some(failure.message.as_str()),
        };

        // The figures before a failure may have taken many minutes, so they are reported, but do not pass.
        let turns = databases.iter().map(|database| database.runs.len()).min().unwrap_or(0);
        if turns == 0 {
            return done;
        }
        for database in &mut databases {
            database.runs.truncate(turns);
            if let Some(reason) = unfinished {
                database.runs[turns - 1].fail(format!("the benchmark did not finish: {reason}"));
            }
        }
        let verdict = report::print(self.args, &databases, page);
        if unfinished.is_some() { done } else { verdict }
    }

    /// Whether there are several runs: a sweep or a comparison.
    pub fn is_series(&self) -> bool {
        self.args.clients.len() > 1 || !self.args.against.is_empty()
    }

    /// Neither database changes unless both answer, and their tables are the benchmark's.
    async fn check_ownership(&self, targets: Vec<Arc<dyn Target>>) -> Result<Vec<Arc<dyn Target>>, Failure> {
        let mut checked = Vec::new();
        for target in &targets {
            checked.push(self.on(target, data::check_ownership(self.context, self.args, target.clone())).await?);
        }
        Ok(checked)
    }

    /// Does the steps that need no run.
    async fn run_data_steps(&self, targets: &[Arc<dyn Target>]) -> Result<(), Failure> {
        let Benchmark { context, args, .. } = *self;
        for target in targets {
            match args.step {
                None | Some(BenchStep::Init) => {
                    self.on(target, data::load(context, target, &args.options(), args)).await?
                }
                Some(BenchStep::Cleanup) => self.on(target, data::cleanup(context, args, target)).await?,
                Some(BenchStep::Acid) => data::acid(context, args, target).await?,
                Some(BenchStep::Check) => data::report_consistency(args, &data::check(context, target).await?.0)?,
                Some(BenchStep::Run) => {}
            }
        }
        Ok(())
    }

    async fn plan_runs(&self, targets: Vec<Arc<dyn Target>>) -> Result<Vec<Database>, Failure> {
        let Benchmark { context, args, .. } = *self;
        let mut databases: Vec<Database> = Vec::new();
        for target in targets {
            let (mut plan, layout) = match args.step {
                None => (plan::from_flags(args), Some(args.layout())),
                _ => self.on(&target, plan::for_loaded_data(context, args, target.as_ref())).await?,
            };
            if let Some(first) = databases.first() {
                match_first_plan(context, &mut plan, &first.plans[0])?;
            }
            let layout = if layout == Some(SchemaLayout::Partitioned) { ", partitioned" } else { "" };
            let description = target.describe() + layout + if args.procedures { ", procedures" } else { "" };
            let processes = if args.against.is_empty() { None } else { ServerProcesses::find(target.as_ref()).await };
            let plans = plan::series(args, &plan)?;
            databases.push(Database {
                target,
                description,
                processes,
                plans,
                runs: Vec::new(),
                conditions: Vec::new(),
            });
        }
        for plan in databases[0].plans.iter().take(args.clients.len()) {
            plan::warn_of_idle_warehouses(context, plan);
        }
        Ok(databases)
    }

    /// Makes the runs. The databases alternate, so that a change in the machine's speed meets both.
    async fn take_turns(&self, databases: &mut [Database]) -> Result<(), Failure> {
        let count = databases[0].plans.len();
        for turn in 0..count {
            for (database, side) in databases.iter_mut().zip(series::SIDES) {
                let run = self.on(&database.target, self.measure(database, &database.plans[turn])).await?;
                if self.is_series() {
                    if self.interrupt.has_come() {
                        return Err(Interrupt::failure());
                    }
                    let (number, summary) = (turn + 1, &run.report.summary);
                    let name = match self.args.against.is_empty() {
                        true => format!("run {number} of {count}, --clients {}", self.args.clients[turn]),
                        false => format!("turn {number} of {count}, {side} database"),
                    };
                    print_status(self.context, &format!("{name}: {:.1} NOPM", summary.nopm));
                }
                database.runs.push(run);
            }
        }
        Ok(())
    }

    /// Looks for the acknowledged orders of all runs, and checks consistency if that step is asked for.
    async fn judge(&self, databases: &mut [Database]) -> Result<(), Failure> {
        let (_status, watched) = watch::channel("looking for the acknowledged orders".to_owned());
        let shown = progress::show_status_line(self.context, watched);
        if let Some(cluster) = self.faulty {
            cluster.recover().await?;
        }
        for Database { target, runs, .. } in databases.iter_mut() {
            for run in runs {
                let verified = async { run.orders.verify(target.as_ref()).await.map_err(target_failure) };
                run.report.judge_orders(self.on(target, verified).await?);
            }
        }
        shown.finish();

        for database in databases.iter_mut().filter(|_| self.args.includes(BenchStep::Check)) {
            let (conditions, counts) = self.on(&database.target, data::check(self.context, &database.target)).await?;
            // The database counts the work of all runs together.
            let counts = (database.runs.len() == 1).then_some(counts);
            if let Some(last) = database.runs.last_mut() {
                last.report.judge_consistency(&conditions, counts);
            }
            database.conditions = conditions;
        }
        Ok(())
    }

    /// Does `work`. If there are two databases, its failure names the one that is meant.
    async fn on<T>(
        &self,
        target: &Arc<dyn Target>,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        work.await.map_err(|failure| match self.args.against.is_empty() || failure.message.is_empty() {
            true => failure,
            false => Failure { message: format!("{}: {}", target.describe(), failure.message), ..failure },
        })
    }
}

/// Gives the second database the inputs of the first, which needs data of the same size.
fn match_first_plan(context: &CommandContext, plan: &mut RunPlan, first: &RunPlan) -> Result<(), Failure> {
    let (ours, theirs) = (first.options.warehouses, plan.options.warehouses);
    if ours != theirs {
        return Err(usage_error(format!("the runs would differ in their warehouses: {ours} against {theirs}"))
            .with_hint("Give -w, or load both databases with `quorate bench tpcc init --against URL`."));
    }
    if plan.options.foreign_keys != first.options.foreign_keys {
        usage::warn(context, "only one of the two databases was loaded with foreign keys");
    }
    plan.load_seed.get_or_insert(plan.options.seed);
    plan.options.seed = first.options.seed;
    Ok(())
}

pub(super) fn target_failure(error: TargetError) -> Failure {
    let exit = ExitStatus::for_statement_error(Some(&error.sqlstate), &error.message);
    Failure::new(exit, error.to_string())
}

pub(super) fn print_status(context: &CommandContext, text: &str) {
    context.print_progress(text);
}
