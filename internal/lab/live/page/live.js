// The requests to the server, and the address, which names the run and the cursor.

const firstScenario = "two-phase-commit/fault-free";
let current;            // the summary of the run on the page; see summary.go
let latest = 0;         // counts requests: only the answer to the last one is shown
let address;            // the query under which the run on the page is known
let kept;               // the last request for a run: {key, answer}
let saving;             // the timer that puts the cursor into the address

const identity = () => ({scenario: current.scenario, seed: current.seed, faults: scriptOf(current.faults).trim()});

// getRun is get for a run. It keeps the last answer, so that a menu can request the result of
// an item as soon as the pointer or the focus is on it.
function getRun(fields) {
  const key = JSON.stringify(fields);
  if (kept?.key !== key) {
    kept = {key, answer: get("view", fields).then(parseLines)};
    kept.answer.catch(() => { kept = undefined; });
  }
  return kept.answer;
}

// load shows the run that fields name, with the cursor at row n unless the server chooses
// one. record is history.pushState or replaceState, and done is a notice for the user. After
// an error, the page is unchanged.
async function load(fields, n, record, done = "") {
  const number = ++latest;
  const [summary, ...trace] = await getRun(fields);
  if (number !== latest) return;
  if (record === history.pushState) saveCursor();
  if (summary.scenario !== current?.scenario) {
    Object.values(hidden).forEach(set => set.clear());
    showLesson(summary.scenario);
  }
  current = summary;
  notify(done);
  if (at("menu").matches(":popover-open")) at("menu").hidePopover();
  show(trace, summary.row ?? n, summary.row > 0);
  record.call(history, null, "", `?${new URLSearchParams(identity())}#${cursor}`);
  address = location.search;
}

// change shows a variant of the run, which the browser's Back button undoes.
async function change(fields, done, failed = complain) {
  try {
    await load({...identity(), ...fields}, cursor, history.pushState, done);
  } catch (error) {
    showChoice();
    failed(error);
  }
}

function act(click, done) {
  const discarded = later(click.row);
  return change(click, discarded.length ? `${done} Discarded ${laterText(discarded)}.` : done);
}

function notify(text, isError = false) {
  at("notice").hidden = !text;
  at("notice").classList.toggle("error", isError);
  at("notice-text").textContent = text;
  at("undo").hidden = isError;
}

const complain = error => notify(error.message, true);

function saveCursor() {
  clearTimeout(saving);
  if (location.search === address && linked() !== cursor) history.replaceState(null, "", `#${cursor}`);
}

// follow shows what the address names. If that is invalid, it says so and shows what it can,
// and leaves the address as it is and its script in the editor.
async function follow() {
  clearTimeout(saving);
  if (location.search === address) {
    latest++; // an answer on its way is out of date
    return go(linked());
  }
  const fields = {scenario: firstScenario, ...Object.fromEntries([...new URLSearchParams(location.search)].filter(([name]) => ["scenario", "seed", "faults"].includes(name)))};
  try {
    await load(fields, linked(), history.replaceState);
  } catch (error) {
    const scenario = catalogue.has(fields.scenario) ? fields.scenario : firstScenario;
    await load({scenario}, 1, () => {}).catch(() => {});
    address = undefined;
    if (fields.faults) [at("script").value, at("editor").open] = [fields.faults, true];
    notify(`The run in the address cannot be shown: ${error.message}`, true);
  }
}

const runScript = () => change({faults: at("script").value}, "Ran the script.", error => { at("script-error").textContent = error.message; });

// After a choice with the mouse, the arrow keys step through the run instead of the scenarios.
let byPointer = false;
at("scenario").onpointerdown = at("scenario").onkeydown = event => { byPointer = event.type === "pointerdown"; };
at("scenario").onchange = () => {
  if (byPointer) at("scenario").blur();
  load({scenario: at("scenario").value}, 1, history.pushState).catch(error => {
    showChoice();
    complain(error);
  });
};
at("seed").onchange = () => change({seed: at("seed").value}, "Changed the seed.");
at("choice").onsubmit = event => event.preventDefault();
at("apply").onclick = runScript;
at("script").onkeydown = event => { if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) runScript(); };
at("branch").onclick = () => act({do: "branch", row: pastRow()}, `The run continues from row ${pastRow()}.`);
at("undo").onclick = () => history.back();
at("dismiss").onclick = () => notify("");
at("copy").onclick = () => navigator.clipboard.writeText(current.command).then(() => { at("copy").textContent = "Copied"; }, complain);
addEventListener("popstate", follow);
addEventListener("run", () => {
  showGuide();
  drawNetwork();
});
addEventListener("cursor", () => {
  showNetwork();
  showFaults();
  showRedirect();
  clearTimeout(saving);
  saving = setTimeout(saveCursor, 350); // browsers limit how often the address may change
});

get("scenarios", {scenario: new URLSearchParams(location.search).get("scenario") ?? ""}).then(text => showCatalogue(JSON.parse(text))).then(follow, complain);
