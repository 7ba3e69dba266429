#!/usr/bin/env python3
"""The simulated clock, processes, network and disk, as small Python programs see them."""

import textwrap
import unittest

from harness import HarnessError
from harness.simulation.conditions import of_seed
from simulation_support import SimulationTest

# `start` runs a program on machine 1.
PREAMBLE = """
import os, signal, socket, subprocess, sys, time
from pathlib import Path
from simulated import call

def start(source):
    return subprocess.Popen([sys.executable, "-S", "-c", "import os, socket, time;" + source], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, env={**os.environ, "SIMULATED_MACHINE": "1"})

def last_line(source):
    return start(source).communicate()[0].strip().rpartition("\\n")[2]
"""


class World(SimulationTest):
    def lines(self, source):
        return self.script(PREAMBLE + textwrap.dedent(source)).splitlines()

    def test_time_is_virtual_and_each_machine_has_a_wall_clock(self):
        self.assertEqual(
            self.lines(
                """
            began = time.time()
            call("SetWallClock", 1, -600, 2.0)
            time.sleep(86400)
            print(round(time.time() - began), round(float(last_line("print(time.time())")) - began))"""
            ),
            ["86400 172200"],
        )

    def test_a_descriptor_can_be_in_several_epoll_sets(self):
        self.assertEqual(
            self.lines(
                """
            import select
            read, write = os.pipe()
            sets = [select.epoll() for _ in range(4)]
            for one in sets:
                one.register(read, select.EPOLLIN)
            sets.pop().close()
            print([len(one.poll(1)) for one in sets])
            os.write(write, b"x")
            sets[1].unregister(read)
            print([len(one.poll(1)) for one in sets])"""
            ),
            ["[0, 0, 0]", "[1, 0, 1]"],
        )

    def test_other_loopback_addresses_refuse_connections(self):
        self.assertEqual(
            self.lines(
                """
            server = socket.create_server(("127.0.0.1", 7000))
            for host in ("127.0.0.1", "127.0.0.2"):
                print(os.strerror(socket.socket().connect_ex((host, 7000))))"""
            ),
            ["Success", "Connection refused"],
        )

    def test_entropy_follows_the_seed(self):
        first, again, other = (
            self.script("import os; print(os.urandom(8).hex())", of_seed(seed)) for seed in (1, 1, 2)
        )
        self.assertEqual((first == again, first == other), (True, False))

    def test_raw_system_calls_do_not_see_the_real_machine(self):
        self.assertEqual(
            self.lines(
                """
            import ctypes
            syscall = ctypes.CDLL(None, use_errno=True).syscall
            OPEN, ACCESS = 2, 21
            for number, path in (OPEN, b"/proc/sys/vm/overcommit_memory"), (ACCESS, b"/sys/devices"):
                print(syscall(number, path, 0), os.strerror(ctypes.get_errno()))"""
            ),
            ["-1 No such file or directory"] * 2,
        )

    def test_optional_system_calls_fail_as_on_an_old_kernel(self):
        self.assertEqual(
            self.lines(
                """
            import ctypes
            libc = ctypes.CDLL(None, use_errno=True)
            MBIND, PIDFD_OPEN, FUTURE_CALL = 237, 434, 900
            for number in MBIND, PIDFD_OPEN, FUTURE_CALL:
                print(libc.syscall(number, os.getpid(), 0), os.strerror(ctypes.get_errno()))
            print(libc.pidfd_open(os.getpid(), 0), os.strerror(ctypes.get_errno()))"""
            ),
            ["-1 Function not implemented"] * 4,
        )

    def test_ppoll_waits_on_virtual_time(self):
        self.assertEqual(
            self.lines(
                """
            import ctypes, select, struct
            ppoll = ctypes.CDLL(None).ppoll
            read, write = os.pipe()
            entry = ctypes.create_string_buffer(struct.pack("ihh", read, select.POLLIN, 0))
            began = time.time()
            print(ppoll(entry, 1, struct.pack("ll", 86400, 500_000_000), None), round(time.time() - began, 1))
            os.write(write, b"x")
            print(ppoll(entry, 1, None, None))"""
            ),
            ["0 86400.5", "1"],
        )

    def test_processes_pause_crash_and_spawn(self):
        self.assertEqual(
            self.lines(
                """
            child = start("time.sleep(1); os.abort()")
            child.send_signal(signal.SIGSTOP)
            time.sleep(10)
            print(child.poll())
            child.send_signal(signal.SIGCONT)
            print(child.wait(), os.waitpid(os.posix_spawn("/bin/false", ["false"], os.environ), 0)[1] >> 8)"""
            ),
            ["None", "-6 1"],
        )

    def test_a_shell_runs_on_virtual_time_also_with_an_environment_of_its_own(self):
        self.assertEqual(
            self.lines(
                """
            began = time.monotonic()
            print(os.system("sleep 3600; exit 3") >> 8)
            os.waitpid(os.posix_spawn("/bin/sh", ["sh", "-c", "/bin/sleep 3600; true"], {}), 0)
            print(round(time.monotonic() - began))"""
            ),
            ["3", "7200"],
        )

    def test_a_signal_to_a_group_reaches_only_its_members(self):
        self.assertEqual(
            self.lines(
                """
            other = start("time.sleep(99)")
            for name in ("TERM", "KILL"):
                done = subprocess.run(f"(sleep 9; echo survived) & sleep 1; kill -s {name} 0", shell=True,
                                      start_new_session=True, stdout=subprocess.PIPE)
                print(done.returncode, done.stdout, other.poll())"""
            ),
            ["-15 b'' None", "-9 b'' None"],
        )

    def test_dropped_packets_arrive_in_order_after_the_link_has_healed(self):
        self.assertEqual(
            self.lines(
                """
            server = socket.create_server(("127.0.0.1", 99))
            child = start("s = socket.create_connection(('127.0.0.1', 99)); time.sleep(1); s.sendall(b'abc' * 999999)")
            connection, began = server.accept()[0], time.monotonic()
            call("SetLink", 1, 0, 1, 0, 0, 0, 0)
            time.sleep(3)
            call("SetLink", 1, 0, 0, 0, 0, 0, 0)
            print(connection.makefile("rb").read() == b"abc" * 999999, round(time.monotonic() - began))
            call("SetLink", 1, 0, 2, 0, 0, 0, 0)
            print(last_line("socket.create_connection(('127.0.0.1', 99))").partition(":")[0])"""
            ),
            ["True 4", "ConnectionRefusedError"],
        )

    def test_faults_apply_to_a_connection_that_was_dialled_before_its_listener_started(self):
        self.assertEqual(
            self.lines(
                """
            child = start("time.sleep(1); s = socket.create_server(('127.0.0.1', 99)); s.accept()[0].recv(1)")
            call("SetLink", 0, 0, 0, 2_000_000, 0, 0, 0)
            connection = socket.create_connection(("127.0.0.1", 99))
            call("SetLink", 0, 1, 1, 0, 0, 0, 0)
            connection.sendall(b"x")
            time.sleep(9)
            print(child.poll())"""
            ),
            ["None"],
        )

    def test_a_power_cut_loses_only_what_was_not_synced(self):
        states = self.lines(
            """
            call("TrackDisk", 1)
            for turn in range(24):
                data = Path(str(turn)).resolve()
                data.mkdir()
                last_line(f"os.chdir('{data}'); f = os.open('old', os.O_CREAT | os.O_WRONLY); os.write(f, b'synced');"
                          "os.fsync(f); os.fsync(os.open('.', 0)); os.write(f, b'!'); os.rename('old', 'new')")
                call("RestorePower", 1, bytes(data))
                print(*(f"{path.name} {path.read_text()}" for path in data.iterdir()))"""
        )
        names, contents = map(set, zip(*map(str.split, states)))
        self.assertEqual((names, contents), ({"old", "new"}, {"synced", "synced!"}))

    def test_disk_faults(self):
        self.assertEqual(
            self.lines(
                """
            write = "f = os.open('file', os.O_CREAT | os.O_WRONLY); os.write(f, bytes(5000)); os.fsync(f); print('done')"
            call("TrackDisk", 1)
            for fault in (("FillDisk", 1, 4096), ("FillDisk", 1, -1), ("FailDiskCall", 1, 2), ("HangDisk", 1, 0)):
                call(*fault)
                print(last_line(write).rpartition("] ")[2])
            call("HangDisk", 1, 1)
            child = start(write)
            time.sleep(2)
            print(child.poll())"""
            ),
            ["No space left on device", "done", "Input/output error", "done", "None"],
        )

    def test_a_simulation_that_cannot_continue_names_the_cause(self):
        for source, cause in (
            ("signal.pause()", "all threads are blocked"),
            ("socket.socket().dup()", "duplicate of a socket"),
            ("signal.sigwait([10])", "blocked in system call 128"),
            ("import ctypes; ctypes.CDLL(None).syscall(2, b'file', 0)", "system call 2 is not simulated"),
        ):
            with self.assertRaisesRegex(HarnessError, cause):
                self.lines(source)


if __name__ == "__main__":
    unittest.main()
