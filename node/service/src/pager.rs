//! Collects one page of a list whose rows are produced one by one, so that the rest need not be.

pub(crate) struct Pager<'a, T> {
    /// The ID of the previous page's last row, until that row has been offered.
    after: Option<&'a str>,
    limit: usize,
    id: fn(&T) -> &str,
    rows: Vec<T>,
    has_more: bool,
}

impl<'a, T> Pager<'a, T> {
    pub(crate) fn new(after: Option<&'a str>, limit: usize, id: fn(&T) -> &str) -> Self {
        Self { after, limit, id, rows: Vec::new(), has_more: false }
    }

    /// Whether the row `after` has yet to be offered.
    pub(crate) fn is_seeking(&self) -> bool {
        self.after.is_some()
    }

    /// Takes the list's next row. Returns whether more are needed.
    pub(crate) fn offer(&mut self, row: T) -> bool {
        match self.after {
            Some(after) => self.after = Some(after).filter(|it| *it != (self.id)(&row)),
            None if self.rows.len() < self.limit => self.rows.push(row),
            None => self.has_more = true,
        }
        !self.has_more
    }

    /// Returns the page and the cursor of the next, or `None` if the list lacks the row `after`.
    pub(crate) fn finish(self) -> Option<(Vec<T>, Option<String>)> {
        let next = self.rows.last().filter(|_| self.has_more).map(|it| (self.id)(it).to_owned());
        self.after.is_none().then_some((self.rows, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_takes_one_row_beyond_its_limit_and_needs_its_cursor() {
        let page = |after, limit| {
            let mut pager = Pager::new(after, limit, |row: &&str| row);
            let taken = ["a", "b", "c", "d"].into_iter().take_while(|it| pager.offer(it)).count();
            pager.finish().map(|(rows, next)| (rows.concat(), next, taken))
        };
        assert_eq!(page(None, 1), Some(("a".into(), Some("a".into()), 1)));
        assert_eq!(page(Some("a"), 2), Some(("bc".into(), Some("c".into()), 3)));
        assert_eq!(page(Some("b"), 2), Some(("cd".into(), None, 4)));
        assert_eq!(page(Some("x"), 2), None);
    }
}
