//! The charts of a run over time, with its ramp and its faults marked.

use super::super::faults::FaultKind;
use super::super::measure::MeasuredRun;
use maud::{Markup, html};
use quorate::http::chart::{Line, Unit, chart};
use quorate_bench::tpcc::{StepLatency, TimelineStep, TransactionKind};

/// The steps of a run. All times are seconds since the start of the measurement, so those of the ramp are negative.
pub(super) struct Timeline<'a> {
    steps: &'a [TimelineStep],
    ramp: f64,
    marks: Vec<Mark>,
}

/// A span of time that is shaded.
struct Mark {
    label: String,
    /// The class of its colour in the style sheet.
    colour: &'static str,
    from: f64,
    until: f64,
}

impl<'a> Timeline<'a> {
    pub fn of(run: &'a MeasuredRun) -> Timeline<'a> {
        let ramp = run.ramp.as_secs_f64();
        let mut marks = Vec::new();
        if ramp > 0.0 {
            marks.push(Mark { label: "ramp".to_owned(), colour: "idle", from: -ramp, until: 0.0 });
        }
        marks.extend(run.faults.iter().map(|fault| Mark {
            label: fault.kind.to_string(),
            colour: if matches!(fault.kind, FaultKind::Kill { .. }) { "bad" } else { "warn" },
            from: fault.from,
            until: fault.until.unwrap_or(f64::INFINITY),
        }));
        Timeline { steps: &run.report.timeline, ramp, marks }
    }

    pub fn render(&self) -> Markup {
        let orders = [self.line("new-order", |step| Some(step.nopm))];
        let percentile =
            |name, of: fn(&StepLatency) -> f64| self.line(name, |step| (step.all.count > 0).then(|| of(&step.all)));
        let percentiles =
            [percentile("p50", |it| it.p50), percentile("p90", |it| it.p90), percentile("p99", |it| it.p99)];
        let by_kind = TransactionKind::ALL.map(|kind| {
            self.line(kind.name(), |step| Some(step.types[kind as usize]).filter(|it| it.count > 0).map(|it| it.p90))
        });
        let failures = [
            self.line("retries", |step| Some(step.retries as f64 / step.seconds)),
            self.line("given up", |step| Some(step.errors as f64 / step.seconds)),
        ];
        html! {
            section.card {
                h2 { "New orders a minute" }
                .over-time.tall { (self.render_labels()) (self.render_chart(&orders, Unit::Count)) }
            }
            (self.render_card("Latency of all transactions", &percentiles, Unit::Milliseconds))
            .charts.pair {
                (self.render_card("90th percentile by kind", &by_kind, Unit::Milliseconds))
                (self.render_card("Failed attempts a second", &failures, Unit::Count))
            }
        }
    }

    fn line(&self, name: &str, value: impl Fn(&TimelineStep) -> Option<f64>) -> Line {
        Line { name: name.to_owned(), values: self.steps.iter().map(value).collect() }
    }

    fn render_card(&self, title: &str, lines: &[Line], unit: Unit) -> Markup {
        html! { section.card { h2 { (title) } .over-time { (self.render_chart(lines, unit)) } } }
    }

    fn render_chart(&self, lines: &[Line], unit: Unit) -> Markup {
        let end = self.steps.last().map_or(0.0, |step| step.start + step.seconds - self.ramp);
        let show = |seconds: f64| Unit::Milliseconds.show((seconds * 10.0).round() * 100.0);
        let begin = if self.ramp > 0.0 { format!("−{}", show(self.ramp)) } else { "0 s".to_owned() };
        html! {
            .marks { @for mark in &self.marks {
                @let (left, width) = self.extent(mark);
                i class=(mark.colour) style=(format!("left: {left:.2}%; width: {width:.2}%")) {}
            } }
            (chart(lines, unit, [&begin, &show(end.max(0.0))]))
        }
    }

    fn render_labels(&self) -> Markup {
        html! {
            .mark-labels { @for mark in &self.marks {
                @let (left, width) = self.extent(mark);
                @let style = format!("margin-left: {left:.2}%; width: {width:.2}%");
                // A label in the right half grows to the left, so that it stays inside the card.
                div class={ (mark.colour) @if left > 50.0 { " late" } } style=(style) { (mark.label) }
            } }
        }
    }

    /// The left edge and the width of a mark, in percent of the plot.
    fn extent(&self, mark: &Mark) -> (f64, f64) {
        let left = self.position(mark.from);
        (left, self.position(mark.until) - left)
    }

    /// The place of a time in percent of the plot. The points are evenly spaced, and each stands for the middle of its step.
    fn position(&self, time: f64) -> f64 {
        let passed = |step: &TimelineStep| ((time + self.ramp - step.start) / step.seconds).clamp(0.0, 1.0);
        let index = self.steps.iter().map(passed).sum::<f64>() - 0.5;
        (index * 100.0 / self.steps.len().saturating_sub(1).max(1) as f64).clamp(0.0, 100.0)
    }
}
