// What differs between the places where the wallet runs. This file is the laptop's; the web page and the Android app replace it.
// A missing member means the browser's behaviour. Replacements import screens, so modules other than app.js must not read
// `platform` while they load.

/**
 * @typedef {(props: any) => unknown} Component
 * @typedef {(screen: string, props?: object) => void} Go
 * @typedef {{ leads: (screen: string, text: string) => unknown }} MenuProps
 *
 * @typedef {object} Delivery How a signed payment is presented until the payee answers.
 * @property {number} waitMs Delay before the QR code appears.
 * @property {string} [sending] Status during that delay.
 * @property {string} [skip] Label of the button that ends the delay.
 * @property {string} [fallback] Caption of the QR code.
 *
 * @typedef {object} Platform
 * @property {boolean} [isMeshNode] A native node connects to the bank and to boxes, and carries payments without parcels.
 * @property {boolean} [isLoopback] The origin is a loopback address, which has no push, passkeys or customer portal.
 * @property {boolean} [isInApp] The browser is part of another app, which may clear its storage.
 * @property {() => boolean} [isStorageAtRisk] The browser has not promised to keep the wallet.
 * @property {Component} [StorageAdvice] Says how to make it promise.
 * @property {Record<string, Component>} [screens] Additional screens.
 * @property {Component} [Overlay] Stays mounted beside every screen of a joined wallet.
 * @property {Component} [Status] A line on the home screen.
 * @property {Component} [Menu] Additional menu entries.
 * @property {Component} [Invitation] Shown with an unused invitation.
 * @property {(request: any, own: any) => string | undefined} [requestHint] Tells the payee how the payment will arrive.
 * @property {(uri: string) => () => void} [approach] Connects to the payee while the payer reads the confirmation. Returns its cleanup.
 * @property {(payment: any, own: any, searchSeconds?: number) => Delivery} [delivery]
 * @property {(text: string, kind: "request" | "voucher" | "invitation") => () => void} [showCode] Returns its cleanup.
 * @property {(read: (texts: string[]) => void) => () => void} [attachScanner] Adds a source of codes. Returns its cleanup.
 * @property {() => () => void} [keepAwake] Returns its cleanup.
 * @property {{ setItem: (key: string, value: string) => Promise<void> }} [storage] Sets a `localStorage` item once it is on disk.
 * @property {{ verify: (purpose: "pay" | "set" | "remove") => Promise<void> }} [lock] Replaces the passkey.
 * @property {(texts: string[]) => Promise<void>} [speak]
 * @property {(data: ShareData) => Promise<unknown>} [share]
 * @property {(text: string) => Promise<unknown>} [copy]
 * @property {() => void} [leave] Returns to the app that opened the wallet.
 * @property {() => void} [print]
 */

/** @type {Platform} */
export const platform = { isMeshNode: true, isLoopback: true };
