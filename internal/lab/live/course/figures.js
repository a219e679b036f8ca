// Figures that change the cards or the arrows between them; see Picture.Figure in package course.
// draw(messages, from, n) replaces the arrows, and content(node, from, n) returns further parts of a card.

const figures = {
  bus: {draw: drawBus},
  layers: {draw: drawLayers, content: layerStack},
  timelines: {draw: drawTimelines},
  raft: {draw: drawRaft, content: raftRow},
  segments: {content: segmentRows},
  row: {}, // of the cards that have a state; see figures.css
};

const centerOf = box => ({x: (box.left + box.right) / 2, y: (box.top + box.bottom) / 2});

// A Canvas replaces what is drawn over the cards.
class Canvas extends Router {
  constructor() {
    const svg = make("svg:svg", {"aria-hidden": "true"});
    at("overlay").replaceChildren(svg);
    super();
    this.svg = svg;
  }

  line(classes, ...points) {
    this.svg.append(make("svg:path", {class: classes, d: pathOf(points)}));
  }

  arrow(classes, fate, ...points) {
    const end = fate === "lost" ? this.cross(points.at(-1)) : this.head(points.slice(-2));
    const arrow = make("svg:g", {class: `${classes} ${fate}`},
      make("svg:path", {class: fate === "flying" ? "shaft ahead" : "shaft", d: pathOf(points)}),
      make("svg:path", {d: end}));
    if (fate === "lost") this.svg.prepend(arrow); // other arrows may share a part of its route
    else this.svg.append(arrow);
  }

  // label centers an element on a point, as far as it stays within the drawing.
  label(classes, {x, y}, ...children) {
    const element = at("overlay").appendChild(make("div", {class: `placed ${classes}`}, ...children));
    const left = Math.max(0, Math.min(x - element.offsetWidth / 2, this.area.right - element.offsetWidth));
    element.style.translate = `${left}px ${y - element.offsetHeight / 2}px`;
    return element;
  }

  // message draws the label of a message after event n, and its arrow if it has a route.
  message(a, n, point, route, color = messageColor(a.message.kind)) {
    const title = a.message.kind.replace("_", "\u200b_"); // it may wrap there
    const parts = [make("b", {}, title), make("small", {}, extract(lesson.picture.body, briefBody(a.from)))];
    this.label(`chip ${color} ${fateAt(a, n)}`, point, ...parts).dataset.message = a.message.id;
    if (route) this.arrow(color, fateAt(a, n), ...route);
  }
}
