//! Checking a value against the constraints of domains.

use super::Context;
use super::env::Env;
use quorate_planner::plan::DomainValueRule;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};

/// Visits each NOT NULL and CHECK among `rules`, with the part of `value` that it is about.
fn for_each_rule<'v>(
    value: &'v Value,
    rules: &'v [DomainValueRule],
    visit: &mut dyn FnMut(&'v DomainValueRule, &'v Value) -> Result<()>,
) -> Result<()> {
    rules.iter().try_for_each(|rule| match (rule, value) {
        (DomainValueRule::NotNull(_) | DomainValueRule::Check { .. }, _) => visit(rule, value),
        (DomainValueRule::Elements(rules), Value::Array(array)) => {
            array.values().iter().try_for_each(|element| for_each_rule(element, rules, visit))
        }
        (DomainValueRule::Field(at, rules), Value::Record(fields)) => {
            for_each_rule(fields.get(*at).unwrap_or(&Value::Null), rules, visit)
        }
        _ => Ok(()),
    })
}

impl Context<'_> {
    /// Fails with the first rule that the value breaks.
    pub(crate) async fn check_value(&mut self, value: &Value, rules: &[DomainValueRule]) -> Result<()> {
        let mut checks = Vec::new();
        for_each_rule(value, rules, &mut |rule, part| {
            checks.push((rule, part));
            Ok(())
        })?;
        for (rule, part) in checks {
            let outcome = match rule.condition() {
                Some(condition) => self.value(condition, std::slice::from_ref(part)).await?,
                None => Value::Bool(!part.is_null()),
            };
            self.env.check_rule_outcome(rule, &outcome)?;
        }
        Ok(())
    }
}

impl Env {
    /// Like [`Context::check_value`], for contexts that cannot wait.
    pub(crate) fn check_value(&self, value: &Value, rules: &[DomainValueRule]) -> Result<()> {
        for_each_rule(value, rules, &mut |rule, part| match rule.condition() {
            Some(condition) => self.check_rule_outcome(rule, &self.eval(condition, std::slice::from_ref(part))?),
            None => self.check_rule_outcome(rule, &Value::Bool(!part.is_null())),
        })
    }

    /// Fails if the outcome of a rule is false.
    fn check_rule_outcome(&self, rule: &DomainValueRule, outcome: &Value) -> Result<()> {
        match (rule, outcome) {
            (DomainValueRule::NotNull(domain), Value::Bool(false)) => {
                let message = format!("domain {} does not allow null values", self.domain_name(domain));
                Err(self.with_domain_schema(Error::new(SqlState::NOT_NULL_VIOLATION, message), domain))
            }
            (DomainValueRule::Check { domain, name, .. }, Value::Bool(false)) => {
                let shown = self.domain_name(domain);
                let message = format!("value for domain {shown} violates check constraint \"{name}\"");
                let error = Error::new(SqlState::CHECK_VIOLATION, message).with_constraint(name.clone());
                Err(self.with_domain_schema(error, domain))
            }
            _ => Ok(()),
        }
    }

    fn domain_name(&self, domain: &Type) -> String {
        self.facts.catalog.type_sql_name(Some(&self.facts.search_path), domain)
    }

    fn with_domain_schema(&self, error: Error, domain: &Type) -> Error {
        error.with_schema(self.facts.catalog.schema_name(self.facts.catalog.schema_of_type(domain)).unwrap_or_default())
    }
}
