// The scenario chooser, the explanation, the list of faults and the command.

const catalogue = new Map(); // by name: {protocol, scenario}

function showCatalogue(protocols) {
  at("scenario").replaceChildren(...protocols.map(protocol => make("optgroup", {label: protocol.title}, ...protocol.scenarios.map(scenario => {
    catalogue.set(scenario.name, {protocol, scenario});
    return make("option", {value: scenario.name, title: scenario.line}, `${scenario.name} (${scenario.outcome})`);
  }))));
}

const scriptOf = all => all.map(f => f.text + "\n").join("");

function showChoice() {
  at("scenario").value = current.scenario;
  at("seed").value = current.seed;
}

function showLesson(name) {
  const {protocol, scenario} = catalogue.get(name);
  document.title = `${scenario.name} · WeensyDB laboratory`;
  at("line").textContent = scenario.line;
  at("lesson").textContent = scenario.lesson;
  at("protocol-facts").replaceChildren(make("dt", {}, protocol.title), ...protocol.facts.flatMap(fact => [make("dt", {}, fact.Name), make("dd", {}, fact.Text)]));
}

// showGuide shows what depends on the run, but not on the cursor.
function showGuide() {
  const declared = catalogue.get(current.scenario).scenario.outcome;
  showChoice();
  showOffer();
  at("declared").textContent = declared === current.outcome ? "" : `With its own faults and seed, this scenario ends ${declared}.`;
  at("fault-list").replaceChildren(...current.faults.length ? current.faults.map(faultRow) : [make("p", {class: "hint"}, "None.")]);
  at("script").value = scriptOf(current.faults);
  at("script-error").textContent = "";
  at("examples").textContent = examples().join("\n");
  at("command").textContent = current.command;
  at("copy").textContent = "Copy";
  at("export").href = "export?" + new URLSearchParams(identity());
}

// showOffer says what can be clicked, which depends on the topic's failure model.
function showOffer() {
  const offered = words => Object.keys(words).filter(offers).map(verb => words[verb]).join(" or ");
  const hints = current.model.threads ? [["an operation's", "arrow", "preempt its thread at that point"]] : [
    ["a", "node", offered({crash: "crash", pause: "pause"}), " it"],
    ["a", "link", offered({cut: "cut"}), " it"],
    ["a", "message", offered({lose: "drop", delay: "delay"}), " it"],
  ].filter(([, , actions]) => actions);
  at("inject-title").textContent = current.model.threads ? "Preempt a thread" : "Inject a fault";
  at("offer").replaceChildren(...hints.flatMap(([article, what, ...action]) => [`Click ${article} `, make("b", {}, what), ` to ${action.join("")}. `]),
    !hints.length ? "This topic's failure model has no faults." : nodesClickable() ? "The run continues from the selected row." : "");
  document.body.classList.toggle("fixed-nodes", !nodesClickable());
  document.body.classList.toggle("fixed-links", !linksClickable());
  document.body.classList.toggle("fixed-messages", !clickable("lose", "delay", "repeat"));
}

function faultRow(f) {
  const jump = make("button", {type: "button", class: "jump", title: f.row ? `Go to row ${f.row}` : ""}, make("code", {}, f.text), make("small"));
  const remove = make("button", {type: "button", class: "remove", title: "Remove this fault", "aria-label": `Remove ${f.text}`}, "✕");
  jump.disabled = !f.row;
  jump.onclick = () => go(f.row);
  remove.onclick = () => change({faults: scriptOf(current.faults.filter(other => other !== f))}, `Removed “${f.text}”.`);
  return make("div", {}, jump, remove);
}

// examples returns faults of the failure model, with the names of this run.
function examples() {
  const {from, to, kind} = arrows[0]?.message ?? {from: header.nodes[0], to: header.nodes.at(-1), kind: "KIND"};
  return [`lose ${from}->${to} ${kind} 1`, `delay ${from}->${to} ${kind} 1 by 5ms`, `repeat ${from}->${to} ${kind} 1 by 5ms`,
    `crash ${from} at 2ms for 20ms`, `pause ${to} after row 9`, `cut ${from}<->${to} at 2ms for 20ms`, `drift ${to} by -10%`]
    .filter(line => offers(line.split(" ")[0]));
}

// showFaults marks the faults that have not begun at the cursor.
function showFaults() {
  const pending = later(pastRow());
  current.faults.forEach((f, i) => {
    const line = at("fault-list").children[i];
    line.classList.toggle("later", pending.includes(f));
    line.querySelector("small").textContent = !f.links && /^(cut|clog) /.test(f.text) ? "no such link" :
      !f.row ? "never happens" : pending.includes(f) ? "later" : f.outside ? "outside the failure model" : "";
  });
  at("branch").hidden = !pending.length;
}

// redirect opens the menu of the selected row's message, also from the keyboard.
const redirect = make("button", {id: "redirect", type: "button", class: "plain", hidden: ""});
at("event").append(redirect);

function showRedirect() {
  const message = events[cursor - 1].message;
  redirect.hidden = !message || !offers("lose") && !offers("delay");
  redirect.textContent = current.model.threads ? "Preempt the thread here…" : !offers("lose") ? "Delay it…" : !offers("delay") ? "Drop it…" : "Drop or delay it…";
  redirect.dataset.message = message?.id;
}
