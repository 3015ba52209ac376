//! The `join` command: enrols this device with a bank's invitation link.

use super::account::{TEXT_MAX, parse_bank_origin, sanitise};
use anyhow::anyhow;
use hundi_api::Problem;
use hundi_api::mesh::Status;
use hundi_ledger::id::BankNumber;
use hundi_node::bank::{BankClient, Membership, UNREACHABLE};
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use hundi_node::device;
use hundi_node::home::{Home, HomeError};
use hundi_node::pasted::pasted_whole;
use hundi_service::enrolment::{self, Invitation};
use serde_json::json;
use std::path::Path;

/// The length of an invitation's secret in base32.
const SECRET_CHARS: usize = (size_of::<Invitation>() * 8).div_ceil(5);

pub(super) fn join(dir: &Path, link: &str) -> Result<Report, Failure> {
    let (origin, invitation) = parse_link(link)?;
    let runtime = hundi_node::runtime::start().map_err(Failure::lacks)?;
    runtime.block_on(enrol(dir, BankClient::new(origin), invitation))
}

/// Finds the bank and the invitation in a link, which may be wrapped or inside a message.
fn parse_link(text: &str) -> Result<(String, Option<Invitation>), Failure> {
    let text = pasted_whole(text);
    let (link, rest) = text.split_once("#join=").map_or((&*text, None), |(a, b)| (a, Some(b)));
    let start = ["http://", "https://"].map(|scheme| link.rfind(scheme)).into_iter().max();
    let link = &link[start.flatten().filter(|_| rest.is_some()).unwrap_or(0)..];
    // Reject a bare invitation secret, so that it is not leaked by a DNS lookup as a host name.
    if !link.split('#').next().is_some_and(|address| address.contains(['.', ':'])) {
        return Err(Failure::usage(anyhow!("this is not a link: copy all of it, from https://")));
    }
    let secret = rest.map(|rest| {
        String::from_iter(rest.chars().take_while(char::is_ascii_alphanumeric).take(SECRET_CHARS))
    });
    let incomplete =
        |_| Failure::usage(anyhow!("the invitation is incomplete: copy the whole link"));
    Ok((
        parse_bank_origin(link)?,
        secret.as_deref().map(enrolment::parse_invitation).transpose().map_err(incomplete)?,
    ))
}

async fn enrol(
    dir: &Path,
    client: BankClient,
    invitation: Option<Invitation>,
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
        Some(_) => membership.join(invitation).await.map(drop),
        None => membership.join_enrolled().await,
    };
    joined.map_err(failure)?;
    let digits = membership.digits();
    let mut text = format!("joined {}\n", sanitise(&bank.name, TEXT_MAX));
    text.extend(digits.iter().map(|digits| format!("Read these digits to your bank: {digits}\n")));
    text += "Start the device with `hundi run`, and open the wallet with `hundi page`.\n";
    Ok(Report::new(text, json!({ "author": author, "bank": bank.bank, "digits": digits })))
}

pub(super) fn failure(problem: Problem) -> Failure {
    let error = anyhow!(sanitise(&problem.detail, TEXT_MAX));
    match problem.code.as_deref() {
        Some(UNREACHABLE) => Failure::lacks(error),
        _ => Failure::refused(error),
    }
}

#[cfg(test)]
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
