//! Domains: their definition, and the checks that a cast into one makes.
//!
//! [`Expr::ty`] looks through domains, so operators and functions see the base type. A value becomes one of a domain only in
//! [`Binder::add_domain_check`].

use super::user_type::type_change_ddl;
use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{Column, DomainCheck, UserType};
use crate::parser::{Attribute, DomainClause};
use crate::plan::{Ddl, DomainValidation, DomainValueRule, Expr, RequiredPrivilege, TypeChange};
use quorate_sort::IndirectSort;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::NamedKind;
use sqlparser::ast;

/// Maximum nesting of domains whose constraints are being bound.
const MAX_DOMAIN_NESTING: usize = 100;

impl Binder<'_> {
    /// A value of the base type of `ty` as one of `ty`, which is or contains a domain.
    pub(in crate::binder) fn add_domain_check(&mut self, input: Expr, ty: &Type) -> Result<Expr> {
        if !ty.has_domain() {
            return Ok(input);
        }
        let rules = collect_nested_rules(ty, &mut |oid| self.domain_rules(oid))?;
        Ok(Expr::Checked { input: Box::new(input), rules: rules.into(), ty: ty.clone() })
    }

    /// Wraps a call in a check of its result if it builds rows from JSON, since functions do not know the constraints
    /// of domains.
    pub(in crate::binder) fn check_call_result_domains(&mut self, call: Expr) -> Result<Expr> {
        match &call {
            Expr::Call { function, args: _, ty }
                if ty.has_domain()
                    && (function.name().starts_with("json") || function.name().ends_with(".populate_record")) =>
            {
                let ty = ty.clone();
                self.add_domain_check(call, &ty)
            }
            _ => Ok(call),
        }
    }

    /// Like [`Binder::add_domain_check`], without the constraints that are NOT VALID.
    pub(in crate::binder) fn add_validated_domain_check(&mut self, input: Expr, ty: &Type) -> Result<Expr> {
        let rules = collect_nested_rules(ty, &mut |oid| self.validated_rules(oid))?;
        Ok(Expr::Checked { input: Box::new(input), rules: rules.into(), ty: ty.clone() })
    }

    /// The rules that one domain sets for the stored values of a type that is or contains it.
    pub(in crate::binder) fn stored_value_rules(&mut self, ty: &Type, domain: u32) -> Result<Vec<DomainValueRule>> {
        collect_nested_rules(ty, &mut |oid| if oid == domain { self.validated_rules(oid) } else { Ok(Vec::new()) })
    }

    fn validated_rules(&mut self, oid: u32) -> Result<Vec<DomainValueRule>> {
        let (catalog, mut rules) = (self.context.catalog, self.domain_rules(oid)?);
        for check in catalog.user_type(oid).iter().flat_map(|it| &it.checks).filter(|it| !it.validated) {
            rules.retain(|rule| !matches!(rule, DomainValueRule::Check { name, .. } if *name == check.name));
        }
        Ok(rules)
    }

    /// The constraints of the domain with this OID, without those of the domains below it.
    fn domain_rules(&mut self, oid: u32) -> Result<Vec<DomainValueRule>> {
        let Some(domain) = self.context.catalog.user_type(oid).cloned() else { return Ok(Vec::new()) };
        // Needs no right, but makes the plan rely on the constraints.
        self.needs.borrow_mut().add(RequiredPrivilege::Object {
            class: ObjectClass::Type,
            id: oid,
            rights: Rights::NONE,
            any: false,
        });
        if self.domains.contains(&oid) {
            let message = format!("a constraint of domain {} casts to that domain", domain.ty);
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message));
        }
        if self.domains.len() >= MAX_DOMAIN_NESTING {
            let message =
                format!("the constraints of domains may cast to other domains in at most {MAX_DOMAIN_NESTING} levels");
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message));
        }
        self.domains.push(oid);
        let checks: Result<Vec<_>> = domain.checks.iter().map(|check| self.bind_check_rule(&domain, check)).collect();
        self.domains.pop();
        Ok(domain.not_null.then(|| DomainValueRule::NotNull(domain.ty.clone())).into_iter().chain(checks?).collect())
    }

    fn bind_check_rule(&mut self, domain: &UserType, check: &DomainCheck) -> Result<DomainValueRule> {
        let condition = self.stored_condition(&domain.domain_value_table(), &check.condition)?;
        Ok(DomainValueRule::Check { domain: domain.ty.clone(), name: check.name.clone(), condition })
    }

    /// The value of a column of this type that has no default of its own.
    pub(in crate::binder) fn type_default(&mut self, ty: &Type) -> Result<Expr> {
        let Some(default) = self.context.catalog.user_type(ty.oid()).and_then(|domain| domain.default.as_ref()) else {
            return self.add_domain_check(Expr::null(ty.base().clone()), ty);
        };
        self.bind_stored_with(None, default, |binder, tree| binder.parameter_default(Some(ty), tree))
    }

    pub(super) fn create_domain(
        &mut self,
        name: &ast::ObjectName,
        base: &Attribute,
        clauses: &[DomainClause],
    ) -> Result<Ddl> {
        self.tag = "CREATE DOMAIN";
        let base = self.attribute_type(base).map_err(|error| {
            let message = format!("\"{}\" is not a valid base type for a domain", base.data_type);
            let is_pseudo = error.is(SqlState::INVALID_TABLE_DEFINITION);
            if is_pseudo { Error::new(SqlState::DATATYPE_MISMATCH, message) } else { error }
        })?;
        refuse_conflicting(clauses)?;
        let default =
            self.context.catalog.user_type(base.oid()).and_then(|below| below.catalog_visible_default().cloned());
        let mut domain = UserType { default, ..self.new_type(name, UserType::unnamed(NamedKind::Domain(base)))? };
        for clause in clauses {
            self.add_clause(&mut domain, clause)?;
        }
        Ok(type_change_ddl(domain))
    }

    /// Changes the domain; returns the rule that its stored values must now satisfy.
    fn add_clause(&mut self, domain: &mut UserType, clause: &DomainClause) -> Result<Option<DomainValueRule>> {
        match clause {
            DomainClause::Default(None) => domain.default = None,
            DomainClause::Default(Some(tree)) => {
                let column = Column::new(&domain.name, domain.ty.base().clone());
                domain.default = Some(self.default_text(&column, tree)?);
            }
            DomainClause::NotNull(not_null) => {
                let is_new = *not_null && !domain.not_null;
                domain.not_null = *not_null;
                return Ok(is_new.then(|| DomainValueRule::NotNull(domain.ty.clone())));
            }
            DomainClause::Check { name, condition, not_valid } => {
                let name = choose_check_name(domain, name.as_ref())?;
                let (stored, condition) = self.store_condition(&domain.domain_value_table(), condition, "CHECK")?;
                domain.checks.push(DomainCheck { id: 0, name: name.clone(), condition: stored, validated: !not_valid });
                domain.checks.indirect_sort_by(|a, b| a.name.cmp(&b.name));
                return Ok((!not_valid).then(|| DomainValueRule::Check { domain: domain.ty.clone(), name, condition }));
            }
        }
        Ok(None)
    }

    pub(super) fn alter_domain(&mut self, mut domain: UserType, clause: &DomainClause) -> Result<Ddl> {
        match self.add_clause(&mut domain, clause)? {
            Some(rule) => self.ddl_with_validation(domain, &rule),
            None => Ok(type_change_ddl(domain)),
        }
    }

    pub(super) fn drop_domain_check(
        &mut self,
        mut domain: UserType,
        name: &ast::Ident,
        if_exists: bool,
    ) -> Result<Ddl> {
        match constraint_position(&domain, name) {
            Ok(at) => {
                domain.checks.remove(at);
                Ok(type_change_ddl(domain))
            }
            Err(error) if if_exists => {
                Ok(self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, error.message().to_owned()))
            }
            Err(error) => Err(error),
        }
    }

    pub(super) fn validate_domain_check(&mut self, mut domain: UserType, name: &ast::Ident) -> Result<Ddl> {
        let at = constraint_position(&domain, name)?;
        domain.checks[at].validated = true;
        let rule = self.bind_check_rule(&domain, &domain.checks[at])?;
        self.ddl_with_validation(domain, &rule)
    }

    /// The statement that stores a domain once all its stored values satisfy a rule.
    fn ddl_with_validation(&self, after: UserType, rule: &DomainValueRule) -> Result<Ddl> {
        let mut validate = Vec::new();
        for (table, place) in self.columns_using_type(after.id) {
            let mut own = |oid| Ok(if oid == after.id { vec![rule.clone()] } else { Vec::new() });
            validate.push(DomainValidation {
                table: table.id,
                place,
                rules: collect_nested_rules(&table.columns[place].ty, &mut own)?,
            });
        }
        Ok(Ddl::Type(Box::new(TypeChange { after, validate, is_rename: false })))
    }
}

/// The rules for a value of a type, given those of each domain by its OID. Those of inner types come first.
fn collect_nested_rules(
    ty: &Type,
    of_domain: &mut dyn FnMut(u32) -> Result<Vec<DomainValueRule>>,
) -> Result<Vec<DomainValueRule>> {
    let mut rules = Vec::new();
    match (ty, ty.form()) {
        (_, Some(NamedKind::Domain(base))) => {
            rules = collect_nested_rules(base, of_domain)?;
            rules.extend(of_domain(ty.oid())?);
            // Errors name the outermost domain, also for the constraints of those below it.
            for rule in &mut rules {
                if let DomainValueRule::NotNull(domain) | DomainValueRule::Check { domain, name: _, condition: _ } =
                    rule
                {
                    domain.clone_from(ty);
                }
            }
        }
        (_, Some(NamedKind::Collated(base, _))) => rules = collect_nested_rules(base, of_domain)?,
        (Type::Array(element), _) if element.has_domain() => {
            rules.push(DomainValueRule::Elements(collect_nested_rules(element, of_domain)?));
        }
        (Type::Row(row), _) => {
            for (at, (_, field)) in row.fields.iter().enumerate().filter(|(_, (_, field))| field.has_domain()) {
                rules.push(DomainValueRule::Field(at, collect_nested_rules(field, of_domain)?));
            }
        }
        _ => {}
    }
    Ok(rules)
}

fn refuse_conflicting(clauses: &[DomainClause]) -> Result<()> {
    let has = |wanted: bool| clauses.iter().any(|clause| matches!(clause, DomainClause::NotNull(it) if *it == wanted));
    if has(true) && has(false) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting NULL/NOT NULL constraints"));
    }
    if clauses.iter().filter(|clause| matches!(clause, DomainClause::Default(_))).count() > 1 {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "multiple default expressions"));
    }
    Ok(())
}

/// The name of a new constraint: the given one if it is free, else the first free one of `d_check`, `d_check1` and so on.
fn choose_check_name(domain: &UserType, given: Option<&ast::Ident>) -> Result<String> {
    let is_free = |name: &String| domain.checks.iter().all(|check| check.name != *name);
    let Some(name) = given.map(ident) else {
        let numbered = (1..).map(|number: u32| format!("{}_check{number}", domain.name));
        return Ok(std::iter::once(format!("{}_check", domain.name)).chain(numbered).find(is_free).unwrap_or_default());
    };
    if is_free(&name) {
        return Ok(name);
    }
    let message = format!("constraint \"{name}\" for domain \"{}\" already exists", domain.name);
    Err(Error::new(SqlState::DUPLICATE_OBJECT, message))
}

/// The index of a constraint among those of its domain.
pub(in crate::binder) fn constraint_position(domain: &UserType, name: &ast::Ident) -> Result<usize> {
    let name = ident(name);
    domain.checks.iter().position(|check| check.name == name).ok_or_else(|| {
        let message = format!("constraint \"{name}\" of domain \"{}\" does not exist", domain.name);
        Error::new(SqlState::UNDEFINED_OBJECT, message)
    })
}

/// ALTER DOMAIN ... RENAME CONSTRAINT.
pub(super) fn rename_check(mut domain: UserType, name: &ast::Ident, to: &ast::Ident) -> Result<Ddl> {
    let (at, name) = (constraint_position(&domain, name)?, choose_check_name(&domain, Some(to))?);
    domain.checks[at].name = name;
    domain.checks.indirect_sort_by(|a, b| a.name.cmp(&b.name));
    Ok(type_change_ddl(domain))
}
