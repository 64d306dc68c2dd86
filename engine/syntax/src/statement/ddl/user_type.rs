//! CREATE, ALTER and DROP of types and domains.

use super::definition::{DdlStatement, ObjectChange};
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, DataType, Ident, ObjectName};
use sqlparser::tokenizer::Token;

/// A statement about a type, as written.
#[derive(Clone, Debug)]
pub enum TypeStatement {
    CreateEnum {
        name: ObjectName,
        labels: Vec<String>,
    },
    CreateComposite {
        name: ObjectName,
        attributes: Vec<Attribute>,
    },
    CreateDomain {
        name: ObjectName,
        base: Attribute,
        clauses: Vec<DomainClause>,
    },
    /// ALTER TYPE or ALTER DOMAIN.
    Alter {
        is_domain: bool,
        name: ObjectName,
        action: TypeAction,
    },
    /// DROP TYPE or DROP DOMAIN.
    Drop {
        is_domain: bool,
        if_exists: bool,
        names: Vec<ObjectName>,
        cascade: bool,
    },
}

/// An attribute of a composite type, or the base type of a domain.
#[derive(Clone, Debug)]
pub struct Attribute {
    pub name: Ident,
    pub data_type: DataType,
    pub collation: Option<ObjectName>,
}

/// A default or a constraint of a domain.
#[derive(Clone, Debug)]
pub enum DomainClause {
    /// `None`: DROP DEFAULT.
    Default(Option<Box<ast::Expr>>),
    /// NOT NULL if true, otherwise NULL.
    NotNull(bool),
    Check {
        name: Option<Ident>,
        condition: Box<ast::Expr>,
        not_valid: bool,
    },
}

/// The change that ALTER TYPE or ALTER DOMAIN makes.
#[derive(Clone, Debug)]
pub enum TypeAction {
    Change(ObjectChange),
    /// `neighbour`: the label after BEFORE or AFTER, and whether it was AFTER.
    AddValue {
        label: String,
        if_not_exists: bool,
        neighbour: Option<(String, bool)>,
    },
    RenameValue {
        label: String,
        to: String,
    },
    Attributes(Vec<AttributeAction>),
    Domain(DomainClause),
    DropConstraint {
        name: Ident,
        if_exists: bool,
    },
    RenameConstraint {
        name: Ident,
        to: Ident,
    },
    ValidateConstraint(Ident),
}

/// One action of ALTER TYPE on a composite type.
#[derive(Clone, Debug)]
pub enum AttributeAction {
    Add(Attribute),
    Drop { name: Ident, if_exists: bool },
    SetType(Attribute),
    Rename { name: Ident, to: Ident },
}

/// Whether the statement is CREATE, ALTER or DROP of a type or domain.
pub(crate) fn is_about_types(cursor: &TokenCursor<'_>) -> bool {
    cursor.is_word(1, "type") || cursor.is_word(1, "domain")
}

/// The whole statement.
pub(crate) fn statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let (verb, is_domain) = (cursor.name()?, cursor.name()? == "domain");
    let statement = match verb.as_str() {
        "create" if is_domain => create_domain(cursor)?,
        "create" => create_type(cursor)?,
        "alter" => {
            let name = cursor.object_name()?;
            let action = match change(cursor)? {
                Some(change) => TypeAction::Change(change),
                None if is_domain => domain_action(cursor)?,
                None => type_action(cursor)?,
            };
            TypeStatement::Alter { is_domain, name, action }
        }
        _ => {
            let if_exists = cursor.eat("if exists");
            let names = separated(cursor, |cursor| cursor.object_name())?;
            TypeStatement::Drop { is_domain, if_exists, names, cascade: cascade(cursor) }
        }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Type(statement))))
}

fn ident(cursor: &mut TokenCursor<'_>) -> Result<Ident> {
    cursor.parse(|parser| parser.parse_identifier())
}

fn cascade(cursor: &mut TokenCursor<'_>) -> bool {
    !cursor.eat("restrict") && cursor.eat("cascade")
}

fn separated<T>(cursor: &mut TokenCursor<'_>, item: fn(&mut TokenCursor<'_>) -> Result<T>) -> Result<Vec<T>> {
    let mut items = vec![item(cursor)?];
    while cursor.eat_token(&Token::Comma) {
        items.push(item(cursor)?);
    }
    Ok(items)
}

/// `( item, ... )`, which may be empty.
fn list<T>(cursor: &mut TokenCursor<'_>, item: fn(&mut TokenCursor<'_>) -> Result<T>) -> Result<Vec<T>> {
    cursor.expect_token(&Token::LParen)?;
    if cursor.eat_token(&Token::RParen) {
        return Ok(Vec::new());
    }
    let items = separated(cursor, item)?;
    cursor.expect_token(&Token::RParen).map(|()| items)
}

fn create_type(cursor: &mut TokenCursor<'_>) -> Result<TypeStatement> {
    let name = cursor.object_name()?;
    if cursor.eat("as enum") {
        return Ok(TypeStatement::CreateEnum { name, labels: list(cursor, |cursor| cursor.string())? });
    }
    if !cursor.eat("as") || cursor.is_word(0, "range") {
        let hint = "Make an enum, a composite type or a domain, which may be over a built-in range type.";
        return Err(Error::unsupported("defining base types and range types is not supported", hint));
    }
    Ok(TypeStatement::CreateComposite { name, attributes: list(cursor, attribute)? })
}

fn attribute(cursor: &mut TokenCursor<'_>) -> Result<Attribute> {
    let name = ident(cursor)?;
    typed(cursor, name)
}

fn typed(cursor: &mut TokenCursor<'_>, name: Ident) -> Result<Attribute> {
    let data_type = cursor.parse(|parser| parser.parse_data_type())?;
    let collation = if cursor.eat("collate") { Some(cursor.object_name()?) } else { None };
    Ok(Attribute { name, data_type, collation })
}

fn create_domain(cursor: &mut TokenCursor<'_>) -> Result<TypeStatement> {
    let name = cursor.object_name()?;
    cursor.eat("as");
    let mut base = typed(cursor, Ident::new("value"))?;
    let mut clauses = Vec::new();
    while !cursor.at_end() {
        if cursor.eat("collate") {
            if base.collation.replace(cursor.object_name()?).is_some() {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "multiple COLLATE clauses not allowed"));
            }
            continue;
        }
        clauses.push(if cursor.eat("default") { default(cursor)? } else { constraint(cursor)? });
    }
    Ok(TypeStatement::CreateDomain { name, base, clauses })
}

/// As the default of a column, so that the expression ends before NOT NULL.
fn default(cursor: &mut TokenCursor<'_>) -> Result<DomainClause> {
    use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
    let precedence = PostgreSqlDialect {}.prec_value(Precedence::Is);
    let tree = cursor.parse_above(precedence, |parser| parser.parse_subexpr(precedence))?;
    Ok(DomainClause::Default(Some(Box::new(tree))))
}

fn constraint(cursor: &mut TokenCursor<'_>) -> Result<DomainClause> {
    let name = if cursor.eat("constraint") { Some(ident(cursor)?) } else { None };
    if cursor.eat("not null") {
        return Ok(DomainClause::NotNull(true));
    }
    if cursor.eat("null") {
        return Ok(DomainClause::NotNull(false));
    }
    cursor.expect("check")?;
    cursor.expect_token(&Token::LParen)?;
    let condition = Box::new(cursor.parse(|parser| parser.parse_expr())?);
    cursor.expect_token(&Token::RParen)?;
    Ok(DomainClause::Check { name, condition, not_valid: cursor.eat("not valid") })
}

pub(in crate::statement) fn change(cursor: &mut TokenCursor<'_>) -> Result<Option<ObjectChange>> {
    Ok(if cursor.eat("rename to") {
        Some(ObjectChange::Rename(ident(cursor)?))
    } else if cursor.eat("set schema") {
        Some(ObjectChange::SetSchema(ident(cursor)?))
    } else if cursor.eat("owner to") {
        Some(ObjectChange::Owner(cursor.parse(|parser| parser.parse_owner())?))
    } else {
        None
    })
}

fn domain_action(cursor: &mut TokenCursor<'_>) -> Result<TypeAction> {
    Ok(if cursor.eat("set default") {
        TypeAction::Domain(DomainClause::Default(Some(Box::new(cursor.parse(|parser| parser.parse_expr())?))))
    } else if cursor.eat("drop default") {
        TypeAction::Domain(DomainClause::Default(None))
    } else if cursor.eat("set not null") {
        TypeAction::Domain(DomainClause::NotNull(true))
    } else if cursor.eat("drop not null") {
        TypeAction::Domain(DomainClause::NotNull(false))
    } else if cursor.eat("drop constraint") {
        let (if_exists, name) = (cursor.eat("if exists"), ident(cursor)?);
        // No object depends on a constraint of a domain.
        cascade(cursor);
        TypeAction::DropConstraint { name, if_exists }
    } else if cursor.eat("rename constraint") {
        let (name, to) = renamed(cursor)?;
        TypeAction::RenameConstraint { name, to }
    } else if cursor.eat("validate constraint") {
        TypeAction::ValidateConstraint(ident(cursor)?)
    } else {
        cursor.expect("add")?;
        TypeAction::Domain(constraint(cursor)?)
    })
}

/// `name TO name`
fn renamed(cursor: &mut TokenCursor<'_>) -> Result<(Ident, Ident)> {
    let name = ident(cursor)?;
    cursor.expect("to")?;
    Ok((name, ident(cursor)?))
}

fn type_action(cursor: &mut TokenCursor<'_>) -> Result<TypeAction> {
    if cursor.eat("add value") {
        let (if_not_exists, label) = (cursor.eat("if not exists"), cursor.string()?);
        let after = cursor.eat("after");
        let neighbour = if after || cursor.eat("before") { Some((cursor.string()?, after)) } else { None };
        return Ok(TypeAction::AddValue { label, if_not_exists, neighbour });
    }
    if cursor.eat("rename value") {
        let label = cursor.string()?;
        cursor.expect("to")?;
        return Ok(TypeAction::RenameValue { label, to: cursor.string()? });
    }
    if cursor.is_word(0, "set") {
        return Err(Error::unsupported("ALTER TYPE ... SET is not supported", "There are no base types of users."));
    }
    separated(cursor, attribute_action).map(TypeAction::Attributes)
}

fn attribute_action(cursor: &mut TokenCursor<'_>) -> Result<AttributeAction> {
    let action = if cursor.eat("add attribute") {
        AttributeAction::Add(attribute(cursor)?)
    } else if cursor.eat("drop attribute") {
        AttributeAction::Drop { if_exists: cursor.eat("if exists"), name: ident(cursor)? }
    } else if cursor.eat("rename attribute") {
        let (name, to) = renamed(cursor)?;
        AttributeAction::Rename { name, to }
    } else {
        cursor.expect("alter attribute")?;
        let name = ident(cursor)?;
        cursor.eat("set data");
        cursor.expect("type")?;
        AttributeAction::SetType(typed(cursor, name)?)
    };
    // CASCADE is about typed tables, of which there are none.
    cascade(cursor);
    Ok(action)
}
