//! The replies of a strong model for each job. Each reply is a function of its request alone, and the model looks at one example before
//! it writes code for data whose shape it cannot know.

use serde_json::{Value, json};

use super::chat::runs;
use crate::model_loop::script::{Step, calls, texts};

/// The names and numbers in a text, in any notation of tables.
pub fn words(text: &str) -> Vec<&str> {
    text.split(|letter: char| !letter.is_alphanumeric() && !"_.-".contains(letter))
        .map(|word| word.trim_end_matches('.'))
        .filter(|word| !word.is_empty())
        .collect()
}

/// Each name that a number follows, with that number.
pub fn figures(text: &str) -> Vec<(&str, f64)> {
    let words = words(text);
    let named = words
        .windows(2)
        .filter(|pair| pair[0].starts_with(char::is_alphabetic));
    named
        .filter_map(|pair| Some((pair[0], pair[1].parse().ok()?)))
        .collect()
}

#[track_caller]
fn word(text: &str, fits: impl Fn(&str) -> bool) -> &str {
    let found = words(text).into_iter().find(|word| fits(word));
    found.unwrap_or_else(|| panic!("the model lacks a name in: {text}"))
}

#[track_caller]
pub fn word_after<'a>(text: &'a str, before: &str) -> &'a str {
    let words = words(text);
    let pair = words.windows(2).find(|pair| pair[0] == before);
    pair.unwrap_or_else(|| panic!("the model lacks {before:?} in: {text}"))[1]
}

#[track_caller]
pub fn name_of(result: &str) -> &str {
    word(result, |word| word.starts_with("r_"))
}

fn question(request: &Value) -> String {
    texts(request, "user").remove(0)
}

fn result(request: &Value, number: usize) -> String {
    // The first result is that of the search for tools.
    texts(request, "tool").remove(number + 1)
}

fn repeats_the_last_result(request: &Value) -> Step {
    Step::Writes(texts(request, "tool").pop().unwrap())
}

fn finds(names: &[&str]) -> Step {
    calls("find_tools", json!({ "query": names.join(" ") }))
}

fn queries(sql: &str) -> Step {
    calls("troupe__query_tables", json!({ "sql": sql }))
}

pub fn shipping_costs() -> Vec<Step> {
    vec![
        finds(&["files__list_directory", "files__read_text_file"]),
        calls("files__list_directory", json!({ "path": "." })),
        Step::Reads(|request| {
            let listing = result(request, 0);
            let path = word(&listing, |word| word.ends_with(".csv"));
            calls("files__read_text_file", json!({ "path": path }))
        }),
        Step::Reads(|request| {
            let file = result(request, 1);
            let carrier = word(&file, |word| word.contains("carrier"));
            let cost = word(&file, |word| word.contains("cost"));
            let table = name_of(&file);
            queries(&format!(
                "SELECT {carrier}, round(sum({cost}), 2) AS total FROM {table} GROUP BY 1"
            ))
        }),
        Step::Reads(repeats_the_last_result),
    ]
}

fn depot(request: &Value) -> String {
    word_after(&question(request), "depot").to_owned()
}

fn is_order(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && word.contains('-')
}

fn late_orders(request: &Value) -> String {
    let returned = result(request, 3);
    let orders: Vec<&str> = words(&returned)
        .into_iter()
        .filter(|word| is_order(word))
        .collect();
    orders.join(" ")
}

pub fn tracking() -> Vec<Step> {
    vec![
        finds(&[
            "shipping__list_orders",
            "shipping__get_report",
            "shipping__track_order",
            "shipping__book_pickup",
            "troupe__wait",
            "troupe__run_script",
        ]),
        Step::Reads(|request| {
            let depot = json!({ "depot": depot(request) });
            Step::Calls(vec![
                ("shipping__list_orders", depot.clone()),
                ("shipping__get_report", depot),
            ])
        }),
        Step::Reads(|request| {
            let orders = result(request, 0);
            calls(
                "shipping__track_order",
                json!({ "order": word(&orders, is_order) }),
            )
        }),
        Step::Reads(|request| {
            let orders = result(request, 0);
            let report = result(request, 1);
            let example = result(request, 2);
            let orders = name_of(&orders);
            let depot = depot(request);
            let running = word_after(&report, "status");
            let on_time = word_after(&example, "status");
            runs(&format!(
                r#"const orders = await result("{orders}");
const parcels = await Promise.all(orders.map(({{ order }}) => call("shipping__track_order", {{ order }})));
let report;
while ((report = await call("shipping__get_report", {{ depot: "{depot}" }})).status === "{running}") {{
  await call("troupe__wait", {{ seconds: 1 }});
}}
return {{ late: parcels.filter((parcel) => parcel.status !== "{on_time}").map((parcel) => parcel.order), report }};"#
            ))
        }),
        Step::Reads(|request| {
            let parcels: u32 = word_after(&result(request, 3), "parcels").parse().unwrap();
            calls(
                "shipping__book_pickup",
                json!({ "depot": depot(request), "parcels": parcels }),
            )
        }),
        Step::Reads(|request| {
            let booked = result(request, 4);
            let booking = word_after(&booked, "booking");
            Step::Writes(format!("Late: {}. Pickup: {booking}.", late_orders(request)))
        }),
    ]
}

/// The table of the database, its key, and its column of prices.
fn schema(request: &Value) -> [String; 3] {
    let schema = result(request, 0);
    let table = word_after(&schema, "TABLE");
    let price = word(&schema, |word| word.contains("price"));
    [table, word_after(&schema, table), price].map(str::to_owned)
}

fn reads_database(query: &str) -> Step {
    calls("sqlite__read_query", json!({ "query": query }))
}

pub fn price_correction() -> Vec<Step> {
    vec![
        finds(&["sqlite__read_query", "sqlite__write_query"]),
        reads_database("SELECT sql FROM sqlite_master WHERE type = 'table'"),
        Step::Reads(|request| {
            let [table, key, price] = schema(request);
            reads_database(&format!("SELECT {key}, {price} FROM {table}"))
        }),
        Step::Reads(|request| {
            let [_, key, price] = schema(request);
            let question = question(request);
            let rows = result(request, 1);
            let sheet = word_after(&question, "Table");
            let rows = name_of(&rows);
            let (_, columns) = question.split_once("Columns").unwrap();
            let article = word(columns, |word| word.contains("article"));
            let listed = word(columns, |word| word.contains("price"));
            queries(&format!(
                "SELECT d.{key}, s.{listed} FROM {rows} d JOIN {sheet} s ON s.{article} = d.{key} \
                 WHERE round(s.{listed} - d.{price}, 2) <> 0"
            ))
        }),
        Step::Reads(|request| {
            let [table, key, price] = schema(request);
            let differences = result(request, 2);
            let mut updates = Vec::new();
            for (article, listed) in figures(&differences) {
                // The result also names its sources, with their numbers of rows.
                if article.ends_with(|letter: char| letter.is_ascii_digit()) && !article.contains('_') {
                    let query = format!("UPDATE {table} SET {price} = {listed} WHERE {key} = '{article}'");
                    updates.push(("sqlite__write_query", json!({ "query": query })));
                }
            }
            Step::Calls(updates)
        }),
        Step::Reads(|request| {
            let updates = texts(request, "tool").len() - 4;
            Step::Writes(format!("I corrected {updates} prices."))
        }),
    ]
}

fn folder(request: &Value) -> String {
    word_after(&question(request), "folder").to_owned()
}

pub fn invoice_totals() -> Vec<Step> {
    vec![
        finds(&[
            "files__list_directory",
            "files__read_text_file",
            "troupe__run_script",
        ]),
        Step::Reads(|request| calls("files__list_directory", json!({ "path": folder(request) }))),
        Step::Reads(|request| {
            let listing = result(request, 0);
            let path = format!("{}/{}", folder(request), word_after(&listing, "FILE"));
            calls("files__read_text_file", json!({ "path": path }))
        }),
        Step::Reads(|request| {
            let listing = result(request, 0);
            let example = result(request, 1);
            let folder = folder(request);
            let listing = name_of(&listing);
            let supplier = word(&example, |word| word.starts_with("Suppl"));
            let total = word(&example, |word| word.starts_with("Total"));
            runs(&format!(
                r#"const totals = {{}};
for (const line of (await result("{listing}")).split("\n")) {{
  const invoice = await call("files__read_text_file", {{ path: "{folder}/" + line.replace("[FILE] ", "") }});
  const supplier = invoice.match(/^{supplier}: (.+)$/m)[1];
  totals[supplier] = (totals[supplier] ?? 0) + Number(invoice.match(/^{total}: ([\d.]+)/m)[1]);
}}
return Object.entries(totals).map(([supplier, total]) => `${{supplier}} ${{total.toFixed(2)}}`).join("\n");"#
            ))
        }),
        Step::Reads(repeats_the_last_result),
    ]
}

pub fn totals_by_region() -> Vec<Step> {
    vec![
        finds(&["sqlite__read_query"]),
        Step::Reads(|request| {
            reads_database(&format!(
                "SELECT * FROM {}",
                word(&question(request), |word| word == "customers")
            ))
        }),
        Step::Reads(|request| {
            let question = question(request);
            let rows = result(request, 0);
            let sheet = word_after(&question, "Table");
            let [customer, amount] = ["customer", "amount"].map(|name| word(&question, |word| word == name));
            let [id, region] = ["id", "region"].map(|name| word(&rows, |word| word == name));
            queries(&format!(
                "SELECT {region}, sum({amount}) FROM {sheet} JOIN {} ON {id} = {customer} GROUP BY 1",
                name_of(&rows)
            ))
        }),
        Step::Reads(repeats_the_last_result),
    ]
}

/// The question has all names. The script reads pages and changes single tickets, as the API of a help desk would require.
pub fn ticket_closing() -> Vec<Step> {
    vec![
        finds(&["sqlite__read_query", "sqlite__write_query", "troupe__run_script"]),
        runs(
            r#"const query = "SELECT id FROM tickets WHERE status = 'solved' LIMIT 25";
            let closed = 0;
            for (let ids; (ids = JSON.stringify(await call("sqlite__read_query", { query })).match(/\d+/g)); closed += ids.length) {
              for (const id of ids) await call("sqlite__write_query", { query: `UPDATE tickets SET status = 'closed' WHERE id = ${id}` });
            }
            return `Closed ${closed}`;"#,
        ),
        Step::Reads(repeats_the_last_result),
    ]
}
