// The places of the cards in a picture.

// isUpright reports whether phone.css applies.
const isUpright = () => !!getComputedStyle(document.body).getPropertyValue("--upright");

// needsWidth reports whether a grid has labels between neighbors in a row. If one node fills a row, the others talk to it.
function needsWidth(grid) {
  const hasNeighbors = line => line.some((node, x) => x > 0 && new Set([".", node, line[x - 1]]).size === 3);
  return grid.some(hasNeighbors) && !grid.some(line => new Set(line).size === 1);
}

// transpose turns the distinct rows of a grid into columns.
function transpose(grid) {
  const distinct = grid.filter((line, y) => String(line) !== String(grid[y - 1]));
  return grid[0].map((_, x) => distinct.map(line => line[x]));
}

// arrange puts a card for each node into the grid, with room for its content at every step.
function arrange() {
  const layout = (lesson.picture.layout ?? []).map(line => line.trim().split(/\s+/));
  const isPlain = !lesson.picture.figure, isTransposed = isPlain && isUpright() && needsWidth(layout);
  const grid = isTransposed ? transpose(layout) : layout;
  const cells = grid.flatMap((line, y) => line.map((node, x) => ({node, x, y})));
  cards = new Map(header.nodes.filter(node => cells.some(cell => cell.node === node)).map(node => {
    const own = cells.filter(cell => cell.node === node), first = own[0], last = own.at(-1);
    const reserves = played.steps.map(({from, row}) => cardContent(lesson.picture, node, from, row));
    reserves.forEach(reserve => reserve.classList.add("reserve"));
    const card = make("div", {"data-card": node}, make("div"), ...reserves);
    card.style.gridArea = `${first.y + 1} / ${first.x + 1} / ${last.y + 2} / ${last.x + 2}`;
    card.dataset.shape = `${last.x > first.x ? "wide" : ""} ${last.y > first.y ? "tall" : ""}`;
    return [node, card];
  }));
  const columns = grid[0]?.length ?? 0;
  at("cards").className = isTransposed ? "plain transposed" : isPlain ? "plain" : "";
  const staysInRow = ({message: m}) => m.from !== m.to && grid.some(line => line.includes(m.from) && line.includes(m.to));
  at("cards").classList.toggle("spaced", isTransposed && columns === 2 && arrows.some(staysInRow));
  at("cards").style.cssText = `justify-content: ${columns > 2 ? "space-between" : "space-around"}; align-content: ${grid.length > 1 ? "space-between" : "center"}`;
  at("cards").replaceChildren(...cards.values());
}

// edgeOf returns the middle part of a card's "top" or "bottom". In an upright picture, these are its left and right.
function edgeOf(card, side) {
  const box = boxOf(card), [low, high] = isUpright() ? ["top", "bottom"] : ["left", "right"];
  const place = box[isUpright() ? {top: "left", bottom: "right"}[side] : side];
  const middle = (box[low] + box[high]) / 2, half = Math.min(box[high] - middle, innerWidth / 20);
  return {left: place, right: place, top: place, bottom: place, [low]: middle - half, [high]: middle + half};
}

// This listener runs before the one that redraws the step.
addEventListener("resize", () => {
  if (played && !played.schedules) arrange();
});
