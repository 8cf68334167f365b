use super::read;
use crate::flow::collected;

/// The text of a file, with "¶" between paragraphs.
fn text(file: &str) -> String {
    collected(|sink| read(file.as_bytes(), sink))
        .0
        .replace("\n\n", "¶")
}

#[test]
fn words_are_read_in_their_encodings() {
    let file = r"{\rtf1\ansi\ansicpg1252{\fonttbl{\f0\fnil\fcharset0 Arial;}{\f1\fnil\fcharset204 Arial;}{\f2\fcharset128 Gothic;}}{\colortbl;\red0;}
{\*\generator Riched20;}\f0\b Fees\b0\par Caf\'e9 \u8364?12.50\line a day\par{\f1\'cf\'f0\'e8\'f7\'e0\'eb} {\f2\'95\\}\par
\u-10179?\u-8704?\{x\}{\uc0\u916}{\upr{?}{\*\ud{\u937\'3f}}}\par}";
    assert_eq!(text(file), "Fees¶Café €12.50\na day¶Причал 表¶😀{x}ΔΩ");
    assert_eq!(text(r"{\rtf1\pca Wei\'e1}"), "Weiß");
    assert_eq!(
        text(r"{\rtf1{\fonttbl{\f1\fcharset2 Symbol;}}5 {\f1 m}g}"),
        "5 μg"
    );
}

#[test]
fn runs_are_read_as_they_are_seen() {
    let file = r"{\rtf1{\strike 89} {\deleted 70} 59\up6 1\up0  for 10{\super\u8722?\u51?} H{\sub 2}O\v  Sold out.\v0  12\tab 30}";
    let (text, unread) = collected(|sink| read(file.as_bytes(), sink));
    assert_eq!(text, "~~89 70~~ 59¹ for 10⁻³ H₂O 12\u{2003}30");
    assert_eq!(unread, ["hidden text"]);
}

#[test]
fn parts_of_a_page_are_in_their_order() {
    let file = r"{\rtf1{\footer Office {\field{\*\fldinst PAGE}{\fldrslt 7}}\par}{\header Contract\par}{\headerf Contract\par}
\pard\outlinelevel1{\listtext\pard\plain \'a7 2\tab}Fees\par\pard{\pntext\'b7\tab}Pay 140{\super\chftn}{\footnote\pard\chftn  Not in May.}
{\shp{\*\shpinst{\sp{\sn a}{\sv 1}}{\shptxt In a box\par}}{\shprslt Again}} by {\field{\*\fldinst DATE}{\fldrslt Monday}}.\par}";
    assert_eq!(
        text(file),
        "Contract¶## § 2 Fees¶- Pay 140¹ by Monday.¶In a box¶¹ Not in May.¶Office"
    );
}

#[test]
fn styles_make_headings_and_phonetic_guides_are_left_out() {
    let file = r"{\rtf1{\stylesheet{Normal;}{\s1 heading 2;}{\*\cs2 Mark;}}\pard\s1 Fees\par
\pard{\field{\*\fldinst EQ \\o\\ad(\\s\\up 10(kiil),Kiel)}{\fldrslt}}\par}";
    assert_eq!(text(file), "## Fees¶Kiel");
}

#[test]
fn equations_and_objects_are_read_or_listed() {
    let file = r"{\rtf1 So {\mmath{\*\moMath{\mr F=}{\mf{\mfPr{\mctrlPr}}{\mnum{\mr a+1}}{\mden{\mr 2}}}}{\mmathPict x}}.
{\object{\*\objdata 01}{\result  Shown.}}{\object{\*\objdata 01}{\result{\pict 02}}}}";
    let (text, unread) = collected(|sink| read(file.as_bytes(), sink));
    assert_eq!(text, "So F=(a+1)/2. Shown.");
    assert_eq!(unread, ["an embedded object"]);
}

#[test]
fn tables_keep_their_columns_and_notes() {
    let file = r"{\rtf1 Ports\par\trowd\cellx900\cellx1800\cellx2700\intbl port\cell berth\cell fee\cell\row
\trowd\clvmgf\cellx900\cellx1800\cellx2700\intbl Kiel\cell A\par B\cell 12.50{\super 1}\cell\row
\trowd\clvmrg\cellx900\cellx1800\cellx2700\intbl\cell C\cell 9.00{\footnote\pard\plain not in May\par}\cell\row
\trowd\cellx1800\cellx2700\intbl Riga\cell 7.00\cell\row\pard End\par}";
    let rows = "| Kiel | A B | 12.50¹ |\n| Kiel | C | 9.00 [Note: not in May] |\n| Riga | | 7.00 |";
    assert_eq!(
        text(file),
        format!("Ports¶| port | berth | fee |\n| --- | --- | --- |\n{rows}¶End")
    );
}

#[test]
fn broken_files_give_what_they_have() {
    for file in [r"{\rtf1 a\'", r"}}}a\u", r"{\rtf1 a\bin99999 b", "{\\rtf1 a\\"] {
        assert!(text(file).starts_with('a') && text(file).len() < 3, "{file:?}");
    }
    assert_eq!(text(r"{\rtf1 Moor{\footnote free"), "Moor¶free");
}
