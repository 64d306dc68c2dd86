//! Charts as SVG, and numbers with units. The report of the benchmark uses them too.

use maud::{Markup, html};
use std::fmt::Write as _;

/// The style sheet of the console.
pub const STYLE: &str = include_str!("console.css");

/// The size of a chart's drawing, which is stretched to its card.
const CHART_SIZE: (f64, f64) = (600.0, 120.0);
/// The number of colours in the style sheet.
const COLOUR_COUNT: usize = 6;

/// The unit of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Shown without a unit.
    Count,
    /// Shown in the unit of time that fits.
    Milliseconds,
    /// Shown with a binary prefix.
    Bytes,
}

impl Unit {
    /// The number with three digits, and its unit.
    #[must_use]
    pub fn show(self, value: f64) -> String {
        let steps: &[(f64, &str)] = match self {
            Unit::Count if value < 10_000.0 && (value >= 100.0 || value.fract() == 0.0) => return grouped(value),
            Unit::Count => &[(1e9, " G"), (1e6, " M"), (1e3, " k"), (1.0, "")],
            Unit::Milliseconds => &[(864e5, " d"), (36e5, " h"), (6e4, " min"), (1e3, " s"), (1.0, " ms")],
            Unit::Bytes => &[
                (1_099_511_627_776.0, " TiB"),
                (1_073_741_824.0, " GiB"),
                (1_048_576.0, " MiB"),
                (1024.0, " KiB"),
                (1.0, " B"),
            ],
        };
        let (size, name) = steps.iter().find(|(size, _)| value >= *size).unwrap_or(&steps[steps.len() - 1]);
        let value = value / size;
        let decimals = if value.fract() == 0.0 { 0 } else { usize::from(value < 100.0) + usize::from(value < 10.0) };
        format!("{value:.decimals$}{name}")
    }

    /// A round number that is at least `value`.
    fn round_ceiling(self, value: f64) -> f64 {
        if self == Unit::Bytes {
            return value.max(1.0).log2().ceil().exp2();
        }
        let power = 10_f64.powf(value.max(1e-3).log10().floor());
        let fits = [1.0, 2.0, 3.0, 4.0, 6.0, 8.0].into_iter().map(|step| step * power).find(|top| *top >= value);
        if value > 0.0 { fits.unwrap_or(10.0 * power) } else { 1.0 }
    }
}

/// A whole number with commas between its thousands.
#[must_use]
pub fn grouped(value: f64) -> String {
    let digits = format!("{:.0}", value.abs());
    let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    format!("{}{}", if value < 0.0 { "-" } else { "" }, groups.join(","))
}

/// Values at equal distances in time; `None` is a gap.
#[derive(Clone, Debug)]
pub struct Line {
    /// The line's name in the legend.
    pub name: String,
    /// The values, oldest first.
    pub values: Vec<Option<f64>>,
}

impl Line {
    /// The newest value that is known.
    #[must_use]
    pub fn last(&self) -> Option<f64> {
        self.values.iter().rev().find_map(|value| *value)
    }

    fn max_value(&self) -> f64 {
        self.values.iter().flatten().copied().fold(0.0, f64::max)
    }

    /// The paths of the line and of the area below it.
    fn svg_paths(&self, top: f64) -> (String, String) {
        let step = CHART_SIZE.0 / self.values.len().saturating_sub(1).max(1) as f64;
        let points: Vec<_> = self.values.iter().enumerate().map(|(at, value)| (at as f64 * step, *value)).collect();
        let (mut line, mut area) = (String::new(), String::new());
        for run in points.split(|(_, value)| value.is_none()).filter(|run| !run.is_empty()) {
            let point = |(x, value): &(f64, Option<f64>)| {
                format!("{x:.1},{:.1}", CHART_SIZE.1 * (1.0 - value.unwrap_or(0.0) / top))
            };
            let through = run.iter().map(point).collect::<Vec<_>>().join(" ");
            // Writing to a string cannot fail.
            write!(line, "M{through}h0").unwrap_or_default();
            write!(area, "M{:.1},{} {through}V{}Z", run[0].0, CHART_SIZE.1, CHART_SIZE.1).unwrap_or_default();
        }
        (line, area)
    }
}

fn render_svg(lines: &[Line], top: f64) -> Markup {
    html! {
        svg viewBox=(format!("0 0 {} {}", CHART_SIZE.0, CHART_SIZE.1)) preserveAspectRatio="none" aria-hidden="true" {
            @for (at, line) in lines.iter().enumerate() {
                @let (stroke, area) = line.svg_paths(top);
                g class={ "c" (at % COLOUR_COUNT) } {
                    @if lines.len() == 1 { path.area d=(area) {} }
                    path.line d=(stroke) {}
                }
            }
        }
    }
}

/// A line without axes.
#[must_use]
pub fn spark(line: &Line) -> Markup {
    html! { .spark { (render_svg(std::slice::from_ref(line), line.max_value().max(1e-9) * 1.1)) } }
}

/// Lines with axes and a legend. `ends` label the first and the last value.
#[must_use]
pub fn chart(lines: &[Line], unit: Unit, ends: [&str; 2]) -> Markup {
    let top = unit.round_ceiling(lines.iter().map(Line::max_value).fold(0.0, f64::max));
    html! {
        .chart {
            .levels { span { (unit.show(top)) } span { (unit.show(top / 2.0)) } span { "0" } }
            .plot { (render_svg(lines, top)) }
            .ends { span { (ends[0]) } span { (ends[1]) } }
        }
        .legend {
            @for (at, line) in lines.iter().enumerate() {
                span { i class={ "swatch c" (at % COLOUR_COUNT) } {} (line.name) " " b { (line.last().map_or_else(|| "–".to_owned(), |last| unit.show(last))) } }
            }
        }
    }
}
