//! What the sandbox of an installation needs, so that npm and uv find the settings that they have outside of it.
//!
//! The tool names its settings outside the sandbox, with a command that runs no code of a package. A catalogue entry chooses a
//! server's variables and options, so these must neither run a program there nor show private files to the scripts of packages.

pub(super) mod npm;
pub(super) mod uv;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use secrecy::ExposeSecret;
use tokio::io::{AsyncRead, AsyncReadExt};
use troupe_outbound::programs::is_for_installation;
use troupe_protocol::upstream::LogSource;
use url::Url;

use super::Installation;
use troupe_processes::CommandLine;
use troupe_processes::environment::{for_sandbox, inherited, is_for_network, is_proxy, is_secret};
use troupe_processes::process::spawn_with_empty_env;

const TEXT_BYTES_MAX: u64 = 4 << 20;
/// In the files of npm and uv, and in `.netrc`.
const CREDENTIAL_WORDS: [&str; 4] = ["_auth", "keyfile", "password", "token ="];

pub(super) type Variables = BTreeMap<String, String>;

/// What one run of a tool gets.
#[derive(Default)]
pub(super) struct InstallerSettings {
    pub options: Vec<String>,
    pub env: Variables,
    pub readable: Vec<PathBuf>,
    /// Symbolic links in the private home folder, with their targets.
    pub links: Vec<(PathBuf, PathBuf)>,
    /// The `.npmrc` of the private home folder.
    pub npmrc: String,
    /// With their ports.
    pub hosts: Vec<String>,
    /// Whether the tool has a date or a minimum age for releases.
    pub has_date: bool,
    /// npm's `allow-scripts`: packages, with or without a version.
    pub allowed_scripts: Vec<String>,
    /// Whether the standard output belongs in the log: compilers print their errors there.
    pub logs_output: bool,
}

impl InstallerSettings {
    /// Whether a variable or a file of these settings looks as if it had credentials. Blocks.
    pub fn may_have_credentials(&self) -> bool {
        let has_user = |text: &str| urls_in(text).any(|url| url.authority().contains('@'));
        let files = self
            .readable
            .iter()
            .flat_map(|path| [path.clone(), path.join("uv.toml")]);
        let mut texts = files.flat_map(|file| text_of(&file));
        self.env
            .iter()
            .any(|(name, value)| is_secret(name) || has_user(value))
            || texts.any(|text| has_user(&text) || CREDENTIAL_WORDS.iter().any(|word| text.contains(word)))
    }
}

impl Installation<'_> {
    /// The standard output and the standard error output of the tool outside the sandbox.
    async fn ask(&self, args: &[String], own: Variables) -> io::Result<(String, String)> {
        self.ask_program(&self.runner.tool.beside(self.line.command), args, own)
            .await
    }

    pub(super) async fn ask_program(
        &self,
        name: &str,
        args: &[String],
        own: Variables,
    ) -> io::Result<(String, String)> {
        let home = &self.files.home;
        let cwd = self.line.cwd.map(PathBuf::from).or_else(|| home.working_folder());
        let cwd = std::path::absolute(cwd.unwrap_or_else(|| ".".into()))?;
        let path = variable(self.line, "PATH").unwrap_or_default();
        let folders = std::env::split_paths(&path).flat_map(|folder| cwd.join(folder).canonicalize());
        let path = std::env::join_paths(folders.filter(|folder| !self.files.contains(folder)));
        let path = path.map_err(io::Error::other)?;
        let tool = which::which_in(name, Some(&path), &cwd).map_err(io::Error::other)?;
        let spawned = spawn_with_empty_env(&tool, |process| {
            process.envs(inherited(true, std::env::vars_os()));
            process.envs(home.variables()).envs(own);
            process.env("PATH", &path).current_dir(&cwd).args(args)
        });
        let (mut tree, pipes) = spawned.map_err(io::Error::other)?;
        drop(pipes.stdin);
        let (failure, answer, remarks) =
            tokio::join!(tree.failure(), all_of(pipes.stdout), all_of(pipes.stderr));
        let answer = answer?;
        let remarks = remarks?;
        if failure.is_none() && !answer.is_empty() {
            return Ok((answer, remarks));
        }
        for line in remarks.lines().filter(|line| !line.starts_with("npm verbose")) {
            self.log.push(LogSource::Stderr, None, line);
        }
        let reason = self.log.last_words();
        Err(io::Error::other(format!(
            "{name} cannot read its settings; last output: {reason}"
        )))
    }

    /// Whether the tool can reach a proxy of its own choice. Otherwise the node connects it, through the node's proxy.
    async fn chooses_proxy(&self) -> bool {
        let support = self.files.launcher.support().await;
        let names = ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];
        let node_has_proxy = names
            .into_iter()
            .flat_map(std::env::var)
            .any(|url| !url.is_empty());
        support.is_ok_and(|support| support.has_namespaces) && !node_has_proxy
    }

    /// The variables of the node and of the server, and the certificates that the server's variables name.
    pub(super) async fn settings_of_variables(&self, has_credentials: bool) -> InstallerSettings {
        let chooses_proxy = self.chooses_proxy().await;
        let network = self.own(|name| is_for_network(name) && (chooses_proxy || !is_proxy(name)));
        let network = network
            .into_iter()
            .map(|(name, value)| (name.into(), value.into()));
        let mut settings = InstallerSettings {
            env: for_sandbox(has_credentials),
            ..InstallerSettings::default()
        };
        for (name, value) in inherited(has_credentials, network) {
            let name = name.to_string_lossy();
            let value = value.to_string_lossy();
            settings.readable.extend(certificates(&value));
            settings.env.insert(name.into_owned(), value.into_owned());
        }
        let own = self.own(|name| name == "PATH" || (has_credentials && is_for_installation(name)));
        settings.env.extend(own);
        settings
    }

    /// Some of the server's variables.
    pub(super) fn own(&self, is_wanted: impl Fn(&str) -> bool) -> Variables {
        let own = self.line.env.iter().filter(|(name, _)| is_wanted(name));
        own.map(|(name, value)| (name.clone(), value.expose_secret().to_owned()))
            .collect()
    }
}

/// The beginning of a tool's output. The rest is read too, because the tool must not wait for a reader.
pub(super) async fn all_of(mut output: impl AsyncRead + Unpin) -> io::Result<String> {
    let mut bytes = Vec::new();
    (&mut output).take(TEXT_BYTES_MAX).read_to_end(&mut bytes).await?;
    tokio::io::copy(&mut output, &mut tokio::io::sink()).await?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// A variable of the server, or else of the node.
fn variable(line: &CommandLine<'_>, name: &str) -> Option<String> {
    let own = line.env.get(name).map(|value| value.expose_secret().to_owned());
    own.or_else(|| std::env::var(name).ok())
        .filter(|value| !value.is_empty())
}

fn text_of(file: &Path) -> io::Result<String> {
    if !fs::metadata(file)?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let mut bytes = Vec::new();
    File::open(file)?.take(TEXT_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The file, if it has certificates and no key. The scripts of packages may read such a file.
fn certificates(file: &str) -> Option<PathBuf> {
    let text = text_of(Path::new(file)).ok()?;
    (text.contains("CERTIFICATE-----") && !text.contains("PRIVATE KEY-----")).then(|| file.into())
}

fn urls_in(text: &str) -> impl Iterator<Item = Url> {
    let words = text.split([' ', '\n', '\r', '"', '\'', '=', ',']);
    words.filter_map(|word| Url::parse(word).ok())
}

/// The hosts of the URLs in a text, with their ports.
pub(super) fn hosts_in(text: &str) -> impl Iterator<Item = String> {
    let urls = urls_in(text).filter(|url| matches!(url.scheme(), "http" | "https"));
    urls.filter_map(|url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)))
}

#[cfg(unix)]
pub(super) fn link(place: &Path, target: &Path) -> io::Result<()> {
    fs::create_dir_all(place.parent().unwrap_or(place))?;
    std::os::unix::fs::symlink(target, place)
}

#[cfg(not(unix))]
pub(super) fn link(_: &Path, _: &Path) -> io::Result<()> {
    Err(io::Error::other("the sandbox needs Linux"))
}
