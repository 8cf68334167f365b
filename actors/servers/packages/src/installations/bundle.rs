//! MCP bundles (`.mcpb`, formerly `.dxt`): a server with all its files in a ZIP archive.
//!
//! The command `mcpb URL` in a server's entry starts the program that the bundle's manifest names. The node downloads
//! and unpacks the bundle before it starts the program.

use std::collections::BTreeMap;
use std::path::PathBuf;

use secrecy::SecretString;
use troupe_protocol::server::ServerName;
use url::Url;

use super::Installations;
use manifest::{BundleEnvironment, Manifest};

mod archive;
mod manifest;

pub use archive::remove_unused;
pub(crate) use archive::unpack;

/// The command that stands for the program of a bundle.
pub const COMMAND: &str = "mcpb";
pub const SHA256_OPTION: &str = "--sha256=";

/// The program that a bundle starts.
pub struct BundleProgram {
    pub command: String,
    pub args: Vec<String>,
    /// The folder of the unpacked bundle.
    pub folder: String,
    pub env: BTreeMap<String, SecretString>,
}

/// The program for a command line; `None` if the command line names no bundle. `given` is the environment in the
/// server's entry.
pub async fn program(
    server: &ServerName,
    command: &str,
    args: &[String],
    given: &BTreeMap<String, SecretString>,
    installations: &Installations,
) -> Result<Option<BundleProgram>, String> {
    if command != COMMAND {
        return Ok(None);
    }
    let source = BundleSource::read(args)?;
    let folder = archive::unpacked(&source, installations.bundles()).await?;
    let text = tokio::fs::read(folder.join(manifest::FILE)).await;
    let text = text.map_err(|error| format!("{} of the bundle cannot be read ({error})", manifest::FILE))?;
    let home = home();
    let place = BundleEnvironment {
        server: server.as_str(),
        folder: &folder.to_string_lossy(),
        home: &home.to_string_lossy(),
    };
    let mut program = Manifest::read(&text)?.program(&place, given)?;
    program.args.extend(source.args.iter().cloned());
    if program.command == "python" && which::which("python").is_err() {
        program.command = "python3".to_owned(); // many systems have no other name for it
    }
    Ok(Some(program))
}

/// Downloads and unpacks the bundle that these arguments name, unless this node has it.
pub async fn fetch(args: &[String], installations: &Installations) -> Result<(), String> {
    let source = BundleSource::read(args)?;
    archive::unpacked(&source, installations.bundles()).await?;
    Ok(())
}

fn home() -> PathBuf {
    let variable = if cfg!(windows) { "USERPROFILE" } else { "HOME" };
    std::env::var_os(variable).map(PathBuf::from).unwrap_or_default()
}

/// The source of a bundle, from its command line.
#[derive(Debug, PartialEq)]
struct BundleSource<'a> {
    /// A URL or a file.
    location: &'a str,
    /// In lower-case hexadecimal digits.
    sha256: Option<String>,
    /// Arguments for the program, after those of the manifest.
    args: &'a [String],
}

impl<'a> BundleSource<'a> {
    fn read(args: &'a [String]) -> Result<Self, String> {
        let Some((location, args)) = args.split_first() else {
            return Err(
                "the command must have the form `mcpb URL_OR_FILE [--sha256=HASH] [ARGUMENTS]`".to_owned(),
            );
        };
        let Some(hash) = args.first().and_then(|arg| arg.strip_prefix(SHA256_OPTION)) else {
            let sha256 = None;
            return Ok(Self {
                location,
                sha256,
                args,
            });
        };
        if hash.len() != 64 || !hash.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(format!(
                "the hash in `{SHA256_OPTION}{hash}` must have 64 hexadecimal digits"
            ));
        }
        Ok(Self {
            location,
            sha256: Some(hash.to_ascii_lowercase()),
            args: &args[1..],
        })
    }

    /// The URL; `None` for a file.
    fn url(&self) -> Option<Url> {
        let url = Url::parse(self.location).ok()?;
        matches!(url.scheme(), "http" | "https").then_some(url)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn a_command_line_names_the_bundle_its_hash_and_more_arguments() {
        let args = words(&format!("https://h/x.mcpb --sha256={} --verbose", "A".repeat(64)));
        let source = BundleSource::read(&args).unwrap();
        assert_eq!(source.url().unwrap().as_str(), "https://h/x.mcpb");
        assert_eq!(source.sha256, Some("a".repeat(64)));
        assert_eq!(source.args, ["--verbose"]);
        let args = words("/srv/x.mcpb --verbose");
        let source = BundleSource::read(&args).unwrap();
        assert_eq!((source.url(), source.sha256.as_deref()), (None, None));
        assert_eq!(source.args, ["--verbose"]);
        for wrong in ["", "x.mcpb --sha256=../../x"] {
            assert!(BundleSource::read(&words(wrong)).is_err(), "{wrong}");
        }
    }
}
