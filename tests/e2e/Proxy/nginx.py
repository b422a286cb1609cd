"""Runs nginx with a prefix, a configuration and certificates of its own. See run."""
import re
import signal
import subprocess

CONFIGURATION = """
daemon off;
pid nginx.pid;
error_log nginx-error.log info;
worker_shutdown_timeout %(shutdown_timeout)s;
events {}
http {
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
    log_format statuses '$status';
    access_log statuses.txt statuses;
    proxy_http_version 1.1;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection upgrade;
    proxy_read_timeout %(read_timeout)s;
    %(servers)s
}
"""
SERVER = "server { listen 127.0.0.1:%d ssl; ssl_certificate %s.pem; ssl_certificate_key %s.key; location /raft { %s; } }"


class Nginx:
    def __init__(self, folder, wait_until):
        self.folder, self.wait_until = folder, wait_until
        self.process = None
        self.actions, self.issuers = {}, {}
        self.issuer, self.shutdown_timeout = "old", "500ms"

        # So long that nginx does not detect a dead peer in the transport's place.
        self.read_timeout = "1h"
        (folder / "nginx-error.log").touch()
        for name in ("old", "new"):
            self._create_certificate(f"{name}-ca")
            self._create_certificate(
                name, "-CA", f"{name}-ca.pem", "-CAkey", f"{name}-ca.key",
                "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")

    def _create_certificate(self, name, *options):
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
             "-out", f"{name}.pem", "-keyout", f"{name}.key", *options], cwd=self.folder, capture_output=True, check=True)

    def errors(self):
        return (self.folder / "nginx-error.log").read_text(errors="replace")

    def statuses(self):
        """Returns the status of each request that has ended. A WebSocket has status 101."""
        return [int(status) for status in re.findall(r"(\d+)\n", (self.folder / "statuses.txt").read_text())]

    def reload(self, waits_for_close=True):
        """Starts or reloads nginx, and waits until the old worker has closed its connections, or only accepts no more."""
        issuers = {port: self.issuers.get(port, self.issuer) for port in self.actions}
        servers = "\n".join(SERVER % (port, issuers[port], issuers[port], action) for port, action in self.actions.items())
        (self.folder / "nginx.conf").write_text(CONFIGURATION % (vars(self) | {"servers": servers}))
        if not self.process:
            self.process = subprocess.Popen(["nginx", "-p", self.folder, "-c", "nginx.conf", "-e", "nginx-error.log"])
            self.wait_until("the start of nginx", self._workers)
            return
        worker = self._workers()[-1]
        self.process.send_signal(signal.SIGHUP)
        event = f"worker process {worker} exited" if waits_for_close else f"{worker}#{worker}: gracefully shutting down"
        self.wait_until(f'"{event}" from nginx', lambda: event in self.errors())

    def _workers(self):
        assert self.process.poll() is None, "nginx has exited"
        return re.findall(r"start worker process (\d+)\n", self.errors())

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()
