// Shows incidents, and the choices that end them.

import { h } from "./dom.js";
import { ago } from "./format.js";
import { groupBy } from "./incidents.js";
import { parseError } from "./report.js";
import { isUnreadable } from "./stops.js";
import { button, pill, problem, prose, sentence } from "./widgets.js";

const shownNames = 3;
const distinct = (values) => [...new Set(values.filter(Boolean))];
const recommendedChoice = (stop) => stop?.choices?.find((choice) => choice.name === stop.recommended?.choice);

function nameList(values) {
  const names = distinct(values);
  return names.slice(0, shownNames).join(", ") + (names.length > shownNames ? ` and ${names.length - shownNames} more` : "");
}

/** Shows the faults that share one cause: the problem, its location and one fix. */
export function incidentView(model, faults) {
  const [{ status, message, stop }] = faults;
  const variants = faults.filter((f) => f.message.text !== message.text);
  const location = (label, value) => value && h("span", h("span.muted", `${label} `), h("code", value));
  const actions = groupBy(faults.filter((f) => f.message.run), (f) => f.message.run);
  return h("article.card.incident",
    h("header", pill("bad", status), h("h2", nameList(faults.map((f) => f.subject))),
      message.code && h("code.bad", message.code), h("span.muted", stop?.since && ago(model.report, stop.since))),
    h("p.cause", sentence(message.text)),
    h("p.location", location("Table", message.table), location("Position", message.position),
      location("Topic", nameList(faults.map((f) => f.message.topic)))),
    message.fix && h("div.recommended", h("h3", "Recommended fix"), h("p.fix", sentence(message.fix)),
      actions.map(([fault]) => actionView(model, fault, actions.length > 1))),
    status === "retrying" && !message.run && h("p.muted", "binlogmq keeps retrying."),
    otherChoices(model, faults),
    variants.length > 0 && h("details", h("summary", "What the others report"), variants.map((f) => h("p", h("b", `${f.subject}: `), prose(f.message.text)))),
    distinct(faults.map((f) => model.stops.of(f.d.name).error)).map((error) => h("p.warn", { title: error }, "Cannot list the recovery choices now.")));
}

function actionView(model, fault, named) {
  const choice = recommendedChoice(fault.stop);
  const reloads = fault.message.run.startsWith("binlogmq reload") && !model.report.read_only;
  // A fallback can lose changes, so it must not outshine the fix that precedes it.
  const fallback = fault.message.fix.includes(". Otherwise, ");
  return h(fallback ? "div.action.fallback" : "div.action",
    choice && choiceButton(model, fault, choice, `${fallback ? "Otherwise, apply" : "Apply"} ${choice.name}${named ? ` to ${fault.subject}` : ""}…`),
    reloads && button(model, "Reload configuration…", "reload", fault.d),
    h("code.command", fault.message.run),
    choice && choice.name !== "retry" && h("p.outcome", h("b", `${choice.name}: `), prose(choice.summary)),
    choice && effectsView(choice));
}

function otherChoices(model, faults) {
  const canHelp = (stop, choice) => choice.name !== "retry" || !isUnreadable(stop);
  const others = ({ stop }) => (stop?.choices ?? []).filter((choice) => choice !== recommendedChoice(stop) && canHelp(stop, choice));
  const offering = faults.filter((f) => others(f).length);
  return offering.length > 0 && h("details", h("summary", "Other choices"), offering.map((f) => [
    faults.length > 1 && h("h3", f.subject),
    h("ol.choices", others(f).map((choice) => h("li", choiceView(choice), choiceButton(model, f, choice, "Apply…")))),
  ]));
}

function choiceButton(model, { d, sink, stop, subject }, choice, label) {
  return !model.report.read_only && button(model, label, "choose", d, sink, {
    "data-stop": stop.id, "data-choice": choice.name, "aria-label": `Apply ${choice.name}: ${subject}`,
  });
}

const tone = (verb) => (verb === "repeats" ? "warn" : "bad");

function costsOf(choice) {
  return (choice.effects ?? []).flatMap((effect) => ["skips", "repeats", "deletes"].filter((verb) => effect[verb]).map((verb) => ({ ...effect, verb })));
}

function effectsView(choice) {
  const costs = costsOf(choice);
  return costs.length > 0 && h("ul.effects", costs.map((cost) => h("li", h("b", cost.sink), " ", h(`span.${tone(cost.verb)}`, cost.verb), " ", prose(cost[cost.verb]))));
}

function choiceView(choice) {
  const verbs = distinct(costsOf(choice).map((cost) => cost.verb));
  return h("div.choice",
    h("header", h("b", choice.name),
      choice.safe ? pill("good", "Safe") : verbs.length ? verbs.map((verb) => pill(tone(verb), verb)) : pill("warn", "Use with care")),
    h("p", prose(choice.summary)),
    effectsView(choice),
    h("code.command", choice.command));
}

/** Returns the content of the dialog that confirms a choice. */
export function confirmationView(destination, stop, choice) {
  return [
    h("h2", { id: "confirm-title" }, `Apply ${choice.name} to ${stop.sink ? `${destination}/${stop.sink}` : destination}?`),
    h("p.muted", stop.code && [h("code", stop.code), " "], prose(parseError(stop.error).problem)),
    choiceView(choice),
  ];
}

/** Returns the content of the dialog that confirms a reload, from its dry run. */
export function reloadView({ config, changes = [], actions = [], warnings = [], not_checked: notChecked = [] }) {
  return [
    h("h2", { id: "confirm-title" }, "Reload the configuration?"),
    h("code.muted", config),
    !changes.length && h("p", "The file has not changed."),
    h("ul.effects", changes.map((c) => h("li", h("code", c.key), `: ${c.old ?? "not set"} → ${c.new ?? "not set"}`)), actions.map((text) => h("li", text))),
    warnings.map((text) => problem("warn", "Warning", text)),
    notChecked.length > 0 && problem("warn", "Not checked", notChecked.map((d) => `${d.destination} on ${d.owner}`).join(", ")),
  ];
}
