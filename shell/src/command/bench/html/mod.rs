//! The report as a self-contained HTML page: `run.rs` for a single run, and this file for a series. `charts.rs` draws time.

mod charts;
mod run;

pub(super) use run::render_run;

use super::series::Series;
use crate::exit::{ExitStatus, Failure};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use quorate::http::chart::{STYLE, Unit, chart};
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// The rules that the console's style sheet lacks.
const REPORT_STYLE: &str = include_str!("report.css");

/// The file of `--html`. It is neither made nor changed until the whole page is there.
pub(super) struct PageFile<'a>(&'a Path);

impl<'a> PageFile<'a> {
    /// Checks that the file can be written, so that a wrong path does not waste a run.
    pub fn reserve(path: &'a Path) -> Result<PageFile<'a>, Failure> {
        let tried = match File::create_new(path) {
            Ok(_) => fs::remove_file(path),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                File::options().append(true).open(path).map(drop)
            }
            Err(error) => Err(error),
        };
        let page = PageFile(path);
        tried.map_err(|error| page.failure(&error))?;
        Ok(page)
    }

    pub fn write(self, page: &str) -> Result<(), Failure> {
        fs::write(self.0, page).map_err(|error| self.failure(&error))
    }

    fn failure(&self, error: &io::Error) -> Failure {
        Failure::new(ExitStatus::Failed, format!("cannot write {}: {error}", self.0.display()))
    }
}

/// The page of a sweep or of a comparison.
pub(super) fn render_series(series: &Series) -> String {
    let facts = [series.facts.as_slice(), &series.findings].concat();
    let ends = series.ends.each_ref().map(String::as_str);
    let body = html! {
        (render_verdict(&series.headline, series.failures.is_empty(), &facts, &series.failures))
        .charts.pair {
            section.card { h2 { "New orders a minute" } (chart(&series.rates, Unit::Count, ends)) }
            section.card { h2 { "Latency of a new order" } (chart(&series.latencies, Unit::Milliseconds, ends)) }
        }
        section.card {
            h2 { "Runs" }
            .scroll { table {
                tr { @for column in &series.columns { th.n { (column.heading) } } }
                @for row in 0..series.row_count() {
                    tr { @for column in &series.columns { td.n { (column.cells[row]) } } }
                }
            } }
            p.dim { (series.legend) }
        }
    };
    render_document(series.title, &body)
}

fn render_document(title: &str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (PreEscaped(STYLE)) (PreEscaped(REPORT_STYLE)) }
            }
            body { .page { main {
                header { h1 { (title) } span.dim { "unaudited, not a TPC result" } }
                (body)
            } } }
        }
    };
    page.into_string()
}

fn render_verdict(headline: &str, pass: bool, facts: &[(&str, String)], failures: &[String]) -> Markup {
    html! {
        section class={ "hero " (if pass { "ok" } else { "bad" }) } {
            i.pulse {}
            div {
                h2 { (headline) "; " (if pass { "the checks pass" } else { "a check fails" }) }
                dl.report-facts {
                    @for (label, text) in facts { dt { (label) } dd { (text) } }
                    @for failure in failures { dt { "failed" } dd { b { (failure) } } }
                }
            }
        }
    }
}
