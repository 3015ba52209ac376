//! Every route and command that the programs offer.

use super::step::{Step, When};
use super::world::{COMMANDS, World};
use anyhow::Result;
use hundi_kit::Node;
use serde_json::Value;
use std::collections::BTreeSet;

/// One caller of each API.
const CALLERS: [&str; 3] = ["admin", "shop", "device"];
/// The page size that the screens use.
const PAGE: &str = "?limit=50";

struct Entry {
    caller: &'static str,
    is_post: bool,
    /// A route's path below `/v1`, or a command's words.
    name: String,
    has_pages: bool,
}

pub(super) struct Catalogue(Vec<Entry>);

impl Catalogue {
    pub(super) fn read(world: &World) -> Result<Self> {
        let mut entries = Vec::new();
        for caller in CALLERS {
            let document: Value =
                serde_json::from_slice(&world.call(caller, "/openapi.json", None)?)?;
            for (path, methods) in document["paths"].as_object().into_iter().flatten() {
                for (method, route) in methods.as_object().into_iter().flatten() {
                    let mut parameters = route["parameters"].as_array().into_iter().flatten();
                    let has_pages = parameters.any(|it| it["name"] == "limit");
                    let name = path.strip_prefix("/v1").map(str::to_owned);
                    let is_post = method == "post";
                    entries.extend(name.map(|name| Entry { caller, is_post, name, has_pages }));
                }
            }
        }
        for caller in COMMANDS {
            let entry = |name| Entry { caller, is_post: false, name, has_pages: false };
            entries.extend(commands(world.node(caller), &[])?.into_iter().map(entry));
        }
        Ok(Self(entries))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Lists the routes and commands that none of `steps` calls.
    pub(super) fn without(&self, steps: &[Step]) -> Vec<String> {
        let method = |it: &Entry| if it.is_post { "POST " } else { "" };
        self.uncalled(steps).map(|it| format!("{} {}{}", it.caller, method(it), it.name)).collect()
    }

    /// Makes a step for each other `GET` route. `{id}` becomes the variable that is named like the
    /// segment before it, and any other parameter the variable of its own name.
    pub(super) fn reads_without(&self, steps: &[Step]) -> Vec<Step> {
        let step = |it: &Entry| {
            let segments = Vec::from_iter(it.name.split('/'));
            let mut target = String::from_iter(segments.windows(2).map(|pair| {
                match pair[1].strip_prefix('{').and_then(|it| it.strip_suffix('}')) {
                    Some("id") => format!("/${}", pair[0].replace('-', "_")),
                    Some(name) => format!("/${name}"),
                    None => format!("/{}", pair[1]),
                }
            }));
            target.extend(it.has_pages.then_some(PAGE));
            Step {
                when: When::Flat,
                caller: it.caller.to_owned(),
                target,
                body: None,
                saves: Vec::new(),
            }
        };
        self.uncalled(steps)
            .filter(|it| !it.is_post && it.name.starts_with('/'))
            .map(step)
            .collect()
    }

    fn uncalled(&self, steps: &[Step]) -> impl Iterator<Item = &Entry> {
        let called = BTreeSet::from_iter(steps.iter().filter_map(|it| self.position(it)));
        self.0.iter().enumerate().filter(move |(at, _)| !called.contains(at)).map(|(_, it)| it)
    }

    /// Finds the entry that a step calls: of those that match, the one with the fewest parameters.
    fn position(&self, step: &Step) -> Option<usize> {
        let caller = match step.caller.split('@').next()? {
            "payer" => "shop",
            "phone" => "device",
            "hundi-payer" => "hundi",
            other => other,
        };
        let target = step.target.split('?').next()?;
        let is_match = |it: &Entry| {
            let [pattern, path] = [&*it.name, target].map(|it| Vec::from_iter(it.split('/')));
            let mut pairs = pattern.iter().zip(&path);
            match it.name.starts_with('/') {
                true => {
                    pattern.len() == path.len() && pairs.all(|(a, b)| a == b || a.starts_with('{'))
                }
                false => format!("{target} ").starts_with(&format!("{} ", it.name)),
            }
        };
        let own = self.0.iter().enumerate().filter(|(_, it)| it.caller == caller);
        let found = own.filter(|(_, it)| it.is_post == step.body.is_some() && is_match(it));
        found.min_by_key(|(_, it)| it.name.matches('{').count()).map(|(at, _)| at)
    }
}

/// Lists the commands below `words`, from their help.
fn commands(node: &Node, words: &[&str]) -> Result<Vec<String>> {
    let help = node.print(&[words, &["--help"]].concat())?;
    let section = help.lines().skip_while(|it| *it != "Commands:").skip(1);
    let lines = section.take_while(|it| it.is_empty() || it.starts_with(' '));
    let names = lines.filter_map(|it| it.strip_prefix("  ")?.split(' ').next());
    let mut all = Vec::new();
    for name in names.filter(|it| !["", "help"].contains(it)) {
        all.extend(commands(node, &[words, &[name]].concat())?);
    }
    if all.is_empty() || help.contains("[COMMAND]") {
        all.push(words.join(" "));
    }
    Ok(all)
}
