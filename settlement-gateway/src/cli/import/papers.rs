//! Writes invitations to private files that a browser can print.
//!
//! A link is returned only once, so a rerun replaces each invitation that is not marked as printed.
//! A file gets its name only after that mark: every named file holds invitations that work.

use anyhow::{Context, anyhow};
use hundi_gateway_operations::customers::import::PRINTED_PATH;
use hundi_gateway_operations::dto::members::{MemberInvitation, PrintedInvitations};
use hundi_node::client::Client;
use hundi_node::command_line::Failure;
use hundi_node::home::replace_private;
use hundi_node::printable::{escape, fill, in_all_languages};
use hundi_node::qr;
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, DirEntry};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

const TEMPLATE: &str = include_str!("papers.html");
/// The file whose invitations may not be marked yet. Its first line lists their IDs.
const UNFINISHED: &str = ".unfinished";
/// Fifty pages.
const SLIPS_PER_FILE: usize = 200;
/// A longer name is printed smaller.
const LARGE_NAME_CHARS_MAX: usize = 50;

pub(super) struct Papers<'a> {
    client: &'a Client,
    folder: &'a Path,
    /// The number of the folder's last file.
    last: u64,
    /// The invitations for the next file.
    slips: Vec<Slip>,
    /// The instructions, which are the same on each slip.
    words: [String; 3],
    /// All files in the folder, since nobody was told of those that an interrupted import wrote.
    pub(super) files: Vec<PathBuf>,
}

struct Slip {
    account: String,
    id: String,
    html: String,
}

impl<'a> Papers<'a> {
    /// Prepares the folder, and completes a file that an interrupted import left in it.
    pub(super) fn open(client: &'a Client, folder: &'a Path) -> Result<Self, Failure> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
        let entries = created
            .and_then(|()| tempfile::tempfile_in(folder))
            .and_then(|_| fs::read_dir(folder))
            .with_context(|| {
                format!("cannot write to {}: choose another --paper", folder.display())
            })
            .map_err(Failure::usage)?;
        let number = |name: &str| -> Option<u64> {
            name.strip_prefix("invitations-")?.strip_suffix(".html")?.parse().ok()
        };
        let numbered = |it: DirEntry| Some((number(it.file_name().to_str()?)?, it.path()));
        let earlier: BTreeMap<_, _> = entries.filter_map(|it| numbered(it.ok()?)).collect();
        let words = [
            in_all_languages("ol", "li", &["paper-1", "paper-2", "paper-3"]),
            in_all_languages("span", "span", &["good-until"]),
            in_all_languages("div", "p", &["paper-keep"]),
        ];
        let last = earlier.keys().max().copied().unwrap_or(0);
        let (slips, files) = (Vec::new(), earlier.into_values().collect());
        let mut papers = Self { client, folder, last, slips, words, files };
        match fs::read_to_string(folder.join(UNFINISHED)) {
            Ok(page) => {
                let words = page.lines().next().unwrap_or_default().split(' ');
                papers.publish(words.filter(|it| it.len() == 64).map(str::to_owned).collect())?;
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(papers.failure(&error)),
        }
        Ok(papers)
    }

    /// Adds an invitation. `about` tells namesakes apart.
    pub(super) fn add(
        &mut self,
        account: &str,
        invitation: MemberInvitation,
        about: &str,
    ) -> Result<(), Failure> {
        let MemberInvitation { id, name, url, until } = invitation;
        let code = qr::for_paper(&url)
            .map_err(|error| Failure::lacks(anyhow!("cannot make a QR code: {error}")))?;
        let class = if name.chars().count() > LARGE_NAME_CHARS_MAX { "long" } else { "short" };
        let [steps, good_until, keep] = &self.words;
        let until = good_until.replace("{time}", &escape(&until));
        let [name, about, url] = [&*name, about, &*url].map(escape);
        let html = format!(
            "<section>{code}<div><h1 class=\"{class}\"><bdi>{name}</bdi></h1><p>{about}</p>{steps}\
             <p class=\"until\">{until}</p>{keep}<p class=\"link\">{url}</p></div></section>\n"
        );
        // A member's second row has replaced the invitation of the first.
        self.slips.retain(|it| it.account != account);
        self.slips.push(Slip { account: account.to_owned(), id, html });
        if self.slips.len() == SLIPS_PER_FILE { self.flush() } else { Ok(()) }
    }

    /// Writes the invitations that were added since the last file.
    pub(super) fn flush(&mut self) -> Result<(), Failure> {
        if self.slips.is_empty() {
            return Ok(());
        }
        let (ids, slips): (Vec<String>, String) =
            self.slips.drain(..).map(|it| (it.id, it.html)).unzip();
        let marks = [("{title}", format!("Invitations {}", self.last + 1)), ("{slips}", slips)];
        let page = format!("<!-- {} -->\n{}", ids.join(" "), fill(TEMPLATE, &marks));
        replace_private(&self.folder.join(UNFINISHED), page.as_bytes()).map_err(Failure::lacks)?;
        self.publish(ids)
    }

    fn publish(&mut self, ids: Vec<String>) -> Result<(), Failure> {
        let valid: PrintedInvitations =
            self.client.post(PRINTED_PATH, &PrintedInvitations { ids })?;
        let unfinished = self.folder.join(UNFINISHED);
        if valid.ids.is_empty() {
            return fs::remove_file(unfinished).map_err(|error| self.failure(&error));
        }
        self.last += 1;
        let file = self.folder.join(format!("invitations-{:04}.html", self.last));
        fs::rename(unfinished, &file).map_err(|error| self.failure(&error))?;
        self.files.push(file);
        Ok(())
    }

    fn failure(&self, error: &std::io::Error) -> Failure {
        Failure::lacks(anyhow!("{}: {error}", self.folder.join(UNFINISHED).display()))
    }
}
