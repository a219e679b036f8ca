// A lesson: first only its question, and after a prediction the answer, the run and the source.

const lessonAddress = lesson => lesson ? `?lesson=${lesson.id}` : "./";
const lessonName = lesson => `${lesson.number} ${lesson.title}`;
const prose = text => text.split("`").map((part, i) => i % 2 ? make("code", {}, part) : part);
const successor = lesson => lessons[lessons.indexOf(lesson) + 1];

function showQuestion(lesson) {
  document.title = `${lesson.title} · WeensyDB laboratory`;
  const [chapter, place] = lesson.number.split("."); // a chapter's title, such as Deadlock, would be a hint
  at("place").replaceChildren(make("a", {href: "./"}, "Contents"), ` · Chapter ${chapter}, lesson ${place} of ${lesson.chapter.lessons.length}`);
  at("lesson-title").textContent = lessonName(lesson);
  at("question").replaceChildren(...prose(lesson.question));
  at("choices").replaceChildren(...lesson.choices.map((choice, i) =>
    make("label", {}, make("input", {type: "radio", name: "choice", value: i, required: ""}), make("span", {}, ...prose(choice.text)))));
  at("check").textContent = lesson.scenario ? "Run the scenario" : "Show the result";
  at("skip").href = lessonAddress(successor(lesson));
  const record = choice => {
    updateProgress(() => { predictions[lesson.id] = choice; });
    showAddress();
  };
  at("predict").onsubmit = event => {
    event.preventDefault();
    record(+at("predict").elements.choice.value);
  };
  at("again").onclick = () => record(undefined);
}

function showAnswer(lesson) {
  const choice = predicted(lesson), right = lesson.choices.find(c => c.right), next = successor(lesson), {exercise, chapter} = lesson;
  at("judgement").className = choice.right ? "right" : "wrong";
  at("judgement").replaceChildren(...prose(choice.right ? `Correct: ${right.text}.` : `You predicted “${choice.text}”. The answer: ${right.text}.`));
  at("explanation").replaceChildren(...prose(lesson.explanation));
  at("chapter-done").textContent = next?.chapter === chapter ? "" : `End of the chapter: ${tally(chapter.lessons)}.`;
  at("next").href = lessonAddress(next);
  at("next").textContent = !next ? "Back to the contents" : next.chapter === chapter ? `Next: ${next.title}` : `Next chapter: ${next.chapter.title}`;
  at("steer").hidden = !lesson.scenario;
  at("steer").href = `?scenario=${lesson.scenario ?? ""}`;
  at("related").replaceChildren(...(lesson.related ?? []).flatMap((name, i) => [i ? ", " : "Compare: ", make("a", {href: `?scenario=${name}`}, name)]));
  at("exercise").replaceChildren(...exercise ? prose(`Exercise: \`weensydb lab exercise ${exercise} DIR\`, then \`weensydb lab grade ${exercise} DIR\``) : []);
  at("shell-title").textContent = "Run this in a terminal" + (lesson.command.startsWith("go ") ? ", in a checkout of the repository" : "");
  at("command").textContent = lesson.command;
  at("expected").textContent = right.shows;
}

// loadLesson requests what a lesson needs, and returns the function that shows it.
async function loadLesson(lesson) {
  if (!predicted(lesson)) return () => {
    showQuestion(lesson);
    setView("question");
    at("lesson-title").focus({preventScroll: true});
  };
  const [excerpts, run] = await Promise.all([get("source", {lesson: lesson.id}), lesson.scenario && get("view", {scenario: lesson.scenario})]);
  return () => {
    showQuestion(lesson);
    showAnswer(lesson);
    showSource(JSON.parse(excerpts));
    setView(run ? "trace" : "command");
    at("source").scrollTop = at("state").scrollTop = 0;
    at("answer").focus();
    if (!run) return;
    const [summary, ...trace] = parseLines(run);
    if (summary.outcome === "blocked") trace.at(-1).kind = "blocked";
    Object.values(hidden).forEach(set => set.clear());
    show(trace, lesson.start ? trace.find(e => e.kind === lesson.start).seq : 1, true);
  };
}
