// Runs the scanner on a phone with three back cameras, of which the default cannot focus. Returns the cameras that each visit opens.
// As in a WebView, a new page gets new IDs, and no labels until it has opened a camera. Only an open track reports focus modes.

const LABELS = ["wide", "macro", "main"];
const phone = { page: 0, isAllowed: false, focusing: "main", opened: [], track: null };
const idOf = (label) => `${label}-${phone.page}`;
const newPage = () => Object.assign(phone, { page: phone.page + 1, isAllowed: false });

navigator.mediaDevices.enumerateDevices = async () => (phone.isAllowed ? LABELS : [""]).map((label) =>
  ({ kind: "videoinput", label, deviceId: label && idOf(label), getCapabilities: () => ({ facingMode: ["environment"] }) }));

navigator.mediaDevices.getUserMedia = async ({ video }) => {
  if (phone.track?.readyState === "live") throw new DOMException("another camera is open", "NotReadableError");
  const label = video.deviceId?.exact ? LABELS.find((it) => idOf(it) === video.deviceId.exact) : LABELS[0];
  if (!label) throw new DOMException("no such camera", "OverconstrainedError");
  const stream = document.createElement("canvas").captureStream();
  const track = Object.assign(stream.getVideoTracks()[0], {
    getSettings: () => ({ deviceId: idOf(label) }),
    getCapabilities: () => ({ focusMode: [label === phone.focusing ? "continuous" : "manual"] }),
  });
  Object.assign(phone, { isAllowed: true, track, opened: [...phone.opened, label] });
  return stream;
};

async function visit(switches) {
  const { look } = await import("/page/scan.js");
  const ready = { next: null, done: () => {} };
  phone.opened = [];
  const stop = await look({ play: async () => {} }, () => {}, undefined, (next) => Object.assign(ready, { next }).done());
  if (switches) await new Promise((done) => Object.assign(ready, { done }).next());
  stop();
  return phone.opened;
}

async function visits() {
  const opened = { "first visit": await visit(), "same page": await visit() };
  newPage();
  opened["new page"] = await visit();
  opened["switched by hand"] = await visit(true);
  opened["chosen by hand"] = await visit();
  localStorage.removeItem("camera");
  phone.focusing = "";
  opened["none focuses"] = await visit();
  opened["none focuses again"] = await visit();
  return opened;
}

window.lensVisits = visits();
