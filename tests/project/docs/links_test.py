"""Checks that each relative link of the Markdown pages below a folder leads to a file and a heading.

usage: links_test.py INSTALLED_FOLDER
"""

import re
import sys
from pathlib import Path


def anchors(page):
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def bad_links(page):
    prose = re.sub(r"^```.*?^```", "", page.read_text(), flags=re.M | re.S)
    for link in re.findall(r"\]\((?!https?:)([^) ]+)\)", prose):
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not target.exists() or target.suffix == ".h" or (anchor and anchor not in anchors(target)):
            yield f"{page}: {link}"


pages = list(Path(sys.argv[1]).rglob("*.md"))
assert pages, "no page is installed"
sys.exit("\n".join(link for page in pages for link in bad_links(page)) or None)
