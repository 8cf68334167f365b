//! The restrictions that a sandbox has on this machine.

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_config::Config;
use troupe_protocol::server::Restriction;
use troupe_sandbox::{ConfinementMeans, Launcher, OWN_PROGRAM};

use super::{Check, CheckVerdict};

/// The running node tries them, because a service or container may have other rights than this command.
pub(super) async fn check(node: Option<&Target>, config: &Config) -> Vec<Check> {
    let of_node =
        async { serde_json::from_value(Client::find(node?).ok()?.get(&["sandbox"], &[]).await.ok()?).ok() };
    let restrictions = match of_node.await {
        Some(restrictions) => restrictions,
        None => {
            let accepts_proxy = config.upstream.sandbox_proxy;
            let data = config.data_dir().unwrap_or_default();
            let launcher = Launcher::new(OWN_PROGRAM.into(), &data, accepts_proxy);
            let remedies = launcher.namespace_remedies().await;
            let mut all = Restriction::all(launcher.support().await, accepts_proxy, remedies.as_deref());
            all.push(ConfinementMeans::restriction(launcher.confiner.means().await));
            all
        }
    };
    let check = |Restriction { name, holds, detail }| {
        if holds {
            Check::new(&format!("sandbox: {name}"), CheckVerdict::Ok, detail)
        } else {
            Check::note(&format!("sandbox: {name}"), format!("not enforced: {detail}"))
        }
    };
    restrictions.into_iter().map(check).collect()
}
