// Keeps the device's copy of the account up to date while the page is open.

import { useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { billOf } from "/page/groups.js";
import { noteAccount } from "/page/recovery-cards.js";
import { refresh } from "/page/wallet.js";
import { language, say } from "/page/words.js";

/** How often the bank is asked for new payments, while somebody waits for one and else; and for all the rest. Milliseconds. */
const [ASK_OFTEN, ASK_EVERY, ASK_SELDOM] = [2000, 4000, 30_000];
/** How often it is asked who wants money, milliseconds. */
const ASK_REQUESTS = 8000;

const withMemo = (row) => ({ ...row, memo: row.kind === "clearing" ? say("clearing") : row.memo || (billOf(row.hold)?.title ?? "") });

/** How many times longer the bank wants this page to wait, because many are open. Who waits for a payment does not. */
let pace = 1;

/** Asks now, and again a while after each answer, as long as the page is seen. Without a network it is asked the next time. */
function again(pause, question, heard, failed = () => {}) {
  let [timer, isWanted] = [0, true];
  const look = async () => {
    if (!document.hidden) await question().then((said) => isWanted && heard(said), () => isWanted && failed());
    if (isWanted) timer = setTimeout(look, pause === ASK_OFTEN ? pause : pause * pace);
  };
  look();
  return () => {
    isWanted = false;
    clearTimeout(timer);
  };
}

/**
 * `credits` are the account's payments that this phone has not made or taken itself, and `isHeard` says that the bank has told them since
 * the page was opened. `account` is there while the bank answers. `requests` are those of others for money, until they are `answered`.
 */
export function useBank({ own, balance, fromAccount, cursor }, isWaiting) {
  const [isHeard, setHeard] = useState(false);
  const [account, setAccount] = useState(null);
  // Before the digits were compared, the bank says nothing of the account.
  const isThere = Boolean(own?.online && !own.digits);
  // A line that has died is noticed here first.
  const [isSilent, setSilent] = useState(false);
  useEffect(() => {
    const heard = () => {
      setHeard(true);
      setSilent(false);
    };
    if (isThere) return again(isWaiting ? ASK_OFTEN : ASK_EVERY, () => refresh("payments"), heard, () => setSilent(true));
  }, [isThere, isWaiting]);
  useEffect(() => {
    const heard = (said) => {
      pace = said.pace || 1;
      noteAccount(said);
      setAccount(said);
    };
    if (isThere && !isSilent) return again(ASK_SELDOM, () => refresh("account"), heard);
    setAccount(null);
  }, [isThere, isSilent, cursor, balance?.left_minor]);
  const [requests, setRequests] = useState([]);
  useEffect(() => {
    if (isThere && !isSilent) return again(ASK_REQUESTS, () => ask("/v1/account/requests", {}), (said) => setRequests(said.requests));
    setRequests([]);
  }, [isThere, isSilent]);
  const answered = ({ id }) => setRequests((all) => all.filter((it) => it.id !== id));
  const credits = useMemo(() => (fromAccount ?? []).map(withMemo), [fromAccount, language]);
  return { credits, isHeard, isSilent, account, requests, answered };
}
