#![allow(clippy::unwrap_used)]

use super::answer;

mod absences;
mod accounts;
mod availability;
mod camps;
mod columns;
mod comparisons;
mod competing;
mod countries;
mod crews;
mod deadlines;
mod deciding_words;
mod everyday;
mod expiry;
mod families;
mod flats;
mod income;
mod invoices;
mod joining;
mod judged;
mod languages;
mod lasting;
mod meanings;
mod noun_phrases;
mod occasions;
mod orders;
mod other_words;
mod outcomes;
mod people;
mod phrases;
mod plans;
mod prices;
mod profit;
mod questions;
mod races;
mod registers;
mod remarks;
mod rotas;
mod sides;
mod tasks;
mod things;
mod totals;
mod units;
mod vacancies;
mod visits;
mod wording;

const CREW: &str = "## Crew\n\n| staff number | name | home port | age | monthly wage | joined |\n| --- | --- | --- | --- | --- | --- |\n\
| 1043 | Elif Dahl | Kiel | 36 | 2011.50 | 2019-03-01 |\n\
| 1044 | Anna Faber | New York | 57 | 2391.25 | 2020-05-12 |\n\
| 1045 | Ben Abel | Kiel | 44 | 1044.00 | 2021-03-30 |\n\
| 1046 | Cara Faber | Riga | 44 | 3000.25 | 2022-07-01 |\n\
| Total | | | | 8447.00 | |\n";
const CITIES: &str = "| City | Country | Population |\n| --- | --- | --- |\n| Karachi | Pakistan | 14,910,352 |\n| Lima | Peru | 9,751,717 |\n\
| Lahore | Pakistan | 11,126,285 |\n";
const ORDERS: &str = "## Orders\n\n| Order date | Customer | Product | Quantity | Unit price | Total | Paid |\n\
| --- | --- | --- | --- | --- | --- | --- |\n\
| 2026-01-12 | Miller | Desk | 2 | 349.50 € | 699.00 € | yes |\n\
| 2026-02-03 | Novak | Chair | 10 | 89.90 € | 899.00 € | no |\n\
| 2026-02-17 | Miller | Lamp | 4 | 25.00 € | 100.00 € | yes |\n\
| 2026-03-05 | Okafor | Desk | 1 | 349.50 € | 349.50 € | no |\n\
| 2026-03-28 | Novak | Lamp | 6 | 25.00 € | 150.00 € | yes |\n\
| 2026-05-09 | Smith | Chair | 3 | 89.90 € | 269.70 € | yes |\n";
const BUDGET: &str = "| Month | Department | Planned | Spent | Difference |\n| --- | --- | --- | --- | --- |\n\
| January | Sales | 1000 | 900 | =C2-D2 |\n| January | IT | 2000 | 2500 | =C3-D3 |\n\
| February | Sales | 1000 | 1100 | =C4-D4 |\n| February | IT | 2000 | 1800 | =C5-D5 |\n";
const EXPENSES: &str = "| date | category | amount | total |\n| --- | --- | --- | --- |\n| 2026-11-02 | Food | 12.50 | 12.50 |\n\
| 2026-11-09 | Travel | 80.00 | 92.50 |\n| 2026-12-01 | Food | 20.00 | 112.50 |\n";

/// The answers have to begin as wanted.
fn assert_answers(table: &str, document: &str, wanted: &[(&str, &str)]) {
    for (question, wanted) in wanted {
        let answer = answer(question, document, table)
            .map(|computed| computed.text)
            .unwrap_or_default();
        assert!(answer.starts_with(wanted), "{question}\n{answer}");
    }
}

fn said(question: &str) -> String {
    let text = if question.contains("cit") || question.contains("opulation") {
        CITIES
    } else {
        CREW
    };
    answer(question, "list.csv", text)
        .map(|computed| computed.text)
        .unwrap_or_default()
}

#[test]
fn figures_are_computed_over_all_rows() {
    for (question, wanted) in [
        (
            "What is the total monthly wage?",
            "The sum of monthly wage is 8447.00, over 4 rows.",
        ),
        (
            "What do we pay in wages every month?",
            "The sum of monthly wage is 8447.00, over 4 rows.",
        ),
        (
            "What is the average age of the crew?",
            "The average of age is 45.25, over 4 rows.",
        ),
        ("How many staff are from Kiel?", "2 of 4 rows (home port: Kiel)."),
        (
            "How many people live in New York?",
            "1 of 4 rows (home port: New York).",
        ),
        ("how many are older than 40?", "3 of 4 rows (age over 40)."),
        (
            "How many earn more than 2,000 euros?",
            "3 of 4 rows (monthly wage over 2,000 euros).",
        ),
        ("How many joined in March?", "2 of 4 rows (joined in march)."),
        ("How many joined after 2020?", "2 of 4 rows (joined after 2020)."),
        ("How many rows are in the list?", "4 rows."),
        (
            "How many different home ports are there?",
            "3 different home ports in 4 rows: Kiel, New York, Riga.",
        ),
        (
            "Who is the oldest?",
            "The largest age is 57 (staff number: 1044, name: Anna Faber",
        ),
        (
            "Who has the lowest monthly wage in Kiel?",
            "The smallest monthly wage is 1044.00 (staff number: 1045",
        ),
        (
            "Which home port has the most crew?",
            "Kiel has the largest number of rows: 2 rows.",
        ),
        (
            "What is the sum of the monthly wage per home port?",
            "sum of monthly wage by home port:\n\n- Kiel: 3055.50",
        ),
        (
            "Which city has the largest population?",
            "The largest population is 14,910,352 (City: Karachi",
        ),
        (
            "What is the total population of Pakistan?",
            "The sum of population is 26,036,637, over 2 rows (Country: Pakistan).",
        ),
        (
            "What are the 2 largest cities?",
            "The rows with the largest Population:\n\n- City: Karachi, Country: Pakistan, Population: 14,910,352\n- City: Lahore",
        ),
    ] {
        let answer = said(question);
        assert!(
            answer.to_lowercase().starts_with(&wanted.to_lowercase()),
            "{question}\n{answer}"
        );
    }
}

#[test]
fn row_is_looked_up_by_its_rare_words() {
    for (question, wanted) in [
        (
            "what is the monthly wage of staff number 1044?",
            "monthly wage: 2391.25 (staff number: 1044, name: Anna Faber",
        ),
        (
            "What is the population of Karachi?",
            "Population: 14,910,352 (City: Karachi, Country: Pakistan)",
        ),
        (
            "How old is Cara Faber? What is her age?",
            "age: 44 (staff number: 1046",
        ),
    ] {
        let answer = said(question);
        assert!(answer.starts_with(wanted), "{question}\n{answer}");
    }
}

#[test]
fn other_questions_are_left_to_the_passages() {
    for question in [
        "What does the contract say about liability?",
        "How many staff are from Paris?",
        "How much notice do I have to give?",
        "",
    ] {
        assert_eq!(said(question), "", "{question}");
    }
    let prose = "Either party may end the agreement with ninety days' notice. ".repeat(20);
    assert_eq!(
        answer(
            "how many pages are there?",
            "contract.pdf",
            &format!("{prose}\n\n{CITIES}")
        ),
        None
    );
}

#[test]
fn answer_has_the_position_of_its_row() {
    let computed = answer("Who is the oldest?", "crew.csv", CREW).unwrap();
    assert!(CREW[computed.at..].starts_with("| 1044 |"));
}

#[test]
fn negations_invert_conditions() {
    assert_answers(
        ORDERS,
        "orders.xlsx",
        &[
            ("how many orders are not paid?", "2 of 6 rows (Paid: no)."),
            ("HOW MANY ORDERS ARE NOT PAID?", "2 of 6 rows (Paid: no)."),
            ("how many orders are paid?", "4 of 6 rows (Paid: yes)."),
            (
                "how many unpaid orders does Novak have?",
                "1 of 6 rows (Customer: Novak; Paid: no).",
            ),
            (
                "how many orders did not come from Miller?",
                "4 of 6 rows (Customer: not Miller).",
            ),
            (
                "sum of Total except Miller?",
                "The sum of Total is 1,668.20 €, over 4 rows (Customer: not Miller).",
            ),
            (
                "how many orders are neither from Miller nor Novak?",
                "2 of 6 rows (Customer: not Miller or Novak).",
            ),
            (
                "how many orders are not over 500 euros?",
                "4 of 6 rows (Total at most 500 euros).",
            ),
            (
                "which orders are unpaid?",
                "2 of 6 rows (Paid: no).\n\n- Order date: 2026-02-03, Customer: Novak",
            ),
        ],
    );
}

#[test]
fn dates_and_amounts_are_compared_with_their_own_columns() {
    assert_answers(
        ORDERS,
        "orders.xlsx",
        &[
            (
                "how many orders over 500 euros?",
                "2 of 6 rows (Total over 500 euros).",
            ),
            ("orders since April", "1 of 6 rows (Order date since April)."),
            (
                "how many orders were placed after 1 April 2026?",
                "1 of 6 rows (Order date after 1 April 2026).",
            ),
            (
                "which orders are from before March 2026?",
                "3 of 6 rows (Order date before March 2026).",
            ),
            (
                "how many orders were placed in February or March?",
                "4 of 6 rows (Order date in February or March).",
            ),
            (
                "how many orders from January to March?",
                "5 of 6 rows (Order date from January to March).",
            ),
        ],
    );
}

#[test]
fn total_is_a_column_where_the_table_has_one() {
    assert_answers(
        ORDERS,
        "orders.xlsx",
        &[
            ("sum of Total", "The sum of Total is 2,467.20 €, over 6 rows."),
            (
                "total for Novak",
                "The sum of Total is 1,049.00 €, over 2 rows (Customer: Novak).",
            ),
            (
                "which customer has the largest total?",
                "Novak has the largest sum of Total: 1,049.00 €.",
            ),
            (
                "which customer spent the most?",
                "Novak has the largest sum of Total: 1,049.00 €.",
            ),
            (
                "sum of Total per Customer",
                "sum of Total by Customer:\n\n- Novak: 1,049.00 €\n- Miller: 799.00 €",
            ),
            (
                "what is the total quantity of chairs in orders.xlsx?",
                "The sum of Quantity is 13, over 2 rows",
            ),
            (
                "how many chairs were sold?",
                "The sum of Quantity is 13, over 2 rows",
            ),
            (
                "which customer has the most orders?",
                "2 values have the largest number of rows, 2 rows each: Miller, Novak.",
            ),
        ],
    );
    // Here it is a balance.
    assert_answers(
        EXPENSES,
        "expenses.csv",
        &[(
            "total for Food",
            "The sum of amount is 32.50, over 2 rows (category: Food).",
        )],
    );
}

#[test]
fn value_in_capitals_is_no_filler() {
    assert_answers(
        BUDGET,
        "budget.xlsx",
        &[
            (
                "sum of Spent for IT?",
                "The sum of Spent is 4300, over 2 rows (Department: IT).",
            ),
            (
                "how much did IT spend in January?",
                "Spent: 2500 (Department: IT; Month: January).",
            ),
            ("sum of Spent for it?", "Nothing was computed: “it” is unclear"),
        ],
    );
}

#[test]
fn nothing_is_computed_where_a_word_is_unclear() {
    assert_answers(
        ORDERS,
        "orders.xlsx",
        &[
            (
                "how many orders were delivered late?",
                "Nothing was computed: “delivered late” is unclear in this table. Its columns are Order date, Customer,",
            ),
            (
                "sum of Total per week",
                "Nothing was computed: “per week” is unclear",
            ),
            (
                "which customers have more than 1 order?",
                "Nothing was computed: “more than 1” is unclear",
            ),
            (
                "how many customers did not order a desk?",
                "Nothing was computed: “not order a desk” is unclear",
            ),
            (
                "how many orders are unpaid or from Smith?",
                "Nothing was computed: “unpaid or from Smith” is unclear",
            ),
            (
                "which customers did not order desks?",
                "Nothing was computed: “not order desks” is unclear",
            ),
            (
                "how many orders over 500 dollars?",
                "Nothing was computed: “over 500 dollars” is unclear",
            ),
            (
                "how many orders before 3/4/2026?",
                "Nothing was computed: “before 3/4/2026” is unclear",
            ),
        ],
    );
    let formulas = [(
        "sum of Difference",
        "Nothing was computed: the column “Difference” contains formulas without stored values, for example “=C2-D2”.",
    )];
    assert_answers(BUDGET, "budget.xlsx", &formulas);
    let texts = "| What | Amount |\n| --- | --- |\n| Stamps | about 8.50 |\n| Tea | 6 or 7 |\n";
    let amounts = [(
        "what is the total amount?",
        "Nothing was computed: the column “Amount” contains text instead of numbers, for example “about 8.50”.",
    )];
    assert_answers(texts, "petty cash.csv", &amounts);
    let years = [(
        "how many joined since March?",
        "Nothing was computed: “since March” is unclear",
    )];
    assert_answers(CREW, "crew.csv", &years);
}
