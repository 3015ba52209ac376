// Downloads and printing, which a WebView lacks. org.hundi.Downloads runs this as a classic script in every document, perhaps
// more than once.

if (!("hundiDownload" in window)) {
  const BYTES_MAX = 8 << 20;
  /** A page may revoke a URL right after the click, before Android has asked for its blob. */
  const REVOKED_MS = 30_000;
  /** @type {Map<string, { blob: Blob, name?: string, reader?: FileReader }>} */
  const files = new Map();
  const { createObjectURL, revokeObjectURL } = URL;
  const { click } = HTMLElement.prototype;

  /** @param {HTMLAnchorElement | null} link */
  const rememberName = (link) => Object.assign(files.get(link?.href ?? "") ?? {}, { name: link?.download });

  URL.createObjectURL = (blob) => {
    const url = createObjectURL(blob);
    if (blob instanceof Blob) files.set(url, { blob });
    return url;
  };
  URL.revokeObjectURL = (url) => {
    revokeObjectURL(url);
    setTimeout(() => files.delete(url), REVOKED_MS);
  };
  // A link that is not in the document sends its clicks to no listener.
  HTMLAnchorElement.prototype.click = function () {
    rememberName(this);
    click.call(this);
  };
  addEventListener("click", ({ target }) => target instanceof Element && rememberName(target.closest("a")), { capture: true });

  Object.assign(window, {
    /** @param {string} url Java calls this until the file is no longer pending. */
    hundiDownload(url) {
      const file = files.get(url);
      if (!file || file.blob.size > BYTES_MAX) return {};
      if (!file.reader) (file.reader = new FileReader()).readAsDataURL(file.blob);
      return { name: file.name, pending: file.reader.readyState !== FileReader.DONE, data: file.reader.result };
    },
    print: () => void prompt("hundi:print"),
  });
}
