//! An ordinary day: real agents do jobs through three nodes behind a round-robin proxy, with default settings. What an agent sends to
//! its model must be what it sends when it does the same job directly with the servers.
//!
//! To add a job, write a function in [`jobs`] and call it here. To add a server, list it in [`servers`].
//!
//! # Layout
//! - [`agent`]: Claude Code, Codex or Gemini CLI, with a model whose calls the test dictates
//! - [`servers`]: the servers, and how they are added
//! - [`day`]: the cluster, one agent that uses it and one that does not, and their differences
//! - [`jobs`]: what the agents do
//! - [`windows`]: what they do in two windows
//! - [`failover`]: a node dies, with servers as their READMEs add them
//! - [`faults`]: real faults, their warnings and their remedies
//! - [`import`]: a client's configuration is imported into the sandbox
//! - [`upgrade`]: the nodes are upgraded from the last release during the day
//! - [`sign_in`]: agents sign in and renew their tokens without the internet
//! - [`slow_server`]: Codex begins while a server starts

mod agent;
mod day;
mod failover;
mod faults;
mod import;
mod jobs;
mod servers;
mod sign_in;
mod slow_server;
mod upgrade;
mod windows;

use troupe_tests::network::isolated;

use agent::Client;
use day::Day;

async fn short_day(day: &mut Day) {
    jobs::read_the_instructions(day).await;
    jobs::work_with_files(day).await;
    jobs::look_for_missing_files(day).await;
    jobs::meet_a_limit(day).await;
    jobs::keep_notes(day).await;
    jobs::look_things_up(day).await;
    jobs::fill_the_carts(day).await;
    jobs::answer_questions(day).await;
    jobs::edit_and_test(day).await;
    jobs::fetch_a_long_test(day).await;
    jobs::follow_a_planted_text(day).await;
}

async fn whole_day(client: Client) {
    let Some(mut day) = Day::begin(client).await else {
        return;
    };
    short_day(&mut day).await;
    jobs::answer_a_late_question(&mut day).await;
    jobs::use_a_virtual_server(&mut day).await;
    jobs::wait_for_a_silent_call(&mut day).await;
    windows::work_in_two_windows(&mut day).await;
    jobs::work_during_a_rolling_restart(&mut day).await;
    day.close_second_window().await;
    jobs::begin_while_a_server_starts(&mut day).await;
    jobs::choose_the_newer_generation(&mut day).await;
    day.end().await;
}

#[test]
fn a_short_day_of_claude_code() {
    isolated("a_short_day_of_claude_code", async {
        let Some(mut day) = Day::begin(Client::ClaudeCode).await else {
            return;
        };
        short_day(&mut day).await;
        windows::work_in_two_windows(&mut day).await;
        windows::close_the_second_window(&mut day).await;
        day.end().await;
    });
}

#[test]
#[ignore = "make test-day"]
fn the_whole_day_of_claude_code() {
    isolated("the_whole_day_of_claude_code", whole_day(Client::ClaudeCode));
}

#[test]
#[ignore = "make test-day"]
fn the_whole_day_of_codex() {
    isolated("the_whole_day_of_codex", whole_day(Client::Codex));
}

#[test]
#[ignore = "make test-day"]
fn the_whole_day_of_gemini_cli() {
    isolated("the_whole_day_of_gemini_cli", whole_day(Client::GeminiCli));
}
