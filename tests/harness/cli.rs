//! The command line, as a person types it on the machine of the node.

use std::path::Path;
use std::process::{Output, Stdio};

use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::binary;
use crate::cluster::SETTLED_WITHIN;

/// Runs the arguments after the first at a terminal, and answers each prompt with the next line of the first.
const AT_TERMINAL: &str = r#"
import os, pty, sys, termios, time
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[2], sys.argv[2:])
answers, screen = sys.argv[1].split("\n"), b""
try:
    while text := os.read(terminal, 4096):
        screen += text
        is_secret = screen.endswith(b": ") and b"assphrase" in screen.splitlines()[-1]
        if (is_secret or screen.endswith(b"[y/N] ")) and answers:
            while is_secret and termios.tcgetattr(terminal)[3] & termios.ECHO:
                time.sleep(0.01)
            os.write(terminal, answers.pop(0).encode() + b"\n")
except OSError:
    pass
print(screen.decode())
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
"#;

/// What a command printed and how it ended.
#[derive(Debug)]
pub struct Printed {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// Runs `troupe ARGUMENTS --data FOLDER` to its end.
pub async fn run(data: &Path, arguments: &[&str]) -> Printed {
    run_with_key(data, None, arguments).await
}

/// As [`run`], with this key unless the folder holds one.
pub async fn run_with_key(data: &Path, key: Option<&str>, arguments: &[&str]) -> Printed {
    Printed::of(command(data, key, arguments).output().await.expect("troupe runs"))
}

/// As [`run`], and calls `on_note` with each line of standard error as soon as it is printed.
pub async fn run_watched(data: &Path, arguments: &[&str], mut on_note: impl FnMut(&str)) -> Printed {
    let mut command = command(data, None, arguments);
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("troupe runs");
    let mut notes = BufReader::new(child.stderr.take().expect("a pipe")).lines();
    let watching = async {
        let mut stderr = String::new();
        while let Some(line) = notes.next_line().await.expect("UTF-8 on stderr") {
            on_note(&line);
            stderr.extend([line.as_str(), "\n"]);
        }
        stderr
    };
    let (output, stderr) = tokio::join!(child.wait_with_output(), watching);
    Printed {
        stderr,
        ..Printed::of(output.expect("troupe ends"))
    }
}

/// Runs a command at a terminal, with these answers to its prompts. Returns whether it has succeeded, and its screen.
pub async fn at_terminal(data: &Path, answers: &[&str], arguments: &[&str]) -> (bool, String) {
    let mut command = Command::new("python3");
    command.args(["-c", AT_TERMINAL, &answers.join("\n")]);
    command
        .arg(binary::path())
        .args(arguments)
        .arg("--data")
        .arg(data);
    let running = command.stdin(Stdio::null()).kill_on_drop(true).output();
    let ended = tokio::time::timeout(SETTLED_WITHIN, running).await;
    let output = ended.expect("no further prompt").expect("python3 runs");
    let screen = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.status.success(), screen)
}

fn command(data: &Path, key: Option<&str>, arguments: &[&str]) -> Command {
    let mut command = Command::new(binary::path());
    // before a `--` that begins a server's command line
    let own = arguments
        .iter()
        .position(|argument| *argument == "--")
        .unwrap_or(arguments.len());
    command
        .args(&arguments[..own])
        .arg("--data")
        .arg(data)
        .args(&arguments[own..]);
    if let Some(key) = key
        && !data.join("admin.key").exists()
    {
        command.env("TROUPE_KEY", key);
    }
    command
        .stdin(Stdio::null())
        .env_remove("RUST_LOG")
        .env("NO_COLOR", "1")
        .kill_on_drop(true);
    command
}

impl Printed {
    fn of(output: Output) -> Self {
        Self {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).expect("UTF-8 on stdout"),
            stderr: String::from_utf8(output.stderr).expect("UTF-8 on stderr"),
        }
    }

    /// Asserts success and answers what was printed.
    pub fn ok(self) -> String {
        assert_eq!(self.code, Some(0), "{self:?}");
        self.stdout
    }

    /// Asserts success and that the whole output is one JSON value.
    pub fn json(self) -> Value {
        assert_eq!(self.code, Some(0), "{self:?}");
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error} in {self:?}"))
    }

    /// Asserts a failure and answers what it said.
    pub fn failed(self) -> String {
        assert!(
            self.code.is_some_and(|code| code != 0),
            "expected a failure: {self:?}"
        );
        self.stderr
    }
}
