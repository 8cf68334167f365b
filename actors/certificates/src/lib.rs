//! Certificates from an ACME authority such as Let's Encrypt (RFC 8555).
//!
//! One node orders and renews the certificate for all: the owner of the address `certificate/port`. If that node fails, the
//! next owner continues its order. Each node installs the certificate and answers the authority's challenges.
//!
//! State: replicated. The tree `acme` holds the certificate, the order and its challenges, and the failures that delay the next
//! attempt. The vault holds the private keys.
//!
//! # Layout
//! - here: the actor; `state`: when to order; `order`: one order; `http`: requests to the authority
//! - `record`: what is stored; `challenge`: answers to challenges

mod challenge;
mod http;
mod order;
mod record;
mod state;

use std::sync::Arc;
use std::time::Duration;

use secrecy::{SecretSlice, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::task::AbortHandle;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_runtime::clock;

use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_secrets::vault::VaultHandle;
use troupe_store::Store;
use troupe_store::replicated::nudge;

pub use challenge::Challenges;
pub use record::open_trees;

use order::{AcmeAuthority, AcmeError};
use record::{AcmeRecord, TREES};
use state::{OrderStep, next_step};

const MAILBOX_MESSAGES_MAX: u32 = 16;
/// Interval at which each node checks whether a certificate is due, and whether ordering it is its task.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const ORDER_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The section `[edge.acme]`.
#[derive(Debug, Clone)]
pub struct AcmeSettings {
    /// Host names for the certificate.
    pub hosts: Vec<String>,
    /// E-mail address for the authority; empty: none.
    pub contact: String,
    /// Directory of the authority.
    pub directory_url: String,
    /// How the authority verifies the host names.
    pub challenge: ChallengeKind,
    /// The customer's account at the authority, if the authority requires one.
    pub external_account: Option<ExternalAccount>,
}

/// The credentials for external account binding (RFC 8555, section 7.3.4).
#[derive(Debug, Clone)]
pub struct ExternalAccount {
    pub key_id: String,
    /// The decoded HMAC key.
    pub key: SecretSlice<u8>,
}

/// How an authority verifies a host name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum ChallengeKind {
    /// A TLS connection to port 443.
    #[default]
    #[serde(rename = "tls-alpn-01")]
    TlsAlpn,
    /// An HTTP request to port 80.
    #[serde(rename = "http-01")]
    Http,
}

/// Uses certificates on this node.
pub trait CertificateTarget: Send + Sync + 'static {
    /// Uses a certificate chain and its private key, both in PEM format, for new connections.
    ///
    /// # Errors
    /// When they cannot be used.
    fn install(&self, chain: &str, key: &SecretString) -> Result<(), String>;

    /// Reports why there is no new certificate.
    fn report(&self, failure: String);
}

/// Messages of the actor.
#[derive(Debug, strum::IntoStaticStr)]
pub enum AcmeMessage {
    /// Read the replicated record.
    Changed,
    /// Check whether a certificate is due.
    Check,
    /// An order has ended.
    OrderEnded(Result<(), AcmeError>),
}

/// What the actor needs.
pub struct AcmeDependencies {
    pub settings: AcmeSettings,
    /// Replicated records.
    pub store: Store,
    pub vault: VaultHandle,
    /// Decides which node orders.
    pub cluster: ClusterHandle,
    /// Where certificates are used.
    pub target: Arc<dyn CertificateTarget>,
}

/// The actor at `path`.
pub fn child(system: &System, path: ActorPath, parts: AcmeDependencies) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let authority = Arc::new(AcmeAuthority::new(&parts));
    let parts = Arc::new(parts);
    ChildSpec::actor(mailbox, move || AcmeActor {
        parts: Arc::clone(&parts),
        authority: Arc::clone(&authority),
        record: AcmeRecord::default(),
        installed: None,
        is_unusable: false,
        ordering: None,
    })
}

struct AcmeActor {
    parts: Arc<AcmeDependencies>,
    authority: Arc<AcmeAuthority>,
    record: AcmeRecord,
    /// The chain in use on this node.
    installed: Option<String>,
    /// The replicated certificate has no key, after a restore for example, or is damaged: it needs a replacement.
    is_unusable: bool,
    /// The order that this node works on.
    ordering: Option<AbortHandle>,
}

impl Actor for AcmeActor {
    type Message = AcmeMessage;
    const KIND: &'static str = "acme";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.parts.store.follow(TREES);
        ctx.spawn(
            "follow the certificate",
            nudge(changes, ctx.mailbox().clone(), || AcmeMessage::Changed),
        );
        ctx.send_after(Duration::ZERO, AcmeMessage::Check);
        Ok(())
    }

    async fn handle(&mut self, message: AcmeMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            AcmeMessage::Changed => self.install().await?,
            AcmeMessage::Check => {
                ctx.send_after(CHECK_INTERVAL, AcmeMessage::Check);
                self.install().await?;
                self.order_if_due(ctx);
            }
            AcmeMessage::OrderEnded(Ok(())) => tracing::info!(hosts = self.hosts(), "new TLS certificate"),
            AcmeMessage::OrderEnded(Err(error)) => {
                tracing::warn!(hosts = self.hosts(), %error, "cannot get a new TLS certificate");
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let certificate = self.record.certificate.as_ref();
        json!({
            "hosts": self.parts.settings.hosts,
            "expires_at": certificate.map(|certificate| certificate.expires_at),
            "orders_here": self.is_owner(),
            "is_ordering": self.is_ordering(),
            "order": self.record.order.as_ref().map(|order| &order.url),
            "failures": self.record.failures,
            "retry_at": self.record.retry_at,
            "error": self.record.error,
        })
    }
}

impl AcmeActor {
    fn hosts(&self) -> String {
        self.parts.settings.hosts.join(", ")
    }

    /// Whether this node orders for the cluster.
    fn is_owner(&self) -> bool {
        let address = Address::new(EntityKind::Certificate, "port");
        matches!(self.parts.cluster.locate(&address), ActorLocation::Here(_))
    }

    fn order_if_due(&mut self, ctx: &Context<Self>) {
        if self.is_ordering() || !self.is_owner() {
            return;
        }
        let now = clock::now();
        let step = next_step(&self.record, &self.parts.settings, !self.is_unusable, now);
        if step == OrderStep::Wait {
            return;
        }
        let authority = Arc::clone(&self.authority);
        let ordering = ctx.spawn_to_self("order a certificate", async move {
            let ordered = tokio::time::timeout(ORDER_TIMEOUT, authority.order(step)).await;
            let ordered = ordered.unwrap_or(Err(AcmeError::Timeout));
            if let Err(error) = &ordered {
                authority.note_failure(error).await;
            }
            AcmeMessage::OrderEnded(ordered)
        });
        self.ordering = Some(ordering);
    }

    fn is_ordering(&self) -> bool {
        let ordering = self.ordering.as_ref();
        ordering.is_some_and(|ordering| !ordering.is_finished())
    }

    /// Uses the replicated certificate on this node.
    async fn install(&mut self) -> Result<(), ActorError> {
        let record = self.authority.record()?;
        let target = &self.parts.target;
        if record.error != self.record.error
            && let Some(failure) = record.error.as_ref()
        {
            target.report(failure.clone());
        }
        self.record = record;
        let Some(certificate) = &self.record.certificate else {
            return Ok(());
        };
        if self.installed.as_ref() == Some(&certificate.chain) {
            return Ok(());
        }
        let (failure, is_unusable) = match self.authority.certificate_key().await {
            Ok(key) => match target.install(&certificate.chain, &key) {
                Ok(()) => {
                    self.installed = Some(certificate.chain.clone());
                    self.is_unusable = false;
                    return Ok(());
                }
                Err(error) => (error, true),
            },
            Err(error) => (error.to_string(), error.is_missing_secret()),
        };
        if is_unusable && !self.is_unusable {
            tracing::warn!(failure, "cannot use the TLS certificate of the cluster");
            target.report(failure);
        }
        self.is_unusable = is_unusable;
        Ok(())
    }
}
