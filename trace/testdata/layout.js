() => {
  const found = [], all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility({visibilityProperty: true}));
  const name = e => `“${e.innerText.replace(/\s+/g, " ").slice(0, 40)}”`;
  const rect = e => e.getBoundingClientRect();
  const inside = (a, b) => a.left >= b.left - 1 && a.right <= b.right + 1 && a.top >= b.top - 1 && a.bottom <= b.bottom + 1;
  const covers = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 3 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3;
  const {clientWidth: width, clientHeight: height} = document.documentElement, isPhone = width < 640;
  const screen = {left: 0, top: 0, right: width, bottom: height};

  for (const e of all("#lesson-bar > *, #words p, #words button, #words a, #shell p > *, #figure figure, .card, .chip, .thread button, " +
    ".packet, .stamp small, .plate")) {
    const frame = e.parentNode.closest(".thread, #drawing, #stage, #words");
    if (!inside(rect(e), screen) || frame && !inside(rect(e), rect(frame))) found.push(`${name(e)} is cut off`);
  }
  for (const e of all(".card, .card > div, .thread h2")) if (e.scrollWidth > e.clientWidth + 1) found.push(`${name(e)} is too wide for its card`);
  for (const e of all(".current")) if (!inside(rect(e), rect(e.offsetParent))) found.push(`the marked line ${name(e)} is out of view`);
  const parts = all(".card, .chip");
  parts.forEach((a, i) => {
    for (const b of parts.slice(0, i)) if (covers(rect(a), rect(b))) found.push(`${name(a)} covers ${name(b)}`);
  });
  if (!parts.length) found.push("there is no picture");
  // The text of the stage is a sixtieth of the width, unless the words below crowd it.
  const em = parseFloat(getComputedStyle(document.getElementById("stage")).fontSize);
  const minimum = isPhone ? Math.min(12, height / 68) : 0.92 * Math.min(width / 60, height / 33.75);
  if (em < minimum) found.push(`the words leave too little room: the picture's text has ${em.toFixed(1)} px`);
  for (const e of all(".card p, .card h2, .card code, .chip > *")) {
    if (parseFloat(getComputedStyle(e).fontSize) < 0.7 * em) found.push(`${name(e)} is too small`);
  }
  if (all("#overlay .shaft").length < all(".chip").length) found.push("a label has no arrow");
  if (all("html, #screen").some(e => e.scrollWidth > e.clientWidth)) found.push("the slide scrolls sideways");
  for (const e of isPhone ? all("button, .primary, #views a") : []) {
    if (Math.min(rect(e).width, rect(e).height) < 39) found.push(`${name(e)} is too small for a finger`);
  }
  for (const e of all("#words code").filter(e => /^[,.:;?]/.test(e.nextSibling?.data))) {
    const mark = new Range();
    mark.setStart(e.nextSibling, 0);
    mark.setEnd(e.nextSibling, 1);
    if (rect(mark).top > rect(e).bottom - 3) found.push(`the punctuation after ${name(e)} starts a line`);
  }
  if (all("#result:is(.red, .blocked)").length && all(".accent").length) found.push("the run fails, but a node is green");
  if (all("#result.red").length && !all(".violates").length) found.push("no node shows the violation");
  return found;
}
