"""Logs runs, searches them, and registers a model."""

import os

from mlflow import MlflowClient
from mlflow.entities import Metric, Param, RunTag, ViewType

url = os.environ["DATABASE_URL"]
client = MlflowClient(tracking_uri=url, registry_uri=url)
experiment = client.create_experiment("tuning", artifact_location="artifacts", tags={"team": "search"})

runs: list[str] = []
for number, rate in enumerate([0.1, 0.01, 0.001, 0.5]):
    run = client.create_run(experiment, start_time=1000 + number, run_name=f"run-{number}").info.run_id
    losses = [Metric("loss", rate + 1 / (step + 1), 2000 + step, step) for step in range(20)]
    client.log_batch(run, losses, [Param("rate", str(rate))], [RunTag("half", str(number % 2))])
    client.log_metric(run, "odd", float("nan") if number else float("inf"), timestamp=3000)
    client.set_terminated(run, end_time=4000 + number)
    runs.append(run)
client.delete_run(runs[3])


def search(condition: str, order: str, view: int = ViewType.ACTIVE_ONLY) -> None:
    found = client.search_runs([experiment], condition, view, order_by=[order])
    print(condition, [(run.info.run_name, sorted(run.data.metrics.items()), run.data.params) for run in found])


search("", "metrics.loss")
search("metrics.loss < 0.1 and tags.half = '0'", "params.rate DESC")
search("params.rate LIKE '0.0%'", "metrics.odd DESC")
search("attributes.run_name ILIKE 'RUN%'", "attributes.start_time", ViewType.DELETED_ONLY)
print([(metric.step, metric.value) for metric in client.get_metric_history(runs[0], "loss")][:3])
print([found.name for found in client.search_experiments(filter_string="tags.team = 'search'")])

client.create_registered_model("ranker", tags={"task": "rank"})
for run in runs[:3]:
    client.create_model_version("ranker", f"artifacts/{run}", run)
client.set_registered_model_alias("ranker", "champion", "2")
client.rename_registered_model("ranker", "best-ranker")
client.delete_model_version("best-ranker", "1")
print(client.get_model_version_by_alias("best-ranker", "champion").version)
print([version.version for version in client.search_model_versions("name = 'best-ranker'", order_by=["version_number"])])
print([(model.name, model.tags, model.aliases) for model in client.search_registered_models()])
