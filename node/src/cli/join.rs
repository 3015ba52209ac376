//! The `join` command: enrols this device with a bank's invitation link or a recovery code.

use super::account::{TEXT_MAX, parse_bank_origin, sanitise};
use anyhow::anyhow;
use hundi_api::Problem;
use hundi_api::mesh::Status;
use hundi_api::phone_wallet::RecoveryPreview;
use hundi_ledger::id::BankNumber;
use hundi_node::bank::{BankClient, Membership, UNREACHABLE};
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, paragraph, tell};
use hundi_node::device;
use hundi_node::home::{Home, HomeError};
use hundi_node::money::{parse_currency, show};
use hundi_node::pages::WALLET;
use hundi_node::pasted::pasted_whole;
use hundi_service::enrolment::{self, Invitation};
use hundi_service::online::BankRequest;
use serde_json::json;
use std::io::{IsTerminal, stderr, stdin};
use std::path::Path;

const TERMS_LANGUAGE: &str = "en";

/// `code` is the rest of the link, or a recovery code after the bank's address.
pub(super) fn join(
    dir: &Path,
    (link, code): (&str, &[String]),
    is_dry_run: bool,
) -> Result<Report, Failure> {
    let needs_marker = !code.is_empty() && !link.contains('#');
    let marker = if needs_marker { "#join=" } else { "" };
    let (origin, invitation) = parse_link(&[link, marker, &code.concat()].concat())?;
    let runtime = hundi_node::runtime::start().map_err(Failure::lacks)?;
    let (client, mut preview) = (BankClient::new(origin), None);
    if let Some(body) = invitation.as_ref().and_then(enrolment::recovery_preview) {
        let request = BankRequest::new("/v1/join/preview", Some(json!(body)));
        preview = Some(runtime.block_on(client.send(request)).map_err(failure)?);
    }
    let warning = preview.as_ref().map(describe).transpose()?.flatten();
    if is_dry_run {
        let unusable = || Failure::usage(anyhow!("--dry-run needs an unused recovery code"));
        return Ok(Report::new(warning.ok_or_else(unusable)?, json!({ "recovery": preview })));
    }
    if invitation.is_some() {
        let question =
            if warning.is_some() { "Agree, and replace your wallet?" } else { "Agree, and join?" };
        confirm(&(warning.unwrap_or_default() + &terms()?), question)?;
    }
    runtime.block_on(enrol(dir, client, invitation, preview))
}

/// Says to what joining consents, in the words of the wallet's join screen.
fn terms() -> Result<String, Failure> {
    let words = WALLET.languages().into_iter().find(|(tag, _)| *tag == TERMS_LANGUAGE);
    let terms = words.and_then(|(_, mut words)| words.remove("join-consent"));
    Ok(paragraph("", &terms.ok_or_else(|| Failure::lacks(anyhow!("the terms are missing")))?))
}

/// Says what a recovery does, unless its code is used already.
fn describe(preview: &RecoveryPreview) -> Result<Option<String>, Failure> {
    let Some(currency) = &preview.currency else { return Ok(None) };
    let sum = show(preview.reserved_minor, parse_currency(currency).map_err(Failure::lacks)?);
    let mut text = paragraph("", "Your earlier device will be stopped for good.");
    if let Some(day) = &preview.back_on {
        let day = sanitise(day, TEXT_MAX);
        let reserve = format!(
            "{sum} is set aside for it. What it has not spent returns by {day}, or as soon as it \
             reaches the bank again."
        );
        text += &paragraph("", &reserve);
    }
    let meanwhile = if preview.is_all_reserved {
        "That is all your money: until then, you can pay only with money that you receive."
    } else {
        "For two days, this device pays only up to your offline limit."
    };
    Ok(Some(text + &paragraph("", meanwhile)))
}

/// Shows a warning, and asks a person at a terminal whether to go on.
fn confirm(warning: &str, question: &str) -> Result<(), Failure> {
    tell(warning.trim_end());
    if !(stdin().is_terminal() && stderr().is_terminal()) {
        return Ok(());
    }
    tell(format!("{question} [y/N]"));
    let mut answer = String::new();
    stdin().read_line(&mut answer).map_err(Failure::lacks)?;
    if ["y", "yes"].iter().any(|it| answer.trim().eq_ignore_ascii_case(it)) {
        return Ok(());
    }
    Err(Failure::refused(anyhow!("nothing has changed, and the link or code still works")))
}

/// Finds the bank and the invitation in a link, which may be wrapped or inside a message.
fn parse_link(text: &str) -> Result<(String, Option<Invitation>), Failure> {
    let text = pasted_whole(text).to_ascii_lowercase();
    let (link, rest) = text.split_once("#join=").map_or((&*text, None), |(a, b)| (a, Some(b)));
    let start = ["http://", "https://"].map(|scheme| link.rfind(scheme)).into_iter().max();
    let link = &link[start.flatten().filter(|_| rest.is_some()).unwrap_or(0)..];
    // Reject a bare invitation secret, so that it is not leaked by a DNS lookup as a host name.
    if !link.split('#').next().is_some_and(|address| address.contains(['.', ':'])) {
        return Err(Failure::usage(anyhow!(
            "this is not a link: copy all of it, from https://, or put your bank's address before \
             the code"
        )));
    }
    let incomplete =
        |_| Failure::usage(anyhow!("the invitation is incomplete: copy the whole link"));
    Ok((
        parse_bank_origin(link)?,
        rest.map(enrolment::parse_invitation).transpose().map_err(incomplete)?,
    ))
}

async fn enrol(
    dir: &Path,
    client: BankClient,
    invitation: Option<Invitation>,
    preview: Option<RecoveryPreview>,
) -> Result<Report, Failure> {
    let bank = client.bank().await.map_err(failure)?;
    let home = match Home::open(dir) {
        Err(HomeError::NotInitialised(_)) if invitation.is_none() => {
            let error =
                anyhow!("a new device needs an invitation: ask your bank for a link with #join=");
            return Err(Failure::usage(error));
        }
        Err(HomeError::NotInitialised(_)) => {
            let network = enrolment::network_of(&bank).map_err(Failure::refused)?;
            let home = Home::create(dir)?;
            device::make(&home, &network, BankNumber(bank.bank))?;
            home
        }
        home => home?,
    };
    if Client::find(&home).and_then(|daemon| daemon.get::<Status>("/v1/status")).is_ok() {
        return Err(Failure::usage(anyhow!("this device is running: stop `hundi run`, then join")));
    }
    let keys = device::keys(&home)?;
    let author = keys.author.to_string();
    let membership = Membership::open(home, keys, client)?;
    membership.sync_clock().await.map_err(failure)?;
    let joined = match invitation {
        Some(_) => membership.join(invitation, Some(TERMS_LANGUAGE)).await.map(drop),
        None => membership.join_enrolled().await,
    };
    joined.map_err(failure)?;
    let digits = membership.digits();
    let mut text = format!("joined {}\n", sanitise(&bank.name, TEXT_MAX));
    text.extend(digits.iter().map(|digits| format!("Read these digits to your bank: {digits}\n")));
    text += "Start the device with `hundi run`, and open the wallet with `hundi page`.\n";
    let mut fields = json!({ "author": author, "bank": bank.bank, "digits": digits });
    if preview.is_some() {
        fields["recovery"] = json!(preview);
    }
    Ok(Report::new(text, fields))
}

pub(super) fn failure(problem: Problem) -> Failure {
    let error = anyhow!(sanitise(&problem.detail, TEXT_MAX));
    match problem.code.as_deref() {
        Some(UNREACHABLE) => Failure::lacks(error),
        _ => Failure::refused(error),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use hundi_service::enrolment::parse_invitation;

    #[test]
    fn invitation_link_without_bank_hostname_is_rejected() {
        for text in ["AXHKAXHKAXHKAXHKAXHKAXHKAA", "#join=AXHKAXHKAXHKAXHKAXHKAXHKAA", ""] {
            assert!(super::parse_link(text).is_err(), "{text}");
        }
        assert!(super::parse_link("pay.example.org").is_ok());
    }

    #[test]
    fn recovery_link_is_read_however_it_was_copied() {
        let secret = parse_invitation("SAVEOIBKAXHKAXHKAXHKAXHKAA").unwrap();
        for text in [
            "https://pay.example.org/#join=SAVE-OIBK-AXHK-AXHK-AXHK-AXHK-AA",
            "HTTPS://PAY.EXAMPLE.ORG/#JOIN=SAVE-OIBK-AXHK-AXHK-AXHK-AXHK-AA.",
            "pay.example.org#join=save 018k axhk axhk axhk axhk aa is my code",
            "pay.example.org/#join=SAVE%20OIBK\u{2013}AXHK\u{2011}AXHK\u{200b}AXHK - AXHK-AA",
        ] {
            let expected = ("https://pay.example.org".to_owned(), Some(secret));
            assert_eq!(super::parse_link(text).ok(), Some(expected), "{text}");
        }
        assert!(super::parse_link("pay.example.org/#join=SAVE-OIBK-AXHK-AXHK-AXHK-AXHK").is_err());
    }

    #[test]
    fn invitation_link_is_found_in_a_message() {
        let secret = "AXHKAXHKAXHKAXHKAXHKAXHKAA";
        let expected = ("https://pay.example.org".to_owned(), parse_invitation(secret).ok());
        for text in [
            format!("pay.example.org/#join={secret}."),
            format!("Join here: https://pay.example.org/#join={secret} thanks!"),
            format!("नमस्ते (see http://example.com) https://pay.example.org/#join={secret}।"),
            "https://pay.exam\nple.org/#join=AXHKAXHKAXHK\r\nAXHKAXHKAXHKAA".to_owned(),
        ] {
            assert_eq!(super::parse_link(&text).ok().as_ref(), Some(&expected), "{text}");
        }
        assert!(super::parse_link("Join: https://pay.example.org/#join=AXHK thanks").is_err());
    }
}
