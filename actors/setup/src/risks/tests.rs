//! Pairs of setups, of which the second is stricter or as strict as the first.
#![allow(clippy::unwrap_used)]

use troupe_protocol::setup::{Setup, SetupFile};

use super::{coverage, flows};
use crate::files::ParsedFiles;

fn setup(text: &str) -> Setup {
    let file = SetupFile {
        name: "test.toml".to_owned(),
        text: format!("users.ida.groups = ['interns']\n{text}"),
    };
    ParsedFiles::read(vec![file]).unwrap().1
}

fn is_risky(before: &str, after: &str) -> bool {
    let before = setup(before);
    let after = setup(after);
    !coverage::risks(&before, &after).is_empty() || !flows::risks(&before, &after).is_empty()
}

/// Each edit replaces a text. It must pass, and its reversal must not.
#[track_caller]
fn assert_tightenings(text: &str, edits: &[(&str, &str)]) {
    for (from, to) in edits {
        let edited = text.replace(from, to);
        assert!(!is_risky(text, &edited), "{edited}");
        assert!(is_risky(&edited, text), "back from {edited}");
    }
}

#[test]
fn rules_are_judged_by_the_calls_that_they_restrict() {
    let text = "[rules.a]\neffect = 'ask'\ncallers = ['user:ida']\nservers = ['crm']\ntools = ['drop_a', 'drop_b']\nafter = ['drive']";
    assert_tightenings(
        text,
        &[
            ("'crm'", "'*'"),
            ("drop_a", "drop_*"),
            ("'ask'", "'deny'"),
            ("user:ida", "group:interns"),
            ("'drive'", "'drive', 'troupe'"),
            ("after = ['drive']", ""),
        ],
    );
    let split =
        text.replace("'drop_a', ", "") + "\n" + &text.replace(", 'drop_b'", "").replace("rules.a", "rules.b");
    assert!(!is_risky(text, &split) && !is_risky(&split, text));
}

#[test]
fn guards_and_limits_are_judged_by_what_passes_them() {
    let guard = "[guards.a]\nfind = ['card']\naction = 'mask'\nplaces = ['results']\nservers = ['crm']";
    assert_tightenings(
        guard,
        &[
            ("mask", "refuse"),
            ("places = ['results']", ""),
            ("'card'", "'card', 'iban'"),
            ("'crm'", "'cr*'"),
        ],
    );
    assert_tightenings(
        "[guards.a]\nhold_changed_tools = true",
        &[("true", "true\nhold_new_tools = true")],
    );
    assert_tightenings("guards.a.keep_results_over_bytes = 9000", &[("9000", "2000")]);
    let limit = "[limits.a]\ncalls = 60\nper = 'minute'\neach = 'key'\nserver = 'crm'";
    assert_tightenings(
        limit,
        &[
            ("minute", "hour"),
            ("60\nper = 'minute'", "1\nper = 'second'"),
            ("'key'", "'user'"),
            ("server = 'crm'", ""),
        ],
    );
}

#[test]
fn sandboxes_and_fixed_arguments_may_narrow() {
    let server = "[servers.a]\ncommand = 'notes'\nsandbox.allow_write = ['/srv']";
    assert_tightenings(server, &[("/srv", "/srv/notes"), ("allow_write", "allow_read")]);
    assert!(
        is_risky(server, "servers.a.command = 'notes'") && !is_risky("servers.a.command = 'notes'", server)
    );
    let items = "virtual_servers.desk.items = [{ server = 'crm', name = 'find', fixed = { team = 1 } }]";
    assert_tightenings(items, &[("team = 1", "team = 1, limit = 5")]);
}

#[test]
fn a_new_receiver_of_secrets_or_data_is_a_risk() {
    let known = "servers.a = { url = 'https://a.test/mcp', headers.X-Key = '${secret:key}' }\n";
    for (added, is_risk) in [
        (
            "servers.b = { url = 'https://a.test/two', headers.X-Key = '${secret:key}' }",
            false,
        ),
        (
            "servers.b = { url = 'https://b.test', headers.X-Key = '${secret:mine/key}' }",
            false,
        ),
        ("servers.b = { url = 'https://b.test/?key=${secret:key}' }", true),
        (
            "servers.b = { url = 'https://b.test', pass_headers = ['X-Team'] }",
            true,
        ),
        (
            "catalogs.b = { url = 'https://b.test', headers.X-Key = '${secret:key}' }",
            true,
        ),
        ("language_models.b.url = 'https://b.test'", true),
    ] {
        assert_eq!(is_risky(known, &format!("{known}{added}")), is_risk, "{added}");
    }
}

#[test]
fn a_setting_leaves_a_program_the_same() {
    let server = |line: &str| {
        let words: Vec<&str> = line.split(' ').collect();
        format!(
            "[servers.a]\ncommand = '{}'\nargs = {:?}\nenv.KEY = '${{secret:key}}'\n",
            words[0],
            &words[1..]
        )
    };
    for line in [
        "npx -y notes",
        "uvx notes /srv",
        "python3 -m notes",
        "node notes.js",
        "notes",
        "docker run --rm acme/notes",
    ] {
        let before = server(line);
        assert!(
            !is_risky(&before, &server(&format!("{line} --log-level debug --verbose"))),
            "{line}"
        );
        assert!(
            !is_risky(&before, &format!("{before}env.TZ = 'Europe/Oslo'")),
            "{line}"
        );
        assert!(
            is_risky(&before, &server(&line.replace("notes", "other"))),
            "{line}"
        );
        for host in [
            "b.test",
            "3221225985",
            "0xc0000201",
            "030000001001",
            "a,3221225985",
        ] {
            assert!(
                is_risky(&before, &server(&format!("{line} --host {host}"))),
                "{line} {host}"
            );
        }
        assert!(
            is_risky(&before, &format!("{before}env.HTTPS_PROXY = 'http://b.test'")),
            "{line}"
        );
    }
}

#[test]
fn calls_follow_a_version_but_no_other_program() {
    let server = "servers.a = { command = 'npx', args = ['notes@1.0.0', '/srv'] }";
    assert!(!is_risky(
        server,
        &server.replace("1.0.0", "1.1.0").replace("/srv", "/data")
    ));
    assert!(is_risky(server, &server.replace("notes", "other")));
}
