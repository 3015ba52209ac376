// QR decoding: by the browser where it can, and otherwise by zxing-cpp, which is compiled to WebAssembly.

import { prepareZXingModule, readBarcodes } from "/page/vendor/zxing/reader/index.js";

/** A larger picture only takes longer to search. */
const SHORT_SIDE_MAX = 720;
/** The unsharp mask: its radius as a share of the picture's shorter side, and its strength. */
const [SHARPEN_RADIUS, SHARPEN_AMOUNT] = [1 / 240, 1.5];
/** Some phones have a detector that never finds anything, so it does not get every frame. */
const FALLBACK_EVERY = 3;

/** @type {{ detect: (source: CanvasImageSource) => Promise<{ rawValue: string }[]> } | undefined} */
let detector;
let frames = 0;

export async function prepare() {
  const Detector = /** @type {any} */ (globalThis).BarcodeDetector;
  const formats = await Detector?.getSupportedFormats().catch(() => []);
  if (formats?.includes("qr_code")) detector = new Detector({ formats: ["qr_code"] });
  const response = await fetch("/page/vendor/zxing/reader/zxing_reader.wasm");
  if (!response.ok) throw new Error(`cannot load the QR decoder: status ${response.status}`);
  await prepareZXingModule({ overrides: { wasmBinary: await response.arrayBuffer() }, fireImmediately: true });
}

/**
 * Applies a box blur along one axis. The picture counts as one line, which is wrong only at its edges.
 * @type {(values: Float32Array, radius: number, stride: number) => Float32Array}
 */
function blur(values, radius, stride) {
  const blurred = values.slice();
  const reach = radius * stride;
  for (let at = reach; at < values.length - reach; at++) {
    let sum = 0;
    for (let other = at - reach; other <= at + reach; other += stride) sum += values[other];
    blurred[at] = sum / (2 * radius + 1);
  }
  return blurred;
}

/** @param {ImageData} image Restores the contrast of single modules, which a lens out of focus has washed out. */
function sharpen(image) {
  const { data, width, height } = image;
  const radius = Math.max(1, Math.round(Math.min(width, height) * SHARPEN_RADIUS));
  const green = new Float32Array(width * height);
  for (let at = 0; at < green.length; at++) green[at] = data[4 * at + 1];
  const blurred = blur(blur(green, radius, 1), radius, width);
  for (let at = 0; at < green.length; at++) {
    data[4 * at] = data[4 * at + 1] = data[4 * at + 2] = green[at] + SHARPEN_AMOUNT * (green[at] - blurred[at]);
  }
  return image;
}

/** @type {(image: ImageData) => Promise<string | undefined>} */
const search = async (image) => (await readBarcodes(image, { formats: ["QRCode"], maxNumberOfSymbols: 1, textMode: "Plain" }))[0]?.text;

/** @param {ImageData} image Decodes without the browser's detector. Overwrites the image. */
export const decodePixels = async (image) => (await search(image)) || search(sharpen(image));

/**
 * Returns the text of a QR code, if there is one.
 * @param {HTMLVideoElement | ImageBitmap} source
 * @param {number} width
 * @param {number} height
 */
export async function decode(source, width, height) {
  const [found] = (await detector?.detect(source).catch(() => [])) ?? [];
  if (found) return found.rawValue;
  if (detector && source instanceof HTMLVideoElement && ++frames % FALLBACK_EVERY > 0) return undefined;
  const scale = Math.min(1, SHORT_SIDE_MAX / Math.min(width, height));
  const canvas = new OffscreenCanvas(Math.round(width * scale), Math.round(height * scale));
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d", { willReadFrequently: true }));
  // A transparent picture would otherwise be black on black.
  Object.assign(context, { fillStyle: "white", imageSmoothingQuality: "high" }).fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(source, 0, 0, canvas.width, canvas.height);
  return decodePixels(context.getImageData(0, 0, canvas.width, canvas.height));
}
