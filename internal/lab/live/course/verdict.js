// The last line of a lesson's answer: how its run has failed.

// verdictText words a violation, whose text is "invariant: reason", as a sentence with the picture's names for the nodes.
// The reasons are also the output of "lab run", which programs read, so they are reworded here. Each comment shows the original.
function verdictText({kind, text}) {
  const [invariant, ...rest] = text.split(": ");
  const nameOf = node => lesson.picture.names?.[node] ?? `node ${node}`;
  const subject = /^every (\w+)/.exec(invariant)?.[1];
  const reason = rest.join(": ")
    .replace(/\bnode (\w+)/g, (_, node) => nameOf(node)) // node 1
    .replace(/\bnodes \[(.*?)\]/g, (_, nodes) => new Intl.ListFormat("en").format(nodes.split(" ").map(nameOf))) // nodes [1 3]
    .replace(/holds \[(.*?)\]/, "holds the lock on $1") // holds [account 1]
    .replace(/ are missing, such as .*/, subject ? ` ${subject}s never arrive` : " never arrive") // 6 of 6 are missing, such as ...
    .replace(/: (\d+), expected (\d+).*/, " = $1 instead of $2") // counter: 1, expected 2 (1 lost)
    .replace(/: (\d+), allowed 0 to (\d+)/, " = $1, but the limit is $2") // seats sold: 2, allowed 0 to 1
    .replace(/" at (\S+)/g, '" (stamped $1)') // "send ORDER" at 99ms
    .replaceAll(" -> ", " → ");
  return kind === "blocked" ? `The run ends blocked: ${reason}.` : `The run violates “${invariant}”: ${reason}.`;
}
