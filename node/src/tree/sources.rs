//! Registry and vault, as connections to servers use them.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt, future::BoxFuture, stream::BoxStream};
use secrecy::SecretString;
use tokio_stream::wrappers::BroadcastStream;
use troupe_adapters::openapi::{DescriptionStore, DocumentError};
use troupe_outbound::sources::{
    PeopleInShares, RegisteredServer, SecretChange, SecretFailure, SecretSource, ServerChange, ServerSource,
};
use troupe_outbound::{ConnectOptions, EraPolicy, FilePersistence, PersonalProcess};
use troupe_protocol::failure::{Failure, FailureRemedy};
use troupe_protocol::{
    access::{SecretName, SecretTemplate},
    error::{Code, Coded},
    server::{Accounts, ServerName, Sharing, Transport},
    time::Timestamp,
};
use troupe_registry::{RegistryEvent, RegistryHandle};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_secrets::vault::{VaultError, VaultHandle};

/// Timeout for reading a login from the vault.
const LOGIN_READ_TIMEOUT: Duration = Duration::from_secs(10);

pub struct RegisteredServers(pub RegistryHandle);

impl ServerSource for RegisteredServers {
    fn find(&self, name: &ServerName) -> Option<RegisteredServer> {
        let entry = self.0.view().get(name.as_str())?;
        let operation = &entry.operation;
        Some(RegisteredServer {
            enabled: operation.enabled,
            transport: operation.transport.clone(),
            calls_max: operation.calls_max,
            restarted_at: operation.restarted_at,
        })
    }

    fn registered_at(&self, name: &ServerName) -> Option<Timestamp> {
        let view = self.0.load();
        view.entry(name.as_str()).map(|entry| entry.created_at)
    }

    fn sharing(&self, name: &ServerName) -> Sharing {
        let view = self.0.load();
        let Some(entry) = view.entry(name.as_str()) else {
            return Sharing::Shared;
        };
        match entry.operation.accounts {
            Accounts::Shared => entry.operation.sharing,
            Accounts::Personal => Sharing::PerPrincipal,
        }
    }

    fn personal_process(&self, name: &ServerName) -> Option<Arc<PersonalProcess>> {
        self.0.personal_process(name)
    }

    fn people_in_shares(&self, name: &ServerName) -> PeopleInShares {
        self.0.people_in_shares(name)
    }

    fn has_default_sharing(&self, name: &ServerName) -> bool {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.is_some_and(|entry| entry.operation.sharing_chosen == Some(false))
    }

    fn has_one_process_per_principal(&self, name: &ServerName) -> bool {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.is_some_and(|entry| entry.operation.has_one_process_per_principal())
    }

    fn has_session_per_window(&self, name: &ServerName) -> bool {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.is_some_and(|entry| entry.operation.has_session_per_window())
    }

    fn awaits_migration(&self, name: &ServerName) -> bool {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.is_some_and(|entry| entry.operation.awaits_migration())
    }

    fn accounts(&self, name: &ServerName) -> Accounts {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.map(|entry| entry.operation.accounts).unwrap_or_default()
    }

    fn token_audience(&self, name: &ServerName) -> Option<String> {
        let entry = self.0.view().get(name.as_str())?;
        entry.operation.token_audience.clone()
    }

    fn has_token_audiences(&self) -> bool {
        let view = self.0.view();
        let mut servers = view.enabled();
        servers.any(|entry| entry.operation.token_audience.is_some())
    }

    fn connect_options(&self, name: &ServerName) -> ConnectOptions {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry.map_or_else(ConnectOptions::default, |entry| ConnectOptions {
            file_persistence: FilePersistence::All {
                registered_at: entry.created_at,
            },
            ..ConnectOptions::of(&entry.operation)
        })
    }

    fn folder(&self, name: &ServerName) -> String {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry
            .map_or(name.as_str(), |entry| entry.operation.folder_of(name))
            .to_owned()
    }

    fn keeps_folder(&self, folder: &str) -> bool {
        self.0.keeps_folder(folder)
    }

    fn has_one_process(&self, name: &ServerName) -> bool {
        self.0
            .load()
            .entry(name.as_str())
            .is_some_and(|entry| entry.operation.has_one_process())
    }

    fn era_policy(&self, name: &ServerName) -> EraPolicy {
        let view = self.0.load();
        let entry = view.entry(name.as_str());
        entry
            .map(|entry| EraPolicy::of(&entry.operation))
            .unwrap_or_default()
    }

    fn start_timeout(&self, name: &ServerName) -> Option<Duration> {
        let view = self.0.load();
        let start_timeout_ms = view.entry(name.as_str())?.operation.start_timeout_ms;
        start_timeout_ms.map(Duration::from_millis)
    }

    fn call_timeout(&self, name: &ServerName, tool: &dyn Fn() -> Option<String>) -> Option<Duration> {
        let view = self.0.load();
        let operation = &view.entry(name.as_str())?.operation;
        let tool = (!operation.tool_timeouts_ms.is_empty()).then(tool).flatten();
        operation.call_time_max(tool.as_deref())
    }

    fn answer_within(&self, name: &ServerName, tool: &dyn Fn() -> Option<String>) -> Option<Duration> {
        let view = self.0.load();
        let operation = &view.with_long_calls.get(name)?.operation;
        let tool = (!operation.tool_answer_within_ms.is_empty()).then(tool).flatten();
        operation.answer_within(tool.as_deref().unwrap_or_default())
    }

    fn changes(&self) -> BoxStream<'static, ServerChange> {
        let change = |event| match event {
            Ok(
                RegistryEvent::Registered { name }
                | RegistryEvent::Updated { name }
                | RegistryEvent::Removed { name },
            ) => ServerChange::One(name),
            // Several changes at once, or missed changes.
            Ok(RegistryEvent::Imported { .. }) | Err(_) => ServerChange::Any,
        };
        BroadcastStream::new(self.0.subscribe()).map(change).boxed()
    }
}

/// The vault's secrets, and the documents of servers that have one.
pub struct StoredSecrets {
    pub vault: VaultHandle,
    pub documents: DescriptionStore,
    pub registry: RegistryHandle,
}

impl SecretSource for StoredSecrets {
    fn resolve<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        Box::pin(async move {
            if template.secrets().iter().any(is_of_account) {
                return Err(SecretFailure {
                    code: Code::AccountNeeded,
                    reason: "the server requires your own account; run `troupe account connect NAME`".into(),
                });
            }
            self.resolve_for_account(template, deadline).await
        })
    }

    fn contains(&self, secret: &SecretName) -> bool {
        self.vault.contains(secret)
    }

    fn has_accounts_for(&self, server: &ServerName, transport: &Transport) -> bool {
        self.registry
            .soft_deleted()
            .version_at_origin(server, Some(transport))
            .is_some()
    }

    fn resolve_for_account<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        Box::pin(async move {
            let resolved = self.vault.resolve_for(template, "servers", deadline).await;
            resolved.map_err(|error| match &error {
                VaultError::NotFound { name } => SecretFailure {
                    code: error.code(),
                    reason: Failure::described(format!("secret `{name}` does not exist"))
                        .with_remedy(FailureRemedy::SetSecret {
                            name: name.to_string(),
                        })
                        .into(),
                },
                error => failure(error),
            })
        })
    }

    fn store_for_account<'a>(
        &'a self,
        secret: &'a SecretName,
        value: SecretString,
        in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        Box::pin(async move { self.keep(secret.clone(), value, in_place_of).await })
    }

    fn secret_changes(&self) -> BoxStream<'static, SecretChange> {
        let changes = self.vault.changes();
        changes
            .map(|name| name.map_or(SecretChange::Any, SecretChange::One))
            .boxed()
    }

    fn login<'a>(
        &'a self,
        server: &'a ServerName,
    ) -> BoxFuture<'a, Result<Option<SecretString>, SecretFailure>> {
        Box::pin(async move {
            let name = login_secret(server)?;
            if !self.vault.contains(&name) {
                return Ok(None);
            }
            let template = SecretTemplate::of_secret(&name);
            let deadline = Deadline::within(LOGIN_READ_TIMEOUT);
            let read = self.vault.resolve_for(&template, "servers", deadline).await;
            read.map(Some).map_err(|error| failure(&error))
        })
    }

    fn store_login<'a>(
        &'a self,
        server: &'a ServerName,
        login: SecretString,
        in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        Box::pin(async move { self.keep(login_secret(server)?, login, in_place_of).await })
    }

    fn document<'a>(
        &'a self,
        server: &'a ServerName,
        digest: &'a str,
    ) -> BoxFuture<'a, Result<Arc<str>, SecretFailure>> {
        let documents = self.documents.clone();
        let server = server.clone();
        let digest = digest.to_owned();
        Box::pin(async move {
            let reading = blocking(move || documents.get(&server, &digest)).await;
            let read = reading.map_err(|_| DocumentError::Internal);
            let text = read.and_then(|text| text).map_err(|error| failure(&error))?;
            Ok(Arc::from(text))
        })
    }
}

impl StoredSecrets {
    async fn keep(
        &self,
        name: SecretName,
        value: SecretString,
        in_place_of: Option<SecretString>,
    ) -> Result<(), SecretFailure> {
        let put = match in_place_of {
            Some(expected) => self.vault.replace(name, expected, value).await,
            None => self.vault.put(name, value).await,
        };
        put.map(drop).map_err(|error| failure(&error))
    }
}

fn is_of_account(secret: &SecretName) -> bool {
    secret.account_value().is_some()
}

/// The secret that holds a server's login; the registry forgets it with the server.
fn login_secret(server: &ServerName) -> Result<SecretName, SecretFailure> {
    troupe_registry::login_secret(server).map_err(|error| failure(&error))
}

fn failure(error: &impl Coded) -> SecretFailure {
    SecretFailure {
        code: error.code(),
        reason: Failure::described(error.to_string()).into(),
    }
}
