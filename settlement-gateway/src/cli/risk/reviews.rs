//! Risk review commands: list, open and resolve held payments, disputes and fraud flags.

use crate::cli::account_arg;
use crate::cli::why::{self, AuditReason};
use anyhow::anyhow;
use clap::Args;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::risk::{
    ConfirmReview, FlagRequest, Review, ReviewCause, Reviews, State,
};
use hundi_journal::account::CustomerId;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::money::{parse_amount, parse_currency, show};
use hundi_node::pasted;
use serde_json::json;

#[derive(Debug, Args)]
pub(crate) struct OpenReviewArgs {
    /// Number of the account to dispute or flag.
    #[arg(value_parser = account_arg::parse)]
    account: String,
    /// Short description of the incident.
    note: String,
    /// ID of the related payment.
    #[arg(long, value_name = "ID")]
    payment: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct CloseArgs {
    /// Review number, as shown by `risk reviews`.
    #[arg(value_parser = pasted::parse::<CustomerId>)]
    review: CustomerId,
    #[command(flatten)]
    why: AuditReason,
}

#[derive(Debug, Args)]
pub(crate) struct ConfirmArgs {
    #[command(flatten)]
    close: CloseArgs,
    /// Amount that a dispute refunds, or 0 for none [default: all that is left].
    #[arg(long, value_name = "AMOUNT")]
    refund: Option<String>,
}

pub(super) fn list(client: &Client, account: Option<String>) -> Result<Report, Failure> {
    let query = account.map(|it| format!("?account={it}")).unwrap_or_default();
    let answer: Response<Reviews> = client.get(&format!("/v1/reviews{query}"))?;
    let shown = answer.reviews.iter().map(render).collect::<Result<Vec<_>, _>>()?.join("\n");
    Ok(Report::answered(if shown.is_empty() { "no reviews\n" } else { &shown }, &answer))
}

pub(super) fn open_review(
    client: &Client,
    word: &str,
    args: OpenReviewArgs,
) -> Result<Report, Failure> {
    let (client, path) = (
        why::with_reason(client, Some(&args.note)),
        format!("/v1/accounts/{}/{word}", args.account),
    );
    let review = client
        .post(&path, &FlagRequest { note: args.note, payment: args.payment, reference: None })?;
    Ok(Report::answered(render(&review)?, &review))
}

pub(super) fn clear(client: &Client, args: &CloseArgs) -> Result<Report, Failure> {
    let path = format!("/v1/reviews/{}/clear", args.review);
    let review = args.why.attach_to(client).post(&path, &json!({}))?;
    Ok(Report::answered(render(&review)?, &review))
}

pub(super) fn confirm(client: &Client, args: &ConfirmArgs) -> Result<Report, Failure> {
    let (path, mut body) = (format!("/v1/reviews/{}", args.close.review), ConfirmReview::default());
    if let Some(amount) = &args.refund {
        let review: Response<Review> = client.get(&path)?;
        let paid = review.payment.as_ref();
        let paid =
            paid.ok_or_else(|| Failure::usage(anyhow!("this review has no payment to refund")))?;
        let currency = parse_currency(&paid.currency).map_err(Failure::lacks)?;
        body.refund_minor = Some(parse_amount(amount, currency).map_err(Failure::usage)?.minor());
    }
    let review = args.close.why.attach_to(client).post(&format!("{path}/confirm"), &body)?;
    Ok(Report::answered(render(&review)?, &review))
}

fn render(review: &Review) -> Result<String, Failure> {
    let matter = match review.matter {
        ReviewCause::Held => "a held payment",
        ReviewCause::Phone => "an offline payment",
        ReviewCause::Dispute => "a dispute",
        ReviewCause::Flag => "a fraud flag",
    };
    let state = match (review.status, review.expires_at) {
        (State::Open, Some(until)) => {
            format!("pending; returned automatically on {}", show_moment(until))
        }
        (State::Open, None) => "open; counts towards the score until cleared".to_owned(),
        (State::Cleared, Some(_)) => "released: the payee has the money".to_owned(),
        (State::Cleared, None) => "cleared: does not count towards the score".to_owned(),
        (State::Confirmed, Some(_)) => "refused: the money was returned".to_owned(),
        (State::Confirmed, None) => "confirmed: counts towards the score for a year".to_owned(),
        (State::Lapsed, _) => "expired without a decision: the money was returned".to_owned(),
    };
    let mut shown =
        paragraph("", &format!("{}: {matter}, {}", review.name, show_moment(review.created_at)));
    shown += &format!("  review   {}\n  account  {}\n", review.id, review.account);
    if let Some(payment) = &review.payment {
        let currency = parse_currency(&payment.currency).map_err(Failure::lacks)?;
        let sum = show(payment.amount_minor, currency);
        let whom = payment
            .to_name
            .as_ref()
            .map_or_else(|| payment.id.clone(), |name| format!("to {name}"));
        shown += &paragraph("  payment  ", &format!("{sum} {whom}"));
        if let Some(refund) = &review.refund {
            shown += &format!("  refunded {} {}\n", show(refund.amount_minor, currency), refund.id);
        }
    }
    let is_upheld = (review.matter, review.status) == (ReviewCause::Dispute, State::Confirmed);
    if is_upheld && review.refund.is_none() {
        shown += "  refunded nothing: this dispute has moved no money\n";
    }
    let why: Vec<&str> =
        review.rules.iter().map(|it| &*it.text).chain(review.note.as_deref()).collect();
    Ok(shown + &paragraph("  reason   ", &why.join("; ")) + &paragraph("  state    ", &state))
}
