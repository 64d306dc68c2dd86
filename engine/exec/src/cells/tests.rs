//! The stored form of a vector index, and its directory. The worker and searches are tested through sessions, and in the simulator.

use super::VectorIndexLayout;
use super::centroids::Centroids;
use super::directory::{CellDirectory, assign_to_centroids};
use super::format::{CellAssignment, CellDelta, CellSize, IndexRoot, VectorCodeList, hash};
use bytes::Bytes;
use proptest::prelude::*;
use quorate_planner::catalog::{IndexId, TableId, VectorKey};
use quorate_txn::TxnId;
use quorate_types::error::SqlState;
use quorate_types::{Value, interrupt};
use quorate_vector::{DistanceMetric, Precision, QuantizedVector, RotatedVector};

fn space(metric: DistanceMetric) -> VectorIndexLayout {
    let key = VectorKey { precision: Precision::Single, metric, dimensions: 2, cell_size: 8 };
    VectorIndexLayout { id: (TableId(1), IndexId(2)), name: "near".to_owned(), prefix: vec![0xaa], key }
}

fn vector(elements: &[f32]) -> Value {
    let mut stored = Vec::new();
    elements.iter().for_each(|element| Precision::Single.push(*element, &mut stored));
    Value::Bytea(stored.into())
}

fn tail() -> Vec<u8> {
    let added = [(Bytes::from_static(b"ab"), Bytes::from(vec![7; 32]))];
    CellDelta::encode(
        CellSize { entries: 3, bytes: 258 },
        &added,
        &[Bytes::from_static(b"c"), Bytes::from_static(b"de")],
    )
}

#[test]
fn keys_and_values_keep_their_bytes() {
    let (space, nine) = (space(DistanceMetric::L2), 9_u64.to_be_bytes());
    assert_eq!(space.head_key(), [0xaa, 0]);
    assert_eq!(space.centroid_key(9), [&[0xaa, 1][..], &nine].concat());
    assert_eq!(space.cell_keys(9), [0, 1].map(|half| [&[0xaa, 2][..], &nine, &[half]].concat()));
    assert_eq!(space.home_key(b"k"), [0xaa, 3, b'k']);
    assert_eq!(space.encode_note(TxnId(9), b"k", None), ([&[0xaa, 4][..], &nine, b"k"].concat(), Vec::new()));

    let head = IndexRoot { next: 1, digest: 2, homes: 3, ended: vec![9] };
    assert_eq!(head.encode(), [1, 2, 3, 9].map(u64::to_be_bytes).concat());
    assert_eq!(space.decode_root(Some(&head.encode().into())).unwrap(), head);
    assert_eq!(hash(&[b"a", b"bc"]), 0xc416_6b2e_ec47_bc94);

    let (_, sketch) = space.encode_note(TxnId(0), b"k", Some(&vector(&[1.0, 2.0])));
    let home = CellAssignment { cell: 9, sketch: space.decode_sketch(&sketch).unwrap() };
    assert_eq!(home.encode(), [&nine[..], &sketch].concat());
    assert_eq!(space.decode_assignment(&home.encode()).unwrap(), home);

    let added = [&[0, 0, 0, 1][..], &[7; 32], &[0, 0, 0, 2], b"ab"].concat();
    let gone = [&[0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 3][..], b"cde"].concat();
    assert_eq!(tail(), [&[0, 0, 0, 3, 0, 0, 1, 2][..], &added, &gone].concat());
    let read = space.decode_cell_delta(Some(tail().into())).unwrap();
    assert!(read.gone.has(b"de") && !read.gone.has(b"cd"));
    assert!(space.decode_cell_base(Some(added.into())).unwrap().entries().eq(read.added.entries()));
}

#[test]
fn vectors_without_a_distance_are_noted_as_removals() {
    let zero = vector(&[0.0, 0.0]);
    for (metric, value, is_held) in [
        (DistanceMetric::L2, &zero, true),
        (DistanceMetric::Cosine, &zero, false),
        (DistanceMetric::Cosine, &vector(&[0.0, 1e-45]), true),
        (DistanceMetric::L2, &vector(&[1.0]), false),
        (DistanceMetric::L2, &Value::Null, false),
    ] {
        assert_eq!(space(metric).is_indexable(value), is_held);
        assert_eq!(space(metric).encode_note(TxnId(1), b"k", Some(value)).1.is_empty(), !is_held);
    }
}

/// Points that cover a disc evenly.
fn spiral(at: u32, shift: f32) -> QuantizedVector {
    let (radius, angle) = ((at as f32).sqrt(), 2.4 * at as f32);
    RotatedVector::new(DistanceMetric::L2, [shift + radius * angle.cos(), radius * angle.sin()].into_iter())
        .unwrap()
        .quantize()
}

#[tokio::test]
async fn a_directory_measures_a_small_part_of_the_centroids() {
    let (space, mut centroids, mut directory) =
        (space(DistanceMetric::L2), Centroids::default(), CellDirectory::default());
    (0..3_600).for_each(|at| centroids.push(at.into(), spiral(at, 0.0)));
    centroids.next = 3_600;
    let rows: Vec<QuantizedVector> = (0..400).map(|at| spiral(9 * at, 0.3)).collect();
    directory.near_centroid_positions(&space, &centroids, &rows).await.unwrap();
    let before = interrupt::steps_spent();
    directory.near_centroid_positions(&space, &centroids, &rows).await.unwrap();
    let (steps, of_all) = (interrupt::steps_spent() - before, space.interrupt_steps(3_600 * rows.len()) as u64);
    assert!((of_all / 10..of_all / 4).contains(&steps), "{steps} of {of_all}");
}

#[tokio::test]
async fn a_directory_finds_the_nearest_cells_as_they_come_and_go() {
    let (space, mut centroids, mut directory) =
        (space(DistanceMetric::L2), Centroids::default(), CellDirectory::default());
    // The second step leaves the groups as they are, and the third makes new ones.
    for (ended, added, shift) in [(0..0, 400, 0.0), (0..100, 50, 25.0), (100..400, 300, 50.0)] {
        centroids.next += ended.end - ended.start;
        ended.for_each(|cell| centroids.remove(cell));
        for at in 0..added {
            centroids.push(centroids.next, spiral(at, shift));
            centroids.next += 1;
        }
        let rows: Vec<QuantizedVector> = (0..150).map(|at| spiral(at, shift + 0.3)).collect();
        let nearest = assign_to_centroids(&space, &centroids.sketches, &rows).await.unwrap();
        assert_eq!(directory.near_centroid_positions(&space, &centroids, &rows).await.unwrap(), nearest);
    }
}

proptest! {
    #[test]
    fn damaged_values_are_refused_or_can_be_read(
        changes in prop::collection::vec((0..65_usize, prop_oneof![0..4_u8, any::<u8>()]), 0..4),
        span in prop_oneof![Just((0, 65)), Just((8, 50)), (0..20_usize, 20..65_usize)],
    ) {
        let (space, mut stored) = (space(DistanceMetric::L2), tail());
        changes.into_iter().for_each(|(at, byte)| stored[at] = byte);
        let stored = Bytes::from(stored).slice(span.0..span.1);
        let read = |list: VectorCodeList| assert_eq!(list.entries().count(), list.len());
        let results = [
            space.decode_cell_base(Some(stored.clone())).map(read),
            space.decode_cell_delta(Some(stored.clone())).map(|tail| [tail.added, tail.gone].into_iter().for_each(read)),
            space.decode_root(Some(&stored)).map(drop),
            space.decode_assignment(&stored).map(drop),
            space.split_key_number(&stored).map(drop),
        ];
        prop_assert!(results.into_iter().filter_map(Result::err).all(|error| error.is(SqlState::DATA_CORRUPTED)));
    }
}
