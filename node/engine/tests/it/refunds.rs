//! Tests of partial and refused refunds.

use crate::bank::{amount, author};
use crate::world::{Over, World};
use hundi_engine::ask;
use hundi_engine::output::RefundError;
use hundi_engine::{Answer, Command, Input};
use hundi_ledger::codec::Text;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;

/// A customer refuses a shop's refund, before or after the bank settles it. The amount then does
/// not count as refunded, the shop's history shows the reason, and the shop may refund again.
#[test]
fn refused_refund_can_be_reissued() {
    for settled_first in [false, true] {
        let mut world = World::new();
        let (payer, shop) = (world.add(1, 10_000), world.add(2, 0));
        world.connect(payer, shop, Over::Link);
        let id = world.paid(payer, shop, 1_000);
        world.cut_all();
        world.publish(payer, vec![world.bank.freeze(author(2))]);
        let refund = world.try_refund(shop, id, Some(400)).unwrap();
        let device = &world.devices[shop];
        let offer = device.engine.offer_of(&refund, &device.store).unwrap();
        let settled = [(0, refund, Outcome::Settled)];
        let settle = world.bank.checkpoint(author(2), 1, Some((0, refund)), &settled);
        if settled_first {
            world.publish(shop, vec![settle.clone()]);
            let above = Err(RefundError::Sum { left: amount(600) });
            assert_eq!(world.try_refund(shop, id, Some(601)), above);
        }
        let link = world.connect(shop, payer, Over::Payment);
        world.input(payer, Input::Message { link, bytes: offer });
        world.run();
        world.cut(link);
        if !settled_first {
            world.publish(shop, vec![settle]);
        }
        let view = world.view(shop, &refund);
        assert_eq!(view.verdict, Some(PayeeVerdict::RefusedFrozen));
        assert_eq!(world.view(shop, &id).refund, None);
        let again = world.try_refund(shop, id, Some(300)).unwrap();
        assert_eq!(world.view(shop, &id).refund, Some((again, amount(300))));
    }
}

/// Payer and shop both track the amount refunded so far. A retried refund command that states an
/// outdated amount must not refund twice.
#[test]
fn partial_refunds_accumulate_and_retry_cannot_refund_twice() {
    for limit in [0, 5_000] {
        let mut world = World::new();
        let (payer, shop) = (world.add(1, 10_000), world.add(2, limit));
        world.connect(payer, shop, Over::Link);
        let id = world.paid(payer, shop, 1_000);
        let mut returned = 0;
        for part in [Some(400), Some(100), None] {
            let refund = world.try_refund(shop, id, part).unwrap();
            world.run();
            returned += part.unwrap_or(500);
            for device in [payer, shop] {
                assert_eq!(world.word(device, &refund), "received");
                assert_eq!(world.view(device, &id).refund, Some((refund, amount(returned))));
            }
            let again = Command::Refund(ask::Refund {
                payment: id,
                sum: part.map(amount),
                returned: Amount::ZERO,
                memo: Text::default(),
            });
            let known = RefundError::Already { refund, returned: amount(returned) };
            assert_eq!(world.command(shop, again), Answer::Refund(Err(known)));
        }
        assert!(matches!(world.try_refund(shop, id, None), Err(RefundError::Already { .. })));
        world.crash(shop);
        assert_eq!(world.view(shop, &id).refund.unwrap().1, amount(1_000));
    }
}
