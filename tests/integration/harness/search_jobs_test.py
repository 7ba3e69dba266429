"""The number of a search's jobs on a machine with eight cores, under imitated cgroups."""

import tempfile
import unittest
from pathlib import Path
from unittest import mock

from harness.simulation import capacity

JOB = capacity.MEMORY_PER_JOB
V2 = {"self/cgroup": "0::/pod/own", "self/mountinfo": "1 0 0:1 / TOP/v2 rw shared:9 - cgroup2 none rw"}
V1 = {
    "self/cgroup": "2:cpu,cpuacct:/docker/1\n1:memory:/docker/1",
    "self/mountinfo": "1 0 0:1 /docker/1 TOP/cpu rw - cgroup none rw,cpu,cpuacct\n2 0 0:2 / TOP/mem rw - cgroup none rw,memory",
    "cpu/cpu.cfs_period_us": 100000,
}


def cores_of_jobs(files, requested=None):
    with tempfile.TemporaryDirectory() as top, mock.patch("os.sched_getaffinity", return_value=set(range(8))):
        for name, content in files.items():
            Path(top, name).parent.mkdir(parents=True, exist_ok=True)
            Path(top, name).write_text(f"{content}\n".replace("TOP", top))
        with mock.patch.object(capacity, "PROC", Path(top)):
            return capacity.choose(requested).cores


class Capacity(unittest.TestCase):
    def test_the_tightest_limit_decides(self):
        for jobs, files in (
            (8, {}),
            (8, V2 | {"v2/pod/own/cpu.max": "max 100000", "v2/pod/own/memory.max": "max"}),
            (8, V1 | {"cpu/cpu.cfs_quota_us": -1, "mem/memory.limit_in_bytes": 9223372036854771712}),
            (2, V2 | {"v2/pod/own/cpu.max": "400000 100000", "v2/pod/cpu.max": "150000 100000"}),
            (1, V1 | {"cpu/cpu.cfs_quota_us": 20000}),
            (3, V2 | {"v2/memory.max": 4 * JOB, "v2/memory.stat": f"anon {JOB}\nfile {2 * JOB}\nanon_thp {JOB}"}),
            (1, V2 | {"v2/pod/own/memory.high": JOB // 2}),
            (
                4,
                V1
                | {
                    "mem/docker/1/memory.limit_in_bytes": 5 * JOB,
                    "mem/docker/1/memory.stat": f"shmem {JOB}\ntotal_shmem {JOB}",
                },
            ),
            (5, {"meminfo": f"MemFree: 1 kB\nMemAvailable:   {5 * JOB >> 10} kB"}),
        ):
            self.assertEqual(len(cores_of_jobs(files)), jobs, files)

    def test_requested_jobs_override_the_limits_and_share_the_cores(self):
        self.assertEqual(cores_of_jobs(V1 | {"cpu/cpu.cfs_quota_us": 20000}, 2), [{0, 2, 4, 6}, {1, 3, 5, 7}])
        self.assertEqual(cores_of_jobs({}, 10), [{job % 8} for job in range(10)])


if __name__ == "__main__":
    unittest.main()
