//! One way to read all cells of a column, chosen by their forms, and why a cell does not fit it. Pure.

use rusqlite::types::Value;
use troupe_protocol::text::shortened;

use super::ColumnType;
use crate::tables::dates::{Order, compact};
use crate::tables::figures::Separator;
use crate::tables::forms::{Content, Form, NumberForm};
use crate::tables::notation::Notation;
use crate::tables::units::{are_same, is_currency};
use crate::tables::values::DecimalSign;

const EXAMPLE_CHARS_MAX: usize = 40;
/// Letters before numbers are a currency if one in so many of these numbers has cents or thousands.
const NAMES_PER_AMOUNT_MAX: usize = 4;

/// The cells of a column that have one form.
#[derive(Debug)]
pub struct Seen {
    pub form: Form,
    pub example: String,
    pub count: usize,
    /// The most decimals and the sum of the absolute values, if every separator that may mark decimals does.
    pub decimals: usize,
    pub magnitude: f64,
}

impl Seen {
    pub fn new(form: Form, cell: &str) -> Self {
        Self {
            form,
            example: shortened(cell, EXAMPLE_CHARS_MAX).to_string(),
            count: 0,
            decimals: 0,
            magnitude: 0.0,
        }
    }

    /// Whether nothing but digits and their separators are in these cells.
    pub fn is_plain(&self) -> bool {
        self.form == Form::Code || self.number().is_some_and(|number| number.unit.is_empty())
    }

    fn number(&self) -> Option<&NumberForm> {
        match &self.form {
            Form::Number(number) => Some(number),
            _ => None,
        }
    }
}

pub fn count(forms: &[Seen], is_meant: impl Fn(&Form) -> bool) -> usize {
    let meant = forms.iter().filter(|seen| is_meant(&seen.form));
    meant.map(|seen| seen.count).sum()
}

fn count_numbers(forms: &[Seen], is_meant: impl Fn(&NumberForm) -> bool) -> usize {
    count(
        forms,
        |form| matches!(form, Form::Number(number) if is_meant(number)),
    )
}

#[derive(Debug)]
pub enum Reading {
    Text,
    Numbers(Numbers),
    Dates(Dates),
    CompactDates,
    Hours,
    /// Times of day, durations or scores.
    UnclearClocks,
}

/// Why a cell has no value, from the most telling cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    Unit,
    Side,
    Separator,
    Order,
    Clock,
    Code,
    Digits(&'static str),
    Words(&'static str),
}

impl Reading {
    pub fn kind(&self, is_whole: bool) -> ColumnType {
        let unit = match self {
            Self::Text | Self::UnclearClocks => return ColumnType::Text,
            Self::Dates(_) | Self::CompactDates => return ColumnType::Date,
            Self::Hours => "h".to_owned(),
            Self::Numbers(Numbers { unit, sides, .. }) => match sides.as_slice() {
                [side] => format!("{unit} {side}").trim().to_owned(),
                _ => unit.clone(),
            },
        };
        ColumnType::Number { unit, is_whole }
    }

    /// Why cells of this form have no value.
    pub fn cause(&self, form: &Form) -> Option<Cause> {
        let wanted = match (self, form) {
            (Self::Text | Self::CompactDates, _) | (Self::Hours, Form::Clock { .. }) => return None,
            (Self::UnclearClocks, Form::Clock { .. }) => return Some(Cause::Clock),
            (Self::Numbers(numbers), Form::Number(number)) => return numbers.cause(number),
            (Self::Numbers(_), Form::Code) => return Some(Cause::Code),
            (Self::Dates(dates), Form::Date(order)) => {
                let is_open = matches!(order, Order::Either(_)) && dates.is_day_first.is_none();
                return is_open.then_some(Cause::Order);
            }
            (Self::Numbers(_), _) => "a number",
            (Self::Dates(_), _) => "a date",
            (Self::Hours | Self::UnclearClocks, _) => "in hours and minutes",
        };
        Some(match form {
            Form::Words { has_digits: false } => Cause::Words(wanted),
            _ => Cause::Digits(wanted),
        })
    }

    /// Whether the separator of this form may mark decimals, but is read as that of thousands.
    pub fn has_thousands(&self, form: &Form) -> bool {
        matches!((self, form), (Self::Numbers(Numbers { sign: Some(sign), .. }), Form::Number(number))
            if number.separator == Separator::Either(sign.other()))
    }

    pub fn value(&self, cell: &str) -> Option<Value> {
        let content = Content::of(cell);
        let Some(form) = content.form() else {
            return Some(Value::Null);
        };
        match (self, content) {
            _ if self.cause(&form).is_some() => None,
            (Self::Numbers(numbers), Content::Number(mut figure)) => {
                figure.is_negative |= numbers.negative.as_deref() == Some(figure.side);
                let sign = numbers.sign.unwrap_or_default();
                let whole = figure.whole(sign).map(Value::Integer);
                whole.or_else(|| figure.real(sign).map(Value::Real))
            }
            (Self::Dates(dates), Content::Date(moment)) => {
                Some(Value::Text(moment.in_iso(dates.is_day_first.unwrap_or_default())))
            }
            (Self::CompactDates, _) => compact(cell).map(|day| Value::Text(day.to_string())),
            (Self::Hours, Content::Clock(clock)) => Some(Value::Real(clock.hours())),
            _ => None,
        }
    }
}

impl Cause {
    /// `failing` has this cause; `usual` is the form that most cells with a value have.
    pub fn explained(self, name: &str, failing: &Seen, usual: Option<&Seen>, forms: &[Seen]) -> String {
        let cell = &failing.example;
        let beside = usual.map_or(String::new(), |usual| format!(" beside “{}”", usual.example));
        let examples = |is_meant: &dyn Fn(&Form) -> bool| {
            let meant = forms.iter().filter(|seen| is_meant(&seen.form));
            let quoted: Vec<String> = meant.take(4).map(|seen| format!("“{}”", seen.example)).collect();
            quoted.join(", ")
        };
        match self {
            Self::Unit if failing.number().is_some_and(|number| is_currency(&number.unit)) => {
                format!("“{name}” has more than one currency: “{cell}”{beside}.")
            }
            Self::Unit => format!("“{name}” has more than one unit: “{cell}”{beside}."),
            Self::Side => format!(
                "The sign of “{cell}”{beside} in “{name}” is unclear: it depends on what DR or CR means there."
            ),
            Self::Separator => format!(
                "“{cell}” in “{name}” may have decimals or thousands, because the column has both points and commas: {}.",
                examples(&|form| matches!(form, Form::Number(number) if number.separator != Separator::None))
            ),
            Self::Order => format!(
                "“{cell}” in “{name}” may begin with the day or the month, because the column has both orders: {}.",
                examples(&|form| matches!(form, Form::Date(Order::DayFirst | Order::MonthFirst)))
            ),
            Self::Clock => format!(
                "“{name}” is text, because “{cell}” may be a time of day, hours and minutes, or minutes and seconds."
            ),
            Self::Code => {
                format!("“{name}” is text, because a number would not keep all digits of “{cell}”.")
            }
            Self::Digits(wanted) | Self::Words(wanted) => format!("“{cell}” in “{name}” is not {wanted}."),
        }
    }
}

#[derive(Debug)]
pub struct Numbers {
    unit: String,
    /// For numbers such as "1,200". Nothing if the column's cells contradict each other.
    sign: Option<DecimalSign>,
    /// The marks of debit and credit that have a value; empty text for numbers without a mark.
    sides: Vec<String>,
    /// The mark that stands for a minus.
    negative: Option<String>,
}

impl Numbers {
    /// Nothing if the cells are names such as "Lab 3".
    pub fn of(
        name: &str,
        forms: &[Seen],
        table: Notation,
        has_hundreds: bool,
        doubts: &mut Vec<String>,
    ) -> Option<Self> {
        let units = forms
            .iter()
            .filter_map(Seen::number)
            .map(|number| number.unit.as_str());
        let unit = units
            .rev()
            .max_by_key(|unit| count_numbers(forms, |number| has_unit(number, unit)))?;
        let with_unit = |is_meant: fn(&NumberForm) -> bool| {
            count_numbers(forms, |number| number.unit == unit && is_meant(number))
        };
        if with_unit(|number| number.may_be_name)
            > NAMES_PER_AMOUNT_MAX * with_unit(|number| !number.may_be_name)
        {
            return None;
        }
        let (sides, negative) = sides(forms);
        if let Some(side) = &negative {
            doubts.push(format!(
                "Amounts with {side} in “{name}” were read as negative, the others as positive."
            ));
        }
        let with = |separator: Separator| {
            let is_meant = |number: &NumberForm| number.separator == separator && has_unit(number, unit);
            let seen = forms.iter().find(|seen| seen.number().is_some_and(is_meant));
            seen.map(|seen| seen.example.as_str())
        };
        let signs = [DecimalSign::Point, DecimalSign::Comma];
        let sign = match (
            signs.map(Separator::Certain).map(with),
            signs.map(Separator::Either).map(with),
        ) {
            ([Some(point), Some(comma)], _) => {
                doubts.push(format!("“{name}” has numbers with a decimal point and with a decimal comma: “{point}” and “{comma}”."));
                None
            }
            ([Some(_), None], _) => Some(DecimalSign::Point),
            ([None, Some(_)], _) => Some(DecimalSign::Comma),
            (_, [Some(_), Some(_)]) => None,
            _ => Some(table.sign),
        };
        if let Some(sign) = sign {
            let having = |separator| count_numbers(forms, |number| number.separator == separator);
            let certain = having(Separator::Certain(sign));
            // "1.200" beside "500" hardly has decimals, even if a few other cells have.
            let is_unlikely = has_hundreds && having(Separator::Either(sign)) > certain;
            let cell = signs.into_iter().find_map(|sign| with(Separator::Either(sign)));
            if let Some(cell) = cell
                && (is_unlikely || (certain == 0 && !table.is_sign_certain))
            {
                let sign = if sign == DecimalSign::Comma {
                    "comma"
                } else {
                    "point"
                };
                doubts.push(format!(
                    "Numbers such as {cell} are ambiguous; they were read with a decimal {sign}."
                ));
            }
        }
        Some(Self {
            unit: unit.to_owned(),
            sign,
            sides,
            negative,
        })
    }

    fn cause(&self, number: &NumberForm) -> Option<Cause> {
        match number {
            NumberForm {
                may_be_name: true, ..
            } if number.unit != self.unit => Some(Cause::Digits("a number")),
            _ if !has_unit(number, &self.unit) => Some(Cause::Unit),
            NumberForm { side: Some(side), .. } if !self.sides.contains(side) => Some(Cause::Side),
            NumberForm {
                separator: Separator::Either(_),
                ..
            } if self.sign.is_none() => Some(Cause::Separator),
            _ => None,
        }
    }
}

/// People write the currency beside some amounts only.
fn has_unit(number: &NumberForm, unit: &str) -> bool {
    are_same(&number.unit, unit) || (number.unit.is_empty() && is_currency(unit))
}

/// The marks of debit and credit that have a value, and the one that stands for a minus.
fn sides(forms: &[Seen]) -> (Vec<String>, Option<String>) {
    let mut sides: Vec<String> = forms
        .iter()
        .filter_map(|seen| seen.number()?.side.clone())
        .collect();
    sides.sort();
    sides.dedup();
    let on = |side: &str, is_negative: bool| {
        count_numbers(forms, |number| {
            number.side.as_deref() == Some(side) && number.is_negative == is_negative
        })
    };
    if let [one, other] = sides.as_slice() {
        let is_debit = |side: &str| side.eq_ignore_ascii_case("dr");
        // "Cr" beside plain numbers may be crores.
        let are_opposite = is_debit(one) != is_debit(other) || (one.is_empty() && other == "CR");
        let has_minus = |minus: &str, plus: &str| on(minus, false) == 0 && on(plus, true) == 0;
        if are_opposite && on(one, true) + on(other, true) == 0 {
            let negative = if is_debit(one) { one } else { other }.clone();
            return (sides, Some(negative));
        }
        // Only marks that repeat the signs.
        if are_opposite && (has_minus(other, one) || (!one.is_empty() && has_minus(one, other))) {
            return (sides, None);
        }
    }
    let usual = sides.iter().max_by_key(|side| on(side, false) + on(side, true));
    (usual.cloned().into_iter().collect(), None)
}

#[derive(Debug)]
pub struct Dates {
    /// For dates such as 3/4/2026. Nothing if the column's cells contradict each other.
    is_day_first: Option<bool>,
}

impl Dates {
    pub fn of(forms: &[Seen], table: Notation, doubts: &mut Vec<String>) -> Self {
        let with = |order: Order| forms.iter().find(|seen| seen.form == Form::Date(order));
        let is_day_first = match (with(Order::DayFirst), with(Order::MonthFirst)) {
            (Some(_), Some(_)) => None,
            (Some(_), None) => Some(true),
            (None, Some(_)) => Some(false),
            (None, None) if with(Order::Either('/')).is_some() => {
                if table.are_days_unclear {
                    let order = if table.is_day_first {
                        "day/month"
                    } else {
                        "month/day"
                    };
                    doubts.push(format!(
                        "The order in dates with slashes is ambiguous; they were read as {order}."
                    ));
                }
                Some(table.is_day_first)
            }
            (None, None) => {
                if table.sign == DecimalSign::Point
                    && let Some(seen) = with(Order::Either('-'))
                {
                    let cell = &seen.example;
                    doubts.push(format!(
                        "The order in dates such as {cell} is ambiguous; they were read as day-month."
                    ));
                }
                Some(true)
            }
        };
        Self { is_day_first }
    }
}
