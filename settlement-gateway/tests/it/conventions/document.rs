//! Rules for every list and object in the OpenAPI documents, including future ones.

use crate::gateway::at_a_bank;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

pub const STANDARD: [&str; 3] = ["id", "status", "created_at"];

/// Responses that contain an array, but are one report or record.
const NOT_LISTS: &str =
    "AccountsFile CustomerDetails DoctorReport FamilyDigest GuardedToday Risk RiskPolicy Savings";
/// Arrays that accompany a list's items on every page.
const BESIDE_ITEMS: [&str; 6] = [
    "JournalTotal",
    "CategoryGroup",
    "ExchangeAccount",
    "ExpiringKey",
    "DoctorFinding",
    "JobStatus",
];

/// Schemas that are not objects with a life cycle.
const VALUES: [&str; 7] = [
    // Settings, and catalogues of providers.
    "AirtimeService ExchangeRate Limit MemberBank PayoutBank Plugin PolicyTemplate Rail",
    // Lines of logs and statements.
    "JournalLine MandateLogEntry PayoutRow PluginRun Refusal SettlementLine StatementLine ViewLine",
    // Reports, computed on request or for a day.
    "Day FamilyDigest ModelComparison OtherBank Peer RailReconciliation Settlement ViewSummary \
     VillageDetail VillageSummary",
    "GeneralLedgerEntries MonthlyReport RailAccount RailLine RailStatement",
    // Results of a look-up or an upload.
    "FoundPayee OfflineSubmission PaymentIds",
    // A rebuild derives its tasks, and a debt is one too.
    "RestoreTask",
    // Its `id` is that of its subject, so a `status` would be read as the subject's.
    "Event",
];

/// Each standard field, and the names that must not be used instead.
const OLD_NAMES: [(&str, &str); 3] = [
    ("status", "state standing"),
    ("created_at", "added at created joined made opened since time"),
    ("expires_at", "ends expires expiry until"),
];
/// Fields that have one of those names, but mean something else or say more.
const OTHER_MEANINGS: &str = "ConsentResponse.since Device.standing Entry.standing \
    Invitation.joined OnlinePayment.standing Payment.standing ProgramKey.made";
/// Second names of standard fields, which wallets and generated clients of 0.2.0 need. Add none.
const SECOND_NAMES: &str = "ExternalPayment.created ExternalPayment.expires Hold.expires Hold.state \
    Mandate.state MoneyRequest.at MoneyRequest.expires MoneyRequest.state OnlinePayment.at \
    OwnDevice.joined Passkey.added Payment.at PaymentAlias.state PaymentApproval.state \
    PostedTransaction.at ProgramKey.ends Quote.expires Switch.since VoucherRedemption.at \
    VoucherSheet.at VoucherSheet.state VoucherSheet.until Webhook.made";

fn has(names: &str, name: &str) -> bool {
    names.split(' ').any(|it| it == name)
}

fn name_of(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.rsplit('/').next()
}

/// Returns a schema's properties. A choice is represented by its first variant.
fn fields(document: &Value, schema: &Value) -> Map<String, Value> {
    if let Some(name) = name_of(schema) {
        return fields(document, &document["components"]["schemas"][name]);
    }
    let parts = schema["allOf"].as_array().into_iter().flatten().chain(schema["oneOf"].get(0));
    let own = schema["properties"].as_object().cloned().unwrap_or_default();
    parts.flat_map(|it| fields(document, it)).chain(own).collect()
}

fn response(operation: &Value) -> &Value {
    &operation["responses"]["200"]["content"]["application/json"]["schema"]
}

/// A route that returns a list.
pub struct List<'a> {
    pub path: &'a str,
    /// The response's field that holds the items.
    pub field: String,
    /// The name of the items' schema.
    item: String,
}

impl List<'_> {
    pub fn holds_objects(&self) -> bool {
        !VALUES.iter().any(|it| has(it, &self.item))
    }
}

/// Finds the lists: `GET` routes that return an array of objects, unless they fetch one thing by ID.
pub fn lists(document: &Value) -> Vec<List<'_>> {
    let mut lists = Vec::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        let schema = response(&operations["get"]);
        let fields = fields(document, schema);
        let is_report = name_of(schema).is_some_and(|it| has(NOT_LISTS, it));
        if is_report || path.ends_with('}') || fields.contains_key("id") {
            continue;
        }
        for (field, schema) in &fields {
            if let Some(item) = name_of(&schema["items"]).filter(|it| !BESIDE_ITEMS.contains(it)) {
                lists.push(List { path, field: field.clone(), item: item.to_owned() });
            }
        }
    }
    lists
}

fn faults(document: &Value) -> Vec<String> {
    let (mut faults, mut objects) = (Vec::new(), BTreeSet::new());
    for list in lists(document) {
        let operation = &document["paths"][list.path]["get"];
        let parameters = operation["parameters"].as_array().cloned().unwrap_or_default();
        let parameter = |name: &str| parameters.iter().find(|it| it["name"] == name);
        if parameter("limit").is_none()
            || parameter("after").is_none()
            || parameter("before").is_some()
            || !fields(document, response(operation)).contains_key("next")
        {
            faults.push(format!("{} must page by `limit`, `after` and `next`", list.path));
        }
        objects.insert(list.item);
    }
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let error = &operation["responses"]["default"]["content"]["application/problem+json"];
            if name_of(&error["schema"]) != Some("Problem") {
                faults.push(format!("{method} {path} has no error response"));
            }
            let fields = fields(document, response(operation));
            if method == "get" && path.ends_with('}')
                || STANDARD.iter().chain(&["state"]).any(|it| fields.contains_key(*it))
            {
                objects.extend(name_of(response(operation)).map(str::to_owned));
            }
        }
    }
    let schemas = &document["components"]["schemas"];
    for name in objects.iter().filter(|name| !VALUES.iter().any(|it| has(it, name))) {
        let fields = fields(document, &schemas[name]);
        let missing = STANDARD.iter().filter(|it| !fields.contains_key(**it));
        faults.extend(missing.map(|it| format!("{name} lacks `{it}`")));
        for field in fields.keys() {
            let Some((new, _)) = OLD_NAMES.iter().find(|(_, old)| has(old, field)) else {
                continue;
            };
            // An `Invited` is an `Invitation` with its link.
            let place = format!("{}.{field}", name.replace("Invited", "Invitation"));
            let is_replaced = fields.contains_key(*new) && has(SECOND_NAMES, &place);
            if !is_replaced && !has(OTHER_MEANINGS, &place) {
                faults.push(format!("{place} must be called `{new}`"));
            }
        }
    }
    faults
}

#[test]
fn lists_page_and_objects_have_the_standard_fields() {
    at_a_bank(|bank, public| {
        for api in [bank, &public] {
            let mut document = api.read("/v1/openapi.json");
            assert_eq!(faults(&document), [""; 0]);

            // The rules notice a missing field.
            let request = &mut document["components"]["schemas"]["MoneyRequest"]["properties"];
            request.as_object_mut().unwrap().remove("expires_at");
            let expected = "MoneyRequest.expires must be called `expires_at`";
            assert_eq!(faults(&document), [expected]);
        }
    });
}
