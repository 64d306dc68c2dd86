//! Hides the parts of an output that differ from run to run. Everything else must match, except for padding.

/// Texts that are followed by a name or a token.
const BEFORE_NAMES: [&str; 5] = ["cluster \"", "joined \"", "qj1-", "attempt ", "as of "];
/// Texts that are followed by a port, an ID or a version.
const BEFORE_NUMBERS: [&str; 5] = ["127.0.0.1:", "ID ", "committed at ", "read at ", "quorate "];
/// Units of times, sizes and counts of messages.
const UNITS: [&str; 5] = ["ms", "s.", "B,", "message", "messages"];
/// Columns whose numbers are IDs or log positions.
const COLUMNS: [&str; 4] = ["range", "range_id", "raft_index", "lease_holder"];

/// Replaces the characters that follow each `prefix` and are `part` of a value.
pub fn replace_after(text: &str, prefix: &str, part: fn(char) -> bool, with: &str) -> String {
    let mut pieces = text.split(prefix);
    let mut replaced = pieces.next().unwrap().to_owned();
    for piece in pieces {
        let rest = piece.trim_start_matches(part);
        replaced.extend([prefix, if rest.len() < piece.len() { with } else { "" }, rest]);
    }
    replaced
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_ascii_digit() || c == '.')
}

/// A cell of a table, or a line outside of one.
fn masked_cell(cell: &str) -> String {
    let mut text = cell.to_owned();
    for prefix in BEFORE_NAMES {
        text = replace_after(&text, prefix, |c| !"\", ".contains(c), "#");
    }
    // The time of day follows the date.
    text = replace_after(&text, "as of # ", |c| c != ' ', "#");
    for prefix in BEFORE_NUMBERS {
        text = replace_after(&text, prefix, |c| c.is_ascii_digit() || c == '.', "#");
    }
    let mut words: Vec<&str> = text.split_whitespace().collect();
    for at in 1..words.len() {
        if is_number(words[at - 1]) && UNITS.contains(&words[at]) {
            words[at - 1] = "#";
            words[at] = if words[at] == "message" { "messages" } else { words[at] };
        }
    }
    words.join(" ").replace('─', "")
}

/// The lines of an output in the form in which they are compared.
pub fn masked(output: &str) -> Vec<String> {
    let mut header: Vec<&str> = Vec::new();
    let mut lines = Vec::new();
    for line in output.trim_end().lines() {
        let cells: Vec<&str> = line.split('│').map(str::trim).collect();
        if line.starts_with(['┌', '╭']) {
            header.clear();
        } else if header.is_empty() && cells.len() > 1 {
            header.clone_from(&cells);
        }
        let varies = |at: usize| header.get(at).is_some_and(|name| COLUMNS.contains(name)) && is_number(cells[at]);
        let cells = (0..cells.len()).map(|at| if varies(at) { "#".to_owned() } else { masked_cell(cells[at]) });
        lines.push(cells.collect::<Vec<_>>().join("│"));
    }
    lines
}

#[test]
fn only_what_varies_is_hidden() {
    let table = |row: &str| masked(&format!("┌─┐\n│ lease_holder │ balance │ event │\n{row}\n"));
    let shown = table("│ 1 │ 70 │ committed at 8; 1 Raft round, 0.5 ms │");
    assert_eq!(shown, table("│  3 │ 70 │ committed at 4096; 1 Raft round, 12.25 ms │"));
    assert_ne!(shown, table("│ 1 │ 71 │ committed at 8; 1 Raft round, 0.5 ms │"));
    assert_ne!(shown, table("│ 1 │ 70 │ committed at 8; 2 Raft round, 0.5 ms │"));
    assert_ne!(shown, table("│   │ 70 │ committed at 8; 1 Raft round, 0.5 ms │"));
}
