//! Converts the log filter of the settings for the logger.

use tracing_subscriber::{EnvFilter, filter::LevelFilter};

/// Libraries that log only if the filter names them. openraft repeats several errors per second while a follower is down, without
/// the reason, which [`troupe_cluster`] logs once; ractor_cluster warns about each connection that a stopping node
/// closes; rmcp logs login responses of servers at `debug`; rustls_platform_verifier logs an error for each rejected certificate,
/// which the failed request reports, too; genai logs the responses of providers, which may quote conversations.
const LIBRARIES_FILTER: &str =
    "openraft=off,ractor=warn,ractor_cluster=error,rmcp=info,rustls_platform_verifier=off,genai=off";

/// Overrides the settings: this module logs whole messages between nodes, with the arguments and results of calls.
const PRIVACY_FILTER: &str = "ractor_cluster::net::session=error";

/// Modules that write log lines, by their names in earlier releases and their later names. Filters may use either.
const MOVED_MODULES: &[(&str, &str)] = &[
    ("troupe::cli::connect::members", "troupe::cli::members"),
    ("troupe_actors::access", "troupe_gateway::access"),
    ("troupe_actors::acme", "troupe_certificates"),
    ("troupe_actors::audit", "troupe_gateway::audit"),
    ("troupe_actors::backup", "troupe_backup"),
    ("troupe_actors::builtin", "troupe_assistant::builtin"),
    ("troupe_actors::catalog", "troupe_catalog"),
    ("troupe_actors::cluster", "troupe_cluster"),
    ("troupe_actors::conversation", "troupe_assistant::conversation"),
    ("troupe_actors::documents", "troupe_assistant::documents"),
    ("troupe_actors::events", "troupe_monitoring::events"),
    ("troupe_actors::glazyr", "troupe_assistant::screen"),
    ("troupe_actors::health", "troupe_gateway::health"),
    ("troupe_actors::history", "troupe_monitoring::history"),
    ("troupe_actors::language_model", "troupe_language_model"),
    ("troupe_actors::pipeline", "troupe_models"),
    ("troupe_actors::registry", "troupe_gateway::registry"),
    ("troupe_actors::router", "troupe_assistant::router"),
    ("troupe_actors::runtime", "troupe_runtime"),
    ("troupe_actors::session", "troupe_gateway::session"),
    ("troupe_actors::setup", "troupe_setup"),
    ("troupe_actors::store", "troupe_store"),
    ("troupe_actors::upstream", "troupe_gateway::upstream"),
    ("troupe_actors::vault", "troupe_gateway::vault"),
    ("troupe_assistant::chat", "troupe_chat"),
    (
        "troupe_assistant::conversation::unwritten",
        "troupe_assistant::conversation::write_failures",
    ),
    ("troupe_cluster::dispatcher::host", "troupe_cluster::host"),
    ("troupe_edge::api", "troupe_edge_api::rest"),
    ("troupe_edge::api", "troupe_edge_api::rest::access"),
    ("troupe_edge::api", "troupe_edge_api::rest::servers"),
    ("troupe_edge::everywhere::closing", "troupe_edge::state::closing"),
    ("troupe_edge::everywhere", "troupe_edge_api::everywhere"),
    ("troupe_edge::listener", "troupe_edge::port::listener"),
    ("troupe_edge_api::everywhere::history", "troupe_removal::handover"),
    ("troupe_edge_api::rest::personal_data", "troupe_removal::erasure"),
    ("troupe_edge::live", "troupe_edge_api::live"),
    ("troupe_edge::openai", "troupe_edge_openai"),
    ("troupe_edge::peer::server", "troupe_edge::port::peers"),
    ("troupe_edge::tls", "troupe_edge::certificates"),
    ("troupe_edge::tls", "troupe_edge::port::tls"),
    ("troupe_gateway::access", "troupe_identity::access"),
    ("troupe_gateway::access::issuer", "troupe_identity::issuer"),
    ("troupe_gateway::approvals", "troupe_policy::approvals"),
    ("troupe_gateway::audit", "troupe_policy::audit"),
    ("troupe_gateway::call_records", "troupe_policy::call_records"),
    ("troupe_gateway::grpc", "troupe_adapters::grpc"),
    ("troupe_gateway::guards", "troupe_policy::guards"),
    ("troupe_gateway::health", "troupe_connections::health"),
    ("troupe_gateway::limits", "troupe_limits"),
    ("troupe_gateway::registry", "troupe_registry"),
    ("troupe_gateway::secret_sources", "troupe_secrets::secret_sources"),
    ("troupe_gateway::session::gateway", "troupe_calls::gateway"),
    ("troupe_gateway::session", "troupe_calls::gateway"),
    ("troupe_gateway::session", "troupe_calls::sessions"),
    ("troupe_gateway::upstream", "troupe_connections::upstream"),
    ("troupe_gateway::vault", "troupe_secrets::vault"),
    ("troupe_runtime::directory", "troupe_runtime::actor::directory"),
    ("troupe_runtime::metrics", "troupe_runtime::actor::record"),
    ("troupe_runtime::supervisor", "troupe_runtime::actor::supervisor"),
    ("troupe_runtime::store", "troupe_store"),
    ("troupe_assistant::calls", "troupe_tool_calls"),
    ("troupe_assistant::router", "troupe_router"),
    ("troupe_assistant::screen", "troupe_glazyr"),
    ("troupe_assistant::documents", "troupe_documents"),
    ("troupe_assistant::conversation", "troupe_conversation"),
    ("troupe_assistant::builtin", "troupe_builtin"),
    ("troupe_chat", "troupe_providers"),
    ("troupe_language_model", "troupe_provider_registry"),
    ("troupe_llm", "troupe_embedded_llm"),
    ("troupe_models", "troupe_multimodal"),
    (
        "troupe_connections::upstream::credentials::oauth",
        "troupe_logins",
    ),
    (
        "troupe_connections::upstream::lifecycle::orphans",
        "troupe_processes::orphans",
    ),
    (
        "troupe_connections::upstream::transport::stdio::server_files",
        "troupe_processes::server_files",
    ),
    (
        "troupe_connections::upstream::transport::stdio::bundle",
        "troupe_packages::bundle",
    ),
    (
        "troupe_connections::upstream::transport::stdio::installations",
        "troupe_packages::installations",
    ),
    (
        "troupe_connections::upstream::transport::stdio::package_locks",
        "troupe_packages::package_locks",
    ),
    (
        "troupe_connections::upstream::transport::stdio::sandboxed::installed",
        "troupe_packages::installed",
    ),
    ("troupe_policy::kept::upkeep", "troupe_policy::kept::actor"),
    (
        "troupe_policy::call_records::notes",
        "troupe_policy::call_records::journal",
    ),
    ("troupe_limits::shared", "troupe_limits::context"),
    (
        "troupe_policy::call_records::shared",
        "troupe_policy::call_records::context",
    ),
    ("troupe_conversation::keeper", "troupe_conversation::reconciler"),
    ("troupe_conversation::shared", "troupe_conversation::context"),
    (
        "troupe_documents::vector_upkeep",
        "troupe_documents::vector_reconciler",
    ),
    (
        "troupe_connections::health::keeper",
        "troupe_connections::health::reconciler",
    ),
    (
        "troupe_connections::upstream::placed::keeping",
        "troupe_connections::upstream::placed::pinning",
    ),
    (
        "troupe_connections::upstream::call::lists::handle",
        "troupe_connections::upstream::pool::list_news",
    ),
    (
        "troupe_connections::upstream::call::lists::stored",
        "troupe_connections::upstream::stored_lists",
    ),
    (
        "troupe_connections::upstream::call::pooled_server",
        "troupe_connections::upstream::pooled_server",
    ),
    (
        "troupe_connections::upstream::credentials::account::exchange",
        "troupe_connections::upstream::pool::token_exchange",
    ),
    (
        "troupe_connections::upstream::placed::finishing",
        "troupe_connections::upstream::pool::finishing",
    ),
    (
        "troupe_connections::upstream::placed::host",
        "troupe_connections::upstream::host",
    ),
    (
        "troupe_connections::upstream::placed::remote",
        "troupe_connections::upstream::remote",
    ),
    (
        "troupe_connections::upstream::session::store",
        "troupe_connections::upstream::pool::sessions",
    ),
    (
        "troupe_connections::upstream::session::usage",
        "troupe_connections::upstream::pooled_server::session_use",
    ),
    (
        "troupe_connections::upstream::to_client::watch",
        "troupe_connections::upstream::watch",
    ),
    (
        "troupe_calls::gateway::client_lists",
        "troupe_calls::gateway::listings::client_lists",
    ),
    ("troupe_placement::keeper", "troupe_placement::reconciler"),
    ("troupe_placement::shared", "troupe_placement::context"),
    ("troupe_policy::kept", "troupe_policy::stored_results"),
    (
        "troupe_conversation::actor",
        "troupe_conversation::service::actor",
    ),
    (
        "troupe_conversation::context",
        "troupe_conversation::service::context",
    ),
    (
        "troupe_conversation::ephemeral",
        "troupe_conversation::service::ephemeral",
    ),
    (
        "troupe_conversation::reconciler",
        "troupe_conversation::service::reconciler",
    ),
    (
        "troupe_conversation::replacing",
        "troupe_conversation::service::replacing",
    ),
    (
        "troupe_conversation::responding",
        "troupe_conversation::service::responding",
    ),
    (
        "troupe_conversation::saving",
        "troupe_conversation::service::saving",
    ),
    (
        "troupe_conversation::watch",
        "troupe_conversation::service::watch",
    ),
    (
        "troupe_conversation::write_failures",
        "troupe_conversation::service::steps::write_failures",
    ),
    (
        "troupe_packages::bundle",
        "troupe_packages::installations::bundle",
    ),
    ("troupe_processes::orphans", "troupe_processes::process::orphans"),
    (
        "troupe_conversation::work",
        "troupe_conversation::storage::contents",
    ),
];

/// The filter for this text of the settings.
pub fn parse(settings: &str) -> EnvFilter {
    // The later of two directives for one module counts. Two former names may lead to one module: the longer name must win.
    let mut directives: Vec<(&str, &str)> = settings.split(',').map(split_after_module).collect();
    directives.sort_by_key(|(module, _)| module.len());
    let mut filter = LIBRARIES_FILTER.to_owned();
    for (module, rest) in directives {
        for name in later_names(module) {
            filter.push_str(&format!(",{name}{rest}"));
        }
    }
    EnvFilter::try_new(format!("{filter},{PRIVACY_FILTER}")).unwrap_or_else(|_| EnvFilter::new("info"))
}

/// The module of a directive, and the rest. A level alone has no module.
fn split_after_module(directive: &str) -> (&str, &str) {
    let directive = directive.trim();
    if directive.parse::<LevelFilter>().is_ok() {
        return ("", directive);
    }
    directive.split_at(directive.find(['=', '[']).unwrap_or(directive.len()))
}

/// This name, and the later names of the modules that it covered.
fn later_names(module: &str) -> Vec<String> {
    let mut names = vec![module.to_owned()];
    for (former, later) in MOVED_MODULES {
        if let Some(inner) = module.strip_prefix(former) {
            names.extend(later_names(&format!("{later}{inner}")));
        } else if former.starts_with(module) && !later.starts_with(module) {
            names.extend(later_names(later));
        }
    }
    names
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
    fn module_names_of_version_0_1_still_work() {
        let health = "info,troupe_actors::health=debug";
        assert!(is_logged!(
            health,
            "troupe_connections::health::prober",
            Level::DEBUG
        ));
        assert!(!is_logged!(health, "troupe_connections::upstream", Level::DEBUG));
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
            "troupe_store",
            Level::ERROR
        ));
    }

    #[test]
    fn module_names_of_version_0_5_still_work() {
        let placed = "info,troupe_connections::upstream::placed=debug";
        assert!(is_logged!(
            placed,
            "troupe_connections::upstream::remote::relay",
            Level::DEBUG
        ));
        assert!(!is_logged!(
            placed,
            "troupe_connections::upstream::stored_lists",
            Level::DEBUG
        ));
    }

    #[test]
    fn module_names_of_version_0_3_still_work() {
        let gateway = "info,troupe_gateway=debug";
        assert!(is_logged!(gateway, "troupe_limits::owner", Level::DEBUG));
        assert!(!is_logged!(gateway, "troupe_edge::auth", Level::DEBUG));
        let access = "info,troupe_gateway::access=debug";
        assert!(is_logged!(access, "troupe_identity::issuer::keys", Level::DEBUG));
        let calls = "info,troupe_gateway::upstream::call=debug";
        assert!(is_logged!(
            calls,
            "troupe_connections::upstream::call",
            Level::DEBUG
        ));
        assert!(!is_logged!(
            calls,
            "troupe_connections::upstream::log",
            Level::DEBUG
        ));
        let guards = "info,troupe_edge::api::guards=debug";
        assert!(is_logged!(
            guards,
            "troupe_edge_api::rest::access::guards",
            Level::DEBUG
        ));
        assert!(!is_logged!(
            guards,
            "troupe_edge_api::rest::access::accounts",
            Level::DEBUG
        ));
        let edge = "info,troupe_edge=debug,troupe_edge::openai=off";
        assert!(is_logged!(edge, "troupe_edge_api::rest", Level::DEBUG));
        assert!(!is_logged!(edge, "troupe_edge_openai::turn", Level::ERROR));
    }

    #[test]
    fn module_names_of_version_0_4_still_work() {
        let assistant = "info,troupe_assistant=debug";
        assert!(is_logged!(assistant, "troupe_router", Level::DEBUG));
        assert!(is_logged!(
            assistant,
            "troupe_conversation::reconciler",
            Level::DEBUG
        ));
        assert!(!is_logged!(assistant, "troupe_multimodal", Level::DEBUG));
        let renamed_twice = "info,troupe_policy::kept::upkeep=debug";
        assert!(is_logged!(
            renamed_twice,
            "troupe_policy::stored_results::actor",
            Level::DEBUG
        ));
        assert!(is_logged!(
            "info,troupe_connections=debug",
            "troupe_packages::bundle",
            Level::DEBUG
        ));
    }

    #[test]
    fn the_longer_of_two_former_names_wins_in_any_order() {
        let filter = "troupe_gateway::vault=off,troupe_gateway=debug";
        assert!(!is_logged!(filter, "troupe_secrets::vault", Level::ERROR));
        assert!(is_logged!(filter, "troupe_registry", Level::DEBUG));
    }

    #[test]
    fn no_move_leads_to_itself() {
        for (former, later) in MOVED_MODULES {
            assert!(!later.starts_with(former), "{former}");
        }
    }
}
