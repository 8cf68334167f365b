//! Certificate files, and the actor that reloads them after a change.

use std::{
    fs,
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use secrecy::{ExposeSecret, SecretString};
use troupe_config::{ConfigError, TlsConfig, read_secret_file};
use troupe_protocol::text::decode_body;
use troupe_runtime::Tick;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};

use super::{Certificate, CertificateStore};

const MAILBOX_MESSAGES_MAX: u32 = 4;
/// Interval at which the files are read.
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// Where certificate and key are.
#[derive(Debug, Clone)]
pub struct CertificateFiles(TlsConfig);

/// What the files contain.
struct FileContents {
    chain: Vec<u8>,
    key: SecretString,
}

impl CertificateFiles {
    /// The configured files, if there are any.
    pub fn new(config: &TlsConfig) -> Option<Self> {
        config.is_on().then(|| Self(config.clone()))
    }

    /// Reads the files for the first time.
    ///
    /// # Errors
    /// When they contain no usable certificate and key.
    pub fn load(&self) -> Result<CertificateStore, ConfigError> {
        let store = CertificateStore::default();
        self.install(self.read()?, &store)?;
        Ok(store)
    }

    fn read(&self) -> Result<FileContents, ConfigError> {
        let file = &self.0.certificate_file;
        let chain = fs::read(file).map_err(|error| {
            ConfigError::Conflict(format!("cannot read {file} (edge.tls.certificate_file): {error}"))
        })?;
        // A byte order mark would hide the first certificate. Text between certificates may have any
        // encoding.
        let chain = decode_body(&chain, None).into_bytes();
        let key = read_secret_file("edge.tls.key_file", &self.0.key_file)?;
        Ok(FileContents { chain, key })
    }

    fn install(&self, contents: FileContents, store: &CertificateStore) -> Result<(), ConfigError> {
        let key = contents.key.expose_secret().as_bytes();
        let installed = Certificate::from_pem(&contents.chain, key)
            .and_then(|certificate| store.install(certificate, clock::precise()));
        let is_new = installed.map_err(|error| {
            let TlsConfig {
                certificate_file,
                key_file,
            } = &self.0;
            ConfigError::Conflict(format!(
                "cannot use the TLS certificate {certificate_file} with the key {key_file}: {error}"
            ))
        })?;
        if is_new {
            let status = store.status();
            let expires_at = status.expires_at.map(|time| time.to_string()).unwrap_or_default();
            tracing::info!(
                names = status.names.join(", "),
                expires_at,
                "TLS certificate loaded"
            );
        }
        Ok(())
    }
}

/// Decides when changed contents are to be loaded: once, and only after two equal reads, because files are replaced one
/// after the other.
#[derive(Debug, Default)]
struct ChangeDetector {
    loaded: u64,
    last: u64,
}

impl ChangeDetector {
    fn is_due(&mut self, read: &Result<FileContents, ConfigError>) -> bool {
        let mut hasher = DefaultHasher::new();
        match read {
            Ok(contents) => (&contents.chain, contents.key.expose_secret()).hash(&mut hasher),
            Err(error) => error.to_string().hash(&mut hasher),
        }
        let seen = hasher.finish();
        let is_due = seen != self.loaded && seen == self.last;
        self.last = seen;
        if is_due {
            self.loaded = seen;
        }
        is_due
    }
}

/// Messages of the actor.
#[derive(Debug, strum::IntoStaticStr)]
pub enum ReloadMessage {
    Read(Tick),
}

/// Reloads changed certificate files. Its state is cached.
struct ReloadActor {
    files: CertificateFiles,
    store: CertificateStore,
    changes: ChangeDetector,
}

/// The actor at `path`.
pub fn child(
    system: &System,
    path: ActorPath,
    files: CertificateFiles,
    store: CertificateStore,
) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || ReloadActor {
        files: files.clone(),
        store: store.clone(),
        changes: ChangeDetector::default(),
    })
}

impl Actor for ReloadActor {
    type Message = ReloadMessage;
    const KIND: &'static str = "certificate";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.every(READ_INTERVAL, ReloadMessage::Read);
        Ok(())
    }

    async fn handle(&mut self, message: ReloadMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            ReloadMessage::Read(_tick) => {
                let files = self.files.clone();
                let read = blocking(move || files.read()).await?;
                if self.changes.is_due(&read)
                    && let Err(error) = read.and_then(|contents| self.files.install(contents, &self.store))
                {
                    tracing::warn!(%error, "new TLS certificate refused; the previous certificate stays in use");
                    self.store.report(error.to_string());
                }
                Ok(())
            }
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::to_value(self.store.status()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_files_are_loaded_once_after_two_equal_reads() {
        let contents = |chain: &str, key: &str| {
            Ok(FileContents {
                chain: chain.into(),
                key: key.into(),
            })
        };
        let mut changes = ChangeDetector::default();
        let mut is_due = |read| changes.is_due(&read);
        let missing = || Err(ConfigError::Conflict("cannot read".to_owned()));
        assert!(!is_due(contents("a", "a")) && is_due(contents("a", "a")));
        assert!(!is_due(contents("a", "a")));
        assert!(!is_due(contents("b", "a")), "only one file is new");
        assert!(!is_due(contents("b", "b")) && is_due(contents("b", "b")));
        assert!(!is_due(missing()) && is_due(missing()) && !is_due(missing()));
        assert!(!is_due(contents("b", "b")) && is_due(contents("b", "b")));
    }
}
