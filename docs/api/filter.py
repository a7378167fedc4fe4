#!/usr/bin/env python3
"""Prints a header with its plain comments turned into Doxygen's. Usage: filter.py HEADER

The line numbers in Doxygen's warnings refer to this output.
"""

import itertools
import pathlib
import re
import sys
import textwrap

ERROR_ROW = r"^(k[A-Z]\w+(?:, k\w+)*|others) {2,}"
LIST_ITEM = r"^(?:-|\d\.) "


def prose(text):
    text = re.sub(r'[\\@&<>#%"]|(?<!\w)::|---?', r"\\\g<0>", text)
    text = re.sub(r"(?<=\.\n)(?=[A-Z][\w-]+: )", "\n", text)  # A label begins a paragraph.
    text = re.sub(r"`([^`]+)`", r"<tt>\1</tt>", text)
    return re.sub(r"(?<!\S)(\*\*?)(\w[^*]*)\1(?!\w)", r"<em>\2</em>", text)


def indented(text):
    """Renders a table of errors or a list. Examples and pictures keep their layout."""
    if re.match(ERROR_ROW, text) and not re.search(rf"^(?!{ERROR_ROW})\S", text, re.M):
        rows = re.sub(ERROR_ROW, r"<tr><td><tt>\1</tt><td>", prose(text), flags=re.M)
        return f'<table class="doxtable">\n{rows}\n</table>'
    if re.match(LIST_ITEM, text):
        tag = "ul" if text[0] == "-" else "ol"
        return f"<{tag}>\n{re.sub(LIST_ITEM, '<li>', prose(text), flags=re.M)}\n</{tag}>"
    language = "cpp" if re.search(r"[)}];($| +//)", text, re.M) else "unparsed"
    return f"\\code{{.{language}}}\n{text}\n\\endcode"


def comment(text, command=""):
    parts = re.split(r"(^  .*(?:\n+  .*)*)", text, flags=re.M)
    parts[0::2] = map(prose, parts[0::2])
    parts[1::2] = (indented(textwrap.dedent(part)) for part in parts[1::2])
    return "\n".join("/// " + line for line in (command + "\n".join(parts)).split("\n"))


def covers(text, first, name):
    """Says whether the comment above `first` is also about `name`, which follows without a gap."""
    sentence = re.split(r"\.\s", text)[0]
    return name == first or re.search(
        rf"^(These|Both)\b|`{name}`|\b{name}\(\)|\b(?=[A-Z]){name}\b", sentence)


def declarations(lines, text):
    """Yields the lines of code that follow the comment `text`, and repeats it where it applies."""
    first = None
    indent = re.match(" *", lines[0])[0]
    for line in lines:
        if re.match(r" *(static_assert\(.*|friend [^(]*);", line):
            continue
        code, _, trailing = line.partition("  // ")
        name = re.match(rf"{indent}(?!template)(?=[\w\[]).*?(\w+)(\(| =|;)", code)
        if not code:
            text = ""
        elif name and first and text and covers(text, first, name[1]):
            yield comment(text)
        elif name and not first:
            first = name[1]
        if trailing and not re.match("NOLINT|IWYU|namespace|VIGIL_", trailing):
            line = f"{code}  ///< {prose(trailing)}"
        yield line


def convert(source):
    source = re.sub(r"(^|(?<=,) +)/\*(.*?)\s*\*/$",
                    lambda c: (c[1] and "  ") + "//" + c[2].replace("\n *", "\n//"),
                    source, flags=re.M | re.S)
    top = re.match(r"(//.*\n)*", source)[0]
    source = source[len(top):]
    # A file comment that begins with the name of a class goes to that class.
    name = re.match(r"// (?:\w+::)?(\w+)", top)[1]
    source, moved = re.subn(rf"^((?://.*\n)*)(template .*\n)?(class|struct) {name}\b.*{{",
                            lambda found: top + "//\n" + found[0], source, flags=re.M)
    top = re.sub(r"^// ?", "", top, flags=re.M)
    yield comment(top.split("\n\n")[0] if moved else top, "\\file\n") + "\n"

    text, section_end = "", None
    for is_comment, lines in itertools.groupby(source.splitlines(),
                                               lambda line: line.lstrip().startswith("//")):
        lines = list(lines)
        if not is_comment:
            if text is None and lines[0]:  # A heading with no gap below it covers one paragraph.
                section_end += "|$"
            for line in declarations(lines, text):
                if section_end and re.match(section_end, line):
                    section_end = None
                    yield "/// @}"
                yield line
            continue
        text = "\n".join(line.lstrip()[3:] for line in lines)
        if text.startswith("--- "):
            title, rest = re.match(r"--- (.*?)(?:\.\s|\.?$)(.*)", text, re.S).groups()
            if section_end:
                yield "/// @}\n"
            yield comment(rest, f"\\name {' '.join(title.split())}\n") + "\n/// @{\n"
            in_class = lines[0].startswith(" ")
            section_end = r"};| private:| protected:" if in_class else r"#ifdef|}  // namespace"
            text = None
        else:
            yield comment(text)


if __name__ == "__main__":
    print("\n".join(convert(pathlib.Path(sys.argv[1]).read_text())))
