//! The archive of a bundle: downloaded, checked and unpacked once on each node.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use sha2::{Digest, Sha256};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use troupe_outbound::http_client;
use troupe_runtime::blocking;
use url::Url;
use zip::ZipArchive;

use super::{BundleSource, manifest};

const ARCHIVE_BYTES_MAX: u64 = 512 * 1024 * 1024;
const UNPACKED_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;
const FILES_MAX: usize = 100_000;
/// How long a bundle that no server has started is kept.
const RETENTION: Duration = Duration::from_secs(90 * 24 * 60 * 60);
/// How long a faulty bundle is not downloaded again.
const FAULTY_FOR: Duration = Duration::from_secs(10 * 60);

/// The folder with the files of a bundle, below the folder of all bundles.
pub(super) async fn unpacked(source: &BundleSource<'_>, bundles: &Path) -> Result<PathBuf, String> {
    fs::create_dir_all(bundles)
        .map_err(|error| format!("the folder {} cannot be created ({error})", bundles.display()))?;
    let bundles = std::path::absolute(bundles).map_err(|error| error.to_string())?;
    let expected = source.sha256.clone();
    let Some(url) = source.url() else {
        let file = PathBuf::from(source.location);
        if !file.is_absolute() {
            return Err(format!(
                "the bundle must be a URL or an absolute path, not {:?}",
                source.location
            ));
        }
        let unpacking = move || {
            let hash = hash_of(&file)
                .map_err(|error| format!("the file {} cannot be read ({error})", file.display()))?;
            check(&hash, expected.as_deref())?;
            unpack_once(&file, bundles.join(hash))
        };
        return blocking(unpacking).await.map_err(|error| error.to_string())?;
    };
    let key = expected
        .clone()
        .unwrap_or_else(|| hex::encode(Sha256::digest(url.as_str())));
    let folder = bundles.join(&key);
    let fault = bundles.join(format!("{key}.fault"));
    if folder.is_dir() {
        mark_used(&folder);
        return Ok(folder);
    }
    if let Some(fault) = fault_in(&fault) {
        return Err(fault);
    }
    let temporary = temporary_in(&bundles)?;
    let file = temporary.path().join("archive");
    let hash = download(url, &file).await?;
    let unpacking = move || {
        let unpacked = check(&hash, expected.as_deref()).and_then(|()| unpack_once(&file, folder));
        drop(temporary);
        unpacked.inspect_err(|words| {
            // Without this note the bundle is downloaded again at the next attempt to start the server.
            let _ = fs::write(&fault, words);
        })
    };
    blocking(unpacking).await.map_err(|error| error.to_string())?
}

/// Removes bundles that no server has started for long, and what interrupted downloads have left. No server may run.
pub fn remove_unused(bundles: &Path) {
    for entry in fs::read_dir(bundles).into_iter().flatten().flatten() {
        let is_bundle = !entry.file_name().to_string_lossy().contains('.');
        if is_bundle && age_of(&entry.path()).is_none_or(|age| age < RETENTION) {
            continue;
        }
        let path = entry.path();
        let removed = if path.is_dir() {
            fs::remove_dir_all(&path)
        } else {
            fs::remove_file(&path)
        };
        if let Err(error) = removed {
            tracing::debug!(%error, path = %path.display(), "cannot remove an unused bundle");
        }
    }
}

fn age_of(path: &Path) -> Option<Duration> {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    modified.ok()?.elapsed().ok()
}

fn mark_used(folder: &Path) {
    // Fails on Windows. The bundle is then downloaded again after a while.
    let _ = File::open(folder).and_then(|folder| folder.set_modified(SystemTime::now()));
}

/// The recent errors of bundles.
fn fault_in(file: &Path) -> Option<String> {
    let is_recent = age_of(file).is_some_and(|age| age < FAULTY_FOR);
    if is_recent {
        fs::read_to_string(file).ok()
    } else {
        None
    }
}

fn temporary_in(bundles: &Path) -> Result<TempDir, String> {
    let temporary = tempfile::Builder::new().prefix(".new-").tempdir_in(bundles);
    temporary.map_err(|error| format!("a folder in {} cannot be created ({error})", bundles.display()))
}

/// Downloads an archive. Returns its SHA-256.
async fn download(url: Url, file: &Path) -> Result<String, String> {
    let failed = |error: reqwest::Error| {
        format!(
            "the bundle cannot be downloaded ({})",
            http_client::describe(&error)
        )
    };
    let mut response = http_client::for_download(&url)?
        .get(url)
        .send()
        .await
        .map_err(failed)?;
    if !response.status().is_success() {
        return Err(format!(
            "the bundle cannot be downloaded (HTTP {})",
            response.status()
        ));
    }
    let not_written = |error: io::Error| format!("the bundle cannot be written to the disk ({error})");
    let mut file = tokio::fs::File::create(file).await.map_err(not_written)?;
    let mut hash = Sha256::new();
    let mut bytes = 0;
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        bytes += chunk.len() as u64;
        if bytes > ARCHIVE_BYTES_MAX {
            return Err(format!(
                "the bundle exceeds the limit of {ARCHIVE_BYTES_MAX} bytes"
            ));
        }
        hash.update(&chunk);
        file.write_all(&chunk).await.map_err(not_written)?;
    }
    file.flush().await.map_err(not_written)?;
    Ok(hex::encode(hash.finalize()))
}

fn hash_of(file: &Path) -> io::Result<String> {
    let mut file = File::open(file)?;
    let mut hash = Sha256::new();
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hex::encode(hash.finalize())),
            read => hash.update(&buffer[..read]),
        }
    }
}

fn check(hash: &str, expected: Option<&str>) -> Result<(), String> {
    match expected {
        Some(expected) if expected != hash => Err(format!(
            "the SHA-256 of the bundle is {hash}, not {expected}. If you trust the changed file, set \
             --sha256={hash}"
        )),
        _ => Ok(()),
    }
}

/// Unpacks an archive into a folder that is complete or does not exist.
fn unpack_once(archive: &Path, folder: PathBuf) -> Result<PathBuf, String> {
    if folder.is_dir() {
        mark_used(&folder);
        return Ok(folder);
    }
    let temporary = temporary_in(folder.parent().unwrap_or(&folder))?;
    let unpacked = temporary.path().join("unpacked");
    File::open(archive)
        .and_then(|file| unpack(BufReader::new(file), &unpacked))
        .map_err(|error| format!("the bundle cannot be unpacked ({error})"))?;
    if !unpacked.join(manifest::FILE).is_file() {
        return Err(format!(
            "the archive is not an MCP bundle, because {} is missing",
            manifest::FILE
        ));
    }
    match fs::rename(&unpacked, &folder) {
        // Another connection to the server may have unpacked it meanwhile.
        Err(error) if !folder.is_dir() => Err(format!("the bundle cannot be unpacked ({error})")),
        _ => Ok(folder),
    }
}

/// Unpacks a ZIP archive into a folder without links, and leaves out those of the archive.
pub(crate) fn unpack(archive: impl Read + Seek, folder: &Path) -> io::Result<()> {
    let mut archive = ZipArchive::new(archive)?;
    if archive.len() > FILES_MAX {
        return Err(io::Error::other(format!(
            "the archive has more than {FILES_MAX} files"
        )));
    }
    let mut bytes_left = UNPACKED_BYTES_MAX;
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index)?;
        let Some(path) = entry.enclosed_name() else {
            return Err(io::Error::other(
                "the archive contains a path outside of its folder",
            ));
        };
        let path = folder.join(path);
        if entry.is_dir() {
            fs::create_dir_all(&path)?;
            continue;
        }
        if !entry.is_file() {
            continue; // a symbolic link
        }
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        let mode = entry.unix_mode();
        let mut file = File::create(&path)?;
        let written = io::copy(&mut entry.by_ref().take(bytes_left + 1), &mut file)?;
        bytes_left = bytes_left.checked_sub(written).ok_or_else(|| {
            io::Error::other(format!(
                "the unpacked files exceed the limit of {UNPACKED_BYTES_MAX} bytes"
            ))
        })?;
        set_mode(&file, mode)?;
    }
    Ok(())
}

/// Makes each file executable for the node's user: archives made on Windows do not mark the programs.
#[cfg(unix)]
fn set_mode(file: &File, mode: Option<u32>) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    let mode = mode.unwrap_or(0o644) & 0o777 | 0o700;
    file.set_permissions(fs::Permissions::from_mode(mode))
}

#[cfg(not(unix))]
fn set_mode(_: &File, _: Option<u32>) -> io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::Write;

    use zip::ZipWriter;
    use zip::write::SimpleFileOptions;

    use super::*;

    fn archive(folder: &Path, files: &[(&str, &str)]) -> PathBuf {
        let path = folder.join("x.mcpb");
        let mut archive = ZipWriter::new(File::create(&path).unwrap());
        for (name, text) in files {
            archive.start_file(*name, SimpleFileOptions::default()).unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        }
        archive.finish().unwrap();
        path
    }

    async fn unpacked_from(file: &Path, sha256: Option<String>, bundles: &Path) -> Result<PathBuf, String> {
        let source = BundleSource {
            location: file.to_str().unwrap(),
            sha256,
            args: &[],
        };
        unpacked(&source, bundles).await
    }

    #[tokio::test]
    async fn a_bundle_is_unpacked_once_if_its_hash_is_right() {
        let data = tempfile::tempdir().unwrap();
        let bundles = data.path().join("bundles");
        let file = archive(data.path(), &[("manifest.json", "{}"), ("server/run", "x")]);
        let hash = hash_of(&file).unwrap();
        let folder = unpacked_from(&file, Some(hash.clone()), &bundles).await.unwrap();
        assert_eq!(fs::read_to_string(folder.join("server/run")).unwrap(), "x");
        fs::write(folder.join("server/cache"), "kept").unwrap();
        assert_eq!(unpacked_from(&file, None, &bundles).await.unwrap(), folder);
        assert!(folder.join("server/cache").exists());
        remove_unused(&bundles);
        assert_eq!(fs::read_dir(&bundles).unwrap().count(), 1);

        let refused = unpacked_from(&file, Some("0".repeat(64)), &bundles)
            .await
            .unwrap_err();
        assert!(refused.contains(&hash), "{refused}");
    }

    #[tokio::test]
    async fn other_archives_are_refused() {
        let data = tempfile::tempdir().unwrap();
        for (files, expected) in [
            (&[("readme.txt", "x")][..], "is not an MCP bundle"),
            (&[("../manifest.json", "{}")][..], "outside of its folder"),
        ] {
            let file = archive(data.path(), files);
            let refused = unpacked_from(&file, None, &data.path().join("bundles"))
                .await
                .unwrap_err();
            assert!(refused.contains(expected), "{refused}");
        }
        fs::write(data.path().join("text"), "not an archive").unwrap();
        let refused = unpacked_from(&data.path().join("text"), None, data.path())
            .await
            .unwrap_err();
        assert!(
            refused.starts_with("the bundle cannot be unpacked ("),
            "{refused}"
        );
    }
}
