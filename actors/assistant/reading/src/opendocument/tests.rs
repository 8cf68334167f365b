#![allow(clippy::unwrap_used)]

use super::*;
use crate::archive::zipped;
use crate::flow::collected;

fn parts(files: &[(&str, &str)]) -> Result<Vec<Part>, ReadError> {
    let mut parts = Vec::new();
    read(zipped(files), 0, &mut |part| {
        parts.push(part);
        Ok(())
    })?;
    Ok(parts)
}

#[test]
fn a_text_is_read_with_its_notes_tables_and_footers() {
    let content = "<office:body><office:text>\
        <text:h text:outline-level=\"2\">Fees</text:h><text:p>Moor<text:s text:c=\"2\"/>here<text:note>\
        <text:note-citation>1</text:note-citation><text:note-body><text:p>not in May</text:p></text:note-body></text:note>.</text:p>\
        <table:table><table:table-row><table:table-cell><text:p>port</text:p></table:table-cell><table:table-cell><text:p>fee</text:p>\
        </table:table-cell></table:table-row><table:table-row><table:table-cell><text:p>Kiel</text:p></table:table-cell>\
        <table:table-cell><text:p>12.50</text:p></table:table-cell></table:table-row></table:table></office:text></office:body>";
    let styles =
        "<style:master-page><style:footer><text:p>Harbour office</text:p></style:footer></style:master-page>";
    let parts = parts(&[("content.xml", content), ("styles.xml", styles)]).unwrap();
    let wanted = "## Fees\n\nMoor here¹.\n\n| port | fee |\n| --- | --- |\n| Kiel | 12.50 |\n\n¹ not in May\n\nHarbour office";
    assert_eq!(parts, [Part::Text(wanted.to_owned())]);
}

#[test]
fn comments_have_their_places_authors_and_dates() {
    let comment = "<office:annotation office:name=\"1\"><dc:creator>Ada Berg</dc:creator><dc:date>2026-05-14T09:30:00.25</dc:date>\
                   <text:p>Too<text:s/>dear?</text:p></office:annotation>";
    let paragraph = format!("<text:p>Moor{comment} here<office:annotation-end office:name=\"1\"/>.</text:p>");
    let text = |content: &str| {
        let parts = parts(&[("content.xml", content)]).unwrap();
        let texts = parts.iter().map(|part| match part {
            Part::Text(text) => text.as_str(),
            _ => "",
        });
        texts.collect::<String>()
    };
    let slides = text(&format!(
        "<office:presentation><draw:page/><draw:page>{paragraph}</draw:page></office:presentation>"
    ));
    let wanted = "\n\nComments:\n- Comment on slide 2 by Ada Berg (2026-05-14 09:30): Too dear?";
    assert!(
        slides.contains("Moor here.") && slides.trim_end().ends_with(wanted),
        "{slides}"
    );
    // At a point, without words
    let point = format!("<text:p>Pay{comment} now.</text:p>");
    let read = text(&format!("<office:text>{paragraph}{point}</office:text>"));
    let wanted = "Moor here.\n\nComment on “here” by Ada Berg (2026-05-14 09:30): Too dear?\n\n\
                  Pay now.\n\nComment by Ada Berg (2026-05-14 09:30): Too dear?";
    assert_eq!(read, wanted);
    let row = |cells: [&str; 2]| {
        let cell = |text: &str| format!("<table:table-cell><text:p>{text}</text:p></table:table-cell>");
        format!("<table:table-row>{}</table:table-row>", cells.map(cell).concat())
    };
    let fee = format!("12.50{comment}");
    let rows = row(["Port", "Fee"]) + &row(["Kiel", &fee]);
    let table = format!("<table:table>{rows}</table:table>");
    let read = text(&format!("<office:text>{table}</office:text>"));
    let wanted = "| Kiel | 12.50 [Comment by Ada Berg (2026-05-14 09:30): Too dear?] |";
    assert!(read.contains(wanted), "{read}");
}

#[test]
fn footnotes_and_phonetic_guides_change_no_value() {
    let row = |port: &str, fee: &str| {
        format!(
            "<table:table-row><table:table-cell><text:p>{port}</text:p></table:table-cell><table:table-cell><text:p>{fee}</text:p>\
             </table:table-cell></table:table-row>"
        )
    };
    let tokyo = "<text:ruby><text:ruby-base>東京</text:ruby-base><text:ruby-text>とうきょう</text:ruby-text></text:ruby>";
    let note = "9.00<text:note><text:note-citation>1</text:note-citation><text:note-body><text:p>not in May</text:p></text:note-body>\
                </text:note>";
    let content = [
        "<style:style style:name=\"T1\" style:family=\"text\"><style:text-properties style:text-position=\"super 58%\"/></style:style><office:text><table:table>",
        &row("port", "fee"),
        &row("Kiel", "12.50<text:span text:style-name=\"T1\">1</text:span>"),
        &row(tokyo, note),
        "</table:table></office:text>",
    ];
    let parts = parts(&[("content.xml", &content.concat())]).unwrap();
    let Part::Text(text) = &parts[0] else {
        panic!("{parts:?}")
    };
    let wanted = "| port | fee |\n| --- | --- |\n| Kiel | 12.50¹ |\n| 東京 | 9.00 [Note: not in May] |";
    assert!(text.contains(wanted), "{text}");
}

#[test]
fn a_locked_file_is_refused() {
    let manifest = "<manifest:file-entry><manifest:encryption-data/></manifest:file-entry>";
    assert_eq!(
        parts(&[("META-INF/manifest.xml", manifest)]),
        Err(ReadError::Locked)
    );
}

fn seen(files: &[(&str, &str)]) -> (String, Vec<String>) {
    collected(|sink| read(zipped(files), 0, sink))
}

#[test]
fn clauses_have_the_numbers_of_their_styles() {
    let styles = "<outline-style name='Outline'><outline-level-style level='1' num-prefix='Part ' num-format='I'/></outline-style>
        <list-style name='L'><list-level-style-number level='1' num-prefix='§ ' num-format='1' start-value='3'/>
        <list-level-style-number level='2' num-suffix=')' num-format='a' display-levels='2'/><list-level-style-bullet level='3'/></list-style>
        <style name='Plain' family='paragraph' list-style-name=''/>";
    let content = "<h outline-level='1'>Fees</h>
        <list id='one' style-name='L'><list-item><p>Berths</p><p>More</p><list><list-item><p>Long</p></list-item></list></list-item></list>
        <h outline-level='1' style-name='Plain'>Aside</h>
        <list style-name='L' continue-numbering='true'><list-item><list><list-item><p>Short</p>
        <list><list-item><p>Dot</p></list-item></list></list-item></list></list-item></list>
        <list style-name='L'><list-header><p>Anew</p></list-header><list-item start-value='9'><p>Crane</p></list-item></list>
        <h outline-level='1'>Rules</h><list style-name='L' continue-list='one'><list-item><p>Noise</p></list-item></list>";
    let (text, _) = seen(&[("content.xml", content), ("styles.xml", styles)]);
    let wanted = "# Part I Fees|§ 3 Berths|More|3.a) Long|# Aside|3.b) Short|- Dot|Anew|§ 9 Crane|# Part II Rules|§ 4 Noise";
    assert_eq!(text.replace("\n\n", "|"), wanted);
}

#[test]
fn hidden_text_is_left_out_and_deleted_text_is_marked() {
    let styles = "<style name='Old' family='text'><text-properties text-line-through-style='solid'/></style>
        <style name='Secret' family='paragraph'><text-properties display='none'/></style>";
    let content = "<style name='T1' family='text' parent-style-name='Old'/><style name='P1' family='paragraph' parent-style-name='Secret'/>
        <tracked-changes><changed-region id='c'><deletion><change-info><p>Ada</p></change-info><p>two </p></deletion></changed-region></tracked-changes>
        <p>Pay <span style-name='T1'>89</span> 59 for <change change-id='c'/>three nights.</p><p style-name='P1'>Sold out.</p>
        <section display='none'><p>Draft</p></section><p>For <hidden-paragraph is-hidden='true'/>members</p>";
    let (text, unread) = seen(&[("content.xml", content), ("styles.xml", styles)]);
    assert_eq!(text, "Pay ~~89~~ 59 for ~~two~~ three nights.");
    assert_eq!(unread, ["hidden text"]);
}

#[test]
fn embedded_objects_are_read_or_listed() {
    let content = "<p>The fee is <draw:frame anchor-type='as-char'><draw:object href='./Object 1'/></draw:frame> euros<draw:frame>
        <draw:text-box><p>In a box</p></draw:text-box></draw:frame>.</p><p><draw:frame><draw:object-ole href='./Object 2'/></draw:frame></p>";
    let formula = "<math><semantics><mfrac><mn>9</mn><mi>L</mi></mfrac><annotation>9 over L</annotation></semantics></math>";
    let (text, unread) = seen(&[("content.xml", content), ("Object 1/content.xml", formula)]);
    assert_eq!(text, "The fee is 9/L euros.\n\nIn a box");
    assert_eq!(unread, ["an embedded object"]);
}

#[test]
fn slides_show_their_titles_footers_dates_and_master_pages() {
    let slide = |style: &str| {
        format!(
            "<draw:page style-name='{style}' master-page-name='Plain' use-footer-name='f' use-date-time-name='d'>
             <draw:frame class='title'><draw:text-box><p>Fees</p></draw:text-box></draw:frame></draw:page>"
        )
    };
    let declared = "<style name='bare' family='drawing-page'><drawing-page-properties display-footer='false' background-objects-visible='false'/></style>
        <footer-decl name='f'>Kai &amp; Sons</footer-decl><date-time-decl name='d' source='fixed'>May 2026</date-time-decl>";
    let styles = "<master-page name='Plain'><draw:frame class='title'><p>Click here</p></draw:frame>
        <draw:frame><p>Harbour <span>office</span> <page-number>7</page-number></p></draw:frame><notes><p>Notes</p></notes></master-page>";
    let content = declared.to_owned() + &slide("full") + &slide("bare");
    let (text, _) = seen(&[("content.xml", &content), ("styles.xml", styles)]);
    assert_eq!(
        text.replace("\n\n", "|"),
        "## Fees|Harbour office|May 2026|Kai & Sons|## Fees|May 2026"
    );
}
