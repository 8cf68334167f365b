use super::*;

fn written(rows: &[&[&str]]) -> String {
    let mut writer = RowWriter::default();
    for row in rows {
        writer.row(row.iter().map(|cell| (*cell).to_owned()).collect());
    }
    writer.finish()
}

#[test]
fn tables_get_their_titles_names_and_gaps() {
    let text = written(&[
        &["Fees 2024"],
        &[],
        &["Port", "2023", "2024"],
        &["Kiel", "12.50", "13.00"],
        &[],
        &["Riga", "9.00", "9.50"],
        &[],
        &["Name", "Role"],
        &["Ada", "pilot"],
    ]);
    let wanted = "\nFees 2024\n\n\n| Port | 2023 | 2024 |\n| --- | --- | --- |\n| Kiel | 12.50 | 13.00 |\n\
                      | Riga | 9.00 | 9.50 |\n\n| Name | Role |\n| --- | --- |\n| Ada | pilot |\n";
    assert_eq!(text, wanted);
}

#[test]
fn days_above_marks_are_names() {
    for [one, other] in [
        ["8 Dec", "15 Dec"],
        ["2026-12-08", "2026-12-15"],
        ["08/12", "15/12"],
    ] {
        let text = written(&[
            &["x = was there, – = absent"],
            &["Name", one, other],
            &["Ada", "x", "–"],
            &["Ben", "–", "x"],
        ]);
        let wanted = format!("| Name | {one} | {other} |\n| --- | --- | --- |\n| Ada | x | – |");
        assert!(text.contains(&wanted), "{text}");
    }
    // Here, the first row is one like the others.
    let text = written(&[
        &["Ada", "2026-12-08", "2026-12-15"],
        &["Ben", "2026-12-09", "2026-12-16"],
    ]);
    assert!(text.contains("| A | B | C |"), "{text}");
}

#[test]
fn names_come_from_two_rows_or_are_letters() {
    let text = written(&[
        &["", "Plan", "", "Actual"],
        &["Port", "Ships", "Fees", "Ships", "Fees"],
        &["Kiel", "3", "10", "4", "12"],
    ]);
    assert!(
        text.contains("| Port | Plan Ships | Plan Fees | Actual Ships | Actual Fees |"),
        "{text}"
    );
    let text = written(&[
        &["Port", "Lead", "Q1", "", "Q2", "", "Total"],
        &["Port", "Lead", "Plan", "Actual", "Plan", "Actual", "Total"],
        &["Kiel", "Ada", "3", "10", "4", "12", "29"],
    ]);
    assert!(
        text.contains("| Port | Lead | Q1 Plan | Q1 Actual | Q2 Plan | Q2 Actual | Total |\n| --- |"),
        "{text}"
    );
    let text = written(&[&["1", "Kiel", "3"], &["2", "Riga", "5"]]);
    assert!(
        text.contains("| A | B | C |\n| --- | --- | --- |\n| 1 | Kiel | 3 |"),
        "{text}"
    );
    assert_eq!(letters(27), "AB");
}

#[test]
fn groups_of_columns_stay_apart_from_the_title() {
    let text = written(&[
        &["Members 2026"],
        &["Plot", "Plot holder", "", "Rent"],
        &["Plot", "Surname", "First name", "Size", "Paid on"],
        &["1", "Ito", "Emi", "250", "2026-03-02"],
        &["2", "Reyes", "Tom", "125", "2026-03-20"],
    ]);
    let wanted =
        "\nMembers 2026\n\nPlot ¦ Plot holder ¦ Rent\n\n| Plot | Surname | First name | Size | Paid on |\n";
    assert!(text.starts_with(wanted), "{text}");
    let text = written(&[
        &["Members", "", "", "2026-03-31"],
        &["Plot", "Surname", "First name", "Size"],
        &["1", "Ito", "Emi", "250"],
    ]);
    assert!(text.starts_with("\nMembers: 2026-03-31\n\n| Plot |"), "{text}");
}

#[test]
fn sections_continue_their_table_and_the_sums_of_an_invoice_are_lines() {
    let text = written(&[
        &["Item", "Hours", "Amount"],
        &["Rope", "2", "10"],
        &[],
        &["Repairs"],
        &["Sail", "3", "25"],
        &[],
        &["", "Net", "35"],
        &["", "Tax", "7"],
        &[],
        &["Plan"],
        &["Port", "2026", "2027"],
        &["Kiel", "4", "5"],
    ]);
    let wanted =
        "| Rope | 2 | 10 |\n| Repairs |\n| Sail | 3 | 25 |\n\nNet: 35\n\nTax: 7\n\n\nPlan\n\n| Port |";
    assert!(text.contains(wanted), "{text}");
}

#[test]
fn forms_and_notes_are_lines() {
    let text = written(&[
        &["Customer", "Kai Berg"],
        &["Date", "2024-03-09"],
        &["Contact", "office"],
    ]);
    assert_eq!(
        text,
        "\nCustomer: Kai Berg\n\nDate: 2024-03-09\n\nContact: office\n\n"
    );
}
