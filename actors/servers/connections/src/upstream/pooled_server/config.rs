//! The settings of a server as one connection follows them.

use std::time::Duration;

use parking_lot::Mutex;
use troupe_policy::CallGate;
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::time::Timestamp;

use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::transport::endpoint::is_process;
use troupe_outbound::ConnectOptions;

use sha2::{Digest, Sha256};
use troupe_outbound::sources::ServerSource;

pub(in crate::upstream) struct ServerConfig {
    pub transport: Mutex<Transport>,
    pub options: Mutex<ConnectOptions>,
    /// The start timeout in the server's entry.
    pub start_timeout: Mutex<Option<Duration>>,
    /// The last requested restart that this connection has carried out.
    pub restarted_at: Mutex<Option<Timestamp>>,
    /// Fingerprint of the secrets that the current connection uses.
    pub secrets_in_use: Mutex<Option<u64>>,
}

impl ServerConfig {
    pub fn new(
        servers: &dyn ServerSource,
        name: &ServerName,
        options: ConnectOptions,
        transport: Transport,
    ) -> Self {
        Self {
            transport: Mutex::new(transport),
            options: Mutex::new(options),
            start_timeout: Mutex::new(servers.start_timeout(name)),
            restarted_at: Mutex::new(servers.find(name).and_then(|server| server.restarted_at)),
            secrets_in_use: Mutex::default(),
        }
    }

    /// The options that the server's entry gives a connection with this identity.
    pub fn options_for(
        servers: &dyn ServerSource,
        name: &ServerName,
        identity: &ConnectionIdentity,
        gate: &CallGate,
    ) -> ConnectOptions {
        let mut options = servers.connect_options(name);
        if identity.is_of_further_person(gate) {
            options.personal = servers.personal_process(name);
        }
        if options.personal.is_some() && identity.is_one_client() {
            options.has_one_process = false;
            options.declares_roots = false;
        }
        options
    }

    /// Whether Troupe implements the server from an OpenAPI document or gRPC descriptors.
    pub fn is_described(&self) -> bool {
        self.transport.lock().is_described()
    }

    /// Whether the server is a child process of the node that runs it.
    pub fn is_process(&self) -> bool {
        is_process(&self.transport.lock())
    }

    /// Whether a restart was requested after the last one that this connection carried out. Returns `true` once per
    /// restart.
    pub fn is_restart_due(&self, restarted_at: Option<Timestamp>) -> bool {
        let mut followed = self.restarted_at.lock();
        let is_due = restarted_at > *followed;
        if is_due {
            *followed = restarted_at;
        }
        is_due
    }

    pub fn settings_digest(&self) -> String {
        let transport = serde_json::to_string(&*self.transport.lock()).unwrap_or_default();
        let options = self.options.lock().clone();
        let restarted_at = *self.restarted_at.lock();
        hex::encode(Sha256::digest(format!(
            "{transport} {options:?} {restarted_at:?}"
        )))
    }
}
