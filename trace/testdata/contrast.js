// Lists the visible texts whose contrast is below 4.5 to 1, the minimum of WCAG 2. Disabled controls are exempt.
() => {
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", {willReadFrequently: true});
  const parsed = window.parsedColors ??= new Map();
  const parse = color => {
    if (parsed.has(color)) return parsed.get(color);
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b, a] = canvas.getImageData(0, 0, 1, 1).data;
    parsed.set(color, [[r, g, b], a / 255]);
    return parsed.get(color);
  };
  const mix = (top, alpha, below) => top.map((value, i) => value * alpha + below[i] * (1 - alpha));
  const paint = (color, below) => mix(...parse(color), below);
  const linear = value => value <= 10.31 ? value / 3294.6 : ((value / 255 + 0.055) / 1.055) ** 2.4;
  const luminance = ([r, g, b]) => 0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b) + 0.05;

  // pixel paints the nested elements onto a color, and then some more colors into the innermost one.
  const pixel = ([element, ...inner], colors, below) => {
    if (!element) return colors.reduce((under, color) => paint(color, under), below);
    const {backgroundColor, opacity} = getComputedStyle(element);
    const alpha = element === document.documentElement ? 1 : +opacity; // tests hide the page to save its painting
    return mix(pixel(inner, colors, paint(backgroundColor, below)), alpha, below);
  };

  const found = new Set(), texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode.data.trim(), element = texts.currentNode.parentElement;
    const isExempt = !text || element.closest(":disabled, title, .copy");
    if (isExempt || !element.checkVisibility({visibilityProperty: true})) continue;
    const nested = [], style = getComputedStyle(element), isDrawn = element instanceof SVGElement;
    for (let e = element; e; e = e.parentElement) nested.unshift(e);
    const shape = element.previousElementSibling;
    const fill = isDrawn && shape?.matches("rect, circle") ? getComputedStyle(shape).fill : "none";
    const behind = fill === "none" ? [] : [fill], front = [...behind, isDrawn ? style.fill : style.color];
    const [a, b] = [behind, front].map(colors => luminance(pixel(nested, colors, [255, 255, 255])));
    const ratio = Math.max(a, b) / Math.min(a, b);
    const place = nested.slice(-3).map(e => e.id ? `#${e.id}` : [e.localName, ...e.classList].join(".")).join(" ");
    if (ratio < 4.5) found.add(`${place} has a contrast of ${ratio.toFixed(1)}`);
  }
  return [...found];
}
