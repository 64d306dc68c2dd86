//! Reads of large values through a gateway that has no replica of them.

use super::world::{World, key};
use crate::history::{ChangeInterval, ChangeScan};
use crate::transaction::MAX_READ_BATCH_BYTES;
use crate::{Scan, TxnId};
use quorate_storage::Span;
use quorate_storage::large_value::{LargeRow, LargeValueRef, head};

#[tokio::test(start_paused = true)]
async fn values_are_attached_on_demand_and_in_bounded_parts() {
    const LENGTH: usize = MAX_READ_BATCH_BYTES / 8;
    let world = World::with_all_ranges_apart(1).await;
    let keys = Vec::from_iter((0..10).map(|number| key(number / 4, &number.to_string())));
    let reference = LargeValueRef { column: 2, length: LENGTH as u32, token: 1 };
    let rows = Vec::from_iter((0..10).map(|byte| LargeRow::encode(b"", &[(reference, Some(&vec![byte; LENGTH]))])));
    let mut writer = world.begin().await;
    keys.iter().zip(&rows).for_each(|(key, row)| writer.write(key, Some(row)));
    let upto = writer.commit().await.unwrap().commit_id.unwrap();

    let mut txn = world.begin().await;
    let heads = txn.get_many_partial(&keys, None, &Some([1].into())).await.unwrap();
    assert!(heads.iter().flatten().eq(rows.iter().map(|row| head(row))));
    assert!(txn.get_many_partial(&keys, None, &None).await.unwrap().iter().flatten().eq(&rows[..8]));

    let all = Span::new([0x10], [0xff]);
    let backwards = |span| Scan { limit: Some(99), reverse: true, ..Scan::all(span) };
    let first = txn.scan(backwards(all.clone())).await.unwrap();
    let rest = txn.scan(backwards(first.resume.unwrap())).await.unwrap();
    assert_eq!((first.pairs.len(), rest.resume), (8, None));
    assert!(first.pairs.iter().chain(&rest.pairs).map(|(_, row)| row).eq(rows.iter().rev()));

    let scans = Vec::from_iter(keys.iter().map(|key| Scan::all(Span::point(key))));
    for (at, page) in txn.scan_many(&scans, &None).await.unwrap().into_iter().enumerate() {
        assert_eq!((page.pairs.len(), page.resume), if at < 8 { (1, None) } else { (0, Some(Span::point(&keys[at]))) });
    }

    let mut changes =
        ChangeScan::new(ChangeInterval { spans: vec![all], after: TxnId(upto.0 - 1), upto, old_values: true });
    for two in rows.chunks(2) {
        let page = changes.next(&world.clients[0]).await.unwrap().unwrap();
        assert!(page.iter().flat_map(|change| &change.value).eq(two));
    }
}
