//! Conversion, mark-up and display, checked against integer arithmetic.

use hundi_exchange::{RateError, Rates};
use num_bigint::BigUint;
use proptest::prelude::*;

use crate::{HEADER, parse, seeded, shown};

/// Test currencies and their decimal places, covering 0, 2 and 3.
const CURRENCIES: [(&str, u32); 4] = [("JPY", 0), ("MYR", 2), ("IDR", 2), ("KWD", 3)];

fn single(rate: &str) -> Rates {
    parse(format!("{HEADER}2026-12-28,USD,MYR,{rate}\n"))
}

/// Builds a table from the rate of each currency per dollar, in millionths.
fn table(millionths: [u64; 4]) -> Rates {
    let rows = CURRENCIES
        .iter()
        .zip(millionths)
        .map(|((code, _), rate)| format!("2026-12-28,USD,{code},{rate}e-6\n"));
    parse(HEADER.to_owned() + &rows.collect::<String>())
}

/// Generates numbers of every magnitude.
fn up_to_bits(bits: u32) -> impl Strategy<Value = u64> {
    (any::<u64>(), 64 - bits..64).prop_map(|(number, shift)| (number >> shift).max(1))
}

#[test]
fn conversion_rounds_in_favour_of_bank() {
    let rate = single("4.0625").rate("usd", "MYR").unwrap().marked_up(50).unwrap();
    assert_eq!(rate.to_string(), "4.0421875");
    assert_eq!((rate.sell(10_000), rate.buy(40_422)), (Ok(40_421), Ok(10_001)));
    assert_eq!((rate.sell(0), rate.buy(0)), (Ok(0), Ok(0)));
    assert_eq!(rate.sell(u64::MAX), Err(RateError::Overflow));
    assert_eq!(rate.marked_up(10_000), Err(RateError::MarkUp(10_000)));
}

#[test]
fn error_names_unknown_or_unquoted_currency() {
    assert_eq!(single("4").rate("USD", "NGN"), Err(RateError::Missing("NGN".into())));
    assert_eq!(single("4").rate("XAU", "USD"), Err(RateError::UnknownCurrency("XAU".into())));
}

#[test]
fn rate_displays_eight_significant_digits() {
    for (rate, expected) in [
        ("1", "1.0000000"),
        ("0.1", "0.10000000"),
        ("6.1e-05", "0.000061000000"),
        ("1.23456785", "1.2345679"),
        ("9.99999995", "10.000000"),
        ("0.999999996", "1.0000000"),
        ("12345678", "12345678"),
        ("1234567890", "1234567900"),
    ] {
        assert_eq!(shown(&single(rate), "USD", "MYR"), expected);
    }
    assert_eq!(shown(&single("3"), "MYR", "USD"), "0.33333333");
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn round_trip_conversion_never_gains_money(
        rates in prop::array::uniform4(up_to_bits(36)),
        path in prop::collection::vec((0..4_usize, prop_oneof![Just(0), 0..500_u16]), 1..4),
        start in up_to_bits(26),
    ) {
        let rates = table(rates);
        let (mut from, mut amount) = ("USD", start);
        for (to, mark_up) in path.iter().map(|&(to, mark_up)| (CURRENCIES[to].0, mark_up)).chain([("USD", 0)]) {
            amount = rates.rate(from, to)?.marked_up(mark_up)?.sell(amount)?;
            from = to;
        }
        prop_assert!(amount <= start);
    }

    #[test]
    fn buy_returns_smallest_sufficient_price(
        rates in prop::array::uniform4(up_to_bits(36)),
        (from, to, mark_up) in (0..4_usize, 0..4_usize, 0..10_000_u16),
        wanted in up_to_bits(63),
    ) {
        let rate = table(rates).rate(CURRENCIES[from].0, CURRENCIES[to].0)?.marked_up(mark_up)?;
        match rate.buy(wanted) {
            Ok(price) => prop_assert!(rate.sell(price)? >= wanted && rate.sell(price - 1)? < wanted),
            Err(_) => prop_assert!(rate.sell(u64::MAX)? < wanted),
        }
    }

    #[test]
    fn cross_rates_match_big_integer_arithmetic(
        rates in prop::array::uniform4(up_to_bits(64)),
        (from, to, mark_up) in (0..4_usize, 0..4_usize, 0..10_000_u16),
        amount in up_to_bits(64),
    ) {
        let minor_per_dollar = |index: usize| BigUint::from(rates[index]) * 10_u32.pow(CURRENCIES[index].1);
        let expected = minor_per_dollar(to) * amount * (10_000 - mark_up) / (minor_per_dollar(from) * 10_000_u16);
        let rate = table(rates).rate(CURRENCIES[from].0, CURRENCIES[to].0)?.marked_up(mark_up)?;
        prop_assert_eq!(rate.sell(amount), u64::try_from(expected).map_err(|_| RateError::Overflow));
    }
}
