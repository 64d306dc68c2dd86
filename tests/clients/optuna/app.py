"""Optimizes a function with pruning, resumes the study, and runs another in three threads."""

import os
from collections import Counter

import optuna

url = os.environ["DATABASE_URL"]
optuna.logging.set_verbosity(optuna.logging.WARNING)


def objective(trial: optuna.Trial) -> float:
    x = trial.suggest_float("x", -10, 10)
    depth = trial.suggest_int("depth", 1, 5)
    trial.set_user_attr("shape", trial.suggest_categorical("kind", ["flat", "steep"]))
    for step in range(3):
        trial.report((x - 2) ** 2 + depth / (step + 1), step)
        if trial.should_prune():
            raise optuna.TrialPruned
    return (x - 2) ** 2 + depth


def states(study: optuna.Study) -> list[tuple[str, int]]:
    return sorted(Counter(trial.state.name for trial in study.trials).items())


study = optuna.create_study(storage=url, study_name="one", sampler=optuna.samplers.TPESampler(seed=1))
study.enqueue_trial({"x": 0.0, "depth": 2, "kind": "flat"})
study.optimize(objective, n_trials=15)
study = optuna.load_study(storage=url, study_name="one", sampler=optuna.samplers.TPESampler(seed=2))
study.optimize(objective, n_trials=5)
print(study.best_trial.number, study.best_params, study.best_value, study.best_trial.user_attrs, states(study))

shared = optuna.create_study(storage=url, study_name="many", pruner=optuna.pruners.NopPruner())
shared.optimize(objective, n_trials=18, n_jobs=3)
print(sorted(trial.number for trial in shared.trials), states(shared))

optuna.delete_study(storage=url, study_name="one")
print([(summary.study_name, summary.n_trials) for summary in optuna.get_all_study_summaries(url)])
