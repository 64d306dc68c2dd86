//! Bound expressions as SQL text, for EXPLAIN.

use crate::plan::{Expr, IndexSpan, JoinKind, Node, NodeKind, Scan, SpanBound};
use quorate_function::extension::vector;
use quorate_function::hosted::NATIVE_BUILTIN;
use quorate_types::stack::recurse_metered;
use quorate_types::{Type, TypeContext, Value, meter};

/// The longest name of a computed column. It holds the names of the columns below, so it could double with each operator.
const MAX_COLUMN_NAME_LENGTH: usize = 2_000;

/// The names of the values of a row.
#[derive(Clone, Debug, Default)]
pub(in crate::plan) struct ColumnNames(Vec<String>);

impl ColumnNames {
    /// The names of the rows of an operator.
    pub(in crate::plan) fn of(node: &Node) -> ColumnNames {
        meter::spend_or_unwind(node.types.len());
        recurse_metered(|| ColumnNames::compute_for_node(node))
    }

    fn compute_for_node(node: &Node) -> ColumnNames {
        let names = match &node.kind {
            NodeKind::Scan(scan) => return ColumnNames::of_scan(scan),
            NodeKind::VirtualScan { table, columns, .. } => {
                columns.iter().map(|place| table.columns[*place].0.to_string()).collect()
            }
            NodeKind::Filter { input, .. }
            | NodeKind::Sort { input, .. }
            | NodeKind::LockRows { input, .. }
            | NodeKind::Limit { input, .. }
            | NodeKind::Distinct { input, .. }
            | NodeKind::Memoize { input, .. }
            | NodeKind::Probe { input, .. } => return ColumnNames::of(input),
            NodeKind::Project { input, exprs } => {
                let below = ColumnNames::of(input);
                exprs.iter().map(|expr| name_of(expr, &below)).collect()
            }
            NodeKind::ProjectSet { input, functions } => {
                let mut names = ColumnNames::of(input).0;
                names.extend(functions.iter().map(|(function, _)| function.name().to_string()));
                names
            }
            NodeKind::Window { input, window, .. } => {
                let mut names = ColumnNames::of(input).0;
                names.extend(window.calls.iter().map(|call| format!("{}() OVER (?)", call.function.name())));
                names
            }
            NodeKind::Apply { input, .. } => {
                let mut names = ColumnNames::of(input).0;
                names.push("(SubPlan)".into());
                names
            }
            NodeKind::HashJoin { left, right, kind, .. } | NodeKind::NestedLoop { left, right, kind, .. } => {
                return ColumnNames::joined(ColumnNames::of(left), ColumnNames::of(right), *kind);
            }
            NodeKind::LookupJoin { left, scan, kind, .. } => {
                return ColumnNames::joined(ColumnNames::of(left), ColumnNames::of_scan(scan), *kind);
            }
            NodeKind::Aggregate { input, groups, aggregates, .. } => {
                let below = ColumnNames::of(input);
                let groups = groups.iter().map(|expr| name_of(expr, &below));
                groups.chain(aggregates.iter().map(|call| truncate_name(show_aggregate(call, &below)))).collect()
            }
            NodeKind::SetOp { left, .. } | NodeKind::Recursive { start: left, .. } => return ColumnNames::of(left),
            NodeKind::Append { inputs, .. } | NodeKind::MergeAppend { inputs, .. } => {
                return inputs.first().map(ColumnNames::of).unwrap_or_default();
            }
            NodeKind::FunctionScan { function, .. } => vec![function.name().to_string(); node.types.len()],
            NodeKind::OuterValues => (1..node.types.len())
                .map(|number| format!("outer.value{number}"))
                .chain(["outer.number".into()])
                .collect(),
            NodeKind::CteScan { .. }
            | NodeKind::WorkTableScan { .. }
            | NodeKind::Values { .. }
            | NodeKind::ValueList(_) => (1..=node.types.len()).map(|number| format!("column{number}")).collect(),
        };
        ColumnNames(names)
    }

    /// The names of the values that a scan yields.
    pub(super) fn of_scan(scan: &Scan) -> ColumnNames {
        let prefix = scan.alias.as_ref().map(|alias| format!("{alias}.")).unwrap_or_default();
        ColumnNames(scan.columns.iter().map(|place| format!("{prefix}{}", scan.table.columns[*place].name)).collect())
    }

    fn joined(left: ColumnNames, right: ColumnNames, kind: JoinKind) -> ColumnNames {
        match kind {
            JoinKind::Semi | JoinKind::Anti => left,
            _ => left.join(&right),
        }
    }

    /// The names of both rows side by side.
    pub(in crate::plan) fn join(&self, right: &ColumnNames) -> ColumnNames {
        ColumnNames(self.0.iter().chain(&right.0).cloned().collect())
    }

    fn get(&self, slot: usize) -> String {
        self.0.get(slot).cloned().unwrap_or_else(|| format!("column{}", slot + 1))
    }
}

fn name_of(expr: &Expr, below: &ColumnNames) -> String {
    truncate_name(show(expr, below, &[]))
}

fn truncate_name(mut name: String) -> String {
    meter::spend_or_unwind(name.len() / 16);
    if name.len() > MAX_COLUMN_NAME_LENGTH {
        name.truncate(name.floor_char_boundary(MAX_COLUMN_NAME_LENGTH));
        name.push_str("...");
    }
    name
}

fn show_aggregate(call: &crate::plan::AggregateCall, names: &ColumnNames) -> String {
    let args: Vec<String> = call.args.iter().map(|arg| show(arg, names, &[])).collect();
    let args = if call.args.is_empty() { "*".to_string() } else { args.join(", ") };
    let distinct = if call.distinct { "DISTINCT " } else { "" };
    let name = call.transition.as_ref().map_or(call.function.name(), |transition| &transition.name);
    format!("{name}({distinct}{args})")
}

/// The condition that the spans of a scan stand for; empty for the whole index.
pub(super) fn show_index_condition(scan: &Scan, known: &ColumnNames, outer: &[ColumnNames]) -> String {
    let Some(index) = scan.table.index(scan.index) else { return String::new() };
    let prefix = scan.alias.as_ref().map(|alias| format!("{alias}.")).unwrap_or_default();
    let names = index.keys().map(|(key, expression)| match (scan.table.column(key.column), expression) {
        (Some(column), _) => format!("{prefix}{}", column.name),
        (None, expression) => expression.map_or("?", |key| key.sql.original_text()).to_owned(),
    });
    let names: Vec<String> = names.collect();
    let spans: Vec<String> = scan.spans.iter().map(|span| show_span(span, &names, known, outer)).collect();
    let spans: Vec<String> = spans.into_iter().filter(|span| !span.is_empty()).collect();
    match spans.len() {
        0 => String::new(),
        1 => spans.concat(),
        count if count > 4 => format!("({} OR ... {} more)", spans[..2].join(" OR "), count - 2),
        _ => format!("({})", spans.join(" OR ")),
    }
}

fn show_span(span: &IndexSpan, names: &[String], known: &ColumnNames, outer: &[ColumnNames]) -> String {
    let equal = span.equal.iter().zip(names).enumerate().map(|(place, (value, name))| {
        if span.nulls.contains(&place) {
            return format!("({name} IS NULL)");
        }
        let value = show(value, known, outer);
        if span.any == Some(place) { format!("({name} = ANY ({value}))") } else { format!("({name} = {value})") }
    });
    let mut parts: Vec<String> = equal.collect();
    let next = names.get(span.equal.len()).map_or("?", String::as_str);
    for (bound, inclusive, exclusive) in [(&span.lower, ">=", ">"), (&span.upper, "<=", "<")] {
        match bound {
            SpanBound::Unbounded => {}
            SpanBound::Inclusive(value) => parts.push(format!("({next} {inclusive} {})", show(value, known, outer))),
            SpanBound::Exclusive(value) => parts.push(format!("({next} {exclusive} {})", show(value, known, outer))),
        }
    }
    if parts.len() == 1 {
        parts.concat()
    } else if parts.is_empty() {
        String::new()
    } else {
        format!("({})", parts.join(" AND "))
    }
}

/// An expression over a row of these names.
pub(in crate::plan) fn show(expr: &Expr, names: &ColumnNames, outer: &[ColumnNames]) -> String {
    let sub = |expr: &Expr| show(expr, names, outer);
    let list = |exprs: &[Expr]| exprs.iter().map(sub).collect::<Vec<_>>().join(", ");
    match expr {
        Expr::Literal { value, ty } => show_literal(value, ty),
        Expr::Column { slot, .. } => names.get(*slot),
        Expr::Outer { depth, slot, .. } => match outer.len().checked_sub(*depth).and_then(|at| outer.get(at)) {
            Some(names) => names.get(*slot),
            None => format!("outer{depth}.{slot}"),
        },
        Expr::Parameter { index, .. } => format!("${}", index + 1),
        Expr::Init { index, .. } => format!("(InitPlan {})", index + 1),
        Expr::Cast { input, to, .. } => format!("({})::{to}", sub(input)),
        Expr::Not(input) => format!("(NOT {})", sub(input)),
        Expr::And(parts) => format!("({})", parts.iter().map(sub).collect::<Vec<_>>().join(" AND ")),
        Expr::Or(parts) => format!("({})", parts.iter().map(sub).collect::<Vec<_>>().join(" OR ")),
        Expr::IsNull { input, negated } => format!("({} IS {}NULL)", sub(input), not_keyword(*negated)),
        Expr::IsTruth { input, value, negated } => {
            let value = match value {
                Some(true) => "TRUE",
                Some(false) => "FALSE",
                None => "UNKNOWN",
            };
            format!("({} IS {}{value})", sub(input), not_keyword(*negated))
        }
        Expr::Compare { op, left, right } => format!("({} {} {})", sub(left), op.symbol(), sub(right)),
        Expr::Distinct { left, right, negated } => {
            format!("({} IS {}DISTINCT FROM {})", sub(left), not_keyword(*negated), sub(right))
        }
        Expr::Binary { op, left, right, .. } => format!("({} {} {})", sub(left), op.symbol(), sub(right)),
        Expr::Checked { input, ty, .. } => format!("({})::{ty}", sub(input)),
        Expr::Negate { input, .. } => format!("(- {})", sub(input)),
        Expr::Like { input, pattern, case_insensitive, negated, .. } => {
            let star = if *case_insensitive { "*" } else { "" };
            format!("({} {}~~{star} {})", sub(input), if *negated { "!" } else { "" }, sub(pattern))
        }
        Expr::Regex { input, pattern, case_insensitive, negated } => {
            let star = if *case_insensitive { "*" } else { "" };
            format!("({} {}~{star} {})", sub(input), if *negated { "!" } else { "" }, sub(pattern))
        }
        Expr::InList { input, list: values, negated } => {
            format!("({} {}IN ({}))", sub(input), not_keyword(*negated), list(values))
        }
        Expr::Quantified { op, left, array, all } => {
            format!("({} {} {} ({}))", sub(left), op.symbol(), if *all { "ALL" } else { "ANY" }, sub(array))
        }
        Expr::Case { .. } => "CASE ... END".into(),
        Expr::Share { value, body } => format!("{} WITH {}", sub(body), sub(value)),
        Expr::Shared { .. } => "$value".into(),
        Expr::Coalesce { args, .. } => format!("COALESCE({})", list(args)),
        Expr::Routine { call, args, .. } => format!("{}({})", call.routine.name, list(args)),
        Expr::Call { function, args, .. }
            if let Some((symbol, _)) = vector::OPERATORS.iter().find(|(_, name)| *name == function.name())
                && let [left, right] = args.as_slice() =>
        {
            format!("({} {symbol} {})", sub(left), sub(right))
        }
        Expr::Call { function, args, .. }
            if *function == &NATIVE_BUILTIN
                && let [Expr::Literal { value: name, .. }, args @ ..] = args.as_slice() =>
        {
            format!("{}({})", name.as_str().unwrap_or_default(), list(args))
        }
        Expr::Call { function, args, .. } => format!("{}({})", function.name(), list(args)),
        Expr::Array { elements, .. } => format!("ARRAY[{}]", list(elements)),
        Expr::Subscript { array, indexes, .. } => format!("{}[{}]", sub(array), list(indexes)),
        Expr::Row { fields, .. } => format!("ROW({})", list(fields)),
        Expr::Subquery(_) => "(SubPlan)".into(),
    }
}

fn not_keyword(negated: bool) -> &'static str {
    if negated { "NOT " } else { "" }
}

fn show_literal(value: &Value, ty: &Type) -> String {
    match value {
        Value::Null => "NULL".into(),
        Value::Bool(value) => value.to_string(),
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => value.to_text(&TypeContext::default()),
        Value::Numeric(_) | Value::Float4(_) | Value::Float8(_) => value.to_text(&TypeContext::default()),
        other => {
            let mut text = String::new();
            other.write_text(ty, &TypeContext::default(), &mut text);
            format!("'{}'::{ty}", text.replace('\'', "''"))
        }
    }
}
