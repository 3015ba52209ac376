// A file from elsewhere: it is read first, so that whoever takes it has seen what is in it.

import { html, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { useDraft } from "/desk/data.js";
import { request } from "/desk/kinds.js";
import { Problem } from "/desk/parts.js";
import { Result } from "/desk/result.js";
import { Sending } from "/desk/send.js";
import { say } from "/desk/words.js";

/** `kind` is that of the deed, as in `clearings-take`; `children` draws what was found. */
export function TakeFile({ kind, me, children: draw }) {
  const draft = useDraft(kind, { why: "" });
  const [found, setFound] = useState(null);
  const [problem, setProblem] = useState("");
  const [deed, setDeed] = useState(null);
  const [of] = kind.split("-");
  const read = async ({ target }) => {
    const [file] = target.files;
    setFound(null);
    setProblem("");
    if (file) await ask(at([of, "read"]), file).then(setFound, (refused) => setProblem(refused.message));
  };
  const again = () => {
    setDeed(null);
    setFound(null);
  };
  if (deed) return html`<${Result} deed=${deed} changed=${setDeed} again=${again} />`;
  return html`<section class="card narrow"><h2>${say(`deed-${kind}`)}</h2><p class="soft">${say(`about-${kind}`)}</p>
    <div class="field"><label for="field-file">${say("field-file")}</label><input id="field-file" type="file" onChange=${read} /></div>
    <${Problem} text=${problem} />
    ${found && html`${draw(found)}
      <${Sending} kind=${kind} draft=${draft} asks=${request(kind, { file: found.file })} done=${setDeed} me=${me} />`}</section>`;
}
