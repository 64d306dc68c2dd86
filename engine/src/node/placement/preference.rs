//! `preferred_locality`: the cluster setting that keeps leaders in one region or zone, wherever their clients are.

use super::Locality;
use crate::error::{Error, Result, SqlState};
use crate::node::NodeInner;
use quorate_exec::cluster::SettingStatus;
use quorate_storage::Feature;
use std::collections::BTreeSet;

pub(crate) const SETTING_NAME: &str = "preferred_locality";
const SETTING_DESCRIPTION: &str =
    "Where ranges are led while a voter is there, such as region=eu; auto follows the clients.";
const AUTO: &str = "auto";

impl NodeInner {
    pub(crate) fn preferred_locality_status(&self) -> SettingStatus {
        let value = Some(self.members.preferred_locality().to_string()).filter(|text| !text.is_empty());
        let value = value.unwrap_or_else(|| AUTO.to_owned());
        SettingStatus { name: SETTING_NAME, value, default: AUTO.to_owned(), description: SETTING_DESCRIPTION }
    }

    /// Sets the preference. One that no member matches is refused: it is more likely a typing error than a plan.
    pub(crate) async fn set_preferred_locality(&self, text: &str) -> Result<()> {
        self.require_feature(Feature::Demand, SETTING_NAME)?;
        let is_reset = [AUTO, "default"].iter().any(|word| text.eq_ignore_ascii_case(word));
        let preferred = if is_reset { Locality::default() } else { text.parse()? };
        let mut localities = self.refresh_membership().await?.localities;
        localities.retain(|node, _| !self.members.has_removed(*node));
        if !is_reset && !localities.values().any(|locality| locality.is_within(&preferred)) {
            let known =
                BTreeSet::from_iter(localities.values().filter(|it| it.region().is_some()).map(Locality::to_string));
            let hint = match Vec::from_iter(known).join("; ") {
                known if known.is_empty() => "Start the nodes with --locality.".to_owned(),
                known => format!("The nodes are in: {known}."),
            };
            let message = format!("no node is in the locality \"{preferred}\"");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint(hint));
        }
        self.membership.set_preferred_locality(&preferred).await?;
        self.members.set_preferred_locality(preferred);
        self.monitor.history.record_event("setting", format!("{SETTING_NAME} is set to {text}"));
        Ok(())
    }
}
