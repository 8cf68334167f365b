//! Gives a further person's process without a sandbox its own home. Package caches, browsers and the settings of package tools stay the
//! node's, so that the process installs nothing again and uses the same registries.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use troupe_protocol::command_paths::relative_path;

/// A folder of the node's user, in which tools keep their files.
#[derive(Clone, Copy)]
enum BaseFolder {
    Home,
    Cache,
    Config,
    Data,
    /// Where browsers are downloaded.
    SystemCache,
}

/// The variables that name a folder or file of a tool, each with its default path.
const OF_THE_NODE: [(&str, BaseFolder, &str); 20] = [
    ("ASDF_DATA_DIR", BaseFolder::Home, ".asdf"),
    ("BUN_INSTALL_CACHE_DIR", BaseFolder::Home, ".bun/install/cache"),
    ("CARGO_HOME", BaseFolder::Home, ".cargo"),
    ("DENO_DIR", BaseFolder::SystemCache, "deno"),
    ("DOCKER_CONFIG", BaseFolder::Home, ".docker"),
    ("MISE_CONFIG_DIR", BaseFolder::Config, "mise"),
    ("MISE_DATA_DIR", BaseFolder::Data, "mise"),
    ("NPM_CONFIG_CACHE", BaseFolder::Home, ".npm"),
    ("NPM_CONFIG_USERCONFIG", BaseFolder::Home, ".npmrc"),
    ("PIP_CONFIG_FILE", BaseFolder::Config, "pip/pip.conf"),
    (
        "PLAYWRIGHT_BROWSERS_PATH",
        BaseFolder::SystemCache,
        "ms-playwright",
    ),
    ("PUPPETEER_CACHE_DIR", BaseFolder::Home, ".cache/puppeteer"),
    ("PYENV_ROOT", BaseFolder::Home, ".pyenv"),
    ("PYTHONUSERBASE", BaseFolder::Home, ".local"),
    ("RUSTUP_HOME", BaseFolder::Home, ".rustup"),
    ("UV_CACHE_DIR", BaseFolder::Cache, "uv"),
    ("UV_CONFIG_FILE", BaseFolder::Config, "uv/uv.toml"),
    ("UV_PYTHON_INSTALL_DIR", BaseFolder::Data, "uv/python"),
    ("UV_TOOL_DIR", BaseFolder::Data, "uv/tools"),
    ("VOLTA_HOME", BaseFolder::Home, ".volta"),
];

/// They lead into the node's home. Without them, programs use the usual folders of theirs.
const BASE_VARIABLES: [&str; 3] = ["XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"];

type Variables = BTreeMap<OsString, OsString>;

impl BaseFolder {
    fn path(self, env: &Variables) -> Option<PathBuf> {
        let named = |name: &str| {
            env.get(OsStr::new(name))
                .map(PathBuf::from)
                .filter(|path| path.is_absolute())
        };
        let home = named("HOME")?;
        let (variable, default) = match self {
            Self::Home => return Some(home),
            Self::SystemCache if cfg!(target_os = "macos") => return Some(home.join("Library/Caches")),
            Self::Cache | Self::SystemCache => ("XDG_CACHE_HOME", ".cache"),
            Self::Config => ("XDG_CONFIG_HOME", ".config"),
            Self::Data => ("XDG_DATA_HOME", ".local/share"),
        };
        Some(named(variable).unwrap_or_else(|| home.join(default)))
    }
}

/// Changes the variables that a command inherits from the node. `own` are the names of those that its entry sets.
pub(crate) fn use_home(env: &mut Variables, own: &[&String], home: &Path) {
    for (name, base, path) in OF_THE_NODE {
        // npm reads its variables in any case.
        let is_set = env.keys().any(|set| set.eq_ignore_ascii_case(name))
            || own.iter().any(|set| set.eq_ignore_ascii_case(name));
        if !is_set
            && let Some(path) = base
                .path(env)
                .map(|base| base.join(path))
                .filter(|path| path.exists())
        {
            env.insert(name.into(), path.into());
        }
    }
    env.retain(|name, _| !BASE_VARIABLES.iter().any(|base| name == base));
    env.insert("HOME".into(), home.into());
}

/// Whether a command line names a file in the working directory that the administrator's process has.
pub(crate) fn needs_working_folder(command: &str, args: &[String], folder: Option<&Path>) -> bool {
    let line = [&[command.to_owned()], args].concat();
    relative_path(&line, |name| folder.unwrap_or(Path::new("")).join(name).exists()).is_some()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_tools_that_the_node_has_keep_their_folders() {
        let node = tempfile::tempdir().unwrap();
        let path = |name: &str| node.path().join(name).into_os_string();
        for folder in [".npm", ".docker", ".cargo", "caches/uv", ".cache/uv"] {
            std::fs::create_dir_all(path(folder)).unwrap();
        }
        let variables = |pairs: &[(&str, OsString)]| {
            Variables::from_iter(pairs.iter().map(|(name, value)| (name.into(), value.clone())))
        };
        let mut env = variables(&[
            ("HOME", path("")),
            ("XDG_CACHE_HOME", path("caches")),
            ("npm_config_cache", "/npm".into()),
        ]);
        use_home(&mut env, &[&"CARGO_HOME".to_owned()], Path::new("/ada"));
        let expected = variables(&[
            ("DOCKER_CONFIG", path(".docker")),
            ("HOME", "/ada".into()),
            ("UV_CACHE_DIR", path("caches/uv")),
            ("npm_config_cache", "/npm".into()),
        ]);
        assert_eq!(env, expected);
    }
}
