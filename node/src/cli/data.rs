//! The `data` command: shows and sets the use of mobile data.

use hundi_api::mesh::{DataPlanChange, DataUse, Metered};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};

const PATH: &str = "/v1/data-plan";

/// Options for `data`.
#[derive(Debug, clap::Args)]
pub(super) struct DataArgs {
    /// Mobile data per day for other people's payments, such as 700kB or 2MB. With wifi-only, they
    /// wait for an unmetered network.
    #[arg(long, value_name = "SIZE", value_parser = parse_budget)]
    budget: Option<u32>,
    /// Whether this network costs money. With auto, modems and phones on a USB cable do; say yes
    /// for a phone's hotspot.
    #[arg(long, value_name = "WHEN", value_parser = ["auto", "yes", "no"])]
    metered: Option<String>,
    /// Stay connected on mobile data, to hear of remote payments at once.
    #[arg(long, value_name = "WHEN", value_parser = ["yes", "no"])]
    stay_connected: Option<String>,
}

pub(super) fn execute(client: &Client, args: &DataArgs) -> Result<Report, Failure> {
    let change = DataPlanChange {
        budget_bytes_per_day: args.budget,
        stay_connected: args.stay_connected.as_deref().map(|it| it == "yes"),
        metered: args.metered.as_deref().map(|when| match when {
            "yes" => Metered::Yes,
            "no" => Metered::No,
            _ => Metered::Auto,
        }),
    };
    let data: Response<DataUse> = match change == DataPlanChange::default() {
        true => client.get(PATH)?,
        false => client.post(PATH, &change)?,
    };
    Ok(Report::answered(describe(&data), &data))
}

fn describe(data: &DataUse) -> String {
    let network = match (data.is_metered, data.metered) {
        (true, _) => "metered",
        (false, Metered::Auto) => {
            "unmetered, so the budget does not apply. On a phone's hotspot, run `hundi data --metered yes`"
        }
        (false, _) => "unmetered, so the budget does not apply",
    };
    let budget = match data.budget_bytes_per_day {
        0 => "other people's payments wait for Wi-Fi".to_owned(),
        bytes => format!(
            "{} a day for other people's payments; {} used today",
            size(bytes),
            size(data.used_today_bytes)
        ),
    };
    let link = match data.is_metered && !data.stay_connected {
        true => {
            "connects at once for your payments and requests, within 5 minutes for other \
                 people's, and otherwise every 30 minutes"
        }
        false => "stays connected",
    };
    let mut shown = paragraph("network   ", network) + &paragraph("budget    ", &budget);
    if data.payers_waiting > 0 {
        let waiting = format!("payers whose payments did not fit: {}", data.payers_waiting);
        shown += &paragraph("waiting   ", &waiting);
    }
    shown + &paragraph("bank link ", link)
}

fn size(bytes: u32) -> String {
    match bytes.div_ceil(1_000) {
        kilobytes if kilobytes >= 1_000 && kilobytes % 1_000 == 0 => {
            format!("{} MB", kilobytes / 1_000)
        }
        kilobytes => format!("{kilobytes} kB"),
    }
}

fn parse_budget(text: &str) -> Result<u32, String> {
    let text = text.to_ascii_lowercase().replace([' ', '_'], "");
    if text == "0" || ["wifionly", "wifi", "off", "none"].contains(&&*text.replace('-', "")) {
        return Ok(0);
    }
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let digits = match unit {
        "k" | "kb" => Some(3),
        "m" | "mb" => Some(6),
        "g" | "gb" => Some(9),
        _ => None,
    };
    let number = number.strip_prefix('+').unwrap_or(number);
    let bytes =
        digits.and_then(|digits| hundi_decimal::parse(number, digits).ok()?.try_into().ok());
    bytes.ok_or_else(|| "give a size up to 4GB, such as 700kB or 1.5MB, or wifi-only".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mobile_data_budget_parses_size_units_and_rejects_garbage() {
        let forms =
            [("700kB", 700_000), ("1.5 MB", 1_500_000), ("2m", 2_000_000), ("Wi-Fi only", 0)];
        for (text, bytes) in forms {
            assert_eq!(parse_budget(text), Ok(bytes), "{text}");
        }
        for text in ["", "700", "MB", "5GB", "1,5MB", "lots", "-5MB", "1-2MB"] {
            assert!(parse_budget(text).is_err(), "{text}");
        }
    }
}
