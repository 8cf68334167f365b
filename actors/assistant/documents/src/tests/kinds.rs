//! Each kind of file is read, answers a question and is cited. `docs/documents.md` names each kind.

use std::io::{Cursor, Write};

use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::*;

const DOCS: &str = include_str!("../../../../../docs/documents.md");
const FEE: &str = "The mooring fee is 12.50 euros a day.";
const FEE_QUESTION: &str = "How much is the mooring fee?";
const TABLE_QUESTION: &str = "What is the fee in Kiel?";

struct Case {
    /// As the manual names it.
    kind: &'static str,
    name: &'static str,
    file: Vec<u8>,
    question: &'static str,
    answer: &'static str,
    citation: &'static str,
}

fn case(
    kind: &'static str,
    name: &'static str,
    file: impl Into<Vec<u8>>,
    [question, answer, citation]: [&'static str; 3],
) -> Case {
    Case {
        kind,
        name,
        file: file.into(),
        question,
        answer,
        citation,
    }
}

fn open_document(kind: &str, content: &str) -> Vec<u8> {
    let media_type = format!("application/vnd.oasis.opendocument.{kind}");
    let content = format!("<office:body>{content}</office:body>");
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    for (name, content) in [("mimetype", media_type), ("content.xml", content)] {
        archive.start_file(name, options).unwrap();
        archive.write_all(content.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

fn sheet(rows: &[[&str; 2]]) -> String {
    let cell = |text: &&str| format!("<table:table-cell><text:p>{text}</text:p></table:table-cell>");
    let row = |cells: &[&str; 2]| {
        let cells: String = cells.iter().map(cell).collect();
        format!("<table:table-row>{cells}</table:table-row>")
    };
    let rows: String = rows.iter().map(row).collect();
    format!("<office:spreadsheet><table:table table:name=\"Fees\">{rows}</table:table></office:spreadsheet>")
}

fn scan() -> Vec<u8> {
    let mut file = Cursor::new(Vec::new());
    let picture = image::RgbImage::new(2, 1);
    picture.write_to(&mut file, image::ImageFormat::Png).unwrap();
    file.into_inner()
}

/// Files that hold a text.
fn texts() -> Vec<Case> {
    let fee = |citation| [FEE_QUESTION, "12.50 euros a day", citation];
    vec![
        case(
            "PDF",
            "contract.pdf",
            CONTRACT,
            [
                "How many days of notice are there?",
                "ninety days' notice",
                "contract.pdf, page 2",
            ],
        ),
        case(
            "DOCX",
            "handbook.docx",
            include_bytes!("../../../reading/samples/handbook.docx"),
            [
                "How many days of holiday are there?",
                "28 days of holiday",
                "Holidays)",
            ],
        ),
        case(
            "PPTX",
            "ferry.pptx",
            include_bytes!("../../../reading/samples/ferry.pptx"),
            ["When does the first ferry leave?", "5:40", "ferry.pptx, page 1"],
        ),
        case(
            "DOC",
            "fees.doc",
            include_bytes!("../../../reading/samples/fees.doc"),
            fee("fees.doc (Fees)"),
        ),
        case(
            "PPT",
            "fees.ppt",
            include_bytes!("../../../reading/samples/fees.ppt"),
            fee("fees.ppt, page 1"),
        ),
        case(
            "ODT",
            "fees.odt",
            open_document(
                "text",
                &format!(
                    "<office:text><text:h text:outline-level=\"1\">Fees</text:h><text:p>{FEE}</text:p></office:text>"
                ),
            ),
            fee("fees.odt (Fees)"),
        ),
        case(
            "ODP",
            "fees.odp",
            open_document(
                "presentation",
                &format!(
                    "<office:presentation><draw:page draw:name=\"Fees\"><text:p>{FEE}</text:p></draw:page></office:presentation>"
                ),
            ),
            fee("fees.odp, page 1 (Fees)"),
        ),
        case(
            "RTF",
            "fees.rtf",
            format!("{{\\rtf1 {FEE}\\par}}"),
            fee("fees.rtf"),
        ),
        case(
            "HTML",
            "fees.html",
            format!("<!doctype html><h1>Fees</h1><p>{FEE}</p>"),
            fee("fees.html (Fees)"),
        ),
        case(
            "Markdown",
            "fees.md",
            format!("# Fees\n\n{FEE}\n"),
            fee("fees.md (Fees)"),
        ),
        case("text", "fees.txt", FEE, fee("fees.txt")),
        case(
            "EML",
            "fees.eml",
            format!("Subject: Fees\r\nFrom: Ada <ada@example.com>\r\n\r\n{FEE}\r\n"),
            fee("fees.eml (Fees)"),
        ),
        case(
            "images",
            "keeper.png",
            scan(),
            ["When does the keeper retire?", "October", "keeper.png"],
        ),
    ]
}

/// Files that hold a table.
fn tables() -> Vec<Case> {
    let fee = |citation| [TABLE_QUESTION, "Fee: 12.5", citation];
    vec![
        case(
            "XLSX",
            "harvest.xlsx",
            include_bytes!("../../../reading/samples/harvest.xlsx"),
            [
                "How many tons of apples are from Altes Land?",
                "Tons: 312",
                "harvest.xlsx, page 1 (Apples)",
            ],
        ),
        case(
            "XLS",
            "fees.xls",
            include_bytes!("../../../reading/samples/fees.xls"),
            fee("fees.xls, page 1 (Fees)"),
        ),
        case(
            "ODS",
            "fees.ods",
            open_document(
                "spreadsheet",
                &sheet(&[["Port", "Fee"], ["Kiel", "12.50"], ["Riga", "9.25"]]),
            ),
            fee("fees.ods, page 1 (Fees)"),
        ),
        case(
            "CSV",
            "fees.csv",
            "Port,Fee\nKiel,12.50\nRiga,9.25\n",
            fee("fees.csv"),
        ),
        case(
            "TSV",
            "fees.tsv",
            "Port\tFee\nKiel\t12.50\nRiga\t9.25\n",
            fee("fees.tsv"),
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_file_is_read_asked_and_cited() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    for case in texts().into_iter().chain(tables()) {
        let document = bed.add(case.name, &case.file, None, &ada).await;
        assert_eq!(document.status, DocumentStatus::Ready, "{document:?}");
        let answer = bed.ask(document.id, case.question, &ada).await;
        assert!(
            answer.contains(case.answer) && answer.contains(case.citation),
            "{}: {answer}",
            case.name
        );
        assert!(DOCS.contains(case.kind), "docs/documents.md lacks {}", case.kind);
    }
    bed.root.shutdown().await;
}
