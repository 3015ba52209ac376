//! Staff management commands: `staff add|link|end|list`.

use super::why::AuditReason;
use clap::Subcommand;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::staff::{AddMember, LoginLink, MemberState, Role, Staff};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use serde_json::json;

#[derive(Debug, Subcommand)]
pub(crate) enum StaffCommand {
    /// Add a staff member, or change their name or role.
    ///
    /// Prints a one-time link with which they set their back-office password.
    Add {
        /// Login name, such as meera.
        login: String,
        /// Display name, such as "Meera Iyer".
        #[arg(long)]
        name: String,
        /// Role, which determines their permissions.
        #[arg(long, value_enum)]
        role: Role,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Print a password reset link.
    Link {
        /// The staff member's login name.
        login: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Revoke a staff member's access and sessions immediately.
    End {
        /// The staff member's login name.
        login: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// List staff and show the back office's URL.
    List,
}

pub(super) fn execute(client: &Client, command: StaffCommand) -> Result<Report, Failure> {
    match command {
        StaffCommand::Add { login, name, role, why } => {
            link(&why.attach_to(client).post("/v1/staff", &AddMember { login, name, role })?)
        }
        StaffCommand::Link { login, why } => link(
            &why.attach_to(client)
                .post(&format!("/v1/staff/{}/link", path_segment(&login)), &json!({}))?,
        ),
        StaffCommand::End { login, why } => list(
            &why.attach_to(client)
                .post(&format!("/v1/staff/{}/end", path_segment(&login)), &json!({}))?,
        ),
        StaffCommand::List => list(&client.get("/v1/staff")?),
    }
}

/// Sanitises a login name for a URL path. Invalid characters become `_`, which matches no login.
fn path_segment(login: &str) -> String {
    let letter = |letter: char| letter.is_ascii_alphanumeric() || ".-".contains(letter);
    login.trim().chars().map(|it| if letter(it) { it.to_ascii_lowercase() } else { '_' }).collect()
}

fn link(link: &Response<LoginLink>) -> Result<Report, Failure> {
    let until = show_moment(link.expires_at);
    let shown =
        format!("{}\none-time link, valid until {until}: deliver it personally\n", link.url);
    Ok(Report::answered(shown, link))
}

fn list(staff: &Response<Staff>) -> Result<Report, Failure> {
    let mut shown = format!("the back office is at {}\n", staff.url);
    for member in &staff.staff {
        let state = match member.status {
            MemberState::Active => "",
            MemberState::Invited => "  (no password yet)",
            MemberState::Ended => "  (revoked)",
        };
        let (login, role, name) = (&member.login, member.role.name(), &member.name);
        shown += &format!("{login:<16}  {role:<8}  {name}{state}\n");
    }
    if staff.staff.is_empty() {
        shown += "no staff yet: add a member with `staff add`\n";
    }
    Ok(Report::answered(shown, staff))
}
