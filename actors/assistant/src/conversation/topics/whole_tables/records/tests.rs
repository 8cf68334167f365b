#![allow(clippy::unwrap_used)]
use serde_json::json;

use super::*;

mod lessons;
mod owners;
mod trades;

/// The database of an animal shelter.
fn shelter() -> Vec<WholeTable> {
    let animals = json!([
        {"id": 1, "name": "Luna", "species": "dog", "arrived": "2026-09-03", "status": "available"},
        {"id": 2, "name": "Rex", "species": "dog", "arrived": "2026-06-11", "status": "available"},
        {"id": 3, "name": "Mogli", "species": "dog", "arrived": "2026-11-20", "status": "reserved"},
        {"id": 4, "name": "Minou", "species": "cat", "arrived": "2026-04-02", "status": "available"},
        {"id": 5, "name": "Rocky", "species": "dog", "arrived": "2026-03-07", "status": "adopted"},
    ]);
    let volunteers = json!([
        {"id": 1, "name": "Ada Berg", "job": "manager", "since": "2015-04-01"},
        {"id": 2, "name": "Ole Lund", "job": "dog walker", "since": "2021-09-15"},
        {"id": 3, "name": "Ida Moss", "job": "driver", "since": "2026-03-10"},
    ]);
    let shifts = json!([
        {"id": 1, "volunteer_id": 2, "day": "Monday", "starts": "07:00", "task": "dogs"},
        {"id": 2, "volunteer_id": 2, "day": "Friday", "starts": "14:00", "task": "dogs"},
        {"id": 3, "volunteer_id": 3, "day": "Saturday", "starts": "10:00", "task": "visitors"},
        {"id": 4, "volunteer_id": 1, "day": "Saturday", "starts": "10:00", "task": "visitors"},
    ]);
    let donations = json!([
        {"id": 1, "donor": "Mill Bakery", "amount": 150.0, "date": "2026-09-12", "purpose": "food"},
        {"id": 2, "donor": "Harbour Club", "amount": 1200.0, "date": "2026-10-30", "purpose": "roof"},
        {"id": 3, "donor": "Eva Holm", "amount": 40.5, "date": "2026-12-02", "purpose": "food"},
        {"id": 4, "donor": "Eva Holm", "amount": 40.0, "date": "2026-12-19", "purpose": "food"},
    ]);
    let tables = [
        ("animals", animals),
        ("volunteers", volunteers),
        ("shifts", shifts),
        ("donations", donations),
    ];
    let read = tables
        .into_iter()
        .filter_map(|(name, rows)| WholeTable::read(name, rows));
    WholeTable::with_names(read.collect())
}

fn first_line(message: &str, tables: &[WholeTable]) -> Option<String> {
    let now = "2026-12-23T09:00:00+00:00[UTC]".parse().unwrap();
    let question = Question::read(message);
    if !is_asked(&question) {
        return None;
    }
    let (text, _) = told(&question, tables, &now)?;
    text.lines().next().map(str::to_owned)
}

#[test]
fn rows_of_a_kind_are_found_by_their_state() {
    let tables = shelter();
    for (message, line) in [
        (
            "how many cats are still available?",
            Some("1 of 5 rows (species: cat; status: available)."),
        ),
        (
            "which dogs are still looking for a home?",
            Some("2 of 5 rows (species: dog; status: available)."),
        ),
        (
            "which dogs haven't been adopted yet",
            Some("2 of 5 rows (species: dog; status: available)."),
        ),
        (
            "which dogs are taken?",
            Some("2 of 5 rows (species: dog; status: adopted or reserved)."),
        ),
        (
            "how many cats are reserved",
            Some("None of the 5 rows (species: cat; status: reserved)."),
        ),
        (
            "how many animals are free",
            Some("3 of 5 rows (status: available)."),
        ),
        ("which dogs are not available", None),
        ("how many cats do we have", None),
        ("how many rabbits are available", None),
        ("which dogs are available in Kiel", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn people_and_days_are_found_through_keys() {
    let tables = shelter();
    for (message, line) in [
        ("who works on saturday?", Some("Ida Moss, Ada Berg")),
        ("who's working on Saturdays", Some("Ida Moss, Ada Berg")),
        ("who is on the friday shift", Some("Ole Lund")),
        ("what days does ole work?", Some("Monday, Friday")),
        ("when does the driver work", Some("Saturday")),
        // The day after 23 December 2026 is a Thursday.
        ("who works tomorrow", None),
        ("who doesn't work on Saturday", None),
        ("who works in the bakery", None),
        ("when does Rex eat", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn largest_total_of_a_person_is_told() {
    let tables = shelter();
    for (message, line) in [
        (
            "who gave us the most money?",
            Some("Harbour Club: 1200 (sum of amount, over 1 row)."),
        ),
        (
            "who donated the most this month",
            Some("Eva Holm: 80.5 (sum of amount, over 2 rows)."),
        ),
        ("who has donated most often?", Some("Eva Holm: 2 rows.")),
        ("who has the most shifts", Some("Ole Lund: 2 rows.")),
        ("who gave the most money for flowers", None),
        ("who has the most friends", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn first_day_tells_who_is_there_the_longest() {
    let tables = shelter();
    for (message, line) in [
        (
            "who's been volunteering the longest?",
            Some("Ada Berg (since 1 April 2015)."),
        ),
        (
            "who has worked here the longest",
            Some("Ada Berg (since 1 April 2015)."),
        ),
        (
            "who is our newest member",
            Some("Ida Moss (since 10 March 2026)."),
        ),
        // One that came earlier was adopted.
        (
            "which dog has been here the longest",
            Some("Rex (arrived 11 June 2026)."),
        ),
        ("which film is the longest", None),
        ("who has the longest hair", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

/// The boats, courses and bookings of a sailing school.
fn sailing_school() -> Vec<WholeTable> {
    let boats = json!([
        {"id": 1, "name": "Puffin", "type": "Wayfarer", "built": 1998},
        {"id": 2, "name": "Cormorant", "type": "Lugger", "built": 1987},
        {"id": 3, "name": "Gannet", "type": "Quest", "built": 2020},
        {"id": 4, "name": "Heron", "type": "Wayfarer", "built": 2011},
    ]);
    let courses = json!([
        {"id": 1, "title": "Beginners weekend", "price": 190},
        {"id": 2, "title": "Junior week", "price": 265},
        {"id": 3, "title": "Racing clinic", "price": 240},
    ]);
    let students = json!([
        {"id": 1, "name": "Ada Berg", "birth_date": "1991-03-14"},
        {"id": 2, "name": "Ole Lund", "birth_date": "2016-07-02"},
        {"id": 3, "name": "Ida Moss", "birth_date": "1968-11-30"},
    ]);
    let bookings = json!([
        {"id": 1, "student_id": 1, "course_id": 1, "booked_on": "2026-11-02", "status": "confirmed"},
        {"id": 2, "student_id": 3, "course_id": 1, "booked_on": "2026-11-15", "status": "confirmed"},
        {"id": 3, "student_id": 2, "course_id": 1, "booked_on": "2026-11-20", "status": "cancelled"},
        {"id": 4, "student_id": 2, "course_id": 2, "booked_on": "2026-12-01", "status": "confirmed"},
    ]);
    let fuel = json!([
        {"date": "2026-05-09", "boat": "Safety boat", "litres": 20, "cost": 31.0},
        {"date": "2026-06-13", "boat": "Safety boat", "litres": 25, "cost": 38.75},
        {"date": "2026-07-18", "boat": "Workboat", "litres": 15, "cost": 23.25},
    ]);
    let tables = [
        ("boats", boats),
        ("courses", courses),
        ("students", students),
        ("bookings", bookings),
        ("fuel", fuel),
    ];
    let read = tables
        .into_iter()
        .filter_map(|(name, rows)| WholeTable::read(name, rows));
    WholeTable::with_names(read.collect())
}

#[test]
fn year_or_birthday_tells_who_or_what_is_the_oldest() {
    let tables = sailing_school();
    for (message, line) in [
        ("what's the oldest boat?", Some("Cormorant (built 1987).")),
        ("which boat is the oldest", Some("Cormorant (built 1987).")),
        ("whats our newest boat", Some("Gannet (built 2020).")),
        ("which is the oldest wayfarer", Some("Puffin (built 1998).")),
        (
            "who is our youngest student",
            Some("Ole Lund (birth date 2 July 2016)."),
        ),
        (
            "who is the oldest",
            Some("Ida Moss (birth date 30 November 1968)."),
        ),
        ("what's the oldest course", None),
        ("which is the oldest town in Norway", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn sign_ups_are_counted_through_keys() {
    let tables = sailing_school();
    for (message, line) in [
        (
            "how many people signed up for the beginners weekend?",
            Some("2 of 4 rows (beginners weekend)."),
        ),
        (
            "how many ppl are coming to the beginers weekend",
            Some("2 of 4 rows (beginers weekend)."),
        ),
        (
            "who has booked the junior week",
            Some("1 of 4 rows (junior week)."),
        ),
        (
            "how many have registered for the racing clinic",
            Some("None of the 4 rows (racing clinic)."),
        ),
        ("how many people are coming to the wedding", None),
        ("who is coming on Friday", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn what_was_used_is_added_up() {
    let tables = sailing_school();
    for (message, line) in [
        (
            "how many litres of fuel did the safety boat use",
            Some("The sum of litres is 45, over 2 rows (safety)."),
        ),
        (
            "how many litres did we use in June",
            Some("The sum of litres is 25, over 1 row."),
        ),
        ("how many litres did the safety boat lose", None),
        ("how many litres did the minibus use", None),
        ("how many miles did the safety boat run", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

/// The cabins of a campsite, their repairs and the stock of its shop.
fn campsite() -> Vec<WholeTable> {
    let cabins = json!([
        {"id": 1, "name": "Otter", "sleeps": 2, "price": 60.0},
        {"id": 2, "name": "Heron", "sleeps": 4, "price": 95.0},
        {"id": 3, "name": "Badger", "sleeps": 6, "price": 120.0},
    ]);
    let repairs = json!([
        {"id": 1, "cabin_id": 1, "problem": "broken lamp", "reported": "2026-12-01", "status": "open"},
        {"id": 2, "cabin_id": 2, "problem": "loose handle", "reported": "2026-12-04", "status": "done"},
        {"id": 3, "cabin_id": 3, "problem": "draughty door", "reported": "2026-12-09", "status": "waiting for parts"},
    ]);
    let invoices = json!([
        {"id": 1, "customer": "Ada Berg", "amount": 120.0, "paid": 1},
        {"id": 2, "customer": "Ole Lund", "amount": 80.0, "paid": 0},
    ]);
    let supplies = json!([
        {"id": 1, "item": "gas bottles", "in_stock": 3, "minimum": 5},
        {"id": 2, "item": "tea bags", "in_stock": 200, "minimum": 50},
        {"id": 3, "item": "soap", "in_stock": 9, "minimum": 10},
    ]);
    let tables = [
        ("cabins", cabins),
        ("repairs", repairs),
        ("invoices", invoices),
        ("supplies", supplies),
    ];
    let read = tables
        .into_iter()
        .filter_map(|(name, rows)| WholeTable::read(name, rows));
    WholeTable::with_names(read.collect())
}

#[test]
fn stock_below_its_minimum_runs_out() {
    let tables = campsite();
    let low = Some("2 of 3 rows (in stock under minimum).");
    for (message, line) in [
        ("what are we running out of?", low),
        ("what's almost gone", low),
        ("are we short of anything?", low),
        ("what do we need to buy more of", low),
        ("which supplies are nearly out", low),
        (
            "do we need more soap",
            Some("1 of 1 rows (in stock under minimum)."),
        ),
        (
            "are we running out of tea bags",
            Some("The stock is not below the minimum."),
        ),
        ("are we running out of time", None),
        ("which warranties run out in 2027", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
    let stock = json!([{"id": 1, "name": "Rope", "stock": 2}, {"id": 2, "name": "Varnish", "stock": 30}]);
    let tables = WholeTable::with_names(WholeTable::read("goods", stock).into_iter().collect());
    let line = first_line("what are we running out of", &tables);
    assert_eq!(line.as_deref(), Some("The lowest values of stock:"));
    let line = first_line("which goods are out of stock", &tables);
    assert_eq!(line.as_deref(), Some("Nothing is out of stock."));
}

#[test]
fn room_for_people_is_added_up() {
    let tables = campsite();
    let all = Some("The sum of sleeps is 12, over 3 rows.");
    for (message, line) in [
        ("how many people can sleep here in total?", all),
        ("how many guests can we accommodate", all),
        (
            "how many people can sleep in the heron cabin",
            Some("The sum of sleeps is 4, over 1 row (heron)."),
        ),
        (
            "which cabins sleep four people",
            Some("2 of 3 rows (sleeps at least 4)."),
        ),
        ("how many people can sleep in Kiel", None),
        ("how many people can sit here", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn work_is_open_until_it_is_done() {
    let tables = campsite();
    for (message, line) in [
        (
            "what still needs fixing",
            Some("2 of 3 rows (status: open or waiting for parts)."),
        ),
        (
            "what has to be repaired in the otter",
            Some("1 of 1 rows (status: open)."),
        ),
        (
            "which invoices still need paying?",
            Some("1 of 2 rows (paid: no)."),
        ),
        ("what still needs cleaning", None),
        ("what do we still need to order", None),
        ("what still needs fixing in Kiel", None),
    ] {
        assert_eq!(first_line(message, &tables).as_deref(), line, "{message}");
    }
}

#[test]
fn files_are_asked_as_databases_are() {
    let text = "\n| name | species | status |\n| --- | --- | --- |\n| Luna | dog | available |\n| Minou | cat | available |\n\
                | Tom | cat | adopted |\n| Kim | cat | available |\n";
    let read = WholeTable::of_markdown("animals", text).into_iter();
    let tables = WholeTable::with_names(read.collect());
    let line = first_line("how many cats are available?", &tables);
    assert_eq!(
        line.as_deref(),
        Some("2 of 4 rows (species: cat; status: available).")
    );
    assert_eq!(WholeTable::of_markdown("animals", "no table"), None);
}
