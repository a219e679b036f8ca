// A lesson: its question, the steps of its run, and its answer. The address is ?lesson=ID&view=VIEW#PLACE,
// where the place is a step, a schedule or a row of the trace, depending on the view.

const lessonViews = ["picture", "scheduler", "source", "trace"];
let lesson;     // from the contents
let played;     // its run; see performance in lesson.go
let stepNumber; // 0 is the question, and the last is the answer
let savingRow;  // the timer that puts the trace's cursor into the address
const requests = new Map(); // the promises of the runs that are loading, by lesson ID

const lessonAddress = (one, view = "picture", place = "", variation = "") =>
  !one ? "?" : `?lesson=${one.id}${variation}${view === "picture" ? "" : `&view=${view}`}${place ? `#${place}` : ""}`;
const placeAddress = (view, place) => lessonAddress(lesson, view, place, variationQuery(played.faults, returnStep()));
const lessonName = one => `${one.number} ${one.title}`;
const keepNumbers = text => text.replace(/(?<=[a-z]) (?=\d\b)/g, "\u00a0"); // "worker 2" stays in one line
const prose = text => text.split("`").map((part, i) => i % 2 ? make("code", {}, part) : keepNumbers(part));
const neighbor = by => lessons[lessons.indexOf(lesson) + by];
const currentView = () => document.body.dataset.view;
const mayAnimate = () => !matchMedia("(prefers-reduced-motion)").matches;

// stepIndex returns the index in played.steps of what is drawn. The answer keeps the last picture.
const stepIndex = () => Math.min(stepNumber, played.steps.length - 1);

// isLoading reports whether the address already names another run.
function isLoading() {
  const query = new URLSearchParams(location.search);
  return query.get("lesson") !== lesson.id || (query.get("faults") ?? undefined) !== played.faults;
}

function keepAddress(place) {
  if (isLoading()) return;
  try {
    history.replaceState(null, "", placeAddress(currentView(), place));
  } catch {
    // Safari limits how often the address may change.
  }
}

function showQuestion() {
  at("question").replaceChildren(...prose(lesson.question));
  at("choices").replaceChildren(...lesson.choices.map((choice, i) => {
    const button = make("button", {type: "button", value: i, "aria-pressed": choice === predicted(lesson)},
      make("b", {}, "ABCD"[i]), " ", make("span", {}, ...prose(choice.text)));
    button.onclick = () => {
      updateProgress(() => { predictions[lesson.id] = i; });
      goToStep(1);
      at("lesson").focus();
    };
    return button;
  }));
}

function showAnswer() {
  const choice = predicted(lesson), right = lesson.choices.find(c => c.right), next = neighbor(1), {exercise, chapter} = lesson;
  const violation = violations.events[0], endsChapter = next?.chapter !== chapter;
  at("judgement").className = choice?.right ? "right" : "";
  at("judgement").replaceChildren(...prose(`${choice?.right ? "Correct" : "Answer"}: ${right.text}. `),
    choice?.right || !choice ? "" : make("span", {}, ...prose(`You predicted “${choice.text}”.`)));
  at("explanation").replaceChildren(...prose(lesson.explanation));
  at("result").className = colour(violation);
  at("result").textContent = played.verdict?.text ?? "";
  at("chapter-done").textContent = endsChapter ? `This chapter: ${tally(chapter.lessons)}` : "";
  at("next").href = lessonAddress(next);
  at("next").textContent = !next ? "Back to the contents" : endsChapter ? "Next chapter" : "Next lesson";
  at("try").href = lessonAddress(lesson, "scheduler");
  at("try").hidden = !played.schedules;
  at("steer").hidden = !lesson.scenario || !!played.schedules;
  if (!site.isStatic) at("steer").href = `?scenario=${lesson.scenario}#${lastRow()}`;
  at("related").replaceChildren(...(lesson.related ?? []).flatMap((name, i) => [i ? ", " : "Compare: ", make("a", {href: site.runAddress(name)}, name)]));
  at("exercise").replaceChildren(...exercise ? prose(`Exercise: \`weensydb lab exercise ${exercise} DIR\``) : []);
}

// showLinks points each view's link at the moment that is shown.
function showLinks() {
  const places = {picture: stepNumber, source: stepNumber, trace: played.steps[stepIndex()].row, scheduler: schedule.join("")};
  for (const view of lessonViews) {
    at(`to-${view}`).href = placeAddress(view, places[view]);
    at(`to-${view}`).ariaCurrent = view === currentView() ? "page" : null;
  }
}

// markSource highlights the lines of the step: those that it names, or else the one that a thread has just run.
function markSource({code = [], turns = []}) {
  const named = [...at("source").querySelectorAll("[data-line]")].filter(line => code.some(part => line.textContent.includes(part)));
  const stack = turns.length ? positionOf(followTurns(turns).at(-2), turns.at(-1) - 1).stack : [];
  const ran = stack.flatMap(call => linesAt(at("source"), call)).slice(-1);
  markLines(at("source"), code.length ? named : ran);
}

// showStep shows the words of the current step, and then its picture in the room that they leave.
function showStep(animate) {
  const i = stepIndex(), view = currentView();
  const isAnswer = stepNumber > i && !isVariation();
  const part = view === "scheduler" ? "game" : stepNumber === 0 ? "predict" : isAnswer ? "answer" : "narration";
  clearTimeout(nextBeat);
  for (const child of at("words").children) child.hidden = child.id !== part;
  if (part === "predict") showQuestion();
  if (part === "answer") showAnswer();
  at("caption").replaceChildren(...prose(played.steps[i].caption ?? ""));
  at("command").textContent = stepNumber ? lesson.command : ""; // it can give the answer away
  at("step-count").textContent = `${stepNumber} / ${played.steps.length}`;
  showLinks();
  showVariation();
  if (view === "scheduler") return showScheduler(false);
  if (view === "source") markSource(played.steps[i]);
  else if (played.schedules) drawThreads(played.steps[i].turns ?? [], played.steps[i].early ?? 0, animate);
  else drawPicture(i, animate);
  keepAddress(stepNumber);
}

function redraw() {
  if (["picture", "scheduler"].includes(currentView())) showStep(false);
}

// goToStep goes on to the next lesson after the answer, and back to the previous one before the question.
// Both ends of a variation lead back to its lesson.
function goToStep(n) {
  if (isVariation() && (n < 1 || n > played.steps.length)) return leaveVariation();
  if (n > played.steps.length) return visit(lessonAddress(neighbor(1)));
  if (n < 0 && !neighbor(-1)) return;
  if (n < 0) return visit(lessonAddress(neighbor(-1), "picture", "end"));
  const animate = n === stepNumber + 1 && n < played.steps.length && mayAnimate();
  stepNumber = n;
  at("problem").textContent = "";
  showStep(animate);
}

const stepForward = () => goToStep(stepNumber + 1);
const stepBack = () => goToStep(stepNumber - 1);

function openLesson(one, run) {
  setView("picture");
  [lesson, played, schedule, stepNumber] = [one, run, [], 0];
  played.header.nodes ??= [];
  show([played.header, ...played.events ?? []], 1);
  showSource(played.source);
  at("lesson-title").textContent = lessonName(lesson);
  at("to-trace").hidden = !lesson.scenario;
  at("to-scheduler").hidden = !played.schedules;
  at("stage").className = played.output ? "command" : "";
  at("origin").textContent = played.recorded ? "recorded on Linux" : site.isStatic ? "recorded" : "run on this machine";
  at("figure").replaceChildren();
  at("drawing").style.fontSize = `${lesson.picture.scale ?? 1}em`;
  if (!played.schedules) arrange();
}

// showPlace shows the view and the place that the address names.
function showPlace() {
  const wanted = new URLSearchParams(location.search).get("view"), place = location.hash.slice(1);
  const view = lessonViews.includes(wanted) && !at(`to-${wanted}`).hidden ? wanted : "picture";
  const number = place === "end" ? Infinity : Math.max(isVariation() ? 1 : 0, Math.floor(+place) || 0);
  played.from = +new URLSearchParams(location.search).get("from") || 0;
  document.title = `${lesson.title} · WeensyDB laboratory`;
  setView(view);
  if (view === "trace") {
    setCursor(Math.max(number, played.steps[0].row + 1));
    fit(true);
    return at("diagram").focus({preventScroll: true});
  }
  if (played.schedules) arrangeThreads(view === "scheduler" ? {} : lesson.picture);
  if (view === "scheduler") schedule = [...place].map(Number);
  else stepNumber = Math.min(number, played.steps.length);
  showStep(false);
  at(view === "source" ? "source" : "lesson").focus({preventScroll: true});
}

// requestLesson joins a request that is under way, so that a key that repeats does not run the lesson again and again.
function requestLesson(id) {
  if (!requests.has(id)) requests.set(id, site.lesson(id).finally(() => requests.delete(id)));
  return requests.get(id);
}

// loadLesson requests what a lesson needs, or its variation with some faults, and returns the function that shows it.
async function loadLesson(one, faults) {
  if (one === lesson && faults === played.faults) return showPlace;
  let run, problem;
  try {
    if (faults !== undefined) run = {...await site.lesson(one.id, {faults}), faults}; // as the address spells them
  } catch (error) {
    problem = `The variation in the address cannot be shown: ${error.message}`;
  }
  run ??= await requestLesson(one.id);
  return () => {
    if (problem) history.replaceState(null, "", lessonAddress(one));
    openLesson(one, run);
    showPlace();
    if (problem) showProblem(problem);
  };
}

// In the trace, the step follows the cursor.
addEventListener("cursor", () => {
  if (currentView() !== "trace") return;
  if (cursor !== played.steps[stepIndex()].row) stepNumber = Math.max(0, played.steps.findLastIndex(s => s.row <= cursor));
  showLinks();
  clearTimeout(savingRow);
  savingRow = setTimeout(() => currentView() === "trace" && keepAddress(cursor), 350); // browsers limit how often the address may change
});

// lessonKeys returns what the keys do in a lesson's view other than the trace.
function lessonKeys() {
  const isGame = currentView() === "scheduler";
  const forward = isGame ? continueThread : stepForward, back = isGame ? undoTurn : stepBack;
  const actions = {ArrowRight: forward, PageDown: forward, " ": forward, ArrowLeft: back, PageUp: back};
  if (currentView() !== "source") Object.assign(actions, {ArrowDown: forward, ArrowUp: back}); // there they scroll
  if (!isGame) return {...actions, Home: () => goToStep(0), End: () => goToStep(played.steps.length)};
  played.listings.forEach((_, t) => { actions[t + 1] = () => takeTurn(t + 1); });
  return {...actions, Home: restartSchedule};
}

// The viewer gets the keys only while its trace is shown.
document.addEventListener("keydown", event => {
  if (event.key === "Escape" && lessonViews.includes(currentView()) && isVariation()) {
    event.preventDefault(); // Safari would leave full-screen mode
    leaveVariation();
  }
  if (currentView() === "trace") return;
  event.stopPropagation();
  const isShortcut = event.ctrlKey || event.altKey || event.metaKey;
  const pressesButton = event.key === " " && event.target.closest("button, [role=button]");
  if (!lessonViews.includes(currentView()) || isShortcut || pressesButton) return;
  const action = lessonKeys()[event.key];
  if (!action) return;
  event.preventDefault();
  action();
});
at("step-back").onclick = stepBack;
at("step-forward").onclick = stepForward;
addEventListener("resize", redraw);
