//! An advance, its consent and an agent's mark survive a restore.

use super::Site;
use crate::advances::consent;
use crate::command_line::{fails, json};
use crate::covers::provision;
use crate::gateway::open;
use serde_json::json;

#[test]
fn advance_consent_and_agent_mark_survive_restore() {
    let mut site = Site::new();
    let (dir, (shop, account)) = (site.dir(), open(&site.bank(), "Lakshmi", 1, 500, 500));
    let author = shop.author.to_string();
    provision(&site.bank(), 6_000);
    site.back_up();
    json(&dir, &["cover", &author, "40", "--advance", "20"]);
    json(&dir, &["cover", &author, "--agent", "yes"]);
    fails(&dir, &["cover", &author, "default", "--advance", "5"], 2, "run two commands");
    consent(&site.people, &shop, 1_500);
    site.survives(|_, _| {
        let cover = json(&dir, &["cover", &author]);
        let amounts = ["offered_minor", "agreed_minor"].map(|it| &cover["advance"][it]);
        assert_eq!(json!([cover["ceiling_minor"], amounts]), json!([4_000, [2_000, 1_500]]));
        let agent = &json(&dir, &["agents"])["agents"][0];
        assert_eq!(json!([agent["id"], agent["status"]]), json!([account, "active"]));
    });
    site.assert_journal_lacks(&["Lakshmi"]);
}
