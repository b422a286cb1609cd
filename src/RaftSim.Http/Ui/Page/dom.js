// Small help with elements. Everything from a server goes through textContent, so it is never read as markup.

export const byId = id => document.getElementById(id);

/** An element with properties, attributes (names with a dash, or `role`) and children. */
export function make(tag, properties = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (name.includes("-") || name === "role") {
      element.setAttribute(name, value);
    } else {
      element[name] = value;
    }
  }
  element.append(...children);
  return element;
}

/** Sets a text only if it is new: a screen reader and a selection keep their place. */
export function say(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
}

/** Sets the text of a field. If all of it was selected, all of the new text is, so that typing still replaces it. */
export function setText(input, text) {
  if (input.value !== text) {
    const isSelected = input === document.activeElement && input.selectionEnd - input.selectionStart === input.value.length;
    input.value = text;
    if (isSelected) {
      input.select();
    }
  }
}

/** Shows how an action went. The error of a request that the cluster could not serve is `isTransient`. */
export function report(element, text, isError = false, isTransient = false) {
  say(element, text);
  element.classList.toggle("error", isError);
  element.classList.toggle("transient", isTransient);
}

export function clearTransientErrors() {
  document.querySelectorAll(".transient").forEach(element => say(element, ""));
}

export function show(element, isShown) {
  element.hidden = !isShown;
}

/** A button that is not enabled ignores clicks. Unlike a disabled one, it keeps the focus. */
export function enable(button, isEnabled) {
  button.setAttribute("aria-disabled", !isEnabled);
}

addEventListener("click", event => {
  if (event.target.closest("[aria-disabled=true]")) {
    event.preventDefault();
    event.stopPropagation();
  }
}, { capture: true });

/** Makes these the children of an element. The one with the focus is not moved, because it would lose it. */
export function arrange(parent, children) {
  const wanted = new Set(children);
  [...parent.children].filter(child => !wanted.has(child)).forEach(child => child.remove());
  children.forEach((child, i) => {
    while (parent.children[i] !== child) {
      if (child.contains(document.activeElement)) {
        parent.append(parent.children[i]);
      } else {
        parent.insertBefore(child, parent.children[i] ?? null);
      }
    }
  });
}

/** Shows what is wrong beside a field, and marks it. */
export function blame(input, text) {
  say(byId(`${input.id}-error`), text);
  if (text) {
    input.setAttribute("aria-invalid", "true");
  } else {
    input.removeAttribute("aria-invalid");
  }
  return text === "";
}
