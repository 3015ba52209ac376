// Who is at this desk, for parts that every screen has.

let me = {};

export const setMe = (found) => { me = found; };

export const whoIsHere = () => me;

/** An auditor is offered nothing to change. */
export const onlyReads = () => me.role === "auditor";

/** Whether files with everybody's names may be saved. */
export const savesAll = () => ["auditor", "reviewer", "admin"].includes(me.role);
