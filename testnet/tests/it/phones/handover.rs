//! Seeded test of sales between wallets. For each combination of online and offline, the shop ends
//! its sale in every possible way and both sides press the optional buttons. Then come wall codes with
//! right and wrong amounts, [interruptions], and a replaced wallet. Every screen must agree with who
//! ends up with the money. `HUNDI_TILL_SEED` sets the seed.

mod interruptions;

use super::recovery::make_code;
use super::sale::{pay_wall, shows, wall_link};
use super::{copy_codes, paste, request_payment, save_screenshot, wait_until_cached};
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::Value;
use std::fmt::Debug;

#[derive(Clone, Copy, Debug, PartialEq)]
enum ShopAction {
    Scan,
    NextCustomer,
    Cancel,
    Back,
}

struct Till<'d> {
    bank: Counter,
    shop: Window<'d>,
    payer: Window<'d>,
    roads: [Road; 2],
    /// Whether the shop and the payer, in that order, are online.
    is_online: [bool; 2],
    /// Total that the screens have told the shop it will receive, in rupees.
    promised: u64,
    /// The part of `promised` that the shop cannot know of until both phones are online.
    unseen: u64,
    /// The part of `promised` that is a refund which the payer has not seen.
    unseen_change: u64,
    /// The part of `promised` that another customer has paid.
    from_others: u64,
    /// The QR code text of the last payment that the shop scanned.
    old_proof: Option<String>,
}

fn wait_for(phone: &Window<'_>, selector: &str) {
    phone.until(|| Ok(shows(phone, selector)), selector).unwrap();
}

fn offers(phone: &Window<'_>, button: &str) -> bool {
    phone.text().unwrap().contains(button)
}

/// Returns bytes that depend only on the seed and on `about`.
fn seeded_bytes(about: impl Debug) -> [u8; 32] {
    let seed = std::env::var("HUNDI_TILL_SEED").unwrap_or_default();
    *blake3::hash(format!("{seed}{about:?}").as_bytes()).as_bytes()
}

impl<'d> Till<'d> {
    fn open(driver: &'d Driver) -> Self {
        let bank = Counter::open().unwrap();
        let roads = [0, 1].map(|_| Road::new(bank.people().unwrap()).unwrap());
        let [shop, payer] = [0, 1].map(|at| {
            let phone = driver.open_by(PHONE, &roads[at]).unwrap();
            crate::set_midday_zone(&phone);
            bank.invite(&phone, ["Ravi", "Asha"][at]).unwrap();
            bank.join(&phone, |_| ()).unwrap();
            wait_until_cached(&phone);
            phone
        });
        super::use_payer_home(&payer);
        Self {
            bank,
            shop,
            payer,
            roads,
            is_online: [true; 2],
            promised: 0,
            unseen: 0,
            unseen_change: 0,
            from_others: 0,
            old_proof: None,
        }
    }

    fn set_links(&mut self, is_online: [bool; 2]) {
        self.is_online = is_online;
        for (road, is_online) in self.roads.iter().zip(is_online) {
            if is_online { road.reopen() } else { road.close() }
        }
        for (phone, is_online) in [&self.shop, &self.payer].into_iter().zip(is_online) {
            phone.sees(if is_online { "You have" } else { "No network" }).unwrap();
        }
    }

    fn takings(&self) -> u64 {
        let accounts: Value = self.bank.client().get("/v1/accounts").unwrap();
        let shop = accounts["accounts"].as_array().unwrap().iter().find(|it| it["name"] == "Ravi");
        let total: u64 =
            ["balance_minor", "reserved_minor"].iter().filter_map(|it| shop?[it].as_u64()).sum();
        total / 100 - 5_000
    }

    /// Waits until the figures on both first screens add up to the tally.
    fn check_figures(&self, step: &str) {
        const TOTAL: &str = "return [...document.querySelectorAll('.purse .sum, .purse .coming')]
            .reduce((sum, it) => sum + Number(it.textContent.match(/₹([\\d,]+)/)[1].replaceAll(',', '')), 0)";
        let paid = self.promised + self.unseen_change - self.from_others;
        let tally = [5_000 + self.promised - self.unseen, 5_000 - paid];
        for (phone, rupees) in [&self.shop, &self.payer].into_iter().zip(tally) {
            let adds_up = || Ok(phone.run(TOTAL)? == rupees);
            phone.until(adds_up, &format!("{step}: figures that add up to ₹{rupees}")).unwrap();
        }
    }

    /// Asserts that nothing on the shop's screen looks like a paid sale.
    fn check_unpaid(&self, step: &str) {
        let is_green = shows(&self.shop, ".green, .arrived:not(.doubted)");
        assert!(!is_green, "{step}: an unpaid sale looks paid: {}", self.shop.text().unwrap());
    }

    /// Asserts that neither screen reports a failure for a payment that will settle.
    fn check_screens(&self, step: &str) {
        for text in [&self.shop, &self.payer].map(|it| it.text().unwrap().to_lowercase()) {
            let denies = ["not paid", "nothing was paid", "no answer"].map(|it| text.contains(it));
            assert_eq!(denies, [false; 3], "{step}: {text}");
        }
    }

    /// Scans the shop's open sale on the payer's phone, and waits for the Pay button.
    fn scan_sale(&self, rupees: u64) {
        let picture = self.bank.dir().join("code.png");
        self.shop.picture(Some(".code"), &picture).unwrap();
        self.payer.press("Pay somebody").unwrap();
        self.payer.write("input[type=file]", picture.to_str().unwrap()).unwrap();
        self.payer.sees("Not now").unwrap();
        if offers(&self.payer, "You have already sent") {
            self.payer.press("This is another purchase").unwrap();
        }
        self.payer.sees(&format!("Pay ₹{rupees}")).unwrap();
    }

    /// Scans an earlier payment's QR code, and checks that it does not pay the open sale.
    fn scan_old_proof(&self, proof: &str) {
        self.shop.press("Scan their screen").unwrap();
        paste(&self.shop, proof);
        self.shop.sees("You have this payment already").unwrap();
        self.shop.press(if offers(&self.shop, "Done") { "Done" } else { "Back" }).unwrap();
        self.shop.sees("Copy it as a link").unwrap();
    }

    /// Presses the optional buttons shown after a paid sale. None of them moves money.
    fn exchange_receipts(&self, step: &str) {
        let (shop, payer) = (&self.shop, &self.payer);
        shop.press("Say it again").unwrap();
        if self.is_online == [false; 2] {
            shop.press("Show them a receipt").unwrap();
            payer.press("Scan their receipt").unwrap();
            paste(payer, &copy_codes(shop));
            payer.sees("You can go").unwrap();
            self.check_screens(step);
            shop.press("Done").unwrap();
        } else {
            shop.press("Next customer").unwrap();
        }
        for button in ["Show that code again", "Show them the bank's code"] {
            if shows(payer, ".green") && offers(payer, button) {
                payer.press(button).unwrap();
                payer.until(|| Ok(!shows(payer, ".green")), button).unwrap();
                self.check_screens(step);
            }
        }
    }

    fn sell(&mut self, rupees: u64, action: ShopAction, random: [u8; 32]) {
        let ([shop_online, payer_online], shop, payer) = (self.is_online, &self.shop, &self.payer);
        let step = format!("₹{rupees}, online {:?}, {action:?}", self.is_online);
        request_payment(shop, &rupees.to_string(), "tea", &self.bank.dir().join("code.png"));
        if random[1].is_multiple_of(3) {
            self.scan_sale(rupees);
            payer.press("Not now").unwrap();
            assert!(shows(shop, ".code"), "{step}: a sale ended without a payment");
        }
        if let Some(proof) = self.old_proof.take() {
            self.scan_old_proof(&proof);
        }
        // Paying takes a scan and two taps; `scan_sale` makes the first tap.
        self.scan_sale(rupees);
        payer.press(&format!("Pay ₹{rupees}")).unwrap();
        if shop_online && payer_online {
            wait_for(payer, ".green");
        } else {
            // The payment's QR code appears without a tap, and neither screen claims that the shop
            // has received it.
            payer
                .sees(if payer_online { "Their phone is offline" } else { "Do not pay again" })
                .unwrap();
            wait_for(payer, ".code");
            assert!(!shows(payer, ".journey, .green") && !shows(shop, ".got"), "{step}");
            save_screenshot(payer, &format!("handover-{shop_online}-{payer_online}"));
        }
        self.check_screens(&step);
        match action {
            _ if shop_online && payer_online => {}
            ShopAction::Scan => {
                shop.press("Scan their screen").unwrap();
                paste(shop, self.old_proof.insert(copy_codes(payer)));
            }
            ShopAction::NextCustomer => {
                shop.press("Next customer").unwrap();
                if !shop_online {
                    shop.press("Look").unwrap();
                    wait_for(shop, ".code");
                    shop.press("Next customer").unwrap();
                }
            }
            ShopAction::Cancel => shop.press("Cancel").unwrap(),
            ShopAction::Back => {
                shop.run("history.back()").unwrap();
                shop.sees(&format!("Your sale of ₹{rupees} is still open")).unwrap();
            }
        }
        if action == ShopAction::Scan || shop_online && payer_online {
            shop.sees(&format!("₹{rupees} from Asha")).unwrap();
            self.exchange_receipts(&step);
        } else {
            self.check_unpaid(&step);
            self.unseen += rupees;
        }
        match random[2] % 2 {
            0 => payer.press("Done").unwrap(),
            _ => drop(payer.run("history.back()").unwrap()),
        }
        [shop, payer].into_iter().for_each(|it| wait_for(it, ".purse"));
        self.check_screens(&step);
        self.promised += rupees;
        self.check_figures(&step);
    }

    /// Checks that a late payment for an earlier sale is not mistaken for the open sale of the same
    /// amount.
    fn pay_after_sale_closed(&self, button: &str, warning: &str) {
        let picture = self.bank.dir().join("code.png");
        request_payment(&self.shop, "30", "tea", &picture);
        self.scan_sale(30);
        self.shop.press(button).unwrap();
        request_payment(&self.shop, "30", "tea", &picture);
        self.payer.press("Pay ₹30").unwrap();
        self.shop.sees(warning).unwrap();
        save_screenshot(&self.shop, &format!("handover-late-{button}"));
        self.shop.press("Next customer").unwrap();
        self.payer.press("Done").unwrap();
    }

    /// Pays a wall code offline, and has the shop scan that payment.
    fn scan_wall_payment(&mut self, wall: &str, rupees: u64) {
        pay_wall(&self.payer, wall, rupees);
        let proof = copy_codes(&self.payer);
        self.payer.press("Done").unwrap();
        self.shop.press("Scan their screen").unwrap();
        paste(&self.shop, &proof);
        self.promised += rupees;
    }

    /// Rings up `asked`, which the customer pays to the wall code as `paid`.
    fn sell_by_wall_code(&mut self, wall: &str, asked: u64, paid: u64) {
        request_payment(&self.shop, &asked.to_string(), "tea", &self.bank.dir().join("code.png"));
        self.scan_wall_payment(wall, paid);
        let difference = asked.abs_diff(paid);
        if paid != asked {
            let word = if paid < asked { "less" } else { "more" };
            self.shop.sees(&format!("₹{difference} {word} than you asked for")).unwrap();
            self.check_unpaid(&format!("₹{paid} for ₹{asked}"));
        }
        if paid > asked {
            self.shop.press(&format!("Give ₹{difference} back")).unwrap();
            self.shop.press("Not now").unwrap();
            self.shop.reload().unwrap();
            self.shop.sees(&format!("You owe ₹{difference} change")).unwrap();
            self.shop.press("Give it back").unwrap();
            self.shop.press(&format!("Give ₹{difference} back")).unwrap();
            self.shop.press("Done").unwrap();
            self.promised -= difference;
            self.unseen_change += difference;
        } else {
            if paid < asked {
                self.shop.press(&format!("Ask for ₹{difference}")).unwrap();
                self.scan_wall_payment(wall, difference);
            }
            wait_for(&self.shop, ".got.green");
            self.shop.press("Next customer").unwrap();
        }
        wait_for(&self.shop, ".purse");
        assert!(!offers(&self.shop, "no payment has reached"), "₹{asked} is still open");
        self.check_figures(&format!("₹{paid} for ₹{asked}"));
    }

    /// With both phones online again, checks that every sale settles and that the shop is asked
    /// whether to refund the cancelled one.
    fn settle(&mut self, cancelled: Option<u64>, gives_back: bool) {
        until("the bank has paid every sale", || self.takings() == self.promised);
        if let Some(rupees) = cancelled {
            self.shop
                .sees(&format!("Asha has paid ₹{rupees} for a sale that you cancelled"))
                .unwrap();
            save_screenshot(&self.shop, "handover-cancelled");
            if gives_back {
                self.shop.press("Give it back").unwrap();
                self.shop.press(&format!("Give ₹{rupees} back")).unwrap();
                self.shop.sees("Returned").unwrap();
                self.shop.press("Done").unwrap();
                self.promised -= rupees;
                until("the bank has returned it", || self.takings() == self.promised);
            } else {
                self.shop.press("Keep it").unwrap();
            }
        }
        for phone in [&self.shop, &self.payer] {
            phone.until(|| Ok(!shows(phone, ".card")), "no card").unwrap();
        }
        self.check_screens("settled");
        assert_eq!(self.takings(), self.promised);
        (self.unseen, self.unseen_change) = (0, 0);
        self.check_figures("settled");
    }
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn payer_and_shop_screens_agree_with_actual_payment_outcome() {
    let driver = Driver::start().unwrap();
    let mut till = Till::open(&driver);
    let mut rupees = 10;
    let mut gives_back = seeded_bytes("gives back")[0].is_multiple_of(2);
    for links in [[false, true], [true, false], [false, false], [true, true]] {
        till.set_links(links);
        let mut actions =
            [ShopAction::Scan, ShopAction::NextCustomer, ShopAction::Cancel, ShopAction::Back];
        actions.sort_by_key(|it| seeded_bytes((links, it)));
        let (mut cancelled, large) =
            (None, usize::from(seeded_bytes((links, "large"))[0]) % actions.len());
        for (at, action) in actions.into_iter().enumerate() {
            rupees += 1;
            // When the payer is online, one sale exceeds the offline cap per payment, and so is
            // paid from the account.
            let price = if links[1] && at == large { rupees + 600 } else { rupees };
            till.sell(price, action, seeded_bytes((links, at)));
            cancelled =
                cancelled.or((action == ShopAction::Cancel && links != [true; 2]).then_some(price));
        }
        till.set_links([true; 2]);
        till.settle(cancelled, gives_back);
        gives_back = !gives_back;
    }
    let total = till.promised;
    let is_shown = || Ok(till.shop.text()?.replace(',', "").contains(&format!("today ₹{total}")));
    till.shop.until(is_shown, "the day's takings").unwrap();
    till.pay_after_sale_closed("Next customer", "For another sale, not this one");
    till.pay_after_sale_closed("Cancel", "For a sale that you cancelled");
    till.promised += 60;
    till.settle(Some(30), false);
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn sale_survives_wrong_amounts_interruptions_and_recovery() {
    let driver = Driver::start().unwrap();
    let mut till = Till::open(&driver);
    till.set_links([true; 2]);
    let wall = wall_link(&till.shop);
    till.set_links([false; 2]);
    let mut differences = [-9, 0, 7];
    differences.sort_by_key(|it| seeded_bytes(it));
    for (asked, difference) in [40_u64, 60, 80].into_iter().zip(differences) {
        till.sell_by_wall_code(&wall, asked, asked.saturating_add_signed(difference));
    }
    till.refuse_and_sell();
    till.set_links([true; 2]);
    till.settle(None, false);

    let mut interruptions = interruptions::ALL;
    interruptions.sort_by_key(|it| seeded_bytes(it));
    interruptions.into_iter().for_each(|it| till.sell_after(it, &wall));
    let other = till.bank.welcome(&driver, "Meena", false).unwrap();
    till.sell_to_two_customers(&other, &wall);

    // The shop replaces its wallet. The old wall code still pays it, online and offline.
    ["More", "Recovery code"].into_iter().for_each(|it| till.shop.press(it).unwrap());
    let (code, origin) = make_code(&till.shop);
    till.shop = driver.open_by(PHONE, &till.roads[0]).unwrap();
    till.shop.go(&format!("{origin}/#join={code}")).unwrap();
    till.shop.press("Join to sell").unwrap();
    till.shop.sees("you can pay only your offline limit").unwrap();
    till.check_figures("recovered");
    pay_wall(&till.payer, &wall, 21);
    till.promised += 21;
    till.payer.press("Done").unwrap();
    until("the bank has paid the old code", || till.takings() == till.promised);
    till.set_links([false; 2]);
    till.shop.press("Get paid").unwrap();
    till.scan_wall_payment(&wall, 22);
    till.shop.sees("If they paid the code of your earlier or other phone").unwrap();
    till.roads[1].reopen();
    until("the bank has paid it offline too", || till.takings() == till.promised);
}
