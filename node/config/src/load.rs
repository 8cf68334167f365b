//! Where settings come from: flags before environment before file before default.

use std::{
    env, fs, io,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use http::uri::Authority;
use secrecy::SecretString;
use toml::{Table, Value};
use troupe_machine::{data_dir_default, read_text};
use troupe_protocol::cluster::NODE_LABELS_MAX;
use troupe_protocol::text::{decode_unicode, nearest};

use super::{
    ClusterConfig, Config, ConfigError, EdgeConfig, Label, ListenChoice, LogFilter, LogFormat, NameChoice,
    ZoneChoice, address, paths, secrets, wording::describe_fault,
};

/// The default settings file, used if it exists.
const FILE_DEFAULT: &str = "cluster.toml";
const VARIABLE_PREFIX: &str = "TROUPE_";

/// Settings from the command line.
#[derive(Debug, Default, Clone)]
pub struct Flags {
    /// `--config`
    pub config: Option<PathBuf>,
    /// `--data`
    pub data: Option<PathBuf>,
    /// `--listen`
    pub listen: Option<SocketAddr>,
    /// `--cluster-listen`
    pub cluster_listen: Option<SocketAddr>,
    /// `--name`
    pub name: Option<String>,
    /// `--label`
    pub labels: Vec<String>,
    /// `--zone`
    pub zone: Option<String>,
    /// `--open`
    pub open: bool,
    /// `--log`
    pub log: Option<String>,
    /// `--log-format`
    pub log_format: Option<LogFormat>,
}

/// The environment variables of this process that are valid UTF-8.
pub fn environment() -> impl Iterator<Item = (String, String)> {
    env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// Loads the settings.
///
/// # Errors
/// Names the invalid setting, its place, and what is valid.
pub fn load(
    flags: &Flags,
    environment: impl Iterator<Item = (String, String)>,
) -> Result<Config, ConfigError> {
    let mut config = match settings_file(flags) {
        Some(file) => read(&file)?,
        None => Config::default(),
    };
    for (name, value) in environment {
        config = overlay_variable(config, &name, &value)?;
    }
    overlay_flags(&mut config, flags)?;
    check(&config)?;
    Ok(config)
}

/// The settings file: the given one, or the one in the working directory.
pub fn settings_file(flags: &Flags) -> Option<PathBuf> {
    let default = || Some(PathBuf::from(FILE_DEFAULT)).filter(|file| file.is_file());
    flags.config.clone().or_else(default)
}

fn read(file: &Path) -> Result<Config, ConfigError> {
    let text = read_text(file).map_err(|reason: io::Error| ConfigError::Unreadable {
        file: file.display().to_string(),
        reason: reason.to_string(),
    })?;
    Ok(paths::completed(parse(file, &text)?, file))
}

pub(super) fn parse(file: &Path, text: &str) -> Result<Config, ConfigError> {
    toml::from_str(text).map_err(|error| ConfigError::in_file(file, text, &error))
}

/// Sets `edge.listen` from `TROUPE_EDGE_LISTEN`, and so on for every setting. Variables of the command line, such as
/// `TROUPE_DATA`, are ignored.
fn overlay_variable(config: Config, name: &str, value: &str) -> Result<Config, ConfigError> {
    if !name.starts_with(VARIABLE_PREFIX) {
        return Ok(config);
    }
    let wrong = |what: String| ConfigError::Environment {
        name: name.to_owned(),
        what,
    };
    let mut sections = Table::try_from(&config).map_err(|error| wrong(error.to_string()))?;
    if !sections
        .keys()
        .any(|section| name.starts_with(&variable_name(section, "")))
    {
        return Ok(config);
    }
    let Some(slot) = setting_slot(&mut sections, name) else {
        return Err(wrong(unknown_variable(&sections, name)));
    };
    let is_list = slot.is_array();
    let invalid = |message: String| match message.starts_with("must ") {
        true if is_list => wrong(format!("is {value:?}, but each entry {message}")),
        true => wrong(format!("is {value:?}, but {message}")),
        false => wrong(format!("is invalid: {message}")),
    };
    *slot = typed_like(slot, value).map_err(invalid)?;
    // Through text: `Table::try_into` would compile a second deserializer for every section.
    toml::from_str(&sections.to_string()).map_err(|error| invalid(describe_fault(error.message(), None)))
}

fn setting_slot<'a>(sections: &'a mut Table, name: &str) -> Option<&'a mut Value> {
    sections.iter_mut().find_map(|(section, settings)| {
        let settings = settings.as_table_mut()?;
        slot_in(settings, &variable_name(section, ""), name)
    })
}

/// The setting below `prefix`, also in a section of the section.
fn slot_in<'a>(settings: &'a mut Table, prefix: &str, name: &str) -> Option<&'a mut Value> {
    settings.iter_mut().find_map(|(key, slot)| {
        let variable = format!("{prefix}{}", key.to_uppercase());
        match slot {
            Value::Table(settings) => slot_in(settings, &format!("{variable}_"), name),
            slot => (variable == name).then_some(slot),
        }
    })
}

/// The variables of all settings below `prefix`.
fn variables_of(settings: &Table, prefix: &str) -> Vec<String> {
    let variables = settings.iter().flat_map(|(key, value)| {
        let variable = format!("{prefix}{}", key.to_uppercase());
        match value {
            Value::Table(settings) => variables_of(settings, &format!("{variable}_")),
            _ => vec![variable],
        }
    });
    variables.collect()
}

fn variable_name(section: &str, key: &str) -> String {
    format!(
        "{VARIABLE_PREFIX}{}_{}",
        section.to_uppercase(),
        key.to_uppercase()
    )
}

fn unknown_variable(sections: &Table, name: &str) -> String {
    let known: Vec<String> = sections
        .iter()
        .filter_map(|(section, settings)| Some((section, settings.as_table()?)))
        .flat_map(|(section, settings)| variables_of(settings, &variable_name(section, "")))
        .collect();
    match nearest(name, known.iter().map(String::as_str)) {
        Some(known) => format!("is unknown; did you mean {known}?"),
        None => {
            "is unknown; names consist of TROUPE_, section and setting, such as TROUPE_EDGE_LISTEN".to_owned()
        }
    }
}

/// Reads the value of a variable as the type of the setting, or describes a valid value. Items of lists are separated by
/// commas.
fn typed_like(slot: &Value, value: &str) -> Result<Value, String> {
    match slot {
        Value::Integer(default) => value.parse().map(Value::Integer).map_err(|_| match default {
            0 => "must be a whole number".to_owned(), // 0 often means "off"
            _ => format!("must be a whole number, such as {default}"),
        }),
        Value::Float(_) => value
            .parse()
            .map(Value::Float)
            .map_err(|_| format!("must be a number, such as {slot}")),
        Value::Boolean(_) => value
            .parse()
            .map(Value::Boolean)
            .map_err(|_| "must be true or false".to_owned()),
        Value::Array(_) => {
            let items = value.split(',').map(str::trim).filter(|item| !item.is_empty());
            Ok(Value::Array(
                items.map(|item| Value::String(item.to_owned())).collect(),
            ))
        }
        _ => Ok(Value::String(value.to_owned())),
    }
}

fn invalid_flag(flag: &str, value: &str, valid: &str) -> ConfigError {
    ConfigError::Conflict(format!("{flag} is {value:?}, but {valid}"))
}

fn overlay_flags(config: &mut Config, flags: &Flags) -> Result<(), ConfigError> {
    if let Some(data) = &flags.data {
        config.node.data = data.display().to_string();
    }
    if let Some(listen) = flags.listen {
        config.edge.listen = listen;
    }
    if let Some(listen) = flags.cluster_listen {
        config.cluster.listen = ListenChoice::exactly(listen);
    }
    if let Some(name) = &flags.name {
        config.node.name = NameChoice::parse(name).map_err(|valid| invalid_flag("--name", name, &valid))?;
    }
    if !flags.labels.is_empty() {
        config.node.labels.clear();
    }
    for label in &flags.labels {
        let parsed = Label::parse(label).map_err(|valid| invalid_flag("--label", label, &valid))?;
        config.node.labels.push(parsed);
    }
    if let Some(zone) = &flags.zone {
        config.node.zone = ZoneChoice::parse(zone).map_err(|valid| invalid_flag("--zone", zone, &valid))?;
    }
    if flags.open {
        config.edge.open = true;
    }
    if let Some(filter) = &flags.log {
        config.log.filter =
            LogFilter::parse(filter).map_err(|valid| invalid_flag("--log", filter, &valid))?;
    }
    if let Some(format) = flags.log_format {
        config.log.format = format;
    }
    Ok(())
}

/// Reads a secret from a file of its own, such as a key.
///
/// # Errors
/// When the file cannot be read, or when all users of this machine can read it; `setting` names the file.
pub fn read_secret_file(setting: &str, file: &str) -> Result<SecretString, ConfigError> {
    checked_secret(setting, file, read_text(file))
}

/// Reads the passphrase of a vault or of backups. UTF-8 is taken as it is, with a byte order mark: the keys
/// that 0.6 has stored are derived from these bytes. The vault tries a passphrase with and without the mark.
///
/// # Errors
/// As [`read_secret_file`].
pub fn read_passphrase_file(setting: &str, file: &str) -> Result<SecretString, ConfigError> {
    let decode = |bytes| String::from_utf8(bytes).or_else(|error| decode_unicode(error.as_bytes()));
    checked_secret(setting, file, fs::read(file).and_then(|bytes| Ok(decode(bytes)?)))
}

fn checked_secret(setting: &str, file: &str, text: io::Result<String>) -> Result<SecretString, ConfigError> {
    let text =
        text.map_err(|error| ConfigError::Conflict(format!("cannot read {file} ({setting}): {error}")))?;
    #[cfg(unix)]
    if is_open_to_all(Path::new(file)) {
        return Err(ConfigError::Conflict(format!(
            "other users of this machine can access {file} ({setting}); run chmod 600 {file}"
        )));
    }
    Ok(SecretString::from(text.trim_end_matches(['\r', '\n'])))
}

/// The key in the file that a setting names; `None` if the setting is empty.
///
/// # Errors
/// As [`read_secret_file`].
pub fn read_key_file(setting: &str, file: &str) -> Result<Option<SecretString>, ConfigError> {
    let file = Some(file).filter(|file| !file.is_empty());
    file.map(|file| read_secret_file(setting, file)).transpose()
}

/// Whether all users can read or change a file. A group is accepted, because containers receive secrets that way.
#[cfg(unix)]
fn is_open_to_all(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    const OTHERS_MASK: u32 = 0o007;
    let metadata = fs::metadata(file).ok().filter(fs::Metadata::is_file);
    metadata.is_some_and(|metadata| metadata.permissions().mode() & OTHERS_MASK != 0)
}

/// Checks that involve several settings.
fn check(config: &Config) -> Result<(), ConfigError> {
    for (url, url_setting, model, model_setting) in [
        (
            &config.router.planner_url,
            "router.planner_url",
            &config.router.planner_model,
            "router.planner_model",
        ),
        (
            &config.embedding.url,
            "embedding.url",
            &config.embedding.model,
            "embedding.model",
        ),
    ] {
        if url.get().is_some() && model.is_empty() {
            return Err(ConfigError::Conflict(format!(
                "{url_setting} is set but {model_setting} is not; set {model_setting} to the name of the model"
            )));
        }
    }
    if config.embedding.url.get().is_none() {
        config.embedding.own_model().map_err(ConfigError::Conflict)?;
    }
    let listen = config.edge.listen;
    if config.edge.open && !listen.ip().is_loopback() {
        return Err(ConfigError::Conflict(format!(
            "edge.open (--open) requires a loopback address, but edge.listen (--listen) is {listen}; set edge.listen to an \
             address such as 127.0.0.1:7500, or turn edge.open off"
        )));
    }
    let labels = config.node.labels.len();
    if labels > NODE_LABELS_MAX {
        return Err(ConfigError::Conflict(format!(
            "node.labels (--label) has {labels} labels, but may have at most {NODE_LABELS_MAX}"
        )));
    }
    address::check(config)?;
    config.oauth.check(config.public_url())?;
    config.edge.tls.check()?;
    config.edge.acme.check(&config.edge.tls)?;
    secrets::check(&config.secrets)?;
    check_neighbourhood(&config.edge)?;
    check_cluster(&config.cluster)
}

/// An entry in another form than browsers and clients send would never match.
fn check_neighbourhood(edge: &EdgeConfig) -> Result<(), ConfigError> {
    let is_host = |text: &str| text.trim_end_matches('/').parse::<Authority>().is_ok() && !text.contains('@');
    let is_origin = |text: &str| {
        let parts = text.split_once("://");
        parts.is_some_and(|(scheme, host)| !scheme.is_empty() && is_host(host))
    };
    if let Some(host) = edge.hosts_allowed.iter().find(|host| !is_host(host)) {
        return Err(ConfigError::Conflict(format!(
            "edge.hosts_allowed contains the invalid host {host:?}; use a host name or IP address without scheme, such as \
             troupe.example.org"
        )));
    }
    if let Some(origin) = edge.origins_allowed.iter().find(|origin| !is_origin(origin)) {
        return Err(ConfigError::Conflict(format!(
            "edge.origins_allowed contains the invalid origin {origin:?}; use scheme and host without path, such as \
             https://troupe.example.org"
        )));
    }
    Ok(())
}

fn check_cluster(cluster: &ClusterConfig) -> Result<(), ConfigError> {
    let conflict = |what: String| Err(ConfigError::Conflict(what));
    let voters_max = cluster.voters_max.get();
    if voters_max.is_multiple_of(2) {
        return conflict(format!(
            "cluster.voters_max is {voters_max}, but must be 1, 3 or 5"
        ));
    }
    let listens_everywhere = cluster
        .listen
        .chosen()
        .is_some_and(|listen| listen.ip().is_unspecified());
    if listens_everywhere && cluster.advertise.get().is_none() {
        return conflict(
            "cluster.listen (--cluster-listen) covers all addresses of this machine; set cluster.advertise to the address that \
             other nodes use, such as 192.0.2.7:7501"
                .to_owned(),
        );
    }
    let timing = cluster.timing();
    let heartbeat_ms = timing.heartbeat_ms;
    let election_ms = timing.election_timeout_ms;
    if election_ms < 2 * heartbeat_ms {
        return conflict(format!(
            "cluster.election_timeout_ms is {election_ms}, but must be at least {} (twice cluster.heartbeat_ms)",
            2 * heartbeat_ms
        ));
    }
    let lease_ms = timing.lease_ms;
    let detection_ms = timing.detection_ms;
    if detection_ms < lease_ms / 2 {
        return conflict(format!(
            "cluster.detection_ms is {detection_ms}, but must be at least {} (half of cluster.lease_ms)",
            lease_ms / 2
        ));
    }
    Ok(())
}

impl Config {
    /// The data folder: the configured one, or the default of the platform.
    ///
    /// # Errors
    /// When neither a setting nor the environment names a folder.
    pub fn data_dir(&self) -> Result<PathBuf, ConfigError> {
        if self.node.data.is_empty() {
            data_dir_default().map_err(|error| ConfigError::Conflict(error.to_string()))
        } else {
            Ok(PathBuf::from(&self.node.data))
        }
    }
}
