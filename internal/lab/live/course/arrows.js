// Labeled arrows between the boxes of a picture. Coordinates are pixels within #drawing.

const flightTime = 400; // milliseconds

// boxOf returns the edges of an element.
function boxOf(element) {
  const outer = at("drawing").getBoundingClientRect(), {left, top, right, bottom} = element.getBoundingClientRect();
  return {left: left - outer.left, top: top - outer.top, right: right - outer.left, bottom: bottom - outer.top};
}

const within = (p, box, margin) => p.x > box.left - margin && p.x < box.right + margin && p.y > box.top - margin && p.y < box.bottom + margin;
const common = (a, b, low, high) => Math.min(a[high], b[high]) - Math.max(a[low], b[low]);
const overlap = (a, b) => Math.max(0, common(a, b, "left", "right")) * Math.max(0, common(a, b, "top", "bottom"));
const pathOf = points => points.map((p, i) => `${i ? "L" : "M"}${p.x.toFixed(1)} ${p.y.toFixed(1)}`).join("");

// Router finds the ways of arrows and the places of their labels, around the cards.
class Router {
  constructor() {
    this.em = parseFloat(getComputedStyle(at("drawing")).fontSize);
    this.area = boxOf(at("drawing"));
    this.cards = [...at("cards").querySelectorAll(".card")].map(boxOf);
    this.taken = [...this.cards];
  }

  // anchor returns the point of box a from which a line goes to box b. Boxes that face each other are joined at a right angle.
  anchor(a, b) {
    const middle = (low, high) => common(a, b, low, high) > this.em
      ? (Math.max(a[low], b[low]) + Math.min(a[high], b[high])) / 2 : (a[low] + a[high]) / 2;
    return {x: middle("left", "right"), y: middle("top", "bottom")};
  }

  // curve returns the points between two boxes, shifted to the right of the direction, and bent further in the middle.
  curve(a, b, shift, bend) {
    const p = this.anchor(a, b), q = this.anchor(b, a), length = Math.hypot(q.x - p.x, q.y - p.y);
    const normal = {x: (p.y - q.y) / length, y: (q.x - p.x) / length};
    const room = Math.min(...[a, b].map(box => Math.abs(normal.x) * (box.right - box.left) + Math.abs(normal.y) * (box.bottom - box.top))) / 3;
    const atEnds = Math.max(-room, Math.min(room, shift)), points = [];
    for (let i = 0, count = Math.ceil((length + 2 * Math.abs(bend)) / 2); i <= count; i++) {
      const t = bend ? (1 - Math.cos(Math.PI * i / count)) / 2 : i / count;
      const aside = atEnds + (shift - atEnds + bend) * Math.sin(Math.PI * t) ** 0.4;
      points.push({x: p.x + (q.x - p.x) * t + normal.x * aside, y: p.y + (q.y - p.y) * t + normal.y * aside});
    }
    const visible = points.filter(point => !within(point, a, 2) && !within(point, b, 2));
    return visible.length > 1 ? visible : points;
  }

  // bend returns how far an arrow must bend to miss the other cards.
  bend(a, b) {
    const isClear = point => within(point, this.area, -this.em) && !this.cards.some(card => within(point, card, 0));
    const isWide = point => !this.cards.some(card => !overlap(card, a) && !overlap(card, b) && within(point, card, 0.4 * this.em));
    const tried = [0, ...Array.from({length: 26}, (_, i) => (i + 2) * this.em / 2).flatMap(bend => [bend, -bend])];
    return tried.find(bend => this.curve(a, b, 0, bend).every(point => isClear(point) && isWide(point))) ?? 0;
  }

  // place returns the index of the point that is best for a label, and the label's corner. It reserves that room.
  place(points, width, height) {
    const {x, y} = points.at(-1), reach = 0.4 * this.em;
    const obstacles = [...this.taken, {left: x - reach, right: x + reach, top: y - reach, bottom: y + reach}]; // its head
    const options = [0, -0.6, 0.6].flatMap(aside => [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2, 0.88, 0.12].map(part => {
      const index = Math.round(part * (points.length - 1)), isSteep = Math.abs(points[0].x - points.at(-1).x) < Math.abs(points[0].y - points.at(-1).y);
      const wanted = points[index].x - width * (0.5 + (isSteep ? aside : 0));
      const left = Math.max(2, Math.min(wanted, this.area.right - width - 2));
      const wantedTop = points[index].y - height * (0.5 + (isSteep ? 0 : aside));
      const top = Math.max(0, Math.min(wantedTop, this.area.bottom - height));
      const box = {left: left - 2, top: top - 2, right: left + width + 2, bottom: top + height + 2};
      const covered = obstacles.reduce((sum, other) => sum + overlap(box, other), overlap(box, box) - overlap(box, this.area));
      return {index, left, top, box, covered: Math.round(covered)};
    }));
    const best = options.reduce((a, b) => b.covered < a.covered ? b : a);
    this.taken.push(best.box);
    return best;
  }

  cross({x, y}) {
    const arm = 0.35 * this.em;
    return pathOf([{x: x - arm, y: y - arm}, {x: x + arm, y: y + arm}]) + pathOf([{x: x - arm, y: y + arm}, {x: x + arm, y: y - arm}]);
  }

  head(points) {
    const end = points.at(-1), before = points.at(-4) ?? points[0], angle = Math.atan2(end.y - before.y, end.x - before.x);
    const barb = turn => ({x: end.x - 0.6 * this.em * Math.cos(angle + turn), y: end.y - 0.6 * this.em * Math.sin(angle + turn)});
    return pathOf([barb(0.45), end, barb(-0.45)]);
  }
}

// drawArrows replaces what is drawn over the cards. A wire is {from, to, classes}, with two boxes. An arrow
// also has these fields:
//   id             of its message, if any
//   title, detail  its label, if any
//   fate           "unsent", "flying", "arrived" or "lost"
//   was            its fate in the previous drawing, if the change is to be animated
//   straight       it does not bend around cards
function drawArrows(all, wires = []) {
  const picture = make("svg:svg", {"aria-hidden": "true"});
  const chips = all.map(({id = "", title, detail, classes, fate}) => title &&
    make("div", {class: `chip ${classes} ${fate}`, "data-message": id},
      make("b", {}, title), detail ? make("small", {}, detail) : ""));
  at("overlay").replaceChildren(picture, ...chips.filter(Boolean));
  const router = new Router();
  all.forEach(({from, to}, i) => { // a label between neighbors in a row wraps, and leaves its arrow visible
    const gap = common(from, to, "top", "bottom") > router.em ? -common(from, to, "left", "right") : Infinity;
    if (chips[i]) chips[i].style.maxWidth = `${Math.min(gap - 1.9 * router.em, 16 * router.em)}px`;
  });
  const sizes = chips.map(chip => chip ? [chip.offsetWidth, chip.offsetHeight] : [0, 0]);
  for (const {from, to, classes} of wires) picture.append(make("svg:path", {class: classes, d: pathOf(router.curve(from, to, 0, router.bend(from, to)))}));

  const departure = all.some(a => a.was === "flying" && a.fate === "arrived") ? flightTime : 0; // a reply waits for its request

  // Arrows between the same boxes get parallel lanes, the earliest on top or on the left.
  const bends = all.map(({from, to, straight}) => straight ? 0 : router.bend(from, to));
  all.forEach((arrow, i) => {
    const {from, to, classes, fate} = arrow, bend = bends[i];
    const isParallel = j => all[j].from === from && all[j].to === to;
    const isOpposite = j => all[j].from === to && all[j].to === from && bends[j] === -bend;
    const fellows = [...all.keys()].filter(j => isParallel(j) || isOpposite(j));
    const p = router.anchor(from, to), q = router.anchor(to, from), side = Math.sign(q.x - p.x || p.y - q.y);
    const [width, height] = [0, 1].map(axis => Math.max(...fellows.map(j => sizes[j][axis]), router.em));
    const lane = Math.max(height, isUpright() ? Math.min(width, common(from, to, "left", "right") / fellows.length) : 0);
    const spacing = bend ? 0.5 * router.em : lane + 0.4 * router.em;
    const points = router.curve(from, to, side * spacing * (fellows.indexOf(i) - (fellows.length - 1) / 2), bend);
    const spot = chips[i] && router.place(points, ...sizes[i]), reached = fate === "flying" ? spot.index + 1 : points.length;
    if (fate === "lost") points.length = Math.max(spot.index + 1, points.length - Math.round(0.35 * router.em));
    picture.append(make("svg:g", {class: `${classes} ${fate}`},
      make("svg:path", {class: "shaft", d: pathOf(points.slice(0, reached))}),
      make("svg:path", {class: "ahead", d: fate === "flying" ? pathOf(points.slice(reached)) : ""}),
      make("svg:path", {d: fate === "lost" ? router.cross(points.at(-1)) : router.head(points)})));
    if (!spot) return;
    chips[i].style.translate = `${spot.left}px ${spot.top}px`;
    if (arrow.was && arrow.was !== fate) fly(chips[i], arrow, points, spot, sizes[i], departure);
  });
}

// fly moves a label from its sender to its place, and a copy of it from there into the receiver.
function fly(chip, {was, fate}, points, spot, [width, height], departure) {
  const frames = way => way.filter((_, i) => i % 8 === 0).map(p => ({translate: `${p.x - width / 2}px ${p.y - height / 2}px`}));
  const resting = {translate: chip.style.translate}, isNew = was === "unsent";
  if (isNew) {
    chip.animate({visibility: ["hidden", "hidden"]}, departure);
    chip.animate([...frames(points.slice(0, spot.index + 1)), resting], {duration: flightTime, delay: departure});
  }
  if (fate !== "arrived") return;
  const copy = chip.cloneNode(true), way = [resting, ...frames(points.slice(spot.index))].map(frame => ({...frame, opacity: 1}));
  copy.classList.add("flying", "copy");
  copy.style.opacity = 0;
  at("overlay").append(copy);
  copy.animate([...way, {...way.at(-1), opacity: 0, scale: 0.5}], {duration: flightTime, delay: isNew ? departure + flightTime : 0}).onfinish = () => copy.remove();
}
