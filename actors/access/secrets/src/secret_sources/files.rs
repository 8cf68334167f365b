//! Files with one secret each, as Kubernetes, Docker and systemd provide them.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use troupe_protocol::text::decode_unicode;
use troupe_runtime::try_blocking;
use zeroize::Zeroizing;

use super::{SECRET_BYTES_MAX, SourceFailure};

/// The text of a file in the folder of a source, without its last line break.
pub(super) async fn read(folder: &Path, path: &str) -> Result<Zeroizing<String>, SourceFailure> {
    let folder = folder.to_owned();
    let path = path.to_owned();
    try_blocking(move || {
        let folder = folder.canonicalize().map_err(|error| {
            SourceFailure::Unavailable(format!(
                "the folder {} cannot be read ({error})",
                folder.display()
            ))
        })?;
        match read_within(&folder, &path) {
            // Kubernetes replaces files by changing a link, possibly between the steps of reading one.
            Err(SourceFailure::Missing(_)) => read_within(&folder, &path),
            read => read,
        }
    })
    .await
}

/// The text of a file with a credential of this node, without white space around it.
pub(super) async fn read_credential(file: &Path) -> Result<Zeroizing<String>, SourceFailure> {
    let file = file.to_owned();
    try_blocking(move || {
        let text = read_file(&file).map_err(|error| {
            SourceFailure::Unavailable(format!(
                "the credential file {} cannot be read ({error})",
                file.display()
            ))
        })?;
        Ok(Zeroizing::new(text.trim().to_owned()))
    })
    .await
}

fn read_within(folder: &Path, path: &str) -> Result<Zeroizing<String>, SourceFailure> {
    let file: PathBuf = folder.join(path).canonicalize().map_err(failure)?;
    if !file.starts_with(folder) {
        let reason = "the file is a link to a file outside the folder of the source";
        return Err(SourceFailure::Denied(reason.to_owned()));
    }
    let mut text = read_file(&file).map_err(failure)?;
    let kept = text.strip_suffix('\n').unwrap_or(&text);
    let kept = kept.strip_suffix('\r').unwrap_or(kept).len();
    text.truncate(kept);
    Ok(text)
}

fn read_file(file: &Path) -> io::Result<Zeroizing<String>> {
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return Err(io::Error::new(ErrorKind::NotFound, "not a file"));
    }
    // Even in UTF-16, with a mark and a line break, a value that is cut here is refused as too large.
    let bytes_max = 2 * (SECRET_BYTES_MAX as u64 + 4);
    let capacity = metadata.len().min(bytes_max) as usize + 1;
    let mut bytes = Zeroizing::new(Vec::with_capacity(capacity));
    File::open(file)?.take(bytes_max).read_to_end(&mut bytes)?;
    Ok(Zeroizing::new(decode_unicode(&bytes)?))
}

fn failure(error: io::Error) -> SourceFailure {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => {
            SourceFailure::Missing("the folder of the source has no such file".to_owned())
        }
        ErrorKind::InvalidData => SourceFailure::Missing(format!("the file cannot be read ({error})")),
        ErrorKind::PermissionDenied => SourceFailure::Denied(
            "the user that runs this node has no permission to read the file".to_owned(),
        ),
        _ => SourceFailure::Unavailable(format!("the file cannot be read ({error})")),
    }
}

#[cfg(all(test, unix))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[tokio::test]
    async fn a_mounted_secret_is_read_through_its_links_and_no_further() {
        let folder = tempfile::tempdir().unwrap();
        let mounted = folder.path().join("mounted");
        fs::create_dir_all(mounted.join("..2026_12_22")).unwrap();
        fs::write(mounted.join("..2026_12_22/token"), "alpha\n").unwrap();
        symlink("..2026_12_22", mounted.join("..data")).unwrap();
        symlink("..data/token", mounted.join("token")).unwrap();
        assert_eq!(*read(&mounted, "token").await.unwrap(), "alpha");

        fs::write(mounted.join("marked"), "\u{feff}alpha\r\n").unwrap();
        assert_eq!(*read(&mounted, "marked").await.unwrap(), "alpha");

        fs::write(folder.path().join("outside"), "planted").unwrap();
        symlink("../outside", mounted.join("link")).unwrap();
        let denied = read(&mounted, "link").await.unwrap_err();
        assert!(matches!(denied, SourceFailure::Denied(_)), "{denied}");
        let missing = read(&mounted, "absent").await.unwrap_err();
        assert!(matches!(missing, SourceFailure::Missing(_)), "{missing}");
        let missing = read(&mounted, "..data").await.unwrap_err();
        assert!(matches!(missing, SourceFailure::Missing(_)), "{missing}");
        let unmounted = read(&folder.path().join("absent"), "token").await.unwrap_err();
        assert!(matches!(unmounted, SourceFailure::Unavailable(_)), "{unmounted}");
    }
}
