//! An installation with npm. The scripts of packages run in a second step, without the credentials of registries.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use super::super::versions;
use super::dates::{DateChoice, PackageRelease};
use super::{Installation, InstallerSettings, VersionResolution, WantedVersions, create_home, settings};
use troupe_processes::server_files::remove_folder;

/// Where and how npm installs, whatever its settings say.
const NPM_OPTIONS: &str = "--prefix=. --global=false --location=project --save --package-lock --lockfile-version=3 --cache=~/.npm \
    --no-audit --no-fund --no-update-notifier";

pub(super) async fn install(
    installation: &Installation<'_>,
    versions: WantedVersions<'_>,
) -> io::Result<(PathBuf, VersionResolution)> {
    let folder = &installation.folder.0;
    let (download, mut scripts) = settings::npm::of(installation).await?;
    let mut options = download.options.clone();
    options.push("--ignore-scripts".to_owned());
    let resolution = match versions {
        WantedVersions::Locked(lock) => {
            versions::write_for_npm(&lock.text, folder)?;
            installation.run(npm_line("ci", &options), &download).await?;
            VersionResolution::default()
        }
        WantedVersions::AsOf(date) => {
            fs::write(folder.join("package.json"), "{}")?;
            let choice = DateChoice::of(installation, date, &download).await?;
            options.extend(choice.as_of.map(|date| format!("--before={date}")));
            let mut args = npm_line("install", &options);
            args.push("--".to_owned());
            args.extend_from_slice(&installation.runner.packages);
            installation
                .run(args, &download)
                .await
                .map_err(|error| choice.explain(error))?;
            choice.resolution(installation, &download).await?
        }
    };
    let lock = run_scripts(installation, &mut scripts).await?;
    let program = installation
        .runner
        .program
        .as_deref()
        .or_else(|| lock.default_program());
    let program = program.ok_or_else(|| {
        io::Error::other("the package has no program, or several; name one: npx --package PACKAGE PROGRAM")
    })?;
    Ok((Path::new("node_modules/.bin").join(program), resolution))
}

/// The highest version that fits `wanted`, such as `name@^1`.
pub(super) async fn newest_release(
    installation: &Installation<'_>,
    wanted: &str,
    settings: &InstallerSettings,
) -> io::Result<Option<PackageRelease>> {
    // With `name`, the answer is an object also where the registry has no `time`.
    let mut args = npm_line("view", &settings.options);
    args.extend(
        [
            "--json",
            "--loglevel=error",
            "--",
            wanted,
            "name",
            "version",
            "time",
        ]
        .map(str::to_owned),
    );
    let answer = installation.run(args, settings).await?;
    let found = match serde_json::from_str(&answer).unwrap_or_default() {
        Value::Array(found) => found,
        one => vec![one],
    };
    let releases = found.iter().filter_map(|found| {
        let version = found["version"].as_str()?;
        let at = found["time"][version].as_str().and_then(|time| time.parse().ok());
        Some(PackageRelease {
            version: version.to_owned(),
            at,
        })
    });
    Ok(releases.max_by_key(|release| semver::Version::parse(&release.version).ok()))
}

/// `npm rebuild` fails with any package, whereas npx removes an optional package whose script fails.
pub(super) async fn run_scripts(
    installation: &Installation<'_>,
    settings: &mut InstallerSettings,
) -> io::Result<NpmLock> {
    let root = &installation.folder.0;
    // The link to the settings of the server's project.
    let _ = fs::remove_file(root.join(".npmrc"));
    let lock: NpmLock = serde_json::from_slice(&fs::read(root.join("package-lock.json"))?)?;
    let mut required = Vec::new();
    let mut optional = Vec::new();
    for (path, package) in &lock.packages {
        let folder = root.join(path);
        if (package.has_install_script && folder.is_dir()) || folder.join("binding.gyp").exists() {
            let list = if package.optional {
                &mut optional
            } else {
                &mut required
            };
            list.push(format!("./{path}"));
        }
    }
    if required.is_empty() && optional.is_empty() {
        return Ok(lock);
    }
    // npm reads a package's version from its URL, which a shared lock does not have.
    for allowed in &settings.allowed_scripts {
        if let Some((name, version)) = allowed.rsplit_once('@')
            && lock.has_only(name, version)
        {
            settings.npmrc.push_str(&format!("allow-scripts[]={name}\n"));
        }
    }
    let private = installation.folder.of_scripts();
    create_home(&private, settings)?;
    if !required.is_empty() {
        installation
            .run_in(&private, npm_line("rebuild", &required), settings)
            .await?;
    }
    for path in optional {
        let args = npm_line("rebuild", std::slice::from_ref(&path));
        if installation.run_in(&private, args, settings).await.is_err() {
            installation.log.begin_phase(&format!(
                "the optional package {path} cannot be built, and is left out"
            ));
            // A script can have replaced any folder by a link.
            if let Ok(real) = root.join(path).canonicalize()
                && real.starts_with(root.canonicalize()?)
            {
                remove_folder(&real);
            }
        }
    }
    Ok(lock)
}

/// Of two options with the same name, npm takes the last.
pub(super) fn npm_line(command: &str, args: &[String]) -> Vec<String> {
    let args = args.iter().map(String::as_str);
    [command]
        .into_iter()
        .chain(args)
        .chain(NPM_OPTIONS.split(' '))
        .map(str::to_owned)
        .collect()
}

/// `package-lock.json`.
#[derive(Deserialize)]
pub(super) struct NpmLock {
    packages: BTreeMap<String, NpmPackage>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NpmPackage {
    version: String,
    dependencies: BTreeMap<String, String>,
    bin: BTreeMap<String, String>,
    has_install_script: bool,
    optional: bool,
}

impl NpmLock {
    /// Whether a package is installed in this version, and in no other.
    fn has_only(&self, name: &str, version: &str) -> bool {
        let ending = format!("node_modules/{name}");
        let mut installed = self
            .packages
            .iter()
            .filter(|(path, _)| path.ends_with(&ending))
            .peekable();
        installed.peek().is_some() && installed.all(|(_, package)| package.version == version)
    }

    /// As npx chooses: the only program, or the one with the name of the package.
    fn default_program(&self) -> Option<&str> {
        let (name, _) = self.packages.get("")?.dependencies.first_key_value()?;
        let programs = &self.packages.get(&format!("node_modules/{name}"))?.bin;
        let (first, file) = programs.first_key_value()?;
        let named = programs
            .get_key_value(name.rsplit('/').next()?)
            .map(|(program, _)| program);
        named
            .or(programs.values().all(|other| other == file).then_some(first))
            .map(String::as_str)
    }
}
