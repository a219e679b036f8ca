// Source code, with its line numbers and a little color.

const sourceToken = /(\/\/.*|"(?:\\.|[^"\\])*"|\b(?:break|case|const|continue|default|defer|else|for|func|go|if|range|return|struct|switch|type|var)\b)/;

function sourceLine(text, number) {
  const parts = text.trimStart().split(sourceToken).map((part, i) => i % 2 ? make("span", {class: {"/": "comment", '"': "string"}[part[0]] ?? "keyword"}, part) : part);
  const code = make("code", {}, ...parts);
  code.style.marginLeft = 2 * text.search(/\S|$/) + "ch"; // a line that wraps keeps its indentation
  return make("div", {"data-line": number}, code);
}

function showSource(excerpts) {
  at("source").replaceChildren(...excerpts.flatMap(({path, line, text}, i) => [
    path === excerpts[i - 1]?.path ? "" : make("h2", {}, path),
    make("div", {class: "excerpt"}, ...text.split("\n").map((one, n) => sourceLine(one, line + n))),
  ]));
}
