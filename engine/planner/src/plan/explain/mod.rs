//! Plans as text, in the manner of PostgreSQL's EXPLAIN.
//!
//! ```text
//!  Limit  (cost=0.00..0.25 rows=1 width=4)
//!    ->  Index Scan using new_orders_pkey on new_orders  (cost=0.00..6.95 rows=68 width=4)
//!          Index Cond: ((no_w_id = $1) AND (no_d_id = $2))
//!          Lock: FOR UPDATE
//! ```
//! Slots have no names; the names of a row are found by walking down to the tables that its values come from.
//!
//! The operators are collected first, then written as lines or in another format (`structured.rs`). `show.rs` prints
//! expressions, `estimate.rs` has the optimizer's figures, and `actual.rs` those of EXPLAIN ANALYZE.

pub mod actual;
mod estimate;
pub(super) mod show;
mod structured;

use super::choices::OptimizerRule;
use super::fragment::{FragmentGrouping, PushdownFragment};
use super::{Ddl, Delete, Expr, Insert, Node, NodeKind, Plan, PlanBody, Scan, SortKey, Update};
use crate::parser::{ExplainFormat, ExplainOptions};
use actual::{OperatorActuals, PlanActuals};
use estimate::PlanEstimate;
use quorate_types::meter;
use quorate_types::stack::recurse_metered;
use show::{ColumnNames, show, show_index_condition};

/// The name under which each `name = 'value'` of the option SETTINGS is passed among the measured figures.
pub const SETTINGS_LABEL: &str = "Settings";
/// Blanks for each level.
const INDENT_WIDTH: usize = 6;
/// A text is held as an entry, as a line and as a row.
const TEXT_COPIES_IN_MEMORY: usize = 3;

/// One operator, or something that is shown like one.
pub(super) struct ExplainEntry {
    /// The nesting depth.
    pub depth: usize,
    /// As the text shows it: `Index Scan using t_pkey on t`.
    pub name: String,
    /// The name in parts, for JSON: `Node Type`, `Index Name`, ...
    pub parts: Vec<(&'static str, String)>,
    pub estimate: Option<PlanEstimate>,
    /// `Filter`, `OutputColumns`, ... with their texts.
    pub facts: Vec<(&'static str, Vec<String>)>,
    /// Identifies its node, if it has one.
    pub origin: Option<usize>,
    /// The figures of EXPLAIN ANALYZE.
    pub actual: Option<OperatorActuals>,
}

/// The lines of EXPLAIN for a plan.
pub fn explain(plan: &Plan, options: ExplainOptions) -> Vec<String> {
    Explanation::new(plan, options, None, &|_| false).lines()
}

/// The output of EXPLAIN before it is written. A statement that commits has more to add after its plan has run.
pub struct Explanation {
    options: ExplainOptions,
    entries: Vec<ExplainEntry>,
    /// The figures below the plan, each with its name.
    pub totals: Vec<(&'static str, String)>,
}

impl Explanation {
    /// Collects the operators of a plan, with the `actuals` of EXPLAIN ANALYZE. `is_false` evaluates the gates of partitions, so
    /// that pruned ones are left out.
    pub fn new(
        plan: &Plan,
        options: ExplainOptions,
        actuals: Option<&PlanActuals>,
        is_false: &dyn Fn(&Expr) -> bool,
    ) -> Explanation {
        let mut entries = plan.room.provide(|| entries(plan, options, is_false));
        for (place, entry) in entries.iter_mut().enumerate() {
            let origin = entry.origin.or((place == 0).then_some(actual::STATEMENT_ACTUALS_ID));
            entry.actual = actuals.zip(origin).map(|(actuals, origin)| {
                let actual = actuals.get(&origin).cloned().unwrap_or_default();
                OperatorActuals { times: actual.times.filter(|_| !options.no_timing), ..actual }
            });
        }
        if let [first, input, ..] = entries.as_mut_slice() {
            first.estimate = first.estimate.or(input.estimate.map(PlanEstimate::without_output));
        }
        if options.format != ExplainFormat::Text {
            // Subqueries that run before the plan are shown inside of it.
            let own = entries.iter().skip(1).take_while(|entry| entry.depth > 0).count();
            entries.iter_mut().skip(1 + own).for_each(|entry| entry.depth += 1);
        }
        // The fused operator changes nothing else in the text, and tools that compare plans need not see it.
        let is_point = options.verbose && plan.room.provide(|| plan.as_point_plan()).is_some();
        let rules =
            if is_point { plan.choices.rules.with(OptimizerRule::PointPlan) } else { plan.choices.rules }.names();
        let rules = (!rules.is_empty() && !options.no_costs).then(|| ("Rules", rules.join(", ")));
        Explanation { options, entries, totals: Vec::from_iter(rules) }
    }

    /// The lines of the text, or the one document of another format.
    pub fn lines(&self) -> Vec<String> {
        if self.options.format != ExplainFormat::Text {
            return vec![structured::write(self.options.format, &self.entries, &self.totals)];
        }
        let mut lines = Vec::new();
        for entry in &self.entries {
            let indent = match entry.depth {
                0 => String::new(),
                depth => format!("{}->  ", " ".repeat(INDENT_WIDTH * (depth - 1) + 2)),
            };
            let rows = entry.estimate.and_then(PlanEstimate::headline_suffix).unwrap_or_default();
            let actual =
                entry.actual.as_ref().map(|actual| format!(" {}", actual.headline_suffix())).unwrap_or_default();
            lines.push(format!("{indent}{}{rows}{actual}", entry.name));
            let indent = " ".repeat(INDENT_WIDTH * entry.depth + 2);
            lines.extend(entry.facts.iter().map(|(name, texts)| format!("{indent}{name}: {}", texts.join(", "))));
            lines.extend(
                entry.actual.iter().flat_map(OperatorActuals::detail_lines).map(|line| format!("{indent}{line}")),
            );
        }
        for figures in self.totals.chunk_by(|one, next| one.0 == next.0) {
            let values: Vec<&str> = figures.iter().map(|(_, value)| value.as_str()).collect();
            lines.push(format!("{}: {}", figures[0].0, values.join(", ")));
        }
        lines
    }
}

fn entries(plan: &Plan, options: ExplainOptions, is_false: &dyn Fn(&Expr) -> bool) -> Vec<ExplainEntry> {
    let mut text = ExplainBuilder { entries: Vec::new(), options, is_false };
    match &plan.body {
        PlanBody::Query(node) => text.explain_node(node, 0, &[]),
        PlanBody::Insert(insert) => text.insert(insert),
        PlanBody::Update(update) => text.update(update),
        PlanBody::Delete(delete) => text.delete(delete),
        PlanBody::Merge(merge) => {
            text.add_line(0, format!("Merge on {}", merge.table.name));
            text.explain_node(&merge.source, 1, &[]);
        }
        PlanBody::With(parts) => {
            let (main, others): (Vec<_>, Vec<_>) = parts.iter().partition(|part| part.cte.is_none());
            for part in main.into_iter().chain(others) {
                part.cte.iter().for_each(|cte| text.add_line(0, format!("CTE {}", cte.0 + 1)));
                let below = |entry: ExplainEntry| ExplainEntry {
                    depth: entry.depth + usize::from(part.cte.is_some()),
                    ..entry
                };
                text.entries.extend(entries(&part.plan, options, is_false).into_iter().map(below));
            }
        }
        PlanBody::Ddl(ddl) => text.add_line(0, ddl_name(ddl)),
        PlanBody::CopyFrom(copy) => text.add_line(0, format!("Copy from stdin into {}", copy.insert.table.name)),
        PlanBody::CopyTo(copy) => text.explain_node(&copy.source, 0, &[]),
        PlanBody::Explain { plan, .. } => return entries(plan, options, is_false),
        PlanBody::Declare(cursor) => return entries(&cursor.plan, options, is_false),
        PlanBody::LockTables { .. } => text.add_line(0, "Lock Table"),
        PlanBody::ShowRanges { .. } => text.add_line(0, "Show Ranges"),
        PlanBody::ShowNodes => text.add_line(0, "Show Nodes"),
        PlanBody::Analyze(_) => text.add_line(0, "Analyze"),
        PlanBody::Notify { .. } => text.add_line(0, "Notify"),
        PlanBody::Nothing => text.add_line(0, "Nothing"),
    }
    let mut constants = Vec::new();
    for (number, init) in plan.init.iter().enumerate() {
        if let Some(constant) = init.constant() {
            constants.push((format!("(InitPlan {})", number + 1), show(constant, &ColumnNames::default(), &[])));
            continue;
        }
        text.add_line(0, format!("InitPlan {}", number + 1));
        text.explain_node(&init.node, 1, &[]);
    }
    for (number, cte) in plan.ctes.iter().enumerate().filter(|(_, node)| !node.types.is_empty()) {
        text.add_line(0, format!("CTE {}", number + 1));
        text.explain_node(cte, 1, &[]);
    }
    // A constant that is computed once is shown where it is read.
    for shown in text.entries.iter_mut().flat_map(|entry| &mut entry.facts).flat_map(|(_, texts)| texts) {
        constants.iter().for_each(|(name, constant)| *shown = shown.replace(name, constant));
    }
    text.entries
}

fn ddl_name(ddl: &Ddl) -> &'static str {
    match ddl {
        Ddl::CreateTable(create) if create.source.is_some() => "Create Table As",
        _ => "Utility Statement",
    }
}

struct ExplainBuilder<'t> {
    is_false: &'t dyn Fn(&Expr) -> bool,
    entries: Vec<ExplainEntry>,
    options: ExplainOptions,
}

impl ExplainBuilder<'_> {
    fn add_line(&mut self, depth: usize, name: impl Into<String>) {
        let name = name.into();
        meter::count_bytes(size_of::<ExplainEntry>() + TEXT_COPIES_IN_MEMORY * (name.len() + INDENT_WIDTH * depth));
        let parts = vec![("Node Type", name.clone())];
        self.entries.push(ExplainEntry {
            depth,
            name,
            parts,
            estimate: None,
            facts: Vec::new(),
            origin: None,
            actual: None,
        });
    }

    /// A fact about the last operator.
    fn add_property(&mut self, name: &'static str, text: impl Into<String>) {
        self.add_list_property(name, vec![text.into()]);
    }

    fn add_list_property(&mut self, name: &'static str, texts: Vec<String>) {
        if let Some(entry) = self.entries.last_mut() {
            meter::count_bytes(
                TEXT_COPIES_IN_MEMORY * (texts.iter().map(String::len).sum::<usize>() + INDENT_WIDTH * entry.depth),
            );
            entry.facts.push((name, texts));
        }
    }

    fn add_operator(&mut self, depth: usize, name: impl Into<String>, node: &Node) {
        self.add_line(depth, name);
        if let Some(entry) = self.entries.last_mut() {
            entry.estimate = (!self.options.no_costs).then(|| PlanEstimate::of(node));
            entry.origin = Some(actual::node_identity(node));
        }
    }

    /// Sets the JSON fields that describe the last operator.
    fn set_json_fields(&mut self, parts: impl IntoIterator<Item = (&'static str, String)>) {
        if let Some(entry) = self.entries.last_mut() {
            entry.parts = parts.into_iter().collect();
        }
    }

    fn insert(&mut self, insert: &Insert) {
        self.add_line(0, format!("Insert on {}", insert.table.name));
        if let Some(conflict) = &insert.on_conflict {
            let resolution = if conflict.update.is_some() { "UPDATE" } else { "NOTHING" };
            self.add_property("Conflict Resolution", resolution);
            let arbiters = conflict.arbiters.iter().flatten().filter_map(|id| insert.table.index(*id));
            let names: Vec<String> = arbiters.map(|index| index.name.clone()).collect();
            if !names.is_empty() {
                self.add_list_property("Conflict Arbiter Indexes", names);
            }
        }
        self.explain_node(&insert.source, 1, &[]);
    }

    fn update(&mut self, update: &Update) {
        self.add_line(0, format!("Update on {}", update.table.name));
        self.explain_node(&update.source, 1, &[]);
    }

    fn delete(&mut self, delete: &Delete) {
        self.add_line(0, format!("Delete on {}", delete.table.name));
        self.explain_node(&delete.source, 1, &[]);
    }

    fn explain_node(&mut self, node: &Node, depth: usize, outer: &[ColumnNames]) {
        recurse_metered(|| self.explain_node_with_inputs(node, depth, outer));
    }

    fn explain_node_with_inputs(&mut self, node: &Node, depth: usize, outer: &[ColumnNames]) {
        match &node.kind {
            NodeKind::Scan(scan) => self.scan(scan, None, node, depth, outer),
            NodeKind::LookupJoin { left, scan, kind, filter } => {
                let name =
                    format!("Lookup {}Join using {} on {}", join_text_label(*kind), index_name(scan), table_name(scan));
                self.add_operator(depth, name, node);
                self.set_json_fields([
                    ("Node Type", "Lookup Join".into()),
                    ("Join Type", join_json_name(*kind).into()),
                    ("Index Name", index_name(scan).into()),
                    ("Relation Name", scan.table.name.clone()),
                ]);
                let known = ColumnNames::of(left);
                self.add_property("Index Cond", show_index_condition(scan, &known, outer));
                self.add_scan_properties(scan, outer);
                if let Some(filter) = filter {
                    let both = known.join(&ColumnNames::of_scan(scan));
                    self.add_property("Join Filter", show(filter, &both, outer));
                }
                self.explain_node(left, depth + 1, outer);
            }
            NodeKind::HashJoin { left, right, kind, left_keys, right_keys, filter, .. } => {
                self.add_operator(depth, format!("Hash {}Join", join_text_label(*kind)), node);
                self.set_json_fields([("Node Type", "Hash Join".into()), ("Join Type", join_json_name(*kind).into())]);
                let (lefts, rights) = (ColumnNames::of(left), ColumnNames::of(right));
                self.add_property("Hash Cond", show_equalities((left_keys, &lefts), (right_keys, &rights), outer));
                if let Some(filter) = filter {
                    self.add_property("Join Filter", show(filter, &lefts.join(&rights), outer));
                }
                self.explain_node(left, depth + 1, outer);
                self.explain_node(right, depth + 1, outer);
            }
            NodeKind::NestedLoop { left, right, kind, filter, lateral } => {
                self.add_operator(depth, format!("Nested Loop{}", nested_loop_label(*kind)), node);
                self.set_json_fields([
                    ("Node Type", "Nested Loop".into()),
                    ("Join Type", join_json_name(*kind).into()),
                ]);
                let (lefts, rights) = (ColumnNames::of(left), ColumnNames::of(right));
                if let Some(filter) = filter {
                    self.add_property("Join Filter", show(filter, &lefts.join(&rights), outer));
                }
                self.explain_node(left, depth + 1, outer);
                meter::spend_or_unwind(outer.len());
                let mut inside = outer.to_vec();
                if *lateral {
                    inside.push(lefts);
                }
                self.explain_node(right, depth + 1, &inside);
            }
            NodeKind::Apply { input, subquery, correlated, guard, .. } => {
                self.add_operator(depth, if *correlated { "SubPlan per row" } else { "SubPlan" }, node);
                if let Some(guard) = guard {
                    self.add_property("Run Condition", show(guard, &ColumnNames::of(input), outer));
                }
                self.explain_node(input, depth + 1, outer);
                let mut inside = outer.to_vec();
                if *correlated {
                    inside.push(ColumnNames::of(input));
                }
                self.explain_node(subquery, depth + 1, &inside);
            }
            NodeKind::Memoize { input, pass, memoize } => {
                self.add_operator(depth, if pass.is_some() { "Dependent Join" } else { "Memoize" }, node);
                let names = outer.last().cloned().unwrap_or_default();
                let key = |slot: &usize| show(&Expr::column(*slot, quorate_types::Type::Unknown), &names, &[]);
                self.add_list_property("Cache Key", memoize.keys.iter().map(key).collect());
                if let Some(pass) = pass {
                    self.explain_node(pass, depth + 1, &[]);
                    self.add_line(depth + 1, "Fallback per Value");
                }
                self.explain_node(input, depth + 1 + usize::from(pass.is_some()), outer);
            }
            NodeKind::Recursive { start, step, all } => {
                self.add_operator(depth, if *all { "Recursive Union All" } else { "Recursive Union" }, node);
                self.explain_node(start, depth + 1, outer);
                self.explain_node(step, depth + 1, &[outer, &[ColumnNames::default()]].concat());
            }
            _ => self.explain_simple_operator(node, depth, outer),
        }
    }

    /// Operators with inputs that all see the same rows outside.
    fn explain_simple_operator(&mut self, node: &Node, depth: usize, outer: &[ColumnNames]) {
        self.add_operator(depth, simple_operator_name(&node.kind), node);
        match &node.kind {
            NodeKind::Filter { input, predicate } => {
                self.add_property("Filter", show(predicate, &ColumnNames::of(input), outer));
            }
            NodeKind::Probe { input, keys, values } => {
                let values = (values.as_slice(), &ColumnNames::default());
                self.add_property("Hash Cond", show_equalities((keys, &ColumnNames::of(input)), values, outer));
            }
            NodeKind::LockRows { locking, .. } => {
                self.add_list_property(
                    "Locks",
                    locking.marks.iter().map(|mark| format!("{} {}", mark.alias, mark.lock)).collect(),
                );
            }
            NodeKind::Sort { input, keys, presorted, .. } => {
                let names = ColumnNames::of(input);
                self.add_list_property("Sort Key", sort_keys(keys, &names, outer));
                if *presorted > 0 {
                    let shown = keys[..*presorted].iter().map(|key| show(&key.expr, &names, outer)).collect();
                    self.add_list_property("Presorted Key", shown);
                }
            }
            NodeKind::MergeAppend { keys, .. } => {
                self.add_list_property("Sort Key", sort_keys(keys, &ColumnNames::of(node), outer))
            }
            NodeKind::Aggregate { input, groups, .. } if !groups.is_empty() => {
                let names = ColumnNames::of(input);
                let keys: Vec<String> = groups.iter().map(|key| show(key, &names, outer)).collect();
                self.add_list_property("Group Key", keys);
            }
            NodeKind::Project { input, exprs } if self.options.verbose => {
                let names = ColumnNames::of(input);
                let shown: Vec<String> = exprs.iter().map(|expr| show(expr, &names, outer)).collect();
                self.add_list_property("Output", shown);
            }
            NodeKind::Values { rows } if self.options.verbose && rows.len() == 1 && !rows[0].is_empty() => {
                let shown: Vec<String> =
                    rows[0].iter().map(|expr| show(expr, &ColumnNames::default(), outer)).collect();
                self.add_list_property("Output", shown);
            }
            _ => {}
        }
        let is_pruned = |input: &&Node| match (&node.kind, &input.kind) {
            (NodeKind::Append { .. } | NodeKind::MergeAppend { .. }, NodeKind::Filter { predicate, .. }) => {
                let reads =
                    &mut |part: &Expr| matches!(part, Expr::Column { .. } | Expr::Outer { .. } | Expr::Init { .. });
                !predicate.any(reads) && !predicate.is_volatile() && (self.is_false)(predicate)
            }
            _ => false,
        };
        let (pruned, inputs): (Vec<&Node>, Vec<&Node>) = node.inputs().into_iter().partition(is_pruned);
        if !pruned.is_empty() {
            self.add_property("Subplans Removed", pruned.len().to_string());
        }
        for input in inputs {
            match (&node.kind, &input.kind) {
                (NodeKind::Aggregate { groups, aggregates, sets, presorted, .. }, NodeKind::Scan(scan))
                    if sets.is_empty() && presorted.is_empty() =>
                {
                    self.scan(scan, Some((groups, aggregates)), input, depth + 1, outer);
                }
                _ => self.explain_node(input, depth + 1, outer),
            }
        }
    }

    fn scan(
        &mut self,
        scan: &Scan,
        grouping: Option<FragmentGrouping<'_>>,
        node: &Node,
        depth: usize,
        outer: &[ColumnNames],
    ) {
        let nothing = ColumnNames::default();
        let condition =
            if scan.nearest.is_some() { String::new() } else { show_index_condition(scan, &nothing, outer) };
        let is_primary = scan.index == scan.table.primary.id;
        let direction = if scan.reverse { " Backward" } else { "" };
        let used = scan.search.as_ref().map_or_else(|| index_name(scan).to_owned(), |search| search.index_names(scan));
        let name = if scan.search.is_some() {
            format!("Inverted Index Scan{direction} using {used} on {}", table_name(scan))
        } else if scan.nearest.is_some() {
            format!("Vector Index Scan using {used} on {}", table_name(scan))
        } else if is_primary && condition.is_empty() && !scan.ordered {
            format!("Seq Scan on {}", table_name(scan))
        } else {
            let only = if is_primary || scan.fetch { "" } else { "Only " };
            format!("Index {only}Scan{direction} using {} on {}", index_name(scan), table_name(scan))
        };
        self.add_operator(depth, name.as_str(), node);
        let (kind, index) = match name.split_once(" using ") {
            Some((kind, _)) => (kind, Some(("Index Name", used))),
            None => ("Seq Scan", None),
        };
        let alias = scan.alias.clone().unwrap_or_else(|| scan.table.name.clone());
        let relation = [("Relation Name", scan.table.name.clone()), ("Alias", alias)];
        self.set_json_fields([("Node Type", kind.to_owned())].into_iter().chain(index).chain(relation));
        let searched = scan.search.iter().map(|search| search.explain_text(scan, outer));
        let conditions: Vec<String> = searched.chain((!condition.is_empty()).then_some(condition)).collect();
        if !conditions.is_empty() {
            self.add_property("Index Cond", conjunction(conditions));
        }
        self.add_scan_properties(scan, outer);
        if let Some(fragment) = PushdownFragment::expected_for_explain(scan, grouping, node.rows) {
            let at_once = fragment.grouping.is_some() && scan.is_full_scan() && outer.is_empty();
            let work = [fragment.filter.map(|_| "filter"), fragment.grouping.map(|_| "aggregate")];
            let work = work.into_iter().flatten().collect::<Vec<_>>().join(", ");
            self.add_property("At Leaseholders", if at_once { work } else { format!("{work} (if the scan is long)") });
        }
    }

    fn add_scan_properties(&mut self, scan: &Scan, outer: &[ColumnNames]) {
        if let Some(nearest) = &scan.nearest {
            self.add_property("Order By", show(&nearest.distance.expr(), &ColumnNames::of_scan(scan), outer));
            if let Some((entries, index)) = nearest.exact_below.zip(scan.table.index(scan.index)) {
                self.add_property("Exact Below", format!("{entries} entries of {}", index.name));
            }
        }
        if let Some(filter) = &scan.filter {
            self.add_property("Filter", show(filter, &ColumnNames::of_scan(scan), outer));
        }
        if let Some(skip) = &scan.skip {
            let (rows, columns) = (show(&skip.rows, &ColumnNames::default(), outer), skip.columns);
            self.add_property("Skip", format!("after {rows} with the same first {columns} of the key"));
        }
        if let Some(limit) = &scan.limit {
            self.add_property("Limit", show(limit, &ColumnNames::default(), outer));
        }
        if let Some(lock) = scan.lock {
            self.add_property("Lock", lock.to_string());
        }
    }
}

fn simple_operator_name(kind: &NodeKind) -> String {
    use super::SetOperation as S;
    match kind {
        NodeKind::VirtualScan { table, .. } => format!("Virtual Scan on {}", table.name),
        NodeKind::WorkTableScan { name, .. } => format!("WorkTable Scan on {name}"),
        NodeKind::OuterValues => "Outer Values".into(),
        NodeKind::CteScan { name, .. } => format!("CTE Scan on {name}"),
        NodeKind::FunctionScan { args, .. } if let [Expr::Routine { call, .. }] = args.as_slice() => {
            format!("Function Scan on {}", call.routine.name)
        }
        NodeKind::FunctionScan { function, .. } => format!("Function Scan on {}", function.name()),
        NodeKind::Values { rows } if rows.len() == 1 => "Result".into(),
        NodeKind::Values { .. } | NodeKind::ValueList(_) => "Values Scan".into(),
        NodeKind::Filter { .. } => "Filter".into(),
        NodeKind::Project { .. } => "Project".into(),
        NodeKind::ProjectSet { .. } => "ProjectSet".into(),
        NodeKind::Aggregate { groups, .. } if groups.is_empty() => "Aggregate".into(),
        NodeKind::Aggregate { presorted, .. } if presorted.is_empty() => "HashAggregate".into(),
        NodeKind::Aggregate { .. } => "GroupAggregate".into(),
        NodeKind::Window { .. } => "WindowAgg".into(),
        NodeKind::Sort { presorted: 1.., .. } => "Incremental Sort".into(),
        NodeKind::Sort { limit: Some(_), .. } => "Top-N Sort".into(),
        NodeKind::Sort { .. } => "Sort".into(),
        NodeKind::LockRows { .. } => "LockRows".into(),
        NodeKind::Limit { .. } => "Limit".into(),
        NodeKind::Probe { .. } => "Hash Probe".into(),
        NodeKind::Distinct { .. } => "Unique".into(),
        NodeKind::Append { .. } => "Append".into(),
        NodeKind::MergeAppend { .. } => "Merge Append".into(),
        NodeKind::SetOp { operation, all, .. } => {
            let name = match operation {
                S::Union => "Union",
                S::Except => "Except",
                S::Intersect => "Intersect",
            };
            format!("SetOp {name}{}", if *all { " All" } else { "" })
        }
        _ => "Join".into(),
    }
}

/// The equality of two lists of expressions, each over its own row.
fn show_equalities(left: (&[Expr], &ColumnNames), right: (&[Expr], &ColumnNames), outer: &[ColumnNames]) -> String {
    let pairs = left.0.iter().zip(right.0);
    let shown = pairs.map(|(a, b)| format!("({} = {})", show(a, left.1, outer), show(b, right.1, outer)));
    conjunction(shown.collect())
}

fn conjunction(parts: Vec<String>) -> String {
    if parts.len() == 1 { parts.concat() } else { format!("({})", parts.join(" AND ")) }
}

fn index_name(scan: &Scan) -> &str {
    match scan.table.index(scan.nearest.as_ref().map_or(scan.index, |nearest| nearest.index)) {
        Some(index) if !index.name.is_empty() => &index.name,
        _ => "rowid",
    }
}

fn table_name(scan: &Scan) -> String {
    match &scan.alias {
        Some(alias) => format!("{} {alias}", scan.table.name),
        None => scan.table.name.clone(),
    }
}

fn join_text_label(kind: super::JoinKind) -> &'static str {
    use super::JoinKind as J;
    match kind {
        J::Inner => "",
        J::Left => "Left ",
        J::Right => "Right ",
        J::Full => "Full ",
        J::Semi => "Semi ",
        J::Anti => "Anti ",
    }
}

/// As PostgreSQL's JSON names the kinds of joins.
fn join_json_name(kind: super::JoinKind) -> &'static str {
    match join_text_label(kind).trim_end() {
        "" => "Inner",
        word => word,
    }
}

fn nested_loop_label(kind: super::JoinKind) -> String {
    match join_text_label(kind).trim_end() {
        "" => String::new(),
        word => format!(" {word} Join"),
    }
}

fn sort_keys(keys: &[SortKey], names: &ColumnNames, outer: &[ColumnNames]) -> Vec<String> {
    let shown = keys.iter().map(|key| {
        let direction = if key.descending { " DESC" } else { "" };
        let nulls = match (key.nulls_first, key.descending) {
            (true, false) => " NULLS FIRST",
            (false, true) => " NULLS LAST",
            _ => "",
        };
        format!("{}{direction}{nulls}", show(&key.expr, names, outer))
    });
    shown.collect()
}
