//! Fits a grid into the width of the terminal.
//!
//! ```text
//!   ┌────┬──────────────┬───┬───────┐    1. Each column has a least width. That of numbers and times holds them whole.
//!   │ id │ note         │ … │ total │    2. If those do not fit, columns in the middle are left out.
//!   │  1 │ A long text… │ … │ 12.50 │    3. The remaining room goes to the narrowest columns first.
//!   └────┴──────────────┴───┴───────┘    4. Values are wrapped, and cut after a number of lines.
//! ```

use super::grid::CellLines;
use super::text::{cut, split_line};
use super::width;
use crate::client::{Column, ColumnKind};
use std::ops::Range;

/// Columns of the terminal that a grid needs for each of its own: a bar and two spaces.
const COLUMN_OVERHEAD: usize = 3;
/// The least width of a column of text, if others can be left out to make room.
const MIN_CUT_WIDTH: usize = 12;
/// Other columns are left out to keep a word or a name of this width whole.
const MAX_CUT_WORD_WIDTH: usize = 16;
/// The least width of a column of text, if all columns must be shown.
const MIN_WRAPPED_WIDTH: usize = 6;
/// Words up to this width are kept whole before any column gets room for more than one word.
const MAX_WORD_WIDTH: usize = 32;

/// The treatment of a grid that is wider than the terminal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Fit {
    /// Long values are cut, and columns in the middle are left out.
    Cut,
    /// Long values are wrapped. If the columns are too many for that, rows become records.
    Wrap,
    /// The rows of a box become records.
    #[default]
    Records,
    /// The terminal breaks the lines.
    Off,
}

/// The widths that a column needs.
pub(super) struct Demand {
    /// For the values that must stay on one line.
    rigid: usize,
    /// For its longest word.
    word: usize,
    /// For its name and its values.
    content: usize,
    /// For those and its type.
    full: usize,
}

impl Demand {
    pub(super) fn new(column: &Column, values: &mut dyn Iterator<Item = &str>, full: usize) -> Demand {
        let name = column.type_name.as_str();
        let is_time = ["date", "time", "interval", "money"].iter().any(|time| name.starts_with(time));
        let is_rigid = column.kind == ColumnKind::Number || (is_time && !name.ends_with("[]"));
        let longest_word = |text: &str| text.split_whitespace().map(width).max().unwrap_or(0);
        let mut demand = Demand { rigid: 0, word: longest_word(&column.name), content: width(&column.name), full };
        for value in values {
            let wide = CellLines::of(value).width();
            if is_rigid || (wide <= 2 * MAX_WORD_WIDTH && value.parse::<f64>().is_ok()) {
                demand.rigid = demand.rigid.max(wide);
            }
            demand.word = demand.word.max(longest_word(value));
            demand.content = demand.content.max(wide);
        }
        demand
    }
}

/// The width of a grid whose columns have these widths.
pub(super) fn grid_width(widths: &[usize]) -> usize {
    widths.iter().sum::<usize>() + widths.len() * COLUMN_OVERHEAD + 1
}

/// The widths of the columns that are shown, and the columns that are left out. `None` if no grid fits into `most`.
pub(super) fn fit_columns(demands: &[Demand], most: usize, fit: Fit) -> Option<(Vec<usize>, Range<usize>)> {
    let least = |demand: &Demand| {
        let text =
            if fit == Fit::Cut { demand.word.clamp(MIN_CUT_WIDTH, MAX_CUT_WORD_WIDTH) } else { MIN_WRAPPED_WIDTH };
        // Two columns hold any character.
        demand.content.min(text).max(demand.rigid).max(demand.full.min(2))
    };
    let mut widths: Vec<usize> = demands.iter().map(least).collect();
    if widths.iter().any(|width| grid_width(&[*width]) > most) {
        return None;
    }

    // Leave out columns. One column of `…` stands for them.
    let (mut hidden, mut room) = (0..0, most);
    if grid_width(&widths) > most {
        if fit != Fit::Cut {
            return None;
        }
        room = most.checked_sub(1 + COLUMN_OVERHEAD)?;
        hidden = middle_columns(&widths, room);
        widths.drain(hidden.clone());
    }
    let shown: Vec<&Demand> = demands[..hidden.start].iter().chain(&demands[hidden.end..]).collect();
    if shown.is_empty() {
        return None;
    }

    // Hand out the spare room, one column of the terminal at a time.
    let mut spare = room - grid_width(&widths);
    let goals: [fn(&Demand) -> usize; 4] = [
        |demand| demand.content.min(MIN_CUT_WIDTH),
        |demand| demand.word.min(MAX_WORD_WIDTH),
        |demand| demand.full.min(MAX_WORD_WIDTH),
        |demand| demand.full,
    ];
    for goal in goals {
        while spare > 0
            && let Some(at) = (0..widths.len()).filter(|at| widths[*at] < goal(shown[*at])).min_by_key(|at| widths[*at])
        {
            widths[at] += 1;
            spare -= 1;
        }
    }
    Some((widths, hidden))
}

/// The columns that remain when others are taken from both ends in turn, as long as they fit into `room`.
fn middle_columns(widths: &[usize], room: usize) -> Range<usize> {
    let (mut middle, mut used) = (0..widths.len(), 1);
    let mut takes = |at: usize| {
        let fits = used + widths[at] + COLUMN_OVERHEAD <= room;
        used += if fits { widths[at] + COLUMN_OVERHEAD } else { 0 };
        usize::from(fits)
    };
    loop {
        let before = middle.len();
        middle.start += takes(middle.start);
        middle.end -= takes(middle.end - 1);
        if middle.len() == before {
            return middle;
        }
    }
}

/// A value as the lines of its cell.
#[derive(Default)]
pub(super) struct FittedCell {
    /// Each line, and whether the next one continues it.
    pub(super) lines: Vec<(String, bool)>,
    pub(super) is_cut: bool,
}

impl FittedCell {
    /// Wraps a value to `most` columns, and cuts it after `max_lines`.
    pub(super) fn new(value: &str, most: usize, max_lines: usize) -> FittedCell {
        let (source, mut cell) = (CellLines::of(value), FittedCell::default());
        for at in 0..source.height() {
            let mut rest = source.line(at);
            let fits = width(rest) <= most;
            loop {
                let (head, tail) = if fits { (rest, "") } else { split_line(rest, most) };
                if cell.lines.len() + 1 == max_lines && (!tail.is_empty() || at + 1 < source.height()) {
                    cell.lines.push((cut(rest, most), false));
                    return FittedCell { is_cut: true, ..cell };
                }
                cell.lines.push((head.to_owned(), !tail.is_empty()));
                rest = tail;
                if rest.is_empty() {
                    break;
                }
            }
        }
        cell
    }
}
