//! The `page` command: opens the wallet in a local browser.

use hundi_api::Done;
use hundi_api::page::PageLink;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use std::process::{Command, Stdio};

/// Program that opens a URL in the user's default browser.
const OPENER: &str = "xdg-open";

pub(super) fn page(client: &Client, in_browser: bool) -> Result<Report, Failure> {
    let opened: Response<PageLink> = client.post("/v1/page", &Done {})?;
    let has_display =
        ["WAYLAND_DISPLAY", "DISPLAY"].iter().any(|it| std::env::var_os(it).is_some());
    let begun = in_browser && has_display && open(&opened.url);
    let shown = if begun {
        format!("the wallet opens in your browser. If it does not, open {}\n", opened.url)
    } else {
        format!(
            "{}\nOpen this address in a browser on this machine. It works once and expires after a minute.\n",
            opened.url
        )
    };
    Ok(Report::answered(shown, &opened))
}

fn open(url: &str) -> bool {
    let mut command = Command::new(OPENER);
    command.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.spawn().is_ok()
}
