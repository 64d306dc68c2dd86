//! Partial states of aggregates.

use quorate_function::aggregate::{AggregateFunction, AggregateState, CallTypes};
use quorate_types::{Type, TypeContext, Value};

/// Small integers, so that sums of floats are exact in any order.
fn argument(ty: &Type, row: i32) -> Value {
    let text = match ty {
        Type::Bool => (row % 2).to_string(),
        _ if ty.is_range() => format!("[{},{}]", row * 2 % 7, row * 2 % 7 + row % 2),
        _ => (row * row % 7).to_string(),
    };
    Value::parse(&text, ty, &TypeContext::default()).unwrap()
}

#[test]
fn merging_two_states_equals_stepping_through_both() {
    let types = TypeContext::default();
    let range = quorate_types::named::base::range::INT4.range.ty();
    let scalars = [Type::Int4, Type::NUMERIC, Type::Float8, Type::Bool, Type::Text, Type::INTERVAL, range];
    for function in AggregateFunction::ALL.iter().filter(|function| !function.is_ordered_set()) {
        let lists = scalars.iter().flat_map(|ty| [0, 1, 2].map(|count| vec![ty.clone(); count]));
        let typings: Vec<_> = lists.filter_map(|args| function.typing(&args)).collect();
        assert!(!typings.is_empty(), "{function:?}");
        for (args, result) in typings {
            let shape = CallTypes { args: [0, 1].map(|at| args.get(at).unwrap_or(&Type::Unknown)), result: &result };
            let over = |rows: std::ops::Range<i32>| {
                let mut state = function.start(&shape);
                for row in rows {
                    let values: Vec<_> = args.iter().zip(row..).map(|(ty, row)| argument(ty, row)).collect();
                    state.step(&values, &types).unwrap();
                }
                state
            };
            for cut in 0..=6 {
                let mut merged = over(0..cut);
                merged.merge(&over(cut..6)).unwrap();
                let shown = |state: AggregateState| match state.finish(&types).unwrap() {
                    Value::Float8(number) => format!("{number:.9}"),
                    value => value.to_text(&types),
                };
                assert_eq!(shown(merged), shown(over(0..6)), "{function:?} of {args:?}, cut at {cut}");
            }
        }
    }
}
