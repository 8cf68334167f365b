use super::{drawing, packed, relations};
use crate::Kind;

/// The text of slides, each with its attributes and shapes. All have these relations.
fn read(
    slides: &[(&str, &str)],
    related: &[(&str, &str, &str)],
    parts: &[(&str, &[u8])],
) -> (String, Vec<String>) {
    let ids = Vec::from_iter((0..slides.len()).map(|at| (format!("s{at}"), format!("slide{}.xml", 9 - at))));
    let list = String::from_iter(
        ids.iter()
            .map(|(id, _)| format!("<p:sldId id='256' r:id='{id}'/>")),
    );
    let presentation = format!(
        "<p:presentation firstSlideNum='5'><p:sldIdLst>{list}</p:sldIdLst><p:sldSz cx='100' cy='60'/></p:presentation>"
    );
    let mut own = Vec::from_iter(ids.iter().map(|(id, path)| (id.as_str(), "slide", path.as_str())));
    own.push(("a", "authors", "authors.xml"));
    let mut files = vec![
        ("ppt/presentation.xml".to_owned(), presentation.into_bytes()),
        ("ppt/_rels/presentation.xml.rels".to_owned(), relations(&own)),
    ];
    for ((_, path), (attributes, shapes)) in ids.iter().zip(slides) {
        files.push((format!("ppt/{path}"), page(attributes, shapes, "")));
        files.push((format!("ppt/_rels/{path}.rels"), relations(related)));
    }
    let files = Vec::from_iter(files.iter().map(|(name, file)| (name.as_str(), file.as_slice())));
    let (text, unread) = super::read(Kind::Pptx, packed(&[&files, parts].concat())).unwrap();
    (text.replace("\n\n", "¶"), unread)
}

fn page(attributes: &str, shapes: &str, more: &str) -> Vec<u8> {
    format!("<p:sld {attributes}><p:cSld><p:spTree>{shapes}</p:spTree></p:cSld>{more}</p:sld>").into_bytes()
}

fn shape(placeholder: &str, left: i64, body: &str) -> String {
    format!(
        "<p:sp><p:nvSpPr><p:nvPr>{placeholder}</p:nvPr></p:nvSpPr><p:spPr><a:xfrm><a:off x='{left}' y='0'/><a:ext cx='50' cy='9'/>\
         </a:xfrm></p:spPr><p:txBody>{body}</p:txBody></p:sp>"
    )
}

fn paragraph(settings: &str, text: &str) -> String {
    format!("<a:p>{settings}<a:r><a:t>{text}</a:t></a:r></a:p>")
}

#[test]
fn slides_show_their_titles_numbers_and_runs() {
    let runs = "<a:p><a:r><a:rPr strike='sngStrike'/><a:t>300</a:t></a:r><a:r><a:t> 250</a:t></a:r>\
                <a:r><a:rPr baseline='30000'/><a:t>1</a:t></a:r><a:br/><a:r><a:rPr><a:hlinkClick r:id='l'/></a:rPr><a:t>Map</a:t></a:r></a:p>\
                <a:p><a:fld type='slidenum'><a:t>‹#›</a:t></a:fld></a:p><a:p><a:fld type='datetime1'><a:t>4/3/2026</a:t></a:fld></a:p>";
    let first = shape("", 0, runs) + &shape("<p:ph type='title'/>", 0, &paragraph("", "Berths"));
    let second = shape("", 0, &paragraph("", "Old")).replace("<p:nvPr>", "<p:cNvPr hidden='1'/><p:nvPr>");
    let (text, unread) = read(
        &[("", &first), ("show='0'", &second)],
        &[("l", "hyperlink", "https://example.org/a")],
        &[],
    );
    let wanted = "## Slide 1¶# Berths¶~~300~~ 250¹\n[Map](https://example.org/a)¶5¶4/3/2026\u{c}## Slide 2 (hidden)\u{c}";
    assert_eq!((text.as_str(), unread), (wanted, vec!["hidden text".to_owned()]));
}

#[test]
fn slides_inherit_numbers_and_texts_from_layouts_and_masters() {
    let body = "<p:ph idx='1'/>";
    let below = "<a:pPr lvl='1'/>";
    let numbered =
        "<a:lstStyle><a:lvl1pPr><a:buAutoNum type='arabicPeriod' startAt='3'/></a:lvl1pPr></a:lstStyle>";
    let layout = [
        shape(body, 0, &format!("{numbered}{}", paragraph("", "Click to edit"))),
        shape("", 0, &paragraph("", "Harbour office")),
        shape("", 120, &paragraph("", "Use large letters")),
    ];
    let long = "Only for members. ".repeat(20);
    let styles = "<p:txStyles><p:bodyStyle><a:lvl2pPr><a:buAutoNum type='alphaLcParenBoth'/></a:lvl2pPr></p:bodyStyle></p:txStyles>";
    let items = [
        ("", "Moor"),
        (below, "bow"),
        (below, "stern"),
        ("", "Pay"),
        (below, "cash"),
        ("<a:pPr><a:buChar/></a:pPr>", "Rest"),
    ];
    let items = shape(
        body,
        0,
        &String::from_iter(items.map(|(settings, text)| paragraph(settings, text))),
    );
    let parts: [(&str, &[u8]); 3] = [
        ("ppt/layout.xml", &page("", &layout.concat(), "")),
        (
            "ppt/_rels/layout.xml.rels",
            &relations(&[("m", "slideMaster", "master.xml")]),
        ),
        (
            "ppt/master.xml",
            &page("", &shape("", 0, &paragraph("", &long)), styles),
        ),
    ];
    let (text, _) = read(
        &[("showMasterSp='0'", &items), ("", ""), ("", "")],
        &[("l", "slideLayout", "layout.xml")],
        &parts,
    );
    let wanted = [
        "## Slide 1¶3. Moor¶(a) bow¶(b) stern¶4. Pay¶(a) cash¶- Rest",
        &format!("## Slide 2¶Harbour office¶{}", long.trim()),
        // Long texts are not repeated.
        "## Slide 3¶Harbour office",
    ];
    assert_eq!(Vec::from_iter(text.split_terminator('\u{c}')), wanted);
}

#[test]
fn notes_and_comments_follow_their_slide() {
    let comments = b"<p188:cmLst><p188:cm authorId='{A}' created='2026-05-15T10:00:00.000'><p188:replyLst><p188:reply authorId='{B}'>\
        <a:p><a:t>In May.</a:t></a:p></p188:reply></p188:replyLst><a:p><a:t>When</a:t></a:p><a:p><a:t>exactly?</a:t></a:p></p188:cm></p188:cmLst>";
    let parts: [(&str, &[u8]); 3] = [
        (
            "ppt/authors.xml",
            b"<p188:authorLst><p188:author id='{A}' name='Ada Berg'/></p188:authorLst>",
        ),
        ("ppt/comments.xml", comments),
        (
            "ppt/notes.xml",
            &page("", &shape("", 0, &paragraph("", "Speak slowly.")), ""),
        ),
    ];
    let (text, _) = read(
        &[("", "")],
        &[
            ("c", "comments", "comments.xml"),
            ("n", "notesSlide", "notes.xml"),
        ],
        &parts,
    );
    let wanted = "## Slide 1¶Notes:\nSpeak slowly.¶Comments:\n- Comment on slide 1 by Ada Berg (2026-05-15 10:00): When exactly?\n\
                  - Comment on slide 1: In May.\u{c}";
    assert_eq!(text, wanted);
}

#[test]
fn tables_charts_and_objects_are_read() {
    let cell = |merged: &str, text: &str| {
        format!(
            "<a:tc {merged}><a:txBody>{}</a:txBody></a:tc>",
            paragraph("", text)
        )
    };
    let rows = [
        [("", "Port"), ("", "Fee")],
        [("rowSpan='2'", "Kiel"), ("", "4")],
        [("vMerge='1'", "Riga"), ("", "7")],
    ];
    let rows = rows.map(|row| {
        format!(
            "<a:tr>{}</a:tr>",
            row.map(|(merged, text)| cell(merged, text)).concat()
        )
    });
    let shapes = format!(
        "<a:tbl>{}</a:tbl><c:chart r:id='c'/><p:oleObj spid='s1' name='Plan' r:id='o'/>",
        rows.concat()
    );
    let chart = b"<c:chartSpace><c:title><c:tx><c:rich><a:p><a:r><a:t>Use</a:t></a:r></a:p></c:rich></c:tx></c:title><c:ser>\
        <c:tx><c:v>Kiel</c:v></c:tx><c:cat><c:formatCode>m/d/yyyy</c:formatCode><c:pt idx='0'><c:v>46085</c:v></c:pt>\
        <c:pt idx='1'><c:v>46086</c:v></c:pt></c:cat><c:val><c:formatCode>0%</c:formatCode><c:pt idx='1'><c:v>0.57499999999999996</c:v></c:pt>\
        </c:val></c:ser></c:chartSpace>";
    let parts: [(&str, &[u8]); 4] = [
        ("ppt/chart.xml", chart),
        (
            "ppt/old.vml",
            b"<xml><v:shape id='s1'><v:imagedata o:relid='p'/></v:shape></xml>",
        ),
        ("ppt/_rels/old.vml.rels", &relations(&[("p", "image", "p.emf")])),
        ("ppt/p.emf", &drawing(&[(0, 0, "Pier 4")])),
    ];
    let related = [
        ("c", "chart", "chart.xml"),
        ("o", "oleObject", "file:///plan.vsd"),
        ("v", "vmlDrawing", "old.vml"),
    ];
    let (text, unread) = read(&[("", &shapes)], &related, &parts);
    let wanted = "## Slide 1¶| Port | Fee |\n| --- | --- |\n| Kiel | 4 |\n| Kiel | 7 |¶\
                  Use¶| | Kiel |\n| --- | --- |\n| 2026-03-04 | |\n| 2026-03-05 | 57.5% |¶Pier 4\u{c}";
    assert_eq!(text, wanted);
    assert_eq!(unread, ["an embedded object (Plan)", "hidden text"]);
}
