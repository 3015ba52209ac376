// Payment aliases: the screens for managing one's own, and for paying an alias or a number.

export { NewAlias, RotateAlias } from "/page/features/aliases/forms.js";
export { Alias, Aliases } from "/page/features/aliases/own.js";
export { ConfirmPayee, PayTo } from "/page/features/aliases/pay.js";

export const hasStyles = true;
