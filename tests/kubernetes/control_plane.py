"""A real Kubernetes control plane on loopback, with three machines in two zones and a stand-in for their kubelets.

No container runs. The stand-in gives the real program the variables and the settings of each pod, and reports whether it accepts them.
"""

import json
import re
import secrets
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

CACHE = Path(__file__).resolve().parents[1] / ".cache"
ZONE = "topology.kubernetes.io/zone"
MACHINES = {"a1": "a", "a2": "a", "b1": "b"}
VOLUMES = 12
TIMEOUT_S = 120
CONTROLLERS = "statefulset,job,serviceaccount,garbagecollector,persistentvolume-binder,disruption"
# So long ago that a rollout does not wait for minReadySeconds
READY_SINCE = "2020-01-01T00:00:00Z"


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class ControlPlane(ExitStack):
    def __init__(self, troupe: Path) -> None:
        super().__init__()
        self.troupe = troupe
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="troupe-kubernetes-")))
        self.kubeconfig = self.folder / "kubeconfig"
        self.url, self.token = f"https://127.0.0.1:{free_port()}", secrets.token_hex()
        self.programs: dict[str, subprocess.Popen] = {}
        # What the program printed, by the name of the pod
        self.logs: dict[str, str] = {}

    def start(self) -> None:
        programs = (CACHE / "apiserver/bin/kube-apiserver").resolve().parent
        key, certificate, tokens = self.folder / "key.pem", self.folder / "certificate.pem", self.folder / "tokens"
        request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1".split()
        subprocess.run([*request, "-keyout", key, "-out", certificate], check=True, capture_output=True)
        tokens.write_text(f"{self.token},admin,admin,system:masters\n")
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self.http = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)
        settings = {
            "clusters": [{"name": "test", "cluster": {"server": self.url, "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(settings))

        etcd, peers = f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
        self.launch(
            CACHE / "etcd/bin/etcd",
            f"--data-dir={self.folder}/etcd",
            f"--listen-client-urls={etcd}",
            f"--advertise-client-urls={etcd}",
            f"--listen-peer-urls={peers}",
        )
        self.launch(
            programs / "kube-apiserver",
            f"--etcd-servers={etcd}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            f"--secure-port={self.url.rpartition(':')[2]}",
            f"--tls-cert-file={certificate}",
            f"--tls-private-key-file={key}",
            f"--token-auth-file={tokens}",
            "--authorization-mode=RBAC",
            f"--service-account-issuer={self.url}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--endpoint-reconciler-type=none",
            "--disable-admission-plugins=TaintNodesByCondition,StorageObjectInUseProtection",
            # The default from Kubernetes 1.35
            "--enable-admission-plugins=PodTopologyLabels",
            "--feature-gates=PodTopologyLabelsAdmission=true",
        )
        self.wait("the API server", self.is_up, with_kubelet=False)
        common = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0")
        plugins = f"--flex-volume-plugin-dir={self.folder}/plugins"
        self.launch(programs / "kube-controller-manager", *common, plugins, f"--controllers={CONTROLLERS}")
        self.launch(programs / "kube-scheduler", *common)
        for name, zone in MACHINES.items():
            labels = {"kubernetes.io/hostname": name, ZONE: zone}
            status = {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "100"}}
            self.api("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
        for number in range(VOLUMES):
            spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": f"{self.folder}/{number}"}}
            self.api("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume-{number}"}, "spec": spec})

    def launch(self, program: Path, *arguments: str) -> None:
        log = self.enter_context((self.folder / f"{program.name}.log").open("w"))
        process = self.enter_context(subprocess.Popen([program, *arguments], stdout=log, stderr=log, env={}))
        self.callback(process.kill)
        self.programs[program.name] = process

    def is_up(self) -> bool:
        try:
            return bool(self.api("GET", "/api/v1/namespaces/default"))
        except OSError:
            return False

    def api(self, method: str, path: str, body: dict | None = None) -> dict:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(), headers, method=method)
        try:
            with self.http.open(request, timeout=TIMEOUT_S) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            error.msg = error.read().decode()
            raise

    def wait(self, what: str, is_done: Callable[[], object], *, with_kubelet: bool = True) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not is_done():
            for name, process in self.programs.items():
                assert process.poll() is None, f"{name} has ended:\n{(self.folder / f'{name}.log').read_text()[-3000:]}"
            if time.monotonic() > deadline:
                events = self.api("GET", "/api/v1/events?fieldSelector=type=Warning")["items"] if with_kubelet else []
                raise TimeoutError("\n".join([what, *(event["message"] for event in events), *self.logs.values()]))
            if with_kubelet:
                self.run_kubelet()
            time.sleep(0.2)

    def run_kubelet(self) -> None:
        for pod in self.api("GET", "/api/v1/pods")["items"]:
            path = "/api/v1/namespaces/{namespace}/pods/{name}".format(**pod["metadata"])
            try:
                if "deletionTimestamp" in pod["metadata"]:
                    self.api("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})
                elif "nodeName" in pod["spec"] and pod["status"]["phase"] == "Pending":
                    starts = self.starts(pod)
                    ready = {"type": "Ready", "status": str(starts), "lastTransitionTime": READY_SINCE}
                    status = {"phase": "Running", "conditions": [ready]}
                    if pod["spec"]["restartPolicy"] == "Never":
                        status = {"phase": "Succeeded" if starts else "Failed"}
                    self.api("PATCH", f"{path}/status", {"status": status})
            except urllib.error.HTTPError as error:
                if error.code not in (404, 409):  # A controller has replaced the pod.
                    raise

    def starts(self, pod: dict) -> bool:
        """Whether the program accepts what a container that starts now in this pod would get."""
        container = pod["spec"]["containers"][0]
        variables = self.variables(pod)
        with tempfile.TemporaryDirectory(dir=self.folder) as folder:
            file = Path(folder, "cluster.toml")
            file.write_text(self.settings(pod))
            variables |= {"HOME": folder, "TROUPE_DATA": folder, "TROUPE_CONFIG": str(file)}
            # A node would wait for a cluster; it reads its settings as this command does.
            command = [self.troupe, *container.get("args", ["model", "list"])]
            done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=TIMEOUT_S)
        self.logs[pod["metadata"]["name"]] = done.stderr
        return done.returncode == 0

    def settings(self, pod: dict) -> str:
        folder = str(Path(self.variables(pod)["TROUPE_CONFIG"]).parent)
        [name] = [mount["name"] for mount in pod["spec"]["containers"][0]["volumeMounts"] if mount["mountPath"] == folder]
        [volume] = [volume for volume in pod["spec"]["volumes"] if volume["name"] == name]
        [item] = [item for item in volume["downwardAPI"]["items"] if item["path"] == "cluster.toml"]
        return field(pod, item)

    def variables(self, pod: dict) -> dict[str, str]:
        container, variables = pod["spec"]["containers"][0], {}
        for source in container.get("envFrom", []):
            variables |= self.config_map(pod, source["configMapRef"]["name"])
        for variable in container["env"]:
            value = field(pod, variable["valueFrom"]) if "valueFrom" in variable else variable["value"]
            variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], value)
        return variables

    def config_map(self, pod: dict, name: str) -> dict[str, str]:
        return self.api("GET", f"/api/v1/namespaces/{pod['metadata']['namespace']}/configmaps/{name}")["data"]


def field(pod: dict, source: dict) -> str:
    """A value of the downward API."""
    name, key = re.fullmatch(r"metadata\.(\w+)(?:\['(.+)'\])?", source["fieldRef"]["fieldPath"]).groups()
    return pod["metadata"][name].get(key, "") if key else pod["metadata"][name]
