//! The inputs and calls of each recipe. A server that needs an account or a public host only lists its tools.
//!
//! Placeholders: `{folder}` is a folder with `hours.html`, `{site}` the address of a web server with this page, `{service}` the
//! address of the database or API server, and `{chromium}` the path of the browser.

use Step::{Call, FileExists, Restart};

pub struct Case {
    pub name: &'static str,
    pub needs: &'static [Need],
    /// Options of `catalog install`.
    pub options: &'static [&'static str],
    pub steps: &'static [Step],
}

pub enum Need {
    /// The folder is a Git repository.
    Repository,
    Chromium,
    NewerPython,
    Redis,
    Postgres,
    Kubernetes,
}

pub enum Step {
    /// A tool, its arguments in JSON, and a part of its result.
    Call(&'static str, &'static str, &'static str),
    Restart,
    /// A name in the folder.
    FileExists(&'static str),
}

const HOURS: &str = "Open on Mondays.";
const ALLOW_SITE: &str = "--allow-host {site}";

pub const STORE_ENTITY: Step = Call(
    "create_entities",
    r#"{"entities": [{"name": "Shop", "entityType": "place", "observations": ["Open on Mondays."]}]}"#,
    "Shop",
);

const fn case(name: &'static str, options: &'static [&'static str], steps: &'static [Step]) -> Case {
    case_with(&[], name, options, steps)
}

const fn case_with(
    needs: &'static [Need],
    name: &'static str,
    options: &'static [&'static str],
    steps: &'static [Step],
) -> Case {
    Case {
        name,
        needs,
        options,
        steps,
    }
}

pub const CASES: &[Case] = &[
    case("aws-documentation", &[], &[]),
    case_with(
        &[Need::NewerPython],
        "basic-memory",
        &[],
        &[
            Call(
                "write_note",
                r#"{"title": "Hours", "content": "Open on Mondays.", "directory": "shop"}"#,
                "Hours",
            ),
            Restart,
            Call("read_note", r#"{"identifier": "Hours"}"#, HOURS),
        ],
    ),
    case_with(
        &[Need::Chromium],
        "chrome-devtools",
        &["--set executablePath={chromium}", ALLOW_SITE],
        &[
            Call(
                "navigate_page",
                r#"{"url": "http://{site}/", "pageId": 1}"#,
                "Hours",
            ),
            Call("take_snapshot", r#"{"pageId": 1}"#, HOURS),
        ],
    ),
    case("context7", &[], &[]),
    case_with(
        &[Need::Postgres],
        "dbhub",
        &["--set DSN=postgres://shop:password-5f1c9a7e@{service}/postgres?sslmode=disable"],
        &[Call(
            "execute_sql",
            r#"{"sql": "SELECT 6007 * 7 AS total"}"#,
            "42049",
        )],
    ),
    case(
        "duckdb",
        &[],
        &[
            Call(
                "execute_query",
                r#"{"sql": "CREATE TABLE orders AS SELECT 6007 * 7 AS total"}"#,
                "Count",
            ),
            Restart,
            Call("execute_query", r#"{"sql": "FROM orders"}"#, "42049"),
        ],
    ),
    case(
        "everything",
        &[],
        &[Call("get-sum", r#"{"a": 40, "b": 2}"#, "is 42")],
    ),
    case(
        "excel",
        &["--set allow-dir={folder}"],
        &[
            Call("create_workbook", r#"{"path": "orders.xlsx"}"#, "orders.xlsx"),
            FileExists("orders.xlsx"),
        ],
    ),
    case(
        "fetch",
        &["--set allow-private-ips=true", ALLOW_SITE],
        &[Call("fetch", r#"{"url": "http://{site}/"}"#, HOURS)],
    ),
    case("figma", &["--set FIGMA_API_KEY=token-5f1c9a7e"], &[]),
    case(
        "filesystem",
        &["--set folder={folder}"],
        &[
            Call(
                "write_file",
                r#"{"path": "{folder}/note.txt", "content": "one"}"#,
                "note.txt",
            ),
            FileExists("note.txt"),
        ],
    ),
    case("firecrawl", &["--set FIRECRAWL_API_KEY=token-5f1c9a7e"], &[]),
    case_with(
        &[Need::Repository],
        "git",
        &["--set repository={folder}"],
        &[
            Call(
                "git_add",
                r#"{"repo_path": "{folder}", "files": ["hours.html"]}"#,
                "staged",
            ),
            Call(
                "git_commit",
                r#"{"repo_path": "{folder}", "message": "Add hours"}"#,
                "committed",
            ),
            Call("git_log", r#"{"repo_path": "{folder}"}"#, "Add hours"),
        ],
    ),
    case_with(
        &[Need::Kubernetes],
        "kubernetes",
        &[
            "--set kubeconfig={folder}/kubeconfig",
            "--set CLUSTER_URL=http://{service}",
        ],
        &[Call(
            "resources_get",
            r#"{"apiVersion": "v1", "kind": "Namespace", "name": "shop"}"#,
            "5f1c9a7e",
        )],
    ),
    case(
        "markitdown",
        &["--set DOCUMENTS_FOLDER={folder}"],
        &[Call(
            "convert_to_markdown",
            r#"{"uri": "file://{folder}/hours.html"}"#,
            HOURS,
        )],
    ),
    case(
        "memory",
        &[],
        &[STORE_ENTITY, Restart, Call("read_graph", "{}", HOURS)],
    ),
    case("notion", &["--set NOTION_TOKEN=token-5f1c9a7e"], &[]),
    case_with(
        &[Need::Chromium],
        "playwright",
        &["--set executable-path={chromium}", ALLOW_SITE],
        &[
            Call("browser_navigate", r#"{"url": "http://{site}/"}"#, "Hours"),
            Call("browser_snapshot", "{}", HOURS),
        ],
    ),
    case_with(
        &[Need::Redis],
        "redis",
        &[
            "--set url=redis://{service}/0",
            "--set REDIS_PWD=password-5f1c9a7e",
        ],
        &[
            Call(
                "set",
                r#"{"key": "hours", "value": "Open on Mondays."}"#,
                "Successfully",
            ),
            Call("get", r#"{"key": "hours"}"#, HOURS),
        ],
    ),
    case("sentry", &["--set SENTRY_ACCESS_TOKEN=token-5f1c9a7e"], &[]),
    case(
        "sequential-thinking",
        &[],
        &[Call(
            "sequentialthinking",
            r#"{"thought": "Count", "thoughtNumber": 1, "totalThoughts": 1, "nextThoughtNeeded": false}"#,
            "thoughtHistoryLength",
        )],
    ),
    case(
        "serena",
        &["--set project={folder}"],
        &[
            Call("read_file", r#"{"relative_path": "hours.html"}"#, HOURS),
            Call(
                "create_text_file",
                r#"{"relative_path": "note.txt", "content": "one"}"#,
                "note.txt",
            ),
            FileExists("note.txt"),
        ],
    ),
    case(
        "sqlite",
        &["--set db-path={folder}/shop.db"],
        &[
            Call(
                "create_table",
                r#"{"query": "CREATE TABLE orders (id)"}"#,
                "created",
            ),
            Call("list_tables", "{}", "orders"),
            FileExists("shop.db"),
        ],
    ),
    case("tavily", &["--set TAVILY_API_KEY=token-5f1c9a7e"], &[]),
    case(
        "time",
        &[],
        &[Call(
            "get_current_time",
            r#"{"timezone": "Asia/Tokyo"}"#,
            "+09:00",
        )],
    ),
];
