//! `numeric` as the `Decimal` of `rust_decimal`.

use super::{Value, into_value};
use crate::FromValue;
use crate::sql::types::Numeric;
use rust_decimal::Decimal;

into_value! {
    Decimal => NUMERIC, |number| Numeric::new(number.mantissa(), number.scale() as u16).into();
}

impl FromValue for Decimal {
    const NAME: &'static str = "Decimal";

    fn from_value(value: Value) -> Option<Decimal> {
        let text = Numeric::from_value(value)?.to_string();
        // Zeros at the end of the fraction are kept if there is room for them.
        let shortest = if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
        Decimal::from_str_exact(&text).or_else(|_| Decimal::from_str_exact(shortest)).ok()
    }
}
