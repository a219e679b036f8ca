// The places of the cards in a picture.

// arrange puts a card for each node into the grid, with room for its content at every step.
function arrange() {
  const grid = (lesson.picture.layout ?? []).map(line => line.trim().split(/\s+/));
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
  at("cards").className = "";
  at("cards").style.cssText = `justify-content: ${columns > 2 ? "space-between" : "space-around"}; align-content: ${grid.length > 1 ? "space-between" : "center"}`;
  at("cards").replaceChildren(...cards.values());
}
