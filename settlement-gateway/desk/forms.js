// The deeds that the desk offers, each with the fields that somebody fills in. What the address names is given.

const MOVES = ["amount_minor"];
const CASH = [...MOVES, "slip", "memo"];
const INVITED = ["limit_minor", "fund_minor", "show_name"];
/** By what the bank knows a device that runs `hundi`. */
const KEYS = ["author", "sealing_key"];

export const FORMS = {
  __proto__: null,
  "accounts-fund": CASH, withdraw: CASH, "accounts-correct": ["corrected_minor", "memo"], tills: ["currency", "float_minor"], transfer: ["to", ...MOVES, "memo"], recover: MOVES, write_off: MOVES,
  provision: ["currency", ...MOVES], take_back: ["currency", ...MOVES], pay_out: ["account", ...MOVES],
  accounts: ["name", "currency"], "accounts-name": ["name"], "accounts-close": [],
  "accounts-links": ["other"], "accounts-export": [], "accounts-merge": ["other"], "accounts-erase": [], "accounts-pause": [], "accounts-resume": [],
  "accounts-village": ["village", "box", "payments", "days", "courier_days", "returns_next_day"], "switches-off": ["way", "group", "notice"], "switches-on": [],
  "accounts-dispute": ["note", "payment"], "accounts-flag": ["note", "payment"], "accounts-place": ["place"], "risk-rule": ["action", "threshold", "above"], "risk-flow": ["action", "threshold", "above"], "risk-large": ["action", "above"], "risk-use": [],
  "accounts-category": ["mcc"], "accounts-guardian": ["guardian"], "accounts-link-savings": ["core_number"], "accounts-unlink-savings": [],
  "calls-dispute": ["payment"], "reviews-refund": ["refund_minor"], "reviews-clear": [], "reviews-confirm": [], "reviews-release": [], "reviews-refuse": [],
  vouchers: ["count", "each_minor", "last_day"], "vouchers-cancel": [], "vouchers-stop": [], "holds-void": [],
  "external-resolve": ["outcome"], "rails-on": [], "rails-off": [], "rates-refresh": [], "rates-accept": [], "plugins-on": [], "plugins-off": [],
  "rail-booking": ["rail", "currency", "type", ...MOVES, "charge_minor", "account", "provider_reference", "value_date"], "external-step": ["type", ...MOVES, "value_date"], "difference-close": [],
  "debts-charge": [], "debts-deny": [], "debts-pay": [], "debts-write-off": [], "cases-robbed": [], "cases-unblock": [], covers: ["ceiling_minor", "per_payer_minor"],
  "covers-advance": ["advance_minor"], "covers-mark": [], "covers-unmark": [], "covers-write-off": [],
  "member-suspend": [], "member-resume": [], "members-write-off": ["amount_minor"], "settlement-confirm": [...MOVES, "statement_line"],
  "keys-end": [], "webhooks-replay": [], "webhooks-remove": [],
  grants: ["limit_minor", "cap_minor", "guarantee_minor", "expires_s", "claim_s", "credit", "bearer"], limits: ["limit_minor", "show_name"], "devices-label": ["label"], freezes: ["reason"],
  invitations: ["name", "currency", ...INVITED], "invitations-withdraw": [], "invitations-confirm": ["digits", "name"],
  "days-close": [], clearings: [], settle_window: ["currency", ...MOVES], receive_window: ["currency", ...MOVES], resume: ["lost"], "restore-tasks-close": [],
  staff: ["login", "name", "role"], "staff-link": [], "staff-end": [],
  holders: ["phone", "email", "tier", "same_person"], "holders-approve": ["tier"], "holders-decline": [], "holders-link": [], "holders-tier": ["tier"], "holders-end": [],
  "holders-release": [], "holders-admit": [], "holders-guard": ["phone"], "holders-unguard": [], "accounts-check": [], "accounts-uncheck": [],
};

/** Whether it is for a device that the bank does not know yet. */
export const isForNew = (kind, { author }) => (kind === "grants" || kind === "limits") && !author;

/** Another phone of a customer has the customer's name and currency. */
export const fieldsOf = (kind, given) => {
  if (kind === "invitations" && given.account) return INVITED;
  if (kind === "risk-rule" && given.rule === "hour") return ["action", "threshold", "until", "above"];
  return isForNew(kind, given) ? [...KEYS, ...FORMS[kind]] : FORMS[kind];
};

/** Leaves out the fields that the chosen values make pointless. */
export const shownOf = (kind, names, { type }) => {
  if (kind === "rail-booking" && type !== "unidentified") return names.filter((it) => it !== "account");
  if (kind !== "external-step" || type === "refund" || type === "chargeback") return names;
  return type === "write_off" ? ["type"] : ["type", "value_date"];
};

/** What somebody may well mean twice within a minute. */
const AGAIN = ["accounts", "accounts-correct", "accounts-pause", "accounts-resume", "accounts-check", "accounts-uncheck", "tills", "switches-off", "switches-on", "vouchers"];

/** Fields that are idempotency keys themselves. */
const REFERENCES = ["provider_reference", "statement_line"];

/** Those, and money that moves, have a number under which they happen once. */
export const refers = (kind) => (FORMS[kind]?.includes("amount_minor") && !FORMS[kind].some((it) => REFERENCES.includes(it))) || AGAIN.includes(kind);
