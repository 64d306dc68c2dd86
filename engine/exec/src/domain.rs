//! Checking a value against the constraints of domains.

use super::Env;
use quorate_planner::plan::ValueRule;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};

impl Env {
    /// Fails with the first rule that the value breaks.
    pub(crate) fn check_value(&self, value: &Value, rules: &[ValueRule]) -> Result<()> {
        for rule in rules {
            match (rule, value) {
                (ValueRule::NotNull(domain), Value::Null) => {
                    let message = format!("domain {} does not allow null values", self.domain_name(domain));
                    return Err(self.of_domain(Error::new(SqlState::NOT_NULL_VIOLATION, message), domain));
                }
                (ValueRule::Check { domain, name, condition }, _)
                    if self.eval(condition, std::slice::from_ref(value))?.as_bool() == Some(false) =>
                {
                    let shown = self.domain_name(domain);
                    let message = format!("value for domain {shown} violates check constraint \"{name}\"");
                    let error = Error::new(SqlState::CHECK_VIOLATION, message).with_constraint(name.clone());
                    return Err(self.of_domain(error, domain));
                }
                (ValueRule::Elements(rules), Value::Array(array)) => {
                    array.values().iter().try_for_each(|element| self.check_value(element, rules))?;
                }
                (ValueRule::Field(at, rules), Value::Record(fields)) => {
                    self.check_value(fields.get(*at).unwrap_or(&Value::Null), rules)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn domain_name(&self, domain: &Type) -> String {
        self.facts.catalog.spelled_type(Some(&self.facts.search_path), domain)
    }

    fn of_domain(&self, error: Error, domain: &Type) -> Error {
        error.with_schema(self.facts.catalog.schema_name(self.facts.catalog.schema_of_type(domain)).unwrap_or_default())
    }
}
