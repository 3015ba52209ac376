// What waits for the staff: the same on the overview and beside the names of the screens.

import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { now } from "/desk/when.js";

const EVERY_MS = 10_000;
/** Longer lists are worked off from their beginning. */
const MOST = 100;

/** Whether a review can be closed: nobody may claim any more. */
export const isDue = (review) => !review.closed && review.claim_until && review.claim_until < now();

/** Whether a customer asks for another limit. */
export const asks = ({ asked_minor: asked, frozen }) => typeof asked === "number" && !frozen;

/** Guests whose digits nobody has compared yet. */
export const isGuest = (invitation) => invitation.joined && !invitation.confirmed && !invitation.frozen;

/** Each task with how many there are, unknown until it was asked, and where they are done. */
export function useTasks(me) {
  const deeds = useData(at(["deeds"], { state: "waits", limit: MOST }), EVERY_MS);
  const unclear = useData(at(["deeds"], { state: "unclear", limit: MOST }), EVERY_MS);
  const holders = useData(at(["holders"]), EVERY_MS);
  const guests = useData(at(["invitations"]), EVERY_MS);
  const limits = useData(at(["limits"], { limit: MOST }), EVERY_MS);
  const reviews = useData(at(["cases"]), EVERY_MS);
  const closed = useData(at(["closed-accounts"]), EVERY_MS).data?.accounts;
  return [
    { name: "applications", screen: "applications", href: to(["applications"]), count: holders.data?.holders.length },
    { name: "guests", screen: "invitations", href: to(["invitations"]), count: guests.data?.invitations.filter(isGuest).length },
    { name: "deeds", screen: "deeds", href: to(["deeds"], { state: "waits" }), count: deeds.data?.deeds.filter((it) => it.yours).length },
    { name: "unclear", screen: "deeds", href: to(["deeds"], { state: "unclear" }), count: unclear.data?.deeds.length },
    { name: "limits", screen: "limits", href: to(["limits"]), count: limits.data?.limits.filter(asks).length },
    { name: "reviews", screen: "reviews", href: to(["reviews"]), count: reviews.data?.cases.filter(isDue).length },
    { name: "closed", screen: "customers", href: to(["customers", closed?.[0]?.account ?? ""]), count: closed?.length },
  ];
}
