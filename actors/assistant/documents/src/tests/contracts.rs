//! Among similar documents, the words that tell one from the others count for all its passages.

use super::*;

/// Makes each clause a passage.
const SMALL_PRINT: &str = "Both parties have read this section and accept it as written. Changes to it are valid only on paper and with \
    two signatures. If one of its provisions is void, the others remain in force. Neither party may pass its duties under this section to \
    anyone else without consent. Letters about it go to the addresses that the parties have last given each other. The courts of the \
    place of the premises decide any dispute that arises from it.";

/// Thirty customers, each of which shares both its words with others.
fn customer(number: usize) -> String {
    let first = [
        "Ember", "Fjord", "Garnet", "Heron", "Indigo", "Juniper", "Kestrel", "Larch", "Marble", "Nimbus",
    ];
    let second = ["Clinics", "Logistics", "Bakeries"];
    format!("{} {}", first[number % 10], second[number / 10])
}

fn clauses(number: usize) -> Vec<String> {
    let name = customer(number);
    let unit = number + 1;
    let rent = 1000 + 37 * number;
    let deposit = 5000 + 110 * number;
    let weeks = number + 2;
    vec![
        format!("This lease is made between Quay Estates and {name}, called the tenant. It covers unit {unit} of the business park."),
        format!("The monthly rent is {rent} euros. It is due on the third working day, by transfer to the landlord."),
        format!("The deposit is {deposit} euros. The landlord keeps it in a separate account and returns it at the end."),
        format!("The notice period is {weeks} weeks. The tenant returns all keys on the last day and leaves the rooms clean."),
        "The tenant repairs small damage and pays the cleaning. The landlord maintains the roof, the heating and the lifts.".to_owned(),
    ]
}

impl Bed {
    async fn add_lease(&self, number: usize, clauses: &[String]) -> Document {
        let sections: Vec<String> = clauses
            .iter()
            .map(|clause| format!("{clause} {SMALL_PRINT}"))
            .collect();
        let name = format!("{number}.txt");
        let text = sections.join("\n\n");
        let added = self
            .add(&name, text.as_bytes(), None, &named("ada", Role::User))
            .await;
        assert_eq!(added.passages as usize, clauses.len());
        added
    }

    /// The document and the number of the first passage, and the answer if it is sure.
    async fn first(&self, question: &str) -> ((DocumentId, u32), Option<String>) {
        let search = SearchRequest {
            text: question.to_owned(),
            ..SearchRequest::default()
        };
        let found = self
            .documents
            .searcher()
            .search(&search, &named("ada", Role::User))
            .await
            .unwrap();
        let (answer, confidence) = quoting::answer(&found.passages, found.quoted.as_ref());
        let first = &found.passages[0].passage;
        (
            (first.document_id, first.number),
            (confidence >= quoting::SURE_MIN).then_some(answer),
        )
    }
}

async fn check_thirty_leases(bed: Bed) {
    let mut leases = Vec::new();
    for number in 0..30 {
        leases.push(bed.add_lease(number, &clauses(number)).await.id);
    }
    let questions = [
        "what is the monthly rent of",
        "what is the deposit of",
        "how long is the notice period for",
    ];
    for number in (0..30).step_by(2) {
        let clause = 1 + number % 3;
        let question = format!("{} {}?", questions[clause - 1], customer(number));
        let (first, answer) = bed.first(&question).await;
        assert_eq!(first, (leases[number], clause as u32), "{question}");
        let wanted = clauses(number).remove(clause);
        let wanted = wanted.split('.').next().unwrap();
        assert!(
            answer.as_ref().is_some_and(|answer| answer.starts_with(wanted)),
            "{question} {answer:?}"
        );
    }
    assert_eq!(
        bed.first("which unit does Heron Clinics have?").await.0,
        (leases[3], 0)
    );
    for question in [
        "what is the monthly rent of Ember Motors?",
        "what is the monthly rent of Ember?",
        "what is the parking fee of Ember Clinics?",
    ] {
        assert_eq!(bed.first(question).await.1, None, "{question}");
    }
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn clause_of_the_named_contract_is_first_by_words_alone() {
    let (_folder, store) = store();
    check_thirty_leases(bed(&store).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn clause_of_the_named_contract_is_first_with_the_models() {
    let (_folder, store) = store();
    let folders = vec![std::path::PathBuf::from(
        std::env::var_os("TROUPE_TEST_MODELS").unwrap(),
    )];
    let pool = ModelPool::new(folders);
    let embedder = Embedder::start(OwnModel::English, &pool);
    let reranker = Reranker::new(&pool);
    embedder.settled().await;
    assert!(embedder.is_ready() && reranker.is_there());
    let read_picture: ReadPicture = Arc::new(|_| Box::pin(async { Ok(PictureAnalysis::default()) }));
    check_thirty_leases(bed_using(alone(), &store, embedder, reranker, read_picture).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn figure_that_may_be_another_customers_is_found_but_not_sure() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    bed.add_lease(0, &clauses(0)).await;
    let mut with_neighbour = clauses(1);
    with_neighbour[4] =
        "The tenant shares the yard and the gate with Opal Studios, and keeps both free of crates and snow."
            .to_owned();
    let with_neighbour = bed.add_lease(1, &with_neighbour).await;
    let two_in_one = bed.add_lease(2, &[clauses(2), clauses(3)].concat()).await;
    for (name, lease) in [("Opal Studios", with_neighbour), ("Garnet Clinics", two_in_one)] {
        let first = bed.first(&format!("what is the monthly rent of {name}?")).await;
        assert_eq!(first, ((lease.id, 1), None), "{name}");
    }
    bed.root.shutdown().await;
}
