//! Reserving spare bank numbers with `init`, and starting a spare later.

use crate::command_line::{command, fails, json, spawn};

const INIT: [&str; 7] = ["init", "--network", "test", "--bank", "1", "--name", "Sahakari"];

fn init_args<'a>(more: &[&'a str]) -> Vec<&'a str> {
    [&INIT[..], more].concat()
}

#[test]
fn spare_directory_becomes_a_running_bank() {
    let parent = tempfile::tempdir().unwrap();
    let [first, peer, shard] = ["first", "peer", "shard"].map(|it| parent.path().join(it));
    let peer = format!("3:{}:Laxmi", json(&peer, &["root"])["root"].as_str().unwrap());
    let made = json(&first, &init_args(&["--peer-bank", &peer, "--spare-banks", "2"]));
    let (spares, genesis) = (&made["spares"], made["genesis"].as_str().unwrap());
    assert_eq!([&spares[0]["bank"], &spares[1]["bank"]], [2, 4]);
    assert_eq!(spares[1]["name"], "Sahakari");

    std::fs::rename(spares[1]["dir"].as_str().unwrap(), &shard).unwrap();
    fails(&shard, &["init", "--genesis", genesis, "--bank", "2"], 2, "does not have the root");
    json(&shard, &["init", "--genesis", genesis, "--bank", "4"]);
    let _running = spawn(&shard);
    let status = json(&shard, &["status"]);
    assert_eq!(status["network"], made["network"]);
    assert_eq!(status["bank"], 4);
}

#[test]
fn offline_spare_root_certifies_its_bank() {
    let parent = tempfile::tempdir().unwrap();
    let [first, vault, spare_vault, shard, signed] =
        ["first", "vault", "spare", "shard", "signed"].map(|it| parent.path().join(it));
    let [root, spare] =
        [&vault, &spare_vault].map(|it| json(it, &["root"])["root"].as_str().unwrap().to_owned());
    fails(&first, &init_args(&["--root", &root, "--spare-banks", "1"]), 2, "--spare-root");
    let flags = ["--root", &root, "--spare-root", &spare, "--spare-name", "South"];
    let made = json(&first, &init_args(&flags));
    assert_eq!(made["spares"][0]["name"], "South");
    assert!(!first.join("spare-banks").exists());

    let (genesis, signed) = (made["genesis"].as_str().unwrap(), signed.to_str().unwrap());
    let joined = json(&shard, &["init", "--genesis", genesis, "--bank", "2", "--root", &spare]);
    json(&spare_vault, &["key", "certify", joined["request"].as_str().unwrap(), signed]);
    json(&shard, &["key", "install", signed]);
}

#[test]
fn init_rejects_bad_spare_flags_and_says_that_the_list_is_final() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    fails(&dir, &init_args(&["--spare-banks", "65"]), 2, "64");
    fails(&dir, &init_args(&["--spare-name", "South"]), 2, "needs --spare-banks");
    let joining = ["init", "--genesis", "file", "--bank", "2", "--spare-banks", "1"];
    fails(&dir, &joining, 2, "cannot be used with");
    assert!(!dir.exists());
    let output = command(&dir, &INIT).output().unwrap();
    assert!(String::from_utf8(output.stdout).unwrap().contains("The list of banks is final"));
}
