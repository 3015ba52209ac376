// An audio worklet that passes the microphone's samples to the page.

/** ggwave's resampler loses blocks that are no longer than its own, as at 44.1 kHz. */
const BLOCK_SAMPLES = 4096;
const scope = /** @type {any} */ (globalThis);

scope.registerProcessor("capture", class extends scope.AudioWorkletProcessor {
  block = new Float32Array(BLOCK_SAMPLES);
  filled = 0;

  /** @param {Float32Array[][]} inputs */
  process([[samples = new Float32Array()]]) {
    for (const sample of samples) {
      this.block[this.filled++] = sample;
      if (this.filled < BLOCK_SAMPLES) continue;
      this.port.postMessage(this.block);
      this.filled = 0;
    }
    return true;
  }
});
