//! The settings of uv, as `--show-settings` names them, and the Pythons that uv can choose.

use std::io;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use regex::Regex;
use troupe_outbound::programs::is_for_installation;

use super::{Installation, InstallerSettings, Variables, hosts_in, link, variable};
use crate::versions::entries;
use troupe_outbound::runner::PackageRunner;
use troupe_processes::CommandLine;

const SYSTEM_FILES: [&str; 2] = ["/etc/uv/uv.toml", "/etc/xdg/uv/uv.toml"];
const PYTHONS: [&str; 3] = ["python", "pypy", "graalpy"];
/// A URL or a file in uv's answer, whose lines are joined.
const LOCATION: &str = r#"scheme: "(?<scheme>\w+)",.*?host: (None|Some\(\w+\("?(?<host>[^",]+)"?,\),\)),port: (None|Some\((?<port>\d+),\)),path: "(?<path>[^"]*)"|(Local|RequirementsTxt)\("(?<file>/[^"]*)""#;

pub async fn of(installation: &Installation<'_>) -> io::Result<InstallerSettings> {
    let line = installation.line;
    let runner = installation.runner;
    let mut settings = installation.settings_of_variables(true).await;
    settings.options.clone_from(&runner.options);
    let own = installation.own(|name| is_for_installation(name) || name == "XDG_CONFIG_HOME");
    settings.env.extend(installation.script_variables());
    let shown = shown_settings(installation, &runner.options, own).await?;
    settings.has_date = shown.contains("exclude_newer: Some(");
    let (hosts, paths) = locations(&shown)?;
    check_paths(installation, &paths).await?;
    settings.hosts = hosts;
    settings.readable.extend(paths);

    let named = runner
        .value_of(&["--config-file"])
        .or_else(|| variable(line, "UV_CONFIG_FILE"));
    settings.readable.extend(named.map(PathBuf::from));
    settings.readable.extend(SYSTEM_FILES.map(PathBuf::from));
    let home = installation.files.home.of_commands();
    let mut in_home = vec![(
        ".config/uv",
        folder(line, "XDG_CONFIG_HOME", home.join(".config")).join("uv"),
    )];
    // uv builds packages while it downloads others, and a build can read what uv can. Only a configured host needs credentials.
    if !settings.hosts.is_empty() {
        let netrc = line.env.get("NETRC").and_then(|_| variable(line, "NETRC"));
        let netrc = netrc.filter(|file| file.ends_with("netrc")).map(PathBuf::from);
        in_home.push((".netrc", netrc.unwrap_or_else(|| home.join(".netrc"))));
        let store = variable(line, "UV_CREDENTIALS_DIR")
            .map_or_else(|| data(line).join("credentials"), PathBuf::from);
        in_home.push((
            ".local/share/uv/credentials/credentials.toml",
            store.join("credentials.toml"),
        ));
    }
    for (place, real) in in_home.into_iter().filter(|(_, real)| real.exists()) {
        settings.readable.push(real.clone());
        settings.links.push((place.into(), real));
    }

    // uv adds the Pythons that it downloads to this folder, and skips a Python whose own folder is a link.
    let pythons = installation.folder.0.join("python");
    for python in managed_pythons(line) {
        let place = pythons.join(python.file_name().unwrap_or_default());
        for part in ["bin", "include", "lib"] {
            link(&place.join(part), &python.join(part))?;
        }
        settings.readable.push(python.join("include"));
    }
    for name in ["UV_CACHE_DIR", "UV_CREDENTIALS_DIR", "UV_LINK_MODE"] {
        settings.env.remove(name);
    }
    for (name, folder) in [
        ("UV_TOOL_DIR", installation.folder.0.join("tools")),
        ("UV_TOOL_BIN_DIR", installation.folder.0.join("bin")),
        ("UV_PYTHON_INSTALL_DIR", pythons),
    ] {
        settings.env.insert(name.to_owned(), folder.display().to_string());
    }
    Ok(settings)
}

/// uv's settings in one line.
async fn shown_settings(
    installation: &Installation<'_>,
    options: &[String],
    own: Variables,
) -> io::Result<String> {
    let mut args = ["tool", "install", "--show-settings"].map(str::to_owned).to_vec();
    let is_quiet = |option: &str| option == "--quiet" || option.starts_with("-q");
    args.extend(options.iter().filter(|option| !is_quiet(option)).cloned());
    args.push("package".to_owned());
    let (answer, _) = installation.ask(&args, own).await?;
    Ok(answer.lines().map(str::trim).collect())
}

/// The hosts and the paths in uv's settings.
fn locations(shown: &str) -> io::Result<(Vec<String>, Vec<PathBuf>)> {
    let mut hosts: Vec<String> = hosts_in(shown).collect();
    let mut paths = Vec::new();
    for found in Regex::new(LOCATION)
        .map_err(io::Error::other)?
        .captures_iter(shown)
    {
        let part = |name: &str| found.name(name).map_or("", |part| part.as_str());
        match part("scheme") {
            "" => paths.push(PathBuf::from(part("file"))),
            "file" => paths.push(
                percent_decode_str(part("path"))
                    .decode_utf8_lossy()
                    .into_owned()
                    .into(),
            ),
            scheme => {
                let host = match part("host") {
                    address if address.contains(':') => format!("[{address}]"),
                    name => name.to_owned(),
                };
                hosts.extend(hosts_in(&format!("{scheme}://{host}:{}", part("port"))));
            }
        }
    }
    Ok((hosts, paths))
}

/// Only the node's settings may show a path to the builds of packages. Every sandbox has `/usr`.
async fn check_paths(installation: &Installation<'_>, paths: &[PathBuf]) -> io::Result<()> {
    if paths.is_empty() {
        return Ok(());
    }
    let (_, of_node) = locations(&shown_settings(installation, &[], Variables::new()).await?)?;
    let is_public = |path: &Path| path.canonicalize().is_ok_and(|real| real.starts_with("/usr"));
    match paths
        .iter()
        .find(|path| !of_node.contains(path) && !is_public(path))
    {
        None => Ok(()),
        Some(path) => Err(io::Error::other(format!(
            "a server's options and variables cannot give {} to its installation; name the path in the node's uv.toml or variables",
            path.display()
        ))),
    }
}

/// The Pythons on the `PATH`, those that uv manages, and one that is named by its path.
pub fn pythons(runner: &PackageRunner, line: &CommandLine<'_>) -> Vec<PathBuf> {
    let path = variable(line, "PATH").unwrap_or_default();
    let managed = managed_pythons(line).into_iter().map(|python| python.join("bin"));
    let named = runner
        .value_of(&["--python", "-p"])
        .or_else(|| variable(line, "UV_PYTHON"));
    let is_python = |file: &PathBuf| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.' || c == 't');
        file.is_absolute() && PYTHONS.contains(&name) && file.is_file()
    };
    let files = std::env::split_paths(&path).chain(managed).flat_map(entries);
    files.chain(named.map(PathBuf::from)).filter(is_python).collect()
}

fn managed_pythons(line: &CommandLine<'_>) -> Vec<PathBuf> {
    let folder =
        variable(line, "UV_PYTHON_INSTALL_DIR").map_or_else(|| data(line).join("python"), PathBuf::from);
    entries(folder)
        .filter(|python| !python.is_symlink() && python.join("bin").is_dir())
        .collect()
}

/// Where commands have a home of their own, the node's `.local` is a link into it.
fn data(line: &CommandLine<'_>) -> PathBuf {
    let home = std::env::home_dir().unwrap_or_default();
    folder(line, "XDG_DATA_HOME", home.join(".local/share")).join("uv")
}

fn folder(line: &CommandLine<'_>, name: &str, usual: PathBuf) -> PathBuf {
    variable(line, name).map_or(usual, PathBuf::from)
}
