//! The canonical text of a path: names quoted, brackets only where they are needed.

use super::{Accessor, Expr, Invocation, JsonPath};
use crate::json::{Json, write_string};
use std::fmt;

impl<M: Clone + Into<Invocation>> fmt::Display for JsonPath<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = String::new();
        if self.strict {
            out.push_str("strict ");
        }
        write(&self.root, false, &mut out);
        f.write_str(&out)
    }
}

/// How strongly an expression binds.
fn precedence<M>(expr: &Expr<M>) -> u8 {
    use super::Arithmetic::{Add, Sub};
    match expr {
        Expr::Or(..) => 0,
        Expr::And(..) => 1,
        Expr::Compare(..) | Expr::StartsWith(..) | Expr::LikeRegex(..) => 2,
        Expr::Binary(Add | Sub, ..) => 3,
        Expr::Binary(..) => 4,
        Expr::Sign(..) => 5,
        _ => 6,
    }
}

/// `bare`: brackets around an operation are left out.
fn write<M: Clone + Into<Invocation>>(expr: &Expr<M>, bare: bool, out: &mut String) {
    crate::stack::with_enough_stack(|| write_expr(expr, bare, out));
}

fn write_expr<M: Clone + Into<Invocation>>(expr: &Expr<M>, bare: bool, out: &mut String) {
    let within = |inner: &Expr<M>, out: &mut String| write(inner, precedence(inner) > precedence(expr), out);
    let open = !bare && precedence(expr) < 6;
    if open {
        out.push('(');
    }
    let infix = |left: &Expr<M>, symbol: &str, right: &Expr<M>, out: &mut String| {
        within(left, out);
        out.push_str(&format!(" {symbol} "));
        within(right, out);
    };
    match expr {
        Expr::Root => out.push('$'),
        Expr::Current => out.push('@'),
        Expr::Last => out.push_str("last"),
        Expr::Variable(name) => {
            out.push('$');
            write_string(name, out);
        }
        Expr::Literal(json) => json.write(out),
        Expr::Path(base, accessors) => {
            match &**base {
                // The point of an accessor would be read as a part of the number.
                Expr::Literal(Json::Number(_)) => write_enclosed("(", base, ")", out),
                _ => write(base, false, out),
            }
            accessors.iter().for_each(|accessor| write_accessor(accessor, out));
        }
        Expr::Sign(negative, input) => {
            out.push(if *negative { '-' } else { '+' });
            within(input, out);
        }
        Expr::Binary(operator, left, right) => infix(left, operator.symbol(), right, out),
        Expr::Compare(operator, left, right) => infix(left, operator.symbol(), right, out),
        Expr::And(left, right) => infix(left, "&&", right, out),
        Expr::Or(left, right) => infix(left, "||", right, out),
        Expr::StartsWith(left, right) => infix(left, "starts with", right, out),
        Expr::Not(input) => write_enclosed("!(", input, ")", out),
        Expr::IsUnknown(input) => write_enclosed("(", input, ") is unknown", out),
        Expr::Exists(input) => write_enclosed("exists (", input, ")", out),
        Expr::LikeRegex(input, pattern, flags) => {
            within(input, out);
            out.push_str(" like_regex ");
            write_string(pattern, out);
            if !flags.is_empty() {
                out.push_str(" flag ");
                write_string(flags, out);
            }
        }
    }
    if open {
        out.push(')');
    }
}

fn write_enclosed<M: Clone + Into<Invocation>>(before: &str, input: &Expr<M>, after: &str, out: &mut String) {
    out.push_str(before);
    write(input, true, out);
    out.push_str(after);
}

fn write_accessor<M: Clone + Into<Invocation>>(accessor: &Accessor<M>, out: &mut String) {
    match accessor {
        Accessor::Member(name) => {
            out.push('.');
            write_string(name, out);
        }
        Accessor::AnyMember => out.push_str(".*"),
        Accessor::AnyElement => out.push_str("[*]"),
        Accessor::Descendants(Some(0), None) => out.push_str(".**"),
        Accessor::Descendants(first, last) => {
            let level = |level: &Option<u32>| level.map_or("last".to_string(), |level| level.to_string());
            let text = if first == last { level(first) } else { format!("{} to {}", level(first), level(last)) };
            out.push_str(&format!(".**{{{text}}}"));
        }
        Accessor::Elements(list) => {
            out.push('[');
            for (at, (from, to)) in list.iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                write(from, true, out);
                if let Some(to) = to {
                    out.push_str(" to ");
                    write(to, true, out);
                }
            }
            out.push(']');
        }
        Accessor::Filter(condition) => {
            out.push_str("?(");
            write(condition, true, out);
            out.push(')');
        }
        Accessor::Method(method) => match method.clone().into() {
            Invocation::Plain(method) => out.push_str(&format!(".{}()", method.name())),
            Invocation::Datetime(template) => {
                out.push_str(".datetime(");
                template.iter().for_each(|template| write_string(template, out));
                out.push(')');
            }
        },
    }
}
