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

/// The filter for this text of the settings.
pub fn parse(settings: &str) -> EnvFilter {
    // The later of two directives for one module counts.
    let directives: Vec<&str> = settings.split(',').map(str::trim).collect();
    let filter = format!("{LIBRARIES_FILTER},{},{PRIVACY_FILTER}", directives.join(","));
    EnvFilter::try_new(filter).unwrap_or_else(|_| EnvFilter::new("info"))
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
        assert!(is_logged!("debug", "troupe_connections::upstream", Level::DEBUG));
        assert!(!is_logged!("info", "troupe_connections::upstream", Level::DEBUG));
    }

    #[test]
    fn a_module_has_its_own_level() {
        let filter = "info, troupe_connections::health=debug";
        assert!(is_logged!(
            filter,
            "troupe_connections::health::prober",
            Level::DEBUG
        ));
        assert!(!is_logged!(filter, "troupe_connections::upstream", Level::DEBUG));
    }
}
