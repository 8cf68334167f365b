//! The manifest of a bundle: which program to start, with which settings. Pure.
//!
//! Settings (`user_config`) come from the environment in the server's entry, where each value can be a secret.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use serde_json::Value;
use troupe_protocol::text::decode_unicode;

use super::BundleProgram;

/// The manifest's name in the archive.
pub(super) const FILE: &str = "manifest.json";
/// This system's name in manifests.
const PLATFORM: &str = if cfg!(windows) {
    "win32"
} else if cfg!(target_os = "macos") {
    "darwin"
} else {
    "linux"
};
/// The prefix of variables for settings.
const SETTING: &str = "user_config.";

/// The values of variables such as `${HOME}`. A setting may have several values, and one without a value is absent.
type ManifestVariables = BTreeMap<String, Vec<String>>;

/// The environment of a bundle.
pub(super) struct BundleEnvironment<'a> {
    pub server: &'a str,
    /// The unpacked bundle.
    pub folder: &'a str,
    pub home: &'a str,
}

#[derive(Debug, Deserialize)]
pub(super) struct Manifest {
    server: ManifestServer,
    user_config: Option<BTreeMap<String, Setting>>,
    compatibility: Option<Compatibility>,
}

#[derive(Debug, Deserialize)]
struct ManifestServer {
    #[serde(rename = "type")]
    kind: Option<String>,
    entry_point: Option<String>,
    mcp_config: Option<Config>,
}

#[derive(Debug, Clone, Default, Deserialize)]
struct Config {
    command: Option<String>,
    args: Option<Vec<String>>,
    env: Option<BTreeMap<String, String>>,
    platform_overrides: Option<BTreeMap<String, Config>>,
}

#[derive(Debug, Deserialize)]
struct Compatibility {
    platforms: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
struct Setting {
    title: Option<String>,
    required: Option<bool>,
    multiple: Option<bool>,
    default: Option<Value>,
}

/// A command line with variables.
struct Template {
    command: String,
    args: Vec<String>,
    env: BTreeMap<String, String>,
}

impl Manifest {
    pub fn read(text: &[u8]) -> Result<Self, String> {
        let invalid = |reason: String| format!("{FILE} of the bundle is invalid ({reason})");
        let text = decode_unicode(text).map_err(|error| invalid(error.to_string()))?;
        serde_json::from_str(&text).map_err(|error| invalid(error.to_string()))
    }

    /// The program to start, with the settings that `given` has.
    pub fn program(
        &self,
        place: &BundleEnvironment<'_>,
        given: &BTreeMap<String, SecretString>,
    ) -> Result<BundleProgram, String> {
        let platforms = self
            .compatibility
            .as_ref()
            .and_then(|systems| systems.platforms.as_ref());
        if let Some(platforms) = platforms
            && !platforms.is_empty()
            && !platforms.iter().any(|platform| platform == PLATFORM)
        {
            let platforms = platforms.join(", ");
            return Err(format!(
                "the bundle supports {platforms}, but this node runs on {PLATFORM}"
            ));
        }
        let template = self.server.template()?;
        let mut variables = place.variables();
        let mut settings = BTreeSet::new();
        let mut missing = Vec::new();
        for (key, setting) in self.user_config.iter().flatten() {
            let values = match given_for(key, &template.env, given) {
                Some((name, value)) => {
                    settings.insert(name);
                    setting.values_in(value.expose_secret())
                }
                None => setting.default_values(&variables),
            };
            if !values.iter().all(String::is_empty) {
                variables.insert(format!("{SETTING}{key}"), values);
            } else if setting.required == Some(true) {
                missing.push(setting.describe(key));
            }
        }
        if !missing.is_empty() {
            return Err(format!(
                "the bundle needs values for the settings {}. Set each value with `troupe server set {} \
                 --env NAME=VALUE`",
                missing.join(", "),
                place.server
            ));
        }
        let others = given.iter().filter(|(name, _)| !settings.contains(name));
        let others = others.map(|(name, value)| (name.clone(), value.clone()));
        let mut env = template.env(&variables);
        env.extend(others);
        Ok(BundleProgram {
            command: template.command(&variables, place),
            args: template.args(&variables),
            folder: place.folder.to_owned(),
            env,
        })
    }
}

impl ManifestServer {
    /// The command line for this system.
    fn template(&self) -> Result<Template, String> {
        let config = self.mcp_config.clone().unwrap_or_default();
        let here = config.platform_overrides.and_then(|mut all| all.remove(PLATFORM));
        let here = here.unwrap_or_default();
        let mut env = config.env.unwrap_or_default();
        env.extend(here.env.unwrap_or_default());
        let args = here.args.or(config.args).unwrap_or_default();
        let command = here.command.or(config.command);
        if let Some(command) = command.filter(|command| !command.is_empty()) {
            return Ok(Template { command, args, env });
        }
        let Some(entry_point) = &self.entry_point else {
            return Err(format!(
                "{FILE} of the bundle has neither server.mcp_config.command nor server.entry_point"
            ));
        };
        let entry_point = format!("${{__dirname}}/{entry_point}");
        let (command, args) = match self.kind.as_deref() {
            Some("node") => ("node".to_owned(), vec![entry_point]),
            Some("python") => ("python".to_owned(), vec![entry_point]),
            Some("uv") => {
                let args = ["run", "--directory", "${__dirname}", &entry_point];
                ("uv".to_owned(), args.map(str::to_owned).into())
            }
            _ => (entry_point, Vec::new()),
        };
        Ok(Template { command, args, env })
    }
}

impl Template {
    fn command(&self, variables: &ManifestVariables, place: &BundleEnvironment<'_>) -> String {
        let command = filled(&self.command, variables);
        let path = Path::new(&command);
        if path.components().count() > 1 && path.is_relative() {
            return Path::new(place.folder).join(path).to_string_lossy().into_owned();
        }
        command
    }

    /// The arguments. Several values of a setting are several arguments.
    fn args(&self, variables: &ManifestVariables) -> Vec<String> {
        let mut args: Vec<String> = Vec::new();
        for arg in &self.args {
            match setting_in(arg).map(|setting| variables.get(setting)) {
                None => args.push(filled(arg, variables)),
                Some(Some(values)) => args.extend(values.iter().cloned()),
                // An optional setting without a value leaves out its option too.
                Some(None) => {
                    args.pop_if(|option| option.starts_with('-') && !option.contains('='));
                }
            }
        }
        args
    }

    fn env(&self, variables: &ManifestVariables) -> BTreeMap<String, SecretString> {
        let has_value = |text: &str| setting_in(text).is_none_or(|setting| variables.contains_key(setting));
        let env = self.env.iter().filter(|(_, text)| has_value(text));
        env.map(|(name, text)| (name.clone(), filled(text, variables).into()))
            .collect()
    }
}

impl BundleEnvironment<'_> {
    fn variables(&self) -> ManifestVariables {
        let separator = std::path::MAIN_SEPARATOR;
        let below_home = |folder: &str| format!("{}{separator}{folder}", self.home);
        let variables = [
            ("__dirname", self.folder.to_owned()),
            ("pathSeparator", separator.to_string()),
            ("/", separator.to_string()),
            ("HOME", self.home.to_owned()),
            ("DESKTOP", below_home("Desktop")),
            ("DOCUMENTS", below_home("Documents")),
            ("DOWNLOADS", below_home("Downloads")),
        ];
        variables
            .map(|(name, value)| (name.to_owned(), vec![value]))
            .into()
    }
}

impl Setting {
    fn values_in(&self, text: &str) -> Vec<String> {
        let list = self
            .multiple
            .unwrap_or_default()
            .then(|| serde_json::from_str(text));
        list.and_then(Result::ok).unwrap_or_else(|| vec![text.to_owned()])
    }

    fn default_values(&self, variables: &ManifestVariables) -> Vec<String> {
        let text_of = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let texts = match &self.default {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(values)) => values.iter().map(text_of).collect(),
            Some(value) => vec![text_of(value)],
        };
        texts.iter().map(|text| filled(text, variables)).collect()
    }

    fn describe(&self, key: &str) -> String {
        let name = variable_name(key);
        match &self.title {
            Some(title) => format!("{name} ({title})"),
            None => name,
        }
    }
}

/// The variable that sets a setting: one with its name, in any case, or the one that receives its value.
fn given_for<'a>(
    key: &str,
    env: &BTreeMap<String, String>,
    given: &'a BTreeMap<String, SecretString>,
) -> Option<(&'a String, &'a SecretString)> {
    let receives = |name: &String| {
        let setting = env.get(name).and_then(|text| setting_in(text));
        setting.and_then(|setting| setting.strip_prefix(SETTING)) == Some(key)
    };
    let has_its_name = |name: &String| variable_name(name) == variable_name(key);
    let others = || {
        given
            .iter()
            .find(|(name, _)| has_its_name(name) || receives(name))
    };
    given.get_key_value(key).or_else(others)
}

/// The name of the variable that sets a setting: `API_KEY` for `api-key`.
fn variable_name(key: &str) -> String {
    let letters = key.chars();
    let letters = letters.map(|letter| {
        if letter.is_ascii_alphanumeric() {
            letter
        } else {
            '_'
        }
    });
    letters.collect::<String>().to_ascii_uppercase()
}

/// The setting that a text consists of.
fn setting_in(text: &str) -> Option<&str> {
    let name = text.strip_prefix("${")?.strip_suffix('}')?;
    (name.starts_with(SETTING) && !name.contains('}')).then_some(name)
}

/// A text with the values of its variables. Unknown variables stay; settings without a value are empty.
fn filled(text: &str, variables: &ManifestVariables) -> String {
    let mut filled = String::new();
    let mut rest = text;
    while let Some((before, (name, behind))) = rest
        .split_once("${")
        .and_then(|(before, after)| Some((before, after.split_once('}')?)))
    {
        filled.push_str(before);
        match variables.get(name) {
            Some(values) => filled.push_str(&values.join(",")),
            None if name.starts_with(SETTING) => {}
            None => filled.extend(["${", name, "}"]),
        }
        rest = behind;
    }
    filled + rest
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    const PLACE: BundleEnvironment<'static> = BundleEnvironment {
        server: "files",
        folder: "/data/bundles/a",
        home: "/home/ada",
    };

    fn program(manifest: &Value, given: &[(&str, &str)]) -> Result<BundleProgram, String> {
        let given = given
            .iter()
            .map(|(name, value)| ((*name).to_owned(), SecretString::from(*value)));
        Manifest::read(manifest.to_string().as_bytes())?.program(&PLACE, &given.collect())
    }

    fn env(program: &BundleProgram) -> Vec<(&str, &str)> {
        let env = program.env.iter();
        env.map(|(name, value)| (name.as_str(), value.expose_secret()))
            .collect()
    }

    #[test]
    fn settings_come_from_the_environment_of_the_entry() {
        let manifest = json!({
            "manifest_version": "0.3", "name": "files", "version": "1.0.0",
            "server": {"type": "node", "entry_point": "server/index.js", "mcp_config": {
                "command": "node",
                "args": ["${__dirname}/server/index.js", "--level", "${user_config.level}", "--depth=${user_config.depth}",
                    "${user_config.folders}"],
                "env": {"API_KEY": "${user_config.key}", "REGION": "${user_config.region}", "MODE": "mcp"}}},
            "user_config": {
                "folders": {"type": "directory", "multiple": true, "required": true, "default": ["${HOME}/a", "${DESKTOP}"]},
                "key": {"type": "string", "title": "API key", "required": true, "sensitive": true},
                "level": {"type": "string"}, "region": {"type": "string"}, "depth": {"type": "number", "default": 2}}});
        let started = program(&manifest, &[("KEY", "k"), ("OTHER", "o")]).unwrap();
        assert_eq!(started.command, "node");
        let folders = ["/home/ada/a", "/home/ada/Desktop"];
        assert_eq!(
            started.args[..2],
            ["/data/bundles/a/server/index.js", "--depth=2"]
        );
        assert_eq!(started.args[2..], folders);
        assert_eq!(env(&started), [("API_KEY", "k"), ("MODE", "mcp"), ("OTHER", "o")]);

        let given = [
            ("API_KEY", "k"),
            ("folders", r#"["/x", "/y"]"#),
            ("LEVEL", "info"),
        ];
        let started = program(&manifest, &given).unwrap();
        assert_eq!(started.args[1..], ["--level", "info", "--depth=2", "/x", "/y"]);
        assert_eq!(env(&started), [("API_KEY", "k"), ("MODE", "mcp")]);

        let refused = program(&manifest, &[]).err().unwrap();
        assert!(
            refused.contains("KEY (API key). Set each value with `troupe server set files"),
            "{refused}"
        );
    }

    #[test]
    fn a_manifest_without_a_command_names_its_entry_point() {
        for (kind, expected) in [
            ("node", "node /data/bundles/a/run"),
            ("uv", "uv run --directory /data/bundles/a /data/bundles/a/run"),
            ("binary", "/data/bundles/a/run"),
        ] {
            let manifest = json!({"server": {"type": kind, "entry_point": "run"}});
            let program = program(&manifest, &[]).unwrap();
            let line = [&[program.command][..], &program.args].concat().join(" ");
            assert_eq!(line, expected);
        }
        assert!(program(&json!({"server": {"type": "node"}}), &[]).is_err());
    }

    #[test]
    fn the_platform_decides() {
        let mut manifest = json!({"server": {"mcp_config": {"command": "bin/run", "args": ["a"],
            "platform_overrides": {PLATFORM: {"command": "bin/here"}}}}});
        let started = program(&manifest, &[]).unwrap();
        assert_eq!(
            (started.command.as_str(), started.args.as_slice()),
            ("/data/bundles/a/bin/here", &["a".to_owned()][..])
        );
        manifest["compatibility"] = json!({"platforms": ["plan9"]});
        let refused = program(&manifest, &[]).err().unwrap();
        assert!(refused.starts_with("the bundle supports plan9"), "{refused}");
    }
}
