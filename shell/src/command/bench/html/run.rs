//! The page of a single run.

use super::super::measure::MeasuredRun;
use super::super::series::describe_load;
use super::charts::Timeline;
use super::{render_document, render_verdict};
use maud::{Markup, html};
use quorate::http::chart::{Unit, grouped};
use quorate_bench::tpcc::{
    ClauseVerdict, ConsistencyCondition, OrderVerification, RateReport, Report, RunReport, SpecReport,
};
use std::collections::BTreeMap;

pub(in super::super) fn render_run(run: &MeasuredRun, conditions: &[ConsistencyCondition]) -> String {
    let (report, summary) = (&run.report, &run.report.summary);
    let headline = format!("{} new orders a minute", grouped(summary.nopm));
    let body = html! {
        (render_verdict(&headline, summary.pass, &describe_run(run), &summary.failures))
        (Timeline::of(run).render())
        (render_transactions(summary))
        @if let Some(spec) = &report.spec { (render_clauses(spec)) }
        .charts.pair {
            (render_consistency(conditions))
            @if !run.commit_paths.is_empty() { (render_commit_paths(&run.commit_paths)) }
        }
    };
    render_document("TPC-C-style result", &body)
}

/// The labelled lines below the headline.
fn describe_run(run: &MeasuredRun) -> Vec<(&'static str, String)> {
    let RunReport { summary, checked, rate, orders, .. } = &run.report;
    let measured = format!("{:.1} s · {:.2} % of attempts retried", summary.seconds, summary.abort_share * 100.0);
    let mut lines = vec![
        ("target", summary.target.clone()),
        ("build", super::super::profile::describe("tpcc")),
        ("load", format!("{} · {measured}", describe_load(&run.report, true))),
    ];
    if let Some(RateReport { asked, achieved, backlog, .. }) = rate {
        lines.push(("rate", format!("{achieved:.1} of {asked} transactions a second; {backlog} overdue at the end")));
    }
    if run.report.above_ceiling {
        lines.push(("warning", "the rate exceeds the ceiling of its pace by chance: measure for longer".to_owned()));
    }
    lines.extend(run.faults.iter().map(|fault| ("fault", fault.to_string())));
    if let Some(OrderVerification { acknowledged, missing: 0, .. }) = orders {
        let count = grouped(*acknowledged as f64);
        lines.push(("orders", format!("all {count} acknowledged orders are in the database")));
    }
    lines.push(("checked", checked.join("; ")));
    lines
}

fn render_clauses(spec: &SpecReport) -> Markup {
    html! {
        section.card {
            h2 { "The specification's rules" }
            p { (format!(
                "{:.1} new orders a minute with the rolled-back ones: an efficiency of {:.1} % of {:.2}, \
                 unaudited. The deck allows {:.1} %.",
                spec.new_orders_per_minute, spec.efficiency, spec.ceiling, spec.max_efficiency
            )) }
            .scroll { table { @for of in &spec.clauses {
                @let colour = match of.verdict {
                    ClauseVerdict::Met => "ok",
                    ClauseVerdict::Missed => "bad",
                    _ => "idle",
                };
                tr {
                    td.dim { (of.clause) } td.wraps { (of.rule) }
                    td.n { (of.measured_text()) }
                    td.n { span class={ "badge " (colour) } { (of.verdict) } }
                }
            } } }
        }
    }
}

fn render_commit_paths(paths: &BTreeMap<String, i64>) -> Markup {
    let all = paths.values().sum::<i64>().max(1) as f64;
    html! {
        section.card {
            h2 { "Commit paths" }
            table { @for (path, count) in paths {
                @let share = format!("{:.1}", *count as f64 * 100.0 / all);
                tr {
                    td.wide {
                        (path)
                        svg.bar viewBox="0 0 100 4" preserveAspectRatio="none" { rect width=(share) height="4" {} }
                    }
                    td.n { (grouped(*count as f64)) } td.n { (share) " %" }
                }
            } }
        }
    }
}

fn render_transactions(report: &Report) -> Markup {
    let headings = ["Count", "Mix", "p50", "p90", "p99", "p99.9", "Longest", "Retries per commit", "Errors"];
    html! {
        section.card {
            h2 { "Transactions" }
            .scroll { table {
                tr { th { "Kind" } @for heading in headings { th.n { (heading) } } }
                @for of in &report.types {
                    tr {
                        td { (of.name) } td.n { (grouped(of.count as f64)) } td.n { (format!("{:.1} %", of.mix)) }
                        @for time in [of.p50, of.p90, of.p99, of.p999, of.max] {
                            td.n { (Unit::Milliseconds.show(time)) }
                        }
                        td.n { (format!("{:.3}", of.retries)) } td.n { (of.errors) }
                    }
                }
            } }
        }
    }
}

fn render_consistency(conditions: &[ConsistencyCondition]) -> Markup {
    html! {
        section.card {
            h2 { "Consistency conditions" }
            @if conditions.is_empty() { p.empty { "Not checked: run " code { "quorate bench tpcc check" } "." } }
            .scroll { table { @for ConsistencyCondition { clause, rule, violations } in conditions {
                tr {
                    td.dim { (clause) } td.wraps { (rule) }
                    td.n {
                        @if *violations == 0 { span.badge.ok { "holds" } }
                        @else { span.badge.bad { (violations) " violations" } }
                    }
                }
            } } }
        }
    }
}
