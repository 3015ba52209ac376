// Form parts that the alias screens share.

import { html } from "/page/vendor/preact.js";

/**
 * A labelled input that keyboards do not correct.
 * @param {{ label: string, set: (value: string) => void }} props Other properties go to the input.
 */
export const Field = ({ label, set, ...rest }) => html`<label>${label}
  <input autocomplete="off" autocapitalize="off" spellcheck=${false} maxlength="2000" ...${rest}
    onInput=${(/** @type {{ target: HTMLInputElement }} */ event) => set(event.target.value)} /></label>`;

/** @param {{ submit: () => void, children: unknown }} props */
export const FormScreen = ({ submit, children }) => html`<form class="screen" novalidate onSubmit=${(/** @type {Event} */ event) => {
  event.preventDefault();
  submit();
}}>${children}</form>`;
