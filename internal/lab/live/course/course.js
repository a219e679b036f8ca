// The contents, the glossary, and the address, which names what is shown: ?q=TERM, or a place in a lesson.

let chapters, lessons;
let latest = 0; // counts changes of the view: only the last one is shown

function setView(view) {
  pause();
  clearTimeout(nextBeat);
  document.body.dataset.view = view;
  document.body.classList.toggle("in-lesson", lessonViews.includes(view));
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
  const terms = await site.terms(q);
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
    chapters ??= await site.chapters();
    lessons ??= chapters.flatMap(chapter => chapter.lessons.map(lesson => Object.assign(lesson, {chapter})));
    loadProgress();
    const named = lessons.find(l => l.id === query.get("lesson"));
    const display = named ? await loadLesson(named, query.get("faults") ?? undefined)
      : query.has("q") ? await loadGlossary(query.get("q")) : showContents;
    if (number !== latest) return;
    at("problem").textContent = query.has("lesson") && !named ? "The address names no lesson. Choose one below." : "";
    display();
  } catch (error) {
    if (number === latest) showProblem(error.message);
  }
}

function showProblem(text) {
  at("problem").textContent = text;
  redraw(); // the message takes room from the picture
}

function visit(address) {
  if (new URL(address, location.href).href !== location.href) history.pushState(null, "", address);
  scrollTo(0, 0);
  showAddress();
}

// A link within the course changes the view without loading the page again.
addEventListener("click", event => {
  const link = event.target.closest("a[href]");
  const isInCourse = link?.pathname === location.pathname && !link.search.startsWith("?scenario=");
  if (!isInCourse || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  visit(link.href);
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

at("static-note").hidden = !site.isStatic;
for (const link of site.isStatic ? document.querySelectorAll(".needs-server") : []) {
  link.removeAttribute("href");
  link.append(" (needs ", make("code", {}, "lab serve"), ")");
}
document.querySelector("header").after(at("course")); // before the trace in the tab order
document.querySelector("footer").append(at("legend"));
at("state").prepend(at("outcome"));
addEventListener("popstate", showAddress);
addEventListener("pageshow", showAddress); // also when Back restores the page from the browser's cache
