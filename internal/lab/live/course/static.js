// The data of the course, from the files of "weensydb lab export". served.js is the alternative.

// loadData runs a script of the site. A page that is opened from a folder may not fetch files.
const loadData = name => new Promise((resolve, reject) => {
  const script = make("script", {src: `data/${name}.js`});
  script.onload = script.onerror = () => {
    script.remove();
    if (script.data) resolve(script.data);
    else reject(new Error(`The file data/${name}.js cannot be loaded. The site needs its whole directory.`));
  };
  document.head.append(script);
});

let allTerms;
const spelling = text => text.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");

// searchTerms returns the terms with that name, then those with the text in a name or in the definition.
async function searchTerms(q) {
  allTerms ??= await loadData("terms");
  const wanted = spelling(q);
  const ranks = [
    term => term.names.some(name => [wanted, wanted.replace(/s$/, "")].includes(spelling(name))),
    term => term.names.some(name => spelling(name).includes(wanted)),
    term => term.definition.toLowerCase().includes(q.trim().toLowerCase()),
  ];
  return [...new Set(ranks.flatMap(rank => allTerms.filter(rank)))];
}

const recordedClick = click => played.clicks?.find(c => ["do", "target", "row"].every(name => c[name] === click[name]));

// loadVariation returns the recorded run that has some faults, or to which a click leads.
async function loadVariation(id, variation) {
  const {faults, opens} = variation.do ? recordedClick(variation) : variation;
  const runs = await loadData(`variations-${id}`).catch(error => variation.do ? Promise.reject(error) : {});
  if (!Object.hasOwn(runs, faults)) throw new Error("this site has no recording of it. Use “weensydb lab serve”.");
  return {...runs[faults], opens};
}

const site = {
  isStatic: true,
  chapters: () => loadData("weensydb-chapters"),
  lesson: (id, variation) => variation ? loadVariation(id, variation) : loadData(`lesson-${id}`),
  offers: recordedClick,
  terms: searchTerms,
  runAddress: name => `runs/${name.replace("/", "-")}.html`,
};
