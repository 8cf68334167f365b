//! Memory that a node needs for the largest result that it accepts by default.

use std::path::Path;

use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::process::{peak_resident_bytes, resident_bytes};

use crate::{
    BenchError, Progress,
    fixture::{HttpFixture, Transport, fixture_arguments},
    node::{BenchNode, NodeSetup},
    program,
    report::Limit,
    target::{HttpTarget, Target},
};

/// `upstream.message_bytes_max`, less room for the message around the result.
const RESULT_BYTES: usize = 16 * 1024 * 1024 - 1024;
const MEMORY_BY_RESULT_MAX: f64 = 2.0;

/// How much the resident memory grew during one call.
#[derive(Debug, Serialize)]
pub struct LargeResultRow {
    #[serde(rename = "wire")]
    transport: Transport,
    era: Era,
    result_bytes: usize,
    growth_bytes: u64,
}

/// Measures each transport in a node of its own, because a process keeps its peak.
pub async fn measure(folder: &Path, progress: Progress<'_>) -> Result<Vec<LargeResultRow>, BenchError> {
    let mut rows = Vec::new();
    for (transport, era) in [
        (Transport::Http, Era::Modern),
        (Transport::Http, Era::Legacy),
        (Transport::Stdio, Era::Legacy),
    ] {
        let name = format!("{}-{era}", transport.as_str());
        progress(&format!("large result: {name}"));
        let node = BenchNode::start(NodeSetup::new(folder, &name)?).await?;
        let growth_bytes = growth_bytes(&node, transport, era).await;
        node.stop().await;
        rows.push(LargeResultRow {
            transport,
            era,
            result_bytes: RESULT_BYTES,
            growth_bytes: growth_bytes?,
        });
    }
    Ok(rows)
}

async fn growth_bytes(node: &BenchNode, transport: Transport, era: Era) -> Result<u64, BenchError> {
    let fixture = match transport {
        Transport::Http | Transport::Fast => Some(HttpFixture::start(era).await?),
        Transport::Stdio => None,
    };
    let server = match &fixture {
        Some(fixture) => json!({ "name": "large", "url": fixture.url }),
        None => json!({ "name": "large", "command": program()?, "args": fixture_arguments(transport, era) }),
    };
    node.register(&server).await?;
    let url = format!("{}/mcp/servers/large", node.url);
    let target = Target::http(HttpTarget::new(&url, Some(&node.key), era)?);
    let mut caller = target.caller().await?;
    // The first call connects to the server.
    caller.call().await?;
    let before = resident_bytes(node.pid)?;
    target.set_result_bytes(RESULT_BYTES);
    caller.call().await?;
    Ok(peak_resident_bytes(node.pid)?.saturating_sub(before))
}

/// The growth, relative to the size of the result.
pub fn limits(rows: &[LargeResultRow]) -> impl Iterator<Item = Limit> {
    rows.iter().map(|row| {
        let case = format!("{}-{}", row.transport.as_str(), row.era);
        Limit::at_most(
            format!("memory for a result of 16 MiB, relative to its size ({case})"),
            row.growth_bytes as f64 / row.result_bytes as f64,
            MEMORY_BY_RESULT_MAX,
            "x",
        )
    })
}
