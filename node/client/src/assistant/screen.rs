//! `troupe screen`: the latest capture of the caller's screen, and the switch for screen capture on all nodes.

use std::{fmt::Write, process::ExitCode};

use clap::{Args, ValueEnum};
use serde_json::{Value, json};
use troupe_protocol::error::ProblemReason;
use troupe_protocol::screen::{ScreenContext, ScreenSwitch};

use super::offer::{self, ModelWork};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, ago};

/// Maximum age of the shown capture in milliseconds; an older one is replaced.
const AGE_MS_DEFAULT: u64 = 1_000;

#[derive(Debug, Args)]
pub struct ScreenArgs {
    /// on, off: enable or disable screen reading on all nodes; forget: delete your latest capture [default: show the
    /// text that Troupe reads on your screen].
    action: Option<ScreenAction>,
    /// Show the latest capture instead of taking a new one.
    #[arg(long)]
    known: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ScreenAction {
    On,
    Off,
    Forget,
}

pub async fn run(client: &Client, args: ScreenArgs, output: Output) -> Result<ExitCode, CliError> {
    match args.action {
        Some(ScreenAction::Forget) => {
            let answer = client.delete(&["screen"]).await?;
            output.show(answer, |_: Value| "deleted your last capture".to_owned())?;
        }
        Some(action) => {
            let switch = json!({ "on": action == ScreenAction::On });
            let answer = client.put(&["screen", "switch"], &switch).await?;
            output.show(answer, |switch: ScreenSwitch| {
                if switch.on {
                    "screen reading is on: Troupe captures the screen when a question requires \
                    it"
                    .to_owned()
                } else {
                    "screen reading is off on all nodes".to_owned()
                }
            })?;
        }
        None => {
            let age = [("max_age_ms", AGE_MS_DEFAULT.to_string())];
            let query = if args.known { &age[..0] } else { &age[..] };
            let context = client.get(&["screen"], query).await;
            let has_unread_image = match &context {
                Ok(context) => context["unread"].is_string(),
                Err(CliError::Problem(problem)) => problem.has_reason(ProblemReason::ImageModelMissing),
                Err(_) => false,
            };
            if has_unread_image {
                offer::note(client, ModelWork::Images, output).await;
            }
            output.show(context?, |context: ScreenContext| describe(&context))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn describe(context: &ScreenContext) -> String {
    let mut text = format!("{}\n\n", context.summary_text.trim_end());
    let _ = write!(
        text,
        "source {}, capture {}, {}; took {} ms",
        context.source,
        context.seq,
        ago(context.captured_at),
        context.latency_measured_ms
    );
    if context.truncated {
        text.push_str("; some content was left out, because the page is too long");
    }
    text
}
