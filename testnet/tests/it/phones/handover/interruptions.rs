//! Sales that something interrupts: the Back button, a reload, an expired code, a refusal, or a second
//! customer.

use super::super::sale::{pay_wall, shows};
use super::super::{copy_codes, paste, request_payment, save_screenshot};
use super::{Till, offers, wait_for};
use hundi_testnet::harness::browser::Window;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Interruption {
    Back,
    Reload,
    Expiry,
}

pub(super) const ALL: [Interruption; 3] =
    [Interruption::Back, Interruption::Reload, Interruption::Expiry];

/// Gives the open sale a request that expires at once.
const SHORTEN: &str = "return import('/page/sale.js').then(async ({ createRequest, openSale }) => {
    const request = await createRequest({ amount_minor: 5000, expires_s: 1 });
    localStorage.sale = JSON.stringify({ ...openSale(), request });
})";

impl Till<'_> {
    fn ring_up(&self, rupees: &str) {
        request_payment(&self.shop, rupees, "tea", &self.bank.dir().join("code.png"));
    }

    fn pay_wall(&mut self, wall: &str, rupees: u64) {
        pay_wall(&self.payer, wall, rupees);
        self.payer.press("Done").unwrap();
        self.promised += rupees;
    }

    fn wait_for_renewal(&self) {
        let replaced = || self.shop.run("return JSON.parse(localStorage.sale).replaced");
        let is_renewed = || Ok(replaced()?.is_array() && shows(&self.shop, ".code"));
        self.shop.until(is_renewed, "a new code").unwrap();
    }

    /// Rings up ₹50, and has ₹20 paid to the wall code after the interruption. Both phones are online.
    pub(super) fn sell_after(&mut self, interruption: Interruption, wall: &str) {
        let step = format!("{interruption:?}");
        self.ring_up("50");
        match interruption {
            Interruption::Back => drop(self.shop.run("history.back()").unwrap()),
            Interruption::Reload => self.shop.reload().unwrap(),
            Interruption::Expiry => {
                self.shop.run(SHORTEN).unwrap();
                self.wait_for_renewal();
            }
        }
        self.pay_wall(wall, 20);
        self.shop.sees("₹30 less than you asked for").unwrap();
        self.check_unpaid(&step);
        save_screenshot(&self.shop, &format!("interrupted-{step}"));
        if interruption == Interruption::Back {
            self.shop.reload().unwrap();
        }
        ["Yes", "Ask for ₹30"].into_iter().for_each(|it| self.shop.press(it).unwrap());
        self.shop.sees("₹20 of ₹50 is paid").unwrap();
        self.check_unpaid(&step);
        self.scan_sale(30);
        self.payer.press("Pay ₹30").unwrap();
        self.promised += 30;
        self.shop.sees("₹50 in all").unwrap();
        self.shop.press("Next customer").unwrap();
        self.payer.press("Done").unwrap();
        self.check_figures(&step);
    }

    /// Refuses a sale that is not guaranteed, and then accepts it. Both phones are offline.
    pub(super) fn refuse_and_sell(&mut self) {
        self.ring_up("35");
        for is_refused in [true, false] {
            let script = format!(
                "return import('/page/device.js').then((it) => it.ask('/v1/cover', {{ guaranteed_only: {is_refused} }}))"
            );
            self.shop.run(&script).unwrap();
            self.scan_sale(35);
            self.payer.press("Pay ₹35").unwrap();
            self.shop.press("Scan their screen").unwrap();
            paste(&self.shop, &copy_codes(&self.payer));
            if is_refused {
                self.payer.press("Scan their receipt").unwrap();
                self.shop.sees("Nothing was paid").unwrap();
                paste(&self.payer, &copy_codes(&self.shop));
                self.payer.sees("Nothing was paid").unwrap();
                self.shop.press("Done").unwrap();
                self.wait_for_renewal();
                self.shop.sees("₹35 from Asha").unwrap();
                self.check_unpaid("refused");
                save_screenshot(&self.shop, "interrupted-refusal");
            }
            self.payer.press("Done").unwrap();
        }
        wait_for(&self.shop, ".got.green");
        self.shop.press("Next customer").unwrap();
        self.promised += 35;
        self.check_figures("refused, then paid");
    }

    /// Two customers pay the wall code during one sale, and the second pays twice.
    pub(super) fn sell_to_two_customers(&mut self, other: &Window<'_>, wall: &str) {
        self.ring_up("40");
        pay_wall(other, wall, 40);
        (self.promised, self.from_others) = (self.promised + 40, 40);
        self.shop.sees("₹40 from Meena").unwrap();
        self.pay_wall(wall, 4);
        self.pay_wall(wall, 40);
        self.shop.sees("₹44 from Asha").unwrap();
        self.shop.until(|| Ok(!shows(&self.shop, ".arrived")), "no toast").unwrap();
        assert!(offers(&self.shop, "₹40 from Meena"), "the second payment hides the first");
        self.check_unpaid("two customers");
        save_screenshot(&self.shop, "two-customers");
        self.shop.run("document.querySelector('.card button').click()").unwrap();
        self.shop.until(|| Ok(!offers(&self.shop, "Meena")), "one candidate").unwrap();
        for button in ["Yes", "Accept it and close the sale", "Next customer"] {
            self.shop.press(button).unwrap();
        }
        self.shop.sees("You owe ₹4 change for the payment from Asha").unwrap();
        save_screenshot(&self.shop, "change-owed");
        self.shop.press("Settled in cash").unwrap();
        self.settle(None, false);
    }
}
