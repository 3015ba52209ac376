//! Distribution of the Android app: settings, description and resumable download.

use crate::client::Api;
use crate::command_line::{self, fails};
use crate::gateway::{Setup, init};
use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::fs;
use std::path::Path;
use ureq::http::HeaderMap;

fn asset_links() -> Value {
    let app = json!({
        "namespace": "android_app",
        "package_name": "org.example.pay",
        "sha256_cert_fingerprints": ["AB:CD"],
    });
    json!([{ "target": { "namespace": "web" } }, { "target": app }])
}

/// Writes a fake Android release to `dir` and returns its 1,000-byte APK.
pub fn write_release(dir: &Path) -> Vec<u8> {
    let content: Vec<u8> = (0..=250).cycle().take(974).collect();
    let apk = [b"PK\x03\x04".as_slice(), &content, b"PK\x05\x06", &[0; 18]].concat();
    fs::write(dir.join("hundi.apk"), &apk).unwrap();
    fs::write(dir.join("assetlinks.json"), asset_links().to_string()).unwrap();
    apk
}

fn download(public: &Api, headers: &[(&str, &str)]) -> (u16, HeaderMap, Vec<u8>) {
    let request = ureq::get(format!("{}/app/hundi.apk", public.base()));
    let request = request.config().http_status_as_error(false).build();
    let request = headers.iter().fold(request, |it, (name, value)| it.header(*name, *value));
    let (head, mut body) = request.call().unwrap().into_parts();
    (head.status.as_u16(), head.headers, body.read_to_vec().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn app_metadata_is_served_and_download_is_resumable() {
    let dir = tempfile::tempdir().unwrap();
    let apk = write_release(dir.path());
    let settings = [("android_app", dir.path().to_str().unwrap())];
    let (gateway, public) =
        Setup::with_settings(&settings).start(&init(&dir.path().join("bank"))).await;
    fs::write(dir.path().join("hundi.apk"), "an update in progress").unwrap();
    let test = gateway.with(move |_| {
        let sha256 = HEXLOWER.encode(&Sha256::digest(&apk));
        let app = json!({
            "url": "/app/hundi.apk", "bytes": 1_000, "sha256": sha256, "package": "org.example.pay",
        });
        assert_eq!(public.read("/v1/app"), json!({ "android": app }));
        assert_eq!(public.read("/.well-known/assetlinks.json"), asset_links());
        let (status, headers, body) = download(&public, &[]);
        assert_eq!((status, &body), (200, &apk));
        assert_eq!(headers["content-type"], "application/vnd.android.package-archive");
        assert_eq!([&headers["accept-ranges"], &headers["content-length"]], ["bytes", "1000"]);
        let etag = headers["etag"].to_str().unwrap();
        for (range, first, last) in [
            ("bytes=0-0", 0, 0),
            ("bytes=400-", 400, 999),
            ("bytes=-10", 990, 999),
            ("bytes=-5000", 0, 999),
            ("bytes=999-18446744073709551615", 999, 999),
        ] {
            for condition in ["if-range", "if-match"] {
                let (status, headers, body) =
                    download(&public, &[("range", range), (condition, etag)]);
                assert_eq!((status, &body[..]), (206, &apk[first..=last]), "{range}");
                assert_eq!(headers["content-range"], format!("bytes {first}-{last}/1000"));
            }
        }
        for range in ["bytes=1000-", "bytes=2000-3000", "bytes=-0"] {
            let (status, headers, _) = download(&public, &[("range", range)]);
            assert_eq!(status, 416, "{range}");
            assert_eq!(headers["content-range"], "bytes */1000");
        }
        for range in ["bytes=5-1", "bytes=0-1,5-6", "bytes=-", "lines=1-2"] {
            assert_eq!(download(&public, &[("range", range)]).2, apk, "{range}");
        }
        let resume = |name, tag| download(&public, &[("range", "bytes=400-"), (name, tag)]).0;
        assert_eq!(resume("if-range", "\"old\""), 200);
        assert_eq!(resume("if-match", "\"old\""), 412);
        assert_eq!(resume("if-none-match", etag), 304);
    });
    test.await;
    // The `restores` suite starts the bank again.
    write_release(dir.path());
    gateway.stop().await;
}

#[test]
fn no_app_is_offered_by_default() {
    Setup::default().run(|_, public| {
        assert_eq!(public.read("/v1/app"), json!({ "android": null }));
        assert_eq!(public.get("/app/hundi.apk").0, 404);
        assert_eq!(public.get("/.well-known/assetlinks.json").0, 404);
    });
}

#[test]
fn invalid_app_release_or_integrity_policy_prevents_startup() {
    let dir = tempfile::tempdir().unwrap();
    let (bank, release) = (dir.path().join("bank"), dir.path().to_str().unwrap());
    command_line::init(&bank);
    let refused = |flags: &[&str], says| {
        fails(&bank, &[&["run", "--no-mdns", "--listen", "127.0.0.1:0"], flags].concat(), 2, says);
    };
    refused(&["--android-app", release], "none while public is off");
    let flags = ["--public", "127.0.0.1:0", "--android-app", release];
    refused(&flags, "set android_app to the output folder");
    let apk = write_release(dir.path());
    for (name, content, says) in [
        ("assetlinks.json", b"<html>".as_slice(), "not a JSON list"),
        ("assetlinks.json", b"[1, {}]", "names no Android package"),
        ("hundi.apk", &apk[..500], "truncated"),
    ] {
        fs::write(dir.path().join(name), content).unwrap();
        refused(&flags, says);
    }
    let config = dir.path().join("policy.toml");
    fs::write(&config, "integrity_warn = []\nintegrity_restrict = ['root', 'rooted']").unwrap();
    refused(&["--config", config.to_str().unwrap()], "1 setting is invalid");
}
