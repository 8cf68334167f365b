//! The secret that nodes share to join a cluster by themselves, and proofs of knowing it.
//!
//! The secret is never sent. Both sides of a TLS connection derive a proof from the secret and the keys of
//! that connection (exporter, RFC 8446, section 7.5). A man in the middle has two connections with different
//! keys, so a proof that it forwards is wrong. That replaces the check of certificates: a new node knows no
//! authority yet.
//!
//! A server that a new node contacts receives a proof and can test guesses offline. The minimum length makes this hopeless for
//! a random secret.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use secrecy::{ExposeSecret, SecretString};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

/// Secrets that are valid at the same time: during a rotation, the new and the former one.
const SECRETS_MAX: usize = 2;
const SECRET_BYTES_MIN: usize = 32;
const PROOF_BYTES: usize = 32;

/// Why the text of a join secret is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JoinSecretError {
    #[error("the file contains no join secret; create one with `openssl rand -hex 32`")]
    Missing,
    #[error(
        "the join secret on line {line} has {bytes} bytes, but needs at least {SECRET_BYTES_MIN}. Create \
         one with `openssl rand -hex 32`"
    )]
    TooShort { line: usize, bytes: usize },
    #[error(
        "the file has {0} join secrets, but at most {SECRETS_MAX} are allowed. Remove all but the new secret and the \
         one that it replaces"
    )]
    TooMany(usize),
}

/// The valid join secrets, one per line of their file.
#[derive(Debug, Clone)]
pub struct JoinSecrets(Vec<SecretString>);

/// Which side of a connection proves that it knows the secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionSide {
    Asking,
    Answering,
}

impl ConnectionSide {
    /// Different labels, so that the answering side cannot reflect the asking side's proof.
    fn label(self) -> &'static [u8] {
        match self {
            Self::Asking => b"EXPORTER-troupe-join-asking",
            Self::Answering => b"EXPORTER-troupe-join-answering",
        }
    }
}

impl FromStr for JoinSecrets {
    type Err = JoinSecretError;

    fn from_str(text: &str) -> Result<Self, JoinSecretError> {
        let mut secrets = Vec::new();
        for (index, line) in text.lines().map(str::trim).enumerate() {
            match line.len() {
                0 => {}
                bytes if bytes < SECRET_BYTES_MIN => {
                    return Err(JoinSecretError::TooShort {
                        line: index + 1,
                        bytes,
                    });
                }
                _ => secrets.push(SecretString::from(line)),
            }
        }
        match secrets.len() {
            0 => Err(JoinSecretError::Missing),
            count if count > SECRETS_MAX => Err(JoinSecretError::TooMany(count)),
            _ => Ok(Self(secrets)),
        }
    }
}

impl JoinSecrets {
    /// A proof for each secret. The other side may know only one of them, while a rotation is in progress.
    pub(super) fn proofs(
        &self,
        connection: &TlsStream<TcpStream>,
        side: ConnectionSide,
    ) -> Result<Vec<String>, rustls::Error> {
        let proofs = self.0.iter().map(|secret| proof(secret, connection, side));
        proofs.collect()
    }

    /// The secret that one of these proofs belongs to. The comparison need not take constant time: a proof is
    /// valid for one connection, so there is no second guess.
    pub(super) fn proven_by(
        &self,
        proofs: &[String],
        connection: &TlsStream<TcpStream>,
        side: ConnectionSide,
    ) -> Result<Option<&SecretString>, rustls::Error> {
        for secret in &self.0 {
            if proofs.contains(&proof(secret, connection, side)?) {
                return Ok(Some(secret));
            }
        }
        Ok(None)
    }
}

/// The proof of one side for one connection.
pub(super) fn proof(
    secret: &SecretString,
    connection: &TlsStream<TcpStream>,
    side: ConnectionSide,
) -> Result<String, rustls::Error> {
    let output = [0_u8; PROOF_BYTES];
    let context = Some(secret.expose_secret().as_bytes());
    let proof = match connection {
        TlsStream::Client(stream) => {
            let (_, tls) = stream.get_ref();
            tls.export_keying_material(output, side.label(), context)?
        }
        TlsStream::Server(stream) => {
            let (_, tls) = stream.get_ref();
            tls.export_keying_material(output, side.label(), context)?
        }
    };
    Ok(hex::encode(proof))
}

/// Reads the secrets whenever they are needed, so that a change of their file applies at once.
#[derive(Clone)]
pub struct JoinSecretSource(Arc<dyn Fn() -> Result<JoinSecrets, String> + Send + Sync>);

impl JoinSecretSource {
    pub fn new(read: impl Fn() -> Result<JoinSecrets, String> + Send + Sync + 'static) -> Self {
        Self(Arc::new(read))
    }

    /// The secrets that are valid now.
    pub fn read(&self) -> Result<JoinSecrets, String> {
        (self.0)()
    }
}

impl fmt::Debug for JoinSecretSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JoinSecretSource")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_or_two_long_lines_are_secrets() {
        let one = "a".repeat(32);
        let other = "b".repeat(64);
        let count = |text: &str| text.parse::<JoinSecrets>().map(|secrets| secrets.0.len());
        assert_eq!(count(&format!("{one}\n")), Ok(1));
        assert_eq!(count(&format!("{one}\r\n\n  {other}")), Ok(2));
        assert_eq!(count(" \n"), Err(JoinSecretError::Missing));
        assert_eq!(
            count(&format!("{one}\nsecret")),
            Err(JoinSecretError::TooShort { line: 2, bytes: 6 })
        );
        let three = format!("{one}\n{other}\n{one}");
        assert_eq!(count(&three), Err(JoinSecretError::TooMany(3)));
    }
}
