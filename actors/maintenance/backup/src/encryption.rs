//! A backup with a passphrase is encrypted as a whole, in the [age](https://age-encryption.org/v1) format.
//!
//! ```text
//! "TROUPE" | 3 u16 | JSON | "\n"     the label, one line: the header of the backup, and what leads to the key
//! an age file                        the backup, as `file` describes it
//! SHA-256 of everything before       shows damage without the passphrase
//! ```
//! age's passphrase is the key that the vault had at the time, and the label has that key only in sealed form. The operator's
//! passphrase cannot take its place, because age allows no second way to open such a file, and the cluster needs one.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Take, Write};
use std::iter;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use age::stream::StreamReader;
use age::{DecryptError, Decryptor, Encryptor, scrypt};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_cluster::log::ImageError;
use troupe_secrets::vault::BackupKey;
use troupe_secrets::vault::backup::{BackupEncryption, SealedVault};

use crate::error::BackupError;
use crate::file::FileHeader;

/// Begins like an image of format 3, which no unencrypted backup has.
const MAGIC: &[u8; 8] = b"TROUPE\x03\x00";
const CHECKSUM_BYTES: usize = 32;
/// The label has all keys of the vault.
const LABEL_BYTES_MAX: u64 = 128 * 1024;
/// Limit of age's header.
const HEADER_BYTES_MAX: u64 = 1024;
/// The cost of scrypt, as a power of two. It is low, because the key is not one that can be guessed.
const WORK_FACTOR: u8 = 10;

/// What an encrypted backup shows without a key.
#[derive(Serialize, Deserialize)]
struct EncryptionHeader {
    header: FileHeader,
    vault: SealedVault,
}

/// The bytes of a backup. Those of an encrypted one are decrypted while they are read, in memory only.
pub enum BackupInput {
    Clear(File),
    Encrypted(Box<StreamReader<Take<File>>>),
}

impl Read for BackupInput {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Clear(file) => file.read(bytes),
            Self::Encrypted(stream) => stream.read(bytes),
        }
    }
}

impl Seek for BackupInput {
    fn seek(&mut self, place: SeekFrom) -> io::Result<u64> {
        match self {
            Self::Clear(file) => file.seek(place),
            Self::Encrypted(stream) => stream.seek(place),
        }
    }
}

/// Passes bytes on, and computes their checksum.
struct ChecksumStream<W> {
    out: W,
    digest: Sha256,
}

impl<W> ChecksumStream<W> {
    fn new(out: W) -> Self {
        let digest = Sha256::new();
        Self { out, digest }
    }
}

impl<W: Write> Write for ChecksumStream<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write_all(bytes)?;
        self.digest.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Encrypts what `write` writes. Blocks.
pub(super) fn encrypt(
    out: impl Write,
    header: FileHeader,
    encryption: BackupEncryption,
    write: impl FnOnce(&mut dyn Write) -> Result<(), BackupError>,
) -> Result<(), BackupError> {
    let mut recipient = scrypt::Recipient::new(encryption.file_key);
    recipient.set_work_factor(WORK_FACTOR);
    let recipients = iter::once(&recipient as &dyn age::Recipient);
    let encryptor = Encryptor::with_recipients(recipients).map_err(io::Error::other)?;
    let mut summed = ChecksumStream::new(out);
    summed.write_all(MAGIC)?;
    let label = EncryptionHeader {
        header,
        vault: encryption.vault,
    };
    serde_json::to_writer(&mut summed, &label).map_err(io::Error::from)?;
    summed.write_all(b"\n")?;
    let mut encrypted = encryptor.wrap_output(summed)?;
    write(&mut encrypted)?;
    let ChecksumStream { mut out, digest } = encrypted.finish()?;
    out.write_all(&digest.finalize())?;
    Ok(out.flush()?)
}

/// Whether the file begins like an encrypted backup.
pub fn is_encrypted(file: &File) -> bool {
    let mut magic = [0; MAGIC.len()];
    file.read_exact_at(&mut magic, 0).is_ok() && magic == *MAGIC
}

/// Checks an encrypted backup for damage, without its passphrase, and returns the header in its label. Blocks.
///
/// # Errors
/// When the file is damaged or incomplete.
pub fn check_encrypted(file: &File) -> Result<FileHeader, BackupError> {
    Ok(checked(file)?.0.header)
}

/// The label and the place of the age file, if the checksum is right.
fn checked(mut file: &File) -> Result<(EncryptionHeader, Range<u64>), BackupError> {
    let end = file.metadata()?.len().saturating_sub(CHECKSUM_BYTES as u64);
    let mut summed = ChecksumStream::new(io::sink());
    file.rewind()?;
    io::copy(&mut file.take(end), &mut summed)?;
    let found: [u8; CHECKSUM_BYTES] = summed.digest.finalize().into();
    let mut written = [0; CHECKSUM_BYTES];
    if end > 0 {
        file.read_exact(&mut written)?;
    }
    if written != found {
        return Err(ImageError::Damaged("it is incomplete, or the checksum is wrong").into());
    }
    file.rewind()?;
    let mut line = Vec::new();
    BufReader::new(file.take(end.min(LABEL_BYTES_MAX))).read_until(b'\n', &mut line)?;
    let json = line.strip_prefix(MAGIC).ok_or(ImageError::NoImage)?;
    let label = serde_json::from_slice(json).map_err(|_| ImageError::Damaged("the label is invalid"))?;
    Ok((label, line.len() as u64..end))
}

/// Opens a backup of any format. An encrypted one needs its passphrase or a key of its cluster. Blocks.
///
/// # Errors
/// When an encrypted backup is damaged, or else when no key opens it.
pub fn open(mut file: File, keys: &[BackupKey]) -> Result<BackupInput, BackupError> {
    if !is_encrypted(&file) {
        return Ok(BackupInput::Clear(file));
    }
    let (EncryptionHeader { header, vault }, place) = checked(&file)?;
    // age reads a header of any length.
    file.seek(SeekFrom::Start(place.start))?;
    Decryptor::new((&file).take(HEADER_BYTES_MAX)).map_err(refused)?;
    let file_key = vault.file_key(header.vault_key.as_ref(), keys)?;
    let mut identity = scrypt::Identity::new(file_key.ok_or(BackupError::KeyNeeded)?);
    identity.set_max_work_factor(WORK_FACTOR);
    file.seek(SeekFrom::Start(place.start))?;
    let decryptor = Decryptor::new(file.take(place.end - place.start)).map_err(refused)?;
    let decrypted = decryptor.decrypt(iter::once(&identity as &dyn age::Identity));
    Ok(BackupInput::Encrypted(Box::new(decrypted.map_err(refused)?)))
}

fn refused(error: DecryptError) -> BackupError {
    let error = match error {
        DecryptError::Io(error) => ImageError::Io(error),
        DecryptError::ExcessiveWork { .. } => ImageError::Damaged("the work factor exceeds the limit"),
        _ => ImageError::Damaged("the header of the encryption is invalid"),
    };
    error.into()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_runtime::{ActorPath, System, SystemConfig};
    use troupe_secrets::vault::{self, KeySource, VaultKey};
    use troupe_store::Store;

    use super::*;

    const PASSPHRASE: &str = "correct horse battery";

    /// A backup of a new vault, and the key of that vault.
    async fn encrypted(content: &[u8]) -> (Vec<u8>, BackupKey) {
        encrypted_with(PASSPHRASE, content).await
    }

    async fn encrypted_with(passphrase: &str, content: &[u8]) -> (Vec<u8>, BackupKey) {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let key = VaultKey::open(&store, KeySource::File).await.unwrap();
        let system = System::new(SystemConfig::default());
        let (vault, _) = vault::actor(&system, ActorPath::new("node/vault"), &store, key, 1).unwrap();
        let encryption = vault.backup_encryption(&passphrase.into()).unwrap();
        let header = serde_json::json!({
            "position": 1, "epoch": 1, "node": "01MADG78C3YPZ3VSZTJT5X2YSA", "authority": "a",
            "made_at": "2026-01-01T00:00:00Z", "version": "0.4.0", "vault_key": encryption.wrapped,
        });
        let header: FileHeader = serde_json::from_value(header).unwrap();
        let mut bytes = Vec::new();
        encrypt(&mut bytes, header, encryption, |out| Ok(out.write_all(content)?)).unwrap();
        (bytes, vault.backup_key().unwrap())
    }

    fn file_of(bytes: &[u8]) -> File {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(bytes).unwrap();
        file
    }

    fn opened(bytes: &[u8], passphrases: &[&str]) -> Result<BackupInput, BackupError> {
        let keys = passphrases
            .iter()
            .map(|text| BackupKey::Passphrase((*text).into()));
        open(file_of(bytes), &keys.collect::<Vec<_>>())
    }

    #[tokio::test]
    async fn a_byte_order_mark_does_not_change_a_passphrase() {
        let marked = format!("\u{feff}{PASSPHRASE}");
        let (bytes, _) = encrypted_with(&marked, b"records").await;
        assert!(opened(&bytes, &[&marked]).is_ok() && opened(&bytes, &[PASSPHRASE]).is_ok());
        let (bytes, _) = encrypted(b"records").await;
        assert!(opened(&bytes, &[&marked]).is_ok());
    }

    fn with_new_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
        bytes.truncate(bytes.len() - CHECKSUM_BYTES);
        let checksum = Sha256::digest(&bytes);
        bytes.extend_from_slice(&checksum);
        bytes
    }

    #[tokio::test]
    async fn the_passphrase_opens_a_backup_which_can_then_be_read_repeatedly() {
        let content = b"anchor".repeat(30_000);
        let (bytes, _) = encrypted(&content).await;
        assert!(!bytes.windows(6).any(|part| part == b"anchor"));
        assert_eq!(check_encrypted(&file_of(&bytes)).unwrap().origin.version, "0.4.0");
        assert!(matches!(opened(&bytes, &[]), Err(BackupError::KeyNeeded)));
        assert!(matches!(opened(&bytes, &["wrong"]), Err(BackupError::KeyNeeded)));
        let mut backup = opened(&bytes, &["wrong", PASSPHRASE]).unwrap();
        for _ in 0..3 {
            let mut read = Vec::new();
            backup.rewind().unwrap();
            backup.read_to_end(&mut read).unwrap();
            assert!(read == content);
        }
    }

    #[tokio::test]
    async fn the_key_of_its_own_vault_opens_a_backup_and_is_not_in_the_file() {
        let (bytes, own) = encrypted(b"anchor").await;
        let text = own.to_text();
        let (_, key) = text.split_once(':').unwrap();
        assert!(!String::from_utf8_lossy(&bytes).contains(key));
        let (_, other) = encrypted(b"").await;
        assert!(matches!(
            open(file_of(&bytes), &[other]),
            Err(BackupError::KeyNeeded)
        ));
        let mut read = Vec::new();
        open(file_of(&bytes), &[own])
            .unwrap()
            .read_to_end(&mut read)
            .unwrap();
        assert_eq!(read, b"anchor");
    }

    #[tokio::test]
    async fn damage_at_any_place_shows_without_the_passphrase() {
        let (bytes, _) = encrypted(b"anchor").await;
        let is_invalid = |bytes: &[u8]| {
            let examined = opened(bytes, &[]).and_then(|mut backup| crate::examine(&mut backup));
            matches!(examined, Err(BackupError::Invalid(_)))
        };
        for place in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[place] ^= 1;
            assert!(is_invalid(&changed), "changed at {place}");
            assert!(is_invalid(&bytes[..place]), "cut at {place}");
        }
        assert!(is_invalid(&[bytes.as_slice(), b"\n".as_slice()].concat()));
    }

    #[tokio::test]
    async fn a_right_checksum_excuses_neither_changed_content_nor_a_large_work_factor() {
        let (bytes, _) = encrypted(b"anchor").await;
        let mut changed = bytes.clone();
        changed[bytes.len() - CHECKSUM_BYTES - 1] ^= 1;
        let mut backup = opened(&with_new_checksum(changed), &[PASSPHRASE]).unwrap();
        assert!(backup.read_to_end(&mut Vec::new()).is_err());

        let mut costly = bytes;
        let factor = costly.windows(4).position(|part| part == b" 10\n").unwrap();
        costly[factor + 1] = b'4';
        let error = opened(&with_new_checksum(costly), &[PASSPHRASE]).err().unwrap();
        assert!(error.to_string().contains("work factor"), "{error}");
    }
}
