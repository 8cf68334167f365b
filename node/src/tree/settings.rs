//! Converts the configuration to the settings of the actors.

use std::{path::Path, sync::Arc, time::Duration};

use secrecy::ExposeSecret;
use troupe_backup::ScheduleSettings;
use troupe_calls::SessionLimits;
use troupe_cluster::ClusterSettings;
use troupe_cluster::identity::{JoinSecretSource, JoinSecrets};
use troupe_config::AutoSwitch;
use troupe_config::{
    ClusterConfig, Config, ConfigError, OauthConfig, read_key_file, read_passphrase_file, read_secret_file,
};
use troupe_connections::health::HealthSettings;
use troupe_connections::upstream::{StoredLists, StoredSessions, TokenExchange, UpstreamSettings};
use troupe_conversation::{ApprovalPolicy, ConversationSettings, TurnLimits};
use troupe_edge_api::rest::access::accounts::CALLBACK_PATH;
use troupe_identity::issuer::{IssuerSettings, OwnClient, ProviderKind};
use troupe_outbound::sources::ServerSource;
use troupe_packages::installations::Installations;
use troupe_packages::package_locks::PackageLocks;
use troupe_packages::project::ProjectStore;
use troupe_policy::PolicyHandle;
use troupe_policy::stored_results::ResultsSettings;
use troupe_processes::process::ProcessLimits;
use troupe_processes::process::orphans::OrphanGuard;
use troupe_processes::server_files::ServerFiles;
use troupe_runtime::RestartIntensity;
use troupe_sandbox::{Launcher, OWN_PROGRAM};
use troupe_secrets::vault::{ClusterKey, KeySource};
use url::Url;

/// Restart limits of the root's children.
pub fn intensity(config: &Config) -> RestartIntensity {
    RestartIntensity {
        restarts_max: u32::try_from(config.runtime.restarts_max.get()).unwrap_or(u32::MAX),
        within: config.runtime.restart_window_ms.millis(),
    }
}

/// Limits of long calls.
pub fn kept(config: &Config) -> ResultsSettings {
    ResultsSettings {
        calls_per_caller_max: config.upstream.long_calls_per_caller_max.count(),
        retention: config.upstream.long_call_result_age_ms_max.millis(),
    }
}

/// The authorization servers whose accounts are accepted.
///
/// # Errors
/// When the file with a client's secret cannot be read.
pub fn issuers(config: &Config) -> Result<Vec<IssuerSettings>, ConfigError> {
    let Some(url) = config.public_url() else {
        return Ok(Vec::new());
    };
    let servers = config.oauth.servers();
    let settings = servers.map(|(issuer, server)| -> Result<IssuerSettings, ConfigError> {
        let provider = server.provider_of(&issuer);
        Ok(IssuerSettings {
            issuer: server.issuer.as_str().to_owned(),
            url: url.clone(),
            one_resource: config.oauth.one_resource,
            client: own_client(server, &provider, &url)?,
            provider,
            audience: Some(server.audience.clone()).filter(|audience| !audience.is_empty()),
            subject_claim: server.subject_claim.clone(),
            name_claim: server.name_claim.clone(),
            role_claim: server.role_claim.clone(),
            group_claim: server.group_claim.clone(),
            group_prefix: server.group_prefix.clone(),
            rule_claims: server.rule_claims.clone(),
            users: server.users.clone(),
            operators: server.operators.clone(),
            admins: server.admins.clone(),
            introspection: server.introspection,
            introspection_age: server.introspection_age(),
            mcp_client_ids: server.mcp_client_ids.clone(),
        })
    });
    settings.collect()
}

/// Troupe as a client of an authorization server, if it is registered there.
fn own_client(
    server: &OauthConfig,
    provider: &ProviderKind,
    public_url: &Url,
) -> Result<Option<OwnClient>, ConfigError> {
    let secret = read_key_file("oauth.client_secret_file", &server.client_secret_file)?;
    if server.client_id.is_empty() {
        return Ok(None);
    }
    let mut redirect_uri = public_url.clone();
    let path = public_url.path().trim_end_matches('/');
    redirect_uri.set_path(&format!("{path}{CALLBACK_PATH}"));
    Ok(Some(OwnClient {
        id: server.client_id.clone(),
        secret,
        redirect_uri,
        scopes: if server.scopes.is_empty() {
            vec![provider.scope_default().to_owned()]
        } else {
            server.scopes.clone()
        },
    }))
}

/// The authorization server that exchanges tokens of callers for tokens of servers, if Troupe is a client there.
///
/// # Errors
/// When the file with the client's secret cannot be read.
pub fn token_exchange(config: &Config) -> Result<Option<TokenExchange>, ConfigError> {
    let oauth = &config.oauth;
    if oauth.issuer.get().is_none() || oauth.client_id.is_empty() {
        return Ok(None);
    }
    Ok(Some(TokenExchange {
        issuer: oauth.issuer.as_str().to_owned(),
        client_id: oauth.client_id.clone(),
        client_secret: read_key_file("oauth.client_secret_file", &oauth.client_secret_file)?,
    }))
}

/// Settings of links, log, leases and failure detection.
pub fn cluster(config: &ClusterConfig) -> ClusterSettings {
    let mut settings = config.timing().settings();
    settings.link.window_bytes = u32::try_from(config.link_window_bytes.get()).unwrap_or(u32::MAX);
    settings.link.redial_ms_max = config.backoff_ms_max.get();
    settings.log.voters_max = config.voters_max.count();
    settings.log.replace_voter_after = config.voter_replace_ms.millis();
    settings.log.snapshot_every_entries = config.snapshot_entries.get();
    settings
}

/// The secrets for joining without a join string, if enabled. The file is read each time.
pub fn join_secrets(config: &ClusterConfig) -> Option<JoinSecretSource> {
    let file = config.join_secret_file.clone();
    (!file.is_empty()).then(|| {
        JoinSecretSource::new(move || {
            let text =
                read_secret_file("cluster.join_secret_file", &file).map_err(|error| error.to_string())?;
            let secrets = text.expose_secret().parse::<JoinSecrets>();
            secrets.map_err(|error| format!("cannot use {file} (cluster.join_secret_file): {error}"))
        })
    })
}

/// Connections to servers. `data` is the data folder.
pub fn upstreams(
    config: &Config,
    data: &Path,
    package_locks: PackageLocks,
    projects: ProjectStore,
    stored_lists: StoredLists,
    sessions: StoredSessions,
    servers: Arc<dyn ServerSource>,
) -> UpstreamSettings {
    let settings = &config.upstream;
    let mut launcher = Launcher::new(OWN_PROGRAM.into(), data, settings.sandbox_proxy);
    launcher
        .confiner
        .hide(config.secret_paths(), troupe_machine::login_folder());
    UpstreamSettings {
        message_bytes_max: settings.message_bytes_max.count(),
        calls_in_flight_max: settings.calls_in_flight_max.count(),
        call_timeout_ms: settings.call_timeout_ms.get(),
        call_duration_ms_max: settings.call_duration_ms_max.get(),
        start_timeout_ms: settings.start_timeout_ms.get(),
        probe_timeout_ms: settings.probe_timeout_ms.get(),
        stop_timeout_ms: settings.stop_timeout_ms.get(),
        restart_wait_ms_max: settings.restart_wait_ms_max.get(),
        backoff_ms_max: settings.backoff_ms_max.get(),
        list_age_ms_max: settings.list_age_ms_max.get(),
        connections_per_server_max: settings.connections_per_server_max.get().map(|max| max as usize),
        move_back_after_ms: settings.move_back_after_ms.get(),
        hang_timeout_ms: Some(settings.hang_timeout_ms.get()).filter(|ms| *ms > 0),
        connection_idle_ms_max: settings.connection_idle_ms_max.get(),
        process_limits: ProcessLimits {
            address_space_bytes_max: unless_zero(settings.process_address_space_bytes_max.get()),
            open_files_max: unless_zero(settings.process_open_files_max.get()),
        },
        orphan_guard: orphan_guard(data),
        installations: Arc::new(Installations::new(data)),
        start_queue: Arc::default(),
        package_locks: Some(Arc::new(package_locks)),
        projects: Some(projects),
        library_age_min: Duration::from_hours(24 * settings.library_age_days_min.get()),
        stored_lists: Some(Arc::new(stored_lists)),
        stored_sessions: Some(Arc::new(sessions)),
        server_files: Some(Arc::new(ServerFiles::new(data, launcher, servers))),
    }
}

fn orphan_guard(data: &Path) -> Option<Arc<OrphanGuard>> {
    let guard = std::env::current_exe().and_then(|program| OrphanGuard::new(data, program));
    match guard {
        Ok(guard) => Some(Arc::new(guard)),
        Err(error) => {
            tracing::warn!(%error, "cannot start the cleanup process. If this node crashes, its MCP server processes keep running");
            None
        }
    }
}

fn unless_zero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}

pub fn conversations(config: &Config, access: PolicyHandle) -> ConversationSettings {
    let settings = &config.conversation;
    ConversationSettings {
        // A little less than the caller waits, so that the caller receives the result of the turn.
        turn_within: settings.turn_timeout_ms.millis().mul_f32(0.98),
        limits: TurnLimits {
            calls_max: settings.calls_max.count(),
            replies_max: u32::try_from(settings.replies_max.get()).unwrap_or(u32::MAX),
            tokens_max: settings.tokens_max.get(),
            approval_expires_after: settings.approval_timeout_ms.millis(),
        },
        approval: ApprovalPolicy {
            via: None,
            allowed_tools: Vec::new(),
            allowed_for_good: Vec::new(),
            changing: settings.approval,
            rules: settings.approval_rules.clone(),
            confirms_urls: settings.confirm_urls != AutoSwitch::Off,
            access,
        },
        context_tokens_max: settings.context_tokens_max.count(),
        active_max: settings.active_max.count(),
        saved_max: settings.saved_max.count(),
        retention: settings.age_ms_max.get().map(std::time::Duration::from_millis),
    }
}

pub fn health(config: &Config) -> HealthSettings {
    HealthSettings {
        probe_interval: config.health.probe_interval_ms.millis(),
        probe_timeout: config.health.probe_timeout_ms.millis(),
        slow_from: config.health.slow_from_ms.millis(),
    }
}

/// Legacy MCP clients' sessions.
pub fn sessions(config: &Config) -> SessionLimits {
    SessionLimits {
        sessions_max: config.mcp.sessions_max.count(),
        idle_ms_max: config.mcp.session_idle_timeout_ms.get(),
        ..SessionLimits::default()
    }
}

/// The source of the vault's key.
pub fn vault_key(config: &Config, cluster_key: &[u8; 32]) -> Result<KeySource, ConfigError> {
    let file = config.vault.passphrase_file.as_str();
    if file.is_empty() {
        return Ok(KeySource::Cluster(ClusterKey::new(*cluster_key)));
    }
    Ok(KeySource::Passphrase(read_passphrase_file(
        "vault.passphrase_file",
        file,
    )?))
}

/// Folder and schedule of this node's own backups, if enabled.
///
/// # Errors
/// When the file with the passphrase cannot be read.
pub fn scheduled_backups(config: &Config) -> Result<Option<ScheduleSettings>, ConfigError> {
    let backup = &config.backup;
    if backup.folder.is_empty() {
        return Ok(None);
    }
    Ok(Some(ScheduleSettings {
        folder: backup.folder.clone().into(),
        interval: backup.interval_ms.millis(),
        files_max: backup.files_max.count(),
        without_documents: !backup.documents,
        passphrase: (!backup.passphrase_file.is_empty())
            .then(|| read_passphrase_file("backup.passphrase_file", &backup.passphrase_file))
            .transpose()?,
    }))
}
