// Builds elements. A string always becomes a text node, never markup.

export const byId = id => document.getElementById(id);

// h creates an HTML element. An attribute that is a function listens to the event of that name.
// Attributes and children that are false or missing are left out.
export const h = (tag, attributes, ...children) => build(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) => build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

const present = value => value !== false && value != null;

function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name, value);
    else if (present(value)) element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...children.flat().filter(present));
  return element;
}

// update replaces the children of parent unless they are equal to the new ones. That preserves the
// focus and the selection, and keeps screen readers from repeating a live region.
export function update(parent, ...children) {
  const next = h('div', {}, ...children).childNodes, old = parent.childNodes;
  if (next.length !== old.length || [...next].some((node, i) => !node.isEqualNode(old[i]))) parent.replaceChildren(...next);
}

export const button = (label, click, attributes = {}) => h('button', {type: 'button', click, ...attributes}, label);

// notice is a message. Its kind is info, good, warning or error.
export const notice = (kind, ...children) => h('div', {class: `notice ${kind}`}, ...children);

export const badge = (kind, label) => h('span', {class: `badge ${kind}`}, label);

export const section = (title, caption, ...children) =>
  h('section', {class: 'stack'}, h('div', {class: 'toolbar baseline'}, h('h2', {}, title), caption), ...children);

// placeholder stands in for a view that has nothing to show.
export const placeholder = (title, ...text) => h('div', {class: 'card placeholder'}, h('h2', {}, title), h('p', {}, ...text));

// data shows a key or a name, isolated from the direction of the surrounding text.
export const data = text => h('bdi', {class: 'data', dir: 'ltr'}, text);

export const verbatim = {autocomplete: 'off', autocapitalize: 'none', autocorrect: 'off', spellcheck: 'false'};

// setEnabled marks a button as unavailable without taking the focus from it. main.js blocks its clicks.
export const setEnabled = (element, enabled) => element.setAttribute('aria-disabled', !enabled);
