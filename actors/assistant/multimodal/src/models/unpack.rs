//! A file out of a `.tgz` archive or a wheel. Blocking.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use flate2::read::GzDecoder;

use super::FetchError;

/// Largest file that is unpacked.
const MEMBER_BYTES_MAX: u64 = 1024 * 1024 * 1024;

/// As [`member`], for a Python wheel.
///
/// # Errors
/// As there.
pub fn member_of_wheel(archive: &Path, member: &str, to: &Path) -> Result<(), FetchError> {
    let file = File::open(archive).map_err(|error| FetchError::file(archive, error))?;
    let mut wheel =
        zip::ZipArchive::new(BufReader::new(file)).map_err(|error| FetchError::file(archive, error))?;
    let entry = wheel
        .by_name(member)
        .map_err(|error| FetchError::file(archive, format!("{member}: {error}")))?;
    write(entry.size(), entry, to)
}

fn write(bytes: u64, entry: impl Read, to: &Path) -> Result<(), FetchError> {
    if bytes > MEMBER_BYTES_MAX {
        return Err(FetchError::file(
            to,
            format!("it has more than {MEMBER_BYTES_MAX} bytes"),
        ));
    }
    let mut file = File::create(to).map_err(|error| FetchError::file(to, error))?;
    let written = io::copy(&mut entry.take(MEMBER_BYTES_MAX), &mut file);
    written
        .and_then(|_| file.sync_all())
        .map_err(|error| FetchError::file(to, error))
}

/// Writes this member of a `.tgz` archive to a file.
///
/// # Errors
/// When the archive is damaged or has no such member, or the file cannot be written.
pub fn member(archive: &Path, member: &str, to: &Path) -> Result<(), FetchError> {
    let damaged = |error: io::Error| FetchError::file(archive, error);
    let file = File::open(archive).map_err(damaged)?;
    let mut entries = tar::Archive::new(GzDecoder::new(BufReader::new(file)));
    for entry in entries.entries().map_err(damaged)? {
        let entry = entry.map_err(damaged)?;
        let path = entry.path().map_err(damaged)?;
        // Archives for macOS begin their names with `./`.
        if path.strip_prefix(".").unwrap_or(&path) != Path::new(member) {
            continue;
        }
        return write(entry.size(), entry, to);
    }
    Err(FetchError::file(
        archive,
        format!("the archive does not contain {member}"),
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::{fs, process::Command};

    use super::*;

    #[test]
    fn a_wheel_gives_its_member_or_names_the_missing_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let mut wheel = zip::ZipWriter::new(File::create(path("all.whl")).unwrap());
        wheel
            .start_file("capi/runtime", zip::write::SimpleFileOptions::default())
            .unwrap();
        io::Write::write_all(&mut wheel, b"code").unwrap();
        wheel.finish().unwrap();
        member_of_wheel(&path("all.whl"), "capi/runtime", &path("unpacked")).unwrap();
        assert_eq!(fs::read(path("unpacked")).unwrap(), b"code");
        let missing = member_of_wheel(&path("all.whl"), "other", &path("unpacked")).unwrap_err();
        assert!(missing.to_string().contains("other"), "{missing}");
    }

    #[test]
    fn a_name_may_begin_with_the_current_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::create_dir(path("lib")).unwrap();
        fs::write(path("lib/runtime"), "code").unwrap();
        for name in ["lib", "./lib"] {
            let mut tar = Command::new("tar");
            let packed = tar.args(["czf", "all.tgz", name]).current_dir(&folder).status();
            assert!(packed.unwrap().success());
            member(&path("all.tgz"), "lib/runtime", &path("unpacked")).unwrap();
            assert_eq!(fs::read(path("unpacked")).unwrap(), b"code");
        }
    }
}
