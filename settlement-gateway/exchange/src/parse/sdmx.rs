//! Reads the replies of the European Central Bank's (ECB) Data API: SDMX as CSV, JSON and XML.
//!
//! Each format gives an observation's dimensions in its own way, and [`Key`] collects them.

use super::error::excerpt;
use super::json::{Object, Value};
use super::number::{self, Mark};
use super::table::{self, Observation, Quote};
use super::text::{Text, plain};
use super::xml::{self, Node};
use super::{ParseCause, ParseError, date};
use crate::currency::Currency;
use hundi_sheet::Row;

const FIELDS: [&str; 6] =
    ["FREQ", "CURRENCY", "CURRENCY_DENOM", "EXR_TYPE", "TIME_PERIOD", "OBS_VALUE"];

/// The values of [`FIELDS`] that are known so far.
#[derive(Clone, Default)]
struct Key([Option<String>; 6]);

impl Key {
    fn set(&mut self, field: &str, value: &str) {
        if let Some(index) = FIELDS.iter().position(|it| it.eq_ignore_ascii_case(field)) {
            self.0[index] = Some(value.to_owned());
        }
    }
}

struct History {
    observations: Vec<Observation>,
    mark: Option<Mark>,
    order: Option<date::Order>,
    /// Whether the file has averages or indices, which are skipped.
    has_other_series: bool,
}

impl History {
    fn new(mark: Option<Mark>, order: Option<date::Order>) -> Self {
        Self { observations: Vec::new(), mark, order, has_other_series: false }
    }

    fn add(&mut self, key: &Key, line: usize) -> Result<(), ParseError> {
        let [frequency, currency, base, kind, day, rate] = key.0.each_ref().map(Option::as_deref);
        let is =
            |field: Option<&str>, wanted| field.is_none_or(|it| it.eq_ignore_ascii_case(wanted));
        if !is(frequency, "D") || !is(kind, "SP00") {
            self.has_other_series = true;
            return Ok(());
        }
        let currency = currency.ok_or(ParseCause::Missing("currency").at(line))?;
        let base = base.ok_or(ParseCause::Missing("base currency").at(line))?;
        let pair = Currency::find(base).zip(Currency::find(currency));
        let value = number::published(rate.unwrap_or_default(), self.mark);
        if let Some((pair, value)) = pair.zip(value) {
            let published_at =
                date::seconds(day.unwrap_or_default(), self.order).map_err(|it| it.at(line))?;
            self.observations.push(Observation { line, published_at, pair, value });
        }
        Ok(())
    }

    fn finish(self) -> Result<Vec<Quote>, ParseError> {
        if self.observations.is_empty() && self.has_other_series {
            let (found, wanted) = ("no daily spot rates", "the series EXR/D..EUR.SP00.A");
            return Err(ParseCause::Series { found, wanted }.into());
        }
        table::newest(self.observations)
    }
}

/// Returns the columns of dates and rates, if this is the header of an SDMX file.
pub(super) fn columns(header: &Row) -> Option<(usize, usize)> {
    column(header, "TIME_PERIOD").zip(column(header, "OBS_VALUE"))
}

fn column(header: &Row, field: &str) -> Option<usize> {
    header.cells().position(|cell| plain(cell) == plain(field))
}

pub(super) fn read_rows(
    text: &Text,
    header: &Row,
    rows: &[Row],
    (dates, rates): (usize, usize),
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    let rows = || rows.iter().filter(|row| row.cell(dates) != header.cell(dates));
    let mark = number::mark_of(rows().map(|row| row.cell(rates)), usual);
    let order = date::order_of(rows().map(|row| row.cell(dates))).or(text.order);
    let mut history = History::new(mark, order);
    let mut key = Key::default();
    // Other publishers name the country, and do not quote against the euro.
    if column(header, "REF_AREA").is_none() {
        key.set("CURRENCY_DENOM", Currency::EURO.code);
    }
    let fields = FIELDS.map(|field| Some((field, column(header, field)?)));
    for row in rows() {
        for &(field, column) in fields.iter().flatten() {
            key.set(field, row.cell(column));
        }
        history.add(&key, row.line)?;
    }
    history.finish()
}

/// A dimension's name and its codes, to which the keys of series and observations refer by index.
type Dimension = (String, Vec<String>);

pub(super) fn read_json(message: &Object<'_>, sets: Value<'_>) -> Result<Vec<Quote>, ParseError> {
    let structure = message.require(&["structure", "structures"], "structure")?;
    let structure = structure.elements().first().copied().unwrap_or(structure).object()?;
    let levels = structure.require(&["dimensions"], "list of dimensions")?.object()?;
    let [of_set, of_series, of_observation] =
        ["dataSet", "series", "observation"].map(|level| dimensions(&levels, level));
    let (of_series, of_observation) = (of_series?, of_observation?);
    let mut common = Key::default();
    for (field, codes) in of_set? {
        common.set(&field, codes.first().map_or("", String::as_str));
    }
    let mut history = History::new(Some(Mark::Point), None);
    let mut observe = |owner: &Object<'_>, key: &Key| {
        let Some(all) = owner.get(&["observations"])? else { return Ok(()) };
        for (indices, values) in all.object()?.members() {
            let mut key =
                look_up(key, &of_observation, indices).map_err(|it| it.at(values.line()))?;
            key.set(
                "OBS_VALUE",
                &values.elements().first().map_or_else(String::new, |it| it.string()),
            );
            history.add(&key, values.line())?;
        }
        Ok::<_, ParseError>(())
    };
    for set in sets.elements() {
        let set = set.object()?;
        if set.get(&["action"])?.is_some_and(|it| it.string() == "Delete") {
            continue;
        }
        observe(&set, &common)?;
        let Some(all) = set.get(&["series"])? else { continue };
        for (indices, series) in all.object()?.members() {
            let key = look_up(&common, &of_series, indices).map_err(|it| it.at(series.line()))?;
            observe(&series.object()?, &key)?;
        }
    }
    history.finish()
}

fn dimensions(levels: &Object<'_>, level: &str) -> Result<Vec<Dimension>, ParseError> {
    let id = |value: Value<'_>| Ok(value.object()?.require(&["id", "value"], "id")?.string());
    let dimension = |value: Value<'_>| {
        let codes = value.object()?.require(&["values"], "list of codes")?.elements();
        Ok((id(value)?, codes.into_iter().map(id).collect::<Result<_, ParseError>>()?))
    };
    levels.get(&[level])?.into_iter().flat_map(Value::elements).map(dimension).collect()
}

/// Extends a key with the codes that `indices`, such as `0:3:0`, select.
fn look_up(key: &Key, dimensions: &[Dimension], indices: &str) -> Result<Key, ParseCause> {
    let mut key = key.clone();
    for ((field, codes), index) in dimensions.iter().zip(indices.split(':')) {
        let code = index.parse().ok().and_then(|index: usize| codes.get(index));
        key.set(field, code.ok_or_else(|| ParseCause::Format(excerpt(indices)))?);
    }
    Ok(key)
}

/// Reads both forms of SDMX-ML: the generic one has an element per dimension, and the
/// structure-specific one an attribute.
pub(super) fn read_xml(text: &Text) -> Result<Vec<Quote>, ParseError> {
    let is_scope = |name: &str| ["DataSet", "Group", "Series", "Obs"].contains(&name);
    let mut history = History::new(Some(Mark::Point), None);
    let mut scopes: Vec<Key> = Vec::new();
    let mut at_observation = "TIME_PERIOD".to_owned();
    let mut is_deleted = false;
    xml::walk(text, |line, node| {
        match node {
            Node::Open(element) => {
                if is_scope(&element.name) {
                    scopes.push(scopes.last().cloned().unwrap_or_default());
                }
                if let Some(field) = element.attribute("dimensionAtObservation") {
                    field.clone_into(&mut at_observation);
                }
                if element.name == "DataSet" {
                    is_deleted = element.attribute("action") == Some("Delete");
                }
                let Some(key) = scopes.last_mut() else { return Ok(()) };
                let field = match element.name.as_str() {
                    "ObsDimension" => Some(at_observation.as_str()),
                    "ObsValue" => Some("OBS_VALUE"),
                    _ => element.attribute("id"),
                };
                match field.zip(element.attribute("value")) {
                    Some((field, value)) => key.set(field, value),
                    None => element.attributes.iter().for_each(|(name, it)| key.set(name, it)),
                }
            }
            Node::Close(name) if is_scope(name) => {
                if let Some(key) = scopes.pop().filter(|_| name == "Obs" && !is_deleted) {
                    history.add(&key, line)?;
                }
            }
            Node::Close(_) => {}
        }
        Ok(())
    })?;
    history.finish()
}
