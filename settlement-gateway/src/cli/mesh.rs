//! Formats the peer-to-peer (mesh) section of the `status` output, with the command that resolves
//! each warning.

use hundi_gateway_types::dto::status::Mesh;
use hundi_node::command_line::{limits_reached, paragraph};

pub(super) fn describe(mesh: &Mesh) -> String {
    let warnings = [
        (
            "full sync ",
            mesh.full_sync_peers,
            "peers that get every customer's records because of `full_sync`. Update them, \
             then set `full_sync = \"listed\"`",
        ),
        (
            "filtered  ",
            mesh.earlier_peers_filtered,
            "peers of an earlier release that get only their own records and alerts. If one is \
             another gateway or an archive node, add its address to the `peers` setting",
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
