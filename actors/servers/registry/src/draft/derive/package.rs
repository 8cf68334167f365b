//! The command that starts a package: exactly the package that the entry describes, with all that the entry says of it.
//!
//! Entries repeat parts of the command in `runtimeArguments`: `-y`, `run`, the package's or the image's name. These parts
//! are recognised, so that none stands on the command line twice. Errors begin with the member that cannot take effect.

use troupe_protocol::server::{Argument, ArgumentKind, Input, Package, TransportKind};
use url::Url;

use super::{DerivedTransport, InputResolver, SuppliedValues, template};
use crate::draft::missing::inline;
use crate::draft::{DraftTransport, DraftValue, DraftValues};

/// The registry type of MCP bundles.
pub(super) const BUNDLE: &str = "mcpb";
/// Options of `docker run` without a value.
const DOCKER_SWITCHES: &[&str] = &[
    "--init",
    "--privileged",
    "--read-only",
    "--no-healthcheck",
    "--publish-all",
    "-P",
    "--quiet",
    "-q",
];
/// Options of `docker run` that Troupe sets itself, or that end a connection over standard input and output.
const DOCKER_OWN: &[&str] = &[
    "-i",
    "--interactive",
    "--rm",
    "-t",
    "--tty",
    "-it",
    "-ti",
    "-d",
    "--detach",
];

/// An argument as a template.
#[derive(Debug, Clone, PartialEq)]
enum Arg {
    Word(String),
    Flag(String, Option<String>),
}

impl Arg {
    fn words(self) -> Vec<String> {
        match self {
            Self::Word(word) => vec![word],
            Self::Flag(name, value) => [name].into_iter().chain(value).collect(),
        }
    }

    /// The option's name; nothing for a value.
    fn option(&self) -> Option<&str> {
        match self {
            Self::Flag(name, _) => Some(name),
            Self::Word(word) => word.starts_with('-').then_some(word.as_str()),
        }
    }
}

/// How to start a package.
pub(super) fn transport(package: &Package, given: &SuppliedValues) -> Result<DerivedTransport, String> {
    if package.transport.kind != TransportKind::Stdio {
        let kind: &str = package.transport.kind.into();
        return Err(format!(
            "transport.type is `{kind}`, but Troupe starts packages only with the transport `stdio`"
        ));
    }
    let mut inputs = InputResolver::default();
    let runtime_args = arguments(&mut inputs, &package.runtime_arguments, ArgumentReceiver::Runner);
    let package_args = arguments(&mut inputs, &package.package_arguments, ArgumentReceiver::Package);
    let mut env = given.env.clone();
    inputs.add("env", &package.environment_variables, &mut env);
    let (command, args) = command_line(package, runtime_args, package_args, &mut env)?;
    let args = args.into_iter().map(inline).collect();
    let transport = DraftTransport::Stdio {
        command: command.to_owned(),
        args,
        cwd: None,
        env,
    };
    Ok(DerivedTransport {
        transport: Some(transport),
        missing: inputs.missing,
        unusable: Vec::new(),
    })
}

fn command_line(
    package: &Package,
    runtime_args: Vec<Arg>,
    package_args: Vec<Arg>,
    env: &mut DraftValues,
) -> Result<(&'static str, Vec<String>), String> {
    let (command, names): (&str, &[&str]) = match package.registry_type.as_str() {
        "npm" => ("npx", &["npx", "npm", "node"]),
        "pypi" => ("uvx", &["uvx"]),
        "oci" | "docker" => ("docker", &["docker"]),
        "nuget" => ("dnx", &["dnx", "dotnet"]),
        BUNDLE => return bundle(package, &runtime_args, package_args),
        _ => return Err(not_started(package)),
    };
    if package.file_sha256.is_some() {
        return Err(format!(
            "fileSha256 is not supported, because {command} cannot verify the hash of the file. To use this \
             package, remove fileSha256"
        ));
    }
    // Another program that runs the same package makes no difference, unless there are arguments for that program.
    if let Some(hint) = package.runtime_hint.as_deref()
        && !names.contains(&hint)
        && !runtime_args.is_empty()
    {
        return Err(format!(
            "runtimeHint {hint:?} is not supported; Troupe starts packages of this type with {command}"
        ));
    }
    let server_args = package_args.into_iter().flat_map(Arg::words);
    let args = match command {
        "npx" => {
            let registry = other_registry(package, "registry.npmjs.org")
                .map(|url| vec!["--registry".to_owned(), url.to_string()]);
            let target = PackageTarget::find(package, runtime_args, &NPX)?;
            let mut args = vec!["-y".to_owned()];
            args.extend(registry.into_iter().flatten());
            args.extend(target.words("--package", '@'));
            args.extend(server_args);
            args
        }
        "uvx" => {
            let index = other_registry(package, "pypi.org").map(|mut url| {
                if url.path() == "/" {
                    url.set_path("/simple");
                }
                vec!["--default-index".to_owned(), url.to_string()]
            });
            let target = PackageTarget::find(package, runtime_args, &UVX)?;
            let mut args: Vec<String> = index.into_iter().flatten().collect();
            args.extend(target.words("--from", '='));
            args.extend(server_args);
            args
        }
        "dnx" => {
            let source = other_registry(package, "api.nuget.org")
                .map(|url| vec!["--source".to_owned(), url.to_string()]);
            let target = PackageTarget::find(package, runtime_args, &DNX)?;
            let mut args = vec![target.spec('@')];
            args.extend(target.options);
            args.push("--yes".to_owned());
            args.extend(source.into_iter().flatten());
            let mut server_args = target.args.into_iter().chain(server_args).peekable();
            if server_args.peek().is_some() {
                args.push("--".to_owned());
            }
            args.extend(server_args);
            args
        }
        _ => docker_run(package, runtime_args, server_args, env)?,
    };
    Ok((command, args))
}

/// The node itself downloads a bundle, verifies its hash and starts the program that its manifest names.
fn bundle(
    package: &Package,
    runtime_args: &[Arg],
    package_args: Vec<Arg>,
) -> Result<(&'static str, Vec<String>), String> {
    let url = &package.identifier;
    if !Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https")) {
        return Err(format!(
            "identifier must be the URL of an MCP bundle, not {url:?}"
        ));
    }
    if !runtime_args.is_empty() {
        let reason = "runtimeArguments are not supported for MCP bundles, whose manifest defines the runtime";
        return Err(reason.to_owned());
    }
    let hash = package.file_sha256.iter().map(|hash| format!("--sha256={hash}"));
    let args = [url.clone()].into_iter().chain(hash);
    let args = args.chain(package_args.into_iter().flat_map(Arg::words));
    Ok(("mcpb", args.collect()))
}

/// Why a package of another registry is not started, and what to do instead.
fn not_started(package: &Package) -> String {
    let kind = &package.registry_type;
    let install = if kind == "cargo" {
        let version = package.version.iter().map(|version| format!("@{version}"));
        let version: String = version.collect();
        format!(" with `cargo install {}{version}`", package.identifier)
    } else {
        String::new()
    };
    format!(
        "registryType {kind:?} is not supported. Install the program on the nodes{install}, then run \
         `troupe server add NAME -- PROGRAM`"
    )
}

/// The registry of a package, when it is not the usual one.
fn other_registry(package: &Package, usual_host: &str) -> Option<Url> {
    let url = Url::parse(package.registry_base_url.as_deref()?).ok()?;
    (url.host_str() != Some(usual_host)).then_some(url)
}

/// The options of a runner that the entry may name.
struct RunnerOptions {
    /// Options that are set anyway.
    own: &'static [&'static str],
    /// Options that name the package.
    selectors: &'static [&'static str],
    /// Options whose value may be an argument of its own.
    valued: &'static [&'static str],
}

const NPX: RunnerOptions = RunnerOptions {
    own: &["-y", "--yes"],
    selectors: &["--package", "-p"],
    valued: &["--registry", "--cache", "--userconfig"],
};
const UVX: RunnerOptions = RunnerOptions {
    own: &[],
    selectors: &["--from"],
    valued: &[
        "--python",
        "-p",
        "--with",
        "--index",
        "--index-url",
        "--default-index",
        "--extra-index-url",
    ],
};
const DNX: RunnerOptions = RunnerOptions {
    own: &["--yes", "-y"],
    selectors: &[],
    valued: &["--source", "--add-source", "--configfile"],
};

/// The package that `npx`, `uvx` or `dnx` runs.
struct PackageTarget<'a> {
    package: &'a Package,
    /// Options of the runner.
    options: Vec<String>,
    /// Whether the entry names the package in an option, such as `--from`; the program's name follows then.
    is_selected: bool,
    /// Optional parts of a Python package that this option names, such as `[pdf]`.
    extras: String,
    program: Option<String>,
    /// Arguments of the package, which follow its name.
    args: Vec<String>,
}

impl<'a> PackageTarget<'a> {
    /// Divides the arguments of the runner.
    fn find(package: &'a Package, args: Vec<Arg>, known: &RunnerOptions) -> Result<Self, String> {
        let mut target = Self {
            package,
            options: Vec::new(),
            is_selected: false,
            extras: String::new(),
            program: None,
            args: Vec::new(),
        };
        let names = |text: &str| names_package(package, text);
        let mut is_named = false;
        let mut args = args.into_iter().enumerate().peekable();
        while let Some((index, arg)) = args.next() {
            if is_named {
                target.args.extend(arg.words());
                continue;
            }
            let Some(option) = arg.option().map(str::to_owned) else {
                let word = arg.words().concat();
                if target.is_selected {
                    target.program = Some(word);
                } else if !names(&word) {
                    return Err(not_the_package(package, index, &word));
                }
                is_named = true;
                continue;
            };
            let (flag, joined) = option.split_once('=').unwrap_or((option.as_str(), ""));
            if known.own.contains(&flag) {
                continue;
            }
            let has_value = !joined.is_empty() || matches!(arg, Arg::Flag(_, Some(_)));
            let next = if (known.selectors.contains(&flag) || known.valued.contains(&flag)) && !has_value {
                args.next_if(|(_, next)| next.option().is_none())
            } else {
                None
            };
            let next = next.map(|(_, next)| next.words().concat());
            if !known.selectors.contains(&flag) {
                target.options.extend(arg.words().into_iter().chain(next));
                continue;
            }
            let value = match arg {
                Arg::Flag(_, Some(value)) => value,
                _ => next.unwrap_or_else(|| joined.to_owned()),
            };
            if let Some(rest) = value.strip_prefix(package.identifier.as_str())
                && let Some(end) = rest.find(']')
                && flag == "--from"
                && rest.starts_with('[')
            {
                rest[..=end].clone_into(&mut target.extras);
            } else if !names(&value) {
                return Err(not_the_package(package, index, &value));
            }
            target.is_selected = true;
        }
        Ok(target)
    }

    /// The package with its version.
    fn spec(&self, separator: char) -> String {
        let identifier = format!("{}{}", self.package.identifier, self.extras);
        let has_version = identifier
            .char_indices()
            .skip(1)
            .any(|(_, c)| matches!(c, '@' | '='));
        match &self.package.version {
            Some(version) if !has_version && separator == '=' => format!("{identifier}=={version}"),
            Some(version) if !has_version => format!("{identifier}@{version}"),
            _ => identifier,
        }
    }

    fn words(self, selector: &str, separator: char) -> Vec<String> {
        let mut words = self.options.clone();
        if self.is_selected {
            words.extend([selector.to_owned(), self.spec(separator)]);
            words.extend(self.program);
        } else {
            words.push(self.spec('@'));
        }
        words.extend(self.args);
        words
    }
}

fn not_the_package(package: &Package, index: usize, text: &str) -> String {
    let identifier = &package.identifier;
    format!("runtimeArguments[{index}] must be the package {identifier}, not {text:?}")
}

/// Whether a text names the package, in any version.
fn names_package(package: &Package, text: &str) -> bool {
    let rest = text.strip_prefix(package.identifier.as_str());
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['@', '=']))
}

/// `docker run` for a server on standard input and output. Variables are passed by name, so that their values do not stand
/// on the command line.
fn docker_run(
    package: &Package,
    runtime_args: Vec<Arg>,
    server_args: impl Iterator<Item = String>,
    env: &mut DraftValues,
) -> Result<Vec<String>, String> {
    let image = image_of(package);
    let mut options = Vec::new();
    let mut passed = Vec::new();
    let mut behind_image = Vec::new();
    let mut has_image = false;
    let mut args = runtime_args.into_iter().enumerate().peekable();
    while let Some((index, arg)) = args.next() {
        if has_image {
            behind_image.extend(arg.words());
            continue;
        }
        let (name, value) = match arg {
            Arg::Word(word) if word.starts_with('-') => match word.split_once('=') {
                Some((name, value)) if name.starts_with("--") => (name.to_owned(), Some(value.to_owned())),
                _ => (word, None),
            },
            Arg::Word(word) if matches!(word.as_str(), "docker" | "run") => continue,
            Arg::Word(word) if repository(&word) == repository(&image) => {
                has_image = true;
                continue;
            }
            Arg::Word(word) => {
                return Err(format!(
                    "runtimeArguments[{index}] must be the image {image}, not {word:?}"
                ));
            }
            Arg::Flag(name, value) => (name, value),
        };
        if DOCKER_OWN.contains(&name.as_str()) {
            continue;
        }
        if DOCKER_SWITCHES.contains(&name.as_str()) {
            if value.as_deref() != Some("false") {
                options.push(name);
            }
            continue;
        }
        // The value may be an argument of its own.
        let is_value = |next: &(usize, Arg)| {
            let is_image = |word: &String| repository(word) == repository(&image);
            matches!(&next.1, Arg::Word(word) if !is_image(word))
        };
        let value = value.or_else(|| args.next_if(is_value).map(|(_, next)| next.words().concat()));
        let Some(value) = value else {
            options.push(name);
            continue;
        };
        if !matches!(name.as_str(), "-e" | "--env") {
            options.extend([name, value]);
            continue;
        }
        let variable = match value.split_once('=') {
            Some((variable, value)) => {
                let value = || DraftValue::Keep(template(value.to_owned()));
                env.entry(variable.to_owned()).or_insert_with(value);
                variable.to_owned()
            }
            None => value,
        };
        passed.push(variable);
    }
    for variable in env.keys() {
        if !passed.contains(variable) {
            passed.push(variable.clone());
        }
    }
    let mut line: Vec<String> = ["run", "-i", "--rm"].map(str::to_owned).into();
    line.extend(
        passed
            .into_iter()
            .flat_map(|variable| ["-e".to_owned(), variable]),
    );
    line.extend(options);
    line.push(image);
    line.extend(behind_image);
    line.extend(server_args);
    Ok(line)
}

/// The image with its registry and tag. Entries of 2025 have these in members of their own.
fn image_of(package: &Package) -> String {
    let mut image = package.identifier.clone();
    let first = image.split('/').next().unwrap_or_default();
    let has_host = image.contains('/') && (first.contains(['.', ':']) || first == "localhost");
    let host = package
        .registry_base_url
        .as_deref()
        .and_then(|url| Url::parse(url).ok());
    if let Some(host) = host.as_ref().and_then(Url::host_str)
        && !has_host
        && !host.ends_with("docker.io")
        && host != "hub.docker.com"
    {
        image = format!("{host}/{image}");
    }
    let name = image.rsplit('/').next().unwrap_or_default();
    match &package.version {
        Some(version) if !name.contains([':', '@']) => format!("{image}:{version}"),
        _ => image,
    }
}

/// An image without tag, digest, and the parts that Docker Hub implies.
fn repository(image: &str) -> &str {
    let image = image.split('@').next().unwrap_or(image);
    let name_at = image.rfind('/').map_or(0, |at| at + 1);
    let end = image[name_at..].find(':').map_or(image.len(), |at| name_at + at);
    let image = &image[..end];
    let image = image.strip_prefix("docker.io/").unwrap_or(image);
    image.strip_prefix("library/").unwrap_or(image)
}

/// The program that arguments are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArgumentReceiver {
    /// The runner, such as `docker`: entries repeat its command line, with options that have no value of their own.
    Runner,
    /// The package: an option without a value is one that the user may set.
    Package,
}

/// What arguments put on the command line.
fn arguments(inputs: &mut InputResolver, arguments: &[Argument], receiver: ArgumentReceiver) -> Vec<Arg> {
    let mut line = Vec::new();
    for argument in arguments {
        let name = argument.name.as_deref();
        let label = name.or(argument.value_hint.as_deref()).unwrap_or("value");
        if argument.kind == ArgumentKind::Positional {
            let value = inputs.value(&argument.input, "argument", label);
            line.extend(value.map(Arg::Word));
            continue;
        }
        if is_bare_flag(argument, receiver) {
            line.push(Arg::Flag(label.to_owned(), None));
            continue;
        }
        let Some(value) = inputs.value(&argument.input, "argument", label) else {
            continue;
        };
        let is_switch = argument.input.format.as_deref() == Some("boolean");
        match (is_switch, value.as_str()) {
            (true, "true") | (_, "") => line.push(Arg::Flag(label.to_owned(), None)),
            (true, "false") => {}
            _ => line.push(Arg::Flag(label.to_owned(), Some(value))),
        }
    }
    line
}

/// Whether an option is set and has no value.
pub(crate) fn is_bare_flag(argument: &Argument, receiver: ArgumentReceiver) -> bool {
    let Input {
        value,
        default,
        placeholder,
        choices,
        is_required,
        is_secret,
        format,
        ..
    } = &argument.input;
    let is_about_a_value = value.is_some()
        || default.is_some()
        || placeholder.is_some()
        || !choices.is_empty()
        || argument.value_hint.is_some()
        || *is_secret == Some(true);
    match (format.as_deref(), receiver) {
        _ if is_about_a_value => false,
        (Some("boolean"), _) => *is_required == Some(true),
        (None, ArgumentReceiver::Runner) => *is_required != Some(false),
        _ => false,
    }
}
