//! Plays `docs/guides/pilot.md`: its commands in a shell, and a month in Rampur with a box and three
//! phones. Asha buys from Ravi, who pays Meena, the courier.

use crate::compatibility::network::text;
use crate::terminal::{Terminal, blocks, column};
use hundi_gateway_types::base::format::show_moment;
use hundi_kit::process::{Process, first_listening};
use hundi_kit::wait::until;
use hundi_kit::{Node, files, own_address};
use serde_json::{Value, json};
use std::fs;

const GUIDE: &str = include_str!("../../../docs/guides/pilot.md");
const VILLAGES: [&str; 5] = ["Rampur", "Sitapur", "Devgaon", "Khedi", "Belwadi"];
const DAY_S: u64 = 86_400;

struct Pilot<'a> {
    terminal: Terminal<'a>,
    bank: Node,
    /// Members 1 to 3.
    phones: [Node; 3],
    village_box: Node,
    /// How far all clocks are ahead of the system's.
    ahead_s: u64,
}

impl Pilot<'_> {
    /// Returns the command lines of a section, for this test's folders.
    fn lines(&self, heading: &str) -> Vec<String> {
        let all = blocks(GUIDE, heading).join("\n").replace("\\\n", "").replace(" /mnt/", " mnt/");
        let program = format!("hundi-gateway --dir '{}'", self.bank.dir.display());
        all.lines().map(|line| line.replacen("hundi-gateway", &program, 1)).collect()
    }

    /// Runs the commands of a section, and returns their outputs. Each placeholder is filled from
    /// the output before it, at a JSON pointer.
    fn run<const N: usize>(&self, heading: &str, placeholders: &[(&str, &str)]) -> [Value; N] {
        let mut outputs = Vec::<Value>::new();
        for mut line in self.lines(heading) {
            for (name, pointer) in placeholders {
                if let Some(value) = outputs.iter().find_map(|it| it.pointer(pointer)) {
                    line = line.replace(name, text(value));
                }
            }
            outputs.push(self.terminal.run(&line));
        }
        outputs.try_into().unwrap()
    }

    fn start(&self, node: &Node, flags: &[&str]) -> Process {
        let clock = format!("--test-clock={}", self.ahead_s);
        node.start(&[flags, &[clock.as_str()]].concat()).unwrap()
    }

    fn advance(&mut self, seconds: u64) {
        self.bank.run(&["advance-clock", &format!("{seconds}s")]).unwrap();
        self.ahead_s += seconds;
    }

    /// Extends the guide's sample rows to 300 members, and pays each the sample's wage.
    fn write_files(&self) {
        let mut samples = GUIDE.split("```csv\n").skip(1).map(|it| it.split("```").next().unwrap());
        let mut members = samples.next().unwrap().to_owned();
        for n in 4..=300 {
            members += &format!("{n},Member {n},,{},98765 {n:05},1000\n", VILLAGES[(n - 1) / 60]);
        }
        let mut wages = samples.next().unwrap().to_owned();
        for row in members.lines().skip(2) {
            wages += &format!("{},2400\n", Vec::from_iter(row.split(',').take(2)).join(","));
        }
        fs::write(self.terminal.dir.join("members.csv"), members).unwrap();
        fs::write(self.terminal.dir.join("wages.csv"), wages).unwrap();
    }

    /// Lets each phone join by the link on its printed invitation.
    fn confirm_phones(&self, papers: &str) {
        let papers = fs::read_to_string(self.terminal.dir.join(papers)).unwrap();
        let [confirm] = self.lines("Confirm each phone").try_into().unwrap();
        for (number, phone) in (1..).zip(&self.phones) {
            let paper = papers.split_once(&format!("· Member {number} ·")).unwrap().1;
            let link = paper.split_once("class=\"link\">").unwrap().1.split('<').next().unwrap();
            let joined = phone.run(&["join", link]).unwrap();
            let line = confirm.replace("--for 1", &format!("--for {number}"));
            self.terminal.run(&line.replace("DIGITS", text(&joined["digits"])));
        }
    }

    /// Returns the name and status of the first village in the list.
    fn most_urgent(&self) -> Value {
        let [listed] = self.run("Send the couriers", &[]);
        assert_eq!(column(&listed["villages"], "accounts"), [60; 5]);
        json!([listed["villages"][0]["name"], listed["villages"][0]["status"]])
    }

    /// Plays a day of trade in Rampur, and then the courier's trip.
    fn play_market_day(&self) {
        let [asha, ravi, meena] = &self.phones;
        let hub = self.start(&self.village_box, &["--near=127.0.0.1:0", "--village=Rampur"]);
        let peers = format!("--peers={}", first_listening(hub.client()).unwrap());
        // Nothing listens at this proxy, so a phone in the village cannot reach the bank.
        let proxy = format!("--test-proxy={}", own_address());
        let in_village = |phone: &Node| self.start(phone, &[peers.as_str(), proxy.as_str()]);
        let [buyer, shop, mut courier] = self.phones.each_ref().map(in_village);
        for (payer, payee, rupees) in [(asha, ravi, "300"), (ravi, meena, "100")] {
            let request = payee.run(&["request", rupees]).unwrap();
            let paid = payer.run(&["pay", text(&request["uri"]), "--offline", "--wait=600"]);
            assert_eq!(paid.unwrap()["state"], "received");
        }
        let cover = ask(ravi, "cover");
        assert_eq!(cover["pending_minor"], 30_000, "the sale is guaranteed");
        assert_eq!(self.most_urgent(), json!(["Rampur", "due"]));

        let meet_at_box = || {
            until("the village agrees", || {
                let own = ask(&self.village_box, "status");
                self.phones.iter().all(|it| ask(it, "status")["digest"] == own["digest"])
            });
        };
        // No status shows that the bank has answered everything, so a courier who left too early
        // goes again on the same day.
        until("the courier has brought outcomes, a limit and cover", || {
            meet_at_box();
            courier.stop().unwrap();
            courier = self.start(meena, &[]);
            until("the bank has answered", || {
                let own = ask(meena, "status");
                own["entries"] == 0 && own["mesh"]["mail_for_bank"] == 0
            });
            courier.stop().unwrap();
            courier = in_village(meena);
            meet_at_box();
            let renewed = ask(ravi, "cover");
            renewed["accept_until"].as_u64() > cover["accept_until"].as_u64()
                && renewed["pending_minor"] == 0
                && ask(asha, "balance")["left_minor"].as_u64() >= Some(40_000)
        });
        assert_eq!(self.most_urgent()[1], "ok");
        for mut daemon in [buyer, shop, courier, hub] {
            daemon.stop().unwrap();
        }
    }
}

fn ask(node: &Node, command: &str) -> Value {
    node.run(&[command]).unwrap()
}

#[test]
#[ignore = "long: 300 members and five trips of a courier"]
fn pilot_runs_from_setup_to_the_monthly_report() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path();
    let device = |name: &str| Node::device(dir.join(name)).unwrap();
    let mut pilot = Pilot {
        terminal: Terminal::new(dir),
        bank: Node::gateway(dir.join("bank")).unwrap(),
        phones: ["asha", "ravi", "meena"].map(device),
        village_box: device("box"),
        ahead_s: 0,
    };
    for disk in ["second", "keys", "far"] {
        files::make_dir(&dir.join(format!("mnt/{disk}/hundi"))).unwrap();
    }
    let [_] = pilot.run("Set up the bank", &[]);
    let wallet = files::write_stub_wallet(&dir.join("page")).unwrap();
    files::configure(&pilot.bank.dir, &wallet).unwrap();
    // A loopback address stands in for the TLS proxy.
    let public = own_address().to_string();
    let url = format!("http://{public}");
    let flags = ["--api=127.0.0.1:0", "--public", &public, "--public-url", &url];
    let _gateway = pilot.start(&pilot.bank, &flags);

    pilot.write_files();
    let [_, imported] = pilot.run("Import the members", &[]);
    assert_eq!([&imported["new"], &imported["invited"]], [300; 2]);
    pilot.confirm_phones(text(&imported["files"][0]));

    // Four trips fit into a month that begins today, unless it is February.
    let now = ask(&pilot.bank, "status")["time"].as_u64().unwrap();
    let is_first = |day: String| day.contains("-01T") && !day.contains("-02-01T");
    let first = (now / DAY_S + 1..).map(|day| day * DAY_S).find(|at| is_first(show_moment(*at)));
    pilot.advance(first.unwrap() - now);
    let shop = [("NUMBER", "/accounts/0/number"), ("AUTHOR", "/devices/0")];
    let [_, _, _, _] = pilot.run("Cover the shops", &shop);
    let [_, _, _, _] = pilot.run("Pay the wages", &[("ACCOUNT", "/account")]);
    for (phone, is_shop) in pilot.phones.iter().zip([false, true, false]) {
        let mut at_branch = pilot.start(phone, &[]);
        until("the phone is ready for its village", || {
            ask(phone, "balance")["left_minor"] == 100_000
                && ask(phone, "status")["mesh"]["village"] == "Rampur"
                && ask(phone, "mail")["lead_days"] == 21
                && ask(phone, "cover")["active"] == is_shop
        });
        assert_eq!(ask(phone, "balance")["can_pay_now_minor"], 50_000, "India's maximum");
        at_branch.stop().unwrap();
    }
    pilot.village_box.init_device(&pilot.bank, 1).unwrap();

    // Asha's fourth payment exceeds her first limit. The fifth is in the next month, when the
    // limits and the cover from the branch have expired.
    for _ in 0..5 {
        pilot.advance(7 * DAY_S + 60);
        pilot.play_market_day();
    }

    let [report, audit] = pilot.run("Read the monthly report", &[]);
    let rupees = &report["currencies"]["INR"];
    let volumes = json!({
        "payments": 8, "paid_minor": 160_000, "transfers": 300, "transferred_minor": 72_000_000,
        "refunds": 0, "refunded_minor": 0, "in_minor": 72_000_000, "out_minor": 0,
    });
    assert_eq!(rupees["volumes"], volumes);
    assert_eq!([&rupees["losses"]["total_minor"], &report["rejected"]], [0; 2]);
    assert_eq!(audit["ok"], true);
    let listed = pilot.bank.run(&["account", "list"]).unwrap();
    assert_eq!(column(&listed["accounts"], "id").len(), 301);
    for account in listed["accounts"].as_array().unwrap() {
        let expected = match account["details"]["member_number"].as_str() {
            None => 0, // The dairy.
            Some("1") => 2_400 - 5 * 300,
            Some("2") => 2_400 + 5 * (300 - 100),
            Some("3") => 2_400 + 5 * 100,
            Some(_) => 2_400,
        };
        let parts = ["balance_minor", "reserved_minor"].map(|it| account[it].as_u64().unwrap());
        assert_eq!(parts[0] + parts[1], expected * 100, "{account}");
    }
}
