//! Questions about special kinds of tables.

use crate::asking::Ask;
use crate::tables::answers::Attempt;
use crate::tables::schema::{Miss, Table};

pub async fn answer(_ask: &Ask<'_>, _table: &Table<'_>, _others: &[Table<'_>]) -> Attempt {
    Err(Miss::Unfit)
}
