use std::io::{Cursor, Read, Write};

use super::{drawing, packed, relations};
use crate::archive::visit_xml;
use crate::{Kind, ReadError};

fn file(body: &str, parts: &[(&str, &[u8])]) -> Vec<u8> {
    let document = format!("<w:document><w:body>{body}</w:body></w:document>");
    packed(&[&[("word/document.xml", document.as_bytes())], parts].concat())
}

fn read(body: &str, parts: &[(&str, &[u8])]) -> (String, Vec<String>) {
    super::read(Kind::Docx, file(body, parts)).unwrap()
}

/// XML in which `{text}` is a run, and `{properties|text}` one with these properties.
fn runs(xml: &str) -> String {
    let pieces = xml.split(['{', '}']).enumerate().map(|(at, piece)| {
        let (properties, text) = piece.split_once('|').unwrap_or(("", piece));
        match at % 2 {
            0 => piece.to_owned(),
            _ => format!("<w:r><w:rPr>{properties}</w:rPr><w:t>{text}</w:t></w:r>"),
        }
    });
    String::from_iter(pieces)
}

fn paragraph(content: &str) -> String {
    format!("<w:p>{}</w:p>", runs(content))
}

/// A table of cells, each with its properties before `¦`.
fn table(rows: &[&[&str]]) -> String {
    let cell = |cell: &&str| {
        let (properties, content) = cell.split_once('¦').unwrap_or(("", cell));
        let content = if content.starts_with("<w:tbl") {
            content.to_owned()
        } else {
            paragraph(content)
        };
        format!("<w:tc><w:tcPr>{properties}</w:tcPr>{content}</w:tc>")
    };
    let rows = rows
        .iter()
        .map(|row| format!("<w:tr>{}</w:tr>", String::from_iter(row.iter().map(cell))));
    format!("<w:tbl>{}</w:tbl>", String::from_iter(rows))
}

const STYLES: &[u8] = b"<w:styles>\
    <w:style w:styleId='Up'><w:rPr><w:vertAlign w:val='superscript'/></w:rPr></w:style>\
    <w:style w:styleId='Mark'><w:basedOn w:val='Up'/></w:style>\
    <w:style w:styleId='Secret'><w:basedOn w:val='Secret'/><w:rPr><w:vanish/></w:rPr></w:style>\
    <w:style w:styleId='Kop1'><w:name w:val='heading 1'/><w:pPr><w:numPr><w:numId w:val='1'/></w:numPr></w:pPr></w:style>\
    <w:style w:styleId='Clause'><w:pPr><w:numPr><w:numId w:val='1'/></w:numPr></w:pPr></w:style>\
    <w:style w:styleId='Term'><w:basedOn w:val='Clause'/></w:style></w:styles>";

#[test]
fn runs_are_read_as_the_page_shows_them() {
    let field = |instruction: &str, result: &str| {
        format!(
            "<w:fldChar w:fldCharType='begin'/><w:instrText>{instruction}</w:instrText>{{0}}\
             <w:fldChar w:fldCharType='separate'/>{result}<w:fldChar w:fldCharType='end'/>"
        )
    };
    for (content, wanted) in [
        (
            "{4711}<w:r><w:ptab/></w:r>{2026}<w:r><w:tab/></w:r>{3}<w:r><w:br/></w:r>{4}",
            "4711\t2026\t3\n4",
        ),
        (
            "{5}<w:sym w:font='Symbol' w:char='F0B1'/>{2 }{<w:rFonts w:ascii='Symbol'/>|m}{m}",
            "5±2 μm",
        ),
        (
            "{5}<w:sym w:font='Webdings' w:char='F021'/>{2}<w:noBreakHyphen/>{3}",
            "5 2-3",
        ),
        (
            "{250}{<w:rStyle w:val='Mark'/>|1}{, 10}{<w:position w:val='6'/>|6}",
            "250¹, 10⁶",
        ),
        ("{<w:position w:val='6'/>|25}{<w:position w:val='7'/>|0}", "250"),
        ("{CO}{<w:vertAlign w:val='subscript'/>|2}", "CO₂"),
        ("{<w:strike/>|89}{<w:strike w:val='false'/>| 59}", "~~89~~ 59"),
        (
            "<w:del><w:r><w:delText>30</w:delText></w:r></w:del><w:ins>{14}</w:ins>{ days}",
            "~~30~~14 days",
        ),
        (
            "{<w:rPrChange><w:rPr><w:vanish/></w:rPr></w:rPrChange>|shown}",
            "shown",
        ),
        (&field("REF total", "{1,500}"), "1,500"),
        (
            &field("HYPERLINK \"https://example.org\"", "{fees}"),
            "[fees](https://example.org)",
        ),
        (
            "<w:fldChar w:fldCharType='begin'><w:ffData><w:checkBox><w:checked/></w:checkBox></w:ffData></w:fldChar>",
            "☒",
        ),
        (
            "<w:fldChar w:fldCharType='begin'/></w:p><w:p>{never ended}",
            "never ended",
        ),
        (
            "<w:sdt><w:sdtPr><w:alias w:val='Port'/></w:sdtPr><w:sdtContent>{Kiel}</w:sdtContent></w:sdt>",
            "Kiel",
        ),
        (
            "<w:ruby><w:rt>{とう}</w:rt><w:rubyBase>{東}</w:rubyBase></w:ruby>",
            "東(とう)",
        ),
        (
            "<w:pPr><w:framePr w:dropCap='drop'/></w:pPr>{T}</w:p><w:p>{ides}",
            "Tides",
        ),
        (
            "{Before}<mc:AlternateContent><mc:Choice><w:txbxContent><w:p>{Box}</w:p></w:txbxContent></mc:Choice>\
             <mc:Fallback><w:txbxContent><w:p>{Box}</w:p></w:txbxContent></mc:Fallback></mc:AlternateContent>{ it}",
            "Before it\n\nBox",
        ),
        (
            "{is }<m:oMath>{x=1}<m:f><m:num>{1}</m:num><m:den>{2}</m:den></m:f>{+}<m:rad><m:deg/><m:e>\
             <m:sSup><m:e>{b}</m:e><m:sup>{2}</m:sup></m:sSup>{-4}</m:e></m:rad></m:oMath>",
            "is x=1 1/2+√(b²-4)",
        ),
    ] {
        assert_eq!(
            read(&paragraph(content), &[("word/styles.xml", STYLES)]),
            (wanted.to_owned(), Vec::new())
        );
    }
}

#[test]
fn hidden_text_is_left_out_and_listed() {
    for content in [
        "{Open.}{<w:vanish/>| Sold out.}",
        "{Open.}{<w:rStyle w:val='Secret'/>| Sold out.}",
        "<w:pPr><w:pStyle w:val='Secret'/></w:pPr>{<w:vanish w:val='0'/>|Open.}{ Sold out.}",
    ] {
        let read = read(&paragraph(content), &[("word/styles.xml", STYLES)]);
        assert_eq!(read, ("Open.".to_owned(), vec!["hidden text".to_owned()]));
    }
}

#[test]
fn clauses_have_the_numbers_of_the_page() {
    let level = |at: u8, format: &str, pattern: &str, more: &str| {
        format!(
            "<w:lvl w:ilvl='{at}'><w:start w:val='1'/><w:numFmt w:val='{format}'/><w:lvlText w:val='{pattern}'/>{more}</w:lvl>"
        )
    };
    let numbering = format!(
        "<w:numbering><w:abstractNum w:abstractNumId='5'>{}{}{}{}</w:abstractNum><w:num w:numId='1'><w:abstractNumId w:val='5'/></w:num>\
         <w:num w:numId='2'><w:abstractNumId w:val='5'/><w:lvlOverride w:ilvl='0'><w:startOverride w:val='9'/></w:lvlOverride></w:num>\
         </w:numbering>",
        level(0, "upperRoman", "§ %1", ""),
        level(1, "decimal", "%1.%2", "<w:isLgl/><w:pStyle w:val='Clause'/>"),
        level(2, "lowerLetter", "(%3)", "<w:lvlRestart w:val='1'/>"),
        level(3, "bullet", "o", ""),
    );
    let styled = |style: &str, text: &str| format!("<w:pPr><w:pStyle w:val='{style}'/></w:pPr>{{{text}}}");
    let item = |list: u8, level: u8, mark: &str, content: &str| {
        paragraph(&format!(
            "<w:pPr><w:numPr><w:ilvl w:val='{level}'/><w:numId w:val='{list}'/></w:numPr><w:rPr>{mark}</w:rPr></w:pPr>{content}"
        ))
    };
    let body = [
        paragraph(&styled("Kop1", "Rent")),
        paragraph(&styled("Term", "Due")),
        item(1, 2, "", "{cash}"),
        item(1, 1, "<w:del/>", "<w:del>{Gone}</w:del>"),
        table(&[&[&styled("Clause", "Late")]]),
        item(1, 2, "", "{card}"),
        item(1, 3, "", "{any}"),
        item(0, 0, "", "{Plain}"),
        item(2, 0, "", "{End}"),
        item(2, 0, "", "{Last}"),
        item(1, 2, "", "{again}"),
    ];
    let (text, _) = read(
        &body.concat(),
        &[
            ("word/styles.xml", STYLES),
            ("word/numbering.xml", numbering.as_bytes()),
        ],
    );
    let wanted =
        "# § I Rent|1.1 Due|(a) cash|~~Gone~~|1.2 Late|(b) card|- any|Plain|§ IX End|§ X Last|(a) again";
    assert_eq!(text.replace("\n\n", "|"), wanted);
}

#[test]
fn headers_notes_and_footers_stand_as_on_the_page() {
    let note = |id: u8, text: &str| format!("<w:footnote w:id='{id}'>{}</w:footnote>", paragraph(text));
    let notes = format!(
        "<w:footnotes>{}{}{}</w:footnotes>",
        note(0, "{Line}"),
        note(4, "{Net}"),
        note(7, "{In May}")
    );
    let margin = |text: &str| format!("<w:hdr>{}</w:hdr>", paragraph(text)).into_bytes();
    let body = paragraph("{250}<w:footnoteReference w:id='7'/>{ berths}")
        + &table(&[
            &["{Port}", "{Fee}"],
            &["{Kiel}", "{10}<w:footnoteReference w:id='4'/>"],
        ])
        + "<w:sectPr><w:footerReference r:id='f'/><w:headerReference w:type='first' r:id='g'/><w:headerReference r:id='h'/></w:sectPr>";
    let related = relations(&[
        ("f", "footer", "f.xml"),
        ("g", "header", "g.xml"),
        ("h", "header", "h.xml"),
    ]);
    let parts = [
        ("word/_rels/document.xml.rels", related.as_slice()),
        ("word/footnotes.xml", notes.as_bytes()),
        ("word/f.xml", &margin("{Foot}")),
        ("word/g.xml", &margin("{Not on any page}")),
        ("word/h.xml", &margin("{Head}")),
    ];
    let wanted =
        "Head\n\n250¹ berths\n\n| Port | Fee |\n| --- | --- |\n| Kiel | 10 [Note: Net] |\n\n¹ In May\n\nFoot";
    assert_eq!(
        read(&body, &parts),
        (wanted.to_owned(), vec!["hidden text".to_owned()])
    );
}

#[test]
fn comments_stand_behind_their_paragraphs_or_in_their_cells() {
    let comments = runs(
        "<w:comments><w:comment w:id='0' w:author='Ada Berg' w:date='2026-05-14T09:30:00Z'>{Too dear?}</w:comment>\
         <w:comment w:id='1'>{No.}</w:comment><w:comment w:id='2'>{Lost.}</w:comment></w:comments>",
    );
    let on = |id: u8, words: &str| {
        format!(
            "<w:commentRangeStart w:id='{id}'/>{{{words}}}<w:commentRangeEnd w:id='{id}'/><w:commentReference w:id='{id}'/>"
        )
    };
    let body = paragraph(&format!("{{Dogs cost }}{}{{.}}", on(0, "12 €")))
        + &table(&[&["{Port}", "{Fee}"], &["{Kiel}", &on(1, "12.50")]]);
    let wanted = "Dogs cost 12 €.\n\nComment on “12 €” by Ada Berg (2026-05-14 09:30): Too dear?\n\n\
                  | Port | Fee |\n| --- | --- |\n| Kiel | 12.50 [Comment: No.] |\n\nComments:\n- Lost.";
    assert_eq!(
        read(&body, &[("word/comments.xml", comments.as_bytes())]).0,
        wanted
    );
}

#[test]
fn merged_cells_keep_their_columns_and_nested_tables_their_rows() {
    let inner = table(&[&["{Day}", "{Tide}"], &["{Monday}", "{high}"]]);
    let body = table(&[
        &["{Port}", "{Boat}", "{Fee}"],
        &[
            "<w:vMerge w:val='restart'/>¦{Kiel}",
            &table(&[&["{12}", "{250}"]]),
            "<w:vMerge w:val='restart'/>¦{40}",
        ],
        &["<w:vMerge/>¦", &inner, "<w:vMerge/>¦"],
        &["<w:gridSpan w:val='2'/>¦{Riga}", "{7}"],
    ]);
    let wanted = "| Port | Boat | Fee |\n| --- | --- | --- |\n| Kiel | 12; 250 | 40 |\n| Kiel |\n| Riga | | 7 |\n\n\
                  | Day | Tide |\n| --- | --- |\n| Monday | high |";
    assert_eq!(read(&body, &[]).0, wanted);
}

#[test]
fn inserted_files_are_read_by_their_readers() {
    let web_archive = b"MIME-Version: 1.0\r\nContent-Type: multipart/related; boundary=x\r\n\r\n--x\r\n\
        Content-Type: text/html; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<p>84 =E2=82=AC</p>\r\n--x--\r\n";
    let inserting = |name: &str, inserted: &[u8]| {
        let related = relations(&[("a", "aFChunk", name)]);
        file(
            "<w:altChunk r:id='a'/>",
            &[
                ("word/_rels/document.xml.rels", &related),
                (&format!("word/{name}"), inserted),
            ],
        )
    };
    let inner = file(&paragraph("{84 €}"), &[]);
    for (name, inserted) in [
        ("a.html", "<p>84 &euro;</p>".as_bytes()),
        ("a.mht", web_archive),
        ("a.rtf", br"{\rtf1\ansi 84 \'80}"),
        ("a.txt", "84 €".as_bytes()),
        ("a.docx", &inner),
    ] {
        assert_eq!(
            super::read(Kind::Docx, inserting(name, inserted)),
            Ok(("84 €".to_owned(), Vec::new())),
            "{name}"
        );
    }
    let deep = (0..4).fold(inner, |inner, _| inserting("a.docx", &inner));
    assert_eq!(
        super::read(Kind::Docx, deep),
        Ok((String::new(), vec!["an inserted file".to_owned()]))
    );
}

#[test]
fn objects_are_read_or_listed_with_the_text_of_their_preview() {
    let mut wrapper = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    let inner = file(&paragraph("<w:pPr><w:outlineLvl w:val='0'/></w:pPr>{Annex}"), &[]);
    wrapper
        .create_stream("Package")
        .unwrap()
        .write_all(&inner)
        .unwrap();
    let object = |id: &str, program: &str| {
        paragraph(&format!(
            "<w:object><v:shape><v:imagedata r:id='p'/></v:shape><o:OLEObject ProgID='{program}' r:id='{id}'/></w:object>"
        ))
    };
    let body = [
        paragraph("<w:pPr><w:pStyle w:val='Heading2'/></w:pPr>{Fees}"),
        object("a", "Word.Document.12"),
        object("b", "Visio.Drawing.11"),
        paragraph("<w:drawing><dgm:relIds r:dm='d'/><a:blip r:embed='i'/></w:drawing><w:subDoc r:id='s'/>"),
    ];
    let mut image = Cursor::new(Vec::new());
    image::GrayImage::new(300, 200)
        .write_to(&mut image, image::ImageFormat::Bmp)
        .unwrap();
    let targets = [
        ("a", "", "a.bin"),
        ("b", "", "b.bin"),
        ("p", "", "p.emf"),
        ("d", "", "d.xml"),
        ("i", "", "i.bmp"),
    ];
    let parts: [(&str, &[u8]); 6] = [
        ("word/_rels/document.xml.rels", &relations(&targets)),
        ("word/a.bin", &wrapper.into_inner().into_inner()),
        ("word/b.bin", b"\0\x01"),
        ("word/p.emf", &drawing(&[(0, 0, "Pier 4")])),
        (
            "word/d.xml",
            b"<dgm:pt><a:p><a:r><a:t>Unload</a:t></a:r></a:p></dgm:pt>",
        ),
        ("word/i.bmp", image.get_ref()),
    ];
    let (text, unread) = read(&body.concat(), &parts);
    assert_eq!(
        text,
        "## Fees\n\n# Annex\n\n## Fees\n\nPier 4\n\n- Unload\n\n(image)"
    );
    assert_eq!(
        unread,
        ["a linked subdocument", "an embedded object (Visio.Drawing.11)"]
    );
}

#[test]
fn parts_may_be_in_utf_16_and_have_other_names() {
    let document = format!("\u{feff}<w:document>{}</w:document>", paragraph("{Weiß}"));
    let document = Vec::from_iter(document.encode_utf16().flat_map(u16::to_le_bytes));
    let related = relations(&[("m", "officeDocument", "/word/document2.xml")]);
    let file = packed(&[("_rels/.rels", &related), ("word/document2.xml", &document)]);
    assert_eq!(super::read(Kind::Docx, file).unwrap().0, "Weiß");
}

#[test]
fn limits_and_damage_are_named() {
    let refusal =
        |document: &[u8]| super::read(Kind::Docx, packed(&[("word/document.xml", document)])).unwrap_err();
    let endless =
        |begin: &[u8]| visit_xml("a.xml", begin.chain(std::io::repeat(b' ')), |_| Ok(())).unwrap_err();
    assert_eq!(endless(b""), ReadError::Damaged("a.xml: no XML".to_owned()));
    assert_eq!(
        endless(b"<w:t>"),
        ReadError::TooLarge("128 MB of text".to_owned())
    );
    assert_eq!(
        refusal(&b"<w:p>".repeat(300)),
        ReadError::TooLarge("256 nested elements".to_owned())
    );
    assert!(matches!(
        refusal(b"<w:document><w:body><w:p/>"),
        ReadError::Damaged(_)
    ));
    let (text, unread) = read(&paragraph("{Rest}"), &[("word/styles.xml", b"<w:styles>")]);
    assert_eq!(
        (text.as_str(), unread[0].as_str()),
        ("Rest", "a damaged part (word/styles.xml)")
    );
}
