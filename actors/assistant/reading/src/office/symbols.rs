//! Characters of symbol fonts, which files store by their place in the font. Pure.

/// Adobe's Symbol encoding from 0x20 and from 0xA0. Pieces of large brackets are blanks.
const SYMBOL: [&str; 2] = [
    " !∀#∃%&∋()∗+,−./0123456789:;<=>?≅ΑΒΧΔΕΦΓΗΙϑΚΛΜΝΟΠΘΡΣΤΥςΩΞΨΖ[∴]⊥_‾αβχδεφγηιϕκλμνοπθρστυϖωξψζ{|}∼",
    "€ϒ′≤⁄∞ƒ♣♦♥♠↔←↑→↓°±″≥×∝∂•÷≠≡≈…  ↵ℵℑℜ℘⊗⊕∅∩∪⊃⊇⊄⊂⊆∈∉∠∇®©™∏√⋅¬∧∨⇔⇐⇑⇒⇓◊⟨®©™∑           ⟩∫",
];
/// Where Unicode leaves room for the characters of such fonts.
const PRIVATE: std::ops::RangeInclusive<u32> = 0xF000..=0xF0FF;

/// Whether a font has symbols in the places of letters.
pub fn is_symbolic(font: &str) -> bool {
    font == "Symbol" || font.starts_with("Wingdings") || font == "Webdings"
}

/// A text as this font shows it. Ornaments become blanks.
pub fn shown(text: &str, font: &str) -> String {
    let shown = |letter: char| match u32::from(letter) {
        code if PRIVATE.contains(&code) => symbol(code as u8, font),
        code @ ..=0xFF if is_symbolic(font) => symbol(code as u8, font),
        _ if letter == '\n' || letter == '\r' => ' ',
        _ => letter,
    };
    text.chars().map(shown).collect()
}

fn symbol(code: u8, font: &str) -> char {
    let of = |half: usize, first: u8| SYMBOL[half].chars().nth(usize::from(code - first)).unwrap_or(' ');
    match (font, code) {
        ("Symbol", 0xA0..) => of(1, 0xA0),
        ("Symbol", 0x20..) => of(0, 0x20),
        ("Wingdings", 0x6F..=0x72 | 0xA8) | ("Wingdings 2", 0x2A | 0xA3) => '☐',
        ("Wingdings", 0x78 | 0xFD) | ("Wingdings 2", 0x51 | 0x53 | 0x54) => '☒',
        ("Wingdings", 0xFE) | ("Wingdings 2", 0x52) => '☑',
        ("Wingdings", 0xFB) | ("Wingdings 2", 0x4F) => '✗',
        ("Wingdings", 0xFC) | ("Wingdings 2", 0x50) => '✓',
        ("Wingdings", 0xDF | 0xE7) => '←',
        ("Wingdings", 0xE0 | 0xE8) => '→',
        (_, 0x20..0x7F) if !is_symbolic(font) => char::from(code),
        _ => ' ',
    }
}
