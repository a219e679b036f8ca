// The last line of a lesson's answer: how its run has failed.

const verdictName = node => lesson.picture.names?.[node] ?? `node ${node}`;
const verdictList = items => new Intl.ListFormat("en").format(items);
const stampedEvent = ({action, time}) => `"${action}" (stamped ${time})`;

// findingTexts formats each kind of finding; see package finding.
const findingTexts = {
  total: ({quantity, value, expected}) => `${quantity} = ${value} instead of ${expected}`,
  excess: ({quantity, value, limit}) => `${quantity} = ${value}, but the limit is ${limit}`,
  deadlock: ({cycle}) => `deadlock on the cycle ${cycle.join(" → ")}`,
  conflict: ({nodes, action}) => `${verdictList(nodes.map(verdictName))} ${action}`,
  starved: ({nodes}) => `${verdictList(nodes.map(verdictName))} will wait forever`,
  undecided: ({node, blockedFor, locks}) => {
    const blocked = blockedFor ? `, blocked for ${blockedFor} so far` : "";
    const holds = locks ? `, and holds the lock on ${verdictList(locks)}` : "";
    return `${verdictName(node)} is still in READY${blocked}${holds}`;
  },
  undelivered: ({missing, expected}) => `${missing} of ${expected} datagrams never arrive`,
  inversion: ({cause, effect}) => `${stampedEvent(cause)} happened before ${stampedEvent(effect)}`,
};

// verdictText formats a verdict (see verdict.go) as a sentence. A reason without a finding is shown as it is.
function verdictText({outcome, invariant, reason, kind, facts}) {
  const why = findingTexts[kind]?.(facts) ?? reason;
  return outcome === "blocked" ? `The run ends blocked: ${why}.` : `The run violates “${invariant}”: ${why}.`;
}
