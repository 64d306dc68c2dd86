//! Shortens a story that shows a difference.

/// Drops runs of steps, long ones first, for as long as `differs` finds the difference again. The last step shows the
/// difference, and is kept.
pub(super) async fn shrink<T, Step: Clone>(
    mut found: T,
    steps_of: fn(&T) -> &[Step],
    replays: usize,
    mut differs: impl AsyncFnMut(Vec<Step>) -> Result<Option<T>, String>,
) -> Result<T, String> {
    let last = |found: &T| steps_of(found).len().saturating_sub(1);
    let (mut length, mut end) = (steps_of(&found).len().div_ceil(4), last(&found));
    for _ in 0..replays {
        if end == 0 {
            if length <= 1 {
                break;
            }
            (length, end) = (length.div_ceil(3), last(&found));
        }
        // Go from the end: a step can be dropped only after those that use its objects.
        let (start, steps) = (end.saturating_sub(length), steps_of(&found));
        if let Some(smaller) = differs([&steps[..start], &steps[end..]].concat()).await? {
            found = smaller;
        }
        end = start.min(last(&found));
    }
    Ok(found)
}
