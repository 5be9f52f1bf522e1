"""Runs transactions with the read concern `snapshot` and the write concern `majority`."""

from admin import OPERATIONS, primary
from calls import serve
from sessions import Sessions
from wire import MAJORITY, ServerError, Session, send


class Transaction:
    """A transaction on the member that claims to be the primary at its start."""

    def __init__(self, port):
        self.port = primary(port)
        self.session = Session()
        self.fields = {**self.session.fields, "autocommit": False}
        self.start = {"startTransaction": True, "readConcern": {"level": "snapshot"}}

    def read(self, key):
        rows = self.execute(find="lists", filter={"_id": key})["cursor"]["firstBatch"]
        return rows[0]["elements"] if rows else []

    def append(self, key, value):
        update = {"q": {"_id": key}, "u": {"$push": {"elements": value}}, "upsert": True}
        self.execute(update="lists", updates=[update])

    def commit(self):
        self.end(commitTransaction=1)

    def abort(self):
        self.end(abortTransaction=1)

    def execute(self, **command):
        """Runs a statement. The first statement starts the transaction."""
        start, self.start = self.start, {}
        return send(self.port, "test", **command, **self.fields, **start)

    def end(self, **command):
        send(self.port, "admin", **command, **self.fields, writeConcern=MAJORITY)
        self.session.release()


def is_refusal(error):
    """Looks for the label with which the server says that the transaction has not committed."""
    return isinstance(error, ServerError) and "TransientTransactionError" in error.labels


def create(port):
    """Creates the collection. A new document conflicts in other ways, so only one key has one."""
    update = {"q": {"_id": "x"}, "u": {"elements": []}, "upsert": True}
    send(primary(port), "test", update="lists", updates=[update], writeConcern=MAJORITY)


serve(create=create, **OPERATIONS, **Sessions(Transaction, is_refusal).operations())
