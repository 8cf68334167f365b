//! Converts the log filter of the settings for the logger.

use tracing_subscriber::EnvFilter;

/// Libraries that log only if the filter names them. openraft repeats several errors per second while a follower is down, without
/// the reason, which [`troupe_cluster`] logs once; ractor_cluster warns about each connection that a stopping node
/// closes; rmcp logs login responses of servers at `debug`; rustls_platform_verifier logs an error for each rejected certificate,
/// which the failed request reports, too; genai logs the responses of providers, which may quote conversations.
const LIBRARIES_FILTER: &str =
    "openraft=off,ractor=warn,ractor_cluster=error,rmcp=info,rustls_platform_verifier=off,genai=off";

/// Overrides the settings: this module logs whole messages between nodes, with the arguments and results of calls.
const PRIVACY_FILTER: &str = "ractor_cluster::net::session=error";

/// The crate that contained all actors in version 0.1. Filters may still name its modules.
const FORMER_CRATE: &str = "troupe_actors";

/// The current names of the modules of [`FORMER_CRATE`].
const PRESENT_MODULES: [(&str, &str); 17] = [
    ("access", "troupe_gateway::access"),
    ("audit", "troupe_gateway::audit"),
    ("builtin", "troupe_assistant::builtin"),
    ("cluster", "troupe_cluster"),
    ("conversation", "troupe_assistant::conversation"),
    ("documents", "troupe_assistant::documents"),
    ("glazyr", "troupe_assistant::screen"),
    ("health", "troupe_gateway::health"),
    ("openapi", "troupe_gateway::openapi"),
    ("pipeline", "troupe_models"),
    ("registry", "troupe_gateway::registry"),
    ("router", "troupe_assistant::router"),
    ("runtime", "troupe_runtime"),
    ("session", "troupe_gateway::session"),
    ("store", "troupe_runtime::store"),
    ("upstream", "troupe_gateway::upstream"),
    ("vault", "troupe_gateway::vault"),
];

/// The filter for this text of the settings.
pub fn parse(settings: &str) -> EnvFilter {
    // The later of two directives for one module counts.
    let settings: Vec<String> = settings.split(',').flat_map(present_directives).collect();
    let filter = format!("{LIBRARIES_FILTER},{},{PRIVACY_FILTER}", settings.join(","));
    EnvFilter::try_new(filter).unwrap_or_else(|_| EnvFilter::new("info"))
}

/// A directive, or those that mean the same since the crate was split.
fn present_directives(directive: &str) -> Vec<String> {
    let Some(rest) = directive.trim().strip_prefix(FORMER_CRATE) else {
        return vec![directive.to_owned()];
    };
    if let Some(path) = rest.strip_prefix("::") {
        let end = path
            .find(|c: char| !c.is_alphanumeric() && c != '_')
            .unwrap_or(path.len());
        let (module, rest) = path.split_at(end);
        let present = PRESENT_MODULES.iter().find(|(former, _)| *former == module);
        return vec![present.map_or_else(|| directive.to_owned(), |(_, present)| format!("{present}{rest}"))];
    }
    let crates = [
        FORMER_CRATE,
        "troupe_assistant",
        "troupe_cluster",
        "troupe_gateway",
        "troupe_models",
        "troupe_runtime",
    ];
    crates.iter().map(|name| format!("{name}{rest}")).collect()
}

#[cfg(test)]
mod tests {
    use tracing::Level;
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    macro_rules! is_logged {
        ($filter:expr, $target:expr, $level:expr) => {{
            let lines = tracing_subscriber::registry().with(parse($filter));
            tracing::subscriber::with_default(lines, || tracing::enabled!(target: $target, $level))
        }};
    }

    #[test]
    fn openraft_is_logged_only_by_name() {
        assert!(!is_logged!("info", "openraft::replication", Level::ERROR));
        assert!(!is_logged!("debug", "openraft::replication", Level::ERROR));
        assert!(is_logged!(
            "info,openraft=error",
            "openraft::replication",
            Level::ERROR
        ));
    }

    #[test]
    fn messages_between_nodes_are_never_logged() {
        for filter in [
            "trace",
            "ractor_cluster=trace",
            "ractor_cluster::net::session=debug",
        ] {
            assert!(!is_logged!(filter, "ractor_cluster::net::session", Level::DEBUG));
        }
    }

    #[test]
    fn rejected_certificates_are_logged_once() {
        assert!(!is_logged!("info", "rustls_platform_verifier", Level::ERROR));
        assert!(is_logged!(
            "info,rustls_platform_verifier=error",
            "rustls_platform_verifier",
            Level::ERROR
        ));
    }

    #[test]
    fn answers_to_a_login_are_logged_only_by_name() {
        assert!(!is_logged!("trace", "rmcp::transport::auth", Level::DEBUG));
        assert!(is_logged!(
            "debug,rmcp=debug",
            "rmcp::transport::auth",
            Level::DEBUG
        ));
        assert!(is_logged!("debug", "troupe_gateway::upstream", Level::DEBUG));
        assert!(!is_logged!("info", "troupe_gateway::upstream", Level::DEBUG));
    }

    #[test]
    fn module_names_of_version_0_1_still_work() {
        let health = "info,troupe_connections::health=debug";
        assert!(is_logged!(health, "troupe_gateway::health::probe", Level::DEBUG));
        assert!(!is_logged!(health, "troupe_gateway::upstream", Level::DEBUG));
        assert!(is_logged!(
            "troupe_actors::cluster::link=debug",
            "troupe_cluster::link",
            Level::DEBUG
        ));
        assert!(is_logged!(
            "troupe_actors=debug",
            "troupe_models::speech",
            Level::DEBUG
        ));
        assert!(!is_logged!(
            "info,troupe_actors=off",
            "troupe_runtime::store",
            Level::ERROR
        ));
    }
}
