# SPDX-License-Identifier: GPL-2.0-or-later
"""A person at the console: finds controls by their visible labels, and uses the mouse and keyboard.

Only what is on the screen can be found, and an open dialog hides the rest. The clicks and the typed
values are counted.
"""
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

# The visible elements of a selector whose text is `text`, or begins with it and " (".
# With `row`, only those in the table row, list item or group that names it.
FIND = """const [selector, text, row] = arguments;
const top = [...document.querySelectorAll("dialog")].pop() || document.body;
const says = (e) => e.innerText.replace(/\\s+/g, " ").trim().replace(/ \\(.*/, "") === text;
const inRow = (e) => !row || e.closest("tr, li, [role=group], fieldset, .field, section")
  ?.innerText.includes(row);
return [...top.querySelectorAll(selector)].find((e) => e.checkVisibility() && says(e) && inRow(e)
  && !e.disabled && e.getAttribute("aria-disabled") !== "true");"""
CENTRE = "arguments[0].scrollIntoView({ block: 'center' })"


class Person:
    def __init__(self, page):
        self.page, self.clicks, self.typed = page, 0, []

    def act(self, selector, text, row, action, seconds=60):
        def attempt():
            if element := self.page.d.execute_script(FIND, selector, text, row):
                self.page.d.execute_script(CENTRE, element)
                return action(element) is not False
            return False
        self.page.until(f"'{text}' is used", attempt, seconds)

    def click(self, *texts, row="", seconds=60):
        """Buttons, links and menus, one after the other."""
        for text in texts:
            self.act("button, a, summary", text, row, lambda element: element.click(), seconds)
            self.clicks += 1

    def open(self, text):
        """A page of the navigation, or an object of the tree."""
        self.act("#side a", text, "", lambda element: element.click())
        self.clicks += 1

    def tab(self, text):
        self.act("main nav a", text, "", lambda element: element.click())
        self.clicks += 1

    def tick(self, label, row=""):
        self.act("label", label, row, lambda element: element.click())
        self.clicks += 1

    def enter(self, label, text):
        def type_into(element):
            control = element.get_property("control")
            control.send_keys(Keys.CONTROL, "a")
            control.send_keys(text)
        self.act("label", label, "", type_into)
        self.typed.append(text)

    def choose(self, label, beginning):
        def select(element):
            choices = Select(element.find_element("xpath", "ancestor-or-self::label")
                             .get_property("control"))
            found = [o.text for o in choices.options if o.text.startswith(beginning)]
            return choices.select_by_visible_text(found[0]) if found else False
        self.act("label, label > span", label, "", select)
        self.clicks += 2

    def upload(self, label, path):
        """The file chooser is the operating system's, so the file goes to the input behind it."""
        self.act("button", "Upload…", label, lambda element: element.find_element(
            "xpath", "following-sibling::input").send_keys(str(path)))
        self.clicks += 2

    def submit(self, text, seconds=60):
        """Presses a dialog's button, and waits until that dialog has closed."""
        dialog = self.page.until("a dialog is open", lambda: self.page.d.execute_script(
            "return [...document.querySelectorAll('dialog')].pop()?.id"))
        self.click(text, seconds=seconds)
        self.page.until("the dialog has closed or refused",
                        lambda: not self.page.texts(f"#{dialog}")
                        or self.page.texts(f"#{dialog} form .error"), seconds)
        assert not (errors := self.page.texts(f"#{dialog} form .error")), errors
