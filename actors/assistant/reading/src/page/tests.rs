use super::read;
use crate::flow::collected;

/// Checks pages against their text, with "¶" between paragraphs.
fn assert_read(cases: &[(&str, &str)]) {
    for (page, wanted) in cases {
        let (text, _) = collected(|sink| read(page, sink));
        assert_eq!(text.replace("\n\n", "¶"), *wanted, "{page}");
    }
}

#[test]
fn words_have_no_markup_and_people_keep_their_addresses() {
    assert_read(&[
        (
            "<p>See <a href=https://example.org>the fees</a> or <a href='mailto:kai@example.org?subject=x'>Kai</a>.",
            "See the fees or Kai (kai@example.org).",
        ),
        (
            "<h2>A <em>b</em></h2><p><b>5*3</b> [x] a_b <code>c</code>",
            "## A b¶5*3 [x] a_b c",
        ),
        ("<pre># a\n  b</pre>", "```\n# a\n  b\n```"),
        ("<ruby>東京<rp>(</rp><rt>とうきょう</rt><rp>)</rp></ruby>", "東京"),
        (
            "Size<select><option>8<option selected>9</select><input value=2><input type=hidden value=x>",
            "Size 9 2",
        ),
    ]);
}

#[test]
fn hidden_text_is_left_out() {
    assert_read(&[
        (
            "a<p hidden>x</p><span style='DISPLAY: none'>x</span><template>x</template><noscript>x</noscript><dialog>x</dialog>b",
            "ab",
        ),
        (
            "<p style=visibility:hidden>x <b style=visibility:visible>a</b>",
            "a",
        ),
        (
            "<style>/* } */ i, .x, #y { display: none } .x.on { display: inline }</style><i>x</i><b class=x>x</b><b id=y>x</b><b class='on x'>a</b>",
            "a",
        ),
        (
            "<style>.m b { display: none } .m > u { display: none !important }</style><p class=m><i><b>x</b><u>a</u></i><u style=display:inline>x</u><p><b>b</b>",
            "a¶b",
        ),
        (
            "<style>@media print { p { display: none } } p:hover { display: none } body { display: none }</style><style media=print>p { display: none }</style><p>a",
            "a",
        ),
        (
            "<style>b { display: none } @media (min-width: 768px) { b { display: inline } } @media (max-width: 600px) { i { display: none } }</style><b>a</b><i>b</i>",
            "ab",
        ),
        (
            "<table><tr><th>Port<th hidden>Id<th>Fee<tr hidden><td>Old<td>1<tr><td>Kiel<td hidden>7<td>9</table>",
            "| Port | Fee |\n| --- | --- |\n| Kiel | 9 |",
        ),
    ]);
    let page = "<p hidden>x</p><iframe src=a>x</iframe><object data=b>x</object>";
    let (text, unread) = collected(|sink| read(page, sink));
    assert_eq!(text, "");
    assert_eq!(
        unread,
        ["an embedded object", "an embedded web page", "hidden text"]
    );
}

#[test]
fn struck_and_raised_text_changes_no_number() {
    assert_read(&[
        (
            "<style>.old { text-decoration: red line-through }</style><del>8<b>9</b></del> 59 <i class=old>7</i>",
            "~~89~~ 59 ~~7~~",
        ),
        (
            "12.50<sup><a href=#n>[1]</a></sup> on the 1<sup>st</sup>",
            "12.50¹ on the 1st",
        ),
        (
            "10<span style=vertical-align:super>-3</span> H<sub>2</sub>O",
            "10⁻³ H₂O",
        ),
        ("Milk <b>2</b> <sup>99</sup> €", "Milk 2⁹⁹ €"),
        ("<p><a href=#back>1</a>250 berths", "1 250 berths"),
    ]);
}

#[test]
fn boundaries_that_people_see_separate() {
    assert_read(&[
        ("1<b>2</b><span>0</span>.<i>50</i>", "120.50"),
        ("<div>12</div><div>30</div>4<br>5", "12¶30¶4\n5"),
        ("<p style=display:flex><b>12</b><b>30</b></p>", "12 30"),
        (
            "<style>b { display: inline-block } i { margin-left: 1em }</style>(<b>12</b><b>30</b>) 4<i>5</i>",
            "(12 30) 4 5",
        ),
        (
            "<table><tr><th>Port<th>Fee<tr><td>Kiel<td>12<br>300</table>",
            "| Port | Fee |\n| --- | --- |\n| Kiel | 12; 300 |",
        ),
    ]);
}

#[test]
fn lists_have_the_numbers_of_the_page() {
    assert_read(&[
        (
            "<ol start=7><li>a<li hidden>x<li><p>b<li value=20>c<ul><li>d</ul><li>e</ol>",
            "7. a\n8. b\n20. c\n  - d\n21. e",
        ),
        ("<ol reversed type=I><li>a<li>b</ol>", "II. a¶I. b"),
        (
            "<ol type=1 start=28 style='list-style: inside lower-alpha'><li>a</ol>",
            "ab. a",
        ),
        ("<ol style=list-style-type:none><li>a</ol>", "a"),
    ]);
}

#[test]
fn equations_are_one_line() {
    let page = "So <math><mi>F</mi> <mo>=</mo> <mn>2</mn><mfrac><mn>1</mn><mrow><mi>a</mi><mo>+</mo><mn>3</mn></mrow></mfrac><mo>×</mo>\
                <msup><mn>10</mn><mn>4</mn></msup><msqrt><msub><mi>x</mi><mi>i</mi></msub></msqrt></math>.";
    assert_read(&[(page, "So F=2 1/(a+3)×10⁴√(x_i).")]);
}

#[test]
fn cells_that_span_rows_stand_beside_each() {
    assert_read(&[(
        "<table><tr><th>Port<th>Early<th>Late<tr><td rowspan=2>Kiel<td>Anna<td>Ben<tr><td>Elif<td>Femi<tr><td>Riga<td colspan=2>Gus</table>",
        "| Port | Early | Late |\n| --- | --- | --- |\n| Kiel | Anna | Ben |\n| Kiel | Elif | Femi |\n| Riga | Gus |",
    )]);
}

#[test]
fn tables_that_arrange_a_page_are_no_tables() {
    assert_read(&[(
        "<table><tr><td>Menu<td><h2>Fees</h2><table><tr><th>Port<th>Fee<tr><td>Kiel<td>12</table></table>",
        "Menu¶## Fees¶| Port | Fee |\n| --- | --- |\n| Kiel | 12 |",
    )]);
}
