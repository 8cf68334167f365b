//! One order at the authority. Each step is stored before the next one, so another node can continue.

use std::time::Duration;

use instant_acme::{
    Account, AccountCredentials, AuthorizationStatus, ChallengeStatus, ChallengeType, ExternalAccountKey,
    Identifier, NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use rustls::pki_types::{CertificateDer, pem::PemObject};
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::{SecretName, SecretTemplate, TemplateError};
use troupe_protocol::error::innermost;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::{VaultError, VaultHandle};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};
use x509_parser::parse_x509_certificate;

use crate::http::{AuthorityClient, RequestedDelay};
use crate::record::{AcmeRecord, ChallengeRecord, IssuedCertificate, KEY, PendingOrder, tree};
use crate::state::{OrderStep, retry_at};
use crate::{AcmeDependencies, AcmeSettings, ChallengeKind};

/// Secrets in the vault.
const ACCOUNT_SECRET: &str = "tls/acme-account";
const KEY_SECRET: &str = "tls/acme-key";
const ORDER_KEY_SECRET: &str = "tls/acme-order-key";
/// Shown as the user of these secrets.
const SECRET_USER: &str = "tls";
const BINDING_REQUIRED: &str = "urn:ietf:params:acme:error:externalAccountRequired";

/// How long the authority may take to verify the hosts, and to issue the certificate.
const POLLING: RetryPolicy = RetryPolicy::new()
    .initial_delay(Duration::from_millis(500))
    .backoff(1.5)
    .timeout(Duration::from_secs(120));

/// Why there is no new certificate.
#[derive(Debug, thiserror::Error)]
pub enum AcmeError {
    /// The authority refused a request, or could not be reached.
    #[error("{}", describe(.0))]
    Authority(#[from] instant_acme::Error),
    /// The authority could not verify a host.
    #[error(
        "the certificate authority could not verify {host}: {reason}. Forward port 443 (challenge \
         `tls-alpn-01`) or port 80 (`http-01`) of this host to edge.listen"
    )]
    Unverified { host: String, reason: String },
    /// The authority offers other challenges only.
    #[error(
        "the certificate authority does not offer the challenge `{configured}` for {host}; set \
         edge.acme.challenge to \"{other}\""
    )]
    NoChallenge {
        host: String,
        configured: &'static str,
        other: &'static str,
    },
    /// Key or request could not be made, or the certificate could not be read.
    #[error("cannot process the TLS certificate: {0}")]
    Certificate(String),
    #[error(transparent)]
    Vault(#[from] VaultError),
    /// The name of a secret.
    #[error(transparent)]
    Secret(#[from] TemplateError),
    /// The replicated record.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The replicated record.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The order took too long.
    #[error("the certificate authority did not issue the certificate in time; Troupe tries again later")]
    Timeout,
}

impl AcmeError {
    /// Whether the vault has no such key.
    pub fn is_missing_secret(&self) -> bool {
        matches!(self, Self::Vault(VaultError::NotFound { .. }))
    }
}

impl From<rcgen::Error> for AcmeError {
    fn from(error: rcgen::Error) -> Self {
        Self::Certificate(error.to_string())
    }
}

fn describe(error: &instant_acme::Error) -> String {
    match error {
        instant_acme::Error::Api(problem) if problem.r#type.as_deref() == Some(BINDING_REQUIRED) => {
            "the certificate authority requires external account binding; set edge.acme.eab_key_id and \
             edge.acme.eab_key_file to the credentials from your account at the authority"
                .to_owned()
        }
        instant_acme::Error::Api(problem) => {
            format!("the certificate authority rejected the order: {problem}")
        }
        instant_acme::Error::Other(error) => {
            format!(
                "the request to the certificate authority failed: {}",
                innermost(error.as_ref())
            )
        }
        error => format!("unexpected response of the certificate authority: {error}"),
    }
}

pub struct AcmeAuthority {
    settings: AcmeSettings,
    store: Store,
    tree: ReplicatedTree<AcmeRecord>,
    vault: VaultHandle,
    requested_delay: RequestedDelay,
}

impl AcmeAuthority {
    pub fn new(parts: &AcmeDependencies) -> Self {
        Self {
            settings: parts.settings.clone(),
            store: parts.store.clone(),
            tree: tree(&parts.store),
            vault: parts.vault.clone(),
            requested_delay: RequestedDelay::default(),
        }
    }

    /// The replicated record.
    pub fn record(&self) -> Result<AcmeRecord, StoreError> {
        Ok(self.tree.get(KEY)?.unwrap_or_default())
    }

    /// The private key of the certificate in use.
    pub async fn certificate_key(&self) -> Result<SecretString, AcmeError> {
        self.secret(KEY_SECRET).await
    }

    /// Places an order, or continues one, and stores the certificate.
    pub async fn order(&self, step: OrderStep) -> Result<(), AcmeError> {
        *self.requested_delay.lock() = None;
        let (mut order, key) = match (step, self.record()?.order) {
            (OrderStep::Resume, Some(pending)) => self.resume(pending).await?,
            _ => self.begin().await?,
        };
        if order.state().status == OrderStatus::Pending {
            self.verify(&mut order).await?;
        }
        if order.state().status == OrderStatus::Ready {
            let mut request = CertificateParams::new(self.settings.hosts.clone())?;
            request.distinguished_name = DistinguishedName::new();
            let request = request.serialize_request(&KeyPair::from_pem(key.expose_secret())?)?;
            order.finalize_csr(request.der()).await?;
        }
        let chain = order.poll_certificate(&POLLING).await?;
        self.store_certificate(chain, key).await
    }

    /// Stores a failed attempt, which delays the next one.
    pub async fn note_failure(&self, error: &AcmeError) {
        if matches!(error, AcmeError::Write(WriteError::Conflict(_))) {
            return; // another node has continued the order, and its outcome counts
        }
        let requested = self.requested_delay.lock().take();
        let error = error.to_string();
        let noted = self.update(RecordBatch::default(), |record| {
            record.order = None;
            record.retry_at = Some(retry_at(
                record.failures,
                requested,
                clock::now(),
                fastrand::f64(),
            ));
            record.error = Some(error);
        });
        if let Err(error) = noted.await {
            tracing::warn!(%error, "cannot store the failure of a certificate order");
        }
    }

    async fn begin(&self) -> Result<(Order, SecretString), AcmeError> {
        // Before the first request: a node that fails again and again must not ask again and again.
        let hosts = self.settings.hosts.clone();
        let begun = self.update(RecordBatch::default(), |record| {
            if record.attempted != hosts {
                record.failures = 0;
                record.attempted = hosts;
            }
            record.order = None;
            record.failures = record.failures.saturating_add(1);
            record.retry_at = Some(retry_at(record.failures, None, clock::now(), fastrand::f64()));
        });
        begun.await?;
        let account = self.account().await?;
        let hosts = self.settings.hosts.iter();
        let identifiers: Vec<Identifier> = hosts.map(|host| Identifier::Dns(host.clone())).collect();
        let order = account.new_order(&NewOrder::new(&identifiers)).await?;
        let key = SecretString::from(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?.serialize_pem());
        let pending = PendingOrder {
            url: order.url().to_owned(),
            hosts: self.settings.hosts.clone(),
            directory_url: self.settings.directory_url.clone(),
            resumed: 0,
            challenges: Vec::new(),
        };
        let sealed = self
            .vault
            .seal(SecretName::new(ORDER_KEY_SECRET)?, key.clone())
            .await?;
        self.update(sealed, |record| record.order = Some(pending)).await?;
        Ok((order, key))
    }

    async fn resume(&self, pending: PendingOrder) -> Result<(Order, SecretString), AcmeError> {
        let resumed = self.update(RecordBatch::default(), |record| {
            if let Some(order) = &mut record.order {
                order.resumed += 1;
            }
        });
        resumed.await?;
        tracing::info!(order = pending.url, "continuing a certificate order");
        let key = self.secret(ORDER_KEY_SECRET).await?;
        let order = self.account().await?.order(pending.url).await?;
        Ok((order, key))
    }

    /// The error if the authority does not offer the configured challenge.
    fn no_challenge(&self, host: &str) -> AcmeError {
        let (configured, other) = match self.settings.challenge {
            ChallengeKind::TlsAlpn => ("tls-alpn-01", "http-01"),
            ChallengeKind::Http => ("http-01", "tls-alpn-01"),
        };
        AcmeError::NoChallenge {
            host: host.to_owned(),
            configured,
            other,
        }
    }

    /// Lets the authority verify the hosts.
    async fn verify(&self, order: &mut Order) -> Result<(), AcmeError> {
        let kind = || match self.settings.challenge {
            ChallengeKind::TlsAlpn => ChallengeType::TlsAlpn01,
            ChallengeKind::Http => ChallengeType::Http01,
        };
        let mut challenges = Vec::new();
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let host = authorization.identifier().to_string();
            match authorization.status {
                AuthorizationStatus::Pending => {}
                AuthorizationStatus::Valid => continue,
                _ => {
                    let reason = "an earlier verification failed".to_owned();
                    return Err(AcmeError::Unverified { host, reason });
                }
            }
            let challenge = authorization.challenge(kind());
            let challenge = challenge.ok_or_else(|| self.no_challenge(&host))?;
            challenges.push(ChallengeRecord {
                host,
                token: challenge.token.clone(),
                key_authorization: challenge.key_authorization().as_str().to_owned(),
            });
        }
        let stored = self.update(RecordBatch::default(), |record| {
            if let Some(order) = &mut record.order {
                order.challenges = challenges;
            }
        });
        stored.await?;
        // The authority may ask any node.
        self.store.show_everywhere().await;
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            // In a continued order the authority may be verifying already, and then may refuse a second request.
            if authorization.status == AuthorizationStatus::Pending
                && let Some(mut challenge) = authorization.challenge(kind())
                && challenge.status == ChallengeStatus::Pending
            {
                challenge.set_ready().await?;
            }
        }
        let polled = order.poll_ready(&POLLING).await;
        if !matches!(polled, Ok(OrderStatus::Ready)) {
            self.explain(order).await?;
        }
        Ok(polled.map(drop)?)
    }

    /// Finds out which host the authority could not verify.
    async fn explain(&self, order: &mut Order) -> Result<(), AcmeError> {
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let host = authorization.identifier().to_string();
            let challenges = authorization.refresh().await?.challenges.iter();
            let mut errors = challenges.filter_map(|challenge| challenge.error.as_ref());
            if let Some(error) = errors.next() {
                let reason = error.detail.clone().unwrap_or_else(|| error.to_string());
                return Err(AcmeError::Unverified { host, reason });
            }
        }
        Ok(())
    }

    async fn store_certificate(&self, chain: String, key: SecretString) -> Result<(), AcmeError> {
        let (valid_from, expires_at) = validity(&chain)?;
        let certificate = IssuedCertificate {
            hosts: self.settings.hosts.clone(),
            directory_url: self.settings.directory_url.clone(),
            chain,
            valid_from,
            expires_at,
        };
        let mut secrets = self.vault.seal(SecretName::new(KEY_SECRET)?, key).await?;
        secrets.append(self.vault.forget(&SecretName::new(ORDER_KEY_SECRET)?));
        let stored = self.update(secrets, |record| {
            *record = AcmeRecord {
                certificate: Some(certificate),
                ..AcmeRecord::default()
            };
        });
        stored.await
    }

    /// The account at the authority, which is created for the first order.
    async fn account(&self) -> Result<Account, AcmeError> {
        let client = || AuthorityClient::new(self.requested_delay.clone()).map(Box::new);
        let name = SecretName::new(ACCOUNT_SECRET)?;
        if self.vault.contains(&name) {
            let stored = self.secret(ACCOUNT_SECRET).await?;
            if let Some(credentials) = self.credentials(&stored) {
                let builder = Account::builder_with_http(client()?);
                return Ok(builder.from_credentials(credentials).await?);
            }
        }
        let contact = format!("mailto:{}", self.settings.contact);
        let contacts = [contact.as_str()];
        let account = NewAccount {
            contact: if self.settings.contact.is_empty() {
                &[]
            } else {
                &contacts
            },
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let directory_url = self.settings.directory_url.clone();
        let builder = Account::builder_with_http(client()?);
        let binding = self.settings.external_account.as_ref();
        let binding = binding
            .map(|account| ExternalAccountKey::new(account.key_id.clone(), account.key.expose_secret()));
        let (account, credentials) = builder.create(&account, directory_url, binding.as_ref()).await?;
        let credentials = serde_json::to_string(&credentials).map_err(instant_acme::Error::Json)?;
        self.vault.put(name, credentials.into()).await?;
        Ok(account)
    }

    /// The stored credentials, unless they belong to another authority.
    fn credentials(&self, stored: &SecretString) -> Option<AccountCredentials> {
        let json: serde_json::Value = serde_json::from_str(stored.expose_secret()).ok()?;
        let is_ours = json["directory"] == self.settings.directory_url.as_str();
        is_ours.then(|| serde_json::from_value(json).ok()).flatten()
    }

    async fn secret(&self, name: &str) -> Result<SecretString, AcmeError> {
        let template: SecretTemplate = format!("${{secret:{name}}}").parse()?;
        let deadline = Deadline::within(WRITE_TIMEOUT);
        Ok(self.vault.resolve_for(&template, SECRET_USER, deadline).await?)
    }

    /// Changes the record, together with secrets.
    async fn update(
        &self,
        secrets: RecordBatch,
        change: impl FnOnce(&mut AcmeRecord),
    ) -> Result<(), AcmeError> {
        let stored = self.tree.get_versioned(KEY)?;
        let version = stored.as_ref().map(|stored| stored.version);
        let mut record = stored.map(|stored| stored.value).unwrap_or_default();
        change(&mut record);
        let mut batch = secrets;
        self.tree.guard_into(&mut batch, KEY, version);
        self.tree.put_into(&mut batch, KEY, &record)?;
        Ok(self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }
}

fn validity(chain: &str) -> Result<(Timestamp, Timestamp), AcmeError> {
    let unreadable = |error: String| AcmeError::Certificate(error);
    let first =
        CertificateDer::from_pem_slice(chain.as_bytes()).map_err(|error| unreadable(error.to_string()))?;
    let (_, certificate) = parse_x509_certificate(&first).map_err(|error| unreadable(error.to_string()))?;
    let time = |seconds: i64| Timestamp::from_unix_ms(seconds.saturating_mul(1_000));
    let validity = certificate.validity();
    Ok((
        time(validity.not_before.timestamp()),
        time(validity.not_after.timestamp()),
    ))
}
