// Converts between bytes and the text that stands for them. Every notation is lossless.

export const utf8 = text => new TextEncoder().encode(text);

export function fromBase64(text = '') {
  const binary = atob(text), bytes = new Uint8Array(binary.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes;
}

export function toBase64(bytes) {
  let binary = '';
  for (let i = 0; i < bytes.length; i += 8192) binary += String.fromCharCode.apply(null, bytes.subarray(i, i + 8192));
  return btoa(binary);
}

export const startsWith = (bytes, prefix) => prefix.every((byte, i) => bytes[i] === byte);

export const equal = (a, b) => a.length === b.length && startsWith(a, b);

const strictDecoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});

// decode returns bytes as a string, or null if they are not valid UTF-8.
export function decode(bytes) {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return null;
  }
}

// runeAt returns the code point at bytes[i] and its length, or null if it is not valid UTF-8.
function runeAt(bytes, i) {
  const first = bytes[i];
  if (first < 0x80) return [first, 1];
  if (first < 0xc2 || first > 0xf4) return null;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  let rune = first & (0x7f >> length);
  for (let j = 1; j < length; j++) {
    if ((bytes[i + j] & 0xc0) !== 0x80) return null;
    rune = rune << 6 | bytes[i + j] & 0x3f;
  }
  const overlong = rune < [0x80, 0x800, 0x10000][length - 2], surrogate = rune >= 0xd800 && rune <= 0xdfff;
  return overlong || surrogate || rune > 0x10ffff ? null : [rune, length];
}

const hexByte = byte => byte.toString(16).padStart(2, '0');
const invisible = /[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/u;
const escapes = {'\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t'};
const unescapes = {'\\': '\\', n: '\n', r: '\r', t: '\t'};

// escape writes backslashes, invisible characters and invalid bytes as escapes. A single line also
// has its line feeds escaped, and a space at either end.
export function escape(bytes, multiline = false) {
  let text = '';
  for (let i = 0; i < bytes.length;) {
    const [rune, length] = runeAt(bytes, i) ?? [null, 1];
    const character = rune === null ? '' : String.fromCodePoint(rune);
    if (character === ' ' && (multiline || i > 0 && i < bytes.length - 1) || character === '\n' && multiline) text += character;
    else if (escapes[character]) text += escapes[character];
    else if (character && !invisible.test(character)) text += character;
    else text += length === 1 ? `\\x${hexByte(bytes[i])}` : `\\u{${rune.toString(16)}}`;
    i += length;
  }
  return text;
}

// unescape is the inverse of escape. It throws a SyntaxError for an unknown escape.
export function unescape(text) {
  const bytes = new Uint8Array(3 * text.length), encoder = new TextEncoder();
  let length = 0;
  for (const [token, byte, rune, letter] of text.matchAll(/[^\\]+|\\(?:x([0-9a-fA-F]{2})|u\{([0-9a-fA-F]{1,6})\}|([\\nrt]))?/g)) {
    const code = rune ? parseInt(rune, 16) : 0;
    if (token === '\\' || code > 0x10ffff || code >= 0xd800 && code <= 0xdfff) {
      throw new SyntaxError('Invalid escape. Write a backslash as \\\\, a byte as \\x00, and a character as \\n, \\r, \\t or \\u{200b}.');
    }
    if (byte) bytes[length++] = parseInt(byte, 16);
    else length += encoder.encodeInto(rune ? String.fromCodePoint(code) : letter ? unescapes[letter] : token, bytes.subarray(length)).written;
  }
  return bytes.slice(0, length);
}

// showKey escapes a bytes field of the API, and showName a string field.
export const showKey = base64 => escape(fromBase64(base64));
export const showName = (name = '') => escape(utf8(name));

// A text area would change or hide these. The joiners that emoji and some scripts need are allowed.
const notPlain = /(?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

function plainText(bytes) {
  const text = decode(bytes);
  return text === null || notPlain.test(text) ? null : text;
}

const toHex = bytes => Array.from(bytes, (byte, i) => (i === 0 ? '' : i % 16 ? ' ' : '\n') + hexByte(byte)).join('');

function fromHex(text) {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new SyntaxError('Write each byte as two hexadecimal digits.');
  return Uint8Array.from({length: digits.length / 2}, (_, i) => parseInt(digits.slice(2 * i, 2 * i + 2), 16));
}

// notations are the ways to edit a value. format returns null if it cannot represent the bytes.
export const notations = {
  Text: {format: plainText, parse: utf8},
  Escaped: {format: bytes => escape(bytes, true), parse: unescape},
  Hex: {format: toHex, parse: fromHex},
};
