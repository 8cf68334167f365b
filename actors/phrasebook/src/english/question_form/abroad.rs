//! Questions in German and French that do not begin with a question word: "bis wann …", "Telefonnummer von Ada". Pure.

use super::has;
use crate::english::phrases::{self, Phrases, Word};

/// What documents say of people, in English, and the German and French words for it.
const VALUES: [Phrases<&str>; 5] = [
    (
        "phone number",
        &[
            "handynummer",
            "mobilnummer",
            "nummer",
            "numéro",
            "numéro de portable",
            "numéro de téléphone",
            "telefon",
            "telefonnummer",
            "téléphone",
        ],
    ),
    (
        "email",
        &[
            "adresse e mail",
            "adresse mail",
            "e mail",
            "e mail adresse",
            "email",
            "mail",
            "mailadresse",
        ],
    ),
    ("address", &["adresse", "anschrift", "l'adresse"]),
    ("birthday", &["anniversaire", "geburtstag", "l'anniversaire"]),
    ("extension", &["durchwahl"]),
];
/// Other nouns with which people ask for a value: "Preis der Lampe".
const NOUNS: &str = "adresse anschrift betrag code datum date délai délais durchwahl frist gehalt geburtsdatum geburtstag horaires kennwort \
                     kontostand kosten l'adresse loyer miete montant nom nummer numéro passwort preis prix solde summe tarif telefonnummer termin \
                     téléphone wlan öffnungszeiten";
const ARTICLES: &str = "das den der des die la le les";
/// Words behind these nouns.
const BEHIND: &str = "am de der des du für im pour vom von zum zur";
/// Question words. English has none of them.
const ASKING: &str = "combien où pourquoi quand quel quelle quelles quels qui quoi wann warum welche welchem welchen welcher welches wem wen wer \
                      wessen wie wieso wieviel wo wofür woher wohin wozu";
/// Prepositions before them: "bis wann", "à quelle heure".
const PREPOSITIONS: &str = "ab an auf aus avec bei bis chez dans de depuis für gegen in jusqu'à mit nach par partir pour seit um unter von vor zu à";

/// "What is the phone number of Ada" for "Telefonnummer von Ada"; nothing for other questions.
pub fn in_english(text: &str) -> Option<String> {
    let words = phrases::words(text);
    let begin = usize::from(words.first().is_some_and(|first| has(ARTICLES, &first.text)));
    let (value, count) = phrases::first_phrase(words.get(begin..)?, &VALUES)?;
    let behind = words.get(begin + count)?;
    let owner = match behind.text.as_str() {
        "de" | "von" => &text[words.get(begin + count + 1)?.span.start..],
        // "Numéro d'Ada"
        word if word.starts_with("d'") => text[behind.span.start..].split_once(['\'', '’'])?.1,
        _ => return None,
    };
    // "Numéro de contrat" asks for no phone number.
    let is_name = owner.starts_with(char::is_uppercase) || behind.text == "von";
    let first = owner.split(' ').next().unwrap_or_default();
    (is_name && !has(ARTICLES, first)).then(|| format!("what is the {value} of {owner}"))
}

/// Whether a message begins as a question in German or French does.
pub fn is_question(words: &[Word]) -> bool {
    let word = |at: usize| words.get(at).map_or("", |word| word.text.as_str());
    let led = words
        .iter()
        .take_while(|word| has(PREPOSITIONS, &word.text))
        .count();
    let noun = usize::from(has(ARTICLES, word(0)));
    let is_of = has(BEHIND, word(noun + 1)) || word(noun + 1).starts_with("d'");
    has(ASKING, word(led)) || (has(NOUNS, word(noun)) && is_of)
}
