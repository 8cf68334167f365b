//! `[edge.tls]` and `[edge.acme]`: the certificate of the port for people and clients, from files or from an authority.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use secrecy::ExposeSecret;
use serde::{Deserialize, Serialize};
use troupe_certificates::{AcmeSettings, ChallengeKind, ExternalAccount};
use url::Host;

use crate::{ConfigError, HttpUrl, read_key_file};

/// `[edge.tls]`
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TlsConfig {
    /// PEM file with the certificate and its chain; empty: plain HTTP.
    pub certificate_file: String,
    /// PEM file with the private key.
    pub key_file: String,
}

impl TlsConfig {
    /// Whether a certificate is configured.
    pub fn is_on(&self) -> bool {
        !self.certificate_file.is_empty()
    }

    pub(super) fn check(&self) -> Result<(), ConfigError> {
        let missing = match (self.certificate_file.is_empty(), self.key_file.is_empty()) {
            (true, false) => {
                "edge.tls.key_file is set but edge.tls.certificate_file is not; set edge.tls.certificate_file to the path of \
                 the PEM file with the certificate chain"
            }
            (false, true) => {
                "edge.tls.certificate_file is set but edge.tls.key_file is not; set edge.tls.key_file to the path of the PEM \
                 file with the private key"
            }
            _ => return Ok(()),
        };
        Err(ConfigError::Conflict(missing.to_owned()))
    }
}

/// The directory of Let's Encrypt.
const DIRECTORY_DEFAULT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// `[edge.acme]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AcmeConfig {
    /// Host names for the certificate; none: no ACME.
    pub hosts: Vec<String>,
    /// E-mail address for the authority; empty: none.
    pub contact: String,
    /// How the authority verifies the host names.
    pub challenge: ChallengeKind,
    /// Directory of the authority.
    pub directory_url: HttpUrl,
    /// Key ID for external account binding; empty: none.
    pub eab_key_id: String,
    /// File with the HMAC key for external account binding.
    pub eab_key_file: String,
}

impl Default for AcmeConfig {
    fn default() -> Self {
        Self {
            hosts: Vec::new(),
            contact: String::new(),
            challenge: ChallengeKind::default(),
            directory_url: HttpUrl::constant(DIRECTORY_DEFAULT),
            eab_key_id: String::new(),
            eab_key_file: String::new(),
        }
    }
}

impl AcmeConfig {
    /// Settings of the actor, if an authority is to issue the certificate.
    ///
    /// # Errors
    /// When the file with the key for external account binding cannot be used.
    pub fn settings(&self) -> Result<Option<AcmeSettings>, ConfigError> {
        if self.hosts.is_empty() {
            return Ok(None);
        }
        Ok(Some(AcmeSettings {
            hosts: self.hosts.clone(),
            contact: self.contact.clone(),
            directory_url: self.directory_url.as_str().to_owned(),
            challenge: self.challenge,
            external_account: self.external_account()?,
        }))
    }

    fn external_account(&self) -> Result<Option<ExternalAccount>, ConfigError> {
        let Some(text) = read_key_file("edge.acme.eab_key_file", &self.eab_key_file)? else {
            return Ok(None);
        };
        // Authorities hand out either alphabet of Base64, with or without padding.
        let text = text.expose_secret().trim().trim_end_matches('=');
        let key = URL_SAFE_NO_PAD.decode(text.replace('+', "-").replace('/', "_"));
        let key = key.ok().filter(|key| !key.is_empty()).ok_or_else(|| {
            ConfigError::Conflict(format!(
                "{} (edge.acme.eab_key_file) does not contain a key in Base64; write only the HMAC key of the \
                 authority into the file",
                self.eab_key_file
            ))
        })?;
        Ok(Some(ExternalAccount {
            key_id: self.eab_key_id.clone(),
            key: key.into(),
        }))
    }

    pub(super) fn check(&self, tls: &TlsConfig) -> Result<(), ConfigError> {
        let conflict = |what: String| Err(ConfigError::Conflict(what));
        if self.hosts.is_empty() {
            return Ok(());
        }
        if tls.is_on() {
            return conflict(
                "edge.acme.hosts and edge.tls.certificate_file are both set; remove one of these settings"
                    .to_owned(),
            );
        }
        let is_name = |host: &str| host.contains('.') && matches!(Host::parse(host), Ok(Host::Domain(_)));
        if let Some(host) = self
            .hosts
            .iter()
            .find(|host| !is_name(host) || host.contains('*'))
        {
            return conflict(format!(
                "edge.acme.hosts contains {host:?}, which is not a public host name; use names such as troupe.example.org, \
                 without wildcards"
            ));
        }
        if self.directory_url.get().is_none() {
            return conflict(format!(
                "edge.acme.directory_url is empty; enter the URL of the ACME directory of the certificate \
                 authority, such as {DIRECTORY_DEFAULT}"
            ));
        }
        if self.eab_key_id.is_empty() != self.eab_key_file.is_empty() {
            return conflict(
                "only one of edge.acme.eab_key_id and edge.acme.eab_key_file is set; external account binding needs both"
                    .to_owned(),
            );
        }
        if !self.contact.is_empty() && !self.contact.contains('@') {
            return conflict(format!(
                "edge.acme.contact is {:?}, but must be an e-mail address, such as admin@example.org",
                self.contact
            ));
        }
        Ok(())
    }
}
