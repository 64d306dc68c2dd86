//! The part of the verdict that asks whether work goes on after the faults.
//!
//! Faults excuse errors and silence, so without it a cluster would pass that never commits again.

use super::super::measure::MeasuredRun;
use super::InjectedFault;
use quorate_bench::tpcc::{RunPlan, TerminalPacing};

/// The last seconds of a run, in which a new order must commit. A terminal takes ten to leave a silent node.
const JUDGED_SECONDS: f64 = 15.0;

/// Fails a run on so many `nodes` that ends without new orders, long after its last fault has begun or ended.
pub(in crate::command::bench) fn judge_resumption(run: &mut MeasuredRun, plan: &RunPlan, nodes: usize) {
    // Terminals that pause may have nothing to submit in those seconds.
    let has_pauses = plan.spec || plan.rate.is_some() || plan.options.pace != TerminalPacing::None;
    let judged_from = run.report.summary.seconds - JUDGED_SECONDS;
    if has_pauses || !should_work_from(judged_from, &run.faults, nodes) {
        return;
    }

    run.report.checked.push("work after the last fault".to_owned());
    let ramp = run.ramp.as_secs_f64();
    let mut judged = run.report.timeline.iter().filter(|step| step.start + step.seconds - ramp > judged_from);
    if !judged.any(|step| step.nopm > 0.0) {
        run.fail(format!("no new-order committed in the last {JUDGED_SECONDS} s, after the faults"));
    }
}

/// Whether there were faults, none has begun or ended after this second of the measurement, and they leave a majority.
fn should_work_from(second: f64, faults: &[InjectedFault], nodes: usize) -> bool {
    let has_settled = faults.iter().all(|fault| fault.until.unwrap_or(fault.from) <= second);
    // Two lasting faults can take the majority of a range with three replicas.
    let lasting = faults.iter().filter(|fault| fault.until.is_none()).count();
    !faults.is_empty() && has_settled && lasting <= usize::from(nodes >= 3)
}

#[cfg(test)]
mod tests {
    use super::super::FaultKind;
    use super::*;

    fn kill(node: usize, from: f64, until: Option<f64>) -> InjectedFault {
        InjectedFault { kind: FaultKind::Kill { node }, from, until }
    }

    #[test]
    fn work_must_resume_given_time_and_a_majority() {
        let restarted = [kill(1, 4.0, Some(9.0)), kill(1, 1.0, Some(2.0))];
        assert!(should_work_from(9.0, &restarted, 1));
        assert!(!should_work_from(8.0, &restarted, 3));

        let lasting = [kill(1, 4.0, None), kill(2, 5.0, None)];
        assert!(should_work_from(9.0, &lasting[..1], 3));
        assert!(!should_work_from(9.0, &lasting[..1], 2));
        assert!(!should_work_from(9.0, &lasting, 3));
        assert!(!should_work_from(9.0, &[], 3));
    }
}
