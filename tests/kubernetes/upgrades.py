"""Installs and upgrades the Helm chart under Pod Security "restricted". `make test-kubernetes` runs this."""

import argparse
import json
import subprocess
import time
import urllib.error
from pathlib import Path

from control_plane import CACHE, MACHINES, ZONE, ControlPlane

ROOT = Path(__file__).resolve().parents[2]
CHART = "deploy/kubernetes/troupe"
GOOD, FAULTY = '[log]\nformat = "json"\n', '[log]\nformt = "json"\n'
PROXY = "TROUPE_UPSTREAM_SANDBOX_PROXY"
DIGEST = "sha256:" + "0" * 64
CONTAINER = {"image": "helper", "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
ALL_VALUES = {
    "settings": "[upstream]\nsandbox_proxy = false\n",
    "image": {"digest": DIGEST},
    "envFrom": [{"configMapRef": {"name": "variables"}}],
    "podLabels": {"team": "tools", "app.kubernetes.io/name": "other"},
    "podAnnotations": {"a": "b"},
    "commonLabels": {"costs": "42"},
    "serviceAccount": {"annotations": {"role": "troupe"}},
    "priorityClassName": "high",
    "runtimeClassName": "runtime",
    "dnsConfig": {"options": [{"name": "ndots", "value": "3"}]},
    "hostAliases": [{"ip": "192.0.2.1", "hostnames": ["db"]}],
    "initContainers": [CONTAINER | {"name": "first"}],
    "sidecars": [CONTAINER | {"name": "beside"}],
    "models": ["standard"],
    "nodeLabels": ["gpu"],
    "storage": {"filesPath": "/srv/files"},
    "networkPolicy": {"enabled": True},
    "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}],
}


class Release:
    """The release `troupe` in a namespace of its own."""

    def __init__(self, plane: ControlPlane, namespace: str) -> None:
        self.plane, self.namespace, self.path = plane, namespace, f"/api/v1/namespaces/{namespace}"
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        plane.api("POST", "/api/v1/namespaces", {"metadata": {"name": namespace, "labels": labels}})

    def helm(self, *arguments: str | Path, fails: bool = False) -> str:
        folder = self.plane.folder
        command = [CACHE / "helm/bin/helm", *arguments, "--namespace", self.namespace, "--kubeconfig", self.plane.kubeconfig]
        with (folder / "helm.log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log, env={"HOME": str(folder)}) as helm:
            try:
                self.plane.wait(f"helm {arguments[0]}", lambda: helm.poll() is not None)
            finally:
                helm.kill()
        said = (folder / "helm.log").read_text()
        assert (helm.returncode != 0) == fails, said
        return said

    def apply(self, values: dict, *options: str, chart: Path = ROOT / CHART, fails: bool = False) -> str:
        file = self.plane.folder / "values.json"
        file.write_text(json.dumps(values))
        return self.helm("upgrade", "--install", "troupe", chart, "--values", file, *options, fails=fails)

    def get(self, path: str) -> dict:
        return self.plane.api("GET", f"{self.path}/{path}")

    def names(self, kind: str) -> set[str]:
        return {item["metadata"]["name"] for item in self.get(kind)["items"]}

    def pods(self) -> list[dict]:
        return self.get("pods?labelSelector=app.kubernetes.io/name=troupe")["items"]

    def statefulset(self) -> dict:
        return self.plane.api("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/troupe")

    def wait_for(self, **counts: int) -> list[dict]:
        def has_counts() -> bool:
            found = self.statefulset()
            is_current = found["status"].get("observedGeneration") == found["metadata"]["generation"]
            return is_current and all(found["status"].get(name, 0) == count for name, count in counts.items())

        self.plane.wait(f"a StatefulSet with {counts}", has_counts)
        return self.pods()

    def rolled_out(self, replicas: int = 3) -> list[dict]:
        return self.wait_for(replicas=replicas, readyReplicas=replicas, updatedReplicas=replicas)

    def assert_two_stay_healthy(self, values: dict) -> None:
        """Faulty values that pass no check stop the rollout at one pod, and the containers of the others can start again."""
        self.apply(values, "--no-hooks")
        self.wait_for(replicas=3, readyReplicas=2, updatedReplicas=1)
        assert [self.plane.starts(pod) for pod in self.pods()] == [True, True, False], self.plane.logs

    def replace(self, name: str) -> None:
        former = self.plane.api("DELETE", f"{self.path}/pods/{name}")["metadata"]["uid"]
        self.plane.wait(f"a new {name}", lambda: former not in ids(self.pods()) and name in self.names("pods"))


def ids(pods: list[dict]) -> list[str]:
    return [pod["metadata"]["uid"] for pod in pods]


def files_mount(pod: dict) -> tuple[str, str]:
    [mount] = [mount for mount in pod["spec"]["containers"][0]["volumeMounts"] if mount.get("subPath") == "server-files"]
    return mount["name"], mount["mountPath"]


def pods_are_admitted_and_know_their_zones(release: Release) -> None:
    release.apply({"settings": GOOD})
    pods = release.rolled_out()
    variables = [release.plane.variables(pod) for pod in pods]
    zones = [MACHINES[pod["spec"]["nodeName"]] for pod in pods]
    assert [found["TROUPE_NODE_ZONE"] for found in variables] == zones and set(zones) == {"a", "b"}, zones
    assert variables[0][PROXY] == "true"
    assert files_mount(pods[0]) == ("data", "/var/lib/troupe-files")
    try:
        unrestricted = {"metadata": {"name": "root"}, "spec": {"containers": [{"name": "root", "image": "root"}]}}
        release.plane.api("POST", f"{release.path}/pods", unrestricted)
    except urllib.error.HTTPError as error:
        assert "violates PodSecurity" in error.msg, error
    else:
        raise AssertionError("Pod Security is not enforced")


def faulty_values_reach_no_pod(release: Release) -> None:
    generation = release.statefulset()["metadata"]["generation"]
    for values, word in ({"settings": FAULTY}, "formt"), ({"env": [{"name": "TROUPE_LOG_FORMAT", "value": "jsn"}]}, "jsn"):
        assert "troupe-check-settings" in release.apply(values, fails=True)
        assert any(word in log for log in release.plane.logs.values()), release.plane.logs
        assert release.statefulset()["metadata"]["generation"] == generation
    release.replace("troupe-1")
    assert [release.plane.settings(pod) for pod in release.rolled_out()] == [GOOD] * 3


def a_stopped_rollout_leaves_the_other_pods_their_settings(release: Release) -> None:
    release.assert_two_stay_healthy({"settings": FAULTY})
    release.apply({"settings": GOOD})
    release.replace("troupe-2")
    release.rolled_out()


def all_values_are_applied(release: Release) -> None:
    api = release.plane.api
    api("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "high"}, "value": 1000})
    api("POST", "/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": "runtime"}, "handler": "runc"})
    api("POST", f"{release.path}/configmaps", {"metadata": {"name": "variables"}, "data": {"TROUPE_LOG_FORMAT": "json"}})
    release.apply(ALL_VALUES)
    for pod in release.rolled_out():
        spec, variables = pod["spec"], release.plane.variables(pod)
        assert {"team": "tools", "costs": "42"}.items() <= pod["metadata"]["labels"].items()
        assert all(spec[name] == ALL_VALUES[name] for name in ("priorityClassName", "runtimeClassName", "dnsConfig", "hostAliases"))
        assert [found["name"] for found in spec["initContainers"] + spec["containers"]] == ["first", "models-0", "troupe", "beside"]
        assert spec["containers"][0]["image"].endswith(f"@{DIGEST}")
        assert variables["TROUPE_LOG_FORMAT"] == "json" and PROXY not in variables
        assert files_mount(pod) == ("data", "/srv/files")
    assert release.get("serviceaccounts/troupe")["metadata"]["annotations"]["role"] == "troupe"


def scaling_restarts_no_pod_and_keeps_the_volumes(release: Release) -> None:
    before = ids(release.pods())
    for replicas in 5, 3:
        release.apply(ALL_VALUES | {"replicas": replicas})
        assert ids(release.rolled_out(replicas))[:3] == before
    assert len(release.names("persistentvolumeclaims")) == 5
    # What `troupe node leave` asks
    for verb, is_allowed in ("get", True), ("update", False):
        resource = {"namespace": release.namespace, "verb": verb, "group": "apps", "resource": "statefulsets", "name": "troupe"}
        question = {"spec": {"user": f"system:serviceaccount:{release.namespace}:troupe", "resourceAttributes": resource}}
        answer = release.plane.api("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", question)
        assert answer["status"]["allowed"] == is_allowed, verb


def the_released_chart_is_upgraded_and_restored(release: Release) -> None:
    release.apply({"settings": GOOD}, chart=release.plane.folder / CHART)
    release.rolled_out()
    secret, claims = release.get("secrets/troupe-join")["data"], ids(release.get("persistentvolumeclaims")["items"])
    assert "troupe-check-settings" in release.apply({"settings": FAULTY}, "--reuse-values", fails=True)
    release.assert_two_stay_healthy({"settings": FAULTY})
    release.apply({"settings": GOOD})
    release.replace("troupe-2")
    for pod in release.rolled_out():
        assert release.plane.settings(pod) == GOOD and files_mount(pod)
    release.helm("rollback", "troupe", "1")
    assert [release.plane.settings(pod) for pod in release.rolled_out()] == [GOOD] * 3
    assert release.get("secrets/troupe-join")["data"] == secret
    assert ids(release.get("persistentvolumeclaims")["items"]) == claims


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("troupe", type=Path, help="the program")
    parser.add_argument("released", help="commit of the last release")
    arguments = parser.parse_args()
    with ControlPlane(arguments.troupe.resolve()) as plane:
        archive = subprocess.run(["git", "archive", arguments.released, CHART], cwd=ROOT, check=True, stdout=subprocess.PIPE)
        subprocess.run(["tar", "x"], cwd=plane.folder, input=archive.stdout, check=True)
        plane.start()
        new, old = Release(plane, "new"), Release(plane, "old")
        for step, release in (
            (pods_are_admitted_and_know_their_zones, new),
            (faulty_values_reach_no_pod, new),
            (a_stopped_rollout_leaves_the_other_pods_their_settings, new),
            (all_values_are_applied, new),
            (scaling_restarts_no_pod_and_keeps_the_volumes, new),
            (the_released_chart_is_upgraded_and_restored, old),
        ):
            started = time.monotonic()
            step(release)
            print(f"{step.__name__}: ok after {time.monotonic() - started:.0f} s", flush=True)


if __name__ == "__main__":
    main()
