//! `pg_trgm`: the similarity of texts by the groups of three characters that they share.
//!
//! ```text
//!   'A cat'    "  a" " a " "  c" " ca" "cat" "at "        each word in lower case, two blanks before, one after
//! ```

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, Call, builtin};
use quorate_types::budget::{ListBuilder, ValueBudget};
use quorate_types::error::Result;
use quorate_types::{Text, Type, Value, interrupt};

const SIMILARITY_SETTING: &str = "pg_trgm.similarity_threshold";
const WORD_SIMILARITY_SETTING: &str = "pg_trgm.word_similarity_threshold";
const STRICT_WORD_SIMILARITY_SETTING: &str = "pg_trgm.strict_word_similarity_threshold";

pub(crate) const OPERATORS: &[(&str, &str)] = &[
    ("%", "pg_trgm.similarity_op"),
    ("<%", "pg_trgm.word_similarity_op"),
    ("%>", "pg_trgm.word_similarity_commutator_op"),
    ("<<%", "pg_trgm.strict_word_similarity_op"),
    ("%>>", "pg_trgm.strict_word_similarity_commutator_op"),
    ("<->", "pg_trgm.similarity_dist"),
    ("<<->", "pg_trgm.word_similarity_dist_op"),
    ("<->>", "pg_trgm.word_similarity_dist_commutator_op"),
    ("<<<->", "pg_trgm.strict_word_similarity_dist_op"),
    ("<->>>", "pg_trgm.strict_word_similarity_dist_commutator_op"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("pg_trgm.show_trgm(text) -> text[]", Immutable, |c| {
        Ok(ListBuilder::collect(distinct_trigrams(c.text(0))?.into_iter().map(|it| Ok(value(it))))?.finish(Type::Text))
    }),
    builtin("pg_trgm.show_limit() -> float4", Stable, |c| Ok(Value::Float4(threshold(c.arg(0)) as f32)))
        .with_setting(SIMILARITY_SETTING),
    builtin("pg_trgm.similarity(text, text) -> float4", Immutable, |c| similarity(c).map(Value::Float4)),
    builtin("pg_trgm.similarity_dist(text, text) -> float4", Immutable, |c| distance(similarity(c))),
    builtin("pg_trgm.similarity_op(text, text) -> bool", Stable, |c| meets_threshold(c, similarity(c)))
        .with_setting(SIMILARITY_SETTING),
    builtin("pg_trgm.word_similarity(text, text) -> float4", Immutable, |c| {
        word_similarity(c, 1, false).map(Value::Float4)
    }),
    builtin("pg_trgm.word_similarity_dist_op(text, text) -> float4", Immutable, |c| {
        distance(word_similarity(c, 1, false))
    }),
    builtin("pg_trgm.word_similarity_dist_commutator_op(text, text) -> float4", Immutable, |c| {
        distance(word_similarity(c, 0, false))
    }),
    builtin("pg_trgm.word_similarity_op(text, text) -> bool", Stable, |c| {
        meets_threshold(c, word_similarity(c, 1, false))
    })
    .with_setting(WORD_SIMILARITY_SETTING),
    builtin("pg_trgm.word_similarity_commutator_op(text, text) -> bool", Stable, |c| {
        meets_threshold(c, word_similarity(c, 0, false))
    })
    .with_setting(WORD_SIMILARITY_SETTING),
    builtin("pg_trgm.strict_word_similarity(text, text) -> float4", Immutable, |c| {
        word_similarity(c, 1, true).map(Value::Float4)
    }),
    builtin("pg_trgm.strict_word_similarity_dist_op(text, text) -> float4", Immutable, |c| {
        distance(word_similarity(c, 1, true))
    }),
    builtin("pg_trgm.strict_word_similarity_dist_commutator_op(text, text) -> float4", Immutable, |c| {
        distance(word_similarity(c, 0, true))
    }),
    builtin("pg_trgm.strict_word_similarity_op(text, text) -> bool", Stable, |c| {
        meets_threshold(c, word_similarity(c, 1, true))
    })
    .with_setting(STRICT_WORD_SIMILARITY_SETTING),
    builtin("pg_trgm.strict_word_similarity_commutator_op(text, text) -> bool", Stable, |c| {
        meets_threshold(c, word_similarity(c, 0, true))
    })
    .with_setting(STRICT_WORD_SIMILARITY_SETTING),
];

/// Three characters.
pub(crate) type Trigram = [char; 3];

/// Visits the trigrams of a part of a text. The flags say that the text is known to begin or end with the part.
pub(crate) fn for_each_trigram(part: &str, (is_start, is_end): (bool, bool), visit: &mut dyn FnMut(Trigram)) {
    // The two characters before the next, as far as they are known.
    let mut before = [is_start.then_some(' '); 2];
    // A final sigma would depend on what follows the part.
    let lower = part.chars().flat_map(char::to_lowercase).map(|next| if next == 'ς' { 'σ' } else { next });
    for next in lower.chain(is_end.then_some(' ')) {
        let next = if next.is_alphanumeric() { next } else { ' ' };
        if let [Some(first), Some(second)] = before
            && (second, next) != (' ', ' ')
        {
            visit([first, second, next]);
        }
        before = if next == ' ' { [Some(' '); 2] } else { [before[1], Some(next)] };
    }
}

fn trigrams_in_order(text: &str) -> Result<Vec<Trigram>> {
    let (_budget, mut all) = (ValueBudget::of(text.len() * size_of::<Trigram>())?, Vec::with_capacity(text.len() + 2));
    for_each_trigram(text, (true, true), &mut |trigram| all.push(trigram));
    Ok(all)
}

fn sorted(mut all: Vec<Trigram>) -> Vec<Trigram> {
    all.sort_unstable();
    all.dedup();
    all
}

/// The trigrams of a text, sorted and each once.
pub(crate) fn distinct_trigrams(text: &str) -> Result<Vec<Trigram>> {
    trigrams_in_order(text).map(sorted)
}

pub(crate) fn value(trigram: Trigram) -> Value {
    let (mut bytes, mut length) = ([0; 12], 0);
    for next in trigram {
        length += next.encode_utf8(&mut bytes[length..]).len();
    }
    Value::Text(Text::new(std::str::from_utf8(&bytes[..length]).unwrap_or_default()))
}

/// The value of one of the settings, which is checked when it is set.
pub(crate) fn threshold(setting: &Value) -> f64 {
    setting.as_str().and_then(|text| text.parse().ok()).unwrap_or(0.0)
}

fn meets_threshold(call: &Call<'_>, similarity: Result<f32>) -> Result<Value> {
    Ok((f64::from(similarity?) >= threshold(call.arg(2))).into())
}

fn distance(similarity: Result<f32>) -> Result<Value> {
    Ok(Value::Float4(1.0 - similarity?))
}

/// The shared trigrams as a share of all.
fn jaccard_similarity(shared: usize, one: usize, other: usize) -> f32 {
    if shared == 0 { 0.0 } else { shared as f32 / (one + other - shared) as f32 }
}

fn similarity(call: &Call<'_>) -> Result<f32> {
    let (one, other) = (distinct_trigrams(call.text(0))?, distinct_trigrams(call.text(1))?);
    Ok(jaccard_similarity(
        one.iter().filter(|trigram| other.binary_search(trigram).is_ok()).count(),
        one.len(),
        other.len(),
    ))
}

/// The greatest similarity between one argument and a run of the trigrams of the argument `whole`; if `strict`, of whole words.
/// As in PostgreSQL, the start of the run only moves forward.
fn word_similarity(call: &Call<'_>, whole: usize, strict: bool) -> Result<f32> {
    let (wanted, text) = (distinct_trigrams(call.text(1 - whole))?, trigrams_in_order(call.text(whole))?);
    let known = sorted(text.clone());
    let ids: Vec<usize> = text.iter().map(|trigram| known.partition_point(|other| other < trigram)).collect();
    let is_wanted: Vec<bool> = known.iter().map(|trigram| wanted.binary_search(trigram).is_ok()).collect();
    // The last position of each trigram so far.
    let mut last: Vec<Option<usize>> = vec![None; known.len()];
    let (mut start, mut shared, mut size, mut best) = (0, 0, 0, 0f32);
    for (end, id) in ids.iter().copied().enumerate() {
        if last[id].replace(end).is_none_or(|before| before < start) {
            (size, shared) = (size + 1, shared + usize::from(is_wanted[id]));
        }
        if !(if strict { text[end][2] == ' ' } else { is_wanted[id] }) {
            continue;
        }
        interrupt::spend(end - start)?;
        let (mut rest_shared, mut rest_size, run) = (shared, size, start..=end);
        for from in run {
            let may_start = !strict || text[from][1] == ' ';
            if may_start
                && jaccard_similarity(rest_shared, wanted.len(), rest_size)
                    > jaccard_similarity(shared, wanted.len(), size)
            {
                (start, shared, size) = (from, rest_shared, rest_size);
            }
            if last[ids[from]] == Some(from) {
                (rest_size, rest_shared) = (rest_size - 1, rest_shared - usize::from(is_wanted[ids[from]]));
            }
        }
        best = best.max(jaccard_similarity(shared, wanted.len(), size));
    }
    Ok(best)
}
