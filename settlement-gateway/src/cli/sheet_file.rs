//! The CSV files that commands read: `--encoding`, and the listing of their rows.

use anyhow::{Result, ensure};
use clap::Args;
use hundi_node::command_line::display_width;
use hundi_sheet::Encoding;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Room for a million members.
const FILE_BYTES_MAX: usize = 256 << 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct EncodingArg {
    /// Encoding of a file that is not Unicode, such as windows-1252.
    #[arg(long, value_name = "NAME")]
    encoding: Option<Encoding>,
}

impl EncodingArg {
    pub(super) fn name(self) -> Option<&'static str> {
        self.encoding.map(Encoding::name)
    }

    /// Reads a file as text.
    pub(super) fn read(self, file: &Path) -> Result<String> {
        let bytes = read_bytes(file, FILE_BYTES_MAX)?;
        Ok(hundi_sheet::decode(&bytes, self.encoding.unwrap_or_default())?)
    }
}

/// Reads a file, but no more of it than `bytes_max`.
pub(super) fn read_bytes(file: &Path, bytes_max: usize) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(file)?.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() <= bytes_max, "the file is larger than {} MiB: split it", bytes_max >> 20);
    Ok(bytes)
}

/// Aligns rows under their headers, and leaves out the columns that are empty.
pub(super) fn table<const N: usize>(headers: [&str; N], rows: &[[String; N]]) -> String {
    let widths: [usize; N] =
        std::array::from_fn(|at| rows.iter().map(|it| display_width(&it[at])).max().unwrap_or(0));
    let line = |cells: [&str; N]| {
        let padded = (0..N).filter(|at| widths[*at] > 0).map(|at| {
            let gap = widths[at].max(headers[at].len()) - display_width(cells[at]);
            format!("{}{}", cells[at], " ".repeat(gap))
        });
        Vec::from_iter(padded).join("  ").trim_end().to_owned() + "\n"
    };
    let body = rows.iter().map(|it| line(it.each_ref().map(String::as_str)));
    std::iter::once(line(headers)).chain(body).collect()
}
