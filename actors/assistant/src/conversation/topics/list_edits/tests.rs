use super::*;

#[test]
fn changes_of_lists_are_recognised() {
    let read = |message: &'static str| {
        let edit = Edit::read(message)?;
        Some((edit.adds, edit.items, edit.list))
    };
    for (message, edit) in [
        (
            "add jam and the honey to it",
            Some((true, vec!["jam", "honey"], None)),
        ),
        (
            "put stamps on my errands list",
            Some((true, vec!["stamps"], Some("errands"))),
        ),
        ("add jam too", Some((true, vec!["jam"], None))),
        ("take the jam off", Some((false, vec!["jam"], None))),
        (
            "remove jam, honey and tea from the list",
            Some((false, vec!["jam", "honey", "tea"], None)),
        ),
        (
            "cross off the stamps on my errands list",
            Some((false, vec!["stamps"], Some("errands"))),
        ),
        (
            "I've got the jam and the tea, take them off the list",
            Some((false, vec!["jam", "tea"], None)),
        ),
        (
            "we still have jam, take it off again",
            Some((false, vec!["jam"], None)),
        ),
        (
            "actually take the stamps off again",
            Some((false, vec!["stamps"], None)),
        ),
        (
            "we've got the tea and the jam",
            Some((false, vec!["tea", "jam"], None)),
        ),
        (
            "the stamps are here, cross that off the errands list",
            Some((false, vec!["the stamps are here"], Some("errands"))),
        ),
        (
            "the stamps are here, check them off my errands list",
            Some((false, vec!["the stamps are here"], Some("errands"))),
        ),
        (
            "the stamps are here, mark them as done",
            Some((false, vec!["the stamps are here"], None)),
        ),
        (
            "someone left a pair of sunglasses here, put them on the lost property list",
            Some((true, vec!["pair of sunglasses"], Some("lost property"))),
        ),
        (
            "tick off call dentist in todo.md",
            Some((false, vec!["call dentist"], Some("todo.md"))),
        ),
        ("the mail is here, check it", None),
        ("show the list and take it off", None),
        ("add it to the list", None),
        ("add a label to the issue", None),
        ("what is on the list", None),
    ] {
        assert_eq!(read(message), edit, "{message}");
    }
}

#[test]
fn a_long_text_is_one_line() {
    assert_eq!(
        items("call the dentist and ask about the bill"),
        ["call the dentist and ask about the bill"]
    );
    assert_eq!(items("\"salt and pepper\""), ["salt and pepper"]);
}

#[test]
fn only_the_named_lines_are_left_out() {
    let text = "rice\noat milk\nmilk\nred beans\nsalt\n";
    let edited = |items: &[&str]| {
        let lines: Option<Vec<usize>> = items.iter().map(|item| line_of(item, text)).collect();
        without(text, &lines?)
    };
    assert_eq!(
        edited(&["milk"]),
        Some(json!([{"oldText": "oat milk\nmilk\nred beans", "newText": "oat milk\nred beans"}]))
    );
    assert_eq!(
        edited(&["beans", "salt"]),
        Some(json!([{"oldText": "milk\nred beans\nsalt", "newText": "milk"}]))
    );
    assert_eq!(
        edited(&["rice"]),
        Some(json!([{"oldText": "rice\noat milk", "newText": "oat milk"}]))
    );
    assert_eq!(edited(&["butter"]), None);
    assert_eq!(
        without("rice\r\nsalt\r\ntea\r\n", &[1]),
        Some(json!([{"oldText": "rice\r\nsalt\r\ntea", "newText": "rice\r\ntea"}]))
    );
    let jobs = "- order red paint (Ole)\n- call the roofer\n- buy a red brush";
    assert_eq!(line_about("the red paint has come", jobs), Some(0));
    assert_eq!(line_about("I spoke to the roofer", jobs), Some(1));
    assert_eq!(line_about("something red is here", jobs), None);
    let jobs = "- [ ] Pay the roofer\n- [ ] Call the roofer\n- [ ] Sweep the yard";
    assert_eq!(line_about("the roofer's been paid", jobs), Some(0));
    assert_eq!(line_about("I've swept it", jobs), Some(2));
    assert_eq!(line_about("Tom's call is finished", jobs), None);
}

#[test]
fn things_are_told_from_entries_with_values() {
    assert!(is_plain_list("candles\nrice") && is_plain_list("- [ ] candles\n- [x] rice"));
    assert!(!is_plain_list("gate code: 5520\nwifi: Heron") && !is_plain_list("We have rice."));
}

#[test]
fn a_change_may_follow_a_statement() {
    let asks = |message: &str| asks_for_change(&Question::read(message));
    assert!(asks("the roofer has come, cross that off") && asks("Ole is ill so move his visit to Monday"));
    assert!(!asks("what do we set the price to") && !asks("the roofer comes on Monday"));
}
