//! Limits by currency: KYC tiers, offline maximums, cover, vouchers, maker-checker thresholds and risk amounts
//! (docs/operating/currencies.md).
//!
//! Every default is a rupee figure, multiplied by the currency's scale. A setting for all currencies
//! replaces the default, and a setting for one currency replaces both.

use hundi_gateway_storage::db::risk::StoredRule;
use hundi_ledger::money::{Amount, Currency};
use hundi_risk::card::Card;
use hundi_risk::facts::Input;
use hundi_risk::flows::FlowRule;
use hundi_risk::limit::Tiers;
use hundi_risk::rules::{Kind, Rule};
use hundi_service::money::{decimals, parse_amount, parse_currency, show};
use std::collections::{BTreeMap, BTreeSet};

/// The scale at which rupee figures apply unchanged.
const RUPEE_SCALE: u32 = 1_000;
/// The scale of a currency whose worth is unknown. It suits the most valuable currency, the Kuwaiti
/// dinar, so no default is too high.
const CAUTIOUS_SCALE: u32 = 3;
/// The scale of each supported currency: a round amount that is worth about 1,000 rupees.
const SCALES: [(&str, u32); 9] = [
    ("EUR", 10),
    ("GBP", 10),
    ("IDR", 200_000),
    ("INR", RUPEE_SCALE),
    ("MYR", 50),
    ("NGN", 15_000),
    ("SGD", 15),
    ("THB", 400),
    ("USD", 10),
];
/// Per-payment limits of KYC tiers 0 to 2, in rupees. Tier 3 is unlimited.
const TIER_MAX: [u64; 3] = [500, 10_000, 100_000];
/// The amount above which staff need approval, in rupees.
const SECOND_PERSON_ABOVE: u64 = 10_000;
/// Minimum and maximum amount of a customer's voucher, in rupees.
const VOUCHER_RANGE: [u64; 2] = [5, 1_000];

/// The limit settings as the operator gave them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LimitSettings {
    /// Whether the defaults follow each currency's scale. Without a choice, the bank's age decides:
    /// see [`hundi_gateway_storage::db::limit_defaults`].
    pub is_local: Option<bool>,
    /// The maker-checker threshold for all currencies, in major units.
    pub(super) second_person_above: Option<u64>,
    /// A lower threshold for tellers.
    pub(super) teller_alone_up_to: Option<u64>,
    /// Score-based offline limits for all currencies.
    pub(super) tiers: Option<Tiers>,
    /// For an employee, and for an API key.
    pub(super) day_max: [DayLimit; 2],
    overrides: BTreeMap<Currency, Overrides>,
}

/// The setting of a daily total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum DayLimit {
    None,
    #[default]
    Recommended,
    Major(u64),
}

impl DayLimit {
    pub(super) fn parse(text: &str) -> Option<Self> {
        match text {
            "none" => Some(Self::None),
            "recommended" => Some(Self::Recommended),
            _ => text.replace(',', "").parse().ok().map(Self::Major),
        }
    }

    fn resolve(self, recommended: u64) -> Option<u64> {
        match self {
            Self::None => None,
            Self::Recommended => Some(recommended),
            Self::Major(major) => Some(major),
        }
    }
}

/// One currency's entries in `currency_limits`. Amounts are in major units unless named otherwise.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Overrides {
    scale: Option<u32>,
    tier_max: [Option<u64>; 3],
    offline_max: [Option<u64>; 2],
    merchant_cover: Option<u64>,
    merchant_advance: Option<u64>,
    voucher_minor: [Option<u64>; 2],
    second_person_above: Option<u64>,
    teller_alone_up_to: Option<u64>,
    tiers: Option<Tiers>,
    rules_above: BTreeMap<&'static str, u32>,
}

impl LimitSettings {
    /// Adds `CURRENCY.NAME=VALUE` entries, separated by semicolons, or removes all for `none`.
    /// Returns `None` if an entry is invalid.
    pub(super) fn add(&mut self, text: &str) -> Option<()> {
        if text == "none" {
            self.overrides.clear();
            return Some(());
        }
        text.trim_end_matches(';').split(';').try_for_each(|entry| self.add_entry(entry))
    }

    fn add_entry(&mut self, entry: &str) -> Option<()> {
        let (key, value) = entry.split_once('=')?;
        let (code, name) = key.trim().split_once('.')?;
        let currency = parse_currency(code).ok()?;
        let minor = parse_amount(value.trim(), currency).ok().map(|it| it.minor());
        let whole = minor.filter(|it| it.is_multiple_of(unit(currency)));
        let whole = whole.map(|it| it / unit(currency));
        let small = whole.and_then(|it| u32::try_from(it).ok());
        let own = self.overrides.entry(currency).or_default();
        match name {
            "per_1000_inr" => own.scale = Some(small.filter(|it| *it > 0)?),
            "tier0_max" => own.tier_max[0] = Some(whole?),
            "tier1_max" => own.tier_max[1] = Some(whole?),
            "tier2_max" => own.tier_max[2] = Some(whole?),
            "offline_payment_max" => own.offline_max[0] = Some(whole?),
            "offline_limit_max" => own.offline_max[1] = Some(whole?),
            "merchant_cover" => own.merchant_cover = Some(whole?),
            "merchant_advance" => own.merchant_advance = Some(whole?),
            "voucher_min" => own.voucher_minor[0] = Some(minor.filter(|it| *it > 0)?),
            "voucher_max" => own.voucher_minor[1] = Some(minor?),
            "second_person_above" => own.second_person_above = Some(whole?),
            "teller_alone_up_to" => own.teller_alone_up_to = Some(whole?),
            "limit_tiers" => own.tiers = Some(value.parse().ok()?),
            _ => {
                let name = name.strip_suffix("_above")?;
                let rule = default_rules().find(|it| it.name() == name)?;
                own.rules_above.insert(rule.name(), small?);
            }
        }
        Some(())
    }

    pub(super) fn unset_day_limits(&self) -> Vec<&'static str> {
        let named = ["staff_day_max", "api_key_day_max"].into_iter().zip(self.day_max);
        named.filter(|(_, limit)| *limit == DayLimit::None).map(|(name, _)| name).collect()
    }

    /// Describes limits that are out of order whichever currencies keep their rupee figures. The
    /// gateway checks again once its database says which do.
    pub(super) fn conflict(&self) -> Option<String> {
        let mut fitting = self.overrides.clone();
        fitting.retain(|currency, own| self.limits(own.clone()).conflict(*currency).is_none());
        self.resolve(self.is_local == Some(true), &fitting.into_keys().collect()).err()
    }

    /// Computes the limits of every currency. The `earlier` currencies had rupee figures under an
    /// earlier release, and keep them unless `is_local` and they have a default scale.
    ///
    /// # Errors
    /// Describes the first currency whose limits are out of order, counting its defaults.
    pub fn resolve(
        &self,
        is_local: bool,
        earlier: &BTreeSet<Currency>,
    ) -> Result<LimitTable, String> {
        let scales: BTreeMap<Currency, u32> = SCALES
            .into_iter()
            .filter_map(|(code, scale)| Some((Currency::new(code).ok()?, scale)))
            .collect();
        let is_all_rupee = self.is_local == Some(false);
        let unlisted = |own: Overrides| {
            let scale = (!is_all_rupee).then_some(CAUTIOUS_SCALE);
            Limits { is_cautious: !is_all_rupee, ..self.limits(Overrides { scale, ..own }) }
        };
        let own = scales.keys().chain(self.overrides.keys()).chain(earlier).map(|&currency| {
            let own = self.overrides.get(&currency).cloned().unwrap_or_default();
            let keeps_rupee = is_all_rupee || earlier.contains(&currency);
            let listed = scales.get(&currency).copied();
            let listed = listed.filter(|it| is_local || !keeps_rupee || *it == RUPEE_SCALE);
            let limits = match own.scale.or(listed) {
                None if !keeps_rupee => unlisted(own),
                scale => self.limits(Overrides { scale, ..own }),
            };
            let hint = if limits.is_cautious { " (its per_1000_inr is not set)" } else { "" };
            limits.conflict(currency).map_or(Ok((currency, limits)), |it| Err(it + hint))
        });
        Ok(LimitTable {
            is_local,
            own: own.collect::<Result<_, _>>()?,
            unlisted: unlisted(Overrides::default()),
            shared: self.limits(Overrides::default()),
        })
    }

    fn limits(&self, own: Overrides) -> Limits {
        let (scale, tiers) = (own.scale, own.tiers.or_else(|| self.tiers.clone()));
        let chosen = own.second_person_above.or(self.second_person_above);
        let second_person_above = chosen.unwrap_or(convert(SECOND_PERSON_ABOVE, scale));
        let mut scorecard = Card::usual();
        for input in [Input::Mean, Input::DayPaid] {
            for step in scorecard.steps.entry(input).or_default() {
                step.from = convert_small(step.from, scale);
            }
        }
        Limits {
            scale,
            is_cautious: false,
            tier_max: std::array::from_fn(|tier| {
                own.tier_max[tier].unwrap_or(convert(TIER_MAX[tier], scale))
            }),
            offline_max: own.offline_max,
            merchant_cover: own.merchant_cover.unwrap_or(0),
            merchant_advance: own.merchant_advance.unwrap_or(0),
            voucher_minor: own.voucher_minor,
            second_person_above,
            staff_day_max: self.day_max[0].resolve(second_person_above.saturating_mul(5)),
            api_key_day_max: self.day_max[1].resolve(second_person_above.saturating_mul(50)),
            teller_alone_up_to: own.teller_alone_up_to.or(self.teller_alone_up_to),
            tiers: tiers.unwrap_or_else(|| Tiers::default().scaled(|it| convert_small(it, scale))),
            scorecard,
            rules_above: own.rules_above,
        }
    }
}

/// The limits in force, by currency.
#[derive(Debug)]
pub struct LimitTable {
    /// Whether the defaults are local amounts.
    pub is_local: bool,
    own: BTreeMap<Currency, Limits>,
    /// The limits of a currency that has none of its own.
    unlisted: Limits,
    /// The rupee figures with the settings for all currencies, to show where no currency is known.
    pub shared: Limits,
}

impl LimitTable {
    pub fn of(&self, currency: Currency) -> &Limits {
        self.own.get(&currency).unwrap_or(&self.unlisted)
    }

    /// Returns `offline_payment_max` in minor units, for each currency that has one.
    pub fn offline_payment_maximums(&self) -> BTreeMap<Currency, u64> {
        let all = self.own.iter().filter_map(|(currency, limits)| {
            Some((*currency, to_minor_units(limits.offline_max[0]?, *currency)))
        });
        all.collect()
    }
}

/// The limits of one currency. Amounts are in major units unless named otherwise.
#[derive(Debug)]
pub struct Limits {
    /// The amount that is worth 1,000 rupees. Without one, rupee figures apply unchanged.
    pub scale: Option<u32>,
    /// Whether `scale` only stands in for a missing `per_1000_inr`.
    pub is_cautious: bool,
    /// Per-payment limits of KYC tiers 0 to 2.
    pub tier_max: [u64; 3],
    /// The bank's maximums for one offline payment, and for one device's offline limit.
    pub offline_max: [Option<u64>; 2],
    /// The ceiling of cover that each device of a verified merchant gets.
    pub merchant_cover: u64,
    /// The advance that each covered device of a verified merchant is offered.
    pub merchant_advance: u64,
    voucher_minor: [Option<u64>; 2],
    pub second_person_above: u64,
    pub teller_alone_up_to: Option<u64>,
    pub staff_day_max: Option<u64>,
    pub api_key_day_max: Option<u64>,
    /// Score-based offline limits.
    pub tiers: Tiers,
    /// The default scorecard, with its amounts in this currency.
    pub scorecard: Card,
    rules_above: BTreeMap<&'static str, u32>,
}

impl Limits {
    /// Describes the amounts that are out of order, if any are.
    fn conflict(&self, currency: Currency) -> Option<String> {
        let ([zero, one, two], [min, max]) = (self.tier_max, self.own_voucher_range(currency));
        if zero > one || one > two {
            return Some(format!("{currency} tiers of {zero}, {one} and {two}"));
        }
        (min > max)
            .then(|| format!("vouchers of {} to {}", show(min, currency), show(max, currency)))
    }

    /// Returns the per-payment limit of a KYC tier, or `None` if it is unlimited.
    pub fn payment_max(&self, tier: u8) -> Option<u64> {
        self.tier_max.get(usize::from(tier)).copied()
    }

    /// Returns the largest offline payment of a customer in a KYC tier, all parts together.
    pub fn offline_payment_max(&self, tier: u8, currency: Currency) -> Amount {
        at_most(self.payment_max(tier).into_iter().chain(self.offline_max[0]).min(), currency)
    }

    /// Returns the largest offline limit of one device.
    pub fn offline_limit_max(&self, currency: Currency) -> Amount {
        at_most(self.offline_max[1], currency)
    }

    /// Returns the most that an advance may raise a device's offline limit to, in a KYC tier.
    pub fn offline_total_max(&self, tier: u8, currency: Currency) -> Amount {
        at_most(self.payment_max(tier), currency).min(self.offline_limit_max(currency))
    }

    /// Returns the lower of the two offline maximums. It bounds whatever can be spent whole in one
    /// payment: a voucher, a token, or a legacy app's offline limit.
    pub fn instrument_max(&self, currency: Currency) -> Amount {
        at_most(self.offline_max.into_iter().flatten().min(), currency)
    }

    /// Returns the minimum and maximum amount of a customer's voucher, in minor units.
    pub fn voucher_range(&self, currency: Currency) -> [u64; 2] {
        let [min, max] = self.own_voucher_range(currency);
        [min, max.min(self.instrument_max(currency).minor())]
    }

    /// Like [`Self::voucher_range`], without the offline maximums.
    fn own_voucher_range(&self, currency: Currency) -> [u64; 2] {
        std::array::from_fn(|end| {
            self.voucher_minor[end].unwrap_or(self.convert_minor(VOUCHER_RANGE[end], currency))
        })
    }

    /// Converts a rupee figure to minor units of `currency`.
    pub fn convert_minor(&self, rupees: u64, currency: Currency) -> u64 {
        convert(rupees.saturating_mul(unit(currency)), self.scale)
    }

    /// Returns a fraud rule with its amount in this currency. `is_default` says that staff have
    /// chosen no amount, so the rule's is a rupee figure.
    pub fn rule(&self, rule: Rule, is_default: bool) -> Rule {
        let shared = if is_default { convert_small(rule.above, self.scale) } else { rule.above };
        Rule { above: self.rules_above.get(rule.name()).copied().unwrap_or(shared), ..rule }
    }
}

/// Returns every fraud rule in its default configuration.
pub fn default_rules() -> impl Iterator<Item = Rule> {
    Kind::ALL.into_iter().map(Rule::usual).chain([Rule::LARGE])
}

/// Converts major units to minor units, saturating.
pub fn to_minor_units(major: impl Into<u64>, currency: Currency) -> u64 {
    major.into().saturating_mul(unit(currency))
}

fn at_most(major: Option<u64>, currency: Currency) -> Amount {
    major.and_then(|it| Amount::new(to_minor_units(it, currency)).ok()).unwrap_or(Amount::MAX)
}

fn unit(currency: Currency) -> u64 {
    10_u64.pow(decimals(currency))
}

/// Scales a rupee figure and rounds it up: to a whole number, and above 5 to a multiple of 5.
fn convert(figure: u64, scale: Option<u32>) -> u64 {
    let Some(scale) = scale.filter(|it| *it != RUPEE_SCALE) else { return figure };
    let whole = figure.saturating_mul(scale.into()).div_ceil(RUPEE_SCALE.into());
    if whole > 5 { whole.next_multiple_of(5) } else { whole }
}

fn convert_small(figure: u32, scale: Option<u32>) -> u32 {
    convert(figure.into(), scale).try_into().unwrap_or(u32::MAX)
}

impl Limits {
    /// Returns a flow rule as it applies in this currency. Its amount is a rupee figure.
    pub fn flow_rule(&self, mut rule: FlowRule) -> FlowRule {
        rule.above = convert_small(rule.above, self.scale);
        rule
    }

    /// Returns a stored rule as it applies in this currency.
    pub fn stored_rule(&self, stored: StoredRule) -> Rule {
        self.rule(stored.rule, stored.has_default_amount)
    }
}
