// The data of the course, from "weensydb lab serve". static.js is the alternative.

const site = {
  isStatic: false,
  chapters: () => get("chapters").then(JSON.parse),
  lesson: (id, variation) => get("lesson", {id, ...variation}).then(JSON.parse),
  offers: () => true,
  terms: async q => JSON.parse(await get("terms", {q})) ?? [],
  runAddress: name => `?scenario=${name}`,
};
