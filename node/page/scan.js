// Reading a payee's code: with the camera, or from a picture.

import { storage } from "/page/fallback-storage.js";

let loading;
let failures = 0;

/** Loads the decoder, which the first screen does not wait for. Browsers retry a failed import only under another URL. */
export const loadDecoder = () => (loading ??= import(`/page/decoder.js${failures ? `#${failures}` : ""}`).then((it) => it.prepare().then(() => it)).catch((error) => {
  [loading, failures] = [undefined, failures + 1];
  throw new DOMException(error.message, "NetworkError");
}));

/** Without these, phones give 640 × 480, and some do not focus. */
const CAMERA = { facingMode: "environment", width: { ideal: 1280 }, height: { ideal: 720 }, advanced: [{ focusMode: "continuous" }] };
/** Delay between attempts to reopen a camera that is still unavailable. */
const REOPEN_MS = 1000;

/** The storage key of the camera that its owner has chosen, or that was found to focus. */
const LENS = "camera";

function chosenLens() {
  try {
    return storage.getItem(LENS) ?? undefined;
  } catch {
    return undefined; // The checkout also runs where storage is blocked.
  }
}

/** The cameras on the back. Browsers name them only after the permission was given. */
const backLenses = async () => ((await navigator.mediaDevices.enumerateDevices?.()) ?? [])
  .filter((it) => it.kind === "videoinput" && it.getCapabilities?.().facingMode?.includes("environment"));

const focuses = (it) => it.getCapabilities?.().focusMode?.includes("continuous");

/** Looks through the camera and tells of every code that it sees. Returns what ends that; fails where there is no camera. `hasTorch` gets the torch's switch, and `hasLenses` that to the next camera, if there is one. */
export async function look(video, found, hasTorch, hasLenses) {
  let [stream, going] = [null, true];
  const release = () => stream?.getTracks().forEach((track) => track.stop());
  const stop = () => {
    going = false;
    release();
  };
  const open = async () => {
    // A camera that is gone is ignored, because the constraint is not exact.
    stream = await navigator.mediaDevices.getUserMedia({ video: { ...CAMERA, deviceId: chosenLens() } });
    if (!going) return release();
    video.srcObject = stream;
    await video.play().catch((error) => {
      release();
      throw error;
    });
    const [track] = stream.getVideoTracks();
    hasTorch?.(track.getCapabilities?.().torch && ((torch) => track.applyConstraints({ ...CAMERA, advanced: [...CAMERA.advanced, { torch }] })));
    const lenses = await backLenses().catch(() => []);
    const at = lenses.findIndex((it) => it.deviceId === track.getSettings().deviceId);
    // The loop below reopens a camera that has ended.
    const use = (lens) => {
      storage.setItem(LENS, lens.deviceId);
      release();
    };
    if (lenses.length > 1) hasLenses?.(() => use(lenses[(at + 1) % lenses.length]));
    // Some phones give the wide-angle camera, which cannot focus on a code.
    if (!chosenLens() && !focuses(track) && lenses.some(focuses)) use(lenses.find(focuses));
  };
  const { decode } = await loadDecoder();
  await open();
  const next = async () => {
    if (!going) return;
    // The system ends the track when the screen goes off or another app takes the camera.
    if (stream.getTracks().some((track) => track.readyState === "ended")) {
      const retry = () => setTimeout(next, REOPEN_MS);
      return document.hidden ? retry() : open().then(retry, retry);
    }
    const text = video.videoWidth && await decode(video, video.videoWidth, video.videoHeight).catch(() => {});
    if (text && going) found(text);
    setTimeout(next, 60);
  };
  next();
  return stop;
}

/** What the code in a picture says; nothing when there is none. */
export async function readPicture(file) {
  const [picture, { decode }] = await Promise.all([createImageBitmap(file), loadDecoder()]);
  return decode(picture, picture.width, picture.height);
}
