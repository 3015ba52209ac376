//! The `box` command: shows the status of a village hub (a local relay for phones) and generates
//! its setup poster.

use super::account::parse_bank_origin;
use anyhow::anyhow;
use hundi_api::mesh::Status;
use hundi_ledger::id::AuthorId;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::home::replace_private;
use hundi_node::phone_listener::BoxName;
use hundi_node::printable::{escape, fill, in_all_languages};
use hundi_node::qr;
use serde_json::json;
use std::path::{Path, PathBuf};

const POSTER_TEMPLATE: &str = include_str!("box.html");
/// Minimum length of a WPA password, in characters.
const PASSWORD_MIN: usize = 8;

/// Options for `box`.
#[derive(Debug, clap::Args)]
pub(super) struct BoxArgs {
    /// Write a printable setup poster to this HTML file.
    #[arg(long, value_name = "FILE", requires_all = ["wifi", "bank"])]
    paper: Option<PathBuf>,
    /// Wi-Fi network name to print on the poster.
    #[arg(long, value_name = "NAME", requires = "paper")]
    wifi: Option<String>,
    /// Wi-Fi password. Omit it for an open network.
    #[arg(long, requires = "wifi", allow_hyphen_values = true)]
    password: Option<String>,
    /// The bank's public URL, where phones open their wallet, such as pay.example.org.
    #[arg(long, env = "HUNDI_BANK_URL", value_name = "URL")]
    bank: Option<String>,
    /// The box's address on that Wi-Fi, if it has several.
    #[arg(long, value_name = "IP")]
    address: Option<String>,
}

pub(super) fn execute(client: &Client, args: &BoxArgs) -> Result<Report, Failure> {
    let status: Status = client.get("/v1/status")?;
    let mut near = status.near.ok_or_else(|| {
        Failure::refused(anyhow!(
            "this device is not a box: start it with `hundi run --near 0.0.0.0`"
        ))
    })?;
    let mut shown = String::new();
    if let Some(host) = &args.address {
        let author: AuthorId = status.author.unwrap_or_default().parse().map_err(Failure::lacks)?;
        let name = BoxName::new(host, &author).map_err(Failure::usage)?.to_string();
        if !near.names.contains(&name) {
            shown += &paragraph(
                "note      ",
                &format!(
                    "{host} is not a current address of this box: test the poster with a phone"
                ),
            );
        }
        near.names = vec![name];
    }
    shown.extend(near.names.iter().map(|name| format!("box       {name}\n")));
    if near.names.is_empty() {
        shown +=
            &paragraph("box       ", "has no address on a local network yet: is its Wi-Fi on?");
    }
    shown += &format!(
        "phones    {} connected\nentries   {} waiting for the bank\n\
         letters   {} awaiting delivery to phones\n",
        near.phones, status.entries, near.letters
    );
    if let Some(file) = &args.paper {
        let [name] = &near.names[..] else {
            let has = if near.names.is_empty() { "none".to_owned() } else { near.names.join(", ") };
            let which =
                format!("use --address to choose where phones reach this box. Available: {has}");
            return Err(Failure::usage(anyhow!(which)));
        };
        write_poster(file, &name.parse().map_err(Failure::lacks)?, args)?;
        shown += &format!("{}: print it, and hang it where people pay\n", file.display());
    }
    let json = json!({
        "names": near.names, "phones": near.phones, "letters": near.letters, "entries": status.entries,
    });
    Ok(Report::new(shown, json))
}

fn write_poster(file: &Path, name: &BoxName, args: &BoxArgs) -> Result<(), Failure> {
    let [wifi, password, bank] =
        [&args.wifi, &args.password, &args.bank].map(|it| it.as_deref().unwrap_or_default());
    if (1..PASSWORD_MIN).contains(&password.len()) {
        let short = format!("a Wi-Fi password must have at least {PASSWORD_MIN} characters");
        return Err(Failure::usage(anyhow!(short)));
    }
    if file.extension().is_some_and(|it| it.eq_ignore_ascii_case("pdf")) {
        return Err(Failure::usage(anyhow!(
            "the poster is an HTML file: name it box.html, and print it from a browser"
        )));
    }
    let origin = parse_bank_origin(bank)?;
    let url = format!("{origin}/?{}", name.hint());
    let code = |text: &str| {
        qr::for_paper(text).map_err(|_| Failure::usage(anyhow!("the Wi-Fi name is too long")))
    };
    let marks = [
        ("{title}", in_all_languages("span", "span", &["box-paper"])),
        ("{first}", in_all_languages("div", "p", &["box-paper-1"])),
        ("{second}", in_all_languages("div", "p", &["box-paper-2"])),
        ("{notes}", in_all_languages("div", "p", &["box-paper-notes"])),
        ("{wifi}", escape(wifi)),
        ("{password}", escape(password)),
        ("{wifi-code}", code(&wifi_code(wifi, password))?),
        ("{url}", escape(&url)),
        ("{code}", code(&url)?),
    ];
    replace_private(file, fill(POSTER_TEMPLATE, &marks).as_bytes()).map_err(Failure::lacks)
}

/// Returns the `WIFI:` QR code payload that lets a phone's camera join a network.
fn wifi_code(name: &str, password: &str) -> String {
    let escaped = |text: &str| -> String {
        let letter = |it: char| "\\;,:\"".contains(it).then_some('\\').into_iter().chain([it]);
        text.chars().flat_map(letter).collect()
    };
    match password {
        "" => format!("WIFI:T:nopass;S:{};;", escaped(name)),
        _ => format!("WIFI:T:WPA;S:{};P:{};;", escaped(name), escaped(password)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wifi_qr_code_escapes_special_characters() {
        assert_eq!(wifi_code("गाँव", ""), "WIFI:T:nopass;S:गाँव;;");
        assert_eq!(wifi_code("Ravi;s", r"a:b\c"), r"WIFI:T:WPA;S:Ravi\;s;P:a\:b\\c;;");
    }
}
