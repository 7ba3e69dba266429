"""test-all: every workload under every set of nemeses, one test after the other; and what was left out."""

import dataclasses
import itertools
import os
import time

from harness import BUG, HarnessError, INTERRUPTED, NothingLeft, UNAVAILABLE, outcome, plan as plans, test, worse


def run_all(base, names, nemeses, out=None, report=lambda line: None):
    """`base`: a Plan for what all have in common. Goes on after a test that failed; returns the worst exit code. Tests whose
    faults this machine cannot make are skipped. `report` gets a dict of each test."""
    top = test.new_directory("all", out)
    table, left_out, code = [], {}, None
    tests = list(itertools.product(nemeses, names))
    for number, (text, name) in enumerate(tests, 1):
        plan = dataclasses.replace(base, workload=name, nemeses=plans.parse_nemeses(text))
        begun, directory = time.monotonic(), top / f"{name}-{'+'.join(os.path.basename(word) for word in text.split(','))}"
        test.say(f"\n== {name} under {text}")
        try:
            result, _ = test.run(plan, directory)
            said = outcome.WORDS.get(result, "interrupted")
        except NothingLeft as error:
            result, said = None, f"skipped: {error}"
            test.say(said)
        except (HarnessError, OSError) as error:
            result, said = getattr(error, "code", BUG), f"not run: {error}"
            test.say(said)
        except KeyboardInterrupt:
            result, said, plan.interrupted = INTERRUPTED, "interrupted", True
        table.append(f"  {name:<14} {text:<24} {said:<8} {time.monotonic() - begun:6.1f} s")
        report({"workload": name, "nemeses": plan.nemeses, "left_out": plan.left_out, "code": result, "result": said,
                "directory": str(directory)})
        left_out |= plan.left_out
        if result is not None:
            code = worse(code or 0, result)
        if plan.interrupted:
            left_out |= {f"{workload} under {faults}": "not started" for faults, workload in tests[number:]}
            break
    table += [f"  left out: {what}: {why}" for what, why in left_out.items()]
    test.say("\n" + "\n".join(table) + f"\n{top}")
    return UNAVAILABLE if code is None else code
