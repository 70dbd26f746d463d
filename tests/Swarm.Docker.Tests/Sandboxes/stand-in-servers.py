# SPDX-License-Identifier: Apache-2.0
"""A small internet for AllowedDomainsTests: DNS, a proxy, and package registries over HTTP and HTTPS.

Usage: stand-in-servers.py FOLDER NAMESPACE. Start it in the engine's network namespace, whose path is NAMESPACE. It keeps one server there,
and moves the others to a new namespace. It logs to the files "queries" and "requests", and creates the file "ready".
"""
import base64, hashlib, http.server, json, os, socket, socketserver, ssl, subprocess, sys, threading, time, zipfile

PUBLIC, PRIVATE = "45.0.0.2", "10.9.0.2"
ADDRESSES = {"private": PRIVATE, "metadata": "169.254.169.254", "node": "45.0.0.1", "loopback": "127.0.0.1"}
TLS_NAMES = ["pypi.test", "files.cdn.test", "npm.test", "git.test", "www.test", "evil.test", "far.example"]


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def write(path, text, mode="w"):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, mode) as file:
        file.write(text)


def create_packages():
    wheel = "demo-1.0-py3-none-any.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("demo.py", "print(42)")
        archive.writestr("demo-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: demo\nVersion: 1.0\n")
        archive.writestr("demo-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        archive.writestr("demo-1.0.dist-info/RECORD", "")
    write("simple/demo/index.html", f'<!DOCTYPE html><a href="https://files.cdn.test/{wheel}">{wheel}</a>')
    package = {"name": "demo", "version": "1.0.0", "dist": {"tarball": "https://files.cdn.test/demo.tgz"}}
    write("package/package.json", json.dumps(package))
    write("package/index.js", "console.log(42)")
    published = {"1.0.0": "2020-01-01T00:00:00Z"}
    write("demo", json.dumps({"name": "demo", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": package}, "time": published}))
    pom = """<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>demo</artifactId><version>1</version>
        <packaging>pom</packaging><name>42</name></project>"""
    write("maven/test/demo/1/demo-1.pom", pom)
    write("maven/test/demo/1/demo-1.pom.sha1", hashlib.sha1(pom.encode()).hexdigest())
    write("deb/DEBIAN/control", "Package: demo\nVersion: 1\nArchitecture: all\nMaintainer: Test\nDescription: Test\n")
    for path in ["answer", "deb/usr/share/answer", "work/answer"]:
        write(path, "42\n")
    write("resolv.conf", f"nameserver {PUBLIC}\n")
    shell(f"""
        tar czf demo.tgz package
        head -c 20000000 /dev/urandom >big
        mkdir debian; dpkg-deb -b deb debian/demo.deb
        {{ cat deb/DEBIAN/control; echo Filename: demo.deb; stat -c 'Size: %s' debian/demo.deb
          echo SHA256: $(sha256sum <debian/demo.deb | cut -c-64); }} >debian/Packages
        (cd work; git init -q; git add .; git -c user.name=Test -c user.email=test@test commit -qm Test)
        git clone -q --bare work demo.git; git -C demo.git update-server-info
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key.pem -out cert.pem \
          -addext keyUsage=digitalSignature,keyCertSign -addext subjectAltName={",".join("DNS:" + name for name in TLS_NAMES)}
    """)


class Web(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def respond(self, status, headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def do_GET(self):
        write("requests", f"{self.connection.getsockname()[0]} {self.path}\n", "a")
        if self.path == "/redirect":
            self.respond(302, {"Location": "http://target.leak.test/answer", "Content-Length": 0})
        elif self.headers["Upgrade"] == "websocket":
            self.echo_message()
        elif self.path == "/endless":
            self.respond(200, {"Content-Length": 1 << 40})
            while True:
                self.wfile.write(b".")
                time.sleep(0.1)
        else:
            super().do_GET()

    def echo_message(self):
        key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        accept = base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()
        self.respond(101, {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Accept": accept})
        kind, length, *mask = self.rfile.read(6)
        message = [byte ^ mask[i % 4] for i, byte in enumerate(self.rfile.read(length & 127))]
        self.wfile.write(bytes([kind, len(message), *message]))
        self.close_connection = True

    def do_PUT(self):
        chunks = []
        while size := int(self.rfile.readline(), 16):
            chunks.append(self.rfile.read(size + 2)[:-2])
        self.rfile.readline()
        self.respond(200, {"Content-Length": sum(map(len, chunks))})
        self.wfile.write(b"".join(chunks))


class Proxy(Web):
    def do_CONNECT(self):
        if self.path != "far.example:443" or self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(b"node:hunter2").decode():
            return self.send_error(407)
        self.respond(200, {})
        self.close_connection = True
        Web(tls.wrap_socket(self.connection, server_side=True), self.client_address, self.server)


class Dns(socketserver.BaseRequestHandler):
    def handle(self):
        query, sender = self.request
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode())
            at += 1 + query[at]
        write("queries", ".".join(labels) + "\n", "a")
        answer = b""
        if query[at + 2] == 1 and labels[-1] == "test":
            answer = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(ADDRESSES.get(labels[0], PUBLIC))
            if labels[0] == "rebind":
                ADDRESSES["rebind"] = PRIVATE
        header = query[:2] + b"\x81\x80\0\1\0" + bytes([len(answer) > 0]) + bytes(4)
        sender.sendto(header + query[12 : at + 5] + answer, self.client_address)


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 512


os.chdir(sys.argv[1])
os.umask(0o022)
os.environ["PATH"] += ":" + os.path.dirname(sys.executable)
create_packages()
servers = [Server(("", 80), Web)]
os.unshare(os.CLONE_NEWNET)
shell(f"""
    ip link add inside type veth peer name outside netns {sys.argv[2].split("/")[2]}
    for address in {PUBLIC}/24 {PRIVATE}/24 169.254.169.254/16; do ip address add $address dev inside; done
    ip link set inside up
    nsenter --net={sys.argv[2]} sh -ec 'for address in 45.0.0.1/24 10.9.0.1/24 169.254.0.1/16; do ip address add $address dev outside; done
      ip link set outside up'
""")
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert.pem", "key.pem")
secure = Server(("", 443), Web)
secure.socket = tls.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
servers += [secure, Server(("", 80), Web), Server(("", 3128), Proxy), socketserver.UDPServer((PUBLIC, 53), Dns)]
for server in servers:
    threading.Thread(target=server.serve_forever).start()
write("ready", "")
threading.Event().wait()
