"""An application that uses the common kinds of fields, indexes and constraints."""
