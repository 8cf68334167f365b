use super::*;

#[test]
fn questions_without_a_question_word_get_their_full_form() {
    for (message, question) in [
        (
            "average price of a certificate",
            "what is the average price of a certificate",
        ),
        (
            "Average price of a certificate?",
            "what is the average price of a certificate?",
        ),
        (
            "phone number of Luc Peeters",
            "what is the phone number of Luc Peeters",
        ),
        ("email of Luc Peeters", "what is the email of Luc Peeters"),
        (
            "email address for Luc Peeters",
            "what is the email address for Luc Peeters",
        ),
        (
            "balance at the end of november?",
            "what is the balance at the end of november?",
        ),
        ("total for March", "what is the total for March"),
        (
            "total paid to Miller in May",
            "what is the total paid to Miller in May",
        ),
        ("amount due", "what is the amount due"),
        ("cheapest supplier", "what is the cheapest supplier"),
        ("oldest member", "who is the oldest member"),
        ("members of the choir", "who are the members of the choir"),
        ("owner of the blue kayak", "who is the owner of the blue kayak"),
        ("Anna's extension", "what is Anna's extension"),
        ("Anna Berg's extension", "what is Anna Berg's extension"),
        ("wifi password", "what is the wifi password"),
        ("Guest wifi password", "what is the guest wifi password"),
        (
            "the address of the printer repair man",
            "what is the address of the printer repair man",
        ),
        ("our VAT number", "what is our VAT number"),
        ("VAT number of the bakery", "what is the VAT number of the bakery"),
        ("opening hours on Sunday", "what are the opening hours on Sunday"),
        ("all invoices from Miller", "what are all invoices from Miller"),
        ("order number of the desk", "what is the order number of the desk"),
        (
            "price of the lamp that we have bought",
            "what is the price of the lamp that we have bought",
        ),
        ("revenue last month", "what is the revenue last month"),
        ("next team meeting", "when is the next team meeting"),
        (
            "last delivery from Miller",
            "when was the last delivery from Miller",
        ),
        ("please, phone number of Ada", "what is the phone number of Ada"),
        (
            "I need the phone number of Ada",
            "what is the phone number of Ada",
        ),
        ("looking for Ada's address", "what is Ada's address"),
        (
            "with whom does Ada share the office?",
            "who does Ada share the office with?",
        ),
        ("to whom did we lend the drill", "who did we lend the drill to"),
        ("for how long is Ada away", "how long is Ada away"),
        (
            "Telefonnummer von Ada Berg",
            "what is the phone number of Ada Berg",
        ),
        ("e-mail von luc peeters", "what is the email of luc peeters"),
        ("numéro de Luc Peeters", "what is the phone number of Luc Peeters"),
        ("l'adresse d'Ada Berg ?", "what is the address of Ada Berg?"),
    ] {
        assert_eq!(in_full(message).as_deref(), Some(question), "{message}");
        assert_eq!(in_full(question), None, "{question}");
    }
}

#[test]
fn requests_and_statements_ask_for_nothing() {
    for message in [
        "what is the average price?",
        "how much is the rent",
        "list the suppliers",
        "which of the boats is red",
        "remember that Ada's extension is 12",
        "add milk to the list",
        "send the price list to Ada",
        "email Ada",
        "change the wifi password to blue-lake",
        "start the timer",
        "note: wifi password",
        "thanks",
        "great price",
        "the wifi password is blue-lake",
        "my phone number is 5550",
        "wifi password: blue-lake",
        "Tom paid",
        "rent for May paid",
        "rent 610 euros",
        "Rex weighs 30 kg now",
        "we have a total of 5 boats",
        "I need a new phone",
        "bottle of milk",
        "milk and eggs",
        "lunch with Ada tomorrow",
        "weather in Oslo",
        "Li Chen",
        "the long way home",
        "by when does Ada need the names",
        "Preis der Lampe",
        "numéro de contrat",
    ] {
        assert_eq!(in_full(message), None, "{message}");
    }
}

#[test]
fn question_words_may_stand_behind_prepositions() {
    for message in [
        "by when does Sandrine need the names",
        "until when is the office closed",
        "from when is the pool open",
        "at what time does the choir meet",
        "in which room is the meeting",
        "on which day is judo",
        "bis wann braucht Ada die Namen",
        "Ab wann ist das Bad offen",
        "à quelle heure ouvre la piscine",
        "jusqu'à quand est-il absent",
        "Preis der Lampe",
        "numéro de contrat",
    ] {
        assert!(is_led(message), "{message}");
    }
    for message in [
        "by the way",
        "in the morning we leave",
        "for Ada and Ole",
        "add milk to the list",
        "the die is cast",
        "thanks for the names",
    ] {
        assert!(!is_led(message), "{message}");
    }
}
