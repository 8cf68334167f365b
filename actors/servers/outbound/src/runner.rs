//! What `npx` or `uvx` is asked to install and to run. Pure.

use std::path::Path;

use troupe_protocol::server::Transport;
use troupe_protocol::server::deployment::short_code;

/// With the SHA-256 of its archive, this names a deployed project in place of a package.
const PROJECT: &str = "project:";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PackageTool {
    Npm,
    Uv,
}

impl PackageTool {
    /// The program and arguments that run this command in a deployed project.
    pub fn project_line(self, code: &str, command: &[String]) -> (String, Vec<String>) {
        let (runner, selector) = match self {
            Self::Npm => ("npx", "--package"),
            Self::Uv => ("uvx", "--from"),
        };
        let package = [selector.to_owned(), format!("{PROJECT}{code}")];
        (runner.to_owned(), [&package, command].concat())
    }

    /// The program that installs for this `npx` or `uvx`.
    pub fn beside(self, command: &str) -> String {
        let name = match self {
            Self::Npm => "npm",
            Self::Uv => "uv",
        };
        Path::new(command)
            .with_file_name(name)
            .to_string_lossy()
            .into_owned()
    }

    /// Whether the next argument is the value of an option; `None` if that is unknown.
    fn takes_value(self, option: &str) -> Option<bool> {
        let (valued, switches) = match self {
            Self::Npm => (NPM_VALUED, NPM_SWITCHES),
            Self::Uv => (UV_VALUED, UV_SWITCHES),
        };
        let has = |list: &str, option: &str| list.split(' ').any(|known| known == option);
        // As in `-p3.12`.
        let has_joined_value = self == Self::Uv && option.get(..2).is_some_and(|short| has(valued, short));
        if has(valued, option) {
            return Some(true);
        }
        (has(switches, option) || option.starts_with("--no-") || has_joined_value).then_some(false)
    }
}

/// Options that an installation does not have or need.
const IGNORED: [&str; 6] = ["-y", "--yes", "--no", "--isolated", "--no-env-file", "--"];
/// Options that choose what runs, or where, which an installation would not notice.
const UNSUPPORTED: [&str; 4] = ["--call", "--workspace", "--env-file", "--directory"];
/// The tools take a package with such an ending for a file.
const ARCHIVE_ENDINGS: [&str; 5] = [".tgz", ".tar", ".tar.gz", ".whl", ".zip"];
/// Options whose value is the next argument. The tool gets any other option that has its value after `=`.
const NPM_VALUED: &str = "--registry --reg --cache --userconfig --globalconfig --loglevel --tag --before --min-release-age --cafile \
    --proxy --https-proxy --noproxy --omit --include --python --allow-scripts";
const NPM_SWITCHES: &str = "-q --quiet -s --silent -d -dd -ddd --verbose -f --force -g --global --ignore-scripts --foreground-scripts \
    --prefer-online --prefer-offline --offline --prefer-dedupe --legacy-peer-deps --strict-peer-deps --engine-strict --strict-ssl \
    --production --optional --install-links --bin-links --audit --fund --progress --color --json --timing --update-notifier \
    --strict-allow-scripts --dangerously-allow-all-scripts";
const UV_VALUED: &str = "--python -p --python-preference --python-platform --with -w --with-requirements --with-editable --index \
    --index-url -i --default-index --extra-index-url --find-links -f --index-strategy --keyring-provider --prerelease --resolution \
    --fork-strategy --exclude-newer --exclude-newer-package --constraints -c --build-constraints -b --overrides --torch-backend \
    --allow-insecure-host --refresh-package --reinstall-package --upgrade-package -P --config-setting -C --config-file --color \
    --no-build-package --no-binary-package --no-build-isolation-package --no-sources-package";
const UV_SWITCHES: &str = "-q -qq --quiet -v -vv -vvv --verbose -n -U --upgrade --reinstall --refresh --offline --native-tls \
    --system-certs --managed-python --compile-bytecode --preview --pre --lfs --require-build-hashes";

#[derive(Debug, PartialEq, Eq)]
pub struct PackageRunner {
    pub tool: PackageTool,
    /// Options for the installation.
    pub options: Vec<String>,
    /// Packages with their versions.
    pub packages: Vec<String>,
    /// The program, if it is named apart from its package.
    pub program: Option<String>,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// The first option that Troupe does not understand. The other fields may be wrong then.
    unknown: Option<String>,
}

/// A package that a command line names in a registry.
#[derive(Debug, PartialEq, Eq)]
pub struct NamedPackage<'a> {
    pub name: &'a str,
    /// Whether the command line names one version, and no range or tag.
    pub is_pinned: bool,
}

impl PackageRunner {
    pub fn of_transport(transport: Option<&Transport>) -> Option<Self> {
        match transport? {
            Transport::Stdio { command, args, .. } => Self::of(command, args),
            _ => None,
        }
    }

    pub fn of(command: &str, args: &[String]) -> Option<Self> {
        let (tool, selectors): (_, &[&str]) = match Path::new(command).file_name()?.to_str()? {
            "npx" => (PackageTool::Npm, &["--package", "-p"]),
            "uvx" => (PackageTool::Uv, &["--from"]),
            _ => return None,
        };
        let mut options = Vec::new();
        let mut packages = Vec::new();
        let mut words = args.iter().cloned();
        let mut unknown = None;
        let target = loop {
            let word = words.next()?;
            let (option, joined) = word
                .split_once('=')
                .map_or((&*word, None), |(option, value)| (option, Some(value)));
            if !word.starts_with('-') {
                break word;
            } else if selectors.contains(&option) {
                packages.push(joined.map(str::to_owned).or_else(|| words.next())?);
            } else if !IGNORED.contains(&option) {
                let has_next = match joined {
                    _ if UNSUPPORTED.contains(&option) => None,
                    Some(_) => Some(false),
                    None => tool.takes_value(option),
                };
                if has_next.is_none() {
                    unknown.get_or_insert_with(|| option.to_owned());
                }
                options.push(word);
                options.extend((has_next == Some(true)).then(|| words.next()).flatten());
            }
        };
        let (packages, program) = if packages.is_empty() {
            (vec![target], None)
        } else {
            (packages, Some(target))
        };
        let args = words.collect();
        Some(Self {
            tool,
            options,
            packages,
            program,
            args,
            unknown,
        })
    }

    /// Why the command line cannot be installed, and what to do.
    pub fn refusal(&self) -> Option<String> {
        let option = self.unknown.as_deref()?;
        let remedy = if UNSUPPORTED.contains(&option) {
            "remove it".to_owned()
        } else {
            format!("write it as {option}=VALUE, or move it to the settings of npm or uv")
        };
        Some(format!(
            "the sandbox does not understand the option {option}; {remedy}"
        ))
    }

    /// The SHA-256 of the deployed project that this runs, if it runs one.
    pub fn project(&self) -> Option<&str> {
        self.packages.first()?.strip_prefix(PROJECT)
    }

    /// The same for a server's transport.
    pub fn project_of(transport: Option<&Transport>) -> Option<String> {
        Self::of_transport(transport)?.project().map(str::to_owned)
    }

    /// The first package; `None` if it is named by a URL or a path.
    pub fn package(&self) -> Option<NamedPackage<'_>> {
        let wanted = self.packages.first()?;
        let is_scoped = self.tool == PackageTool::Npm && wanted.starts_with('@');
        let is_location = wanted.contains(':') || wanted.starts_with('.');
        if is_location || wanted.matches('/').count() > usize::from(is_scoped) {
            return None;
        }
        let (name, _) = split_name(wanted);
        let is_pinned = self.pinned_version().is_some();
        Some(NamedPackage { name, is_pinned })
    }

    /// The name of the first package, if a registry provides it under that name: it is no alias, repository or archive.
    pub fn registry_package(&self) -> Option<&str> {
        let name = self.package()?.name;
        let wanted = self.packages.first()?;
        let is_archive = ARCHIVE_ENDINGS.iter().any(|ending| wanted.ends_with(ending));
        let is_folder = version_in(wanted).starts_with('.');
        (self.unknown.is_none() && !is_archive && !is_folder).then_some(name)
    }

    /// The version of the first package, if the command line names one version, and no range or tag.
    pub fn pinned_version(&self) -> Option<&str> {
        if let Some(code) = self.project() {
            return Some(short_code(code));
        }
        let version = version_in(self.packages.first()?);
        let is_pinned = match self.tool {
            PackageTool::Npm => semver::Version::parse(version).is_ok(),
            PackageTool::Uv => {
                version.starts_with(|c: char| c.is_ascii_digit()) && !version.contains(['*', ','])
            }
        };
        is_pinned.then_some(version)
    }

    /// The first package in this version, as a command line names it.
    pub fn package_in_version(&self, version: &str) -> Option<String> {
        let (name, rest) = split_name(self.packages.first()?);
        let extras = rest.find(']').map_or("", |end| &rest[..=end]);
        Some(match self.tool {
            PackageTool::Npm => format!("{name}@{version}"),
            PackageTool::Uv => format!("{name}{extras}=={version}"),
        })
    }

    /// The arguments from which this was read, with another first package.
    pub fn args_with_package(&self, args: &[String], package: &str) -> Option<Vec<String>> {
        let former = self.packages.first()?;
        // The same word may also be the value of another option, or the name of the program.
        let mut candidates = args.iter().enumerate().filter_map(|(at, word)| {
            let mut changed = args.to_vec();
            changed[at] = format!("{}{package}", word.strip_suffix(former.as_str())?);
            Some(changed)
        });
        let command = match self.tool {
            PackageTool::Npm => "npx",
            PackageTool::Uv => "uvx",
        };
        candidates
            .find(|changed| Self::of(command, changed).is_some_and(|runner| runner.packages[0] == package))
    }

    /// The options without those of these names, and without their values.
    pub fn options_without(&self, names: &[&str]) -> Vec<String> {
        let mut kept = Vec::new();
        let mut words = self.options.iter();
        while let Some(word) = words.next() {
            let mut option = vec![word.clone()];
            if self.tool.takes_value(word) == Some(true) {
                option.extend(words.next().cloned());
            }
            let name = if word.starts_with("--") {
                word.split('=').next()
            } else {
                word.get(..2)
            };
            if !name.is_some_and(|name| names.contains(&name)) {
                kept.extend(option);
            }
        }
        kept
    }

    /// The last value of the option with these names.
    pub fn value_of(&self, names: &[&str]) -> Option<String> {
        let words: Vec<&str> = self.options.iter().flat_map(|word| word.splitn(2, '=')).collect();
        let pair = words.windows(2).rfind(|pair| names.contains(&pair[0]))?;
        Some(pair[1].to_owned())
    }
}

/// The name of a package, and its extras and versions.
fn split_name(wanted: &str) -> (&str, &str) {
    let mut ends = wanted.match_indices(['@', '=', '<', '>', '~', '!', '[', ' ']);
    let end = ends.find(|(at, _)| *at > 0).map_or(wanted.len(), |(at, _)| at);
    wanted.split_at(end)
}

fn version_in(wanted: &str) -> &str {
    let (_, rest) = split_name(wanted);
    let version = rest.rsplit(']').next().unwrap_or_default();
    version.trim_start_matches(['@', '=', ' ', 'v'])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(line: &str) -> Option<[String; 4]> {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let runner = PackageRunner::of(&words[0], &words[1..])?;
        let program = runner.program.unwrap_or_default();
        Some([
            runner.options.join(" "),
            runner.packages.join(" "),
            program,
            runner.args.join(" "),
        ])
    }

    #[test]
    fn a_command_line_is_divided_into_installation_and_run() {
        for (line, expected) in [
            ("npx -y @a/b@1.0.0 /srv -p 1", ["", "@a/b@1.0.0", "", "/srv -p 1"]),
            (
                "/usr/bin/npx --registry http://r -p a --package=b c d",
                ["--registry http://r", "a b", "c", "d"],
            ),
            (
                "uvx -p 3.12 --with=x --from a==1 b --from c",
                ["-p 3.12 --with=x", "a==1", "b", "--from c"],
            ),
            ("uvx a==1.0", ["", "a==1.0", "", ""]),
            ("npx -y --tag next -f a", ["--tag next -f", "a", "", ""]),
            (
                "uvx --python-preference system -p3.12 a",
                ["--python-preference system -p3.12", "a", "", ""],
            ),
        ] {
            assert_eq!(parts(line).unwrap(), expected, "{line}");
        }
        assert_eq!(parts("npx -y"), None);
        assert_eq!(parts("node a.js"), None);
    }

    fn runner(line: &str) -> PackageRunner {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        PackageRunner::of(&words[0], &words[1..]).unwrap()
    }

    #[test]
    fn only_one_exact_version_pins_a_package() {
        for (line, expected) in [
            ("npx @a/b@1.0.0", Some(("@a/b", true))),
            ("npx @a/b", Some(("@a/b", false))),
            ("npx a@1", Some(("a", false))),
            ("npx a@latest", Some(("a", false))),
            ("npx owner/repository", None),
            ("uvx a[all]==1.0", Some(("a", true))),
            ("uvx a@2025.9.25", Some(("a", true))),
            ("uvx --from a>=1 b", Some(("a", false))),
            ("uvx a==1.*", Some(("a", false))),
            ("uvx --from git+https://git.example/a b", None),
        ] {
            let expected = expected.map(|(name, is_pinned)| NamedPackage { name, is_pinned });
            assert_eq!(runner(line).package(), expected, "{line}");
        }
    }

    #[test]
    fn only_the_package_gets_another_version() {
        for (line, expected) in [
            ("npx -y @a/b@latest @a/b", "-y @a/b@2.0.0 @a/b"),
            ("npx --package=a a", "--package=a@2.0.0 a"),
            ("uvx --with a --from a a", "--with a --from a==2.0.0 a"),
            ("uvx a[all]>=1 x", "a[all]==2.0.0 x"),
        ] {
            let args: Vec<String> = line.split(' ').skip(1).map(str::to_owned).collect();
            let runner = runner(line);
            let package = runner.package_in_version("2.0.0").unwrap();
            assert_eq!(
                runner.args_with_package(&args, &package).unwrap().join(" "),
                expected
            );
        }
    }

    #[test]
    fn aliases_repositories_and_files_are_from_no_registry() {
        assert_eq!(runner("npx @a/b@^1").registry_package(), Some("@a/b"));
        for line in [
            "npx a@npm:b",
            "npx a@b/c",
            "npx a@b.tgz",
            "npx a@..",
            "uvx a@git+https://git.example/a",
        ] {
            assert_eq!(runner(line).registry_package(), None, "{line}");
        }
    }

    #[test]
    fn an_option_is_left_out_with_its_value() {
        let runner = runner("uvx -p3.12 --with x -q --with=y --index z a");
        assert_eq!(runner.options_without(&["-p", "--with"]), ["-q", "--index", "z"]);
    }

    #[test]
    fn an_option_is_refused_unless_its_extent_is_known() {
        let refusal = |line: &str| runner(line).refusal();
        assert!(refusal("npx --new x a").unwrap().contains("--new=VALUE"));
        assert!(refusal("npx --call=x a").unwrap().contains("remove it"));
        assert_eq!(refusal("npx --new=x --no-fund a --other"), None);
    }
}
