//! The order in which types, sequences, tables and views can be created, from `pg_depend`.

use super::definitions::query_text_rows;
use crate::client::SqlError;
use crate::repl::shell::Shell;
use std::collections::{BTreeMap, BTreeSet};

/// Each object with one that it needs. Defaults, checks and the rules of views count as their relation or domain, and
/// an array as its element. Foreign keys do not count: they are added last.
const DEPENDENCY_EDGES_QUERY: &str = "WITH named (class, id, name) AS ( \
        SELECT 'pg_class'::regclass, oid, oid::regclass::text FROM pg_class WHERE oid >= 16384 \
        UNION ALL SELECT 'pg_type'::regclass, oid, rtrim(format_type(oid, NULL), '[]') FROM pg_type WHERE oid >= 16384 \
        UNION ALL SELECT 'pg_proc'::regclass, oid, oid::regprocedure::text FROM pg_proc WHERE oid >= 16384 \
UNION ALL SELECT 'pg_rewrite'::regclass, oid, ev_class::regclass::text FROM pg_rewrite \
        UNION ALL SELECT 'pg_attrdef'::regclass, oid, adrelid::regclass::text FROM pg_attrdef \
        UNION ALL SELECT 'pg_constraint'::regclass, oid, \
            CASE WHEN conrelid = 0 THEN format_type(contypid, NULL) ELSE conrelid::regclass::text END \
        FROM pg_constraint WHERE contype = 'c') \
    SELECT DISTINCT a.name, b.name FROM pg_depend d JOIN named a ON a.class::oid = d.classid AND a.id = d.objid \
    JOIN named b ON b.class::oid = d.refclassid AND b.id = d.refobjid WHERE d.deptype = 'n' ORDER BY 1, 2";

/// Each routine with a standard body, with each type of its parameters and of its result.
const ROUTINE_TYPES_QUERY: &str = "SELECT p.oid::regprocedure::text, rtrim(format_type(t, NULL), '[]') FROM pg_proc p, \
    unnest(coalesce(proallargtypes, proargtypes::oid[]) || prorettype) t WHERE p.oid >= 16384 AND prosrc = ''";

/// The objects that each object needs, by name.
#[derive(Default)]
pub(super) struct Dependencies(BTreeMap<String, Vec<String>>);

impl Dependencies {
    pub(super) fn read(shell: &mut Shell) -> Result<Dependencies, SqlError> {
        let mut all = Dependencies::default();
        for [object, needed] in query_text_rows(shell, DEPENDENCY_EDGES_QUERY)? {
            all.0.entry(object).or_default().push(needed);
        }
        let mut signatures: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for [routine, ty] in query_text_rows(shell, ROUTINE_TYPES_QUERY)? {
            signatures.entry(routine).or_default().push(ty);
        }
        signatures.iter().for_each(|(routine, types)| all.break_cycles(routine, types));
        Ok(all)
    }

    /// Breaks cycles by ordering a routine before the objects that its body names and that need it, such as a table
    /// whose default calls it.
    fn break_cycles(&mut self, routine: &str, signature: &[String]) {
        let needs_it = |object: &String| self.sorted([object], |_| true).into_iter().any(|needed| needed == routine);
        let needed = self.0.get(routine).into_iter().flatten();
        let kept = needed.filter(|needed| signature.contains(needed) || !needs_it(needed)).cloned().collect();
        self.0.insert(routine.to_owned(), kept);
    }

    /// Sorts objects topologically: each after its dependencies that `counts` selects, and otherwise in the given
    /// order.
    pub(super) fn sorted<'n>(
        &'n self,
        objects: impl IntoIterator<Item = &'n String>,
        counts: impl Fn(&str) -> bool,
    ) -> Vec<&'n String> {
        let (mut sorted, mut seen) = (Vec::new(), BTreeSet::new());
        for first in objects {
            let mut pending = vec![(first, false)];
            while let Some((object, is_ready)) = pending.pop() {
                if is_ready {
                    sorted.push(object);
                } else if seen.insert(object) {
                    pending.push((object, true));
                    let needed = self.0.get(object).into_iter().flatten().rev();
                    pending.extend(needed.filter(|needed| counts(needed)).map(|needed| (needed, false)));
                }
            }
        }
        sorted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_follows_those_that_it_needs() {
        let edges = [("a", vec!["c", "left out"]), ("c", vec!["b", "c"])];
        let owned =
            |(object, needed): (&str, Vec<&str>)| (object.to_owned(), needed.into_iter().map(String::from).collect());
        let (dependencies, objects) =
            (Dependencies(BTreeMap::from(edges.map(owned))), ["a", "b", "c", "d"].map(String::from));
        assert_eq!(dependencies.sorted(&objects, |name| name.len() == 1), ["b", "c", "a", "d"]);
    }

    #[test]
    fn a_routine_goes_before_the_table_whose_default_calls_it() {
        let edges = [("next()", vec!["other", "table"]), ("table", vec!["next()"])];
        let owned =
            |(object, needed): (&str, Vec<&str>)| (object.to_owned(), needed.into_iter().map(String::from).collect());
        let (mut dependencies, objects) =
            (Dependencies(BTreeMap::from(edges.map(owned))), ["next()", "table"].map(String::from));
        dependencies.break_cycles("next()", &["integer".to_owned()]);
        assert_eq!(dependencies.sorted(&objects, |_| true), ["other", "next()", "table"]);
    }
}
