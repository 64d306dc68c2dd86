//! Shrinks a difference: first the statement, then the tables and their rows, as long as the same kind of difference
//! remains. A candidate that is no longer valid SQL fails alike on all sides, and so is rejected.

use super::scene::Dataset;
use super::stage::{Case, ComparedDatabases, Difference};
use super::tree::{RenderVariant, StatementTree};
use quorate::Result;
use quorate_sort::IndirectSort;
use std::collections::BTreeSet;

/// Maximum statements to try.
const MAX_STATEMENTS: usize = 400;
/// Maximum scenes to try; each is set up anew.
const MAX_SCENES: usize = 150;

/// A difference with everything that is needed to reproduce it.
#[derive(Clone, Debug)]
pub struct Reproduction {
    /// The statement.
    pub case: Case,
    /// The tables.
    pub scene: Dataset,
    /// The answers.
    pub difference: Difference,
}

/// The smallest statement and scene that still differ. The stage holds some other scene afterwards.
///
/// # Errors
/// A scene that was set up before is refused now.
pub async fn shrink(stage: &mut ComparedDatabases, found: Reproduction) -> Result<Reproduction> {
    let mut found = found;
    stage.focus = Some(found.difference.answers[1].0.clone());
    let result = shrink_all(stage, &mut found).await;
    stage.focus = None;
    result.map(|()| found)
}

async fn shrink_all(stage: &mut ComparedDatabases, found: &mut Reproduction) -> Result<()> {
    smaller_statement(stage, found).await;
    let mut candidates = found.scene.smaller().into_iter();
    for _ in 0..MAX_SCENES {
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
async fn smaller_statement(stage: &mut ComparedDatabases, found: &mut Reproduction) {
    let mut tried = BTreeSet::new();
    let mut candidates = by_length(&found.case.tree);
    while let Some((text, tree)) = candidates.pop()
        && tried.len() < MAX_STATEMENTS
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
pub(super) fn by_length(tree: &StatementTree) -> Vec<(String, StatementTree)> {
    let mut found: Vec<(String, StatementTree)> =
        tree.smaller().into_iter().map(|tree| (tree.text(RenderVariant::Written).sql, tree)).collect();
    found.indirect_sort_by_key(|(text, _)| std::cmp::Reverse(text.len()));
    found
}

async fn same_difference(stage: &mut ComparedDatabases, case: &Case, known: &Difference) -> Option<Difference> {
    stage.check(case, false).await.filter(|difference| difference.is_like(known))
}
