// The API explorer: Swagger UI on this listener's OpenAPI document, with merchant routes first and runnable examples.
// The key stays in memory, and nothing is configured from the URL.

/** @typedef {{ $ref?: string, required?: string[], properties?: Record<string, Schema>, type?: unknown, enum?: unknown[] }} Schema */
/**
 * @typedef {object} Operation
 * @property {string} operationId
 * @property {{ name: string, required?: boolean, description?: string }[]} [parameters]
 * @property {{ content: Record<string, { schema: Schema, example?: unknown }> }} [requestBody]
 */
/** @typedef {{ info: { title: string }, paths: Record<string, Record<string, Operation>>, components: { schemas: Record<string, Schema> } }} Spec */

const FIRST_TAGS = ["Orders", "Sandbox", "Payment links", "Events", "Payments", "Reports"];
const IDEMPOTENCY_KEY = "Idempotency-Key";
const explorer = /** @type {HTMLElement} */ (document.getElementById("explorer"));
const mode = /** @type {HTMLElement} */ (document.getElementById("mode"));

/** @param {string} path */
async function fetchJson(path, method = "GET") {
  const response = await fetch(path, { method });
  if (!response.ok) throw new Error(`${path} returned ${response.status}`);
  return response.json();
}

/**
 * Builds an example of the required fields only. Swagger UI's own example fills every optional field with an invalid placeholder.
 * @param {Spec} spec
 * @param {Schema} schema
 * @returns {unknown}
 */
function minimalExample(spec, { $ref, required = [], properties, type, enum: values }) {
  if ($ref) return minimalExample(spec, spec.components.schemas[$ref.replace(/.*\//, "")]);
  if (properties) return Object.fromEntries(required.map((name) => [name, minimalExample(spec, properties[name])]));
  return values?.[0] ?? { string: "", integer: 0, number: 0, boolean: false, array: [], object: {} }[String(type)];
}

/**
 * Adds example bodies, and makes idempotency keys optional because `addIdempotencyKey` supplies them.
 * @param {Spec} spec
 * @param {Record<string, unknown>} examples Request bodies by operationId.
 */
function prepare(spec, examples) {
  for (const operation of Object.values(spec.paths).flatMap((methods) => Object.values(methods))) {
    const body = operation.requestBody?.content["application/json"];
    if (body) body.example = examples[operation.operationId] ?? minimalExample(spec, body.schema);
    const key = operation.parameters?.find(({ name }) => name === IDEMPOTENCY_KEY);
    if (!key) continue;
    key.description = `${key.required ? "Required. " : ""}${key.description} If left empty, this page sends a new key each time.`;
    key.required = false;
  }
}

/** @param {{ method?: string, headers: Record<string, string> }} request */
function addIdempotencyKey(request) {
  if (request.method === "POST") request.headers[IDEMPOTENCY_KEY] ||= crypto.getRandomValues(new Uint32Array(3)).join("-");
  return request;
}

/** @param {string} tag */
const rank = (tag) => [...FIRST_TAGS, tag].indexOf(tag);

/**
 * Sorts by path, with orders first and creation before listing.
 * @param {Map<string, string>} operation
 */
const position = (operation) => `${operation.get("path")?.replace("/orders", "/0")} ${operation.get("method") === "post" ? 0 : 1}`;

async function start() {
  const [spec, examples] = await Promise.all([fetchJson("/v1/openapi.json"), fetchJson("/docs/examples.json")]);
  prepare(spec, examples);
  document.title = spec.info.title;
  const sandbox = spec.paths["/v1/sandbox/key"] && await fetchJson("/v1/sandbox/key", "POST");
  if (sandbox) mode.textContent = "Sandbox: the money is not real, and the shop's API key is filled in.";
  const ui = Reflect.get(window, "SwaggerUIBundle")({
    domNode: explorer,
    spec,
    deepLinking: true,
    tryItOutEnabled: true,
    validatorUrl: null,
    defaultModelsExpandDepth: -1,
    tagsSorter: (/** @type {string} */ a, /** @type {string} */ b) => rank(a) - rank(b) || a.localeCompare(b),
    operationsSorter: (/** @type {Map<string, string>} */ a, /** @type {Map<string, string>} */ b) => position(a) < position(b) ? -1 : 1,
    requestInterceptor: addIdempotencyKey,
    onComplete: () => sandbox && ui.preauthorizeApiKey("token", sandbox.api_key),
  });
}

document.documentElement.classList.toggle("dark-mode", matchMedia("(prefers-color-scheme: dark)").matches);
start().catch((error) => explorer.firstElementChild?.replaceChildren(`Cannot load the API description (${error.message}). Reload the page.`));
