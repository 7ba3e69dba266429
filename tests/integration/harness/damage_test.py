"""The injected read errors and flipped bits hit exactly the places that they name."""

import errno
import os
import random
import subprocess
import sys
import unittest
from pathlib import Path
from types import SimpleNamespace

import wire
from cluster import wait_until
from harness.all_features import rebuilds
from nemesis import _damage, _tables
from support import Cluster

# Prints the error number of each read of 10 bytes.
READER = """
import os, sys
file = os.open(sys.argv[1], os.O_RDONLY)
for offset in sys.argv[2:]:
    try:
        os.pread(file, 10, int(offset))
        print(0)
    except OSError as error:
        print(error.errno)
"""
LAYOUT = ("any data block", "filter", "index", "properties", "metaindex", "footer")


class Damage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """Leaves a stopped node with tables of all column families."""

        def has_separate_values():
            with wire.Connection(cls.node.address, timeout=10) as client:
                client.put(b"k", random.Random(1).randbytes(8000), 9000)
            cluster.quorate("snapshot", "--node", 1)
            return any(table.family == "values" for table in _tables.tables_in(cls.node.files))

        cluster = Cluster(1)
        cls.addClassCleanup(cluster.stop)
        _damage.prepare(cluster)
        cluster.__enter__().wait_ready()
        cls.node = cluster[1]
        wait_until(has_separate_values, 30, cluster.logs, interval=0.2)
        cls.node.kill()
        cls.tables = _tables.tables_in(cls.node.files)

    def errors(self, path, *offsets):
        command = [sys.executable, "-S", "-c", READER, path, *map(str, offsets)]
        return list(map(int, subprocess.check_output(command, env=os.environ | self.node.environment).split()))

    def test_a_bad_sector_affects_one_byte_of_one_file_under_all_its_names(self):
        path, link = self.tables[0].path, self.node.files / "link"
        os.link(path, link)
        self.node.read_faults.fail_at(path, 20)
        self.assertEqual(self.errors(link, 10, 11, 20, 21), [0, errno.EIO, errno.EIO, 0])
        self.assertEqual(self.errors(self.tables[1].path, 20), [0])
        self.node.read_faults.heal()
        self.assertEqual((self.errors(path, 20), self.node.read_faults.failed), ([0], 2))

    def test_a_single_error(self):
        self.node.read_faults.fail_at(self.tables[0].path, 20, once=True)
        self.assertEqual(self.errors(self.tables[0].path, 20, 20), [errno.EIO, 0])

    def test_only_reads_of_tables_are_counted(self):
        self.node.read_faults.fail_table_read(2)
        self.assertEqual(self.errors(self.node.files / "IDENTITY", 0, 0), [0, 0])
        self.assertEqual(self.errors(self.tables[0].path, 0, 0, 0), [0, errno.EIO, 0])

    def test_only_an_error_that_recurs_explains_a_rebuild(self):
        for reads, explained in ((0, 0), (1, 0), (2, 1)):
            self.node.tables_corrupted = 0
            undo = _damage.bad_sector(self.node, _tables.Place(self.tables[0], "", 0), random.Random(1))
            self.errors(self.tables[0].path, *[0] * reads)
            undo()
            self.assertEqual(self.node.tables_corrupted, explained)

    def test_a_flip_changes_one_byte_until_it_is_undone(self):
        place = _tables.choose_place(self.node.files, random.Random(1))
        before = place.table.path.read_bytes()
        undo = _damage.flipped_bit(self.node, place, random.Random(1))
        self.assertEqual(
            [at for at, byte in enumerate(place.table.path.read_bytes()) if byte != before[at]], [place.offset]
        )
        undo()
        self.assertEqual(place.table.path.read_bytes(), before)

    def test_the_blocks_cover_each_table_exactly(self):
        for table in self.tables:
            self.assertEqual(
                [at for kind in LAYOUT for at in table.blocks.get(kind, ())], list(range(table.path.stat().st_size))
            )

    def test_each_kind_of_block_of_each_family_is_chosen(self):
        places = [_tables.choose_place(self.node.files, random.Random(seed)) for seed in range(400)]
        kinds = (*LAYOUT, "first data block", "last data block")
        self.assertEqual(
            {(place.table.family, place.kind) for place in places},
            {(family, kind) for family in ("default", "meta", "values") for kind in kinds} - {("values", "filter")},
        )


class Rebuilds(unittest.TestCase):
    def test_each_discarded_database_counts_once(self):
        from_log, installed = rebuilds.SET_ASIDE, rebuilds.INSTALLED[0]
        waits = f"{from_log} {rebuilds.AWAITS_SNAPSHOT}"
        for lines, count in (
            ([installed], 0),
            ([waits, waits, installed], 1),
            ([waits, installed, waits], 2),
            ([from_log, from_log], 2),
            ([from_log, installed, rebuilds.REPLACED], 2),
        ):
            self.assertEqual(rebuilds.count_rebuilds("\n".join(lines)), count, lines)


class Findings(unittest.TestCase):
    @staticmethod
    def node(line, *without_disk):
        """It has logged the line twice. `without_disk` numbers the lines that were logged while its disk failed."""
        spans = [range(at * len(line), (at + 1) * len(line)) for at in without_disk]
        return SimpleNamespace(
            log_text=lambda: line * 2, logged_without_disk=spans, tables_corrupted=0, files=Path(os.devnull)
        )

    def test_a_failed_disk_explains_only_the_read_errors_of_its_own_time(self):
        for finding in rebuilds.FINDINGS:
            line = f"{finding}: while reading 1.sst: {os.strerror(errno.EIO)}\n"
            for spans, unexplained in (([], True), ([0], True), ([1], True), ([0, 1], False)):
                self.assertEqual(rebuilds.has_unexplained_corruption(self.node(line, *spans)), unexplained, spans)

    def test_a_failed_disk_explains_no_other_finding_and_no_rebuild(self):
        mismatch = f"{rebuilds.FINDINGS[0]}: block checksum mismatch"
        self.assertEqual(rebuilds.first_finding(self.node(mismatch + "\n", 0, 1)), mismatch)
        self.assertTrue(rebuilds.has_unexplained_rebuild(self.node(rebuilds.REPLACED + "\n", 0, 1)))


if __name__ == "__main__":
    unittest.main()
