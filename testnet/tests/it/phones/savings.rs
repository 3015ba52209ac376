//! Transfers from and to savings in the wallet, against a simulated core banking system.

use super::external::LOSE_REPLY;
use super::sale::shows;
use super::save_screenshot;
use hundi_kit::files::configure_rails;
use hundi_rails::Money;
use hundi_rails::simulator::CoreSimulator;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};

/// The number of a savings account of "RAVI KUMAR", which opens with ₹8,000.
pub(crate) const NUMBER: &str = "100001";

/// Starts a bank that is connected to a simulated core.
pub(crate) fn bank_with_core() -> (Counter, CoreSimulator) {
    let (mut bank, core) = (Counter::open().unwrap(), CoreSimulator::start().unwrap());
    core.open_account(NUMBER, "RAVI KUMAR", Money { currency: "INR".to_owned(), minor: 800_000 });
    let rails = format!(
        "[[rails]]\nname = 'core'\nprovider = 'fineract'\nurl = {:?}\nusername = {:?}\n\
         password = {:?}\npayment_type = {}\nclearing_account = {:?}\n\
         tariffs = [{{ service = 'savings', currency = 'INR' }}]\n",
        core.fineract_url(),
        CoreSimulator::USERNAME,
        CoreSimulator::PASSWORD,
        CoreSimulator::PAYMENT_TYPE,
        CoreSimulator::CLEARING_ACCOUNT,
    );
    bank.close().unwrap();
    configure_rails(&bank.node().dir, &rails).unwrap();
    bank.reopen().unwrap();
    (bank, core)
}

/// Has the bank ask its core about the latest transfer now, instead of at its next poll.
pub(crate) fn refresh_latest_transfer(bank: &Counter) {
    let all: Value = bank.client().get("/v1/external-payments").unwrap();
    let id = all["payments"][0]["id"].as_str().unwrap();
    let path = format!("/v1/external-payments/{id}/refresh");
    let _refreshed: Value = bank.client().post(&path, &json!({})).unwrap();
}

/// Opens the form `screen` from the menu, and enters an amount.
fn enter(phone: &Window<'_>, screen: &str, rupees: &str) {
    phone.press("More").unwrap();
    phone.sees("What will this phone mostly do?").unwrap();
    phone.press(screen).unwrap();
    phone.write("[name=amount]", rupees).unwrap();
}

/// Returns the ID of the bank's only customer account.
fn account_of_ravi(bank: &Counter) -> String {
    let found: Value = bank.client().get("/v1/accounts?search=Ravi").unwrap();
    found["accounts"][0]["account"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn shop_moves_savings_once_and_never_counts_them_as_a_sale() {
    let ((bank, core), driver) = (bank_with_core(), Driver::start().unwrap());
    let shop = bank.welcome(&driver, "Ravi Kumar", false).unwrap();
    crate::set_midday_zone(&shop);
    assert!(!shows(&shop, ".ext-entries"));
    let link = json!({ "core_number": NUMBER, "core_name": "RAVI KUMAR" });
    let path = format!("/v1/accounts/{}/link-savings", account_of_ravi(&bank));
    let _linked: Value = bank.client().post(&path, &link).unwrap();
    shop.reload().unwrap();

    // A transfer whose reply is lost is sent again after a reload, and moves the money once.
    shop.press("From savings").unwrap();
    shop.sees("up to ₹10,000 a day").unwrap();
    shop.write("[name=amount]", "500").unwrap();
    save_screenshot(&shop, "from-savings");
    shop.run(LOSE_REPLY).unwrap();
    shop.press("Take ₹500").unwrap();
    shop.until(|| Ok(shop.run("return window.isLost")? == true), "a lost reply").unwrap();
    shop.reload().unwrap();
    shop.sees("₹500 from savings is not confirmed yet").unwrap();
    shop.press("Ask again").unwrap();
    shop.sees("The money is in your wallet").unwrap();
    shop.press("Done").unwrap();
    shop.sees("₹5,500").unwrap();
    assert_eq!(core.balance(NUMBER), 750_000);

    // The phone refuses what it knows to be impossible. Only the core knows the savings balance.
    for (screen, rupees, refusal) in [
        ("From savings", "9501", "only ₹9,500 more from savings today"),
        ("To savings", "5501", "You have ₹5,500. That is not enough"),
    ] {
        enter(&shop, screen, rupees);
        shop.sees(refusal).unwrap();
        assert!(!shows(&shop, ".sign"));
        shop.reload().unwrap();
    }
    enter(&shop, "From savings", "9000");
    shop.press("Take ₹9,000").unwrap();
    shop.sees("your savings may lack the money").unwrap();
    shop.press("Done").unwrap();

    // A pending transfer ends during a sale of the same amount, which stays open.
    core.set_down(true);
    enter(&shop, "From savings", "70");
    shop.sees("You can take ₹9,500 more today").unwrap();
    shop.press("Take ₹70").unwrap();
    shop.sees("This finishes by itself").unwrap();
    save_screenshot(&shop, "savings-pending");
    shop.press("Done").unwrap();
    shop.sees("₹70 from savings is pending").unwrap();
    ["7", "0", "Get paid"].iter().for_each(|key| shop.press(key).unwrap());
    shop.sees("Hold this").unwrap();
    core.set_down(false);
    let kinds = "return import('/page/wallet.js').then(({ wallet }) => wallet.fromAccount.map((it) => it.kind))";
    let both = json!(["savings", "savings"]);
    shop.until(|| Ok(shop.run(kinds)? == both), "the second transfer").unwrap();
    shop.sees("Hold this").unwrap();
    assert!(!shows(&shop, ".green, .arrived, .card"), "{}", shop.text().unwrap());
    shop.press("Next customer").unwrap();
    shop.sees("₹5,570").unwrap();
    shop.sees("today ₹0").unwrap();
    shop.sees("From savings, ₹70: The money is in your wallet").unwrap();
    shop.press("OK").unwrap();
    // The Android app announces these credits. Only the opening deposit is among them.
    let credits = "return import('/page/device.js').then(({ ask }) => ask('/v1/account', { about: 'credits_since=0' }))
        .then(({ lines }) => lines.map((it) => it.change_minor))";
    assert_eq!(shop.run(credits).unwrap(), json!([500_000]));

    // The account lacks the ₹1,000 of the offline limit, which the phone returns.
    enter(&shop, "To savings", "5200");
    shop.press("Move ₹5,200").unwrap();
    shop.sees("The money is in your savings account").unwrap();
    shop.press("All payments").unwrap();
    shop.sees("− ₹5,200").unwrap();
    let history = shop.text().unwrap();
    let counts =
        ["From savings", "To savings", "received", "paid"].map(|it| history.matches(it).count());
    assert_eq!((counts, core.balance(NUMBER)), ([3, 1, 0, 0], 1_263_000), "{history}");
    save_screenshot(&shop, "savings-history");
    shop.reload().unwrap();

    enter(&shop, "To savings", "");
    shop.press("Every night").unwrap();
    shop.write("[name=keep]", "200").unwrap();
    shop.press("Turn on").unwrap();
    shop.press("all above ₹200").unwrap();
    shop.sees("This is on").unwrap();
    shop.press("Turn off").unwrap();
    shop.press("Every night").unwrap();
    shop.sees("Turn on").unwrap();

    // A pending transfer fails while the wallet is closed. Its card stays until it is dismissed.
    core.set_approvals(true);
    shop.reload().unwrap();
    enter(&shop, "To savings", "40");
    shop.press("Move ₹40").unwrap();
    shop.sees("This finishes by itself").unwrap();
    shop.press("Done").unwrap();
    shop.sees("₹40 to savings is pending").unwrap();
    let wallet = shop.run("return location.origin").unwrap();
    shop.go("about:blank").unwrap();
    assert_eq!(core.decide_all(false), 1);
    refresh_latest_transfer(&bank);
    for _ in 0..2 {
        shop.go(wallet.as_str().unwrap()).unwrap();
        shop.sees("To savings, ₹40: Not moved. Your bank refused it").unwrap();
    }
    shop.sees("The money is still in your wallet").unwrap();
    save_screenshot(&shop, "savings-failed");
    shop.press("OK").unwrap();
    shop.reload().unwrap();
    shop.sees("₹370").unwrap();
    assert!(!shop.text().unwrap().contains("refused it"));
}
