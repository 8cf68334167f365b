//! A second window of the agent, in another project folder. Through Troupe, both windows use one key.

use std::fs;

use serde_json::json;

use crate::agent::{Client, text};
use crate::day::Day;

/// The windows take turns, so each would see the other's changes if they shared a process or a session.
pub async fn work_in_two_windows(day: &mut Day) {
    day.job("two windows");
    day.both("browser", "visit", json!({ "name": "shop" }), "left nothing")
        .await;

    day.open_second_window(&["browser", "cart3", "folders"]).await;
    day.both("browser", "visit", json!({ "name": "bank" }), "left nothing")
        .await;
    day.both("cart3", "add", json!({ "item": "tea" }), "cart: tea")
        .await;
    write_into_the_project(day, "second.txt").await;

    day.switch_windows();
    day.both("browser", "visit", json!({ "name": "basket" }), "left shop")
        .await;
    day.both("cart3", "add", json!({ "item": "bag" }), "map, bag")
        .await;
    write_into_the_project(day, "first.txt").await;

    day.switch_windows();
    day.both("browser", "visit", json!({ "name": "account" }), "left bank")
        .await;
    day.both("cart3", "add", json!({ "item": "jam" }), "cart: tea, jam")
        .await;
    list_the_project(day).await;
    day.switch_windows();
}

/// The end of one window takes nothing from the other.
pub async fn close_the_second_window(day: &mut Day) {
    day.job("closed window");
    day.close_second_window().await;
    day.both("browser", "visit", json!({ "name": "news" }), "left ")
        .await;
    day.both("cart3", "add", json!({ "item": "box" }), "map, bag")
        .await;
}

/// A step of one window during the rolling restart. Returns whether its browser has lost the page.
pub async fn go_on_browsing(day: &mut Day, page: &str) -> bool {
    day.both("cart3", "add", json!({ "item": page }), &format!(", {page}"))
        .await;
    list_the_project(day).await;
    replace_state(day, "browser", "visit", page).await
}

/// Calls a tool that replaces a name in its process's memory and returns the former name. The model must get
/// a notice if that name is lost, and otherwise the direct result. Returns whether it was lost.
pub async fn replace_state(day: &mut Day, server: &str, tool: &str, name: &str) -> bool {
    let arguments = json!({ "name": name });
    let what = format!("{server} {tool} {arguments}");
    let direct = day.call_directly(server, tool, &arguments, "left ").await;
    let through = day.call_through(server, tool, &arguments).await;
    let is_lost = text(&through).contains("left nothing");
    if is_lost {
        day.expect_lost_state_notice(&what, &through);
    } else {
        day.compare(&what, &direct, &through);
    }
    is_lost
}

async fn list_the_project(day: &mut Day) {
    let expected = match day.client {
        Client::ClaudeCode | Client::GeminiCli => day.window.project.display().to_string(),
        // Codex has no roots, so the list is empty.
        Client::Codex => r#"Allowed directories:\n""#.to_owned(),
    };
    day.both("folders", "list_allowed_directories", json!({}), &expected)
        .await;
}

/// The first call of a window's process, which must already know the roots.
async fn write_into_the_project(day: &mut Day, name: &str) {
    let file = day.window.project.join(name);
    if day.client == Client::Codex {
        let arguments = json!({ "path": file, "content": name });
        return day
            .both("folders", "write_file", arguments, "Access denied")
            .await;
    }
    let arguments = json!({ "path": name, "content": name });
    let direct = day
        .call_directly("folders", "write_file", &arguments, "wrote")
        .await;
    fs::remove_file(&file).expect("the direct call has written into the project");
    let through = day.call_through("folders", "write_file", &arguments).await;
    day.compare("folders write_file", &direct, &through);
    if !file.exists() {
        day.differs(&format!("{} was not written", file.display()));
    }
}
