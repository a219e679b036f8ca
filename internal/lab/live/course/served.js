// The data of the course, from "weensydb lab serve". static.js is the alternative.

const site = {
  isStatic: false,
  chapters: () => get("chapters").then(JSON.parse),
  lesson: id => get("lesson", {id}).then(JSON.parse),
  terms: async q => JSON.parse(await get("terms", {q})) ?? [],
  runAddress: name => `?scenario=${name}`,
};
