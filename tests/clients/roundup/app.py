"""Files issues in a tracker that has none, changes one, and searches their titles and messages."""

import sys

from roundup import instance

ISSUES = [
    ("Printer jams", "The printers on the second floor are jamming whenever paper is damp."),
    ("Login page is slow", "Signing in takes twenty seconds; see https://example.invalid/login."),
    ("Paper cups ran out", "There are no cups in the kitchen."),
]
SEARCHES = ["printing", "jam", "paper", "paper -cups", '"second floor"', "slow or cups", "ts:kitch:*", "mugs", "absent"]

db = instance.open(sys.argv[1]).open("admin")
db.tx_Source = "cli"
if not db.issue.list():
    for title, text in ISSUES:
        message = db.msg.create(content=text, author="1")
        db.issue.create(title=title, messages=[message], priority=db.priority.lookup("bug"))
    db.commit()
    db.issue.set("3", title="Mugs ran out", status=db.status.lookup("resolved"))
    db.commit()

for words in SEARCHES:
    found = db.indexer.search([words], db.issue)
    print(words, [db.issue.get(issue, "title") for issue in db.issue.filter(found, {}, sort=[("+", "id")])])
print(db.issue.filter(None, {"title": "RAN", "status": db.status.lookup("resolved")}))
print([action for _, _, _, action, _ in db.issue.history("3")])
db.close()
