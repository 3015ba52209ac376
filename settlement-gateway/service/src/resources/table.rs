//! The standard fields of each public response type, in terms of the fields that it has.

use super::{Resource, Source, of};
use hundi_api::customer::{Account as OwnAccount, Contact, Device as OwnDevice, Request};
use hundi_gateway_storage::db::created::Subject;
use hundi_gateway_types::dto::accounts::{Account, OpenedAccount};
use hundi_gateway_types::dto::cases::Case;
use hundi_gateway_types::dto::cash::{Cash, Till};
use hundi_gateway_types::dto::change_requests::ChangeRequest;
use hundi_gateway_types::dto::complaints::Call;
use hundi_gateway_types::dto::entries::Entry;
use hundi_gateway_types::dto::grants::Device;
use hundi_gateway_types::dto::guardians::Ward;
use hundi_gateway_types::dto::holders::{Holder, HolderLink};
use hundi_gateway_types::dto::holds::Hold;
use hundi_gateway_types::dto::integrations::{Key, Webhook};
use hundi_gateway_types::dto::invitations::Invitation;
use hundi_gateway_types::dto::kill_switches::Switch;
use hundi_gateway_types::dto::refunds::of_standing;
use hundi_gateway_types::dto::risk::Review;
use hundi_gateway_types::dto::staff::{CurrentStaff, LoginLink, Member};
use hundi_gateway_types::dto::sweep_rules::Rule;
use hundi_gateway_types::dto::vouchers::Sheet;
use serde::Serialize;
use serde_json::json;

pub(super) fn all() -> Vec<Resource> {
    vec![
        of::<Account>()
            .id(|it| it.account.clone())
            .replacing("account")
            .status_if("closed", |it, _| it.closed.is_some())
            .status("open")
            .created_from(|it, _| stored(Subject::Account(it.account.clone())))
            .build(),
        of::<OwnAccount>()
            .id(|it| it.account.clone())
            .replacing("account")
            // Only `GET /v1/accounts/{id}` returns closed accounts, and it sets their status.
            .status_if("closed", |_, _| false)
            .status("open")
            .created_from(|it, _| stored(Subject::Account(it.account.clone())))
            .build(),
        of::<OpenedAccount>()
            .id(|it| it.account.clone())
            .replacing("account")
            .status("open")
            .created_from(|it, _| stored(Subject::Account(it.account.clone())))
            .build(),
        of::<Call>()
            .status_if("answered", |it, _| it.answer.is_some())
            .status_if("open", |it, _| it.answer_by.is_some())
            .status("closed")
            .created(|it| it.said.at)
            .build(),
        of::<Case>()
            .id(|it| it.case.clone())
            .replacing("case")
            .status_if("closed", |it, _| it.closed.is_some())
            .status("open")
            .created(|it| it.opened)
            .build(),
        of::<Cash>()
            .status_if("corrected", |it, _| !it.corrections.is_empty())
            .status("posted")
            .created(|it| it.at)
            .build(),
        of::<ChangeRequest>().status_from(|it| it.state).created(|it| it.at).build(),
        of::<Contact>()
            .id(|it| it.account.clone())
            .status("active")
            .created_from(|it, context| match context.viewer {
                Some(owner) => stored(Subject::Contact(owner, it.account.clone())),
                None => Source::Value(json!(null)),
            })
            .build(),
        of::<CurrentStaff>().expires(|it| it.ends).build(),
        of::<Device>()
            .id(|it| it.author.clone())
            .replacing("author")
            .status_if("frozen", |it, _| it.frozen.is_some())
            .status("active")
            .created_from(|it, _| stored(Subject::Device(it.author.clone())))
            .build(),
        of::<OwnDevice>()
            .id(|it| it.author.clone())
            .replacing("author")
            .status_if("frozen", |it, _| it.frozen.is_some())
            .status("active")
            .created_from(|it, _| Source::Value(json!(it.joined)))
            .build(),
        of::<Entry>().status_from(|it| of_standing(&it.standing)).created(|it| it.time).build(),
        of::<Hold>()
            .id(|it| it.reference.clone())
            .status_from(|it| it.state)
            .expires(|it| Some(it.expires))
            .build(),
        of::<Holder>()
            .id(|it| it.holder.clone())
            .replacing("holder")
            .status_from(|it| it.state.clone())
            .created(|it| it.since)
            .build(),
        of::<HolderLink>().expires(|it| it.ends).build(),
        of::<Invitation>()
            .status_if("confirmed", |it, _| it.confirmed.is_some())
            .status_if("accepted", |it, _| it.author.is_some())
            .status_if("expired", |it, context| it.expires <= context.now)
            .status("open")
            .expires(|it| Some(it.expires))
            .build(),
        of::<Key>()
            .status_if("revoked", |_, context| context.route.ends_with("/end"))
            .status_if("expired", |it, context| it.ends <= context.now)
            .status("active")
            .created_from(|it, context| {
                // Rotating a key resets `made` and sets `old_ends`, which revoking it clears.
                let is_original = it.old_ends.is_none() && !context.route.ends_with("/end");
                Source::Stored(Subject::ApiKey(it.id.clone()), is_original.then_some(it.made))
            })
            .expires(|it| Some(it.ends))
            .build(),
        of::<LoginLink>().expires(|it| Some(it.ends)).build(),
        of::<Member>()
            .id(|it| it.login.clone())
            .status_from(|it| it.state)
            .created_from(|it, _| stored(Subject::Staff(it.login.clone())))
            .build(),
        of::<Request>()
            .status_from(|it| it.state)
            .created(|it| it.at)
            .expires(|it| Some(it.expires))
            .build(),
        of::<Review>()
            .status_from(|it| it.state)
            .created(|it| it.at)
            .expires(|it| it.until)
            .build(),
        of::<Rule>()
            .id(|it| format!("{}-{}", it.account, name(it.when)))
            .status("active")
            .created_from(|it, _| stored(Subject::Rule(it.account.clone(), it.when)))
            .build(),
        of::<Sheet>()
            .id(|it| it.sheet.to_string())
            .status_from(|it| it.state)
            .created(|it| it.at)
            .expires(|it| Some(it.until))
            .build(),
        of::<Switch>()
            .id(|it| format!("{}-{}", name(it.way), name(it.group)))
            .status("active")
            .created(|it| it.since)
            .build(),
        of::<Till>()
            .id(|it| it.till.clone())
            .replacing("till")
            .status_if("closed", |it, _| it.count.is_some())
            .status("open")
            .created(|it| it.opened)
            .build(),
        of::<Ward>()
            .id(|it| it.ward.clone())
            .replacing("ward")
            .status("active")
            .created_from(|it, _| stored(Subject::Ward(it.ward.clone())))
            .build(),
        of::<Webhook>()
            .status_if("removed", |_, context| context.route.ends_with("/remove"))
            .status_if("failing", |it, _| {
                it.failing.as_ref().is_some_and(|it| it.next_try.is_some())
            })
            .status_if("parked", |it, _| it.failing.is_some())
            .status("active")
            .created(|it| it.made)
            .build(),
    ]
}

fn stored(subject: Subject) -> Source {
    Source::Stored(subject, None)
}

/// Returns the name that an enum's variant has in JSON.
fn name(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().to_owned()
}
