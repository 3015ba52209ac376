//! The device's mail with its bank: its status, and the reports that its owner adds.

use crate::Refusal;
use hundi_api::mail::{MailStatus, NewReport, OtherDevice, Report};
use hundi_engine::limits::{COMPLAINT_BYTES_MAX, REPORTS_MAX};
use hundi_engine::{Control, Engine, mail};
use hundi_ledger::id::{Hash, TransferId};
use hundi_ledger::mail::{Answer, Request};

/// Returns the status (`GET /v1/mail`).
pub(crate) fn status(engine: &Engine) -> Result<MailStatus, Refusal> {
    let mail = engine.mail().ok_or_else(Refusal::not_joined)?;
    let time = |at: u32| (at > 0).then_some(at.into());
    let devices = mail.news.iter().flat_map(|it| &it.devices);
    let devices =
        devices.map(|it| OtherDevice { author: it.author.to_string(), joined: time(it.joined) });
    Ok(MailStatus {
        news_at: time(mail.news_at),
        lead_days: mail.news.as_ref().map_or(0, |it| it.lead_days.into()),
        requests_waiting: engine.requests_waiting() as u64,
        devices: devices.collect(),
        reports: mail.reports.iter().filter_map(render).collect(),
    })
}

fn render(report: &mail::Report) -> Option<Report> {
    let (kind, about) = match &report.request {
        Request::Complaint { payment, .. } => ("complaint", payment.clone()),
        Request::Lost(device) => ("lost", device.to_string()),
        Request::Claim { .. } | Request::Resubmit { .. } | Request::Advance(_) => return None,
    };
    let status = match report.answer {
        Answer::Later => "waiting",
        Answer::Done => "accepted",
        Answer::Refused | Answer::Unclaimable(_) | Answer::Decided(_) => "refused",
    };
    let (kind, status) = (kind.to_owned(), status.to_owned());
    Some(Report { kind, about, status, created_at: report.created_at.into() })
}

/// Returns the instruction that mails a report (`POST /v1/mail/reports`).
pub(crate) fn report(engine: &Engine, report: NewReport) -> Result<Control, Refusal> {
    let mail = engine.mail().ok_or_else(Refusal::not_joined)?;
    let request = match (report.payment, report.text, report.lost) {
        (Some(payment), Some(text), None) => complaint(payment, text.trim())?,
        (None, None, Some(lost)) => {
            let lost = lost.parse().ok().filter(|it| Some(*it) != engine.own_author());
            let wrong = "give the ID of another phone on your account, as `hundi mail` lists it";
            Request::Lost(lost.ok_or_else(|| Refusal::input(wrong))?)
        }
        _ => return Err(Refusal::input("give `payment` and `text`, or only `lost`")),
    };
    let waiting =
        mail.reports.iter().filter(|it| it.answer == Answer::Later && it.request != request);
    if waiting.count() >= REPORTS_MAX {
        let full =
            format!("{REPORTS_MAX} reports have yet to reach your bank: wait for its answer");
        return Err(Refusal::conflict(full).because(Some("many-reports")));
    }
    Ok(Control::Report { request })
}

fn complaint(payment: String, text: &str) -> Result<Request, Refusal> {
    if payment.parse::<Hash>().is_err() && payment.parse::<TransferId>().is_err() {
        return Err(Refusal::input("this is not a payment ID: copy it from the history"));
    }
    if text.is_empty() {
        return Err(Refusal::input("the text is empty: describe the problem"));
    }
    if text.len() > COMPLAINT_BYTES_MAX {
        let fitting = text[..text.floor_char_boundary(COMPLAINT_BYTES_MAX)].chars().count();
        return Err(Refusal::input(format!("the text is too long: {fitting} characters fit")));
    }
    Ok(Request::Complaint { payment, text: text.to_owned() })
}
