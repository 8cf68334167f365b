//! The callers of a rule as a person types them: with their kind, or as a bare name.

use std::str::FromStr;

use troupe_protocol::access::{InvalidCaller, RuleCaller};
use troupe_protocol::api::PAGE_ITEMS_MAX;
use troupe_protocol::error::Code;

use crate::client::Client;
use crate::error::CliError;

/// Callers in one word. A `Vec` would appear as `<CALLERS>...` in the help, as if spaces separated the callers.
#[derive(Debug, Clone)]
pub struct CallerList(pub(super) Vec<String>);

impl FromStr for CallerList {
    type Err = InvalidCaller;

    fn from_str(text: &str) -> Result<Self, InvalidCaller> {
        for caller in text.split(',') {
            if caller.is_empty() || caller.contains(':') {
                caller.parse::<RuleCaller>()?;
            }
        }
        Ok(Self(text.split(',').map(str::to_owned).collect()))
    }
}

impl CallerList {
    pub(super) async fn resolve(&self, client: &Client) -> Result<Vec<RuleCaller>, CliError> {
        let mut callers = Vec::new();
        for text in &self.0 {
            match text.parse() {
                Ok(caller) => callers.push(caller),
                Err(_) => callers.push(only_caller_named(client, text).await?),
            }
        }
        Ok(callers)
    }
}

/// Refuses a user, group or key that does not exist.
pub(super) async fn check_known(client: &Client, callers: &[RuleCaller]) -> Result<(), CliError> {
    for caller in callers {
        let (list, command, name) = match caller {
            RuleCaller::User(name) => ("users", "user", name),
            RuleCaller::Group(name) => ("groups", "group", name),
            RuleCaller::Key(name) => ("keys", "key", name),
            RuleCaller::Everyone | RuleCaller::Role(_) | RuleCaller::Client(_) => continue,
        };
        if !has_name(client, list, name).await? {
            return Err(CliError::Usage(format!(
                "{caller} does not exist; see `troupe {command} list`"
            )));
        }
    }
    Ok(())
}

async fn only_caller_named(client: &Client, name: &str) -> Result<RuleCaller, CliError> {
    let candidates = [
        ("users", RuleCaller::User(name.to_owned())),
        ("groups", RuleCaller::Group(name.to_owned())),
        ("keys", RuleCaller::Key(name.to_owned())),
    ];
    let mut found = Vec::new();
    for (list, caller) in candidates {
        match has_name(client, list, name).await {
            Ok(true) => found.push(caller),
            Ok(false) => {}
            Err(error) if error.has_code(Code::Forbidden) => {
                return Err(CliError::Usage(format!(
                    "you may not look up {name:?}; write user:NAME, group:NAME or key:NAME"
                )));
            }
            Err(error) => return Err(error),
        }
    }
    match found.as_slice() {
        [caller] => Ok(caller.clone()),
        [] => Err(CliError::Usage(format!(
            "no user, group or key is named {name:?}; see `troupe user list`, or use everyone, role:ROLE or client:HOST"
        ))),
        several => {
            let several: Vec<String> = several.iter().map(ToString::to_string).collect();
            Err(CliError::Usage(format!(
                "{name:?} fits several callers; write {}",
                several.join(" or ")
            )))
        }
    }
}

async fn has_name(client: &Client, list: &str, name: &str) -> Result<bool, CliError> {
    let mut cursor = None;
    loop {
        let mut query = vec![("limit", PAGE_ITEMS_MAX.to_string()), ("search", name.to_owned())];
        query.extend(cursor.map(|cursor| ("cursor", cursor)));
        let page = client.get(&[list], &query).await?;
        if page["items"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|item| item["name"] == name)
        {
            return Ok(true);
        }
        cursor = page["next_cursor"].as_str().map(str::to_owned);
        if cursor.is_none() {
            return Ok(false);
        }
    }
}
