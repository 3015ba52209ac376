// Records what the page plays, and turns it into what a microphone in a noisy room would hear.

const { start } = AudioBufferSourceNode.prototype;
window.played = [];
AudioBufferSourceNode.prototype.start = function (...options) {
  if (window.isLoudspeakerBroken) throw new DOMException("no output device", "InvalidStateError");
  window.played.push(this.buffer);
  start.apply(this, options);
};

// An output device at a rate that ggwave cannot use, and Safari's audio session.
window.AudioContext = class extends AudioContext {
  constructor(options) {
    super({ sampleRate: 192_000, ...options });
  }
};
Object.defineProperty(navigator, "audioSession", { value: { type: "auto" } });

/** Returns a WAV file, in Base64, of the first two passes, with 12 echoes within 190 ms and white noise as strong as the signal. */
window.inRoom = (seed) => {
  const random = () => (seed = (Math.imul(seed, 1103515245) + 12345) >>> 0) / 2 ** 32;
  const { sampleRate } = window.played[0];
  const direct = window.played.slice(0, 2).flatMap((it) => [...it.getChannelData(0)]);
  const lead = Math.floor((0.5 + random() / 10) * sampleRate);
  const heard = new Float32Array(lead + direct.length + sampleRate / 5);
  const echoes = Array.from({ length: 12 }, () => 0.004 + 0.186 * random()).map((delay) => [delay, 0.4 * Math.exp(-delay / 0.073) * Math.sign(random() - 0.5)]);
  for (const [delay, gain] of [[0, 1], ...echoes]) {
    const offset = lead + Math.round(delay * sampleRate);
    direct.forEach((sample, at) => { heard[offset + at] += gain * sample; });
  }
  const level = Math.sqrt(direct.reduce((sum, it) => sum + it * it, 0) / direct.length);
  const noise = () => level * Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
  const samples = Int16Array.from(heard, (it) => 6000 * (it + noise()));
  const ascii = (text) => new Uint32Array(new TextEncoder().encode(text).buffer)[0];
  const header = Uint32Array.of(ascii("RIFF"), 36 + samples.byteLength, ascii("WAVE"), ascii("fmt "), 16, 0x10001, sampleRate, 2 * sampleRate, 0x100002,
    ascii("data"), samples.byteLength);
  return new Promise((done) => {
    const reader = Object.assign(new FileReader(), { onload: () => done(reader.result.split(",")[1]) });
    reader.readAsDataURL(new Blob([header, samples]));
  });
};
