//! A server that does not know its client's project, or cannot write to it, saves files in its sandbox instead, and reports success.

use std::path::{Path, PathBuf};

use troupe_policy::guards::with_notice;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::server::ServerName;
use troupe_sandbox::Refusals;

use super::remedy;
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::pooled_server::PooledServer;

/// Maximum number of relative paths in a result that are looked up.
const RELATIVE_PATHS_MAX: usize = 64;

/// Says so if a result names a file that only the server has. A process that is shared works in no project, and its results stay as
/// they are.
pub(super) fn with_private_files_notice(
    pooled_server: &PooledServer,
    refusals: &Refusals,
    reply: RawReply,
) -> RawReply {
    let RawReply::Result(result) = &reply else {
        return reply;
    };
    let server = &pooled_server.name;
    let is_of_window = matches!(
        pooled_server.connection_key.identity,
        ConnectionIdentity::Session(_)
    );
    let notice = match refusals.refused_project() {
        Some(project) => for_refused_project(server, refusals, result.get(), &project),
        None if is_of_window && !refusals.knows_projects() => {
            for_unknown_project(server, refusals, result.get())
        }
        None => None,
    };
    match notice {
        Some(notice) => with_notice(reply, pooled_server.log.clean(&notice)),
        None => reply,
    }
}

fn for_refused_project(
    server: &ServerName,
    refusals: &Refusals,
    result: &str,
    project: &Path,
) -> Option<String> {
    let mut outside = paths_in_text(result).filter(|path| path.starts_with('/') || path.starts_with("../"));
    let entry = outside.find_map(|path| refusals.temporary_entry(&resolve(project, path)))?;
    let mut notice = format!(
        "This result names a file that is not in your project: Troupe's sandbox does not allow writing to {}. The server's {} \
         exists only in its sandbox, and is deleted when its process ends.",
        project.display(),
        entry.display()
    );
    if let Some(refusal) = refusals.write_refusal(project) {
        notice += &format!(
            " If the project is on the server's node, an administrator can run `{}`.",
            remedy(server, &refusal)
        );
    }
    Some(notice)
}

fn for_unknown_project(server: &ServerName, refusals: &Refusals, result: &str) -> Option<String> {
    let mut relative = paths_in_text(result)
        .filter(|path| !path.starts_with('/'))
        .take(RELATIVE_PATHS_MAX);
    let place = if let Some(entry) =
        paths_in_text(result).find_map(|path| refusals.temporary_entry(Path::new(path)))
    {
        format!(
            "The server's {} exists only in its sandbox, and is deleted when its process ends.",
            entry.display()
        )
    } else {
        let path = relative.find(|path| refusals.is_file_in_home(Path::new(path)))?;
        format!("{path} is in the server's own home folder in Troupe's sandbox.")
    };
    Some(format!(
        "This result names a file that is not in your project. {place} If the project is on the server's node, an \
         administrator can run `troupe server set {server} --allow-write PROJECT --cwd PROJECT`, which applies to all windows."
    ))
}

/// The words of a JSON text that have a slash, and are no URLs.
fn paths_in_text(text: &str) -> impl Iterator<Item = &str> {
    // An escape such as `\n` ends a word, and its letter belongs to no path.
    let lines = text
        .split('\\')
        .map(|line| line.strip_prefix(['n', 'r', 't']).unwrap_or(line));
    let words = lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || "\"'`()[]<>,".contains(c)));
    words.filter(|word| word.contains('/') && !word.contains("://"))
}

/// Follows the leading `../` of a path, without asking the file system.
fn resolve(mut folder: &Path, mut path: &str) -> PathBuf {
    while let Some(rest) = path.strip_prefix("../") {
        folder = folder.parent().unwrap_or(folder);
        path = rest;
    }
    folder.join(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_found_in_links_and_lines_of_a_result() {
        let text =
            r#"{"text":"[Page](../../../tmp/out/a.png) and ./b.png at http://shop/c, saved:\n/tmp/d.pdf"}"#;
        let paths = paths_in_text(text).map(|path| resolve(Path::new("/srv/shop"), path));
        let expected = ["/tmp/out/a.png", "/srv/shop/b.png", "/tmp/d.pdf"].map(PathBuf::from);
        assert_eq!(paths.collect::<Vec<_>>(), expected);
    }
}
