"""The operations of transactions on lists. docs/guides/transactions.md describes them."""

import contextlib

from calls import Failed, describe


class Sessions:
    """Keeps the transaction of each session."""

    def __init__(self, begin, is_refusal):
        """`begin` gets a port, and returns an object with `read`, `append`, `commit` and `abort`.

        `is_refusal` says whether an error of a commit is definite.
        """
        self.begin = begin
        self.is_refusal = is_refusal
        self.running = {}

    def operations(self):
        """Returns the arguments for `serve`."""
        names = ["read", "append", "commit", "abort", "get", "add"]
        return {name: getattr(self, name) for name in names}

    def read(self, port, session, key):
        with self.statement(port, session) as transaction:
            return transaction.read(key)

    def append(self, port, session, key, value):
        with self.statement(port, session) as transaction:
            transaction.append(key, value)

    def commit(self, _, session):
        transaction = self.take(session)
        try:
            transaction.commit()
        except Exception as error:
            if self.is_refusal(error):
                raise Failed(describe(error)) from error
            raise

    def abort(self, _, session):
        self.take(session).abort()

    def get(self, port, key):
        """Reads a list in a transaction of its own."""
        session = object()
        elements = self.read(port, session, key)
        self.commit(port, session)
        return elements

    def add(self, port, key, value):
        """Appends to a list in a transaction of its own."""
        session = object()
        self.append(port, session, key, value)
        self.commit(port, session)

    @contextlib.contextmanager
    def statement(self, port, session):
        """Lends the transaction of a session. Its first statement chooses the server."""
        try:
            if session not in self.running:
                self.running[session] = self.begin(port)
            yield self.running[session]
        except Exception as error:
            # Each error must end the transaction, and a server does not always end it.
            with contextlib.suppress(Exception):
                self.abort(port, session)
            raise Failed(describe(error)) from error

    def take(self, session):
        if session not in self.running:
            raise Failed("the session has no transaction")
        return self.running.pop(session)


class SqlTransaction:
    """A transaction on the table `lists`, which has the elements of each key as a text."""

    def __init__(self, port, pool, begin, append):
        """`begin` and `append` are statements."""
        self.port = port
        self.pool = pool
        self.append_statement = append
        self.connection = pool.take(port)
        self.execute(begin)

    def read(self, key):
        row = self.execute("SELECT elements FROM lists WHERE name = %s", key)
        return [int(element) for element in row[0].split()] if row else []

    def append(self, key, value):
        self.execute(self.append_statement, key, f" {value}")

    def commit(self):
        with self.pool.lending(self.port, self.connection):
            self.execute("COMMIT")

    def abort(self):
        with self.pool.lending(self.port, self.connection):
            self.execute("ROLLBACK")

    def execute(self, statement, *values):
        """Runs a statement, and returns its first row."""
        with self.connection.cursor() as cursor:
            cursor.execute(statement, values)
            return cursor.fetchone() if cursor.description else None
