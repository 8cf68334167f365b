//! The catalogue that the user of a benchmark provides: JSON lines as for `troupe server import --format catalog`, plain or gzipped.
//! Each line has `server`, `name`, `description` and `tools`, a list of MCP tool definitions.

use std::io::Read;
use std::path::PathBuf;

use flate2::read::GzDecoder;

/// The file that `CATALOG_FILE` names. Panics without one.
pub fn path() -> PathBuf {
    let named = std::env::var_os("CATALOG_FILE").filter(|file| !file.is_empty());
    let path = PathBuf::from(
        named.expect("this benchmark needs a catalogue: set CATALOG_FILE (JSON lines, plain or gzipped)"),
    );
    assert!(path.is_file(), "CATALOG_FILE: {} is not a file", path.display());
    path
}

/// The lines of that file.
pub fn text() -> String {
    let path = path();
    let mut text = String::new();
    let read = std::fs::File::open(&path).and_then(|mut file| match path.extension() {
        Some(extension) if extension == "gz" => GzDecoder::new(file).read_to_string(&mut text),
        _ => file.read_to_string(&mut text),
    });
    read.unwrap_or_else(|error| panic!("CATALOG_FILE: {}: {error}", path.display()));
    text
}
