// The state of a node, as lines that people can read.

const deepest = 4; // how far in a line may be; what is further in is JSON

const isNested = value => value !== null && typeof value === "object";
const isFlat = value => !isNested(value) || !Object.values(value).some(isNested);

// brief returns a value that fits in a line, or undefined.
function brief(value) {
  if (!isNested(value)) return typeof value === "string" ? value : JSON.stringify(value);
  if (!Array.isArray(value)) return isFlat(value) ? Object.entries(value).map(([name, v]) => `${name}\u00a0${brief(v)}`).join(", ") || "none" : undefined;
  if (value.every(isFlat)) return value.map(brief).join(value.some(isNested) ? "; " : ", ") || "none";
  return value.some(Array.isArray) ? JSON.stringify(value) : undefined;
}

// lines returns the fields of a state as {name, text, depth}, by their paths. What
// does not fit in a line has its name there, and its own fields below it.
function lines(state) {
  const found = new Map();
  const add = (path, name, value, depth) => {
    const text = depth < deepest ? brief(value) : JSON.stringify(value);
    if (text === undefined && Array.isArray(value)) return value.forEach((item, i) => add(`${path}\0${i}`, `${name} ${i + 1}`, item, depth));
    found.set(path, {name, text: text ?? "", depth});
    if (text === undefined) for (const inner in value) add(`${path}\0${inner}`, inner, value[inner], depth + 1);
  };
  if (isNested(state) && !Array.isArray(state)) for (const name in state) add(name, name, state[name], 0);
  else if (state !== undefined) add("", "state", state, 0);
  return found;
}
