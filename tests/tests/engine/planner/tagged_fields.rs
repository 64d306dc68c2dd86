//! The encoding of the parts of descriptors.

use proptest::prelude::*;
use quorate_planner::catalog::Schema;
use quorate_planner::catalog::codec::fields::{bytes_of, write_field};
use quorate_planner::catalog::codec::{DescriptorField, UnreadableField};
use quorate_planner::catalog::stored::{NameRef, NameTarget};

#[test]
fn an_absent_field_is_zero_and_an_unknown_one_is_refused() {
    let mut bytes = vec![3, 1, b'a'];
    let schema = Schema::read(&bytes).unwrap();
    assert_eq!(schema, Schema { name: "a".into(), ..Schema::default() });
    assert_eq!(bytes_of(&schema), bytes);
    let mut with_empty_list = bytes.clone();
    write_field(99, &Vec::<Option<u32>>::new(), &mut with_empty_list);
    assert_eq!(with_empty_list, bytes);
    write_field(99, &vec![None::<u32>], &mut bytes);
    assert_eq!(Schema::read(&bytes), Err(UnreadableField));
}

/// A tuple, signed numbers, a list, options, a struct, and an enum with and without values.
type Sample = ((i64, i64), Vec<Option<NameRef>>);

proptest! {
    #[test]
    fn values_read_as_they_were_written(name: String, number: i64, id: u32) {
        let targets = [NameTarget::Column(Default::default()), NameTarget::OwnRow, NameTarget::Target(id, Some(name))];
        let names = targets.map(|name| Some(NameRef { bytes: 0..id as usize, name }));
        let value: Sample = ((number, i64::MIN), names.into_iter().chain([None]).collect());
        prop_assert_eq!(Sample::read(&bytes_of(&value)), Ok(value));
    }

    #[test]
    fn no_bytes_cause_a_panic(bytes in prop::collection::vec(prop_oneof![0..4u8, any::<u8>()], 0..24)) {
        if let Ok(value) = Sample::read(&bytes) {
            prop_assert_eq!(Sample::read(&bytes_of(&value)), Ok(value));
        }
    }
}
