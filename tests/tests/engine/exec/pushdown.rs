//! Programs as bytes: their layout is fixed, and damaged ones are declined. Results are tested in `session/pushdown.rs`.

use quorate_exec::SqlPushdownEvaluator;
use quorate_net::codec;
use quorate_planner::plan::fragment::{
    FragmentOp, MAX_EXPR_DEPTH, PartialAggregateCall, PartialAggregateKind, PushdownFragment, type_code,
};
use quorate_txn::reduce::Reducer;
use quorate_types::row::encode_row;
use quorate_types::{Type, Value};

const PARITY: [FragmentOp; 3] = [FragmentOp::Remainder, FragmentOp::Column(0), FragmentOp::Constant(0)];

/// `SELECT key, sum(n) GROUP BY 1`, with the constant 2.
fn sums_by(key: &[FragmentOp]) -> Vec<u8> {
    let sum = PartialAggregateCall {
        fold: PartialAggregateKind::Sum,
        argument: Some(vec![FragmentOp::Column(0)]),
        filter: None,
    };
    // The variant for the value of a row, with the id, slot and type of its one column.
    let source = (0_u32, vec![(1_u32, 0_usize, type_code(&Type::Int4))]);
    let mut constants = Vec::new();
    encode_row([(0, &Value::Record([Value::Int4(2)].into()))], &mut constants);
    let fragment = PushdownFragment { filter: None, grouping: Some((vec![key.to_vec()], vec![sum])) };
    codec::encode(&(source, constants, fragment))
}

/// The output for the rows `1..=rows`.
fn run(program: &[u8], rows: i32) -> Option<Vec<u8>> {
    let mut reduction = SqlPushdownEvaluator.begin(program)?;
    for n in 1..=rows {
        let mut row = Vec::new();
        encode_row([(1, &Value::Int4(n))], &mut row);
        reduction.add(b"key", &row)?;
    }
    reduction.finish()
}

#[test]
fn programs_and_outputs_keep_their_layout() {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let program = [
        "00000000 0100000000000000 01000000 0000000000000000 17000000 ffffffff",
        "0600000000000000 010503 170104",
        "00 01 0100000000000000 0300000000000000 0d000000 00000000 0000 01000000 0000",
        "0100000000000000 01000000 01 0100000000000000 00000000 0000 00",
    ];
    assert_eq!(hex(&sums_by(&PARITY)), program.concat().replace(' ', ""));
    let groups = ["0e000000 01050b 170102 140104 a40d060008", "0e000000 01050b 170100 140102 a40d060004"];
    assert_eq!(hex(&run(&sums_by(&PARITY), 3).unwrap()), groups.concat().replace(' ', ""));
}

#[test]
fn malformed_programs_and_too_many_groups_are_declined() {
    let nested = |depth| sums_by(&[vec![FragmentOp::Negate; depth], vec![FragmentOp::Column(0)]].concat());
    assert!(run(&nested(MAX_EXPR_DEPTH), 3).is_some());
    assert_eq!(run(&nested(MAX_EXPR_DEPTH + 1), 3), None);
    assert_eq!(run(&nested(0), 20_000), None);
    for key in [&PARITY[..2], &PARITY[1..], &[FragmentOp::Constant(1)], &[FragmentOp::And(u16::MAX)]] {
        assert_eq!(run(&sums_by(key), 3), None, "{key:?}");
    }
    let good = sums_by(&PARITY);
    for at in 0..good.len() {
        assert_eq!(run(&good[..at], 3), None);
        for byte in (0..24).chain([0x7f, 0xff]) {
            let damaged = [&good[..at], &[byte], &good[at + 1..]].concat();
            assert!(run(&damaged, 3).is_none_or(|output| output.len() < 100));
        }
    }
}
