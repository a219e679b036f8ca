// The contents, the glossary, and the address, which names what is shown: ?lesson=ID or ?q=TERM.

let chapters, lessons;
let latest = 0; // counts changes of the view: only the last one is shown

// setView shows one of contents, glossary, question, trace and command.
function setView(view) {
  pause();
  document.body.dataset.view = view;
  at("contents").hidden = view !== "contents";
  at("glossary").hidden = view !== "glossary";
  at("predict").hidden = view !== "question";
  at("answer").hidden = view !== "trace" && view !== "command";
  at("lesson").hidden = at("predict").hidden && at("answer").hidden;
}

function showContents() {
  document.title = "WeensyDB laboratory";
  const next = lessons.find(l => !predicted(l)), begun = lessons.some(predicted);
  at("resume").href = lessonAddress(next ?? lessons[0]);
  at("resume").textContent = !begun ? "Start the course" : next ? `Continue with ${lessonName(next)}` : "Review the course";
  at("score").textContent = begun ? tally(lessons) : "";
  at("reset").hidden = !begun;
  at("chapters").replaceChildren(...chapters.map((chapter, i) => make("section", {},
    make("small", {}, `Chapter ${i + 1} · ${chapter.lessons.filter(predicted).length} of ${chapter.lessons.length} done`),
    make("h2", {}, chapter.title),
    make("ol", {}, ...chapter.lessons.map(lesson => make("li", {},
      make("a", {href: lessonAddress(lesson)}, make("span", {}, lesson.number), lesson.title),
      predicted(lesson) ? make("b", {role: "img", "aria-label": "done"}, "✓") : ""))))));
  setView("contents");
}

// loadGlossary searches, and returns the function that shows the result.
async function loadGlossary(q) {
  const terms = JSON.parse(await get("terms", {q})) ?? [];
  return () => {
    document.title = "Glossary · WeensyDB laboratory";
    at("found").textContent = `${terms.length || "No"} ${terms.length === 1 ? "term" : "terms"}` + (q ? ` for “${q}”` : "");
    at("terms").replaceChildren(...terms.flatMap(({names, definition, command, lesson: id}) => {
      const lesson = lessons.find(l => l.id === id);
      return [make("dt", {}, names[0], " ", make("small", {}, names.length > 1 ? `also covers ${names.slice(1).join(", ")}` : "")),
        make("dd", {}, make("p", {}, definition), make("a", {href: lessonAddress(lesson)}, `Lesson ${lessonName(lesson)}`), " ", make("code", {}, command))];
    }));
    setView("glossary");
  };
}

async function showAddress() {
  const number = ++latest, query = new URLSearchParams(location.search);
  if (at("query").value !== query.get("q")) at("query").value = query.get("q") ?? "";
  try {
    chapters ??= JSON.parse(await get("chapters"));
    lessons ??= chapters.flatMap(chapter => chapter.lessons.map(lesson => Object.assign(lesson, {chapter})));
    loadProgress();
    const lesson = lessons.find(l => l.id === query.get("lesson"));
    const display = lesson ? await loadLesson(lesson) : query.has("q") ? await loadGlossary(query.get("q")) : showContents;
    if (number !== latest) return;
    at("problem").textContent = query.has("lesson") && !lesson ? "The address names no lesson. Choose one below." : "";
    display();
  } catch (error) {
    if (number === latest) at("problem").textContent = error.message;
  }
}

// A link within the course changes the view without loading the page again.
addEventListener("click", event => {
  const link = event.target.closest("a[href]");
  if (!link || link.search.startsWith("?scenario=") || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  if (link.href !== location.href) history.pushState(null, "", link.href);
  scrollTo(0, 0);
  showAddress();
});

// A search is one entry of the history, however many letters it has.
at("query").oninput = at("search").onsubmit = event => {
  event.preventDefault();
  history[new URLSearchParams(location.search).has("q") ? "replaceState" : "pushState"](null, "", "?" + new URLSearchParams({q: at("query").value}));
  showAddress();
};
at("reset").onclick = () => {
  if (!confirm("Clear all your predictions?")) return;
  updateProgress(() => { predictions = {}; });
  showAddress();
};

// The viewer gets the keys only while its trace is shown, and not those that scroll the source.
document.addEventListener("keydown", event => {
  if (document.body.dataset.view !== "trace" || event.target === at("source")) event.stopPropagation();
});
document.querySelector("header").after(at("course"), at("shell"), at("source")); // before the trace in the tab order
at("state").prepend(at("outcome"));
addEventListener("popstate", showAddress);
addEventListener("pageshow", showAddress); // also when Back restores the page from the browser's cache
