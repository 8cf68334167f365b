//! `troupe backup`: the whole cluster as one file. `restore` reads it back, and `key` gets its passphrase.

mod key;
mod restore;

use std::{
    fmt::Write as _,
    fs::File,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use serde_json::json;
use troupe_backup::{
    ContentCounts, FileHeader, VerifiedBackup, check_encrypted, examine, is_encrypted, open, read_header,
};
use troupe_client::Target;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, counted};

use self::key::{ask_new_passphrase, ask_passphrase, key_header, read_key};
pub use self::restore::{RestoreArgs, restore};

/// `troupe backup verify FILE` checks a backup; `troupe backup verify` writes one to the file `verify`.
const VERIFY: &str = "verify";

#[derive(Debug, Args)]
#[command(override_usage = "troupe backup [OPTIONS] <FILE>\n       troupe backup verify <FILE>")]
pub struct BackupArgs {
    /// File to which the backup is written. An existing file is replaced.
    file: PathBuf,
    /// Backup to verify.
    #[arg(hide = true)]
    verified: Option<PathBuf>,
    /// Leave out the files of documents. After a restore, a document can be opened only if the cluster still has its
    /// file.
    #[arg(long)]
    without_documents: bool,
    /// File with the passphrase of at least 12 characters that encrypts the backup. With `verify`, it lets Troupe check the
    /// contents [default: ask at a terminal].
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl BackupArgs {
    /// Whether to check an existing backup. `verify` alone is the name of a file to write.
    pub fn is_verification(&self) -> bool {
        self.verified.is_some() && self.file.as_os_str() == VERIFY
    }
}

pub async fn run(target: &Target, args: BackupArgs, output: Output) -> Result<ExitCode, CliError> {
    match &args.verified {
        None => back_up(&Client::find(target)?, args, output).await,
        Some(file) if args.is_verification() => verify(file, args.passphrase_file.as_deref(), output),
        Some(file) => Err(CliError::Usage(format!(
            "unexpected argument {}; to verify a backup, run `troupe backup verify FILE`",
            file.display()
        ))),
    }
}

/// Whether a backup at this path would destroy something other than an earlier backup.
fn has_other_content(path: &Path) -> bool {
    let has_content = path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
    has_content && !File::open(path).is_ok_and(|file| is_encrypted(&file) || read_header(file).is_ok())
}

async fn back_up(client: &Client, args: BackupArgs, output: Output) -> Result<ExitCode, CliError> {
    let query = if args.without_documents {
        vec![("documents", "false".to_owned())]
    } else {
        Vec::new()
    };
    let key = match read_key(args.passphrase_file.as_deref(), None)? {
        Some(key) => key,
        None => ask_new_passphrase()?,
    };
    let headers = key_header(Some(&key))?;
    let is_replaced = args.file.exists();
    if let Some(passphrase_file) = &args.passphrase_file
        && is_replaced
        && passphrase_file.canonicalize().ok() == args.file.canonicalize().ok()
    {
        let reason = "the backup would replace the file with its passphrase; choose another path";
        return Err(CliError::Usage(reason.to_owned()));
    }
    if has_other_content(&args.file) {
        let file = args.file.display();
        let reason = format!("{file} exists and is no backup; choose another path, or delete the file");
        return Err(CliError::Usage(reason));
    }
    let bytes = client
        .download(&["cluster", "backup"], &query, headers, &args.file)
        .await?;
    if is_replaced {
        output.note(&format!("replaced the earlier file {}", args.file.display()));
    }
    let encrypted = File::open(&args.file).is_ok_and(|file| is_encrypted(&file));
    let contents = header_of(&args.file).and_then(|header| header.contents);
    if let Some(contents) = &contents {
        output.note(&describe_contents(contents));
        if contents.homes_incomplete > 0 {
            output.note(
                "warning: the backup is incomplete, because a server's call did not end, its node did not answer, or its home \
                 folder is too large. `troupe backup verify FILE` names the servers",
            );
        }
        if contents.servers_with_outside_files > 0 && contents.homes_incomplete == 0 {
            output.note("`troupe backup verify FILE` names the servers whose files you must copy yourself");
        }
    }
    let mut answer = json!({ "file": args.file, "bytes": bytes, "encrypted": encrypted });
    if let Some(contents) = contents {
        answer["contents"] = json!(contents);
    }
    output.show(answer, |_: serde_json::Value| {
        format!("wrote {bytes} bytes to {}", args.file.display())
    })?;
    if args.passphrase_file.is_none() {
        output.note("keep the backup and its passphrase on another machine; without the passphrase, no new cluster can restore it");
    }
    if args.file.as_os_str() == VERIFY {
        output.note(
            "the new backup is in a file named verify. To verify a backup, run: troupe backup verify FILE",
        );
    }
    Ok(ExitCode::SUCCESS)
}

fn verify(path: &Path, passphrase_file: Option<&Path>, output: Output) -> Result<ExitCode, CliError> {
    let failed = |error: String| CliError::Failed(format!("cannot verify {}: {error}", path.display()));
    let file = File::open(path).map_err(|error| failed(error.to_string()))?;
    let encrypted = is_encrypted(&file);
    let key = match passphrase_file {
        _ if !encrypted => None,
        Some(_) => read_key(passphrase_file, None)?,
        None => ask_passphrase("Passphrase of the backup (not shown; none checks only for damage): ")?,
    };
    let contents_checked = !encrypted || key.is_some();
    let mut examined = None;
    let (header, contents) = if contents_checked {
        let mut backup = open(file, key.as_slice()).map_err(|error| failed(error.to_string()))?;
        let examined = examined.insert(examine(&mut backup).map_err(|error| failed(error.to_string()))?);
        (examined.header.clone(), examined.contents)
    } else {
        let label = check_encrypted(&file).map_err(|error| failed(error.to_string()))?;
        let contents = label.contents.unwrap_or_default();
        (label, contents)
    };
    let examined = examined.as_ref();
    let is_complete = examined.is_some_and(VerifiedBackup::is_complete);
    let incomplete_homes = examined.map(VerifiedBackup::incomplete_homes);
    let outside = examined.map(VerifiedBackup::servers_with_outside_files);
    if let Some(servers) = incomplete_homes.as_ref().filter(|servers| !servers.is_empty()) {
        output.note(&incomplete_homes_warning(servers));
    }
    if let Some(servers) = outside.as_ref().filter(|servers| !servers.is_empty()) {
        output.note(&format!(
            "warning: the backup lacks the files that these servers keep outside a private home folder: {}. Copy those files \
             yourself. If a server keeps no state, declare that with `troupe server set NAME --stateless`",
            servers.join(", ")
        ));
    }
    let origin = &header.origin;
    let opens_with_passphrase = header.vault_key.is_some();
    let answer = json!({
        "file": path,
        "made_at": origin.made_at,
        "version": origin.version,
        "node": origin.node,
        "cluster": origin.authority,
        "contents": contents,
        "opens_with_passphrase": opens_with_passphrase,
        "encrypted": encrypted,
        "contents_checked": contents_checked,
        "complete": is_complete,
        "homes_incomplete": incomplete_homes,
        "servers_with_outside_files": outside,
    });
    let state = if is_complete { "a complete" } else { "an undamaged" };
    let made_at = answer["made_at"].as_str().unwrap_or_default().to_owned();
    let passphrase = if !contents_checked {
        "yes; not checked: the passphrase, the contents, and deliberate changes. To check these, add --passphrase-file"
    } else if encrypted {
        "yes; the whole backup is encrypted"
    } else if opens_with_passphrase {
        "only for the secrets; anyone can read the rest"
    } else {
        "none; anyone can read the backup, and its secrets need a key of its cluster (troupe restore --key-file)"
    };
    output.show(answer, |_: serde_json::Value| {
        format!(
            "{} is {state} backup, created {made_at} by Troupe {}\n{}\npassphrase: {passphrase}",
            path.display(),
            origin.version,
            describe_contents(&contents)
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

fn incomplete_homes_warning(servers: &[String]) -> String {
    let servers = servers.join(", ");
    format!("warning: in the backup, the home folders of these servers are missing or outdated: {servers}")
}

fn describe_contents(contents: &ContentCounts) -> String {
    let mut text = format!(
        "{}, {}, {}",
        counted(contents.records, "record"),
        counted(contents.secrets, "secret"),
        counted(contents.documents, "document")
    );
    if contents.documents_without_files > 0 {
        let documents = counted(contents.documents_without_files, "document");
        let _ = write!(text, "; the files of {documents} are not in this backup");
    }
    if contents.chat_files_missing > 0 {
        let files = counted(contents.chat_files_missing, "file");
        let _ = write!(text, "; it lacks {files} of chats, which no reachable node had");
    }
    if contents.homes > 0 {
        let _ = write!(
            text,
            "; the home folders of {}",
            counted(contents.homes, "server")
        );
    }
    if contents.homes_incomplete > 0 {
        let servers = counted(contents.homes_incomplete, "server");
        let _ = write!(text, "; the home folders of {servers} are missing or outdated");
    }
    if contents.servers_with_outside_files > 0 {
        let servers = counted(contents.servers_with_outside_files, "server");
        let _ = write!(text, "; {servers} can keep files that are in no backup");
    }
    text
}

fn header_of(backup: &Path) -> Option<FileHeader> {
    let file = File::open(backup).ok()?;
    if is_encrypted(&file) {
        check_encrypted(&file).ok()
    } else {
        read_header(file).ok()
    }
}
