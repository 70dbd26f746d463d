// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Restarts a gateway under real systemd, using the Debian package's unit.</summary>
[Needs(TestMachine.Root, "debootstrap", "systemd-nspawn", "ssh")]
public sealed class DebianGatewayTests(ITestOutputHelper output)
{
    // visit.py runs a command while clients send requests without retrying. With "slow", one response takes 10 s.
    private const string Install = """
        apt-get install -y ./swarmd_*_amd64.deb
        printf '%s\n' '--executor process' '--networks off' >>/etc/swarmd/options
        echo '127.0.0.1 shop.example' >>/etc/hosts
        cat >/opt/shop.py <<'END'
        import http.server, time
        class Page(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.wfile.write(b"HTTP/1.0 200 OK\r\nConnection: close\r\nContent-Length: 4\r\n\r\npa")
                time.sleep(10 if self.path == "/slow" else 0.02)
                self.wfile.write(b"ge")
        http.server.ThreadingHTTPServer(("", 8000), Page).serve_forever()
        END
        cat >visit.py <<'END'
        import concurrent.futures, http.client, ssl, subprocess, sys, time
        trust = ssl.create_default_context(cafile="cert.pem")
        def https(): return http.client.HTTPSConnection("shop.example", context=trust, timeout=120)
        def get(connection, path="/"):
            connection.request("GET", path)
            return connection.getresponse()
        def load(connect, status):
            times, is_last = [], False
            while not is_last:
                is_last, start = command.poll() is not None, time.time()
                response = get(connect())
                response.read()
                assert response.status == status, response.status
                times.append(time.time() - start)
            return times
        reused, other = https(), https()
        slow = get(other, "/" + sys.argv[1])
        command = subprocess.Popen(sys.argv[2:], stdout=sys.stderr)
        clients = [https, https, lambda: reused, lambda: http.client.HTTPConnection("shop.example", timeout=120)]
        times = sum(concurrent.futures.ThreadPoolExecutor(4).map(load, clients, [200, 200, 200, 308]), [])
        assert slow.read() == b"page" and command.returncode == 0
        print(f"{len(times)} requests, none failed, the slowest took {max(times):.1f} s")
        END
        """;

    private const string Publish = """
        echo --gateway >>/etc/swarmd/options
        swarmd init @/etc/swarmd/options
        systemctl enable --now swarmd
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -addext subjectAltName=DNS:shop.example -keyout shop.pem -out cert.pem
        cat cert.pem >>shop.pem
        swarmctl secret create shop shop.pem
        swarmctl service create --name shop --runtime process --command /usr/bin/python3 --args /opt/shop.py --host shop.example \
          --label swarm.gateway.port=8000 --label swarm.gateway.certificate=shop --wait
        """;

    [Fact]
    public async Task Gateway_UpgradeRestartAndCrash_LoseNoRequest_AlsoOnALockedManagerWithoutALeader()
    {
        string package = await ReleaseFiles.GetAsync("swarmd_*.deb");
        await using DebianMachines machines = await DebianMachines.StartAsync("node-1", "node-2");
        foreach (string machine in (string[])["node-1", "node-2"])
        {
            await machines.CopyAsync(machine, package);
            await machines.SucceedAsync(machine, Install);
        }

        await RunAsync(Publish);
        await UntilAsync("python3 visit.py fast true");
        await RestartAsync("python3 visit.py slow apt-get install -y --reinstall ./swarmd_*_amd64.deb");
        await RestartAsync(
            "systemctl kill --kill-who=main --signal=KILL swarmd; while pgrep -x swarmd >&2; do :; done; python3 visit.py fast true"
        );

        // Enabling autolock gives the node a new key. Stopping the second manager then breaks quorum.
        string token = await RunAsync("swarmctl cluster inspect default | awk '$1 == \"Manager:\" { print $2 }'");
        await machines.SucceedAsync(
            "node-2",
            $"echo '--join-addr {machines.AddressOf("node-1")}:4242 --join-token {token.Trim()}' >>/etc/swarmd/options; systemctl start swarmd"
        );
        await UntilAsync("swarmctl node ls | grep 'node-2.* REACHABLE'");
        await RunAsync(
            "swarmctl cluster update default --autolock; swarmctl cluster unlock-key default | grep -o 'SWMKEY[^ ]*' >/run/swarmd.key"
        );
        await UntilAsync("journalctl -u swarmd | grep 'renewed the node certificate'");
        await machines.SucceedAsync("node-2", "systemctl stop swarmd");
        await RestartAsync("python3 visit.py fast systemctl restart swarmd");
        await RunAsync("! timeout 10 swarmctl secret create needs-a-leader cert.pem");
        await RunAsync("test -s /var/lib/swarmd/gateway && ! grep -rE 'BEGIN (EC )?PRIVATE KEY' /var/lib/swarmd");

        // No port stays open without a gateway behind it.
        await RestartAsync(
            "echo '--gateway-https 127.0.0.1:443' >>/etc/swarmd/options; systemctl restart swarmd; python3 visit.py fast true"
        );
        await UntilAsync("systemctl show swarmd --property NFileDescriptorStore | grep '=2$'");
        Assert.Empty(await RunAsync("systemctl stop swarmd; ss -Hltn 'sport = 80 or sport = 443'"));
        await RestartAsync("systemctl start swarmd; sed -i /--gateway/d /etc/swarmd/options; systemctl restart swarmd");
        Assert.Empty(await RunAsync("ss -Hltn 'sport = 80 or sport = 443'"));
        await RunAsync("systemctl stop swarmd; swarmd leave --force @/etc/swarmd/options; test ! -e /var/lib/swarmd/gateway");

        Task<string> RunAsync(string script) => machines.SucceedAsync("node-1", "trap 'journalctl -u swarmd -n 40 >&2' ERR\n" + script);

        Task UntilAsync(string script) =>
            Eventually.TrueAsync(script, async () => (await machines.RunAsync("node-1", script)).ExitCode == 0);

        async Task RestartAsync(string script)
        {
            // systemd permits only five starts in ten seconds.
            string process = await RunAsync("systemctl reset-failed swarmd; systemctl show swarmd --property MainPID");
            output.WriteLine($"{script}: {await RunAsync(script)}");
            Assert.NotEqual(process, await RunAsync("systemctl show swarmd --property MainPID"));
        }
    }
}
