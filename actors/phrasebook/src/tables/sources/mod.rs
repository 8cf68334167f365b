//! Databases and CSV files on servers.

use crate::asking::{Ask, Unread};
use crate::tables::schema::Table;

pub async fn tables<'a>(_ask: &'a Ask<'a>) -> Result<Vec<Table<'a>>, Unread> {
    Ok(Vec::new())
}
