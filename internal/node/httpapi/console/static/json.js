// Indents JSON for reading.

const maxLength = 4 << 20; // of the result, which grows with the square of the nesting depth

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;

// indentJSON returns null unless text is an object or an array. It changes only whitespace, whereas
// JSON.stringify would round numbers, reorder members and drop duplicates.
export function indentJSON(text) {
  if (!/^\s*[{[]/.test(text) || text.length > maxLength) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let result = '', depth = 0;
  const newline = level => `\n${'  '.repeat(level)}`;
  for (const [token] of text.matchAll(tokens)) {
    if (token === '{' || token === '[') result += token + newline(++depth);
    else if (token === '}' || token === ']') result += newline(--depth) + token;
    else if (token === ',') result += token + newline(depth);
    else result += token === ':' ? ': ' : token;
    if (result.length > maxLength) return null;
  }
  return result;
}
