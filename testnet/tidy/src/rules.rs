//! Checks that the journal's rule modules have no call cycles. A file and its folder count as one
//! module.

use crate::lex;
use crate::{Finding, Tree};
use std::collections::{BTreeMap, BTreeSet};

/// Folder of the journal's rule modules.
const RULES: &str = "settlement-gateway/journal/src/rules/";

/// Reports every rule module that is part of a call cycle.
pub fn check(tree: &Tree) -> Vec<Finding> {
    let mut texts: BTreeMap<&str, String> = BTreeMap::new();
    for path in tree.paths().filter(|path| path.starts_with(RULES)) {
        let rest = &path[RULES.len()..];
        let rule = rest.split(['/', '.']).next().unwrap_or(rest);
        texts.entry(rule).or_default().push_str(&lex::code(tree.text(path).unwrap_or_default()));
    }
    let mut homes: BTreeMap<&str, &str> = BTreeMap::new();
    for (rule, text) in &texts {
        let methods = ["    fn ", "pub(crate) fn "].into_iter();
        let methods = methods.flat_map(|begin| text.split(begin).skip(1));
        homes.extend(methods.map(|rest| (leading_identifier(rest), *rule)));
    }
    let called = |rule: &str, text: &str| -> BTreeSet<&str> {
        let calls =
            text.split("self.").skip(1).filter_map(|rest| homes.get(leading_identifier(rest)));
        calls.copied().filter(|other| *other != rule).collect()
    };
    let calls: BTreeMap<&str, BTreeSet<&str>> =
        texts.iter().map(|(rule, text)| (*rule, called(rule, text))).collect();
    let circles = calls.keys().filter(|rule| reaches(&calls, rule, rule, &mut BTreeSet::new()));
    let what = "calls itself by way of other rules: note what has changed, and let `again` go on";
    circles.map(|rule| Finding::new(&format!("{RULES}{rule}.rs"), 0, what)).collect()
}

fn leading_identifier(rest: &str) -> &str {
    let end = rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_');
    &rest[..end.unwrap_or(rest.len())]
}

fn reaches<'t>(
    calls: &BTreeMap<&'t str, BTreeSet<&'t str>>,
    from: &str,
    to: &str,
    seen: &mut BTreeSet<&'t str>,
) -> bool {
    calls
        .get(from)
        .into_iter()
        .flatten()
        .any(|next| *next == to || seen.insert(next) && reaches(calls, next, to, seen))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report;

    #[test]
    fn call_cycle_between_journal_rule_modules_is_reported() {
        let of = |a: &str, b: &str, c: &str| {
            let [a, b, c] = [("loss", a), ("loss/review", b), ("refund", c)].map(|(rule, text)| {
                (format!("{RULES}{rule}.rs"), format!("impl Work<'_> {{\n    {text}\n}}\n"))
            });
            let texts = [(&*a.0, &*a.1), (&*b.0, &*b.1), (&*c.0, &*c.1)];
            report(check(&Tree::of(&texts)))
        };
        let one_way = of(
            "fn pay(&self) { self.close() }",
            "fn close(&self) { self.mark() }",
            "fn mark(&self) {}",
        );
        assert_eq!(one_way, "");
        let circle = of(
            "fn pay(&self) {}",
            "fn close(&self) { self.mark() }",
            "fn mark(&self) { self.pay() }",
        );
        assert_eq!(circle.lines().count(), 2, "{circle}");
    }
}
