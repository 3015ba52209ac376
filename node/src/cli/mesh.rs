//! Mesh commands: `peers`, `status`, `export` and `import`.

use anyhow::Context;
use hundi_api::Version;
use hundi_api::mesh::{Bluetooth, Imported, Peer, Peers, Status};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{
    EXIT_REFUSED, Failure, Report, limits_reached, paragraph, version_line,
};
use hundi_transports::container;
use serde_json::json;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

pub(super) fn peers(client: &Client) -> Result<Report, Failure> {
    let answer: Response<Peers> = client.get("/v1/peers")?;
    let line = |peer: &Peer| {
        let sync = match peer.in_sync {
            Some(true) => "in sync",
            Some(false) => "differs",
            None => "connecting",
        };
        format!("{:<24}{sync}\n", peer.address)
    };
    let mut shown: String = answer.peers.iter().map(line).collect();
    if shown.is_empty() {
        shown.push_str("no peers connected\n");
        for address in &answer.other_networks {
            shown += &format!(
                "{address} belongs to another network. If it should be in yours, set up another \
                 directory: run `init` with the bank's genesis file\n"
            );
        }
    }
    Ok(Report::answered(shown, &answer))
}

pub(super) fn status(client: &Client) -> Result<Report, Failure> {
    let status: Response<Status> = client.get("/v1/status")?;
    let mesh = &status.mesh;
    let listen: Vec<String> = status.listen.iter().map(ToString::to_string).collect();
    let Version { version, build, .. } = client.get("/v1/version")?;
    let mut shown = version_line(&version, &build, "");
    shown += &format!(
        "author    {}\nnetwork   {}\ndigest    {}\nlistening {}\nauthors   {}\nentries   {}\nlinks     {}\nproofs    {}\nfrozen    {}\n",
        status.author.as_deref().unwrap_or_default(),
        status.network,
        status.digest,
        listen.join(", "),
        status.authors,
        status.entries,
        status.links,
        status.proofs.join(", "),
        status.frozen.join(", "),
    );
    let alerts = match mesh
        .alerts
        .as_of
        .map(|at| UNIX_EPOCH + Duration::from_secs(at))
        .map(humantime::format_rfc3339_seconds)
    {
        Some(time) => format!("stopped phones: {}, complete as of {time}", mesh.alerts.live),
        None => {
            "the list of stopped phones is incomplete: connect to the bank or a neighbour".into()
        }
    };
    shown.extend(mesh.village.iter().map(|name| paragraph("village   ", name)));
    if mesh.is_archive {
        shown +=
            &paragraph("archive   ", "holds a bank's records, and shares them as its gateway does");
    }
    if mesh.mail_for_bank + mesh.mail_for_devices > 0 {
        let (out, back) = (mesh.mail_for_bank, mesh.mail_for_devices);
        shown += &paragraph("mail      ", &format!("{out} for the bank, {back} for other devices"));
    }
    shown += &(paragraph("alerts    ", &alerts) + &limits_reached(&mesh.limits_reached));
    shown += &match &status.bluetooth {
        None => String::new(),
        Some(Bluetooth::Starting) => "bluetooth starting\n".to_owned(),
        Some(Bluetooth::On { adapter, .. }) => format!("bluetooth on {adapter}\n"),
        Some(Bluetooth::Off { reason }) => format!("bluetooth off {reason}\n"),
    };
    shown.extend(super::resume::why_not_signing(&status));
    let mut report = Report::answered(shown, &status);
    (report.json["version"], report.json["build"]) = (version.into(), build.into());
    Ok(report)
}

/// Writes `FILE`, and `FILE.2` and so on if one file cannot hold everything.
pub(super) fn export(client: &Client, file: &Path) -> Result<Report, Failure> {
    let mut all = Vec::new();
    client.patient().download("/v1/export/volumes", &mut all)?;
    let volumes = split_volumes(&all).context("the export is truncated").map_err(Failure::lacks)?;
    let (mut files, mut count) = (Vec::new(), 0);
    for (number, volume) in (1..).zip(&volumes) {
        let contents = container::decode(volume).context("the export").map_err(Failure::lacks)?;
        let path =
            if number == 1 { file.into() } else { file.with_added_extension(format!("{number}")) };
        container::write_file(&path, contents.items.iter().map(Vec::as_slice))
            .with_context(|| format!("cannot write {}", path.display()))
            .map_err(Failure::lacks)?;
        count += contents.items.len();
        files.push(path);
    }
    let shown = match files.as_slice() {
        [first, .., last] => format!(
            "{count} items in {} files, {} to {}: keep them together, and `import` them in that order\n",
            files.len(),
            first.display(),
            last.display()
        ),
        _ => format!(
            "{count} items in {}: take the file to another device, and `import` it there\n",
            file.display()
        ),
    };
    let bytes: usize = volumes.iter().map(|volume| volume.len()).sum();
    Ok(Report::new(shown, json!({ "file": file, "files": files, "items": count, "bytes": bytes })))
}

fn split_volumes(mut all: &[u8]) -> Option<Vec<&[u8]>> {
    let mut volumes = Vec::new();
    while !all.is_empty() {
        let (length, rest) = all.split_first_chunk()?;
        let (volume, rest) = rest.split_at_checked(u64::from_le_bytes(*length).try_into().ok()?)?;
        volumes.push(volume);
        all = rest;
    }
    Some(volumes)
}

pub(super) fn import(client: &Client, file: &Path) -> Result<Report, Failure> {
    let container = std::fs::read(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .map_err(Failure::usage)?;
    let done: Response<Imported> = client.write("/v1/import", &container)?;
    let mut shown = format!("{} new, {} known, {} refused\n", done.new, done.known, done.refused);
    if done.refused > 0 {
        shown += "Refused records are outdated, invalid, or lack their bank's grant.\n\
            Check your own payments with `hundi history`.\n";
    }
    let mut report = Report::answered("", &done);
    if !done.whole {
        shown += "the file is damaged or truncated: only items before the damage were imported. Copy it again\n";
        report.exit = EXIT_REFUSED;
    }
    Ok(Report { text: shown, ..report })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_export_is_detected() {
        let all = [&3_u64.to_le_bytes()[..], b"abc", &2_u64.to_le_bytes(), b"de"].concat();
        assert_eq!(split_volumes(&all), Some(vec![&b"abc"[..], b"de"]));
        // Skip the boundary between two exported files: truncation there is detected as a short
        // HTTP body.
        for end in (1..all.len()).filter(|end| *end != 11) {
            assert_eq!(split_volumes(&all[..end]), None, "{end}");
        }
        assert_eq!(split_volumes(&u64::MAX.to_le_bytes()), None);
    }
}
