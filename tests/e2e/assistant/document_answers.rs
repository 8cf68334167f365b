//! Answers from documents: figures from all rows of tables, and what documents do not say.

use serde_json::{Value, json};
use troupe_tests::machine::Machines;
use troupe_tests::{Api, Node, NodeOptions};

use crate::documents::read;

/// The answer to a question about one document, or about all.
async fn answer(api: &Api, question: &str, document: Option<&Value>) -> String {
    let attached: Vec<&Value> = document.iter().map(|document| &document["id"]).collect();
    let body = json!({ "text": question, "attachments": attached });
    let answer = api.post("/api/v1/ask", &body).await.ok();
    answer["answer"].as_str().unwrap_or_default().to_owned()
}

#[tokio::test]
async fn tables_are_counted_added_up_and_cited() {
    // The year of "in February" depends on the date.
    let machines = Machines::new();
    let options = machines.put(0, NodeOptions::default());
    machines.set_time(0, "2026-06-15T12:00:00Z".parse::<jiff::Timestamp>().unwrap());
    let node = options.start().await;
    let api = &node.api;
    let repairs = "Repair,Workshop,Hours,Amount,Done\n501,Adler,2,80.50,2026-01-20\n502,Brook,3,95.00,2026-02-02\n\
                   503,Adler,1,40.00,2026-02-11\n504,Brook,5,210.25,\n";
    let repairs = read(api, "repairs.csv", repairs.into()).await;
    let usage = "\u{feff}Month\tUsage kWh\r\nJan 2026\t412\r\nFeb 2026\t377\r\nMar 2026\t401\r\n";
    let usage: Vec<u8> = usage.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let usage = read(api, "usage.txt", usage).await;
    for (document, question, wanted) in [
        (&repairs, "how many repairs are there?", "4 rows."),
        (
            &repairs,
            "how many repairs did Adler do?",
            "2 of 4 rows (Workshop: Adler).",
        ),
        (
            &repairs,
            "what is the total of all repairs?",
            "The sum of Amount is 425.75, over 4 rows.",
        ),
        (
            &repairs,
            "how many repairs were done in February?",
            "2 of 4 rows (Done: 2026-02-01 to 2026-02-28).",
        ),
        (
            &repairs,
            "how many hours per workshop?",
            "The sum of Hours by Workshop: [1]\n\n- Brook: 8\n- Adler: 3",
        ),
        (
            &usage,
            "in which month was the usage lowest?",
            "Usage kWh: 377 kWh (Month: Feb 2026)",
        ),
        (
            &usage,
            "what was the usage in March 2026?",
            "Month: Mar 2026, Usage kWh: 401 kWh",
        ),
    ] {
        let said = answer(api, question, Some(document)).await;
        let source = format!("[1] {}", document["name"].as_str().unwrap());
        assert!(
            said.starts_with(wanted) && said.contains(&source),
            "{question}\n{said}"
        );
    }
}

#[tokio::test]
async fn table_is_found_by_its_columns_values_and_name() {
    let node = Node::start().await;
    let api = &node.api;
    for (name, text) in [
        (
            "lessons.csv",
            "Lesson,Day,Coach,Seats\nFencing,Monday,Mr Adler,14\nJudo,Friday,Ms Brook,9\nChess,Tuesday,Mr Adler,20\n",
        ),
        (
            "account.csv",
            "Day,Partner,Amount\n2026-03-02,Harbour Homes,-900.00\n2026-03-09,Tern Ltd,2400.00\n2026-03-20,Corner Shop,-35.50\n",
        ),
        (
            "machines.csv",
            "Machine,Bought,Value\nSaw,2026-03-05,120.00\nDrill,2025-01-09,75.00\nLathe,2024-07-30,990.00\n",
        ),
    ] {
        read(api, name, text.into()).await;
    }
    for (question, wanted, source) in [
        (
            "On which day is judo?",
            "Day: Friday (Lesson: Judo",
            "lessons.csv",
        ),
        (
            "Which machine is the most valuable?",
            "Value: 990 (Machine: Lathe",
            "machines.csv",
        ),
        (
            "What was our largest expense?",
            "Day: 2026-03-02, Partner: Harbour Homes, Amount: -900",
            "account.csv",
        ),
        ("How much does the sauna cost?", "I did not understand", ""),
    ] {
        let said = answer(api, question, None).await;
        assert!(
            said.starts_with(wanted) && said.contains(source),
            "{question}\n{said}"
        );
    }
}

#[tokio::test]
async fn message_after_an_answer_goes_on_from_its_question() {
    let node = Node::start().await;
    let customers = "Name,Town,Since\nHarbour Homes,Kiel,2019\nTern Ltd,Hamburg,2020\nCorner Shop,Kiel,2021\n\
                     Quay Books,Hamburg,2018\nLock Bakery,Hamburg,2022\nPier Cycles,Bremen,2017\n";
    read(&node.api, "customers.csv", customers.into()).await;
    let mut conversation = Value::Null;
    for (question, wanted) in [
        ("how many customers are from Kiel?", "2 of 6 rows (Town: Kiel)."),
        ("and Hamburg?", "3 of 6 rows (Town: Hamburg)."),
        ("what about Kiel?", "2 of 6 rows (Town: Kiel)."),
    ] {
        let body = json!({ "text": question, "conversation_id": conversation });
        let answer = node.api.post("/api/v1/ask", &body).await.ok();
        let said = answer["answer"].as_str().unwrap();
        assert!(said.starts_with(wanted), "{question}\n{answer:#}");
        conversation = answer["conversation_id"].clone();
    }
    // Nothing before says what this asks for.
    let body = json!({ "text": "and the bakery?", "conversation_id": conversation });
    let answer = node.api.post("/api/v1/ask", &body).await.ok();
    let confidence = answer["route"]["confidence"].as_f64().unwrap_or_default();
    assert!(confidence <= 0.5, "{answer:#}");
}

#[tokio::test]
async fn what_documents_do_not_say_is_not_answered() {
    let node = Node::start().await;
    let lease = "# Lease of the boathouse\n\n## Rent\nThe rent is 310 euros a month.\n\n## Animals\nTwo goats are welcome. Horses need \
                 the consent of the owner.\n";
    let lease = read(&node.api, "lease.md", lease.into()).await;
    for (question, wanted) in [
        ("what does the lease say about smoking?", "I found no passage"),
        (
            "what does the lease say about horses?",
            "Horses need the consent of the owner.",
        ),
    ] {
        let said = answer(&node.api, question, None).await;
        assert!(said.starts_with(wanted), "{question}\n{said}");
    }
    for (question, wanted) in [
        ("how much is the rent?", "The rent is 310 euros a month."),
        (
            "how much does the sauna in the boathouse cost?",
            "I am not sure that this answers your question. The closest passage is in lease.md:",
        ),
    ] {
        let said = answer(&node.api, question, Some(&lease)).await;
        assert!(said.starts_with(wanted), "{question}\n{said}");
    }
}

/// `tests/sentences/quotes/named.toml` has the wordings.
#[tokio::test]
async fn no_document_answers_for_one_that_is_missing_ambiguous_or_deleted() {
    let node = Node::start().await;
    let api = &node.api;
    let folder = node.scratch().join("depot");
    for (year, rent) in [("2025", 310), ("2026", 420)] {
        let year = folder.join(year);
        std::fs::create_dir_all(&year).unwrap();
        std::fs::write(year.join("lease.md"), format!("The rent is {rent} euros.")).unwrap();
        std::fs::write(year.join("fees.csv"), format!("Item,Fee\nRope,{rent}\nPaint,5\n")).unwrap();
    }
    let sync = [
        "document",
        "sync",
        folder.to_str().unwrap(),
        "--collection",
        "depot",
    ];
    node.cli(&sync).await.ok();

    for (question, name) in [
        ("what is the rent in lease.md?", "lease.md"),
        ("what is the total fee in fees.csv?", "fees.csv"),
    ] {
        let said = answer(api, question, None).await;
        let candidates = format!("\n- depot/2025/{name}\n- depot/2026/{name}");
        assert!(
            said.starts_with("Several files fit") && said.contains(&candidates),
            "{question}\n{said}"
        );
    }
    let said = answer(api, "what is the rent in depot/2026/lease.md?", None).await;
    assert_eq!(said, "The rent is 420 euros. [1]\n\n[1] depot/2026/lease.md");

    // The tools of a language model refuse such names, too.
    for name in ["lease.pdf", "lease.md"] {
        for (tool, arguments) in [
            (
                "search_documents",
                json!({ "query": "rent", "documents": [name] }),
            ),
            ("read_document", json!({ "document": name })),
            ("query_tables", json!({ "documents": [name] })),
        ] {
            let path = format!("/api/v1/servers/troupe/tools/{tool}/call");
            let called = api.post(&path, &json!({ "arguments": arguments })).await.ok();
            let text = called["result"]["content"].to_string();
            assert_eq!(called["result"]["isError"], true, "{called:#}");
            assert!(
                text.contains("depot/2025/lease.md") && !text.contains("euros"),
                "{text}"
            );
        }
    }

    // The sync waits for a confirmation before it removes the documents of an emptied folder.
    for name in ["lease.md", "fees.csv"] {
        std::fs::remove_file(folder.join("2025").join(name)).unwrap();
    }
    assert_eq!(node.cli(&sync).await.code, Some(1));
    for (question, is_deleted) in [
        ("what is the rent in 2025/lease.md?", true),
        ("what is the total fee in 2025/fees.csv?", true),
        ("what is the rent in 2026/lease.md?", false),
    ] {
        let said = answer(api, question, None).await;
        assert_eq!(
            said.contains("no longer in its folder"),
            is_deleted,
            "{question}\n{said}"
        );
        assert_eq!(
            said.matches("may be out of date").count(),
            1,
            "{question}\n{said}"
        );
    }

    let status = node.call_tool("troupe", "cluster_status", json!({})).await;
    assert_eq!(status["structuredContent"]["nodes"], 1, "{status:#}");
    assert_eq!(status["structuredContent"]["nodes_down"], 0, "{status:#}");
}

#[tokio::test]
async fn nothing_is_computed_from_an_unsure_table() {
    let node = Node::start().await;
    let api = &node.api;
    let doubt = "The names of this table's columns are uncertain.";
    let names = "| Repair | Workshop | Hours | Amount |\n| --- | --- | --- | --- |\n";
    let text = format!(
        "{names}| 501 | Adler | 2 | 80.50 |\n| 502 | Brook | 3 | 95.00 |\n\n[{doubt}]\n\n\
         {names}| 503 | Adler | 1 | 40.00 |\n| 504 | Brook | 7 | 210.25 |\n"
    );
    let repairs = read(api, "repairs.md", text.into_bytes()).await;
    for question in [
        "how many repairs are there?",
        "what is the total of all repairs?",
        "what is the average amount?",
        "how many hours per workshop?",
        "which repair has the highest amount?",
    ] {
        let said = answer(api, question, Some(&repairs)).await;
        let reason = format!("I computed nothing, because I may have misread the table. {doubt}");
        assert!(
            said.starts_with(&reason) && said.contains("[1] repairs.md"),
            "{question}\n{said}"
        );
    }
    let said = answer(api, "which repairs did Adler do?", Some(&repairs)).await;
    assert!(said.contains("503") && said.contains(doubt), "{said}");
}

#[tokio::test]
async fn figure_is_quoted_from_the_contract_that_names_the_customer_at_its_top() {
    let node = Node::start().await;
    let small_print = "Changes to this section are valid only on paper and with two signatures. ".repeat(7);
    let leases = [
        ("Ember Clinics", 1200),
        ("Fjord Clinics", 1450),
        ("Heron Foods", 1700),
    ];
    for (number, (customer, rent)) in leases.into_iter().enumerate() {
        let text = format!(
            "This lease is made between Quay Estates and {customer}. {small_print}\n\nThe monthly rent is {rent} euros. {small_print}"
        );
        read(&node.api, &format!("{number}.txt"), text.into()).await;
    }
    let said = answer(&node.api, "what is the monthly rent of Fjord Clinics?", None).await;
    assert_eq!(said, "The monthly rent is 1450 euros. [1]\n\n[1] 1.txt");
    let said = answer(&node.api, "what is the monthly rent of Fjord Foods?", None).await;
    assert!(said.starts_with("I am not sure"), "{said}");
}

#[tokio::test]
async fn table_over_two_pages_is_summed_whole_and_cited_with_both() {
    let node = Node::start().await;
    let rows = |piers: std::ops::Range<u32>| -> String {
        piers
            .map(|pier| format!("Pier {pier}{:24}{pier}0\n", ""))
            .collect()
    };
    let pages = [format!("{:32}Fee\n{}", "Berth", rows(10..20)), rows(20..30)];
    let fees = read(&node.api, "fees.pdf", troupe_tests::files::pdf(&pages)).await;
    assert_eq!(
        answer(&node.api, "what is the total fee?", Some(&fees)).await,
        "The sum of Fee is 3900, over 20 rows. [1]\n\n[1] fees.pdf, pages 1 to 2"
    );
}
