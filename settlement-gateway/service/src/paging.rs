//! Pagination by `limit` and `after`. A list's `next` is the `after` of its following page.

use crate::error::Problem;
use crate::{Service, input};
use data_encoding::HEXLOWER;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_node_runtime::api::pagination::Pagination;
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use std::borrow::Cow;
use std::ops::Range;
use utoipa::openapi::schema::{ObjectBuilder, SchemaType, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{IntoParams, PartialSchema, ToSchema};

const BAD_CURSOR: &str =
    "unknown cursor: pass the previous page's `next` as `after`, or start at the first page";
/// The size of a page without a `limit`. Databases can still add one to it.
const UNLIMITED: usize = i32::MAX as usize;
/// Starts the cursors that point into storage.
const STORED: &str = "stored-";
/// Hexadecimal digits of each item's hash in a cursor.
const HASH_DIGITS: usize = 16;

/// The requested page of a list.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
pub struct Page {
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The most items to return, at least 1.
    limit: Option<usize>,
}

/// A list with the cursor of its next page.
#[derive(Serialize)]
pub struct Paged<List> {
    #[serde(flatten)]
    list: List,
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
}

/// The list's own schema with `next`, under the list's name, so that generated clients have one type
/// for a list and its pages.
impl<List: ToSchema> PartialSchema for Paged<List> {
    fn schema() -> RefOr<Schema> {
        let mut schema = List::schema();
        if let RefOr::T(Schema::Object(list)) = &mut schema {
            let next = ObjectBuilder::new()
                .schema_type(SchemaType::from_iter([Type::String, Type::Null]))
                .description(Some(
                    "Pass it as `after` for the next page. Absent on the last page.",
                ));
            list.properties.insert("next".to_owned(), next.into());
        }
        schema
    }
}

impl<List: ToSchema> ToSchema for Paged<List> {
    fn name() -> Cow<'static, str> {
        List::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        List::schemas(schemas);
    }
}

pub fn paged<List>(list: List, next: Option<String>) -> Paged<List> {
    Paged { list, next }
}

pub fn bad_cursor() -> Problem {
    Problem::input(BAD_CURSOR).with_code(ErrorCode::Cursor)
}

/// Returns the requested page size. `max` is the largest and the default one.
pub fn size(limit: Option<usize>, max: usize) -> Result<usize, Problem> {
    Some(limit.unwrap_or(max)).filter(|it| (1..=max).contains(it)).ok_or_else(|| {
        let detail = format!("`limit` must be from 1 to {max}: use `after` for further pages");
        Problem::input(detail).with_code(ErrorCode::Limit)
    })
}

impl Page {
    /// Decodes a query string into a list's own filter and the page.
    pub(crate) fn split<Q: DeserializeOwned>(query: &[u8]) -> Result<(Q, Self), Problem> {
        let (page, filter): (Vec<&[u8]>, Vec<&[u8]>) = query
            .split(|byte| *byte == b'&')
            .partition(|pair| pair.starts_with(b"after=") || pair.starts_with(b"limit="));
        let page = input::query(&page.join(&b'&')).map_err(|_| {
            Problem::input("send `after` and `limit` at most once, and `limit` as a whole number")
                .with_code(ErrorCode::Limit)
        })?;
        Ok((input::query(&filter.join(&b'&'))?, page))
    }

    /// Returns whether the request has neither `limit` nor `after`.
    pub fn is_default(&self) -> bool {
        self.after.is_none() && self.limit.is_none()
    }

    /// Makes `max` the largest and the default page size.
    pub fn at_most(self, max: usize) -> Result<Self, Problem> {
        Ok(Self { limit: Some(size(self.limit, max)?), ..self })
    }

    /// Returns the most items that the page may have.
    pub fn size(&self) -> Result<usize, Problem> {
        if self.limit == Some(0) {
            let detail = "`limit` must be at least 1: omit it for the default";
            return Err(Problem::input(detail).with_code(ErrorCode::Limit));
        }
        Ok(self.limit.unwrap_or(UNLIMITED).min(UNLIMITED))
    }

    /// Returns the storage key before which a page of a newest-first list starts.
    pub fn newest_first(&self) -> Result<Vec<u8>, Problem> {
        key_before(self.after.as_deref())
    }

    /// Returns this page's records and the next cursor, given the stored rows from
    /// [`Self::newest_first`] on, including one more than fits.
    pub fn of_rows<T>(&self, rows: Vec<(Vec<u8>, T)>) -> Result<(Vec<T>, Option<String>), Problem> {
        let size = self.size()?;
        let next = (rows.len() > size).then(|| HEXLOWER.encode(&rows[size - 1].0));
        Ok((rows.into_iter().take(size).map(|(_, record)| record).collect(), next))
    }

    /// Reduces `items` to this page, and returns the next cursor. `key` identifies an item.
    ///
    /// The cursor names the items on both sides of the page's end. It therefore suits any order, and
    /// works after the client has deleted or changed every item that it has seen.
    pub fn cut<T>(
        &self,
        items: &mut Vec<T>,
        key: impl Fn(&T) -> String,
    ) -> Result<Option<String>, Problem> {
        let (range, next) = self.locate(items.len(), &|at| key(&items[at]))?;
        items.truncate(range.end);
        items.drain(..range.start);
        Ok(next)
    }

    fn locate(
        &self,
        count: usize,
        key: &dyn Fn(usize) -> String,
    ) -> Result<(Range<usize>, Option<String>), Problem> {
        let size = self.size()?;
        let hash = |at: usize| blake3::hash(key(at).as_bytes()).to_hex()[..HASH_DIGITS].to_owned();
        let find = |wanted: &str| (0..count).find(|at| hash(*at) == wanted);
        let start = match self.after.as_deref().map(|after| (after, after.split_once('.'))) {
            None => Some(0),
            Some((_, Some((last, first)))) => find(first).or_else(|| Some(find(last)? + 1)),
            // An item's own key is a cursor too.
            Some((after, None)) => (0..count).find(|at| key(*at) == after).map(|at| at + 1),
        };
        let start = start.ok_or_else(bad_cursor)?;
        let end = count.min(start + size);
        Ok((start..end, (end < count).then(|| format!("{}.{}", hash(end - 1), hash(end)))))
    }

    /// Like [`Self::cut`], for a list that continues in storage after `items`. `read` returns up to
    /// the given number of stored items after the given key, in key order.
    pub async fn cut_with_stored<T: Send + 'static>(
        self,
        app: &Service,
        items: &mut Vec<T>,
        key: fn(&T) -> String,
        read: impl FnOnce(&dyn Database, &str, usize) -> Result<Vec<T>, StoreError> + Send + 'static,
    ) -> Result<Option<String>, Problem> {
        let page = self.at_most(DB_PAGE_ROWS)?;
        let after = page.after.as_deref().and_then(|it| it.strip_prefix(STORED)).map(str::to_owned);
        if after.is_some() {
            items.clear();
        } else if let Some(next) = page.cut(items, key)? {
            return Ok(Some(next));
        }
        let (after, room) = (after.unwrap_or_default(), page.size()? - items.len());
        let mut stored = app.with_db(move |db| read(db, &after, room + 1)).await?;
        let has_more = stored.len() > room;
        stored.truncate(room);
        let last = stored.last().map(key).unwrap_or_default();
        items.append(&mut stored);
        Ok(has_more.then(|| format!("{STORED}{last}")))
    }
}

impl From<Pagination> for Page {
    fn from(Pagination { after, limit }: Pagination) -> Self {
        Self { after, limit }
    }
}

/// Like [`Page::cut`], for the lists whose clients expect 404 for an unknown cursor, and an empty
/// page for `limit=0`.
pub fn cut_or_not_found<T>(
    window: Pagination,
    mut items: Vec<T>,
    key: impl Fn(&T) -> String,
) -> Result<(Vec<T>, Option<String>), Problem> {
    let mut page = Page::from(window);
    let wants_none = page.limit.take_if(|it| *it == 0).is_some();
    let next = page.cut(&mut items, key).map_err(|_| Problem::not_found(BAD_CURSOR))?;
    Ok(if wants_none { (Vec::new(), None) } else { (items, next) })
}

/// Returns the size of a page that can be read directly from the store, because it has a `limit` and
/// its start `is_known`. Other requests go to [`cut_or_not_found`], which knows older cursors too.
pub fn seek_size(limit: Option<usize>, is_known: bool) -> Option<usize> {
    limit.filter(|it| *it > 0 && is_known).map(|it| it.min(UNLIMITED))
}

/// Keeps the first `size` items. If there are more, the last one's key is the next cursor.
pub fn first<T>(
    mut items: Vec<T>,
    size: usize,
    key: impl Fn(&T) -> String,
) -> (Vec<T>, Option<String>) {
    let has_more = items.len() > size;
    items.truncate(size);
    let next = items.last().filter(|_| has_more).map(key);
    (items, next)
}

/// Decodes the cursor of a newest-first list whose storage keys begin with a time.
pub fn key_before(after: Option<&str>) -> Result<Vec<u8>, Problem> {
    after.map_or(Ok(vec![u8::MAX; 17]), |it| {
        HEXLOWER.decode(it.as_bytes()).map_err(|_| bad_cursor())
    })
}

/// Decodes a cursor that is a number.
pub fn numeric_cursor<'de, D: Deserializer<'de>>(input: D) -> Result<Option<u64>, D::Error> {
    <String as Deserialize>::deserialize(input)?
        .parse()
        .map(Some)
        .map_err(|_| Error::custom(BAD_CURSOR))
}
