//! Shrinks a difference: first the statement, then the tables and their rows, as long as the same kind of difference
//! remains. A candidate that is no longer valid SQL fails alike on all sides, and so is rejected.

use super::scene::Scene;
use super::stage::{Case, Difference, Stage};
use super::tree::{Part, Tree};
use quorate::Result;
use quorate_sort::IndirectSort;
use std::collections::BTreeSet;

/// Maximum statements to try.
const MOST_STATEMENTS: usize = 400;
/// Maximum scenes to try; each is set up anew.
const MOST_SCENES: usize = 150;

/// A difference with everything that is needed to reproduce it.
#[derive(Clone, Debug)]
pub struct Found {
    /// The statement.
    pub case: Case,
    /// The tables.
    pub scene: Scene,
    /// The answers.
    pub difference: Difference,
}

/// The smallest statement and scene that still differ. The stage holds some other scene afterwards.
///
/// # Errors
/// A scene that was set up before is refused now.
pub async fn shrink(stage: &mut Stage, found: Found) -> Result<Found> {
    let mut found = found;
    stage.focus = Some(found.difference.answers[1].0.clone());
    let result = shrink_all(stage, &mut found).await;
    stage.focus = None;
    result.map(|()| found)
}

async fn shrink_all(stage: &mut Stage, found: &mut Found) -> Result<()> {
    smaller_statement(stage, found).await;
    let mut candidates = found.scene.smaller().into_iter();
    for _ in 0..MOST_SCENES {
        let Some(scene) = candidates.next() else { break };
        // Skip a scene that is invalid, such as one with a foreign key without its parent.
        if stage.set_up(&scene).await.is_err() {
            continue;
        }
        if let Some(difference) = same_difference(stage, &found.case, &found.difference).await {
            candidates = scene.smaller().into_iter();
            (found.scene, found.difference) = (scene, difference);
        }
    }
    stage.set_up(&found.scene).await?;
    smaller_statement(stage, found).await;
    Ok(())
}

/// Tries the shortest statements first, each once.
async fn smaller_statement(stage: &mut Stage, found: &mut Found) {
    let mut tried = BTreeSet::new();
    let mut candidates = by_length(&found.case.tree);
    while let Some((text, tree)) = candidates.pop()
        && tried.len() < MOST_STATEMENTS
    {
        if !tried.insert(text) {
            continue;
        }
        let case = Case { tree, ..found.case.clone() };
        if let Some(difference) = same_difference(stage, &case, &found.difference).await {
            candidates = by_length(&case.tree);
            (found.case, found.difference) = (case, difference);
        }
    }
}

/// Smaller trees with their texts, the shortest last.
fn by_length(tree: &Tree) -> Vec<(String, Tree)> {
    let mut found: Vec<(String, Tree)> =
        tree.smaller().into_iter().map(|tree| (tree.text(Part::Written).sql, tree)).collect();
    found.indirect_sort_by_key(|(text, _)| std::cmp::Reverse(text.len()));
    found
}

async fn same_difference(stage: &mut Stage, case: &Case, known: &Difference) -> Option<Difference> {
    stage.check(case, false).await.filter(|difference| difference.is_like(known))
}
