//! Questions whose words fit several columns.

use super::*;

#[test]
fn last_noun_says_what_is_counted() {
    let tours = "| Tour | Guide | Seats |\n| --- | --- | --- |\n| Harbour | Ada | 12 |\n| Old town | Ben | 20 |\n| Cliffs | Ada | 8 |\n";
    let wanted = [
        (
            "how many tour seats are there altogether?",
            "The sum of Seats is 40",
        ),
        ("how many tours are there?", "3 tours"),
    ];
    assert_answers(tours, "tours.csv", &wanted);
}

#[test]
fn figure_per_week_answers_a_count() {
    let staff = "| Name | Hourly rate | Hours per week |\n| --- | --- | --- |\n| Ada Berg | 19.50 | 40 |\n| Ben Cole | 12.30 | 16 |\n";
    let wanted = [
        ("how many hours does Ben work?", "Hours per week: 16"),
        ("what is Ben's hourly rate?", "Hourly rate: 12.30"),
    ];
    assert_answers(staff, "staff.csv", &wanted);
}

#[test]
fn when_asks_for_a_date_or_a_year_rather_than_a_quantity() {
    let log = "| Batch | Date | Baked kg |\n| --- | --- | --- |\n| B-301 | 2026-03-02 | 12.5 |\n| B-305 | 2026-03-12 | 6.9 |\n";
    assert_answers(
        log,
        "log.csv",
        &[("when was batch B-305 baked?", "Date: 2026-03-12")],
    );
    let boats = "| Boat | Built | Date |\n| --- | --- | --- |\n| Tern | 1987 | 2026-03-02 |\n| Gull | 2004 | 2026-03-12 |\n";
    assert_answers(boats, "boats.csv", &[("when was Tern built?", "Built: 1987")]);
}

const BUDGET: &str = "| Category | Q1 | Q2 | Q3 | Q4 | Year |\n| --- | --- | --- | --- | --- | --- |\n\
                      | Flour | 900 | 100 | 100 | 100 | 1200 |\n| Wages | 400 | 400 | 500 | 500 | 1800 |\n| Rent | 50 | 50 | 50 | 50 | 200 |\n";

#[test]
fn column_with_the_sum_of_the_others_says_what_a_row_is_worth() {
    let wanted = [
        (
            "which budget category is the largest?",
            "The largest Year is 1800",
        ),
        ("which category is the largest in Q1?", "The largest Q1 is 900"),
    ];
    assert_answers(BUDGET, "budget.csv", &wanted);
}

#[test]
fn minimum_order_is_not_the_smallest_invoice() {
    let sales = "| Customer | Amount |\n| --- | --- |\n| Alba | 188.40 |\n| Tern | 2310.00 |\n";
    assert_eq!(
        answer("what is the minimum wholesale order?", "wholesale.csv", sales),
        None
    );
    assert_answers(
        sales,
        "wholesale.csv",
        &[("what is the minimum amount?", "The smallest Amount is 188.40")],
    );
}

#[test]
fn no_days_left_are_zero_days() {
    let days = "| Name | Days taken | Days left |\n| --- | --- | --- |\n| Ada Berg | 24 | 6 |\n| Ben Cole | 28 | 0 |\n| Ida Holm | 20 | 8 |\n";
    for question in ["who has no days left?", "who has no holiday left?"] {
        let text = answer(question, "holiday.csv", days).unwrap().text;
        assert!(
            text.contains("Ben Cole") && !text.contains("Ada"),
            "{question}\n{text}"
        );
    }
}

#[test]
fn row_furthest_over_budget_has_the_largest_difference() {
    let plan = "| Category | Budget | Actual |\n| --- | --- | --- |\n| Wages | 900 | 920 |\n| Paint | 100 | 180 |\n| Rent | 500 | 300 |\n";
    let wanted = "The largest difference between Actual and Budget is 80 (Category: Paint";
    assert_answers(
        plan,
        "plan.csv",
        &[("which category went furthest over budget?", wanted)],
    );
}

#[test]
fn everyday_words_name_columns_of_figures() {
    let tours = "| Tour | Miles | Booked | Profit |\n| --- | --- | --- | --- |\n| Harbour | 3 | 12 | 80 |\n| Cliffs | 11 | 4 | -25 |\n| Dunes | 7 | 9 | 40 |\n";
    for (question, wanted) in [
        ("what is the longest tour?", "The largest Miles is 11"),
        ("how many people have booked Dunes?", "Booked: 9"),
        ("which tour made a loss?", "Cliffs"),
    ] {
        let text = answer(question, "tours.csv", tours).unwrap().text;
        assert!(text.contains(wanted), "{question}\n{text}");
    }
}

#[test]
fn rows_are_no_kilos() {
    assert_eq!(
        answer("how many kilos of flour do we have?", "budget.csv", BUDGET),
        None
    );
}
