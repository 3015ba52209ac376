// Plays and hears frames with ggwave, at 15 to 19.5 kHz or, aloud, at 1.9 to 6.3 kHz.

import { FRAME_BYTES } from "/page/features/sound/frames.js";
import createGgwave from "/page/vendor/ggwave/ggwave.js";

/** The first pass of a message is quick. Repeats hold each tone twice as long, which survives more echo. */
const SPEEDS = ["FASTEST", "FAST"];
/** Percent of full scale. */
const VOLUME = 80;
/** Silence after each frame, in which its echo dies away, in seconds. */
const GAP_S = 0.1;
/** ggwave's own rate, in hertz. It fails at some devices' rates, such as 192 kHz, so the browser resamples. */
const SAMPLE_RATE = 48_000;
/** The browser's speech processing would remove the tones. */
const RAW = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };

/** @type {any} */
let ggwave;
/** @type {AbortSignal | undefined} Ends the latest use of the microphone. */
let listening;

/** @type {(isAloud: boolean, speed: string) => unknown} */
const protocol = (isAloud, speed) => ggwave.ProtocolId[`GGWAVE_PROTOCOL_${isAloud ? "AUDIBLE" : "ULTRASOUND"}_${speed}`];

export async function loadModem() {
  const response = await fetch("/page/vendor/ggwave/ggwave.wasm");
  if (!response.ok) throw new Error(`cannot load the modem: status ${response.status}`);
  ggwave = await createGgwave({ wasmBinary: await response.arrayBuffer(), print() {} });
  ggwave.disableLog();
  const used = SPEEDS.flatMap((speed) => [protocol(false, speed), protocol(true, speed)]);
  for (const [name, id] of Object.entries(ggwave.ProtocolId)) if (name.startsWith("GGWAVE")) ggwave.rxToggleProtocol(id, Number(used.includes(id)));
}

/** @param {MediaStream} [microphone] */
function createContext(microphone) {
  const context = new AudioContext({ sampleRate: SAMPLE_RATE });
  try {
    if (microphone) context.createMediaStreamSource(microphone);
    return context;
  } catch {
    // Older Firefox cannot resample a microphone.
    context.close();
    return new AudioContext();
  }
}

/** @param {AbortSignal} signal Keeps an iPhone's silent switch from muting the page, until the signal. */
function requestPlayback(signal) {
  const { audioSession } = /** @type {{ audioSession?: { type: string } }} */ (navigator);
  // A playback session would end the recording, whose own session already ignores the switch.
  if (!audioSession || listening?.aborted === false) return;
  audioSession.type = "playback";
  signal.addEventListener("abort", () => { audioSession.type = "auto"; });
}

/**
 * Opens an audio context and a modem at its sample rate, until the signal.
 * @param {AbortSignal} signal
 * @param {MediaStream} [microphone]
 */
function open(signal, microphone) {
  const context = createContext(microphone);
  context.resume().catch(() => {});
  const rates = { sampleRateInp: context.sampleRate, sampleRateOut: context.sampleRate };
  const modem = ggwave.init({ ...ggwave.getDefaultParameters(), ...rates, payloadLength: FRAME_BYTES });
  signal.addEventListener("abort", () => {
    context.close();
    ggwave.free(modem);
  });
  return { context, modem };
}

/**
 * Plays frames `passes` times, or until the signal, which must be aborted eventually.
 * @param {Uint8Array[]} frames
 * @param {{ isAloud: boolean, passes: number, signal: AbortSignal }} options
 */
export async function play(frames, { isAloud, passes, signal }) {
  if (signal.aborted) return;
  requestPlayback(signal);
  const { context, modem } = open(signal);
  for (let pass = 0; pass < passes && !signal.aborted; pass++) {
    const speed = protocol(isAloud, SPEEDS[Math.min(pass, 1)]);
    const waves = frames.map((frame) => new Float32Array(ggwave.encode(modem, frame, speed, VOLUME).slice().buffer));
    const step = waves[0].length + Math.round(GAP_S * context.sampleRate);
    const buffer = context.createBuffer(1, step * waves.length, context.sampleRate);
    waves.forEach((wave, at) => buffer.copyToChannel(wave, 0, at * step));
    const source = new AudioBufferSourceNode(context, { buffer });
    source.connect(context.destination);
    await new Promise((onended) => Object.assign(source, { onended }).start());
  }
}

/**
 * Reports each frame that the microphone hears, often several times, until the signal. Fails if there is no microphone.
 * @param {(frame: Uint8Array) => void} heard
 * @param {AbortSignal} signal
 */
export async function listen(heard, signal) {
  listening = signal;
  const stream = await navigator.mediaDevices.getUserMedia({ audio: RAW });
  const release = () => stream.getTracks().forEach((track) => track.stop());
  if (signal.aborted) return release();
  signal.addEventListener("abort", release);
  const { context, modem } = open(signal, stream);
  await context.audioWorklet.addModule("/page/features/sound/capture.js");
  if (signal.aborted) return;
  const capture = new AudioWorkletNode(context, "capture");
  capture.port.onmessage = ({ data }) => {
    const frame = signal.aborted ? [] : ggwave.decode(modem, new Int8Array(data.buffer));
    if (frame.length === FRAME_BYTES) heard(Uint8Array.from(frame));
  };
  // Its output is silent, but some browsers run only nodes that reach the loudspeaker.
  context.createMediaStreamSource(stream).connect(capture).connect(context.destination);
}
