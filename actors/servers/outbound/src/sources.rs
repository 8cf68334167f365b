//! The sources of settings and secrets for connections. They are traits, so that tests and benchmarks of connections
//! need neither the registry nor the vault.

use std::sync::Arc;
use std::time::Duration;

use crate::{ConnectOptions, EraPolicy, PersonalProcess};
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use secrecy::SecretString;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{Accounts, ServerName, Sharing, Transport};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;

/// The settings of a registered server that a connection needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisteredServer {
    /// Whether connections to it are allowed.
    pub enabled: bool,
    /// The transport with references to secrets.
    pub transport: Option<Transport>,
    /// Maximum number of calls in flight over one connection; `None` for the node's limit.
    pub calls_max: Option<u32>,
    /// The time of the last request for a restart.
    pub restarted_at: Option<Timestamp>,
}

/// A change of the registered servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServerChange {
    One(ServerName),
    /// Possibly any server: changes were missed.
    Any,
}

/// A change of secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretChange {
    /// The secret with this name.
    One(SecretName),
    /// Possibly any secret: changes were missed.
    Any,
}

impl SecretChange {
    /// Whether a transport refers to a changed secret.
    pub fn concerns(&self, transport: &Transport) -> bool {
        let secrets = transport.secrets();
        match self {
            Self::One(name) => secrets.contains(name),
            Self::Any => !secrets.is_empty(),
        }
    }
}

/// Whose own processes of a command are placed in shares, apart from its first process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeopleInShares {
    None,
    /// The node's administrator has the node's home.
    FurtherPeople,
    Everybody,
}

/// The registered servers.
pub trait ServerSource: Send + Sync + 'static {
    /// The server with this name, from memory.
    fn find(&self, name: &ServerName) -> Option<RegisteredServer>;

    /// When the server was registered. It tells a server from a removed one with the same name.
    fn registered_at(&self, _name: &ServerName) -> Option<Timestamp> {
        None
    }

    /// Which users share a connection to this server. With separate accounts, a connection is for one principal.
    fn sharing(&self, name: &ServerName) -> Sharing;

    /// What each person but the node's administrator gets of a command, if they have their own processes.
    fn personal_process(&self, _name: &ServerName) -> Option<Arc<PersonalProcess>> {
        None
    }

    fn people_in_shares(&self, _name: &ServerName) -> PeopleInShares {
        PeopleInShares::None
    }

    /// Whether Troupe decides what callers share: the server was registered without a choice.
    fn has_default_sharing(&self, _name: &ServerName) -> bool {
        false
    }

    /// Whether a principal's clients without a window or session use the same process, whatever their capabilities are.
    fn has_one_process_per_principal(&self, _name: &ServerName) -> bool {
        false
    }

    /// Whether each window gets its own session by default, if this server issues session IDs.
    fn has_session_per_window(&self, _name: &ServerName) -> bool {
        false
    }

    /// Whether this server still lacks today's defaults, during a rolling upgrade.
    fn awaits_migration(&self, _name: &ServerName) -> bool {
        false
    }

    /// Whose account at this server is used for calls.
    fn accounts(&self, _name: &ServerName) -> Accounts {
        Accounts::Shared
    }

    /// The audience of tokens for this server, if tokens of callers are exchanged for it.
    fn token_audience(&self, _name: &ServerName) -> Option<String> {
        None
    }

    /// Whether tokens of callers are exchanged for any server.
    fn has_token_audiences(&self) -> bool {
        false
    }

    fn connect_options(&self, _name: &ServerName) -> ConnectOptions {
        ConnectOptions::default()
    }

    /// The name of a server's folder.
    fn folder(&self, name: &ServerName) -> String {
        name.to_string()
    }

    /// Whether a folder belongs to a server, or to one that can be restored.
    fn keeps_folder(&self, _folder: &str) -> bool {
        false
    }

    /// A part of the options, for each call.
    fn has_one_process(&self, name: &ServerName) -> bool {
        self.connect_options(name).has_one_process
    }

    /// A part of the options, for each call.
    fn era_policy(&self, name: &ServerName) -> EraPolicy {
        self.connect_options(name).era_policy
    }

    /// The start timeout in the entry of this server.
    fn start_timeout(&self, _name: &ServerName) -> Option<Duration> {
        None
    }

    /// The timeout of a call to this server, if its entry has one: for all calls, or for the `tool` that is called.
    fn call_timeout(&self, _name: &ServerName, _tool: &dyn Fn() -> Option<String>) -> Option<Duration> {
        None
    }

    /// The time after which a call of the `tool` is answered early, if the server's entry has one.
    fn answer_within(&self, _name: &ServerName, _tool: &dyn Fn() -> Option<String>) -> Option<Duration> {
        None
    }

    /// The changes from now on.
    fn changes(&self) -> BoxStream<'static, ServerChange>;
}

/// Why a secret is not available.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretFailure {
    pub code: Code,
    pub reason: Box<Failure>,
}

/// Replaces the references in templates by secrets.
pub trait SecretSource: Send + Sync + 'static {
    /// The text with all secrets in place of their references.
    fn resolve<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>>;

    /// The changes of secrets from now on.
    fn secret_changes(&self) -> BoxStream<'static, SecretChange> {
        Box::pin(futures::stream::pending())
    }

    /// The stored login at this server; `None` if there was none.
    fn login<'a>(
        &'a self,
        _server: &'a ServerName,
    ) -> BoxFuture<'a, Result<Option<SecretString>, SecretFailure>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Stores a login. With `in_place_of`, it replaces only that login, and fails for another one with
    /// [`Code::WriteConflict`].
    fn store_login<'a>(
        &'a self,
        server: &'a ServerName,
        _login: SecretString,
        _in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        let failure = SecretFailure {
            code: Code::StoreUnavailable,
            reason: Failure::described(format!("logins at {server} cannot be stored")).into(),
        };
        Box::pin(std::future::ready(Err(failure)))
    }

    /// Whether there is a secret with this name, from memory.
    fn contains(&self, _secret: &SecretName) -> bool {
        false
    }

    /// Whether the stored accounts at a server were given for the origin of this transport.
    fn has_accounts_for(&self, server: &ServerName, transport: &Transport) -> bool;

    /// The text with all secrets in place of their references, including those of accounts.
    fn resolve_for_account<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        self.resolve(template, deadline)
    }

    /// Stores a secret of an account; `in_place_of` as for [`store_login`](Self::store_login).
    fn store_for_account<'a>(
        &'a self,
        secret: &'a SecretName,
        _value: SecretString,
        _in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        let failure = SecretFailure {
            code: Code::StoreUnavailable,
            reason: Failure::described(format!("the secret {secret} cannot be stored")).into(),
        };
        Box::pin(std::future::ready(Err(failure)))
    }

    /// The OpenAPI document or the gRPC descriptors of a server, whose entry contains the digest.
    fn document<'a>(
        &'a self,
        server: &'a ServerName,
        digest: &'a str,
    ) -> BoxFuture<'a, Result<Arc<str>, SecretFailure>> {
        let failure = SecretFailure {
            code: Code::StoreUnavailable,
            reason: Failure::described(format!("the document {digest} of {server} is not stored")).into(),
        };
        Box::pin(std::future::ready(Err(failure)))
    }
}
