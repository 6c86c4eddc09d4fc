// The choice between the light theme, the dark theme and the system's.

import { byId } from "./dom.js";

const THEMES = ["auto", "light", "dark"];
const KEY = "flotilla-theme";

/** @param {() => void} onChange redraws what does not follow the style sheet by itself */
export function initTheme(onChange) {
  const systemIsDark = matchMedia("(prefers-color-scheme: dark)");
  let theme = localStorage.getItem(KEY) ?? "auto";
  const apply = () => {
    document.documentElement.dataset.theme = theme === "auto" ? (systemIsDark.matches ? "dark" : "light") : theme;
    byId("theme").textContent = `Theme: ${theme}`;
    onChange();
  };
  systemIsDark.addEventListener("change", apply);
  byId("theme").addEventListener("click", () => {
    theme = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length] ?? "auto";
    localStorage.setItem(KEY, theme);
    apply();
  });
  apply();
}
