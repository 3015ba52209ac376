// Receives the host's message port. This is a classic script, so it listens before the document has finished loading.
// The port queues its messages until bridge.js starts it.

Object.assign(window, {
  hundiPort: new Promise((resolve) => {
    addEventListener("message", ({ data, source, ports }) => {
      // Messages from windows and frames have a source. The host's has none.
      if (data === "hundi-bridge" && source === null && ports.length === 1) resolve(ports[0]);
    });
  }),
});

// Without Google's services, any use of the detector kills the app. The page's own decoder reads the codes.
Reflect.deleteProperty(window, "BarcodeDetector");
