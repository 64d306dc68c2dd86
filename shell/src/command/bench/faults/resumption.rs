//! The part of the verdict that asks whether work goes on after the faults.
//!
//! Faults excuse errors and silence, so without it a cluster would pass that never commits again.

use super::super::measure::MeasuredRun;
use super::InjectedFault;

/// The time that a cluster gets after the last fault. A terminal takes ten seconds to leave a silent node.
const RESUME_TIMEOUT_SECONDS: f64 = 15.0;

#[derive(Debug, PartialEq)]
enum Resumption {
    Resumed,
    /// No new order has committed in so many seconds.
    Stalled(f64),
    /// The run has ended too soon, or its lasting faults may have taken the majority.
    Undecided,
}

/// Fails a run on so many `nodes` if no new order commits after its last fault has begun or ended.
pub(in crate::command::bench) fn judge_resumption(run: &mut MeasuredRun, nodes: usize) {
    let ramp = run.ramp.as_secs_f64();
    let last_busy_step = run.report.timeline.iter().rfind(|step| step.nopm > 0.0).map(|step| step.start - ramp);
    match resumption(&run.faults, nodes, last_busy_step, run.report.summary.seconds) {
        Resumption::Undecided => return,
        Resumption::Resumed => {}
        Resumption::Stalled(seconds) => {
            run.fail(format!("no new-order committed in the {seconds:.0} s after the last fault"));
        }
    }
    run.report.checked.push("work after the last fault".to_owned());
}

/// `last_busy_step` is the start of the last step with a new order. All times count from the start of the measurement.
fn resumption(faults: &[InjectedFault], nodes: usize, last_busy_step: Option<f64>, end: f64) -> Resumption {
    let Some(last_event) = faults.iter().map(|fault| fault.until.unwrap_or(fault.from)).max_by(f64::total_cmp) else {
        return Resumption::Undecided;
    };
    if last_busy_step.is_some_and(|start| start >= last_event) {
        return Resumption::Resumed;
    }
    // Two lasting faults can take the majority of a range with three replicas.
    let lasting = faults.iter().filter(|fault| fault.until.is_none()).count();
    let has_majority = lasting <= usize::from(nodes >= 3);
    let waited = end - last_event;
    if has_majority && waited >= RESUME_TIMEOUT_SECONDS { Resumption::Stalled(waited) } else { Resumption::Undecided }
}

#[cfg(test)]
mod tests {
    use super::super::FaultKind;
    use super::Resumption::{Resumed, Stalled, Undecided};
    use super::*;

    fn kill(node: usize, from: f64, until: Option<f64>) -> InjectedFault {
        InjectedFault { kind: FaultKind::Kill { node }, from, until }
    }

    #[test]
    fn work_must_resume_given_time_and_a_majority() {
        let restarted = [kill(1, 4.0, Some(9.0)), kill(2, 5.0, Some(6.0))];
        assert_eq!(resumption(&restarted, 3, Some(9.0), 30.0), Resumed);
        assert_eq!(resumption(&restarted, 3, Some(8.0), 30.0), Stalled(21.0));
        assert_eq!(resumption(&restarted, 1, None, 30.0), Stalled(21.0));
        assert_eq!(resumption(&restarted, 3, Some(8.0), 23.0), Undecided);

        let lasting = [kill(1, 4.0, None), kill(2, 5.0, None)];
        assert_eq!(resumption(&lasting[..1], 3, Some(3.0), 30.0), Stalled(26.0));
        assert_eq!(resumption(&lasting[..1], 2, Some(3.0), 30.0), Undecided);
        assert_eq!(resumption(&lasting, 3, Some(3.0), 30.0), Undecided);
        assert_eq!(resumption(&[], 3, None, 30.0), Undecided);
    }
}
