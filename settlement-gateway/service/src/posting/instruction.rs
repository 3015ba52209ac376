//! Posting instructions: one constructor for each way to move money, with the checks that apply to
//! it. docs/internals/books.md has the matching table.
//!
//! A hold keeps money in an escrow account (`pot`) until it is paid out or returned.

use super::transfer::{RoutedPosting, Target, Transfer};
use crate::current_customer::Customer;
use crate::safety::recovery_records::Fact;
use hundi_gateway_storage::db::payments::memo_key;
use hundi_gateway_types::dto::kill_switches::PaymentFeature;
use hundi_journal::account::CustomerId;
use hundi_journal::account_refund::Request;
use hundi_journal::fact::Fact as StoredFact;
use hundi_journal::hold::{Actor, CoverRelease, EscrowId, HoldInput, HoldTerms};
use hundi_journal::input::{Input, Operation, OperationKind, Refund, part_of};
use hundi_ledger::money::{Amount, Currency};

/// A request to move money, with the checks to run before posting it. Each constructor selects the
/// checks for its kind of transaction.
#[derive(Debug)]
#[must_use]
pub struct Instruction {
    pub input: Input,
    /// The idempotency reference. An instruction that was posted before skips the checks.
    pub reference: [u8; 16],
    pub pause: PauseCheck,
    /// The account and the payment types to check against the kill switches.
    pub switches: Option<(CustomerId, &'static [PaymentFeature])>,
    /// The receiving account, which must be open.
    pub payee: Option<CustomerId>,
    /// Records signed by the payer's phone that return unspent offline funds to the account. They
    /// are applied first, in the same commit, so that the payment can use that money.
    pub recalled: Vec<Vec<u8>>,
    /// A record of the intent to post, written before `input` in the same commit for disaster
    /// recovery. It is kept even if `input` is rejected.
    pub intent: Option<Box<Input>>,
    /// A record that is written with `intent`. Nothing is posted if its ID is taken.
    pub claim: Option<Box<StoredFact>>,
    /// Records that restore related database state after a data loss. They are appended in the same
    /// commit, unless the journal rejects `input`.
    pub records: Vec<Input>,
    /// Guard against concurrent updates: nothing is posted if the journal already has a record with
    /// this ID.
    pub unused_record: Option<[u8; 16]>,
    /// The memo's database key and text.
    pub memo: Option<([u8; 16], String)>,
    pub slip: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub enum PauseCheck {
    /// Skip the check for a paused account, as when no customer is debited or the funds are already
    /// in escrow.
    Exempt,
    /// Use the state of the logged-in customer's session.
    Session { is_paused: bool, cooling_off_until: Option<u64> },
    /// Look up in the database whether this account is paused.
    Account(CustomerId),
    /// Like `Account`, but ignore a pause that the customer set.
    ByBank(CustomerId),
}

impl PauseCheck {
    /// The check for a payment between a customer's own accounts.
    const UNRESTRICTED: Self = Self::Session { is_paused: false, cooling_off_until: None };

    pub(crate) fn of_session(me: &Customer) -> Self {
        let cooling_off_until = me.restrictions.cooling_off_until;
        Self::Session { is_paused: me.is_paused, cooling_off_until }
    }
}

impl Instruction {
    fn unchecked(reference: [u8; 16], input: Input) -> Self {
        Self {
            input,
            reference,
            pause: PauseCheck::Exempt,
            switches: None,
            payee: None,
            recalled: Vec::new(),
            intent: None,
            claim: None,
            records: Vec::new(),
            unused_record: None,
            memo: None,
            slip: None,
        }
    }

    /// Builds a customer's payment. `payments::execute::transfer` also applies
    /// limits and risk rules.
    pub fn payment(me: &Customer, paid: &Transfer) -> Self {
        let Transfer { id, from, currency, amount, .. } = *paid;
        let (input, features): (_, &[PaymentFeature]) = match paid.target {
            Target::Account(to) => (
                Input::Operate(Operation {
                    kind: OperationKind::Transfer { from, to },
                    currency,
                    amount,
                    reference: id.0,
                }),
                &[PaymentFeature::Online],
            ),
            Target::Share { pot, payer, .. } => (
                Input::Hold(HoldInput::Fund { pot, payer }),
                &[PaymentFeature::Online, PaymentFeature::Shares],
            ),
            Target::Order(ref order) => (
                Input::Hold(HoldInput::Open {
                    terms: order.terms.clone(),
                    actor: Actor::Account(from),
                }),
                &[PaymentFeature::Online],
            ),
            Target::Hold(ref terms) => (
                Input::Hold(HoldInput::Open { terms: terms.clone(), actor: Actor::Account(from) }),
                &[PaymentFeature::Online],
            ),
            Target::Routed(ref routed) => {
                let input = match routed.posting.clone() {
                    RoutedPosting::Hold(terms) => {
                        Input::Hold(HoldInput::Open { terms, actor: Actor::Account(from) })
                    }
                    RoutedPosting::Transfer(operation) => Input::Operate(operation),
                    RoutedPosting::Exchange(legs) => Input::Exchange(legs),
                };
                (input, &[PaymentFeature::Online])
            }
        };
        let routed = if let Target::Routed(routed) = &paid.target { Some(routed) } else { None };
        let key = super::references::claim_id(paid.key.map_or(id.0, |it| it.0));
        let leaves_customer = !me.owns(&paid.to());
        Self {
            pause: if leaves_customer {
                PauseCheck::of_session(me)
            } else {
                PauseCheck::UNRESTRICTED
            },
            switches: leaves_customer.then_some((from, features)),
            payee: paid.payee(),
            recalled: paid.recalled.clone(),
            intent: routed.map(|it| it.intent.clone().into()),
            claim: routed.and_then(|it| it.claim.clone()),
            unused_record: Some(routed.map_or(key, |it| it.record)),
            records: Vec::from_iter(
                paid.key.map(|_| Input::Note(Fact::Claimed { by: id.0 }.encode(key, 0))),
            ),
            memo: paid.memo.clone().map(|memo| (memo_key(&from, &id.0), memo)),
            ..Self::unchecked(id.0, input)
        }
    }

    /// Builds a refund from the original payee (`from`) to the original payer (`to`). It is made `by` the
    /// payee, or by the bank if that is `None`.
    pub fn refund(by: Option<&Customer>, refund: Refund, ends: [CustomerId; 2]) -> Self {
        Self::refunding(by, part_of(&refund.transfer, refund.part), Input::Refund(refund), ends)
    }

    /// Builds a refund of a device's offline sale from the account.
    pub fn sale_refund(by: Option<&Customer>, request: Request, ends: [CustomerId; 2]) -> Self {
        Self::refunding(by, request.reference, Input::RefundSale(request), ends)
    }

    /// Builds a refund of an order's offline payment. The caller must check that it does not exceed
    /// the amount paid.
    pub fn offline_refund(
        by: Option<&Customer>,
        reference: [u8; 16],
        (currency, amount): (Currency, Amount),
        [from, to]: [CustomerId; 2],
    ) -> Self {
        let kind = OperationKind::Transfer { from, to };
        let input = Input::Operate(Operation { kind, currency, amount, reference });
        Self::refunding(by, reference, input, [from, to])
    }

    /// The bank's own refunds ignore a pause, or a shop could block a dispute.
    fn refunding(
        by: Option<&Customer>,
        reference: [u8; 16],
        input: Input,
        [from, to]: [CustomerId; 2],
    ) -> Self {
        Self {
            pause: by.map_or(PauseCheck::Exempt, PauseCheck::of_session),
            switches: Some((from, &[PaymentFeature::Refunds])),
            payee: Some(to),
            ..Self::unchecked(reference, input)
        }
    }

    /// Builds a staff operation, such as a deposit or withdrawal. Any maker-checker approval has
    /// already taken place.
    pub fn operation(operation: Operation, memo: Option<String>, slip: Option<String>) -> Self {
        let Operation { kind, reference, .. } = operation;
        let (pause, switches, payee): (_, Option<(_, &[PaymentFeature])>, _) = match kind {
            OperationKind::Fund(to) => {
                (PauseCheck::Exempt, Some((to, &[PaymentFeature::CashIn])), Some(to))
            }
            OperationKind::Withdraw(from) => {
                (PauseCheck::Account(from), Some((from, &[PaymentFeature::CashOut])), None)
            }
            OperationKind::Transfer { from, to } => {
                (PauseCheck::Account(from), Some((from, &[PaymentFeature::Transfers])), Some(to))
            }
            OperationKind::PayOut { to, .. } => (PauseCheck::Exempt, None, Some(to)),
            _ => (PauseCheck::Exempt, None, None),
        };
        let key = if let OperationKind::Transfer { from, .. } = kind {
            memo_key(&from, &reference)
        } else {
            reference
        };
        Self {
            pause,
            switches,
            payee,
            memo: memo.map(|memo| (key, memo)),
            slip,
            ..Self::unchecked(reference, Input::Operate(operation))
        }
    }

    /// Builds a correction of a cash deposit or withdrawal. Raising its amount is checked like a
    /// new transaction; lowering it only needs the credited account to be open.
    pub fn correction(
        operation: Operation,
        is_raised: bool,
        memo: Option<String>,
        slip: Option<String>,
    ) -> Self {
        let cash = Self::operation(operation, memo, slip);
        if is_raised { cash } else { Self { pause: PauseCheck::Exempt, switches: None, ..cash } }
    }

    /// Builds a sweep between one customer's accounts. It is posted only if the balance of
    /// `account` still equals `holds`.
    pub fn sweep(
        operation: Operation,
        [from, to]: [CustomerId; 2],
        (account, holds): (CustomerId, Amount),
    ) -> Self {
        Self {
            switches: Some((from, &[PaymentFeature::Rules])),
            payee: Some(to),
            ..Self::unchecked(operation.reference, Input::OperateIf { operation, account, holds })
        }
    }

    /// Moves money for the account's linked savings into escrow, after the payment's record, which
    /// comes with its ID. The money stays the customer's, so no spending limit applies.
    pub fn to_savings(
        terms: Box<HoldTerms>,
        (record, intent): ([u8; 16], Input),
        recalled: Vec<Vec<u8>>,
    ) -> Self {
        let (owner, actor) = (terms.owner, Actor::Account(terms.owner));
        Self {
            pause: PauseCheck::Account(owner),
            switches: Some((owner, &[PaymentFeature::Online])),
            recalled,
            intent: Some(intent.into()),
            unused_record: Some(record),
            ..Self::unchecked(terms.reference, Input::Hold(HoldInput::Open { terms, actor }))
        }
    }

    /// Moves the funds for a staff-issued voucher batch (sheet) into escrow.
    pub fn sheet(terms: Box<HoldTerms>, actor: Actor) -> Self {
        Self {
            pause: PauseCheck::Account(terms.owner),
            switches: Some((terms.owner, &[PaymentFeature::Transfers])),
            ..Self::unchecked(terms.funding(0), Input::Hold(HoldInput::Open { terms, actor }))
        }
    }

    /// Opens the hold for a split bill. Each share is paid in separately.
    pub fn bill(terms: Box<HoldTerms>) -> Self {
        let actor = Actor::Account(terms.owner);
        Self {
            switches: Some((terms.owner, &[PaymentFeature::Shares])),
            payee: terms.payee,
            ..Self::unchecked(terms.pot().sum(), Input::Hold(HoldInput::Open { terms, actor }))
        }
    }

    /// Releases a payment that was held for review.
    pub fn capture(terms: &HoldTerms, actor: Actor, memo: Option<String>) -> Self {
        let pot = terms.pot();
        Self {
            pause: PauseCheck::Account(terms.owner),
            switches: Some((terms.owner, &[PaymentFeature::Online])),
            payee: terms.payee,
            memo: memo.map(|memo| (memo_key(&pot.account(), &pot.sum()), memo)),
            ..Self::unchecked(
                pot.sum(),
                Input::Hold(HoldInput::Capture { pot, amount: None, actor }),
            )
        }
    }

    /// Captures all or part of an order's payment.
    pub(crate) fn order_capture(terms: &HoldTerms, amount: Amount, actor: Actor) -> Self {
        let capture = HoldInput::Capture { pot: terms.pot(), amount: Some(amount), actor };
        Self { input: Input::Hold(capture), ..Self::capture(terms, actor, None) }
    }

    /// Completes an order's payment that passed its checks when its hold was opened.
    pub(crate) fn automatic_capture(pot: EscrowId) -> Self {
        Self::unchecked(
            pot.sum(),
            Input::Hold(HoldInput::Capture { pot, amount: None, actor: Actor::Bank }),
        )
    }

    /// Pays out an external payment's escrow. No checks apply, because the payment provider has
    /// already paid.
    pub fn rail_capture(pot: EscrowId, amount: Amount, actor: Actor) -> Self {
        Self::unchecked(
            pot.sum(),
            Input::Hold(HoldInput::Capture { pot, amount: Some(amount), actor }),
        )
    }

    /// Builds a further posting for an external payment that the provider has already executed, or
    /// for an interbank window that both banks have signed. No checks apply.
    pub fn rail_settlement(operation: Operation) -> Self {
        Self::unchecked(operation.reference, Input::Operate(operation))
    }

    /// Builds an operation that disaster recovery could not post immediately. No checks apply: it
    /// passed them before the data loss.
    pub fn deferred(operation: Operation) -> Self {
        Self::unchecked(operation.reference, Input::Operate(operation))
    }

    /// Redeems a voucher. The payer was checked when the voucher was issued, so pausing their
    /// account later must not block the merchant's payment.
    pub fn redemption(
        (pot, place): (EscrowId, u16),
        payee: CustomerId,
        is_claim: bool,
        actor: Actor,
    ) -> Self {
        Self {
            payee: Some(payee),
            ..Self::unchecked(
                pot.voucher(place),
                Input::Hold(HoldInput::Redeem { pot, place, payee, is_claim, actor }),
            )
        }
    }

    /// Returns money that was reserved for a legacy app's single-use offline payment tokens (cover)
    /// to its owner's account, then transfers it to the payee if there is one.
    pub fn cover(release: CoverRelease) -> Self {
        let CoverRelease { reference, account, payee, .. } = release;
        let own = Self::unchecked(reference, Input::Hold(HoldInput::ReleaseCover(release)));
        match payee {
            Some(_) => Self {
                pause: PauseCheck::Account(account),
                switches: Some((account, &[PaymentFeature::Online])),
                payee,
                ..own
            },
            None => own,
        }
    }

    /// Returns a hold's money to its payers.
    pub fn void(pot: EscrowId, actor: Actor) -> Self {
        Self::unchecked(pot.account().0, Input::Hold(HoldInput::Void { pot, actor }))
    }

    /// Returns escrowed money to its payers when the hold is frozen, meaning that its terms are
    /// lost or inconsistent.
    pub(crate) fn void_frozen(pot: EscrowId, actor: Actor) -> Self {
        Self::unchecked(pot.account().0, Input::Hold(HoldInput::VoidFrozen { pot, actor }))
    }

    /// Migrates a hold from journal format 1, which stored its terms only in the database, by
    /// recording them in the journal.
    pub fn adoption(terms: Box<HoldTerms>, voided_by: Option<Actor>) -> Self {
        Self::unchecked(terms.reference, Input::Hold(HoldInput::Adopt { terms, voided_by }))
    }

    /// Redirects a payment from its payee into an escrow hold with these terms.
    pub fn divert(&mut self, terms: Box<HoldTerms>) {
        self.input = Input::Hold(HoldInput::Open { actor: Actor::Account(terms.owner), terms });
    }
}
