//! People whose names are misspelled in a question.

use super::*;

const PEOPLE: &str = "Name,Phone\nMarek Zieliński,+49 3581 550\nOmar Reiss,+49 421 551\n";

#[tokio::test(flavor = "multi_thread")]
async fn misspelled_name_finds_the_person() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let people = bed.add("people.csv", PEOPLE.as_bytes(), None, &ada).await;
    for (question, has_note) in [
        ("what is the phone number of Marek Zielinksi?", true),
        ("what is the phone number of Marek Zielinski?", false),
        ("what is the phone number of Marek Zieliński?", false),
    ] {
        let search = Search {
            text: question.to_owned(),
            ..Search::default()
        };
        let (search, note) = bed.documents.with_known_names(search, &ada).await;
        // The index finds a name without its accents, so only a misspelled name is replaced.
        assert_eq!(search.text, question.replace("Zielinksi", "Zieliński"));
        assert_eq!(note.is_some(), has_note, "{question}");
        let said = bed.ask(people.id, &search.text, &ada).await;
        assert!(said.starts_with("Phone: +49 3581 550"), "{question}\n{said}");
    }
    let other = Search {
        text: "what is the phone number of Olga Brink?".to_owned(),
        ..Search::default()
    };
    assert_eq!(
        bed.documents.with_known_names(other.clone(), &ada).await,
        (other, None)
    );
    bed.root.shutdown().await;
}
