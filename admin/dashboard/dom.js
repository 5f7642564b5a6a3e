// Builds and updates the page. Strings always become text nodes, never markup.

const svgTags = new Set(["svg", "path", "line"]);

/** Creates an element from "tag.class.class", optional attributes, and children. */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = svgTags.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  element.classList.add(...classes);
  if (children[0]?.constructor === Object) {
    for (const [name, value] of Object.entries(children.shift())) {
      if (value !== false && value !== undefined) element.setAttribute(name, value);
    }
  }
  element.append(...children.flat(Infinity).filter(Boolean));
  return element;
}

/** Gives parent these children. Unchanged nodes stay, and keep focus and selection. */
export function patch(parent, children) {
  const wanted = children.flat(Infinity).filter(Boolean);
  wanted.forEach((next, i) => {
    const current = parent.childNodes[i];
    if (!current) parent.append(next);
    else if (current.isEqualNode(next)) return;
    else if (next instanceof Element && current instanceof Element && identity(current) === identity(next)) update(current, next);
    else current.replaceWith(next);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

/** A button keeps the focus only for the same action. Pause and resume are one switch. */
const identity = (element) => [element.nodeName, element.id, element.dataset.action?.replace("resume", "pause")].join();

function update(current, next) {
  for (const name of current.getAttributeNames()) {
    if (name === "open") continue; // the reader has expanded it
    if (!next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) current.setAttribute(name, value);
  patch(current, [...next.childNodes]);
}
