// Faults in the picture. A click on a node or a message leads to a variation of the lesson; see variation.go.
// Its address is ?lesson=ID&faults=SCRIPT&from=STEP#PLACE, where STEP is the step of the lesson to return to.

const isVariation = () => played.faults !== undefined;
const returnStep = () => isVariation() ? played.from : stepNumber;
const leaveVariation = () => visit(lessonAddress(lesson, "picture", returnStep()));
const variationQuery = (faults, from) => faults === undefined ? "" : `&${new URLSearchParams({faults, from})}`;
const hasVariations = () => !!lesson.scenario && !played.schedules;

// clickRow returns the row at which a click acts; see verdictRow in record.go.
function clickRow() {
  const isBlockedVerdict = stepNumber > stepIndex() && played.summary?.outcome === "blocked";
  return isBlockedVerdict ? events.length : played.steps[stepIndex()].row;
}

// clickOn returns what a click on an element of the picture does, if anything: the fields of a click in click.go.
function clickOn(element) {
  const {card, message} = element.dataset, row = clickRow();
  const arrow = arrows.find(a => String(a.message.id) === message);
  let verb;
  if (card && !violationAt(row)) {
    verb = standing(card, row) === "down" ? "restart" : "crash";
  } else if (arrow && fateAt(arrow, row) !== "lost") {
    verb = "lose";
  }
  const click = verb && {do: verb, target: card ?? message, row};
  return click && hasVariations() && site.offers(click) ? click : undefined;
}

function clickText({do: verb, target}) {
  const m = verb === "lose" && arrows.find(a => String(a.message.id) === target).message;
  const name = node => (lesson.picture.names?.[node] ?? `node ${node}`).replace(/^(?:node )?([a-z ]*[a-z]{3})$/, "the $1");
  return m ? `lose ${m.kind} from ${name(m.from)} to ${name(m.to)}` : `${verb} ${name(target)}`;
}

// offerText says what can be clicked at this step.
function offerText() {
  if (currentView() !== "picture" || !hasVariations()) return "";
  if (!site.isStatic) return "What if? Click a node to crash or restart it, or a message to lose it.";
  const clicks = (played.clicks ?? []).filter(click => click.row === clickRow());
  return clicks.length ? `What if? Click to ${clicks.map(clickText).join(", or ")}.` : "";
}

// showVariation shows what can be clicked, the way back, and after the last step the verdict.
function showVariation() {
  const isVerdict = isVariation() && stepNumber > stepIndex();
  at("words").classList.toggle("variation", isVariation());
  at("offer").textContent = offerText();
  at("caption").className = isVerdict ? played.summary.outcome : "";
  if (!isVerdict) return;
  const remark = make("span", {id: "remark"}, keepNumbers(played.remark ?? ""));
  at("caption").replaceChildren(played.verdict?.text ?? "All invariants hold.", " ", remark);
}

async function inject(event) {
  const element = event.target.closest(".clickable"), click = element && clickOn(element);
  if (click) at("lesson").focus({preventScroll: true}); // so that the space bar steps again
  if (!click || isLoading() || event.detail > 1) return; // a double click would restart what it has just crashed
  const number = ++latest, from = returnStep(), step = stepNumber;
  try {
    const run = await site.lesson(lesson.id, {...isVariation() && {faults: played.faults}, ...click});
    if (number !== latest || step !== stepNumber) return;
    openLesson(lesson, run);
    visit(lessonAddress(lesson, "picture", run.opens, variationQuery(run.faults, from)));
  } catch (error) {
    if (number === latest) showProblem(`Cannot ${clickText(click)}: ${error.message}`);
  }
}

addEventListener("picture", () => {
  for (const element of at("drawing").querySelectorAll("[data-card], [data-message]:not(.copy)")) {
    const click = clickOn(element);
    element.classList.toggle("clickable", !!click);
    for (const [name, value] of [["role", "button"], ["tabindex", 0], ["title", click && clickText(click)]]) {
      if (click) element.setAttribute(name, value);
      else element.removeAttribute(name);
    }
  }
});
at("drawing").classList.toggle("recorded", site.isStatic);
at("drawing").onclick = inject;
at("drawing").onkeydown = event => {
  if (![" ", "Enter"].includes(event.key) || !event.target.matches(".clickable")) return;
  event.preventDefault();
  inject(event);
};
at("to-verdict").onclick = () => goToStep(played.steps.length);
at("to-lesson").onclick = leaveVariation;
