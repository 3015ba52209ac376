//! Finds the invitations that staff mean, and refuses to guess between two invitees.

use super::plain_digits;
use data_encoding::HEXLOWER;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, account_ref, validate};
use hundi_gateway_storage::db::{Invitation, InvitationId, invitations, member_imports};
use hundi_gateway_types::base::name_search::normalise_name;
use hundi_gateway_types::dto::invitations::WithdrawInvitation;
use hundi_journal::account::CustomerId;
use hundi_service::pasted::quoted;
use std::collections::BTreeSet;

/// The digits of an invitation's ID that lists show.
const SHORT_ID_DIGITS: usize = 8;

/// A name, member number, account or invitation ID, as staff have typed it.
struct Invitee {
    text: String,
    member: Option<CustomerId>,
}

impl Invitee {
    async fn new(app: &Service, typed: &str) -> Result<Self, Problem> {
        let text = validate::name(typed)?;
        app.with_db(move |db| Ok(Self { member: member_imports::find_member(db, &text)?, text }))
            .await
    }

    fn has(&self, invitation: &Invitation) -> bool {
        let (text, account) = (normalise_name(&self.text), invitation.customer());
        normalise_name(&invitation.name).split_whitespace().eq(text.split_whitespace())
            || self.member == Some(account)
            || account_ref::names(&text, account)
            || text.len() >= SHORT_ID_DIGITS && HEXLOWER.encode(&invitation.id.0).starts_with(&text)
    }
}

/// Returns the unused invitations that a request to withdraw names. They are all one invitee's.
pub(super) async fn unused(
    app: &Service,
    body: &WithdrawInvitation,
) -> Result<Vec<InvitationId>, Problem> {
    let (invitee, now) = (Invitee::new(app, &body.name).await?, app.clock.now());
    let mut open = app.with_db(|db| db.invitations()).await?;
    open.retain(|it| it.guest.is_none() && it.expires > now && invitee.has(it));
    open.retain(|it| body.id.as_ref().is_none_or(|id| *id == HEXLOWER.encode(&it.id.0)));
    let name = quoted(&invitee.text);
    match BTreeSet::from_iter(open.iter().map(Invitation::customer)).len() {
        0 => Err(Problem::not_found(format!(
            "no open invitation for {name}: `invitations` lists them all"
        ))),
        1 => Ok(open.iter().map(|it| it.id).collect()),
        count => Err(Problem::conflict(format!(
            "{count} people with open invitations fit {name}, so none was withdrawn: give the \
             member number, the account, or the ID that `invitations` lists"
        ))),
    }
}

/// Returns the invitations whose phone shows `digits`, waiting or confirmed. The code has no check
/// digit, so staff must name the invitee if a slip could have turned a waiting phone's code into it.
pub(super) async fn by_code(
    app: &Service,
    digits: String,
    name: Option<&str>,
) -> Result<Vec<Invitation>, Problem> {
    let typed = digits.clone();
    let mut found = app.with_db(move |db| invitations::with_digits(db, &typed)).await?;
    if found.is_empty() {
        return Ok(found);
    }
    if let Some(name) = name {
        let invitee = Invitee::new(app, name).await?;
        found.retain(|it| invitee.has(it));
        if found.is_empty() {
            return Err(Problem::conflict(
                "these digits are not those of this invitee's phone: check its screen, and the \
                 name or number",
            ));
        }
        return Ok(found);
    }
    let waiting = app.with_db(|db| invitations::page(db, None, true, i32::MAX as u64)).await?;
    let mut codes = waiting.iter().filter_map(|it| it.guest.as_ref());
    if codes.any(|it| is_one_slip(&plain_digits(&it.digits), &digits)) {
        return Err(Problem::conflict(
            "another waiting phone shows almost the same digits: check them, and also give the \
             invitee's name or member number",
        ));
    }
    Ok(found)
}

/// Whether two codes differ in one digit, or by two digits that have changed places.
fn is_one_slip(one: &str, other: &str) -> bool {
    let differing = Vec::from_iter(one.bytes().zip(other.bytes()).filter(|(a, b)| a != b));
    match differing[..] {
        [_] => true,
        [(a, b), swapped] => swapped == (b, a),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slip_is_one_wrong_digit_or_a_swap() {
        let codes = ["482913", "482918", "428913", "284913", "482900"];
        assert_eq!(codes.map(|it| is_one_slip("482913", it)), [false, true, true, true, false]);
    }
}
