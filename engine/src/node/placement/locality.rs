//! A node's location, as nested failure domains.

use crate::error::{Error, SqlState};
use bincode::{Decode, Encode};
use std::fmt;
use std::str::FromStr;

const MAX_TIERS: usize = 8;
const MAX_LOCALITY_BYTES: usize = 512;

/// The failure domains of a node, largest first. The replicas of a range are spread over as many as possible.
///
/// ```
/// let locality: quorate::node::Locality = "region=eu, zone=a".parse()?;
/// assert_eq!(locality.to_string(), "region=eu,zone=a");
/// # Ok::<(), quorate::Error>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Locality(Vec<String>);

impl Locality {
    /// The largest failure domain.
    pub(crate) fn region(&self) -> Option<&str> {
        self.0.first().map(String::as_str)
    }

    /// Whether this locality has all the domains that `other` names.
    pub(crate) fn is_within(&self, other: &Locality) -> bool {
        other.0.iter().all(|tier| self.0.contains(tier))
    }

    /// The cost of placing two replicas of one range in these two localities. Sharing a domain outweighs all smaller
    /// domains that the other replicas could share.
    pub(super) fn overlap_cost(&self, other: &Locality) -> u64 {
        let shared = self.0.iter().zip(&other.0).take(MAX_TIERS).take_while(|(ours, theirs)| ours == theirs).count();
        (0..shared).map(|tier| 1 << (4 * (MAX_TIERS - tier))).sum()
    }
}

impl FromStr for Locality {
    type Err = Error;

    fn from_str(text: &str) -> Result<Locality, Error> {
        let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        let is_tier = |tier: &String| tier.split_once('=').is_some_and(|(name, value)| is_word(name) && is_word(value));
        let tiers: Vec<String> = text.split(',').map(|tier| tier.trim().to_owned()).collect();
        if text.len() > MAX_LOCALITY_BYTES || tiers.len() > MAX_TIERS || !tiers.iter().all(is_tier) {
            let hint = format!("Name up to {MAX_TIERS} failure domains, largest first: region=eu,zone=a.");
            return Err(
                Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid locality \"{text}\"")).with_hint(hint)
            );
        }
        Ok(Locality(tiers))
    }
}

impl fmt::Display for Locality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(","))
    }
}
