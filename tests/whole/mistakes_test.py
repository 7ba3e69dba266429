#!/usr/bin/env python3
"""A cluster survives each of the operators' mistakes beside another fault, and the injected handshake does not."""

from harness import INVALID, VALID
from harness.simulation.trial import Trial
from simulation_support import SimulationTest, attempt, main, slow

SEEDS = range(1, 9)  # Another build times a seed differently.


def simulate(faults: str, options: str) -> Trial:
    return attempt(
        f"test --simulate -w register --network virtual --rate 60 --clients 10 --time 6 --faults {faults} {options}"
    )


class Mistakes(SimulationTest):
    def assert_survives(self, options: str) -> None:
        for faults in ("copy-all@0.3-5,kill-one@2-3", "foreign-node@0.3-5,copy-one@1-4", "renumber@0.3-5,one-way@1-2"):
            with self.subTest(faults):
                done = simulate(faults, options)
                self.assertEqual(done.code, VALID, (done.checkers, done.error))

    def test_the_cluster_survives(self) -> None:
        self.assert_survives("--seed 1")

    @slow
    def test_a_secure_cluster_survives(self) -> None:
        self.assert_survives("--seed 2 --secure")

    @slow
    def test_strangers_reach_the_members_on_each_network(self) -> None:
        for name, options, checker in (
            ("copy-one", "--network proxy", "nodes"),
            ("copy-all", "--secure", "nodes"),
            ("foreign-node", "--secure", "identity"),
        ):
            with self.subTest(name):
                tests = (
                    simulate(f"{name}@0.3-5", f"{options} --control trusted-hello --seed {seed}") for seed in SEEDS
                )
                self.assertTrue(any(done.code == INVALID and checker in done.checkers for done in tests))


if __name__ == "__main__":
    main()
