"""Runs the story `old-copy` against clusters that fail to quarantine the member, and prints its findings."""

import nemesis
from cluster import Cluster
from nemesis.old_copies import OldCopy


class Forgetful(OldCopy):
    """The other members lose their records of the node's starts, and so accept its old copy."""

    is_needed = False

    def variant(self, *_):
        return 1, self.is_needed

    def revert(self, node):
        yield from super().revert(node)
        for witness in self.cluster.running():
            witness.kill()
            (witness.files / "PEERS").unlink()
        self.start_nodes(other for other in self.cluster if other is not node)


class ForgetfulMajority(Forgetful):
    is_needed = True


class Unheard(Forgetful):
    """The node reaches no member that could reject it."""

    def revert(self, node):
        yield from OldCopy.revert(self, node)
        self.split_off([node])


def findings_of(story, seconds):
    nemesis.REGISTRY[story.name] = story
    cluster = Cluster(3, network="virtual")
    nemesis.prepare(cluster, [story.name])
    with cluster:
        cluster.wait_ready()
        with nemesis.Runner(cluster, [nemesis.Event(0, seconds, story.name, "1")]) as runner:
            runner.wait()
        assert not runner.errors + runner.ended, runner.errors + runner.ended
        cluster.wait_ready()
    return runner.intrusions


print(findings_of(Forgetful, 4), findings_of(ForgetfulMajority, 4), findings_of(Unheard, 14))
