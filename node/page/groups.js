// The way to groups. Their screens, and the module that merges their edits, are fetched when somebody opens the first one.

/** Where the bills that the bank collects are noted, by their references: only this phone knows what they are for. */
export const BILLS = "bills";
/** Storage key of unread reminders and outcomes. */
export const NOTICES = "group-notices";

const load = () => import("/page/groups/app.js");

export const isInvitation = (text) => /(^|#)group=/.test(text);
export const billOf = (reference) => reference && JSON.parse(localStorage.getItem(BILLS) ?? "{}")[reference];

/** Whoever has groups passes their news on while the wallet is open. */
export const tendGroups = () => localStorage.getItem(BILLS) && load().then((it) => it.tend(), () => {});
