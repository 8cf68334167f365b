//! A note about tools that a guard hides: otherwise their server seems to have lost them.

use troupe_protocol::{
    api::{PAGE_ITEMS_MAX, Page},
    guard::ToolChange,
};

use crate::client::Client;
use crate::output::{Output, counted};

/// Prints how many tools of a server, or of all servers, wait for an administrator. Only administrators may read that.
pub async fn note(client: &Client, server: Option<&str>, output: Output) {
    if output.json {
        return;
    }
    // The refusal would be an entry of the audit log.
    if !client
        .get(&["me"], &[])
        .await
        .is_ok_and(|me| me["role"] == "admin")
    {
        return;
    }
    let limit = ("limit", PAGE_ITEMS_MAX.to_string());
    let Ok(changes) = client.get(&["tools", "changes"], &[limit]).await else {
        return;
    };
    let Ok(changes) = serde_json::from_value::<Page<ToolChange>>(changes) else {
        return;
    };
    let of_server = |change: &&ToolChange| server.is_none_or(|server| change.server.as_str() == server);
    let held = changes.items.iter().filter(of_server).count();
    if let Some(text) = describe(held as u64, server) {
        output.note(&text);
    }
}

fn describe(held: u64, server: Option<&str>) -> Option<String> {
    let of_server = server.map(|server| format!(" of {server}")).unwrap_or_default();
    let verb = if held == 1 { "is" } else { "are" };
    (held > 0).then(|| {
        format!(
            "{}{of_server} {verb} hidden until an administrator accepts the changed definition; see `troupe guard changes`",
            counted(held, "tool")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn held_tools_come_with_the_command_that_shows_them() {
        assert_eq!(describe(0, None), None);
        let text = describe(2, Some("crm")).unwrap_or_default();
        assert!(text.starts_with("2 tools of crm are hidden"), "{text}");
        assert!(text.ends_with("`troupe guard changes`"), "{text}");
    }
}
