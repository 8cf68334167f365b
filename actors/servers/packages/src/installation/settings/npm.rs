//! The settings of npm, as `npm config list` names them.

use std::io;
use std::path::{Path, PathBuf};

use serde_json::Value;
use troupe_outbound::programs::is_for_installation;
use url::Url;

use super::{Installation, InstallerSettings, Variables, certificates, hosts_in, link, text_of};
use troupe_processes::environment::is_secret;

/// Only at this level does npm mention a file that it cannot read. It must not write a file.
const QUESTION: &str =
    "--json=false --color=false --loglevel=verbose --logs-max=0 --timing=false --no-update-notifier";
const NO_PROXY: [&str; 3] = ["--proxy=null", "--https-proxy=null", "--noproxy="];
/// These describe the question, or files that scripts do not get.
const NOT_FOR_SCRIPTS: [&str; 5] = ["loglevel", "userconfig", "globalconfig", "prefix", "logs-dir"];
/// A shorter value, such as `true`, also occurs in other settings.
const SECRET_BYTES_MIN: usize = 8;

/// The settings of the download, and those of the scripts of packages: the same without credentials.
pub async fn of(installation: &Installation<'_>) -> io::Result<(InstallerSettings, InstallerSettings)> {
    let mut download = installation.settings_of_variables(true).await;
    let mut scripts = installation.settings_of_variables(false).await;
    // npm refuses this option and this variable in a project, but not the same in the `.npmrc` of the scripts.
    download.options = installation.runner.options_without(&["--allow-scripts"]);
    download.env.retain(|name, _| {
        !name
            .replace('-', "_")
            .eq_ignore_ascii_case("npm_config_allow_scripts")
    });
    scripts.env.extend(installation.script_variables());
    let mut args = vec!["config".to_owned(), "list".to_owned()];
    args.extend_from_slice(&installation.runner.options);
    if !installation.chooses_proxy().await {
        download.options.extend(NO_PROXY.map(str::to_owned));
        args.extend(NO_PROXY.map(str::to_owned));
    }
    args.extend(QUESTION.split(' ').map(str::to_owned));
    let (mut listing, remarks) = installation
        .ask(&args, installation.own(is_for_installation))
        .await?;
    if let Some((_, rest)) = remarks.split_once("config error loading ") {
        let reason = rest.lines().next().unwrap_or_default();
        return Err(io::Error::other(format!("npm cannot read its {reason}")));
    }

    let mut named = Variables::new();
    for (kind, file) in listing.lines().filter_map(source) {
        let text = use_file(installation, kind, file, &mut download)?;
        named.extend(installation.own(|name| {
            ["}", "?}"]
                .iter()
                .any(|end| text.contains(&format!("${{{name}{end}")))
        }));
    }
    // npm has not got these variables for the question: any of them could make it load a program.
    for (name, value) in &named {
        listing = listing.replace(&format!("${{{name}}}"), value);
    }
    for (key, value) in listing.lines().filter_map(setting) {
        use_setting(key, value, &mut download, &mut scripts)?;
    }
    download.env.extend(named);
    for (name, value) in &download.env {
        if is_secret(name) && value.len() >= SECRET_BYTES_MIN {
            scripts.npmrc = scripts.npmrc.replace(value, "***");
        }
    }
    Ok((download, scripts))
}

/// The kind and the file in a line such as `; "user" config from /home/ada/.npmrc`.
fn source(line: &str) -> Option<(&str, &Path)> {
    let (kind, file) = line.strip_prefix("; \"")?.split_once("\" config from ")?;
    ["builtin", "global", "user", "project"]
        .contains(&kind)
        .then_some((kind, Path::new(file)))
}

/// A setting that takes effect. npm hides the values of credentials.
fn setting(line: &str) -> Option<(&str, Value)> {
    let (key, value) = line.split_once(" = ")?;
    if line.starts_with(';') {
        return None;
    }
    Some((key, serde_json::from_str(value).ok()?))
}

/// Gives a file of settings to the download. Returns its text.
fn use_file(
    installation: &Installation<'_>,
    kind: &str,
    file: &Path,
    download: &mut InstallerSettings,
) -> io::Result<String> {
    let shown = file.display();
    let text = text_of(file)
        .map_err(|error| io::Error::other(format!("npm's settings in {shown} cannot be read: {error}")))?;
    // Scripts get the settings, and npm takes the lines of any file for settings.
    let option = format!("{kind}config");
    let mut own = installation
        .runner
        .options
        .iter()
        .chain(installation.line.env.keys());
    let is_own = own.any(|word| word.to_ascii_lowercase().contains(&option));
    if is_own
        && !file
            .file_name()
            .is_some_and(|name| name.to_string_lossy().contains("npmrc"))
    {
        return Err(io::Error::other(format!(
            "a server's own file of npm settings needs npmrc in its name; rename {shown}"
        )));
    }
    match kind {
        "project" => link(&installation.folder.0.join(".npmrc"), file)?,
        "user" | "global" => download.options.push(format!("--{option}={shown}")),
        _ => {}
    }
    download.readable.push(file.to_owned());
    // npm does not name the files of a client certificate.
    for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
        if [":certfile", ":keyfile"]
            .iter()
            .any(|end| key.trim().ends_with(end))
        {
            download.readable.push(value.trim().trim_matches('"').into());
        }
    }
    Ok(text)
}

fn use_setting(
    key: &str,
    mut value: Value,
    download: &mut InstallerSettings,
    scripts: &mut InstallerSettings,
) -> io::Result<()> {
    let text = value.as_str().unwrap_or_default().to_owned();
    let url = Url::parse(&text)
        .ok()
        .filter(|url| url.has_host() && !text.contains("${"));
    let is_registry = key == "registry" || key.ends_with(":registry");
    // npm would use the public registry.
    if is_registry && url.is_none() {
        return Err(io::Error::other(format!(
            "npm's setting {key} is not a URL; correct it, or set the variables in it with --env"
        )));
    }
    download.hosts.extend(hosts_in(&text));
    if key == "cafile" && !text.is_empty() {
        download.options.push(format!("--cafile={text}"));
        download.readable.push(PathBuf::from(&text));
        scripts.readable.extend(certificates(&text));
    } else if key == "nodedir" {
        scripts.readable.push(Path::new(&text).join("include/node"));
    } else if key == "before" || key == "min-release-age" {
        download.has_date |= !value.is_null();
    } else if key == "allow-scripts" {
        let lists = value.as_array().into_iter().flatten().filter_map(Value::as_str);
        scripts.allowed_scripts.extend(
            lists
                .flat_map(|list| list.split(','))
                .map(|name| name.trim().to_owned()),
        );
    }
    if (is_secret(key) && !is_registry) || NOT_FOR_SCRIPTS.contains(&key) {
        return Ok(());
    }
    if let Some(url) = url.filter(|url| url.authority().contains('@')) {
        // Such a proxy would refuse the scripts.
        if key.ends_with("proxy") {
            return Ok(());
        }
        value = format!("{}{}", url.origin().ascii_serialization(), url.path()).into();
    }
    scripts.hosts.extend(hosts_in(&text));
    match value {
        Value::Array(items) => scripts
            .npmrc
            .extend(items.iter().map(|item| format!("{key}[]={item}\n"))),
        _ => scripts.npmrc.push_str(&format!("{key}={value}\n")),
    }
    Ok(())
}
