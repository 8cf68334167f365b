use crate::archive::zipped;
use crate::tables::cell_value::value_of;
use crate::workbook::tests::{summing, text, unread};

const RELATION: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

fn relations(targets: &[(&str, &str, &str)]) -> String {
    let relation = |(id, kind, target): &(&str, &str, &str)| {
        format!("<Relationship Id=\"{id}\" Type=\"{RELATION}/{kind}\" Target=\"{target}\"/>")
    };
    format!(
        "<Relationships>{}</Relationships>",
        targets.iter().map(relation).collect::<String>()
    )
}

/// A workbook whose sheet has these cells, and refers to files of these kinds.
fn with_attached(cells: &str, attached: &[(&str, &str)]) -> Vec<u8> {
    let targets: Vec<_> = attached.iter().map(|(kind, _)| (*kind, *kind, *kind)).collect();
    let of_workbook = relations(&[("r1", "worksheet", "/s.xml"), ("r2", "person", "/person")]);
    let of_sheet = relations(&targets);
    let own = [
        ("xl/workbook.xml", "<sheet name=\"Fees\" r:id=\"r1\"/>"),
        ("xl/_rels/workbook.xml.rels", &of_workbook),
        ("s.xml", cells),
        ("_rels/s.xml.rels", &of_sheet),
    ];
    zipped(&[&own, attached].concat())
}

/// Rows with a name and a number, below a header.
fn amounts(cells: &[&str]) -> String {
    let row = |cell: &&str| format!("<row><c t=\"str\"><v>Kiel</v></c>{cell}</row>");
    let header = "<row><c t=\"str\"><v>Port</v></c><c t=\"str\"><v>Fee</v></c></row>";
    header.to_owned() + &cells.iter().map(row).collect::<String>()
}

/// A workbook with one sheet. Its elements have a prefix, as .NET programs write them.
fn workbook(properties: &str, cells: &str, merged: &str) -> Vec<u8> {
    let files = [
        (
            "xl/workbook.xml",
            format!("<x:workbook><x:workbookPr {properties}/><x:sheets><x:sheet name=\"Fees\" r:id=\"r1\"/></x:sheets></x:workbook>"),
        ),
        (
            "xl/_rels/workbook.xml.rels",
            relations(&[
                ("r1", "worksheet", "worksheets/sheet1.xml"),
                ("r2", "styles", "styles.xml"),
                ("r3", "sharedStrings", "/xl/sharedStrings.xml"),
            ]),
        ),
        (
            "xl/styles.xml",
            "<x:styleSheet><x:numFmts><x:numFmt numFmtId=\"164\" formatCode=\"0.0%\"/></x:numFmts><x:cellStyleXfs>\
             <x:xf numFmtId=\"9\"/></x:cellStyleXfs><x:cellXfs><x:xf numFmtId=\"0\"/><x:xf numFmtId=\"164\"/>\
             <x:xf numFmtId=\"14\"/></x:cellXfs></x:styleSheet>"
                .to_owned(),
        ),
        (
            "xl/sharedStrings.xml",
            "<x:sst><x:si><x:t>東京</x:t><x:rPh sb=\"0\" eb=\"2\"><x:t>トウキョウ</x:t></x:rPh></x:si>\
             <x:si><x:r><x:t>R&amp;</x:t></x:r><x:r><x:t>D</x:t></x:r></x:si><x:si><x:r><x:t>9.25</x:t></x:r><x:r><x:rPr>\
             <x:vertAlign val=\"superscript\"/></x:rPr><x:t>1</x:t></x:r></x:si></x:sst>"
                .to_owned(),
        ),
        (
            "xl/worksheets/sheet1.xml",
            format!("<x:worksheet><x:sheetData>{cells}</x:sheetData><x:mergeCells>{merged}</x:mergeCells></x:worksheet>"),
        ),
        (
            "xl/worksheets/_rels/sheet1.xml.rels",
            relations(&[("r1", "comments", "../comments1.xml"), ("r2", "drawing", "../drawings/drawing1.xml")]),
        ),
        (
            "xl/comments1.xml",
            "<comments><commentList><comment ref=\"A2\"><text><r><t>new in May</t></r></text></comment></commentList></comments>"
                .to_owned(),
        ),
        (
            "xl/drawings/drawing1.xml",
            "<xdr:wsDr><a:p><a:r><a:t>Valid until </a:t></a:r><a:r><a:t>June</a:t></a:r></a:p></xdr:wsDr>".to_owned(),
        ),
    ];
    zipped(&files.each_ref().map(|(name, xml)| (*name, xml.as_str())))
}

#[test]
fn sheets_are_read_as_people_see_them() {
    let cells = "<x:row r=\"1\"><x:c r=\"A1\" t=\"inlineStr\"><x:is><x:t>where</x:t></x:is></x:c><x:c t=\"inlineStr\"><x:is><x:t>share</x:t></x:is></x:c>\
                 <x:c t=\"str\"><x:v>since</x:v></x:c></x:row>\
                 <x:row r=\"2\"><x:c r=\"A2\" t=\"s\"><x:v>0</x:v></x:c><x:c r=\"B2\" s=\"1\"><x:v>0.125</x:v></x:c><x:c r=\"C2\" s=\"2\"><x:v>43898</x:v></x:c></x:row>\
                 <x:row r=\"3\"><x:c r=\"A3\" t=\"s\"><x:v>1</x:v></x:c><x:c r=\"C3\" s=\"2\"><x:f>C2</x:f><x:v>43898</x:v></x:c></x:row>";
    let wanted = "## Fees\n\n| where | share | since |\n| --- | --- | --- |\n| 東京 [Comment: new in May] | 12.5% | 2024-03-09 |\n\
                  | R&D | | 2024-03-09 |\n\nValid until June\n";
    assert_eq!(text(workbook("date1904=\"1\"", cells, "")), wanted);
}

#[test]
fn formula_without_a_stored_value_is_shown() {
    let cells = "<row r=\"1\"><c t=\"str\"><v>planned</v></c><c t=\"str\"><v>spent</v></c><c t=\"str\"><v>left</v></c></row>\
                 <row r=\"2\"><c><v>9</v></c><c><v>4</v></c><c><f>A2-B2</f><v></v></c></row>\
                 <row r=\"3\"><c><v>7</v></c><c><v>4</v></c><c><f>A3-B3</f><v>3</v></c></row>\
                 <row r=\"4\"><c><v>8</v></c><c><v>4</v></c><c t=\"str\"><f>IF(A4&gt;9,1,&quot;&quot;)</f><v></v></c></row>";
    let text = text(workbook("", cells, ""));
    let wanted = "| planned | spent | left |\n| --- | --- | --- |\n| 9 [Comment: new in May] | 4 | =A2-B2 |\n| 7 | 4 | 3 |\n| 8 | 4 |\n";
    assert!(text.contains(wanted), "{text}");
}

#[test]
fn merged_cells_stand_beside_each_of_their_rows() {
    let cell = |place: &str, text: &str| format!("<c r=\"{place}\" t=\"str\"><v>{text}</v></c>");
    let rows = [["region", "port"], ["north", "Kiel"], ["", "Riga"]];
    let rows = (1..).zip(rows).map(|(row, [region, port])| {
        format!(
            "<row r=\"{row}\">{}{}</row>",
            cell(&format!("A{row}"), region),
            cell(&format!("B{row}"), port)
        )
    });
    let text = text(workbook(
        "",
        &rows.collect::<String>(),
        "<mergeCell ref=\"A2:A3\"/>",
    ));
    let wanted = "| north [Comment: new in May] | Kiel |\n| north | Riga |";
    assert!(text.contains(wanted), "{text}");
}

#[test]
fn numbers_with_comments_and_footnotes_keep_their_values() {
    let cells = "<row r=\"1\"><c t=\"str\"><v>Fee</v></c><c t=\"str\"><v>Port</v></c></row>\
                 <row r=\"2\"><c><v>12.5</v></c><c t=\"str\"><v>Kiel</v></c></row>\
                 <row r=\"3\"><c t=\"s\"><v>2</v></c><c t=\"str\"><v>Riga</v></c></row>\
                 <row r=\"4\"><c><v>10</v></c><c t=\"str\"><v>Oslo</v></c></row>";
    let text = text(workbook("", cells, ""));
    let wanted = "| 12.5 [Comment: new in May] | Kiel |\n| 9.25¹ | Riga |\n| 10 | Oslo |\n";
    assert!(text.contains(wanted), "{text}");
    let values = ["12.5 [Comment: new in May]", "9.25¹"].map(|cell| value_of(cell).to_string());
    assert_eq!(values, ["12.5", "9.25"]);
}

#[test]
fn comments_have_their_authors_and_dates() {
    let thread = "<ThreadedComments><threadedComment ref=\"A2\" dT=\"2026-05-14T09:30:47.32\" personId=\"{A}\" id=\"{1}\">\
                  <text>Too dear?</text></threadedComment><threadedComment ref=\"A2\" dT=\"2026-05-15T10:00:00.00\" personId=\"{B}\" \
                  parentId=\"{1}\"><text>No.</text></threadedComment></ThreadedComments>";
    let notes = "<comments><authors><author>tc={1}</author><author>Olga Brink</author></authors><commentList>\
                 <comment ref=\"A2\" authorId=\"0\"><text><t>[Threaded comment]</t></text></comment>\
                 <comment ref=\"C9\" authorId=\"1\"><text><r><t>Olga Brink:</t></r><r><t>\nnew in May</t></r></text></comment>\
                 </commentList></comments>";
    let people =
        "<person id=\"{A}\" displayName=\"Ada Berg\"/><person id=\"{B}\" displayName=\"Omar Reiss\"/>";
    let attached = [
        ("threadedComment", thread),
        ("comments", notes),
        ("person", people),
    ];
    let text = text(with_attached(&amounts(&["<c><v>9</v></c>"]), &attached));
    let wanted = "| Kiel [Comment by Ada Berg (2026-05-14 09:30): Too dear?] [Comment by Omar Reiss (2026-05-15 10:00): No.] | 9 |";
    assert!(
        text.contains(wanted) && text.ends_with("- Comment on C9 by Olga Brink: new in May"),
        "{text}"
    );
}

#[test]
fn comment_on_an_empty_cell_stands_below_the_sheet() {
    let cells =
        "<row r=\"1\"><c t=\"str\"><v>port</v></c></row><row r=\"3\"><c t=\"str\"><v>Kiel</v></c></row>";
    let text = text(workbook("", cells, ""));
    let wanted = "Valid until June\n\n\nComments:\n- Comment on A2: new in May";
    assert!(text.ends_with(wanted), "{text}");
}

#[test]
fn shared_formulas_sum_up_each_of_their_columns() {
    let cells = amounts(&[
        "<c><v>1</v></c><c><v>10</v></c>",
        "<c><v>2</v></c><c><f t=\"shared\" si=\"0\">B3*10</f><v>20</v></c>",
        "<c><f t=\"shared\" si=\"1\">SUM(B2:B3)</f><v>3</v></c><c><f t=\"shared\" si=\"1\"/><v>30</v></c>",
        "<c><v>4</v></c><c><f t=\"shared\" si=\"0\"/><v>40</v></c>",
    ]);
    assert_eq!(summing(&text(with_attached(&cells, &[]))), ["3", "30"]);
}

#[test]
fn totals_of_tables_and_pivot_tables_are_marked() {
    let cells = [3, 1, 2, 5, 4, 4, 12].map(|number| format!("<c><v>{number}</v></c>"));
    let cells = amounts(&cells.each_ref().map(String::as_str));
    // The second group is collapsed.
    let pivot = "<location ref=\"A1:B8\" firstDataRow=\"1\"/><rowItems><i><x/></i><i r=\"1\"><x/></i><i r=\"1\"><x v=\"1\"/></i>\
                 <i><x v=\"1\"/></i><i><x v=\"2\"/></i><i r=\"1\"><x/></i><i t=\"grand\"><x/></i></rowItems><colItems><i/></colItems>";
    assert_eq!(
        summing(&text(with_attached(&cells, &[("pivotTable", pivot)]))),
        ["3", "4", "12"]
    );
    let table = "<table ref=\"A1:B8\" totalsRowCount=\"1\"/>";
    assert_eq!(summing(&text(with_attached(&cells, &[("table", table)]))), ["12"]);
}

#[test]
fn merged_amount_counts_once() {
    let cells =
        amounts(&["<c><v>90</v></c><c><v>1</v></c>", "<c/><c><v>2</v></c>"]) + "<mergeCell ref=\"B2:B3\"/>";
    let text = text(with_attached(&cells, &[]));
    assert!(text.contains("| Kiel | 90 | 1 |\n| Kiel | | 2 |"), "{text}");
}

#[test]
fn parts_that_are_not_read_are_listed() {
    let of_drawing = relations(&[("r1", "chart", "chart"), ("r2", "image", "logo.png")]);
    let attached = [
        ("oleObject", ""),
        ("drawing", ""),
        ("_rels/drawing.rels", &of_drawing),
        ("chart", "<c:numLit/>"),
    ];
    let damaged = amounts(&[]) + "<row><c";
    let wanted = [
        "a picture",
        "an embedded object",
        "the data of a chart",
        "the rest of a damaged sheet",
    ];
    assert_eq!(unread(with_attached(&damaged, &attached)), wanted);
}

#[test]
fn escaped_characters_are_read() {
    assert_eq!(
        super::unescaped("a_x000D_b _x005F_x0041_ max_x"),
        "a b _x0041_ max_x"
    );
}
