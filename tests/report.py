"""Prints what tests measured or skipped, their processor time and the failed ones, from the JUnit file of cargo-nextest.

The time of every test goes into times.tsv beside that file.
"""
import sys
import xml.etree.ElementTree as ElementTree
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

LISTED = 20
SAID = ("MEASURED ", "SKIPPED ")
# tests/tools/processor_time.rs prints this line.
PROCESSOR = "PROCESSOR "


@dataclass
class Test:
    program: str
    name: str
    elapsed_s: float
    processor_s: float
    said: list[str]
    has_failed: bool


def read_test(program: str, case: ElementTree.Element) -> Test:
    lines = (case.findtext("system-err") or "").splitlines()
    return Test(
        program=program,
        name=case.get("name", ""),
        elapsed_s=float(case.get("time", 0)),
        processor_s=sum(float(line.removeprefix(PROCESSOR)) for line in lines if line.startswith(PROCESSOR)),
        said=[line for line in lines if line.startswith(SAID)],
        has_failed=case.find("failure") is not None or case.find("error") is not None,
    )


def main(junit: Path) -> None:
    suites = ElementTree.parse(junit).getroot().iter("testsuite")
    tests = [read_test(suite.get("name", ""), case) for suite in suites for case in suite.iter("testcase")]
    for test in tests:
        for line in test.said:
            print(line)

    tests.sort(key=lambda test: -test.processor_s)
    rows = [f"{test.processor_s:.2f}\t{test.elapsed_s:.2f}\t{test.program}\t{test.name}\n" for test in tests]
    times = junit.with_name("times.tsv")
    times.write_text("processor_s\telapsed_s\tprogram\ttest\n" + "".join(rows))

    programs: Counter[str] = Counter()
    for test in tests:
        programs[test.program] += round(test.processor_s * 100)
    print(f"\n{len(tests)} tests took {sum(programs.values()) / 100:.0f} s of processor time; {times} lists each.")
    for program, centiseconds in programs.most_common(LISTED // 2):
        print(f"{centiseconds / 100:7.1f} s  {program}")
    print("\nprocessor   elapsed")
    for test in tests[:LISTED]:
        print(f"{test.processor_s:7.1f} s {test.elapsed_s:7.1f} s  {test.program} {test.name}")
    for test in tests:
        if test.has_failed:
            print(f"FAILED {test.program} {test.name}")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
