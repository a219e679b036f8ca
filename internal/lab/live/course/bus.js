// A shared cable below the cards. The simulator has a message for each receiver; together they are one signal.

// wave returns the points of a square wave from one x to another.
function wave(from, to, y, size) {
  const count = Math.max(2, Math.round(Math.abs(to - from) / size) - 1), x = i => from + (to - from) * i / (count + 1);
  const level = i => i < 0 || i >= count - 1 ? y : y + (i % 2 - 0.5) * size;
  const edges = Array.from({length: count}, (_, i) => [{x: x(i), y: level(i - 1)}, {x: x(i), y: level(i)}]);
  return [...edges.flat(), {x: to, y}];
}

function drawBus(messages, from, n) {
  const canvas = new Canvas(), {em, area} = canvas;
  const port = node => ({x: centerOf(boxOf(cards.get(node))).x, y: boxOf(cards.get(node)).bottom});
  const y = Math.max(...canvas.cards.map(box => box.bottom)) + 3.6 * em, ends = [em / 2, area.right - em / 2];
  canvas.line("cable", ...ends.map(x => ({x, y})));
  for (const x of ends) canvas.line("cable", {x, y: y - em / 2}, {x, y: y + em / 2});
  for (const node of cards.keys()) canvas.line("cable drop", port(node), {...port(node), y});

  const current = messages.filter(a => fateAt(a, n) === "flying" || a.to.time >= messages.at(-1).from.time);
  const signals = [...Map.groupBy(current, a => a.message.from)].sort();
  signals.forEach(([sender, own], i) => {
    const {x} = port(sender), color = `colour${lanes.get(sender) % 2}`;
    const frames = [...Map.groupBy(own, a => a.message.kind).values()].slice(-2);
    const reach = own.every(a => fateAt(a, n) === "flying") ? area.right / 6 : Infinity;
    for (const end of [Math.max(ends[0], x - reach), Math.min(ends[1], x + reach)]) {
      canvas.arrow(color, "arrived", port(sender), ...wave(x, end, y + (1 + i) * em, 0.6 * em));
    }
    const labeled = frames.map(copies => copies.findLast(a => fateAt(a, n) !== "lost") ?? copies[0]);
    labeled.forEach((a, j) => canvas.message(a, n, {x, y: y + (4 + 2 * j) * em}, null, color));
    for (const a of frames[0]) {
      const fate = fateAt(a, n), mark = {lost: "✕", flying: "△"}[fate] ?? "▲";
      const place = {x: port(a.message.to).x + (i ? 0.9 : -0.9) * em, y: y - 2.6 * em};
      canvas.label(`tap ${color} ${fate}`, place, mark).dataset.message = a.message.id;
    }
  });
  const isJamming = a => a.message.kind === "JAM" && (fateAt(a, n) === "flying" || current.includes(a));
  if (arrows.some(isJamming)) canvas.label("collision", {x: area.right / 2, y: y + 1.1 * em}, "collision");
}
