//! Statistics and rules of the optimized sides. The tables are small, so most plans are reached only with invented
//! statistics.

use quorate::sql::plan::choices::OptimizerRule;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// The statistics that plans are made with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum StatisticsMode {
    /// The tables are not analyzed.
    #[default]
    None,
    /// ANALYZE runs after the tables are filled.
    True,
    /// Each side draws its own from the seed.
    Random,
}

/// How the optimized sides plan.
#[derive(Clone, Debug, Default)]
pub struct PlanningMode {
    /// Their statistics.
    pub statistics: StatisticsMode,
    /// A list for `optimizer_rules_off`; with `random`, each side turns off a quarter of the rules for each seed.
    pub rules_off: String,
}

impl PlanningMode {
    /// The statements that a side runs once its tables are filled.
    pub(super) fn statements(&self, seed: u64, side: usize, tables: &[&str]) -> Vec<String> {
        let mut rng = StdRng::seed_from_u64(seed.wrapping_mul(31).wrapping_add(side as u64));
        let drawn = if self.statistics == StatisticsMode::Random { rng.random_range(1..i32::MAX) } else { 0 };
        let rules = match self.rules_off.as_str() {
            "random" => {
                let names = OptimizerRule::NAMED.iter().map(|(name, _)| *name);
                names.filter(|_| rng.random_ratio(1, 4)).collect::<Vec<_>>().join(",")
            }
            list => list.replace('\'', "''"),
        };
        let mut statements =
            vec![format!("SET optimizer_seed = {drawn}"), format!("SET optimizer_rules_off = '{rules}'")];
        if self.statistics == StatisticsMode::True {
            statements.push(format!("ANALYZE {}", tables.join(", ")));
        }
        statements
    }
}
