"""A DAG of 15 tasks, which fan out and in, and pass their results through the database."""

from collections.abc import Iterable

from airflow.sdk import DAG, task


@task
def numbers() -> list[int]:
    return list(range(13))


@task
def square(number: int) -> int:
    return number * number


@task
def total(squares: Iterable[int]) -> int:
    return sum(squares)


with DAG("squares"):
    total(square.expand(number=numbers()))
