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

/** The storage key of the camera that was chosen, or found to focus. It holds the label, because a WebView changes the IDs with every page. */
const LENS = "camera";

function isChosen(lens) {
  try {
    return lens.label === storage.getItem(LENS);
  } catch {
    return false; // The checkout also runs where storage is blocked.
  }
}

/** The cameras on the back. Browsers name them only after the permission was given. */
const backLenses = async () => ((await navigator.mediaDevices.enumerateDevices?.().catch(() => {})) ?? [])
  .filter((it) => it.label && it.kind === "videoinput" && it.getCapabilities?.().facingMode?.includes("environment"));

const focuses = (track) => track.getCapabilities?.().focusMode?.includes("continuous");

/** Looks through the camera and tells of every code that it sees. Returns what ends that; fails where there is no camera. `hasTorch` gets the torch's switch, and `hasLenses` that to the next camera, if there is one. */
export async function look(video, found, hasTorch, hasLenses) {
  let [stream, track, going] = [null, null, true];
  const release = () => stream?.getTracks().forEach((it) => it.stop());
  const stop = () => {
    going = false;
    release();
  };
  /** Shows a lens, or the default camera if that fails. Many phones run only one at a time. */
  const show = async (lens) => {
    const ask = (deviceId) => navigator.mediaDevices.getUserMedia({ video: { ...CAMERA, deviceId } });
    release();
    stream = await (lens ? ask({ exact: lens.deviceId }).catch(() => ask()) : ask());
    [track] = stream.getVideoTracks();
    if (!going) return release();
    video.srcObject = stream;
    await video.play().catch((error) => {
      release();
      throw error;
    });
  };
  const isShown = (lens) => lens.deviceId === track.getSettings().deviceId;
  const open = async () => {
    const named = (await backLenses()).find(isChosen);
    await show(named);
    const lenses = await backLenses();
    let lens = lenses.find(isChosen);
    if (lens && !named && !isShown(lens)) await show(lens);
    // Some phones give the wide-angle camera, which cannot focus on a code. Only an open camera says whether it can.
    if (!lens && lenses.length > 1 && navigator.mediaDevices.getSupportedConstraints().focusMode) {
      for (const other of [...lenses.filter((it) => !isShown(it)), undefined]) if (going && !focuses(track)) await show(other);
      if (going) storage.setItem(LENS, lenses.find(isShown)?.label ?? "");
    }
    lens ??= lenses.find(isShown);
    hasTorch?.(track.getCapabilities?.().torch && ((torch) => track.applyConstraints({ ...CAMERA, advanced: [...CAMERA.advanced, { torch }] })));
    // The loop below reopens a camera that has ended.
    const useNext = () => {
      storage.setItem(LENS, lenses[(lenses.indexOf(lens) + 1) % lenses.length].label);
      release();
    };
    if (lenses.length > 1) hasLenses?.(useNext);
  };
  const { decode } = await loadDecoder();
  await open();
  const next = async () => {
    if (!going) return;
    // The system ends the track when the screen goes off or another app takes the camera.
    if (track.readyState === "ended") {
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
