//! The five transactions as stored procedures: each is one CALL, which is its own transaction.

use super::statements as sql;
use super::transactions::{CustomerSelector, OrderLine, TransactionInput, TransactionOutcome, UNUSED_ITEM};
use crate::target::Param::{self, Int, Null, Text, Time};
use crate::target::{Connection, Decimal, TargetError};

/// The SQLSTATE with which a new order refuses an unused item number.
const RAISE_EXCEPTION_SQLSTATE: &str = "P0001";

/// The benchmark knows its routines by their bodies. After a change, `ownership.rs` must still know those of earlier releases.
const DEFINITIONS: &str = include_str!("procedures.sql");

/// The body of the routine with this name, if the benchmark has one.
pub fn body(name: &str) -> Option<&'static str> {
    let mut definitions = DEFINITIONS.split("CREATE OR REPLACE ");
    definitions.find(|text| text.split([' ', '(']).nth(1) == Some(name))?.split("$$").nth(1)
}

/// Creates or replaces the procedures.
pub async fn create(connection: &mut dyn Connection) -> Result<(), TargetError> {
    connection.batch(DEFINITIONS).await
}

/// Runs `input` once; `now` is in microseconds since 2000-01-01.
pub async fn call(
    connection: &mut dyn Connection,
    input: &TransactionInput,
    now: i64,
) -> Result<TransactionOutcome, TargetError> {
    let (statement, params) = match input {
        TransactionInput::NewOrder { w, d, c, lines, rollback } => {
            let mut lines = lines.clone();
            if let Some(last) = lines.last_mut().filter(|_| *rollback) {
                last.item = UNUSED_ITEM;
            }
            let array = |of: fn(&OrderLine) -> i64| {
                Text(format!("{{{}}}", lines.iter().map(|line| of(line).to_string()).collect::<Vec<_>>().join(",")))
            };
            let (items, suppliers, quantities) =
                (array(|it| it.item), array(|it| it.supplier), array(|it| it.quantity));
            (&sql::CALL_NEW_ORDER, vec![Int(*w), Int(*d), Int(*c), items, suppliers, quantities, Time(now)])
        }
        TransactionInput::Payment { w, d, c_w, c_d, customer, cents } => {
            let ([id, name], amount) = (customer_params(customer), Param::Decimal(Decimal::cents(*cents)));
            (&sql::CALL_PAYMENT, vec![Int(*w), Int(*d), Int(*c_w), Int(*c_d), id, name, amount, Time(now)])
        }
        TransactionInput::OrderStatus { w, d, customer } => {
            (&sql::CALL_ORDER_STATUS, [[Int(*w), Int(*d)], customer_params(customer)].concat())
        }
        TransactionInput::Delivery { w, carrier } => (&sql::CALL_DELIVERY, vec![Int(*w), Int(*carrier), Time(now)]),
        TransactionInput::StockLevel { w, d, threshold } => {
            (&sql::CALL_STOCK_LEVEL, vec![Int(*w), Int(*d), Int(*threshold)])
        }
    };
    match (connection.run(statement, &params).await, input) {
        (Ok(rows), TransactionInput::Delivery { .. }) => {
            Ok(TransactionOutcome::Committed { delivered: rows.first().map_or(0, |row| row[0].int() as u32) })
        }
        (Ok(_), _) => Ok(TransactionOutcome::Committed { delivered: 0 }),
        (Err(error), TransactionInput::NewOrder { rollback: true, .. })
            if error.sqlstate == RAISE_EXCEPTION_SQLSTATE =>
        {
            Ok(TransactionOutcome::RolledBack)
        }
        (Err(error), _) => Err(error),
    }
}

/// The number and the last name of a customer, of which one is NULL.
fn customer_params(customer: &CustomerSelector) -> [Param; 2] {
    match customer {
        CustomerSelector::Id(id) => [Int(*id), Null],
        CustomerSelector::Name(name) => [Null, Text(name.clone())],
    }
}
