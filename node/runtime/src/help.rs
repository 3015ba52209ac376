//! Groups subcommands under headings in `--help`, which clap cannot do itself.

use clap::Command;

/// Headings, each with the names of its subcommands.
pub type Groups = [(&'static str, &'static [&'static str])];

/// Lists the subcommands of `command` by group. Those in no group come last, under "Other".
pub fn grouped(command: Command, groups: &Groups) -> Command {
    if groups.is_empty() {
        return command;
    }
    let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
    let mut other: Vec<&str> = visible.map(Command::get_name).collect();
    let width = other.iter().map(|name| name.len()).max().unwrap_or(0);
    other.retain(|name| !groups.iter().any(|(_, names)| names.contains(name)));
    let (header, literal) = (command.get_styles().get_header(), command.get_styles().get_literal());
    let mut list = String::new();
    let all = groups.iter().map(|(heading, names)| (*heading, &names[..]));
    for (heading, names) in all.chain((!other.is_empty()).then_some(("Other", &other[..]))) {
        list += &format!(" {header}{heading}{header:#}\n");
        for subcommand in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let (name, about) = (subcommand.get_name(), subcommand.get_about().unwrap_or_default());
            list += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
        list.push('\n');
    }
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{header}Commands:{header:#}\n{list}\
         {header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_visible_subcommand_is_listed_once() {
        let [pay, run, hidden] = ["pay", "status", "x"].map(|name| Command::new(name).about("Do"));
        let command = Command::new("a").subcommands([run, pay, hidden.hide(true)]);
        let help = grouped(command, &[("Payments", &["pay"])]).render_help().to_string();
        let list = "Commands:\n Payments\n  pay     Do\n\n Other\n  status  Do\n\nOptions:";
        assert!(help.contains(list), "{help}");
    }
}
