//! The option `--answer-within` of `troupe server add` and `troupe server set`.

use std::collections::BTreeMap;

use clap::Args;

use super::headings;
use crate::duration::duration_ms;

#[derive(Debug, Args)]
pub struct AnswerWithinArgs {
    /// After this time, such as 45s, answer an MCP client that its tool call is still running. The call continues
    /// without its caller, and an equal call joins it. TOOL=DURATION applies to one tool; can be repeated. `never`
    /// turns it off, and TOOL=never selects the server's setting.
    ///
    /// Choose a time below the timeout of your clients, which is often 60 seconds. Without --call-timeout-ms or
    /// --tool-timeout-ms, such a call can run for one hour. `troupe call list --running` shows the calls.
    #[arg(long, value_name = "[TOOL=]DURATION", value_parser = tool_and_ms, help_heading = headings::TIMEOUTS)]
    answer_within: Vec<(Option<String>, u32)>,
}

impl AnswerWithinArgs {
    pub fn of_server_ms(&self) -> Option<u32> {
        let last = self.answer_within.iter().rfind(|(tool, _)| tool.is_none());
        last.map(|(_, ms)| *ms)
    }

    pub fn of_tools_ms(&self) -> BTreeMap<String, u32> {
        let given = self.answer_within.iter();
        given
            .filter_map(|(tool, ms)| Some((tool.clone()?, *ms)))
            .collect()
    }
}

fn tool_and_ms(text: &str) -> Result<(Option<String>, u32), String> {
    let (tool, time) = match text.rsplit_once('=') {
        Some((tool, time)) => (Some(tool.to_owned()), time),
        None => (None, text),
    };
    let ms = u32::try_from(duration_ms(time)?).map_err(|_| "the limit is 1h".to_owned())?;
    Ok((tool, ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_for_the_server_or_for_one_tool() {
        assert_eq!(tool_and_ms("45s"), Ok((None, 45_000)));
        assert_eq!(tool_and_ms("a=b=500ms"), Ok((Some("a=b".to_owned()), 500)));
        assert_eq!(tool_and_ms("never"), Ok((None, 0)));
        assert!(tool_and_ms("export").is_err() && tool_and_ms("100d").is_err());
    }
}
