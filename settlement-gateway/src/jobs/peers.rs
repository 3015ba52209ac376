//! Background job that keeps the addresses of mesh peers with host names current.

use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use std::net::SocketAddr;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(60);

/// Lists the `fixed` peers, and those that `names` resolve to. A failed look-up keeps the last result.
pub(crate) fn job(fixed: Vec<SocketAddr>, names: Vec<String>) -> Option<Job> {
    let resolved = Vec::from_iter(names.iter().map(|name| (name.clone(), Vec::new())));
    let start = move |_: &_| (fixed.clone(), resolved.clone());
    let job = Job::with_state("peer_names", INTERVAL, start, |app, (fixed, resolved)| {
        Box::pin(async move {
            let mut result = Ok(());
            for (name, addresses) in &mut *resolved {
                match tokio::net::lookup_host(&*name).await {
                    Ok(found) => *addresses = found.collect(),
                    Err(error) => {
                        result = Err(Problem::conflict(format!("cannot resolve {name}: {error}")))
                    }
                }
            }
            let all = fixed.iter().chain(resolved.iter().flat_map(|it| &it.1)).copied().collect();
            result.and(app.daemon.transport().set_peers(all).await.map_err(Problem::conflict))
        })
    });
    (!names.is_empty()).then_some(job)
}
