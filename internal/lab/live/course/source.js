// Source code, with its line numbers and a little color.

const sourceToken = /(\/\/.*|"(?:\\.|[^"\\])*"|\b(?:break|case|const|continue|default|defer|else|for|func|go|if|range|return|struct|switch|type|var)\b)/;

function sourceLine(text, number) {
  const parts = text.trimStart().split(sourceToken).map((part, i) => i % 2 ? make("span", {class: {"/": "comment", '"': "string"}[part[0]] ?? "keyword"}, part) : part);
  const code = make("code", {}, ...parts);
  code.style.marginLeft = 2 * text.search(/\S|$/) + "ch"; // a line that wraps keeps its indentation
  return make("div", {"data-line": number}, code);
}

const excerptBlock = ({path, line, text}) =>
  make("div", {class: "excerpt", "data-file": path.split("/").at(-1)}, ...text.split("\n").map((one, n) => sourceLine(one, line + n)));

function showSource(excerpts) {
  at("source").replaceChildren(...excerpts.flatMap((excerpt, i) =>
    [excerpt.path === excerpts[i - 1]?.path ? "" : make("h2", {}, excerpt.path), excerptBlock(excerpt)]));
  at("source").scrollTop = 0;
}

// linesAt returns the elements within a box that show a line of a file.
const linesAt = (box, {file, line}) => [...box.querySelectorAll(`[data-file="${file}"] [data-line="${line}"]`)];

// markLines highlights some lines of a scrolling box and no others, and brings them into view.
function markLines(box, marked) {
  for (const line of box.querySelectorAll(".current")) line.classList.remove("current");
  for (const line of marked) line.classList.add("current");
  if (!marked.length) return;
  const top = marked[0].offsetTop, bottom = marked.at(-1).offsetTop + marked.at(-1).offsetHeight, margin = box.clientHeight / 8;
  const isInView = top >= box.scrollTop && bottom + margin <= box.scrollTop + box.clientHeight;
  if (!isInView) box.scrollTop = Math.min(top, (top + bottom - box.clientHeight) / 2);
}
