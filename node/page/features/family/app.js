// Family: delegates who pay from another customer's account, and minors with a guardian.

export { FamilyApprove } from "/page/features/family/approve.js";
export { noticeCards, urgentCards } from "/page/features/family/cards.js";
export { FamilyDigest } from "/page/features/family/digest.js";
export { FamilyRules } from "/page/features/family/editor.js";
export { MinorLock, unlockMinor } from "/page/features/family/lock.js";
export { FamilyLog } from "/page/features/family/log.js";
export { FamilyMember } from "/page/features/family/member.js";
export { Family, FamilyCode, FamilyInvite } from "/page/features/family/overview.js";
export { Outcome, PayFrom, approvedPayments } from "/page/features/family/pay.js";

export const hasStyles = true;
