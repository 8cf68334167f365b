//! Which data paths of a sandboxed server lie outside its private home folder, and so stay on its node.

use std::path::{Component, Path, PathBuf};

use troupe_protocol::sandbox::Sandbox;

use super::command_line::{CommandLine, NamedPath, is_code_or_certificate, is_program, pieces_of};

/// Every node has these. A data file in one of them counts if the command names it.
const SYSTEM_FOLDERS: [&str; 10] = [
    "/bin", "/etc", "/lib", "/lib32", "/lib64", "/nix", "/proc", "/sbin", "/sys", "/usr",
];

impl CommandLine {
    pub(super) fn paths_outside(&self, sandbox: &Sandbox) -> Vec<NamedPath> {
        let of_option = |option: &str, path: &String| NamedPath {
            named_by: format!("option {option}"),
            value: path.clone(),
        };
        let mut paths = Vec::new();
        for path in &sandbox.allow_write {
            paths.push(of_option("--allow-write", path));
        }
        for path in self.data_paths() {
            if pieces_of(&path.value).any(|piece| self.on_node(piece).is_some()) {
                paths.push(path);
            }
        }
        for path in &sandbox.allow_read {
            if self.is_allowed_for_data(Path::new(path)) {
                paths.push(of_option("--allow-read", path));
            }
        }
        paths
    }

    /// If the command names something in a readable path, such as its script, that word decides, as without a sandbox.
    fn is_allowed_for_data(&self, allowed: &Path) -> bool {
        let is_of_system = SYSTEM_FOLDERS.iter().any(|folder| allowed.starts_with(folder));
        if is_of_system || is_code_or_certificate(allowed) || is_program(allowed) {
            return false;
        }
        let allowed = allowed.canonicalize().unwrap_or_else(|_| allowed.to_owned());
        let texts = self
            .words
            .iter()
            .chain(self.variables.iter().map(|(_, value)| value));
        let words = texts.flat_map(|text| text.split_whitespace().chain([text.as_str()]));
        let mut named = words.flat_map(pieces_of).filter_map(|piece| self.on_node(piece));
        !named.any(|path| path.canonicalize().is_ok_and(|path| path.starts_with(&allowed)))
    }

    /// The path on the node; `None` for one in the private home folder, which is `~`, `$HOME` and the default working directory.
    fn on_node(&self, text: &str) -> Option<PathBuf> {
        let path = Path::new(text);
        if text.is_empty() || text.starts_with(['~', '$']) {
            return None;
        }
        if path.is_relative() {
            return Some(self.cwd.as_ref()?.join(path));
        }
        // `sqlite:///notes.db` has a relative path, and no node has such a top folder.
        let mut names = path.components().filter(|name| *name != Component::RootDir);
        let is_in_folder = names.clone().nth(1).is_some();
        let top = Path::new("/").join(names.next().unwrap_or(Component::CurDir));
        (top.exists() || (is_in_folder && !text.starts_with("//"))).then(|| path.to_owned())
    }
}
