//! A command that prints a secret, such as `gcloud auth print-access-token`.
//!
//! Only `cluster.toml` names the command, and no part of a reference reaches it. Its error output is discarded, because that
//! may contain secrets.

use std::io;
use std::process::Stdio;

use tokio::io::AsyncReadExt;
use tokio::process::{Child, Command};
use troupe_protocol::text::decode_unicode;
use zeroize::Zeroizing;

use super::{SECRET_BYTES_MAX, SourceFailure};

/// What the command prints, without white space around it. Dropping the future ends the command.
pub(super) async fn read(program: &str, arguments: &[String]) -> Result<Zeroizing<String>, SourceFailure> {
    output_of(program, arguments).await.map_err(|error| {
        SourceFailure::Unavailable(format!(
            "the command `{program}` failed ({error}); run it as the user of the node to see the cause"
        ))
    })
}

async fn output_of(program: &str, arguments: &[String]) -> io::Result<Zeroizing<String>> {
    let mut command = Command::new(program);
    command.args(arguments).kill_on_drop(true);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    #[cfg(unix)]
    command.process_group(0);
    let mut running = RunningCommand(command.spawn()?);
    let mut bytes = Zeroizing::new(Vec::with_capacity(SECRET_BYTES_MAX + 1));
    if let Some(output) = running.0.stdout.take() {
        let mut output = output.take(SECRET_BYTES_MAX as u64 + 1);
        output.read_to_end(&mut bytes).await?;
    }
    if bytes.len() > SECRET_BYTES_MAX {
        return Err(io::Error::other(format!(
            "it printed more than {SECRET_BYTES_MAX} bytes"
        )));
    }
    let status = running.0.wait().await?;
    if !status.success() {
        return Err(io::Error::other(status.to_string()));
    }
    let text = Zeroizing::new(decode_unicode(&bytes)?);
    Ok(Zeroizing::new(text.trim().to_owned()))
}

/// Ends an unfinished command with its children: many such commands are shell scripts around another program.
struct RunningCommand(Child);

#[cfg(unix)]
impl Drop for RunningCommand {
    fn drop(&mut self) {
        use rustix::process::{Pid, Signal, kill_process_group};
        if let Some(leader) = self.0.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
            let _ = kill_process_group(leader, Signal::KILL);
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use futures::future::join_all;
    use secrecy::ExposeSecret;
    use tokio::time::Instant;
    use troupe_protocol::access::SecretName;
    use troupe_runtime::Deadline;

    use crate::secret_sources::{SecretSources, SourcePlace, SourceSettings};

    const MINUTE: Duration = Duration::from_secs(60);

    fn source(script: &str, timeout: Duration) -> SecretSources {
        let settings = SourceSettings {
            name: "login".to_owned(),
            place: SourcePlace::Command {
                program: "sh".to_owned(),
                arguments: vec!["-c".to_owned(), script.to_owned()],
            },
            paths: vec!["token".to_owned()],
            refresh: MINUTE,
            stale_max: MINUTE,
            timeout,
            requests_max: 8,
        };
        SecretSources::new(vec![settings]).unwrap()
    }

    fn name() -> SecretName {
        SecretName::new("login:token").unwrap()
    }

    async fn token(sources: &SecretSources) -> Result<String, String> {
        match sources.read(&name(), Deadline::within(MINUTE)).await {
            Ok(value) => Ok(value.expose_secret().to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }

    #[tokio::test]
    async fn concurrent_requests_share_one_run_also_after_a_refusal() {
        let folder = tempfile::tempdir().unwrap();
        let runs = folder.path().join("runs");
        let sources = source(&format!("echo >> '{0}'; wc -l < '{0}'", runs.display()), MINUTE);
        let first = join_all((0..8).map(|_| token(&sources))).await;
        assert_eq!(first, vec![Ok("1".to_owned()); 8]);
        let read_at = Instant::now();
        for _ in 0..2 {
            sources.refused(&name(), read_at);
            assert_eq!(token(&sources).await.unwrap(), "2");
        }
    }

    #[tokio::test]
    async fn a_failure_is_named_without_the_output() {
        for (script, timeout, reason) in [
            ("echo planted; echo planted >&2; exit 3", MINUTE, "exit status: 3"),
            ("yes planted", MINUTE, "more than 32768 bytes"),
            ("true", MINUTE, "is empty"),
            ("echo planted; sleep 60", Duration::from_millis(100), "in time"),
        ] {
            let error = token(&source(script, timeout)).await.unwrap_err();
            assert!(error.contains(reason) && !error.contains("planted"), "{error}");
        }
    }
}
