// Replaces the camera with one that sees `window.inView`, another phone's code. Also counts taps, other than on the keypad.

navigator.mediaDevices.getUserMedia = async () => {
  const screen = Object.assign(document.createElement("canvas"), { width: 480, height: 480 });
  const [context, stream] = [screen.getContext("2d"), screen.captureStream()];
  const timer = setInterval(() => {
    if (!stream.active) return clearInterval(timer);
    context.reset();
    Object.assign(context, { fillStyle: "white" }).fillRect(0, 0, screen.width, screen.height);
    if (!window.inView) return;
    const scale = Math.floor(440 / window.inView.size);
    context.setTransform(scale, 0, 0, scale, 20, 20);
    Object.assign(context, { fillStyle: "black" }).fill(new Path2D(window.inView.path));
  }, 100);
  return stream;
};

window.taps = 0;
addEventListener("click", ({ target }) => { window.taps += Number(!target.closest(".keys")); });
