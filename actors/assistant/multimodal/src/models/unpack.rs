//! A file out of a `.tgz` archive. Blocking.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use flate2::read::GzDecoder;

use super::FetchError;

/// Largest file that is unpacked.
const MEMBER_BYTES_MAX: u64 = 1024 * 1024 * 1024;

/// Writes this member of the archive to a file.
///
/// # Errors
/// When the archive is damaged or has no such member, or the file cannot be written.
pub fn member(archive: &Path, member: &str, to: &Path) -> Result<(), FetchError> {
    let damaged = |error: io::Error| FetchError::file(archive, error);
    let file = File::open(archive).map_err(damaged)?;
    let mut entries = tar::Archive::new(GzDecoder::new(BufReader::new(file)));
    for entry in entries.entries().map_err(damaged)? {
        let entry = entry.map_err(damaged)?;
        if entry.path().map_err(damaged)? != Path::new(member) {
            continue;
        }
        if entry.size() > MEMBER_BYTES_MAX {
            return Err(FetchError::file(
                archive,
                format!("{member} has more than {MEMBER_BYTES_MAX} bytes"),
            ));
        }
        let mut file = File::create(to).map_err(|error| FetchError::file(to, error))?;
        let written = io::copy(&mut entry.take(MEMBER_BYTES_MAX), &mut file);
        written.map_err(|error| FetchError::file(to, error))?;
        return file.sync_all().map_err(|error| FetchError::file(to, error));
    }
    Err(FetchError::file(
        archive,
        format!("the archive does not contain {member}"),
    ))
}
