//! `troupe --help` and `troupe completions`, which need no node.

use std::process::{Command, Output};

use troupe_tests::binary;

fn printed(command: &mut Command) -> String {
    let Output {
        status,
        stdout,
        stderr,
    } = command.env("NO_COLOR", "1").output().unwrap();
    assert!(
        status.success() && stderr.is_empty(),
        "{status}: {}",
        String::from_utf8_lossy(&stderr)
    );
    String::from_utf8(stdout).unwrap()
}

fn troupe(arguments: &[&str]) -> String {
    printed(Command::new(binary::path()).args(arguments))
}

#[test]
fn the_help_has_examples_and_then_groups_of_commands() {
    for flag in ["--help", "-h", "help"] {
        let help = troupe(&[flag]);
        let mut rest = help.as_str();
        for part in [
            "troupe up --demo",
            "Usage:",
            "Node commands:\n  up ",
            "Assistant commands:\n  ask ",
            "--data",
            "Exit codes:",
            "/manual",
        ] {
            rest = rest
                .split_once(part)
                .unwrap_or_else(|| panic!("{part} in {help}"))
                .1;
        }
        assert!(
            !help.contains('\u{1b}') && !help.contains("end-orphans"),
            "{help}"
        );
    }
    assert!(troupe(&["help", "server"]).contains("Usage: troupe server"));
    assert!(troupe(&["tool", "call", "-h"]).contains("\n\nExamples:\n"));
}

#[test]
fn bash_completes_commands_and_flags_after_the_line_from_the_help() {
    let help = troupe(&["completions", "--help"]);
    let line = help
        .lines()
        .find_map(|line| line.split_once("~/.bashrc"))
        .unwrap()
        .1;
    let completed = |words: &str| {
        let script = format!(
            r#"troupe() {{ "$0" "$@"; }}; {line}
            COMP_WORDS=(troupe {words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
            _troupe troupe "${{COMP_WORDS[COMP_CWORD]}}" "${{COMP_WORDS[COMP_CWORD - 1]}}"; echo "${{COMPREPLY[*]}}""#
        );
        printed(Command::new("bash").args(["-c", &script]).arg(binary::path()))
    };
    assert_eq!(completed("st"), "stop status\n");
    assert_eq!(completed("server rem"), "remove\n");
    assert_eq!(completed("log --fo"), "--follow\n");
    assert_eq!(completed("server list --js"), "--json\n");
    assert_eq!(completed("end-"), "\n", "hidden commands are not offered");
}

#[test]
fn each_shell_gets_a_script_and_a_closed_pipe_is_no_error() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        assert!(troupe(&["completions", shell]).contains("login-link"), "{shell}");
    }
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    printed(
        Command::new(binary::path())
            .args(["completions", "zsh"])
            .stdout(writer),
    );
}
