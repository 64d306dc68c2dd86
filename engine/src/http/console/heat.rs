//! The page of heat: requests by key and time. Each table is a map of its own, with its keys from top to bottom.

use super::PageKind;
use super::chart::Unit;
use super::parts::{card, format_age, link, tabs};
use super::query::{NamedRow, PageBuilder};
use maud::{Markup, html};
use quorate_sort::IndirectSort;
use std::collections::BTreeMap;

const HEAT_SQL: &str = "SELECT time, relid, table_name, start_key, reads, writes, start_rank, end_rank
FROM quorate.heat
WHERE time > now() - interval '15 minutes'";
/// The number of tables drawn, the busiest first.
const MAX_TABLES: usize = 12;
/// The most columns and rows of a map.
const MAX_HEAT_MAP_SIZE: (usize, usize) = (60, 24);
/// Microseconds between two samples of a node.
const SAMPLE_INTERVAL_MICROS: i64 = 5_000_000;
/// The number of shades in the style sheet.
const SHADE_COUNT: f64 = 8.0;

/// The requests for one table.
struct HeatMap {
    relid: String,
    name: String,
    total: f64,
    /// The single key with the most requests, and their number.
    hottest: Option<(String, f64)>,
    /// The first key of each row.
    keys: Vec<String>,
    /// Requests by row and column.
    cells: BTreeMap<(usize, usize), f64>,
}

/// The division of time into columns.
#[derive(Clone, Copy)]
struct TimeColumns {
    now: i64,
    width: i64,
    count: usize,
}

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let heat = page.query(HEAT_SQL, &[]).await;
    let of = page.fields.get("of");
    let oldest = heat.rows().filter_map(|row| row.time("time")).min().unwrap_or(page.now);
    let width =
        ((page.now - oldest) / MAX_HEAT_MAP_SIZE.0 as i64 / SAMPLE_INTERVAL_MICROS + 1) * SAMPLE_INTERVAL_MICROS;
    let columns = TimeColumns {
        now: page.now,
        width,
        count: ((page.now - oldest) / width + 1).clamp(12, MAX_HEAT_MAP_SIZE.0 as i64) as usize,
    };
    let mut tables = BTreeMap::<i64, Vec<NamedRow<'_>>>::new();
    heat.rows()
        .filter(|row| request_count(*row, of) > 0.0)
        .for_each(|row| tables.entry(row.int("relid")).or_default().push(row));
    let mut maps: Vec<HeatMap> = tables.values().map(|rows| HeatMap::of(rows, of, columns)).collect();
    maps.indirect_sort_by(|one, other| other.total.total_cmp(&one.total));
    let most = maps.iter().flat_map(|map| map.cells.values().copied()).fold(1.0, f64::max);
    let body = html! {
        (tabs(PageKind::Heat, ("of", of), &[("", "All requests"), ("reads", "Reads"), ("writes", "Writes")]))
        .heat {
            @for map in maps.iter().take(MAX_TABLES) { (map.draw(columns, most, if maps.len() <= 2 { 14 } else { 5 })) }
            span {}
            .ends { span { (format_age((width * columns.count as i64) as f64 / 1e6)) " ago" } span { "now" } }
        }
        .legend {
            span { "few" @for shade in 1..=SHADE_COUNT as usize { i class={ "swatch h" (shade) } {} } "many" }
            span { "A line is a hot row; a diagonal, an ascending key. Click a table for its statements." }
        }
    };
    card(
        "Requests by key and time",
        &heat,
        "No table has been busy in the last 15 minutes. Leaders note one request in 64.",
        body,
    )
}

fn request_count(bucket: NamedRow<'_>, of: &str) -> f64 {
    match of {
        "reads" | "writes" => bucket.int(of) as f64,
        _ => (bucket.int("reads") + bucket.int("writes")) as f64,
    }
}

impl HeatMap {
    /// `buckets` are those of one table, and at least one.
    fn of(buckets: &[NamedRow<'_>], of: &str, columns: TimeColumns) -> HeatMap {
        let firsts: BTreeMap<i64, NamedRow<'_>> = buckets.iter().map(|row| (row.int("start_rank"), *row)).collect();
        let bands: Vec<(i64, NamedRow<'_>)> =
            firsts.iter().step_by(firsts.len().div_ceil(MAX_HEAT_MAP_SIZE.1)).map(|(key, row)| (*key, *row)).collect();
        let band = |key: i64| bands.partition_point(|(first, _)| *first <= key).saturating_sub(1);
        let mut cells = BTreeMap::new();
        let mut singles = BTreeMap::<i64, f64>::new();
        let mut total = 0.0;
        for bucket in buckets {
            let first = bucket.int("start_rank");
            let last = bucket.int("end_rank");
            let requests = request_count(*bucket, of);
            let back = ((columns.now - bucket.time("time").unwrap_or(0)).max(0) / columns.width) as usize;
            let (rows, column) = (band(first)..=band(last), columns.count.saturating_sub(back + 1));
            let share = requests / rows.clone().count() as f64;
            rows.for_each(|row| *cells.entry((row, column)).or_default() += share);
            total += requests;
            if first == last {
                *singles.entry(first).or_default() += requests;
            }
        }
        let hottest = singles.into_iter().max_by(|one, other| one.1.total_cmp(&other.1));
        HeatMap {
            relid: buckets[0].text("relid"),
            name: buckets[0].text("table_name"),
            total,
            hottest: hottest.map(|(key, requests)| (firsts[&key].text("start_key"), requests)),
            keys: bands.iter().map(|(_, row)| row.text("start_key")).collect(),
            cells,
        }
    }

    fn draw(&self, columns: TimeColumns, most: f64, row_pixels: usize) -> Markup {
        let statements = link(PageKind::Statements, &[("table", &self.relid), ("name", &self.name)]);
        let hot = self.hottest.as_ref().filter(|(_, requests)| *requests > self.total / 10.0 && *requests > 1_000.0);
        html! {
            div {
                a.text href=(statements) { b { (self.name) } }
                small { (Unit::Count.show(self.total)) " requests" }
                @if let Some((key, requests)) = hot { small { (format!("{:.0}", 100.0 * requests / self.total)) " % at " code.text { (key) } } }
            }
            a.map href=(statements) aria-label={ "Statements on " (self.name) } {
                svg viewBox={ "0 0 " (columns.count) " " (self.keys.len()) } preserveAspectRatio="none" height=((self.keys.len() * row_pixels).max(48)) {
                    @for (row, key) in self.keys.iter().enumerate() {
                        g {
                            title { "from " (key) }
                            @for ((_, column), requests) in self.cells.range((row, 0)..(row + 1, 0)) {
                                rect class={ "h" (((requests / most).powf(0.75) * SHADE_COUNT).ceil()) } x=(column) y=(row) width="1" height="1" {}
                            }
                        }
                    }
                }
            }
        }
    }
}
