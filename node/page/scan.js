// Reading a payee's code: with the camera, or from a picture.

let decodeQR;
let failures = 0;

/** Loads the decoder, which the first screen does not wait for. Browsers retry a failed import only under another URL. */
export async function loadDecoder() {
  decodeQR ??= (await import(`/page/vendor/qr-decode.js${failures ? `#${failures}` : ""}`).catch((error) => {
    failures += 1;
    throw error;
  })).default;
}

/** Wider pictures than this only take longer. */
const WIDTH_MAX = 900;
/** Delay between attempts to reopen a camera that is still unavailable. */
const REOPEN_MS = 1000;

function read(source, width, height) {
  const scale = Math.min(1, WIDTH_MAX / width);
  const canvas = new OffscreenCanvas(Math.round(width * scale), Math.round(height * scale));
  const paper = canvas.getContext("2d", { willReadFrequently: true });
  paper.drawImage(source, 0, 0, canvas.width, canvas.height);
  try {
    return decodeQR(paper.getImageData(0, 0, canvas.width, canvas.height));
  } catch {
    return undefined; // There is no code in it.
  }
}

/** Looks through the camera and tells of every code that it sees. Returns what ends that; fails where there is no camera. */
export async function look(video, found) {
  let [stream, going] = [null, true];
  const release = () => stream?.getTracks().forEach((track) => track.stop());
  const stop = () => {
    going = false;
    release();
  };
  const open = async () => {
    stream = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment" } });
    if (!going) return release();
    video.srcObject = stream;
    await video.play().catch((error) => {
      release();
      throw error;
    });
  };
  await loadDecoder();
  await open();
  const next = () => {
    if (!going) return;
    // The system ends the track when the screen goes off or another app takes the camera.
    if (stream.getTracks().some((track) => track.readyState === "ended")) {
      const retry = () => setTimeout(next, REOPEN_MS);
      return document.hidden ? retry() : open().then(retry, retry);
    }
    const text = video.videoWidth ? read(video, video.videoWidth, video.videoHeight) : undefined;
    if (text) found(text);
    setTimeout(next, 60);
  };
  next();
  return stop;
}

/** What the code in a picture says; nothing when there is none. */
export async function readPicture(file) {
  const [picture] = await Promise.all([createImageBitmap(file), loadDecoder()]);
  return read(picture, picture.width, picture.height);
}
