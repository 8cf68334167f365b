#![allow(clippy::unwrap_used)]

use super::*;

/// A Sunday.
fn now() -> ZonedDateTime {
    "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap()
}

fn dates(question: &str) -> Vec<String> {
    moments(question, &now()).iter().map(Moment::to_date).collect()
}

#[test]
fn dates_are_read() {
    for (question, wanted) in [
        ("on 2026-02-03", "2026-02-03"),
        ("on 24.12.2026", "2026-12-24"),
        ("since yesterday", "2026-11-21"),
        ("2 weeks ago", "2026-11-08"),
        ("in three days", "2026-11-25"),
        ("last month", "2026-10-22"),
        ("the last 3 days", "2026-11-19"),
        ("next Friday", "2026-11-27"),
        ("last Friday", "2026-11-20"),
        ("5 March 2024", "2024-03-05"),
        ("on the 1st of May, 2025", "2025-05-01"),
        ("on 5 January 9:15", "2027-01-05"),
    ] {
        assert_eq!(dates(question), [wanted], "{question}");
    }
    assert_eq!(dates("3 separate files and 5 decisions"), Vec::<String>::new());
}

#[test]
fn a_date_without_a_year_is_the_next_one_or_the_last_one() {
    assert_eq!(dates("the meeting on March 5th"), ["2027-03-05"]);
    assert_eq!(dates("on 22 November"), ["2026-11-22"]);
    assert_eq!(dates("commits since 5 March"), ["2026-03-05"]);
    assert_eq!(dates("what happened on 24 December?"), ["2025-12-24"]);
}

#[test]
fn the_ends_of_a_range_share_what_is_said_once() {
    for (question, from, to) in [
        ("from 3 March to 10 March 2027", "2027-03-03", "2027-03-10"),
        ("from 28 December to 8 January", "2026-12-28", "2027-01-08"),
        ("28 December to 8 January 2029", "2028-12-28", "2029-01-08"),
        ("from 1 to 5 March 2027", "2027-03-01", "2027-03-05"),
        ("1-5 March", "2027-03-01", "2027-03-05"),
        ("between 4 and 9 May 2027", "2027-05-04", "2027-05-09"),
        ("March 1 to 5, 2028", "2028-03-01", "2028-03-05"),
        ("from next Thursday to next Monday", "2026-11-26", "2026-11-30"),
        ("from 2027-03-01 until 2027-03-04", "2027-03-01", "2027-03-04"),
        (
            "commits from 20 December to 3 January, changed by Tom",
            "2025-12-20",
            "2026-01-03",
        ),
    ] {
        assert_eq!(dates(question), [from, to], "{question}");
    }
    assert_eq!(dates("on 5 January to 9 pm"), ["2027-01-05"]);
}

#[test]
fn periods_have_a_first_and_a_last_day() {
    for (question, first, last) in [
        ("next week", "2026-11-23", "2026-11-29"),
        ("this month", "2026-11-01", "2026-11-30"),
        ("next weekend", "2026-11-28", "2026-11-29"),
        ("the last 3 days", "2026-11-19", "2026-11-22"),
        ("in March 2027", "2027-03-01", "2027-03-31"),
        ("in January", "2027-01-01", "2027-01-31"),
        ("tomorrow", "2026-11-23", "2026-11-23"),
    ] {
        let found = moments(question, &now());
        let days: Vec<String> = [found[0].first_day(), found[0].last_day()]
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(days, [first, last], "{question}");
    }
}

#[test]
fn exact_moments_keep_their_time() {
    let found = moments("2 hours ago and at 2026-01-02T03:04Z", &now());
    assert_eq!(found[0].at.timestamp().to_string(), "2026-11-22T10:30:00Z");
    assert_eq!(found[1].at.timestamp().to_string(), "2026-01-02T03:04:00Z");
    assert!(found.iter().all(|moment| moment.has_time));
}

#[test]
fn named_days_are_dates_behind_a_preposition() {
    let named = |question: &str| {
        let found = with_named_days(question, moments(question, &now()), &now());
        let said = |moment: &Moment| format!("{}: {}", &question[moment.span.clone()], moment.to_date());
        found.iter().map(said).collect::<Vec<String>>().join(", ")
    };
    for (question, days) in [
        ("dinner on New Year's Eve at 8 pm", "New Year's Eve: 2026-12-31"),
        ("what is on Christmas Eve?", "Christmas Eve: 2026-12-24"),
        ("who is off on Good Friday?", "Good Friday: 2027-03-26"),
        ("table for Valentine’s Day, please", "Valentine’s Day: 2027-02-14"),
        ("who came at Easter?", "Easter: 2026-04-05"),
        ("commits since New Year", "New Year: 2026-01-01"),
        ("events on Whit Monday 2028", "Whit Monday 2028: 2028-06-05"),
        (
            "closed from Boxing Day to 2 January",
            "Boxing Day: 2026-12-26, 2 January: 2027-01-02",
        ),
        ("buy a Christmas tree on Friday", "on Friday: 2026-11-27"),
        ("time on Christmas Island", ""),
    ] {
        assert_eq!(named(question), days, "{question}");
    }
}
