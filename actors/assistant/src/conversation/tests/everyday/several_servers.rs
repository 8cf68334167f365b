//! Questions for which notes, files and a database compete, and short requests to the common servers.

use super::*;

const GRAPH: &str = r#"{"entities": [{"name": "Alba", "entityType": "company", "observations": ["Customer since 2021", "In Kiel"]},
    {"name": "Ida Holm", "entityType": "person", "observations": ["Plays the cello"]}], "relations": []}"#;
const COLUMNS: &str = r#"[{"name": "id", "type": "INTEGER"}, {"name": "name", "type": "TEXT"}, {"name": "price", "type": "REAL"}]"#;

/// Servers with a note about a customer, a file with costs, and tables of customers and products.
struct Shop;

impl ToolCaller for Shop {
    fn call<'a>(
        &'a self,
        _: &'a str,
        tool: &'a str,
        _: Arguments,
        _: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        let answer = match tool {
            "search_nodes" | "read_graph" => GRAPH,
            "list_allowed_directories" => "Allowed directories:\n/srv/shop",
            "search_files" => "/srv/shop/budget.csv",
            "read_text_file" => "item,amount\nrent,1200\nfood,400\n",
            "git_branch" => "  develop\n* main",
            "list_tables" => "[{'name': 'customers'}, {'name': 'products'}]",
            "describe_table" => COLUMNS,
            "read_query" => r#"[{"id": 1, "name": "Lamp", "price": 99}]"#,
            _ => "done",
        };
        Box::pin(async move { Ok(text(answer)) })
    }
}

#[tokio::test]
async fn requests_reach_the_tool_that_they_mean() {
    let conversion = "what is 4 pm Dubai time in Toronto?";
    let repository = "git status of /srv/site";
    let cases: [(&[&str], &str, &str); 17] = [
        (
            &["what columns does customers have?"],
            "describe_table",
            "customers",
        ),
        (&["read the budget file"], "read_text_file", "budget.csv"),
        (&["show me everything you remember"], "read_graph", "{}"),
        (&["remember that Ida likes jazz"], "add_observations", "Ida Holm"),
        (
            &["get localhost:8080/status.json"],
            "fetch",
            "http://localhost:8080/status.json",
        ),
        (
            &[repository, "switch to develop"],
            "git_checkout",
            r#""branch_name":"develop""#,
        ),
        (
            &[repository, "diff against develop"],
            "git_diff",
            r#""target":"develop""#,
        ),
        (&[repository, "stage main.py pls"], "git_add", r#"["main.py"]"#),
        (&["how many customers do we have?"], "read_query", "count(*)"),
        (&["what's the most expensive product?"], "read_query", "products"),
        (&["forget Alba"], "delete_entities", r#"["Alba"]"#),
        (&["show everything in your memory"], "read_graph", "{}"),
        (&["show me the folder tree"], "directory_tree", "/srv/shop"),
        (&["find all markdown files"], "search_files", "*.md"),
        (
            &["create a branch named fix/timeout in /srv/site"],
            "git_create_branch",
            r#""branch_name":"fix/timeout""#,
        ),
        (
            &[conversion, "and for Madrid?"],
            "convert_time",
            r#""target_timezone":"Europe/Madrid""#,
        ),
        (
            &[conversion, "and from Madrid?"],
            "convert_time",
            r#""target_timezone":"America/Toronto""#,
        ),
    ];
    let mut servers = TenServers::new();
    let common = ["fetch", "filesystem", "git", "memory", "sqlite", "time"];
    servers.0.retain(|name, _| common.contains(&name.as_str()));
    let conversations: Vec<&[&str]> = cases.iter().map(|(messages, ..)| *messages).collect();
    let turns = last_turns_with(servers, Arc::new(Shop), &conversations).await;
    for ((messages, tool, argument), turn) in cases.iter().zip(turns) {
        let made = turn.calls.iter().map(|call| (&call.tool, &call.arguments));
        let proposed = turn.approval.iter().flat_map(|approval| &approval.calls);
        let last = made
            .chain(proposed.map(|call| (&call.tool, &call.arguments)))
            .last();
        let is_right =
            last.is_some_and(|(name, arguments)| name == tool && arguments.to_string().contains(argument));
        assert!(is_right, "{messages:?}: {last:?}: {}", turn.answer);
    }
}
