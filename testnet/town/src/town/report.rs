//! Run reports: results and expectations as JSON, text tables or Markdown.

use super::expect::Expectations;
use serde_json::{Value, json};
use std::fmt::{self, Display};

/// The results of a run. `Display` renders them as text tables.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The results as a JSON object. Its scalar fields are printed above the tables.
    pub facts: Value,
    /// Tables for the text and Markdown output.
    pub tables: Vec<Table>,
    /// The checks made during the run.
    pub expectations: Expectations,
    /// A plot in SVG format, or empty if there is none.
    pub plot: String,
    /// Duration of the run, in milliseconds.
    pub elapsed_ms: u64,
}

impl Report {
    /// Returns whether all checks passed.
    pub fn held(&self) -> bool {
        self.expectations.held()
    }

    /// Returns the results, checks and duration as one JSON object.
    pub fn to_json(&self) -> Value {
        let mut all = self.facts.clone();
        all["ok"] = json!(self.held());
        all["expectations"] = json!(self.expectations);
        all["elapsed_ms"] = json!(self.elapsed_ms);
        all
    }

    /// Renders the report as Markdown. `plot` is the path of an image to show above the tables.
    pub fn to_markdown(&self, plot: Option<&str>) -> String {
        let picture = plot.map(|file| format!("![The curves of this run]({file})\n\n"));
        let tables =
            self.visible_tables().iter().map(Table::to_markdown).collect::<Vec<_>>().join("\n");
        format!("{}{tables}\n{}\n", picture.unwrap_or_default(), self.summary_line())
    }

    /// Returns the non-empty tables, starting with one for the scalar result fields.
    fn visible_tables(&self) -> Vec<Table> {
        let alone = Table::of_fields("", &self.facts);
        [alone].into_iter().chain(self.tables.clone()).filter(|it| !it.rows.is_empty()).collect()
    }

    fn summary_line(&self) -> String {
        let seconds = self.elapsed_ms / 1_000;
        match self.expectations.all() {
            [] => format!("It took {seconds} s."),
            _ => format!("{}, in {seconds} s.", self.expectations),
        }
    }
}

impl Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visible_tables().iter().try_for_each(|table| writeln!(out, "{table}"))?;
        write!(out, "{}", self.summary_line())
    }
}

/// A text table with a title and column headers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Table {
    title: String,
    columns: Vec<String>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates an empty table. Use empty column names for a table without a header row.
    pub fn new(title: &str, columns: &[&str]) -> Self {
        let columns = columns.iter().map(|name| (*name).to_owned()).collect();
        Self { title: title.to_owned(), columns, rows: Vec::new() }
    }

    /// Appends a row, which must have one cell per column.
    #[must_use]
    pub fn row(mut self, cells: &[&dyn Display]) -> Self {
        self.rows.push(cells.iter().map(ToString::to_string).collect());
        self
    }

    /// Builds a table with a row per element of a JSON array, or one row for an object. Each column
    /// is a path into the element, such as `payment/p50_ms/2`, optionally followed by ` as ` and a
    /// header.
    pub fn of_list(title: &str, list: &Value, columns: &[&str]) -> Self {
        let named = |column: &&str| match column.split_once(" as ") {
            Some((path, name)) => (path.to_owned(), name.to_owned()),
            None => ((*column).to_owned(), field_label(column)),
        };
        let (paths, names): (Vec<String>, Vec<String>) = columns.iter().map(named).unzip();
        let cells = |row: &Value| -> Vec<String> {
            paths.iter().map(|path| cell(row.pointer(&format!("/{path}")))).collect()
        };
        let rows = match list {
            Value::Null => &[],
            Value::Array(rows) => &rows[..],
            row => std::slice::from_ref(row),
        };
        let rows = rows.iter().map(cells).collect();
        Self { title: title.to_owned(), columns: names, rows }
    }

    /// Builds a table with a name and value row for each scalar field of a JSON object.
    pub fn of_fields(title: &str, object: &Value) -> Self {
        let fields = object.as_object().into_iter().flatten();
        let alone = fields.filter(|(_, value)| !value.is_object() && !value.is_array());
        let rows = alone.map(|(name, value)| vec![field_label(name), cell(Some(value))]).collect();
        Self { title: title.to_owned(), columns: vec![String::new(); 2], rows }
    }

    /// Builds a table for each object that is nested in `facts`, with its path as the title.
    pub fn of_nested(facts: &Value) -> Vec<Self> {
        fn add_children(title: &str, parent: &Value, all: &mut Vec<Table>) {
            let fields = parent.as_object().into_iter().flatten().map(|(k, v)| (field_label(k), v));
            let numbers = (1_usize..).map(|it| it.to_string());
            for (name, child) in fields.chain(numbers.zip(parent.as_array().into_iter().flatten()))
            {
                let title = format!("{title} {name}").trim().to_owned();
                if let Some(fields) = child.as_object() {
                    let plain =
                        fields.iter().filter(|(_, it)| !it.is_object() && !it[0].is_object());
                    let add = |table: Table, (name, value): (&String, &Value)| {
                        table.row(&[&field_label(name), &cell(Some(value))])
                    };
                    all.push(plain.fold(Table::new(&title, &["", ""]), add));
                }
                add_children(&title, child, all);
            }
        }
        let mut all = Vec::new();
        add_children("", facts, &mut all);
        all
    }

    /// Builds a single-column table with one row per line.
    pub fn of_lines(title: &str, lines: &[String]) -> Self {
        lines.iter().fold(Self::new(title, &[""]), |table, line| table.row(&[line]))
    }

    fn to_markdown(&self) -> String {
        let line = |cells: &[String]| format!("| {} |\n", cells.join(" | "));
        let title = if self.title.is_empty() { "" } else { &format!("**{}**\n\n", self.title) };
        let rule = vec!["---".to_owned(); self.columns.len()];
        let rows = [&self.columns, &rule].into_iter().chain(&self.rows);
        format!("{title}{}", rows.map(|row| line(row)).collect::<String>())
    }
}

/// Renders aligned columns: text is left-aligned and numbers are right-aligned.
impl Display for Table {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.title.is_empty() {
            writeln!(out, "{}", self.title.to_uppercase())?;
        }
        let named = self.columns.iter().any(|name| !name.is_empty());
        let lines = || named.then_some(&self.columns).into_iter().chain(&self.rows);
        let length = |at: usize| lines().map(|row| row[at].chars().count()).max().unwrap_or(0);
        let numbers = |at: usize| self.rows.iter().all(|row| is_number(&row[at]));
        let columns: Vec<_> = (0..self.columns.len()).map(|at| (length(at), numbers(at))).collect();
        for row in lines() {
            let cells = row.iter().zip(&columns).map(|(cell, (length, numbers))| match numbers {
                true => format!("{cell:>length$}"),
                false => format!("{cell:<length$}"),
            });
            writeln!(out, "  {}", cells.collect::<Vec<_>>().join("  ").trim_end())?;
        }
        Ok(())
    }
}

fn is_number(cell: &str) -> bool {
    cell.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte))
}

/// Converts a JSON field name or path to a label, replacing `_` and `/` with spaces.
fn field_label(name: &str) -> String {
    name.replace(['_', '/'], " ")
}

/// Formats a JSON value for a table cell. Hashes are shortened to 12 characters.
fn cell(fact: Option<&Value>) -> String {
    let is_hash = |text: &str| text.len() == 64 && text.bytes().all(|it| it.is_ascii_hexdigit());
    match fact {
        None | Some(Value::Null) => "-".to_owned(),
        Some(Value::String(text)) if is_hash(text) => text[..12].to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(fact) => fact.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_objects_become_titled_tables() {
        let facts =
            json!({ "days": 2, "shop": { "old": { "open_us": 5 } }, "sizes": [{ "kb": [7, 8] }] });
        let report = Report { tables: Table::of_nested(&facts), facts, ..Report::default() };
        assert_eq!(
            report.to_string(),
            "  days  2\n\nSHOP OLD\n  open us  5\n\nSIZES 1\n  kb  [7,8]\n\nIt took 0 s."
        );
    }

    #[test]
    fn report_renders_text_json_and_markdown() {
        let facts = json!({ "seed": 7, "rows": [
            { "name": "wide", "ms": [5, 12], "per_s": 1.5 }, { "name": "x", "ms": [1_000, null] },
        ] });
        let table =
            Table::of_list("Times", &facts["rows"], &["name", "ms/0 as first", "ms/1", "per_s"]);
        let mut report =
            Report { facts, tables: vec![table], elapsed_ms: 3_210, ..Report::default() };
        report.expectations.at_most("ms", 5, 9);
        assert_eq!(
            report.to_string(),
            "  seed  7\n\nTIMES\n  name  first  ms 1  per s\n  wide      5    12    1.5\n  \
             x      1000     -      -\n\nAll 1 expectations held, in 3 s."
        );
        report.expectations.at_least("trips", 1, 2);
        assert_eq!(report.to_json()["ok"], false);
        assert_eq!(report.to_json()["expectations"][1]["limit"], 2);
        let page = report.to_markdown(Some("plot.svg"));
        assert!(
            page.starts_with("![The curves of this run](plot.svg)\n\n|  |  |\n| --- | --- |\n")
        );
        assert!(page.contains("**Times**\n\n| name | first | ms 1 | per s |\n"), "{page}");
        assert!(page.ends_with("1 of 2 expectations did not hold, in 3 s.\n"), "{page}");
    }
}
