//! Formats the peer-to-peer (mesh) section of the `status` output, with the command that resolves
//! each warning.

use hundi_gateway_types::dto::status::Mesh;
use hundi_node::command_line::{limits_reached, paragraph};

pub(super) fn describe(mesh: &Mesh) -> String {
    let warnings = [
        (
            "archives  ",
            mesh.unnamed_archives.len() as u64,
            &*format!(
                "nodes in `peers` that get no customer's records. If one is your archive node, \
                 add it to the `archive_nodes` setting: {}",
                mesh.unnamed_archives.join(", ")
            ),
        ),
        (
            "boxes     ",
            mesh.unknown_boxes,
            "peers without an account, which get no limits for their neighbours. If one \
             is a village's box, run `hundi-gateway village ACCOUNT --box NAME` for a villager, \
             with the name that `hundi box` shows there",
        ),
    ];
    let warnings = warnings.into_iter().filter(|(_, count, _)| *count > 0);
    let warnings: String = warnings
        .map(|(label, count, text)| paragraph(label, &format!("{count}: {text}")))
        .collect();
    format!("alerts    {}\n{warnings}{}", mesh.alerts, limits_reached(&mesh.limits_reached))
}
