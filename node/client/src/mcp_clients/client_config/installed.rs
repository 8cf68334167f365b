//! Whether a client seems to be installed.

use std::path::Path;

use super::{
    catalogue::{ClientProfile, McpClient, UserFolders},
    document, troupe_entries,
};
use crate::text_file::TextFile;

/// Whether a client seems to be installed: its program is on the PATH, or it has settings. A file that contains only entries of
/// Troupe is no sign of the client.
pub fn is_installed(client: McpClient, folders: &UserFolders) -> bool {
    client.has_program()
        || client.has_folder(folders)
        || has_other_settings(&client.file(folders), client.profile())
}

fn has_other_settings(file: &Path, profile: ClientProfile) -> bool {
    if !file.is_file() {
        return false;
    }
    let rest = || {
        let text = TextFile::read(file).ok()?;
        let mut document = document::parse(profile.syntax, text.text()).ok()?;
        for (name, _) in troupe_entries(&*document, profile).ok()? {
            document.remove(&[profile.servers, &name]).ok()?;
        }
        Some(document.to_string())
    };
    // An unreadable file is not one that Troupe has written.
    rest().is_none_or(|rest| {
        let is_of_word = |c: &char| c.is_alphanumeric() || *c == '_';
        let words: String = rest.chars().filter(is_of_word).collect();
        !words.is_empty() && words != profile.servers
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_file_with_entries_of_troupe_alone_is_no_sign_of_a_client() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("mcp.json");
        let profile = McpClient::Cursor.profile();
        assert!(!has_other_settings(&file, profile), "no file");
        for (text, has_others) in [
            (
                r#"{"mcpServers":{"troupe":{"command":"/usr/bin/troupe","args":["connect"]}}}"#,
                false,
            ),
            (
                r#"{"mcpServers":{"time":{"command":"uvx","args":["mcp-server-time"]}}}"#,
                true,
            ),
            (r#"{"theme":"dark"}"#, true),
            ("{", true),
        ] {
            std::fs::write(&file, text).unwrap();
            assert_eq!(has_other_settings(&file, profile), has_others, "{text}");
        }
    }
}
