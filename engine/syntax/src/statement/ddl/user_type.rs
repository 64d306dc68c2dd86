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
pub(crate) fn is_type_statement(cursor: &TokenCursor<'_>) -> bool {
    cursor.is_word(1, "type") || cursor.is_word(1, "domain")
}

/// The whole statement.
pub(crate) fn parse_type_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let (verb, is_domain) = (cursor.name()?, cursor.name()? == "domain");
    let statement = match verb.as_str() {
        "create" if is_domain => create_domain(cursor)?,
        "create" => create_type(cursor)?,
        "alter" => {
            let name = cursor.object_name()?;
            let action = match parse_object_change(cursor)? {
                Some(change) => TypeAction::Change(change),
                None if is_domain => domain_action(cursor)?,
                None => type_action(cursor)?,
            };
            TypeStatement::Alter { is_domain, name, action }
        }
        _ => {
            let if_exists = cursor.eat("if exists");
            let names = parse_comma_list(cursor, |cursor| cursor.object_name())?;
            TypeStatement::Drop { is_domain, if_exists, names, cascade: parse_cascade(cursor) }
        }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Type(statement))))
}

fn parse_ident(cursor: &mut TokenCursor<'_>) -> Result<Ident> {
    cursor.parse(|parser| parser.parse_identifier())
}

fn parse_cascade(cursor: &mut TokenCursor<'_>) -> bool {
    !cursor.eat("restrict") && cursor.eat("cascade")
}

fn parse_comma_list<T>(cursor: &mut TokenCursor<'_>, item: fn(&mut TokenCursor<'_>) -> Result<T>) -> Result<Vec<T>> {
    let mut items = vec![item(cursor)?];
    while cursor.eat_token(&Token::Comma) {
        items.push(item(cursor)?);
    }
    Ok(items)
}

/// `( item, ... )`, which may be empty.
fn parse_parenthesized_list<T>(
    cursor: &mut TokenCursor<'_>,
    item: fn(&mut TokenCursor<'_>) -> Result<T>,
) -> Result<Vec<T>> {
    cursor.expect_token(&Token::LParen)?;
    if cursor.eat_token(&Token::RParen) {
        return Ok(Vec::new());
    }
    let items = parse_comma_list(cursor, item)?;
    cursor.expect_token(&Token::RParen).map(|()| items)
}

fn create_type(cursor: &mut TokenCursor<'_>) -> Result<TypeStatement> {
    let name = cursor.object_name()?;
    if cursor.eat("as enum") {
        return Ok(TypeStatement::CreateEnum {
            name,
            labels: parse_parenthesized_list(cursor, |cursor| cursor.parse_string_literal())?,
        });
    }
    if !cursor.eat("as") || cursor.is_word(0, "range") {
        let hint = "Make an enum, a composite type or a domain, which may be over a built-in range type.";
        return Err(Error::unsupported("defining base types and range types is not supported", hint));
    }
    Ok(TypeStatement::CreateComposite { name, attributes: parse_parenthesized_list(cursor, parse_attribute)? })
}

fn parse_attribute(cursor: &mut TokenCursor<'_>) -> Result<Attribute> {
    let name = parse_ident(cursor)?;
    parse_attribute_type(cursor, name)
}

fn parse_attribute_type(cursor: &mut TokenCursor<'_>, name: Ident) -> Result<Attribute> {
    let data_type = cursor.parse(|parser| parser.parse_data_type())?;
    let collation = if cursor.eat("collate") { Some(cursor.object_name()?) } else { None };
    Ok(Attribute { name, data_type, collation })
}

fn create_domain(cursor: &mut TokenCursor<'_>) -> Result<TypeStatement> {
    let name = cursor.object_name()?;
    cursor.eat("as");
    let mut base = parse_attribute_type(cursor, Ident::new("value"))?;
    let mut clauses = Vec::new();
    while !cursor.at_end() {
        if cursor.eat("collate") {
            if base.collation.replace(cursor.object_name()?).is_some() {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "multiple COLLATE clauses not allowed"));
            }
            continue;
        }
        clauses.push(if cursor.eat("default") { default(cursor)? } else { parse_constraint(cursor)? });
    }
    Ok(TypeStatement::CreateDomain { name, base, clauses })
}

/// As the default of a column, so that the expression ends before NOT NULL.
fn default(cursor: &mut TokenCursor<'_>) -> Result<DomainClause> {
    use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
    let precedence = PostgreSqlDialect {}.prec_value(Precedence::Is);
    let tree = cursor.parse_above_precedence(precedence, |parser| parser.parse_subexpr(precedence))?;
    Ok(DomainClause::Default(Some(Box::new(tree))))
}

fn parse_constraint(cursor: &mut TokenCursor<'_>) -> Result<DomainClause> {
    let name = if cursor.eat("constraint") { Some(parse_ident(cursor)?) } else { None };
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

pub(in crate::statement) fn parse_object_change(cursor: &mut TokenCursor<'_>) -> Result<Option<ObjectChange>> {
    Ok(if cursor.eat("rename to") {
        Some(ObjectChange::Rename(parse_ident(cursor)?))
    } else if cursor.eat("set schema") {
        Some(ObjectChange::SetSchema(parse_ident(cursor)?))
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
        let (if_exists, name) = (cursor.eat("if exists"), parse_ident(cursor)?);
        // No object depends on a constraint of a domain.
        parse_cascade(cursor);
        TypeAction::DropConstraint { name, if_exists }
    } else if cursor.eat("rename constraint") {
        let (name, to) = parse_rename_pair(cursor)?;
        TypeAction::RenameConstraint { name, to }
    } else if cursor.eat("validate constraint") {
        TypeAction::ValidateConstraint(parse_ident(cursor)?)
    } else {
        cursor.expect("add")?;
        TypeAction::Domain(parse_constraint(cursor)?)
    })
}

/// `name TO name`
fn parse_rename_pair(cursor: &mut TokenCursor<'_>) -> Result<(Ident, Ident)> {
    let name = parse_ident(cursor)?;
    cursor.expect("to")?;
    Ok((name, parse_ident(cursor)?))
}

fn type_action(cursor: &mut TokenCursor<'_>) -> Result<TypeAction> {
    if cursor.eat("add value") {
        let (if_not_exists, label) = (cursor.eat("if not exists"), cursor.parse_string_literal()?);
        let after = cursor.eat("after");
        let neighbour =
            if after || cursor.eat("before") { Some((cursor.parse_string_literal()?, after)) } else { None };
        return Ok(TypeAction::AddValue { label, if_not_exists, neighbour });
    }
    if cursor.eat("rename value") {
        let label = cursor.parse_string_literal()?;
        cursor.expect("to")?;
        return Ok(TypeAction::RenameValue { label, to: cursor.parse_string_literal()? });
    }
    if cursor.is_word(0, "set") {
        return Err(Error::unsupported("ALTER TYPE ... SET is not supported", "There are no base types of users."));
    }
    parse_comma_list(cursor, attribute_action).map(TypeAction::Attributes)
}

fn attribute_action(cursor: &mut TokenCursor<'_>) -> Result<AttributeAction> {
    let action = if cursor.eat("add attribute") {
        AttributeAction::Add(parse_attribute(cursor)?)
    } else if cursor.eat("drop attribute") {
        AttributeAction::Drop { if_exists: cursor.eat("if exists"), name: parse_ident(cursor)? }
    } else if cursor.eat("rename attribute") {
        let (name, to) = parse_rename_pair(cursor)?;
        AttributeAction::Rename { name, to }
    } else {
        cursor.expect("alter attribute")?;
        let name = parse_ident(cursor)?;
        cursor.eat("set data");
        cursor.expect("type")?;
        AttributeAction::SetType(parse_attribute_type(cursor, name)?)
    };
    // CASCADE is about typed tables, of which there are none.
    parse_cascade(cursor);
    Ok(action)
}
