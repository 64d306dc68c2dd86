//! The addresses of connections: `inet_client_addr()`, `inet_server_addr()` and the column `client_addr`.
//!
//! They are of type `text`, on which programs of earlier releases rely, and of type `inet` in PostgreSQL. So they are cast to `inet`
//! where only that fits: in an audit table's column, beside another `inet`, and in the operators and functions of networks.

use crate::binder::Binder;
use crate::plan::Expr;
use quorate_function::BuiltinBody;
use quorate_function::hosted::{ExecutorFnTag, SessionFn};
use quorate_types::named::base::inet::{CIDR, INET};
use quorate_types::{CastKind, Type};
use sqlparser::ast::BinaryOperator;

/// The operators and functions that take an `inet`, and no `text`.
const INET_OPERATORS: [&str; 5] = ["<<", "<<=", ">>", ">>=", "&&"];
const INET_FUNCTIONS: [&str; 10] = [
    "abbrev",
    "broadcast",
    "family",
    "hostmask",
    "inet_merge",
    "inet_same_family",
    "masklen",
    "netmask",
    "network",
    "set_masklen",
];

impl Binder<'_> {
    /// Whether a value is the address of a connection.
    pub(in crate::binder) fn is_connection_address(&self, value: &Expr) -> bool {
        match value {
            Expr::Column { slot, .. } => self.addresses.contains(slot),
            Expr::Call { function, .. } => matches!(
                function.body(),
                BuiltinBody::Hosted(ExecutorFnTag::Session(SessionFn::InetClientAddr | SessionFn::InetServerAddr))
            ),
            _ => false,
        }
    }

    /// The value as it is assigned to or compared with one of type `other`.
    pub(in crate::binder) fn coerce_address_for_type(&self, value: Expr, other: &Type) -> Expr {
        if is_network_type(other) { self.address_as_inet(value) } else { value }
    }

    /// The values from which a common type is chosen.
    pub(super) fn coerce_addresses_in_list(&self, values: Vec<Expr>) -> Vec<Expr> {
        if !values.iter().any(|value| is_network_type(value.ty())) {
            return values;
        }
        values.into_iter().map(|value| self.address_as_inet(value)).collect()
    }

    /// The value as an operand of `operator`.
    pub(super) fn address_operand(&self, value: Expr, operator: &BinaryOperator) -> Expr {
        let is_wanted = self.is_connection_address(&value) && INET_OPERATORS.contains(&operator.to_string().as_str());
        if is_wanted { self.address_as_inet(value) } else { value }
    }

    /// The values as the arguments of a built-in function.
    pub(super) fn address_arguments(&self, values: Vec<Expr>, function: &str) -> Vec<Expr> {
        if !values.iter().any(|value| self.is_connection_address(value)) || !INET_FUNCTIONS.contains(&function) {
            return values;
        }
        values.into_iter().map(|value| self.address_as_inet(value)).collect()
    }

    /// Casts an address, and leaves any other value alone.
    fn address_as_inet(&self, value: Expr) -> Expr {
        if !self.is_connection_address(&value) {
            return value;
        }
        self.note_needs_version_6();
        Expr::Cast { input: Box::new(value), to: INET.ty(), kind: CastKind::Explicit }
    }
}

fn is_network_type(ty: &Type) -> bool {
    ty.base().base_type().is_some_and(|base| *base == INET || *base == CIDR)
}
