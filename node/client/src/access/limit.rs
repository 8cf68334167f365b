//! `troupe limit …`

use std::process::ExitCode;

use clap::{Args, Subcommand};
use http::Method;
use serde_json::Value;
use troupe_protocol::{
    api::{PAGE_ITEMS_MAX, Page},
    limits::{
        CallerLimit, Limit, LimitDefinition, LimitPeriod, LimitShare, LimitUsage, ListedLimit,
        WhenUnavailable,
    },
    mcp::names::exposed_name,
};

use crate::change::note_missing_names;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, duration, or_dash};
use crate::tool_name;
use crate::unknown_names::{self, ReferencedNames};

#[derive(Debug, Subcommand)]
pub enum LimitCommand {
    /// Create a limit, or change an existing one.
    ///
    /// When you change a limit, options that you leave out keep their values.
    ///
    /// Periods slide; a day is 24 hours, and a month 30 days. A count belongs to the name of its limit, also if you remove
    /// the limit and set it again. It restarts if you change the period or what is limited.
    ///
    /// A call that one limit or a guard refuses counts for no limit. A call through a virtual server also counts for the
    /// limits of the server behind it.
    Set(Box<SetArgs>),
    /// List all limits, each with its highest usage. For administrators.
    #[command(alias = "ls")]
    List,
    /// Show the limits that apply to you: what is used, what is left, and when more is available.
    Usage {
        /// Show the limits of this user instead, or of an API key as key:NAME. For administrators.
        #[arg(long)]
        user: Option<String>,
    },
    /// Remove a limit.
    Remove {
        /// Name of the limit.
        name: String,
    },
}

#[derive(Debug, Clone, Args)]
pub struct SetArgs {
    /// Name of the limit.
    name: String,
    /// Maximum number of calls per second, minute, hour, day or month, such as 1000/minute.
    ///
    /// The searches for one chat message count as one call, unless the limit names a server or tool; `--server '*'` counts
    /// each search.
    #[arg(long, value_name = "CALLS/PERIOD", value_parser = per::<u64>, group = "what", help_heading = "What to limit")]
    calls: Option<RatePerPeriod<u64>>,
    /// Maximum number of concurrent calls.
    ///
    /// A call that becomes an MCP task counts until the server has accepted the task.
    #[arg(long, value_name = "CALLS", group = "what", help_heading = "What to limit")]
    at_once: Option<u32>,
    /// Budget: maximum total price of the calls per second, minute, hour, day or month, in any currency, such as
    /// 20/month. Requires --price.
    #[arg(long, value_name = "COST/PERIOD", value_parser = per::<f64>, group = "what", help_heading = "What to limit")]
    cost: Option<RatePerPeriod<f64>>,
    /// Maximum number of input and output tokens of language models per second, minute, hour, day or month, such as
    /// 1000000/day.
    ///
    /// Cached input tokens count, and a cancelled request counts with an estimate.
    #[arg(long, value_name = "TOKENS/PERIOD", value_parser = per::<u64>, group = "what", help_heading = "What to limit")]
    tokens: Option<RatePerPeriod<u64>>,
    /// Budget for language models, at the prices of `troupe llm add`, such as 20/month.
    #[arg(long, value_name = "COST/PERIOD", value_parser = per::<f64>, group = "what", help_heading = "What to limit")]
    model_cost: Option<RatePerPeriod<f64>>,
    /// Price of one call for the budget in --cost, such as shop__order=0.5 or 'shop__*=0.01'; can be repeated. Tools
    /// without a price are free; 0 makes a tool free again.
    ///
    /// If several prices match a call through a virtual server under different names, the highest counts.
    #[arg(long, value_name = "TOOL=PRICE", value_parser = price, help_heading = "What to limit")]
    price: Vec<(String, f64)>,
    /// How callers share the limit. user: each user can use the whole limit; key: each API key can use the whole limit;
    /// together: all callers share the limit [default: together].
    ///
    /// A key without a user counts as a separate user.
    #[arg(long, value_name = "user|key|together", value_parser = share, help_heading = "Calls to count")]
    each: Option<LimitShare>,
    /// Count only calls by this user; '' removes the restriction.
    #[arg(long, help_heading = "Calls to count")]
    user: Option<String>,
    /// Count only calls by members of this group; '' removes the restriction.
    #[arg(long, help_heading = "Calls to count")]
    group: Option<String>,
    /// Count only calls with the API key of this name; '' removes the restriction.
    // `key` is the caller's API key, which every command takes.
    #[arg(long, value_name = "NAME", help_heading = "Calls to count")]
    key_name: Option<String>,
    /// Count only calls to this server, or through this virtual server; * stands for any characters; '' removes the restriction.
    #[arg(long, help_heading = "Calls to count")]
    server: Option<String>,
    /// Count only calls to this tool; * stands for any characters; '' removes the restriction.
    #[arg(long, help_heading = "Calls to count")]
    tool: Option<String>,
    /// Count only requests to this language model, for --tokens and --model-cost; * stands for any characters; '' removes the
    /// restriction.
    #[arg(long, help_heading = "Calls to count")]
    model: Option<String>,
    /// Allow calls if the node cannot reach a majority of the nodes and therefore cannot check the limit.
    #[arg(long, help_heading = "Cluster failures")]
    allow_when_unavailable: bool,
    /// Refuse calls when the limit cannot be checked. This is the default.
    ///
    /// If the node that keeps a count stops responding, limits per second and on concurrent calls refuse calls for up to 10
    /// seconds.
    #[arg(
        long,
        conflicts_with = "allow_when_unavailable",
        help_heading = "Cluster failures"
    )]
    refuse_when_unavailable: bool,
}

/// A number within a period.
#[derive(Debug, Clone, Copy)]
struct RatePerPeriod<T> {
    number: T,
    period: LimitPeriod,
}

fn per<T: std::str::FromStr>(text: &str) -> Result<RatePerPeriod<T>, String> {
    let parts = text.split_once('/');
    let parsed = parts.and_then(|(number, period)| {
        Some(RatePerPeriod {
            number: number.trim().parse().ok()?,
            period: period.trim().parse().ok()?,
        })
    });
    parsed.ok_or_else(|| {
        "expected a number per second, minute, hour, day or month, such as 1000/minute".to_owned()
    })
}

fn price(text: &str) -> Result<(String, f64), String> {
    let parts = text.split_once('=');
    let parsed = parts.and_then(|(tool, price)| Some((tool.trim().to_owned(), price.trim().parse().ok()?)));
    parsed.ok_or_else(|| "expected TOOL=PRICE, such as shop__order=0.5".to_owned())
}

fn share(text: &str) -> Result<LimitShare, String> {
    text.parse()
        .map_err(|_| "expected user, key or together".to_owned())
}

pub async fn run(client: &Client, command: LimitCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        LimitCommand::Set(args) => set(client, *args, output).await?,
        LimitCommand::List => {
            let limit = ("limit", PAGE_ITEMS_MAX.to_string());
            let limits = client.get(&["limits"], &[limit]).await?;
            output.show(limits, |page: Page<ListedLimit>| describe_list(page.items))?;
            note_missing_names(client, "limits", output).await;
        }
        LimitCommand::Usage { user } => {
            let path = match &user {
                Some(user) => vec!["users", user.as_str(), "limits"],
                None => vec!["me", "limits"],
            };
            let limits = client
                .get(&path, &[("limit", PAGE_ITEMS_MAX.to_string())])
                .await?;
            output.show(limits, |page: Page<CallerLimit>| describe_usage(page.items))?;
        }
        LimitCommand::Remove { name } => {
            let answer = client.delete(&["limits", &name]).await?;
            output.show(answer, |_: Value| format!("removed {name}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn set(client: &Client, mut args: SetArgs, output: Output) -> Result<(), CliError> {
    for (priced, _) in &mut args.price {
        let (server, tool) = tool_name::one(client, priced).await?;
        *priced = exposed_name(&server, &tool);
    }
    let edit = async |known: Option<&Limit>| {
        let mut definition = definition(args.clone(), known.map(|limit| limit.definition.clone()))?;
        if args.tool.is_some()
            && let Some(tool) = &mut definition.tool
        {
            *tool = tool_name::pattern(client, tool, definition.server.as_slice()).await?;
        }
        for names in names(&definition) {
            unknown_names::warn_of_access(client, names, output).await;
        }
        Ok(definition)
    };
    let path = ["limits", args.name.as_str()];
    match client.change(Method::PUT, &path).merge(&path, edit).await? {
        Some((_, set)) => output.show(set, |limit: Limit| {
            format!("{}: {}", limit.name, limit.definition.describe())
        }),
        None => Ok(()),
    }
}

/// The definition with the changes that the options name.
fn definition(args: SetArgs, known: Option<LimitDefinition>) -> Result<LimitDefinition, CliError> {
    let name = &args.name;
    let period = args.calls.or(args.tokens).map(|count| count.period);
    let period = period.or(args.cost.or(args.model_cost).map(|cost| cost.period));
    let has_number = period.is_some() || args.at_once.is_some();
    if !has_number && known.is_none() {
        return Err(CliError::Usage(format!(
            "limit {name} does not exist yet; to create the limit, add --calls CALLS/PERIOD, --at-once CALLS, --cost COST/PERIOD, \
             --tokens TOKENS/PERIOD or --model-cost COST/PERIOD"
        )));
    }
    let before = known.unwrap_or_default();
    let mut definition = before.clone();
    if has_number {
        definition.calls = args.calls.map(|calls| calls.number);
        definition.calls_at_once = args.at_once;
        definition.cost = args.cost.map(|cost| cost.number);
        definition.tokens = args.tokens.map(|tokens| tokens.number);
        definition.model_cost = args.model_cost.map(|cost| cost.number);
        definition.per = period;
        if args.cost.is_none() {
            definition.prices.clear();
        }
    }
    definition.prices.extend(args.price);
    if definition.cost.is_some() && definition.prices.is_empty() {
        return Err(CliError::Usage(
            "--cost requires --price TOOL=PRICE, such as shop__order=0.5; for language models, use --model-cost".to_owned(),
        ));
    }
    for (condition, given) in [
        (&mut definition.user, args.user),
        (&mut definition.group, args.group),
        (&mut definition.key, args.key_name),
        (&mut definition.server, args.server),
        (&mut definition.tool, args.tool),
        (&mut definition.model, args.model),
    ] {
        if let Some(given) = given {
            *condition = Some(given).filter(|name| !name.is_empty());
        }
    }
    definition.each = args.each.unwrap_or(before.each);
    if args.allow_when_unavailable {
        definition.when_unavailable = WhenUnavailable::Allow;
    }
    if args.refuse_when_unavailable {
        definition.when_unavailable = WhenUnavailable::Refuse;
    }
    if !has_number && definition == before {
        let detail =
            format!("nothing to change in limit {name}; `troupe limit set --help` lists the options");
        return Err(CliError::Usage(detail));
    }
    Ok(definition)
}

/// The servers and tools that a limit names.
fn names(definition: &LimitDefinition) -> Vec<ReferencedNames> {
    let of_conditions = ReferencedNames {
        servers: definition.server.iter().cloned().collect(),
        tools: definition.tool.iter().cloned().collect(),
    };
    let of_prices = definition
        .prices
        .keys()
        .map(|tool| ReferencedNames::of_tool(tool));
    std::iter::once(of_conditions).chain(of_prices).collect()
}

fn describe_list(limits: Vec<ListedLimit>) -> String {
    let mut table = Table::new(&["name", "limit", "in use", "counted per", "callers", "applies to"]);
    for ListedLimit { usage, limit } in limits {
        let Limit { name, definition, .. } = limit;
        let each = match definition.each {
            LimitShare::Together => "-".to_owned(),
            each => each.to_string(),
        };
        table.row([
            name,
            definition.describe(),
            or_dash(usage.map(in_use)),
            each,
            conditions(&[
                ("user", &definition.user),
                ("group", &definition.group),
                ("key", &definition.key),
            ]),
            conditions(&[
                ("server", &definition.server),
                ("tool", &definition.tool),
                ("model", &definition.model),
            ]),
        ]);
    }
    table.or("no limits")
}

pub(super) fn describe_usage(limits: Vec<CallerLimit>) -> String {
    let mut table = Table::new(&["name", "limit", "used", "left", "renews", "applies to"]);
    let now = crate::system::now().as_millisecond();
    for limit in limits {
        let definition = &limit.definition;
        let shared = if limit.shared { ", shared" } else { "" };
        let renews_in_ms = limit
            .renews_at
            .map(|at| u64::try_from(at.unix_ms() - now).unwrap_or(0));
        table.row([
            limit.name,
            format!("{}{shared}", definition.describe()),
            or_dash(limit.used),
            or_dash(limit.left),
            or_dash(renews_in_ms.map(|ms| format!("in {}", duration(ms)))),
            conditions(&[
                ("key", &limit.key),
                ("server", &definition.server),
                ("tool", &definition.tool),
                ("model", &definition.model),
            ]),
        ]);
    }
    table.or("no limits apply")
}

/// The conditions that are set, such as `server shop, tool order`.
fn conditions(conditions: &[(&str, &Option<String>)]) -> String {
    let given = conditions.iter();
    let given = given.filter_map(|(word, value)| Some(format!("{word} {}", value.as_ref()?)));
    let given: Vec<String> = given.collect();
    if given.is_empty() {
        "all".to_owned()
    } else {
        given.join(", ")
    }
}

/// How much of a limit is in use, and by whom if each user or key has the whole limit.
fn in_use(usage: LimitUsage) -> String {
    match usage.subject {
        Some(subject) => format!("{} ({subject})", usage.amount),
        None => usage.amount.to_string(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: SetArgs,
    }

    /// The limit after `troupe limit set a` with these options.
    fn set(options: &[&str], known: Option<&LimitDefinition>) -> Result<LimitDefinition, CliError> {
        let line = ["set", "a"].iter().chain(options);
        definition(Line::try_parse_from(line).unwrap().args, known.cloned())
    }

    #[test]
    fn a_limit_keeps_what_no_option_names() {
        let first = set(&["--calls", "10/hour", "--group", "agents"], None).unwrap();
        let second = set(&["--calls", "20/hour", "--server", "shop"], Some(&first)).unwrap();
        assert_eq!(
            (second.calls, second.group.as_deref()),
            (Some(20), Some("agents"))
        );
        let third = set(&["--group", ""], Some(&second)).unwrap();
        assert_eq!((third.group, third.server.as_deref()), (None, Some("shop")));
        let budget = set(&["--cost", "5/day", "--price", "shop__order=1"], Some(&first)).unwrap();
        assert_eq!((budget.calls, budget.prices.len()), (None, 1));
        let raised = set(&["--cost", "9/day"], Some(&budget)).unwrap();
        assert_eq!((raised.cost, raised.prices.len()), (Some(9.0), 1));
        assert!(set(&["--group", "agents"], None).is_err() && set(&[], Some(&first)).is_err());
        assert!(set(&["--cost", "9/day"], None).is_err());
    }

    #[test]
    fn numbers_come_with_their_period() {
        let calls: RatePerPeriod<u64> = per("1000/minute").unwrap();
        assert_eq!((calls.number, calls.period), (1_000, LimitPeriod::Minute));
        for wrong in ["1000", "many/minute", "1000/fortnight", ""] {
            assert!(per::<u64>(wrong).is_err(), "{wrong}");
        }
        assert_eq!(price("shop__*=0.01").unwrap(), ("shop__*".to_owned(), 0.01));
    }
}
