//! Questions about figures in tables: sums, averages, counts, the largest and the smallest, computed over all rows. Pure.
//!
//! A question is answered only if the names in it are found among the columns and the values of the rows. All others are left to the
//! passages. The answer names the conditions that were applied.
//!
//! # Layout
//! - [`markdown`]: rows as text; [`values`]: numbers and dates in cells; `notation`: how a table writes these; `vocabulary`: German and
//!   French names; `raised_prices`: columns with raised cents; `table`: the tables of a document; `totals`: rows that sum up others
//! - `question`: what is to be computed; `payments`: wordings for sums of money; `bounds`: comparisons with numbers; `between`:
//!   comparisons of columns; `periods`: days, months and years; `quarters`: quarters and halves; `weekdays`: ranges of weekdays;
//!   `named_days`: "Christmas Eve" and its date; `areas`: square metres and m²
//! - `months`: columns of months as rows; `flows`: income and expenses in one column; `accounts`: in two columns; `balances`: the last one of a
//!   time; `income`: what we earned; `profit`: what was left of that; `sides`: columns of both sides of a match; `debts`: what is owed; `gaps`:
//!   what is missing or left; `phrases`: phrases that mean a column; `placing`: places in races; `sexes`: "women" and "F"; `nationalities`:
//!   "French" and "France"; `joining`: who joined when; `meters`: consumption as the difference of two readings; `recurring`: figures for each
//!   month or year; `lending`: what was not returned, and what is overdue; `conversions`: hours for minutes; `pending`: what still has to be done;
//!   `tasks`: all that a person has to do; `outcomes`: rates; `usual`: the most frequent value; `vacancies`: vacant units; `lasting`: who was
//!   away or there, and what went on at a time; `spans`: rows with a first and a last day; [`expiry`]: what has expired, and what is overdue;
//!   `lateness`: what was done after its due date; `attendance`: who came; `availability`: what is free on a day; `remarks`: what comments on
//!   cells say; `bookkeeping`: what was paid, and what customers were charged
//! - `grids`: tables with days on one side, of which `registers` are attendance sheets and `rota` duty rotas; [`days`]: days as names of columns;
//!   `queues`: waiting lists; `mentions`: rows that only mention what is counted
//! - `wording`: a question in the words of a table
//! - `matching`: which columns and rows of a table are meant; `naming`: words that name columns; `people`: people and their homes;
//!   `cells`: words of the question in the cells; `doers`: columns with those who do something; `amounts` and `columns`:
//!   columns that say how much; `keys`: columns that identify rows; `kinds`: nouns of the document's name that choose rows;
//!   `occasions`: dates that a question asks for; `states`: yes and no; `condition`: what rows have to say; `ignored`: words that change
//!   nothing; `doubts`: what is not computed; `judged`: columns that a reranking model prefers; `last_resort`: questions with unknown words
//! - [`answer`]: the result, with the rows that it comes from; `computed`: the best of several results; `relevance`: which of several tables a
//!   question is about; `shown`: rows and conditions in words;
//!   `other_times`: nothing at a time; `lookups`: single rows;
//!   `same_value`: rows that agree; `verdicts`: yes or no about several rows;
//!   `extremes`: the largest, smallest, first and last; `groups`: by the values of a column; `difference`: of two groups or columns;
//!   `counts`: rows, events or different values; `invoices`: totals with and without tax; `sizes`: the biggest group;
//!   `sum`: sums, averages and medians; `ratio`: the price of one unit; `stock`: the value of a stock; `orders`: columns with the pieces of each
//!   product; `prices`: what customers pay, and what goods cost us

mod accounts;
mod amounts;
pub mod answer;
mod areas;
mod attendance;
mod availability;
mod balances;
mod between;
mod bookkeeping;
mod bounds;
mod cells;
mod columns;
mod computed;
mod condition;
mod conversions;
mod counts;
pub mod days;
mod debts;
mod difference;
mod doers;
mod doubts;
pub mod expiry;
mod extremes;
mod flows;
mod gaps;
mod grids;
mod groups;
mod ignored;
mod income;
mod invoices;
mod joining;
pub mod judged;
mod keys;
mod kinds;
mod last_resort;
mod lasting;
mod lateness;
mod lending;
mod lookups;
pub mod markdown;
mod matching;
mod mentions;
mod meters;
mod months;
mod named_days;
mod naming;
mod nationalities;
pub mod notation;
mod occasions;
mod orders;
mod other_times;
mod outcomes;
mod payments;
mod pending;
mod people;
mod periods;
mod phrases;
mod placing;
mod prices;
mod profit;
mod quarters;
mod question;
mod queues;
mod raised_prices;
mod ratio;
mod recurring;
mod registers;
mod relevance;
mod remarks;
mod restrictions;
mod rota;
mod same_value;
mod sexes;
mod shown;
mod sides;
mod sizes;
mod spans;
mod states;
mod stock;
mod sum;
pub mod table;
mod tasks;
#[cfg(test)]
mod tests;
pub mod totals;
mod usual;
mod vacancies;
pub mod values;
mod verdicts;
mod vocabulary;
mod weekdays;
mod wording;

pub use answer::{Tables, answer};
pub use computed::Computed;
pub use lending::{asks_for_lent, lists_loans};
pub use periods::with_year;
