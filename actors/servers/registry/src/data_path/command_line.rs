//! Which words of a command are paths of data.
//!
//! A path counts unless something shows that it is a program, a script, a search path, a certificate or a cache. A path that counts
//! wrongly keeps a server on its node, and a warning says so; one that is missed lets the server answer from another file.

use std::path::{Path, PathBuf};

use troupe_outbound::programs::is_for_installation;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::command_paths::is_relative;
use troupe_protocol::server::DataPath;

/// Programs whose first operand is the code that they run. Without a version at the end.
const LAUNCHERS: &str = "bash bun bunx cargo dash deno dotnet go java node npm npx perl php pipx pnpm poetry python ruby sh ts-node \
    tsx uv uvx yarn zsh";
const LAUNCHER_SUBCOMMANDS: &str = "dlx exec run tool x";
/// Options of launchers whose value is the next word, and is not yet the code.
const LAUNCHER_OPTIONS: &str = "-C -classpath -cp -p -r --config --cwd --dir --directory --env-file --from --import --loader \
    --manifest-path --package --prefix --project --python --require --spec --with --with-editable --with-requirements";
const SHELLS: &str = "bash dash sh zsh";
const CONTAINER_TOOLS: &str = "docker nerdctl podman";

const CODE_EXTENSIONS: &str = "cjs dll exe jar js mcpb mjs mts php py pyz rb sh so ts wasm whl";
const CERTIFICATE_EXTENSIONS: &str = "cer crt der jks key p12 pem pfx";
/// These make a path of a name that has no folder.
const DATA_EXTENSIONS: &str = "csv db db3 duckdb json jsonl ndjson parquet sqlite sqlite3 xlsx";
/// The last word in the name of an option or variable whose value is a path.
const PATH_WORDS: &str = "dir directory file filename folder path";
/// Words in the name of an option or variable whose value is no data.
const NO_DATA_WORDS: &str = "ca cacert cache cafile cert certificate certs executable temp tmp tmpdir";
const SEARCH_PATHS: &str = "CLASSPATH DYLD_LIBRARY_PATH GEM_PATH GOPATH JAVA_HOME LD_LIBRARY_PATH NODE_OPTIONS NODE_PATH PATH \
    PYTHONHOME PYTHONPATH PYTHONPYCACHEPREFIX VIRTUAL_ENV";
/// Schemes of URLs that name a file, however many slashes follow.
const FILE_SCHEMES: &str = "duckdb file sqlite sqlite3";

/// A command with the values of its secrets.
pub(super) struct CommandLine {
    /// The program and its arguments.
    pub words: Vec<String>,
    pub variables: Vec<(String, String)>,
    pub cwd: Option<PathBuf>,
}

#[derive(PartialEq, Eq)]
pub(super) struct NamedPath {
    /// Has no part of a value, because every user of the server may read it.
    pub named_by: String,
    pub value: String,
}

impl NamedPath {
    fn of_argument(option: &str, value: &str) -> Self {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        let named_by = if option.starts_with("--") && option.chars().all(is_plain) {
            format!("argument {option}")
        } else {
            "command line".to_owned()
        };
        let value = value.to_owned();
        Self { named_by, value }
    }
}

impl CommandLine {
    /// Looks at this node's disk only to tell what a word is; the data need not exist.
    pub fn data_paths(&self) -> Vec<NamedPath> {
        let mut paths = self.in_command(&self.words);
        // Its variables are meant for the container.
        if self
            .words
            .first()
            .is_some_and(|program| has(CONTAINER_TOOLS, name_of(program)))
        {
            return paths;
        }
        for (name, value) in &self.variables {
            if self.names_data(name, value) {
                paths.push(NamedPath {
                    named_by: format!("variable {name}"),
                    value: value.clone(),
                });
            }
        }
        paths
    }

    /// The data paths, and last the working folder, in which a process without a sandbox may read and write anything.
    pub fn paths_without_sandbox(&self) -> Vec<NamedPath> {
        let mut paths = self.data_paths();
        paths.extend(self.cwd.as_ref().map(|cwd| NamedPath {
            named_by: DataPath::WORKING_FOLDER.to_owned(),
            value: cwd.display().to_string(),
        }));
        paths
    }

    /// Whether a word of the command, or of a script in it, is a tool for containers.
    pub fn runs_container(&self) -> bool {
        let mut words = self.words.iter().flat_map(|word| word.split_whitespace());
        words.any(|word| has(CONTAINER_TOOLS, name_of(word)))
    }

    /// The `HOME` and the working directory of a process without a sandbox.
    pub fn usual_folders(&self) -> Vec<PathBuf> {
        let home = self.variables.iter().find(|(name, _)| name == "HOME");
        let home = home.map(|(_, value)| value.into()).or_else(std::env::home_dir);
        let cwd = self.cwd.clone().or_else(|| std::env::current_dir().ok());
        home.into_iter().chain(cwd).collect()
    }

    fn in_command(&self, words: &[String]) -> Vec<NamedPath> {
        let mut paths = Vec::new();
        for (index, word) in words.iter().enumerate() {
            if let Some((variable, value)) = word.split_once('=') {
                if self.names_data(variable, value) {
                    paths.push(NamedPath::of_argument("", value));
                }
            } else if !has("env exec", name_of(word)) {
                paths.extend(self.of_program(word, &words[index + 1..]));
                break;
            }
        }
        paths
    }

    fn of_program(&self, program: &str, args: &[String]) -> Vec<NamedPath> {
        let name = name_of(program);
        // Its paths are those of another host, or the working directory.
        if has("cd ssh", name) {
            return Vec::new();
        }
        if has(CONTAINER_TOOLS, name) {
            return mounts_in(args);
        }
        if let [option, script, rest @ ..] = args
            && has(SHELLS, name)
            && has("-c -ec -lc", option)
        {
            let words = shlex::split(&script.replace([';', '\n'], " ; ")).unwrap_or_default();
            let words = without_redirected_output(words);
            let commands = words.split(|word| has("; && || |", word));
            let mut paths: Vec<_> = commands.flat_map(|words| self.in_command(words)).collect();
            paths.extend(self.in_arguments(rest));
            return paths;
        }
        if let Some(runner) = PackageRunner::of(program, args) {
            return self.in_arguments(&runner.args);
        }
        if has(LAUNCHERS, name) {
            return self.in_arguments(after_code(args));
        }
        self.in_arguments(args)
    }

    fn in_arguments(&self, args: &[String]) -> Vec<NamedPath> {
        let mut paths = Vec::new();
        let mut last_option = "";
        for word in args {
            let preceding = std::mem::take(&mut last_option);
            let (option, value) = match word.split_once('=') {
                Some((option, value)) if word.starts_with('-') => (option, value),
                None if word.starts_with('-') => {
                    last_option = word;
                    continue;
                }
                _ => (preceding, word.as_str()),
            };
            if self.names_data(option, value) {
                paths.push(NamedPath::of_argument(option, value));
            }
        }
        paths
    }

    /// `name` is that of the option or variable, or empty.
    fn names_data(&self, name: &str, value: &str) -> bool {
        let lower_case = in_lower_case(name);
        let name_words: Vec<&str> = lower_case.split(['-', '_', '.']).collect();
        let is_no_data = name_words.iter().any(|word| has(NO_DATA_WORDS, word));
        // An option such as `--no-cache` has no value, so the next word is an operand.
        let is_switch = name.starts_with("--no-");
        if has(SEARCH_PATHS, name) || is_for_installation(name) || (is_no_data && !is_switch) {
            return false;
        }
        // A proxy takes the command of its server as one word.
        if let Some((program, _)) = value.split_once(' ')
            && (has(LAUNCHERS, name_of(program)) || has(CONTAINER_TOOLS, name_of(program)))
        {
            return !self
                .in_command(&shlex::split(value).unwrap_or_default())
                .is_empty();
        }
        if value.contains(":memory:") {
            return false;
        }
        if let Some((scheme, rest)) = value.split_once("://") {
            let is_file = scheme.split([':', '+']).any(|part| has(FILE_SCHEMES, part));
            return is_file && !rest.is_empty() && !is_code_or_certificate(Path::new(rest));
        }
        pieces_of(value).any(|piece| self.is_data(&name_words, piece))
    }

    fn is_data(&self, name_words: &[&str], text: &str) -> bool {
        let path = Path::new(text);
        let is_device = path.starts_with("/dev") && !path.starts_with("/dev/shm");
        if text.is_empty() || is_device {
            return false;
        }
        let mut here = None;
        if path.is_absolute() {
            here = Some(path.to_owned());
        } else if let Some(cwd) = &self.cwd {
            here = Some(cwd.join(path));
        }
        if here.as_deref().is_some_and(Path::is_dir) {
            return true;
        }
        if is_code_or_certificate(path) {
            return false;
        }
        if has_extension(path, DATA_EXTENSIONS) {
            return true;
        }
        let is_in_bin = path.parent().is_some_and(|folder| folder.ends_with("bin"));
        if is_in_bin || here.as_deref().is_some_and(is_program) {
            return false;
        }
        let last_word = name_words.last().copied().unwrap_or_default();
        if path.is_absolute() {
            // `/mcp` and `/api/v1` are parts of URLs, and a token may begin with a slash. No node has such folders.
            let top_folder: PathBuf = path.components().take(2).collect();
            let is_meant = last_word.is_empty() || (last_word != "path" && has(PATH_WORDS, last_word));
            return top_folder.exists() || is_meant || name_words.iter().any(|word| has("data db", word));
        }
        // Only a shell knows the value of `$NAME`, but `$NAME/a` is a path, and `$HOME` is `~`.
        if text.starts_with('$') {
            return text.contains('/') || matches!(text, "$HOME" | "${HOME}");
        }
        if is_relative(text) || text == "~" || text.starts_with("~/") {
            return true;
        }
        // Without more to go by, `a/b` is a repository, a model or a time zone.
        let is_flag = text.parse::<bool>().is_ok() || text.parse::<u64>().is_ok();
        here.is_some_and(|here| here.exists()) || (has(PATH_WORDS, last_word) && !is_flag)
    }
}

/// Lists, connection strings and JSON have paths inside.
pub(super) fn pieces_of(value: &str) -> impl Iterator<Item = &str> {
    value.split([',', ':', ';', '=', '"']).map(str::trim)
}

/// A server does not know the file to which its shell redirects an output, so it cannot answer from it.
fn without_redirected_output(words: Vec<String>) -> Vec<String> {
    let mut others = Vec::new();
    let mut words = words.into_iter();
    while let Some(word) = words.next() {
        let operator = word.trim_start_matches(|c: char| c.is_ascii_digit() || c == '&');
        if !operator.starts_with('>') {
            others.push(word);
        } else if operator.ends_with('>') {
            words.next();
        }
    }
    others
}

/// The arguments that a launcher passes on to the code that it runs.
fn after_code(args: &[String]) -> &[String] {
    let mut rest = args;
    while let Some((word, following)) = rest.split_first() {
        rest = following;
        if has(LAUNCHER_OPTIONS, word) {
            rest = following.get(1..).unwrap_or_default();
        } else if !word.starts_with('-') && !has(LAUNCHER_SUBCOMMANDS, word) && !has(LAUNCHERS, word) {
            break;
        }
    }
    rest
}

/// The folders and volumes of the node that a container gets. All other paths are inside the container.
fn mounts_in(args: &[String]) -> Vec<NamedPath> {
    let mut paths = Vec::new();
    for (index, word) in args.iter().enumerate() {
        let next = args.get(index + 1).map_or("", String::as_str);
        let (option, value) = match word.split_once('=') {
            Some(joined) => joined,
            None => (word.as_str(), next),
        };
        let source = match option {
            "-v" | "--volume" => value.split_once(':').map(|(source, _)| source),
            "--mount" => value
                .split(',')
                .find_map(|field| field.strip_prefix("src=").or(field.strip_prefix("source="))),
            "--volumes-from" => Some(value),
            _ => None,
        };
        if source.is_some_and(|source| !is_code_or_certificate(Path::new(source))) {
            paths.push(NamedPath::of_argument(option, value));
        }
    }
    paths
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

fn name_of(program: &str) -> &str {
    let name = program.rsplit('/').next().unwrap_or(program);
    name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.')
}

/// `--dbPath` becomes `--db-path`.
fn in_lower_case(name: &str) -> String {
    let mut lower_case = String::new();
    let mut follows_small_letter = false;
    for c in name.chars() {
        if c.is_ascii_uppercase() && follows_small_letter {
            lower_case.push('-');
        }
        follows_small_letter = c.is_ascii_lowercase();
        lower_case.push(c.to_ascii_lowercase());
    }
    lower_case
}

fn has_extension(path: &Path, extensions: &str) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    extension.is_some_and(|extension| has(extensions, &extension.to_ascii_lowercase()))
}

pub(super) fn is_code_or_certificate(path: &Path) -> bool {
    has_extension(path, CODE_EXTENSIONS) || has_extension(path, CERTIFICATE_EXTENSIONS)
}

#[cfg(unix)]
pub(super) fn is_program(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    let is_executable = |file: std::fs::Metadata| file.is_file() && file.permissions().mode() & 0o111 != 0;
    path.metadata().is_ok_and(is_executable)
}

#[cfg(not(unix))]
pub(super) fn is_program(_: &Path) -> bool {
    false
}
