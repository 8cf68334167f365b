//! Every error code, from the count of a call to its warning.
#![allow(clippy::unwrap_used)]

use tempfile::TempDir;
use troupe_cluster::testkit::alone;
use troupe_policy::{CallEnd, CallOutcome, CallRecorder};
use troupe_protocol::access::Role;
use troupe_protocol::api::WarningCode;
use troupe_protocol::call_fault::{Fault, fault};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::{Attention, CallHistoryQuery};
use troupe_protocol::error::Code;
use troupe_store::Store;

use crate::history::{ActiveServer, ActiveServers, ErrorMessages, HistoryHandle, now_us};

/// More than a warning needs.
const TIMES: u64 = 6;

/// Each code has a client and a server of its own, both named after it. A server has the tool `order`.
fn history() -> (HistoryHandle, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let history = HistoryHandle::new(&store, alone(), None, ErrorMessages::Operator);
    let mut offers = ActiveServers::new();
    for entry in Code::TABLE {
        let mut offer = ActiveServer {
            has_held_tools: true,
            ..ActiveServer::default()
        };
        offer.tools.insert("order".to_owned());
        offers.insert(entry.code.to_string(), offer);
    }
    history.follow_offers(Box::new(move || offers.clone()));
    (history, folder)
}

fn end_calls(history: &HistoryHandle, tool: &str, code: Code) {
    let name = code.to_string();
    for _ in 0..TIMES {
        history.count_ending(&CallEnd {
            client: &name,
            server: &name,
            tool,
            outcome: CallOutcome::early(code),
        });
        // A list of recent calls takes calls that end in the same microsecond for one.
        let ended_us = now_us();
        while now_us() == ended_us {
            std::hint::spin_loop();
        }
    }
}

#[tokio::test]
async fn every_code_is_counted_and_raises_the_warning_of_its_fault() {
    let (history, _folder) = history();
    for entry in Code::TABLE {
        end_calls(&history, "order", entry.code);
    }
    history.write().await.unwrap();

    let warnings = history.warnings().await.unwrap();
    for entry in Code::TABLE {
        let name = entry.code.to_string();
        let query = CallHistoryQuery {
            client: Some(name.clone()),
            ..CallHistoryQuery::default()
        };
        let total = history.report(query, Role::Admin).await.unwrap().total;
        assert_eq!(total.failed + total.refused + total.cancelled, TIMES, "{name}");

        let is_own = |found: &&Attention| found.warning.subject == name;
        let own: Vec<&Attention> = warnings.iter().filter(is_own).collect();
        // These calls took no time, and a caller that gives up at once accuses no tool.
        let accused = match entry.code {
            Code::CallCancelled => None,
            code => fault(CallRecordOutcome::Refused, Some(code)),
        };
        let Some(fault) = accused else {
            assert!(own.is_empty(), "{own:?}");
            continue;
        };
        assert_eq!(own.len(), 1, "{name}: {own:?}");
        let (expected, is_named) = match fault {
            Fault::Server => (WarningCode::CallsFailing, own[0].tool.as_deref() == Some("order")),
            Fault::Caller => (WarningCode::CallersRefused, own[0].clients.contains(&name)),
            Fault::Troupe => (WarningCode::CallsDropped, own[0].clients.contains(&name)),
        };
        assert!(own[0].warning.code == expected && is_named, "{own:?}");
    }
}

#[tokio::test]
async fn a_tool_that_its_server_does_not_list_gets_no_row() {
    let (history, _folder) = history();
    for code in [Code::UpstreamUnreachable, Code::AccessDenied, Code::LimitReached] {
        for tool in ["made_up", "invented", "order"] {
            end_calls(&history, tool, code);
        }
    }
    history.write().await.unwrap();

    let report = history.report(CallHistoryQuery::default(), Role::Admin);
    let report = report.await.unwrap();
    assert_eq!(report.total.calls, 9 * TIMES);
    let text = serde_json::to_string(&report).unwrap();
    assert!(text.contains("order") && !text.contains("made_up"), "{text}");
}
