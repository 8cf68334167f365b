//! One source: where its secrets are, and the bounds for reading them.

use std::env::{self, VarError};
use std::path::PathBuf;
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::SecretString;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout_at;
use troupe_protocol::access::{SecretSourceInfo, SecretSourceKind, SourceReference};
use troupe_runtime::Deadline;
use zeroize::Zeroizing;

use super::refresh::REFRESH_INTERVAL;
use super::settings::{SourcePlace, SourceSettings};
use super::vault_server::VaultServer;
use super::{SourceFailure, command, files, value};

pub(super) struct ExternalSource {
    pub settings: SourceSettings,
    place: SourceLocation,
    requests: Semaphore,
    /// Why the source does not answer, as the log has it.
    logged: Mutex<Option<String>>,
}

enum SourceLocation {
    VaultServer(Box<VaultServer>),
    Files(PathBuf),
    Environment,
    Command { program: String, arguments: Vec<String> },
}

impl ExternalSource {
    pub fn new(settings: SourceSettings) -> Result<Self, String> {
        let place = match &settings.place {
            SourcePlace::VaultServer(server) => {
                let server = VaultServer::new((**server).clone());
                let server = server.map_err(|reason| {
                    format!("[secrets.{}] in cluster.toml is invalid: {reason}", settings.name)
                })?;
                SourceLocation::VaultServer(Box::new(server))
            }
            SourcePlace::Files(folder) => SourceLocation::Files(folder.clone()),
            SourcePlace::Environment => SourceLocation::Environment,
            SourcePlace::Command { program, arguments } => SourceLocation::Command {
                program: program.clone(),
                arguments: arguments.clone(),
            },
        };
        let requests_max = match place {
            SourceLocation::Command { .. } => 1,
            _ => settings.requests_max.max(1),
        };
        Ok(Self {
            place,
            requests: Semaphore::new(requests_max),
            logged: Mutex::default(),
            settings,
        })
    }

    /// Until when an answer must come.
    pub fn deadline(&self) -> Deadline {
        Deadline::within(self.settings.timeout)
    }

    /// How often secrets in use are read again. Files are read with each round, and variables never change.
    pub fn read_every(&self) -> Duration {
        match self.place {
            SourceLocation::VaultServer(_) | SourceLocation::Command { .. } => self.settings.refresh,
            SourceLocation::Files(_) => Duration::ZERO,
            SourceLocation::Environment => Duration::MAX,
        }
    }

    /// How long a value is used without asking the source. As the actor reads secrets in use again, no server waits for that.
    pub fn current_for(&self) -> Duration {
        match self.place {
            SourceLocation::VaultServer(_) | SourceLocation::Command { .. } => {
                self.settings.refresh + 2 * REFRESH_INTERVAL
            }
            SourceLocation::Files(_) | SourceLocation::Environment => Duration::ZERO,
        }
    }

    /// The permission for one request.
    pub async fn permit(&self, deadline: Deadline) -> Result<SemaphorePermit<'_>, SourceFailure> {
        match timeout_at(deadline.instant(), self.requests.acquire()).await {
            Ok(Ok(permit)) => Ok(permit),
            _ if matches!(self.place, SourceLocation::Command { .. }) => Err(SourceFailure::Unavailable(
                "an earlier run of the command did not end in time".to_owned(),
            )),
            Ok(Err(_)) | Err(_) => {
                let reason = "too many requests to the source are running; retry later, or raise \
                              `requests_max` of the source in cluster.toml";
                Err(SourceFailure::Unavailable(reason.to_owned()))
            }
        }
    }

    /// Reads a secret.
    pub async fn read(
        &self,
        reference: SourceReference<'_>,
        deadline: Deadline,
    ) -> Result<SecretString, SourceFailure> {
        let SourceReference { path, field, .. } = reference;
        let read = async {
            match &self.place {
                SourceLocation::VaultServer(server) => server.read(path, field, deadline).await,
                SourceLocation::Files(folder) => value::of_text(&files::read(folder, path).await?, field),
                SourceLocation::Environment => value::of_text(&variable(path)?, field),
                SourceLocation::Command { program, arguments } => {
                    value::of_text(&command::read(program, arguments).await?, field)
                }
            }
        };
        in_time(deadline, read).await
    }

    /// Renews a login that ends soon. A failure shows when the next secret is read.
    pub async fn renew_login(&self) {
        if let SourceLocation::VaultServer(server) = &self.place {
            let deadline = self.deadline();
            if let Err(error) = in_time(deadline, server.renew_login(deadline)).await {
                tracing::debug!(source = self.settings.name, %error, "cannot renew the login at a secret source");
            }
        }
    }

    /// The source as lists show it. Asks whether it answers.
    pub async fn info(&self) -> SecretSourceInfo {
        let deadline = self.deadline();
        let answer = match self.permit(deadline).await {
            Ok(_permit) => in_time(deadline, self.check(deadline)).await,
            Err(failure) => Err(failure),
        };
        self.log(&answer);
        let (kind, location) = match &self.settings.place {
            SourcePlace::VaultServer(server) => (SecretSourceKind::Vault, Some(server.url.to_string())),
            SourcePlace::Files(folder) => (SecretSourceKind::Files, Some(folder.display().to_string())),
            SourcePlace::Environment => (SecretSourceKind::Environment, None),
            SourcePlace::Command { program, .. } => (SecretSourceKind::Command, Some(program.clone())),
        };
        SecretSourceInfo {
            name: self.settings.name.clone(),
            kind,
            location,
            paths: self.settings.paths.clone(),
            available: answer.is_ok(),
            error: answer.err().map(|failure| failure.to_string()),
            used_by: Vec::new(),
        }
    }

    async fn check(&self, deadline: Deadline) -> Result<(), SourceFailure> {
        match &self.place {
            SourceLocation::VaultServer(server) => server.check(deadline).await,
            SourceLocation::Files(folder) => {
                let opened = tokio::fs::read_dir(folder).await.map(drop);
                opened.map_err(|error| {
                    SourceFailure::Unavailable(format!("the folder of the source cannot be read ({error})"))
                })
            }
            SourceLocation::Environment => Ok(()),
            SourceLocation::Command { program, arguments } => {
                command::read(program, arguments).await.map(drop)
            }
        }
    }

    /// Why the source did not answer the latest request.
    pub fn outage(&self) -> Option<String> {
        self.logged.lock().clone()
    }

    /// Logs that the source does not answer, once, and that it answers again.
    pub fn log<T>(&self, outcome: &Result<T, SourceFailure>) {
        let failure = match outcome {
            Err(SourceFailure::Unavailable(reason)) => Some(reason),
            _ => None,
        };
        let mut logged = self.logged.lock();
        if logged.as_ref() == failure {
            return;
        }
        let source = &self.settings.name;
        match failure {
            Some(reason) => tracing::warn!(source, reason, "the secret source is not available"),
            None => tracing::info!(source, "the secret source is available again"),
        }
        *logged = failure.cloned();
    }
}

async fn in_time<T>(
    deadline: Deadline,
    answer: impl Future<Output = Result<T, SourceFailure>>,
) -> Result<T, SourceFailure> {
    let answer = timeout_at(deadline.instant(), answer).await;
    answer.unwrap_or_else(|_| {
        Err(SourceFailure::Unavailable(
            "the source did not respond in time".to_owned(),
        ))
    })
}

fn variable(name: &str) -> Result<Zeroizing<String>, SourceFailure> {
    env::var(name).map(Zeroizing::new).map_err(|error| {
        let reason = match error {
            VarError::NotPresent => "the environment of this node has no such variable",
            VarError::NotUnicode(_) => "the variable is not UTF-8 text",
        };
        SourceFailure::Missing(reason.to_owned())
    })
}
