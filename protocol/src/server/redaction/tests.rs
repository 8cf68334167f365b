#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::access::SecretTemplate;
use crate::api::RemedyAction;
use crate::failure::sentence;
use crate::server_name::ServerName;

const OUTPUT_AFTER_CALLS: &str = " (last output, after calls: ";

/// Sentences of release 0.6, by whose words its nodes hide and decide.
const SENTENCES: [(&str, &str); 9] = [
    (
        "process_ended",
        "the process exited with status 1 (last output, after calls: no row for Ada); add API_KEY to the server's environment",
    ),
    (
        "http_error",
        "cannot connect to server shop: the server returned HTTP 401 (expired); replace the secret with the credentials, or \
         add the header \"Authorization: Bearer KEY\" if there is none",
    ),
    ("rejected", "HTTP 429 (slow down)"),
    (
        "installation",
        "on node b, the packages cannot be installed (404 Not Found)",
    ),
    (
        "sandbox",
        "the server cannot start in its sandbox: /srv/data does not exist",
    ),
    (
        "hosts_not_enforceable",
        "the server cannot start in its sandbox: the list of allowed hosts cannot be enforced, because this system does not \
         allow user namespaces. Remedies on the node: run sysctl",
    ),
    (
        "node_away",
        "its node b is away, and it has files. Start that node, or run `troupe server move shop NODE --leave-files`",
    ),
    (
        "redirect",
        "the server returned HTTP 301 (redirect to https://b.example/; if the server has moved, set this URL with `troupe \
         server set`)",
    ),
    (
        "handshake_rejected",
        "the server rejected `initialize` (HTTP 503 (down))",
    ),
];

fn shop() -> ServerName {
    ServerName::new("shop").unwrap()
}

/// The failures of [`SENTENCES`].
fn failures() -> [Failure; 9] {
    let description = "the process exited with status 1".to_owned();
    let detail = Some("/srv/data does not exist".to_owned());
    let request = "`initialize`".to_owned();
    [
        Failure::new(FailureCause::ProcessEnded { description })
            .with_last_output("no row for Ada".to_owned(), true)
            .with_remedy(FailureRemedy::AddVariable {
                name: "API_KEY".to_owned(),
            }),
        Failure::of_response(FailureCause::HttpError { status: 401 }, "expired")
            .with_context("cannot connect to server shop"),
        Failure::of_response(
            FailureCause::Rejected {
                http_status: Some(429),
            },
            "slow down",
        ),
        Failure {
            node: Some("b".to_owned()),
            ..Failure::new(FailureCause::Installation).with_server_text("404 Not Found")
        },
        Failure::new(FailureCause::Sandbox { detail }),
        Failure::new(FailureCause::HostsNotEnforceable).with_remedy(FailureRemedy::OnNode {
            steps: "run sysctl".to_owned(),
        }),
        Failure::new(FailureCause::NodeAway {
            node: Some("b".to_owned()),
        })
        .with_server_text("it has files")
        .with_remedy(FailureRemedy::Move {
            server: shop(),
            may_start_node: true,
        }),
        Failure::of_response(FailureCause::Redirect { status: 301 }, "https://b.example/"),
        Failure::of_response(
            FailureCause::HandshakeRejected {
                request,
                http_status: Some(503),
            },
            "down",
        ),
    ]
}

fn command(args: &[&str]) -> Transport {
    Transport::Stdio {
        command: "/opt/private-folder/npx".into(),
        args: args.iter().map(|&arg| arg.to_owned()).collect(),
        cwd: None,
        env: BTreeMap::new(),
    }
}

fn for_others(failure: Failure, transport: &Transport) -> String {
    failure
        .for_audience(Audience::Others, Some(transport))
        .to_string()
}

#[test]
fn administrators_read_the_sentences_of_the_last_release() {
    for (failure, (cause, sentence)) in failures().into_iter().zip(SENTENCES) {
        assert_eq!(failure.details().cause, cause);
        let shown = failure.for_audience(Audience::Administrators, Some(&command(&["expired"])));
        assert_eq!(shown.to_string(), sentence);
    }
}

#[test]
fn a_sentence_of_the_last_release_keeps_its_cause_and_hides_as_much() {
    for (at, (failure, (_, sentence))) in failures().into_iter().zip(SENTENCES).enumerate() {
        let read = sentence::read(sentence);
        assert_eq!(read.to_string(), sentence);
        if (1..=5).contains(&at) {
            assert_eq!(read, failure);
        }
        if at <= 6 {
            assert_eq!(
                for_others(read, &command(&[])),
                for_others(failure, &command(&[]))
            );
        }
    }
    assert_eq!(
        sentence::read("no route to /x"),
        Failure::quoted("no route to /x")
    );
}

#[test]
fn others_get_no_output_after_calls_and_no_step_of_administrators() {
    let shown = failures().map(|failure| for_others(failure, &command(&["--output"])));
    assert_eq!(
        shown[0],
        "the process exited with status 1 (the server's log has its last output)"
    );
    assert!(shown[7].contains("(redirect to b.example; "), "{}", shown[7]);
    for private in ["Ada", "API_KEY", "Bearer", "/srv", "sysctl", "`troupe"] {
        assert!(
            shown.iter().all(|text| !text.contains(private)),
            "{private}: {shown:?}"
        );
    }
}

#[test]
fn others_see_neither_the_folder_of_a_command_nor_the_search_path() {
    let cause = FailureCause::CommandNotFound {
        command: "/opt/private-folder/npx".to_owned(),
        search_path: Some("/opt/bin".to_owned()),
    };
    assert_eq!(
        for_others(Failure::new(cause), &command(&[])),
        r#"command "npx" was not found on PATH"#
    );
}

#[test]
fn a_user_interface_gets_a_control_in_place_of_the_command() {
    let login = FailureRemedy::LogIn {
        server: shop(),
        is_repeated: false,
    };
    let details = Failure::described("server shop requires a login")
        .with_remedy(login)
        .details();
    assert_eq!(details.message, "server shop requires a login");
    assert_eq!(details.remedy.unwrap().action, RemedyAction::LogIn);

    let [_, rejected, ..] = failures();
    let details = rejected.details();
    assert_eq!(details.http_status, Some(401));
    assert_eq!(details.server_text.as_deref(), Some("expired"));
    assert_eq!(details.remedy.unwrap().action, RemedyAction::EditServer);
    assert_eq!(
        rejected.for_audience(Audience::Others, None).details().remedy,
        None
    );
}

/// Values that are configured: random ones, and words of Troupe's own sentences.
fn configured() -> impl Strategy<Value = String> {
    let own_words = [
        "server",
        "output",
        "process",
        "credentials",
        "administrator",
        "returned",
        "sandbox",
    ];
    prop_oneof![
        "[A-Z][a-zA-Z0-9_.]{7,24}",
        proptest::sample::select(own_words.to_vec()).prop_map(str::to_owned),
    ]
}

/// Parts of what a server prints, among them the words by which release 0.6 cuts a sentence.
fn printed() -> impl Strategy<Value = Vec<String>> {
    let marks = [
        " (last output, after calls: ",
        ". Remedies on the node: ",
        ". Start that node, or run ",
        "HTTP 401 (",
        "the server returned ",
        "the packages cannot be installed (",
        "on node b, ",
        "ping failed: ",
        ")",
    ];
    let mark = proptest::sample::select(marks.to_vec()).prop_map(str::to_owned);
    proptest::collection::vec(prop_oneof!["\\PC{0,12}", mark], 0..6)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_user_reads_no_configured_value_and_all_of_our_own_words(
        values in proptest::array::uniform4(configured()),
        parts in printed(),
    ) {
        let [first, second, third, secret] = &values;
        let header = BTreeMap::from([("X-Key".to_owned(), SecretTemplate::literal(secret))]);
        let transports = [
            Transport::Stdio {
                command: "npx".into(),
                args: vec![first.clone(), format!("--{second}")],
                cwd: Some(format!("/home/{third}")),
                env: header.clone(),
            },
            Transport::StreamableHttp {
                url: format!("https://me:{first}@host.example/{second}/mcp?key={third}"),
                headers: header,
            },
        ];
        let said = format!("«{}»", [parts.as_slice(), &values].concat().join(" "));
        for (transport, failure) in transports.iter().flat_map(|transport| failures().map(|failure| (transport, failure))) {
            if matches!(failure.cause, FailureCause::Redirect { .. }) {
                continue; // of its text, users see only a host
            }
            let shown = |text: &str| for_others(failure.clone().map_server_text(|_| text.to_owned()), transport);
            let masked = Audience::Others.text_mask(Some(transport)).apply(&said);
            prop_assert!(values.iter().all(|value| !masked.contains(value.as_str())), "{masked}");
            // The sentence is that of a silent server without settings, with the masked text in its place.
            let silent = failure.clone().map_server_text(|_| "\0".to_owned());
            let own_words = silent.for_audience(Audience::Others, None).to_string();
            prop_assert_eq!(shown(&said), own_words.replace('\0', &masked));
        }
    }

    #[test]
    fn any_sentence_is_passed_on_unchanged_and_hides_the_output_after_calls(parts in printed(), output in printed()) {
        let sentence = format!("{}{}Ada{})", parts.concat(), OUTPUT_AFTER_CALLS, output.concat());
        let read = sentence::read(&sentence);
        prop_assert_eq!(read.to_string(), sentence);
        prop_assert!(!read.for_audience(Audience::Others, None).to_string().contains("Ada"));

        let sentence = parts.concat().replace(OUTPUT_AFTER_CALLS, "");
        prop_assert_eq!(sentence::read(&sentence).to_string(), sentence);
    }
}
