// The vendored `html` reads its values from `arguments`, from which TypeScript infers no parameters.
export * from "../../node/page/vendor/preact.js";
export function html(strings: TemplateStringsArray, ...values: unknown[]): any;
