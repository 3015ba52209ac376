//! Order independence of a payment, its refunds and their refusals.

use super::*;
use hundi_journal::input::GrantTerms;
use hundi_journal::state::Source;

const PAID: u64 = 30;

/// The refunds and refusals that follow a payment of [`PAID`].
#[derive(Clone, Copy, Debug)]
struct Papers {
    /// Each refund's amount, and whether it spends the shop's grant.
    refunds: &'static [(u64, bool)],
    /// The payer refuses the first refund.
    refund_refused: bool,
    /// The shop refuses the payment.
    given_up: bool,
}

impl Papers {
    fn all() -> Vec<Self> {
        let refunds: [&[(u64, bool)]; 7] = [
            &[],
            &[(20, false)],
            &[(20, true)],
            &[(PAID, false)],
            &[(PAID, true)],
            &[(10, false), (5, false)],
            &[(20, false), (10, true)],
        ];
        let mut all = Vec::new();
        for refunds in refunds {
            for refund_refused in [false, true] {
                for given_up in [false, true] {
                    if !refunds.is_empty() || !refund_refused {
                        all.push(Self { refunds, refund_refused, given_up });
                    }
                }
            }
        }
        all
    }

    /// The total that the payer should get back.
    fn returned(self) -> u64 {
        let refunded = self.refunds.iter().skip(usize::from(self.refund_refused));
        let refunded = refunded.map(|(sum, _)| sum).sum();
        if self.given_up { PAID } else { refunded }
    }

    fn items(self, payer: &Wallet, shop: &Wallet) -> Vec<Vec<u8>> {
        let original = Log::new(1).pay(payer, shop, PAID);
        let mut items = vec![original.item.clone()];
        let mut log = Log::new(1);
        let refunds = self.refunds.iter();
        let refunds =
            refunds.map(|(sum, spends)| log.refund(shop, payer, original.id, *sum, *spends));
        let refunds: Vec<Made> = refunds.collect();
        items.extend(refunds.iter().map(|refund| refund.item.clone()));
        if self.refund_refused {
            items.push(receipt(payer, &refunds[0], RefusedDeclined, 0));
        }
        if self.given_up {
            items.push(receipt(shop, &original, RefusedDeclined, 0));
        }
        items
    }
}

/// All permutations of `0..count`.
fn orders(count: usize) -> Vec<Vec<usize>> {
    let Some(last) = count.checked_sub(1) else { return vec![vec![]] };
    let places = orders(last).into_iter().flat_map(|order| {
        (0..=last).map(move |at| {
            let mut order = order.clone();
            order.insert(at, last);
            order
        })
    });
    places.collect()
}

/// Sets up a payer and a shop, each with a grant of 100. If `lent`, the payer's grant is funded by
/// credit.
fn market(lent: bool) -> (World, Wallet, Wallet) {
    let mut world = World::new();
    let payer = if lent {
        let payer = world.enrol(customer(1), 1);
        let terms = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(100)) };
        world.issue(&payer, terms);
        payer
    } else {
        world.payer(1, 100).0
    };
    let shop = world.payer(2, 100).0;
    (world, payer, shop)
}

fn loan(run: &Run) -> i128 {
    run.bank.books().balance(Account::CustomerLoan(customer(1)), inr())
}

#[test]
#[ignore = "long: every order"]
fn refunds_and_refusals_give_same_balances_in_any_order() {
    for lent in [false, true] {
        let (world, payer, shop) = market(lent);
        for papers in Papers::all() {
            let items = papers.items(&payer, &shop);
            let kept = PAID - papers.returned();
            let (own, owed) = if lent { (0, kept) } else { (100 - kept, 0) };
            for order in orders(items.len()) {
                let items: Vec<&Vec<u8>> = order.iter().map(|at| &items[*at]).collect();
                // Submit the first `first` items singly, and the rest as one batch.
                let every = if items.len() > 4 { items.len() } else { 1 };
                for first in (0..=items.len()).step_by(every) {
                    let mut run = Run::new(&world);
                    let (early, late) = items.split_at(first);
                    early.iter().for_each(|item| run.submit(&[item], &[]));
                    run.submit(late, &[]);
                    let held = run.end(2);
                    let seen = (held, loan(&run));
                    let what = format!("{papers:?} in order {order:?}, {first} by themselves");
                    assert_eq!(seen, (vec![own, 100 + kept], -i128::from(owed)), "{what}");
                }
            }
        }
    }
}

/// Once the shop's phone is reported lost, no refund or refusal that it signs takes the shop's
/// money, in any order.
#[test]
fn lost_phones_refunds_and_refusals_move_no_money() {
    let refunds: [&[(u64, bool)]; 4] =
        [&[], &[(20, false)], &[(PAID, false)], &[(20, false), (10, false)]];
    let papers = refunds.map(|refunds| Papers { refunds, refund_refused: false, given_up: true });
    for reason in [FreezeReason::Lost, FreezeReason::Decision] {
        let (world, payer, shop) = market(false);
        for papers in papers {
            let items = papers.items(&payer, &shop);
            for order in orders(items.len()) {
                let mut run = Run::new(&world);
                run.handle(Input::Freeze { author: shop.key(), reason });
                order.iter().for_each(|at| run.submit(&[&items[*at]], &[]));
                assert_eq!(run.end(2), [100 - PAID, 100 + PAID], "{papers:?} in order {order:?}");
            }
        }
    }
}
