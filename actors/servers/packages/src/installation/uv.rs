//! An installation with uv.

use std::fs;
use std::io;
use std::path::PathBuf;

use serde::Deserialize;
use troupe_protocol::server::DateSource;
use troupe_protocol::time::Timestamp;

use super::super::versions;
use super::dates::{DateChoice, PackageRelease};
use super::{Installation, InstallerSettings, VersionResolution, WantedVersions, create_home, settings};

/// Options of `uv tool install` that `uv pip compile` does not have.
const ONLY_FOR_TOOLS: [&str; 11] = [
    "--with",
    "-w",
    "--with-requirements",
    "--with-editable",
    "--compile-bytecode",
    "--reinstall",
    "--reinstall-package",
    "--lfs",
    "--no-binary-package",
    "--no-build-package",
    "--python-platform",
];
/// `uv tool install` finds a Python that fits the package, but `uv pip compile` would leave out what the default Python cannot run.
const FOR_ANY_PYTHON: [&str; 3] = ["--no-deps", "--universal", "--python-version=3.99"];

pub(super) async fn install(
    installation: &Installation<'_>,
    versions: WantedVersions<'_>,
) -> io::Result<(PathBuf, VersionResolution)> {
    let settings = settings::uv::of(installation).await?;
    let mut packages = installation.runner.packages.clone();
    let resolution = match versions {
        WantedVersions::Locked(lock) => {
            fs::write(installation.folder.0.join("constraints.txt"), &lock.text)?;
            for package in &mut packages {
                // uv would demand the latest version, whatever the constraints say.
                package.truncate(package.trim_end_matches("@latest").len());
            }
            packages.insert(0, "--constraints=constraints.txt".to_owned());
            // Another Python may need libraries that the lock does not name.
            let locked_date = lock.package.as_ref().and_then(|package| package.libraries_as_of);
            let date = if settings.has_date { None } else { locked_date };
            install_as_of(installation, &packages, date, &settings).await?;
            VersionResolution::default()
        }
        WantedVersions::AsOf(date) => {
            let mut choice = DateChoice::of(installation, date, &settings).await?;
            let installed = install_as_of(installation, &packages, choice.as_of, &settings).await;
            if installed.map_err(|error| choice.explain(error))? != choice.as_of {
                choice = DateChoice::none(DateSource::NoDates);
            }
            choice.resolution(installation, &settings).await?
        }
    };
    Ok((program_of(installation)?, resolution))
}

/// Returns the date that was used.
async fn install_as_of(
    installation: &Installation<'_>,
    packages: &[String],
    date: Option<Timestamp>,
    settings: &InstallerSettings,
) -> io::Result<Option<Timestamp>> {
    // The server cannot write compiled files later.
    let words = ["tool", "install", "--link-mode=copy", "--compile-bytecode"].map(str::to_owned);
    let args = [&words[..], &settings.options, packages].concat();
    run_as_of(
        installation,
        args,
        &installation.runner.packages[0],
        date,
        settings,
    )
    .await
}

/// uv leaves out every file without a date, so a registry that lacks some for `wanted` gets no date. Returns the date that was used.
pub(super) async fn run_as_of(
    installation: &Installation<'_>,
    args: Vec<String>,
    wanted: &str,
    date: Option<Timestamp>,
    settings: &InstallerSettings,
) -> io::Result<Option<Timestamp>> {
    if let Some(date) = date {
        let dated = [args.clone(), vec![format!("--exclude-newer={date}")]].concat();
        let Err(error) = installation.run(dated, settings).await else {
            return Ok(Some(date));
        };
        let no_build = Vec::from_iter(args.iter().map(String::as_str).filter(|arg| *arg == "--no-build"));
        let needed = releases(installation, wanted, &no_build, settings).await;
        if needed
            .unwrap_or_default()
            .iter()
            .all(|release| release.at.is_some())
        {
            return Err(error);
        }
    }
    installation.run(args, settings).await?;
    Ok(None)
}

/// The highest version that fits `wanted`. A failure is left to the installation, whose error says more.
pub(super) async fn newest_release(
    installation: &Installation<'_>,
    wanted: &str,
    settings: &InstallerSettings,
) -> Option<PackageRelease> {
    let found = releases(installation, wanted, &FOR_ANY_PYTHON, settings).await;
    found.unwrap_or_default().pop()
}

/// As [`newest_release`], with the reason of a failure.
pub(super) async fn latest_release(
    installation: &Installation<'_>,
    name: &str,
) -> io::Result<Option<PackageRelease>> {
    let settings = settings::uv::of(installation).await?;
    Ok(releases(installation, name, &FOR_ANY_PYTHON, &settings)
        .await?
        .pop())
}

/// The versions from registries that `wanted` resolves to without a date.
async fn releases(
    installation: &Installation<'_>,
    wanted: &str,
    options: &[&str],
    settings: &InstallerSettings,
) -> io::Result<Vec<PackageRelease>> {
    let mut requirement = wanted.to_owned();
    if installation.runner.package().is_some() {
        requirement = wanted.trim_end_matches("@latest").replace('@', "==");
    }
    let private = installation.files.temporary()?;
    create_home(&private.0, settings)?;
    let file = private.0.join("requirements.in");
    fs::write(&file, requirement)?;
    let words = ["pip", "compile", "--format=pylock.toml", "--quiet"]
        .iter()
        .chain(options);
    let mut args: Vec<String> = words.map(|word| (*word).to_owned()).collect();
    // Twice, it would silence the answer too.
    let left_out = [&ONLY_FOR_TOOLS[..], &["-q", "--quiet", "-v", "--verbose"]].concat();
    args.extend(installation.runner.options_without(&left_out));
    args.push(file.display().to_string());
    let answer = installation.run_in(&private.0, args, settings).await?;
    let lock: PyLock = toml::from_str(&answer).map_err(io::Error::other)?;
    Ok(lock.packages.into_iter().filter_map(PyPackage::release).collect())
}

fn program_of(installation: &Installation<'_>) -> io::Result<PathBuf> {
    let runner = installation.runner;
    let root = &installation.folder.0;
    let named = runner.program.iter().chain(&runner.packages).next();
    let name = named
        .and_then(|named| named.split(['@', '=', '<', '>', '~', '[']).next())
        .unwrap_or_default();
    let entries = |folder: &str| versions::entries(root.join(folder));
    let named = entries("tools")
        .map(|tool| tool.join("bin").join(name))
        .find(|program| program.is_file());
    let only = <[PathBuf; 1]>::try_from(entries("bin").collect::<Vec<_>>())
        .ok()
        .map(|[program]| program);
    let program = named
        .or(only)
        .and_then(|program| Some(program.strip_prefix(root).ok()?.to_owned()));
    program.ok_or_else(|| {
        io::Error::other(format!(
            "the package has no program {name}; name one: uvx --from PACKAGE PROGRAM"
        ))
    })
}

/// `pylock.toml` (PEP 751).
#[derive(Deserialize)]
struct PyLock {
    packages: Vec<PyPackage>,
}

#[derive(Deserialize)]
struct PyPackage {
    version: Option<String>,
    sdist: Option<PyFile>,
    #[serde(default)]
    wheels: Vec<PyFile>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct PyFile {
    upload_time: Option<toml::value::Datetime>,
}

impl PyPackage {
    /// `None` for a package that is from no registry.
    fn release(self) -> Option<PackageRelease> {
        let files = self.wheels.iter().chain(&self.sdist);
        let at = files
            .map(|file| file.upload_time?.to_string().parse().ok())
            .max()?;
        Some(PackageRelease {
            version: self.version?,
            at,
        })
    }
}
