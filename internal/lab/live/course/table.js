// The round table of the dining philosophers. Mutex i is the fork to the left of thread i.

// drawTable places the cards of the shared memory on the table, and draws the wait-for graph along its edge.
function drawTable(state, cellCards) {
  const canvas = new Canvas(), box = boxOf(cellCards[0].parentNode), center = centerOf(box), count = state.threads.length;
  const point = (seat, distance = 0.38) => {
    const angle = -2 * Math.PI * (seat + 1) / count, radius = distance * (box.right - box.left);
    return {x: center.x + radius * Math.cos(angle), y: center.y + radius * Math.sin(angle)};
  };
  const forks = cellCards.slice(0, count).map((card, i) => {
    const {x, y} = point(i - 0.5);
    card.style.translate = `${x - center.x}px ${y - center.y}px`;
    return boxOf(card);
  });
  state.threads.forEach((_, t) => {
    const name = threadName(t).replace(/ \d+$/, ""), {blocked, cell} = positionOf(state, t);
    const failing = state.failure ? "violates" : "";
    const plate = boxOf(canvas.label(`plate ${failing}`, point(t), make("small", {}, name), make("b", {}, t + 1)));
    for (const [fork, side] of [[t, -0.5], [(t + 1) % count, 0.5]]) {
      const holds = state.cells[fork] === t + 1, waits = blocked && cell === fork;
      if (!holds && !waits) continue;
      const isFree = p => !within(p, plate, 1) && !within(p, forks[fork], 3);
      const arc = Array.from({length: 60}, (_, i) => point(t + side * i / 60)).filter(isFree);
      canvas.arrow(holds ? `holds ${failing}` : "waits", "arrived", ...holds ? arc.reverse() : arc);
      canvas.label(holds ? "holds" : "waits", point(t + side * 0.55, 0.27), holds ? "held by" : "waits for");
    }
  });
}
