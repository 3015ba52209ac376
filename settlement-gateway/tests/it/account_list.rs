//! The text that `account list` prints.

use crate::command_line::{command, connect, init, spawn};
use crate::gateway::open;

#[test]
fn account_list_shows_available_reserved_and_total_under_headers() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    let _process = spawn(&dir);
    let (_, account) = open(&connect(&dir), "Lata More", 11, 500_000, 100_000);
    let header = format!("{:32}  Available  Reserved        Total  Owes  Name", "Account");
    let row = format!("{account}    4000.00   1000.00  5000.00 INR  0.00  Lata More");
    let output = command(&dir, &["account", "list"]).output().unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("{header}\n{row}\n"));
}
