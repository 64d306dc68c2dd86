//! A plan for a person: the text of EXPLAIN, wrapped to the terminal, with its costliest step marked.
//!
//! ```text
//!   Sort  (cost=9.10..9.20 rows=10 width=4) (actual time=5.9..6.0 rows=10 loops=1)
//!     -> Seq Scan on t  ◀ slowest step: 5.700 ms, 95%
//!            (cost=0.00..8.00 rows=10 width=4) (actual time=0.2..5.7 rows=10 loops=1)
//! ```
//! A step is charged with its own share: its time in all loops, less that of its inputs. Without times, the estimated
//! costs are used in the same way.

use super::grid::escape_control_chars;
use super::text::wrap;
use super::{Palette, Renderer, ShownRowCount, sanitize_message, width};
use crate::client::{Column, Row};
use std::io::{self, Write};

/// The further indentation of a continued line. It is deeper than that of the details and inputs of a step.
const CONTINUATION_INDENT: usize = 7;

/// Collects the lines of a plan.
pub(crate) struct PlanRenderer {
    palette: Palette,
    width: usize,
    lines: Vec<String>,
}

impl PlanRenderer {
    pub(crate) fn new(palette: Palette, width: usize) -> PlanRenderer {
        PlanRenderer { palette, width, lines: Vec::new() }
    }

    /// Whether these are the columns of EXPLAIN.
    pub(crate) fn accepts(columns: &[Column]) -> bool {
        matches!(columns, [only] if only.name == "QUERY PLAN")
    }

    /// Writes a step or a detail. The mark and the figures move to the next line whole, if they fit there.
    fn write_line(&self, line: &str, mark: Option<&str>, out: &mut dyn Write) -> io::Result<()> {
        let figures_at = line.rfind("  (cost=").or_else(|| line.rfind(" (actual ")).unwrap_or(line.len());
        let (name, figures) = line.split_at(figures_at);
        let (estimated, actual) = figures.split_at(figures.rfind(" (actual ").unwrap_or(figures.len()));
        let mark = mark.map(|mark| format!("  {mark}")).unwrap_or_default();
        let style_of_name = if mark.is_empty() { |_, text: &str| text.to_owned() } else { Palette::error };
        let parts: [(&str, fn(Palette, &str) -> String); 4] =
            [(name, style_of_name), (&mark, Palette::error), (estimated, Palette::dim), (actual, Palette::dim)];

        let indent = " ".repeat((indentation(line) + CONTINUATION_INDENT).min(self.width * 2 / 3));
        let mut used = 0;
        for (part, paint) in parts.into_iter().filter(|(part, _)| !part.is_empty()) {
            if used + width(part) <= self.width {
                used += width(part);
                write!(out, "{}", paint(self.palette, part))?;
                continue;
            }
            let lines = match used {
                0 => wrap(part, self.width, CONTINUATION_INDENT),
                _ => wrap(&format!("{indent}{}", part.trim_start()), self.width, 0),
            };
            for line in lines {
                write!(out, "{}{}", if used > 0 { "\n" } else { "" }, paint(self.palette, &line))?;
                used = width(&line);
            }
        }
        writeln!(out)
    }
}

impl Renderer for PlanRenderer {
    fn begin(&mut self, _: Vec<Column>, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn row(&mut self, row: Row, _: &mut dyn Write) -> io::Result<()> {
        self.lines.push(row.into_iter().flatten().collect());
        Ok(())
    }

    fn end(&mut self, out: &mut dyn Write) -> io::Result<ShownRowCount> {
        // JSON, YAML and XML come as one value, which must stay valid.
        if let [document] = &self.lines[..]
            && document.contains('\n')
        {
            return writeln!(out, "{}", sanitize_message(document)).map(|()| ShownRowCount::all(1));
        }
        let lines: Vec<String> = self.lines.iter().map(|line| escape_control_chars(line)).collect();
        let is_wide = lines.iter().any(|line| width(line) > self.width);
        let costliest = costliest_step(&lines);
        for (at, line) in lines.iter().enumerate() {
            let mark = costliest.as_ref().filter(|(step, _)| *step == at).map(|(_, mark)| mark.as_str());
            self.write_line(&if is_wide { with_half_indentation(line) } else { line.clone() }, mark, out)?;
        }
        Ok(ShownRowCount::all(lines.len()))
    }
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

/// The line with three columns for each level of the tree instead of six.
fn with_half_indentation(line: &str) -> String {
    let (spaces, text) = line.split_at(indentation(line));
    let indent = if spaces.is_empty() { 0 } else { spaces.len() / 2 + 1 };
    match text.strip_prefix("->  ") {
        Some(step) => format!("{:indent$}-> {step}", ""),
        None => format!("{:indent$}{text}", ""),
    }
}

/// The line of the step with the largest share, and its mark. `None` if there are no figures, or only one step.
fn costliest_step(lines: &[String]) -> Option<(usize, String)> {
    let is_timed = lines.first()?.contains("(actual time=");
    // Each step's line and own amount; and for the steps above the present line, their indentation and index.
    let mut steps: Vec<(usize, f64)> = Vec::new();
    let mut ancestors: Vec<(usize, usize)> = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let indent = indentation(line);
        ancestors.retain(|(outer, _)| *outer < indent);
        if at > 0 && !line[indent..].starts_with("->") {
            continue;
        }
        let total = total_amount(line, is_timed).unwrap_or(0.0);
        if let Some((_, parent)) = ancestors.last() {
            steps[*parent].1 -= total;
        }
        ancestors.push((indent, steps.len()));
        steps.push((at, total));
    }
    let sum: f64 = steps.iter().map(|(_, own)| own.max(0.0)).sum();
    if steps.len() < 2 || sum <= 0.0 {
        return None;
    }
    let (at, own) = steps.iter().max_by(|a, b| a.1.total_cmp(&b.1))?;
    let percent = 100.0 * own / sum;
    let mark = match is_timed {
        true => format!("◀ slowest step: {own:.3} ms, {percent:.0}%"),
        false => format!("◀ costliest step: {percent:.0}% of the estimate"),
    };
    Some((*at, mark))
}

/// The milliseconds in all loops, or the estimated cost, of a step with its inputs.
fn total_amount(line: &str, is_timed: bool) -> Option<f64> {
    let (_, figures) = line.rsplit_once(if is_timed { "(actual time=" } else { "(cost=" })?;
    let number_after = |label: &str| figures.split_once(label)?.1.split([' ', ')']).next()?.parse::<f64>().ok();
    let loops = if is_timed { number_after("loops=")? } else { 1.0 };
    Some(number_after("..")? * loops)
}
