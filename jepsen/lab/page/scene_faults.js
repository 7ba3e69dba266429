// Tells a scene's own faults from those that the user adds, or that happen, while it plays.

/** Whether a command of a scene causes that state of a link. */
function causesLink([command, fields], from, to, state) {
  if (command === 'global' || fields.do === 'isolate') return state === 'cut' && [from, to].includes(fields.node);
  const joins = (a, b) => fields.from === a && fields.to === b;
  return command === 'link' && fields.state === state && (joins(from, to) || fields.both && joins(to, from));
}

/** Describes a fault of the frame that none of the commands causes. Returns null if there is none. */
export function foreignFault({ nodes, links }, commands) {
  for (const { node, state, disk, clock } of nodes) {
    const own = commands.map(([, fields]) => fields).filter((fields) => fields.node === node);
    if (state !== 'up' && !own.some((fields) => fields.do === 'kill')) return `node ${node} is ${state}`;
    for (const [part, now] of Object.entries({ disk, clock })) {
      if (now !== 'ok' && !own.some((fields) => fields.state === now)) return `the ${part} of node ${node} is ${now}`;
    }
  }
  const link = links.find(([from, to, state]) => state !== 'ok' && !commands.some((one) => causesLink(one, from, to, state)));
  return link ? `the link from node ${link[0]} to node ${link[1]} is ${link[2]}` : null;
}
