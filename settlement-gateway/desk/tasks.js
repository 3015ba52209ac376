// What waits for the staff: the same on the overview and beside the names of the screens.

import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { useStaffFindings } from "/desk/findings.js";
import { useInterbankTasks } from "/desk/interbank/state.js";
import { useRailTasks } from "/desk/rails/state.js";
import { useRestoreTasks } from "/desk/restore.js";
import { savesAll } from "/desk/role.js";
import { dateOf, now, setTime, today } from "/desk/when.js";

const [EVERY_MS, TILLS_MS] = [10_000, 600_000];
/** Longer lists are worked off from their beginning. */
const MOST = 100;

/** A deed that has waited for so long is everybody's task, seconds. */
const OLD_S = 86_400;

/** How far bank time is behind this browser's clock, seconds. */
let behind = 0;

/** What ends claims. After a stop it catches up slowly: payees get their time. */
export const bankTime = () => Date.now() / 1000 - behind;

/** Whether a review can be closed: the payer's money covers it, or nobody may claim any more. */
export const isDue = (review) => !review.closed && (review.is_covered || (review.claim_until && review.claim_until < bankTime()));

/** The double-spend cases, each with whether the payer's money covers it. */
export function useCases(every) {
  const [asked, covered] = [useData(at(["cases"]), every), useData(at(["covered-cases"]), every).data?.cases];
  const mark = (review) => ({ ...review, is_covered: covered?.some((it) => it.author === review.author) });
  return { ...asked, data: asked.data && { cases: asked.data.cases.map(mark) } };
}

/** For how many whole days a deed has waited. */
export const daysOld = ({ status, created_at: at }) => (status === "waits" ? Math.floor((now() - at) / OLD_S) : 0);

/** Whether a customer asks for another limit. */
export const asks = ({ asked_minor: asked, frozen }) => typeof asked === "number" && !frozen;

/** Guests whose digits nobody has compared yet. */
export const isGuest = (invitation) => invitation.joined && !invitation.confirmed && !invitation.frozen;

/** Each task with how many there are, unknown until it was asked, and where they are done. */
export function useTasks(me) {
  const deeds = useData(at(["change-requests"], { state: "waits", limit: MOST }), EVERY_MS);
  const unclear = useData(at(["change-requests"], { state: "unclear", limit: MOST }), EVERY_MS);
  const holders = useData(at(["holders"]), EVERY_MS);
  const guests = useData(at(["invitations"], { unconfirmed: true }), EVERY_MS);
  const limits = useData(at(["limits"], { limit: MOST }), EVERY_MS);
  const reviews = useCases(EVERY_MS);
  const looked = useData(at(["reviews"]), EVERY_MS).data?.reviews;
  const debts = useData(at(["debts"], { status: "held", limit: MOST }), EVERY_MS).data?.debts;
  const closed = useData(at(["closed-accounts"]), EVERY_MS).data?.accounts;
  const unseen = useData(at(["change-requests"], { unseen: true }), EVERY_MS).data?.deeds;
  const calls = useData(at(["calls"]), EVERY_MS).data?.calls;
  const tills = useData(at(["tills"], { by: me.login }), TILLS_MS).data?.tills;
  const hooks = useData(savesAll() ? at(["webhooks"]) : null, TILLS_MS).data?.webhooks ?? [];
  const status = useData(at(["status"]), EVERY_MS);
  if (status.data) behind = status.at / 1000 - status.data.bank_time;
  if (status.data) setTime(status.data.time + (Date.now() - status.at) / 1000);
  const tasks = [
    { name: "restore", screen: "today", href: to(["today"]), count: useRestoreTasks().total },
    { name: "findings", screen: "today", href: to(["today"]), count: useStaffFindings().length },
    ...useRailTasks(),
    ...useInterbankTasks(),
    { name: "unseen", screen: "deeds", href: unseen?.length === 1 ? to(["deeds", unseen[0].id]) : to(["deeds"], { unseen: true }), count: unseen?.length },
    { name: "old", href: to(["deeds"], { state: "waits" }), count: deeds.data?.deeds.filter(daysOld).length },
    { name: "calls", screen: "calls", href: to(["calls"]), count: calls?.filter((it) => it.answer_by <= today()).length },
    { name: "till", screen: "tills", href: to(["tills"]), count: tills?.filter((it) => dateOf(it.created_at) < today()).length },
    { name: "applications", screen: "applications", href: to(["applications"]), count: holders.data?.holders.length },
    { name: "guests", screen: "invitations", href: to(["invitations"]), count: guests.data?.invitations.filter(isGuest).length },
    { name: "deeds", screen: "deeds", href: to(["deeds"], { state: "waits" }), count: deeds.data?.deeds.filter((it) => it.yours).length },
    { name: "unclear", screen: "deeds", href: to(["deeds"], { state: "unclear" }), count: unclear.data?.deeds.length },
    { name: "limits", screen: "limits", href: to(["limits"]), count: limits.data?.limits.filter(asks).length },
    { name: "reviews", screen: "reviews", href: to(["reviews"]), count: reviews.data?.cases.filter(isDue).length },
    { name: "held", screen: "reviews", href: to(["reviews"]), count: looked?.filter((it) => it.matter === "held").length },
    { name: "debts", screen: "reviews", href: to(["reviews"]), count: debts?.length },
    { name: "marks", screen: "reviews", href: to(["reviews"]), count: looked?.filter((it) => it.matter !== "held").length },
    { name: "parked", screen: "programs", href: to(["programs"]), count: hooks.filter((it) => !it.account && it.failing && !it.failing.next_try).length },
    { name: "closed", screen: "customers", href: to(["customers", closed?.[0]?.account ?? ""]), count: closed?.length },
  ];
  return me.role === "auditor" ? [] : tasks;
}
