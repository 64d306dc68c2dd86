//! The stored text of the access rules: one row of the catalog range, which is absent without rules.
//!
//! A change of the row is a change of the catalog, with a stamp of its own. So every node reads the row together with
//! its next catalog, and a login that has the current catalog has the current rules without a further request.
//!
//! Invariant: the row is no descriptor, so backups leave it out and restores leave it alone.

use super::{acquire_stamp_lock, write_change_stamp};
use crate::hba::HbaRules;
use crate::retry::run_txn_with_retries;
use crate::upgrade::cluster_version_error;
use quorate_storage::Feature;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::{Client, Transaction};
use quorate_types::error::Result;

/// The key, among those that the cluster keeps about itself.
const HBA_RULES_KEY: [u8; 3] = [CATALOG_PREFIX, 0xf0, b'h'];
/// The id whose stamp a change of the rules writes. No object has it.
pub(super) const HBA_RULES_ID: u32 = u32::MAX;

/// The rules as `txn` sees them.
pub(super) async fn read_hba_rules(txn: &mut Transaction) -> Result<Option<HbaRules>> {
    let stored = txn.get(&HBA_RULES_KEY, None).await?;
    Ok(stored.map(|text| HbaRules::from_stored(&String::from_utf8_lossy(&text))))
}

/// The rules that are in effect now, whatever the snapshot of the statement.
pub(crate) async fn current_hba_rules(client: &Client) -> Result<Option<HbaRules>> {
    run_txn_with_retries(client, |txn| Box::pin(read_hba_rules(txn))).await
}

/// Replaces or removes the rules, in a transaction of its own.
///
/// # Errors
/// 55000 while the cluster may have nodes that would ignore them.
pub(crate) async fn store_hba_rules(client: &Client, rules: Option<&HbaRules>) -> Result<()> {
    if !client.version().has(Feature::AccessControls) {
        let version = Feature::AccessControls.min_version();
        return Err(cluster_version_error(format!("access rules need cluster version {version}")));
    }
    run_txn_with_retries(client, |txn| {
        txn.write(&HBA_RULES_KEY, rules.map(|rules| rules.text().as_bytes()));
        write_change_stamp(client, txn, HBA_RULES_ID);
        Box::pin(acquire_stamp_lock(txn))
    })
    .await
}
