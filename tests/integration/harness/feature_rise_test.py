"""The harness bounds the index at which the feature version rises."""

import unittest

from harness.feature_rise import NEW_VERSION, Rise, RiseObserver

OLD_VERSION = NEW_VERSION - 1


class Observer(unittest.TestCase):
    def test_the_rise_counts_once_its_leader_has_committed_it(self) -> None:
        observer = RiseObserver([])
        for version, role, term, commit, last_index in (
            (OLD_VERSION, "follower", 1, 10, 12),
            (NEW_VERSION, "leader", 1, 11, 13),  # This entry is lost.
            (OLD_VERSION, "leader", 2, 20, 20),
            (NEW_VERSION, "follower", 2, 21, 21),
            (NEW_VERSION, "leader", 3, 21, 25),
        ):
            status = {"role": role, "term": term, "commit": commit, "last_index": last_index}
            observer.observe(status | {"feature_version": version})
        self.assertEqual(observer.rise, Rise(20, None))
        observer.observe(status | {"feature_version": NEW_VERSION, "commit": 25, "last_index": 30})
        self.assertEqual([observer.rise.is_new(index) for index in (20, 21, 24, 25)], [False, None, None, True])


if __name__ == "__main__":
    unittest.main()
