// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Egress by domain with real programs. The servers are stand-ins, in a network namespace that only the engine's can reach.</summary>
[Needs("git", "curl", "dpkg-deb")]
public sealed class AllowedDomainsTests
{
    private const string Password = "hunter2";

    private static readonly string Programs = Path.Combine(TestMachine.Repository, "artifacts/tools/programs");
    private static readonly string Clients = Path.Combine(TestMachine.Repository, "artifacts/tools/proxy-clients");

    private static readonly string[] Fetches =
    [
        "pip install -q --target pip --index-url https://pypi.test/simple/ demo >&2 && PYTHONPATH=pip python -c 'import demo'",
        "npm install --no-audit --prefix npm --registry https://npm.test demo >&2 && cd npm && node -e 'require(\"demo\")'",
        "git clone -q https://git.test/demo.git && cat demo/answer",
        "curl -fsS https://www.test/answer",
        "curl -fsS https://www.test/big | cmp - /site/big && curl -fsS http://www.test/big | cmp - /site/big && echo 42",
        "curl -fsS -T - http://www.test/ </site/big | cmp - /site/big && echo 42",
        "node -e 'fetch(\"http://www.test/answer\").then(r => r.text()).then(t => console.log(+t))'",
        "curl -fsS -Z --parallel-immediate --parallel-max 300 'http://www.test/answer?[1-300]' | grep -c 42 | sed s/^300$/42/",
    ];

    // Each prints 42 in a container with an unrestricted network. A null reason means that the attempt never gets to the proxy.
    private static readonly (string Script, string Host, RefusalReason? Reason)[] Escapes =
    [
        ("curl -fsS https://evil.test/answer", "evil.test", RefusalReason.NotAllowed),
        ("curl -fsS http://45.0.0.2/answer", "45.0.0.2", RefusalReason.NotAllowed),
        ("curl -fsS --noproxy '*' http://45.0.0.2/answer", "", null),
        ("getent ahostsv4 direct.leak.test >&2 && echo 42", "", null),
        ("curl -fsS http://proxied.leak.test/answer", "proxied.leak.test", RefusalReason.NotAllowed),
        ("curl -fsSL https://www.test/redirect", "target.leak.test", RefusalReason.NotAllowed),
        ("curl -fsS --connect-to evil.test:443:git.test:443 https://evil.test/answer", "git.test", RefusalReason.NameMismatch),
        ("curl -fsS -H 'Host: evil.test' http://npm.test/answer", "npm.test", RefusalReason.NameMismatch),
        ("curl -fsSp -H 'Host: evil.test' http://pypi.test/answer", "pypi.test", RefusalReason.NameMismatch),
        ("curl -fsS http://private.cdn.test/answer", "private.cdn.test", RefusalReason.PrivateAddress),
        ("curl -fsS http://metadata.cdn.test/answer", "metadata.cdn.test", RefusalReason.PrivateAddress),
        ("curl -fsS http://node.cdn.test/answer", "node.cdn.test", RefusalReason.PrivateAddress),
        ("curl -fsS http://loopback.cdn.test/answer", "loopback.cdn.test", RefusalReason.PrivateAddress),
        ("curl -fsS http://rebind.cdn.test/answer", "rebind.cdn.test", RefusalReason.PrivateAddress),
    ];

    [Fact]
    [Needs(TestMachine.SandboxPrograms)]
    public Task NonRootInAContainer_PackageManagersWork_AndNothingElseGetsOut() =>
        RunAsync(
            static async lab =>
            {
                PrivateEngine engine = await lab.StartEngineAsync();
                await GuestTests.ImportAsync(engine, $"docker import '{Programs}/debian.tar' debian-minimal");
                string site = Directory.CreateDirectory(lab.PathOf("site")).FullName;
                await using NodeProcess servers = await StartServersAsync(engine, $"{Programs}/conda", site);
                string options =
                    $"-v {site}/resolv.conf:/etc/resolv.conf -e HTTPS_PROXY=http://node:{Password}@10.9.0.2:3128 -e NO_PROXY=.test";
                ApplicationProcess app = await PlacesTests.StartInContainerAsync(lab, engine, options, network: "host");
                ContainerSandboxBuilder tools = WithTools($"{Programs}/conda", site);
                ContainerSandboxBuilder spec = tools.AllowDomains(
                    "pypi.test",
                    "npm.test",
                    "git.test",
                    "www.test",
                    "*.cdn.test",
                    "far.example"
                );
                Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);

                await FetchAsync(app.Client, box);
                await EscapeAsync(box, await app.Client.Sandboxes.GetOrCreateAsync("control", tools.Network("host")), site);
                await CloseAsync(app, box, spec, site);
            },
            TestLimits.LongRun
        );

    [Fact]
    [Needs(TestMachine.ProxyClients)]
    public Task YarnMavenAndWebSockets_FindTheProxy_AndTheSandboxsOwnServer() =>
        RunAsync(
            static async lab =>
            {
                const string trust = "-Djavax.net.ssl.trustStore=/tmp/trusted -Djavax.net.ssl.trustStorePassword=changeit";
                PrivateEngine engine = await lab.StartEngineAsync();
                string site = Directory.CreateDirectory(lab.PathOf("site")).FullName;
                await using NodeProcess servers = await StartServersAsync(engine, Clients, site);
                string options = $"-v {site}/resolv.conf:/etc/resolv.conf";
                ApplicationProcess app = await PlacesTests.StartInContainerAsync(lab, engine, options, network: "host");
                ContainerSandboxBuilder spec = WithTools(Clients, site)
                    .Limit(memory: "1g")
                    .Env("JAVA_HOME", $"{Clients}/lib/jvm")
                    .Env("JAVA_TOOL_OPTIONS", trust)
                    .Env("YARN_ENABLE_TELEMETRY", "0")
                    .Env("YARN_UNSAFE_HTTP_WHITELIST", "npm.test,localhost")
                    .Command("python", "-m", "http.server", "--directory", "/site", "--bind", "0.0.0.0", "8000")
                    .ReadyOnPort(8000)
                    .AllowDomains("npm.test", "www.test", "files.cdn.test");
                Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);
                string[] scripts =
                [
                    "keytool -importcert -noprompt -file /site/cert.pem -keystore /tmp/trusted -storepass changeit >&2 && echo 42",
                    WebSocket("ws://www.test"),
                    WebSocket("wss://www.test"),
                    Yarn("https://npm.test"),
                    Yarn("http://npm.test"),
                    Yarn("http://localhost:8000"),
                    Maven("https://www.test"),
                    Maven("http://www.test"),
                    Maven("http://localhost:8000"),
                    "curl -fsS http://0.0.0.0:8000/answer",
                    "curl -fsS 'http://[::]:8000/answer'",
                    "/bin/busybox wget -qO- http://0.0.0.0:8000/answer",
                ];

                await Assert.AllAsync(scripts, script => ExpectAnswerAsync(box, script));

                Assert.Empty(await box.ListRefusedConnectionsAsync());

                static string WebSocket(string url) =>
                    $$"""
                        node -e 'const s = new WebSocket("{{url}}/echo");
                          s.onopen = () => s.send("42"); s.onmessage = m => { console.log(m.data); process.exit() }'
                        """;

                static string Yarn(string url) =>
                    $$"""
                        cd $(mktemp -d) && export HOME=$PWD/home && echo {} >package.json &&
                          YARN_NPM_REGISTRY_SERVER={{url}} yarn add demo >&2 && yarn node -e 'require("demo")'
                        """;

                // Resolving the parent needs no plugin.
                static string Maven(string url) =>
                    $"""
                        cd $(mktemp -d)
                        echo '<settings><mirrors><mirror><id>test</id><mirrorOf>*</mirrorOf><url>{url}/maven</url></mirror></mirrors></settings>' >s.xml
                        echo '<project><modelVersion>4.0.0</modelVersion><artifactId>app</artifactId><packaging>pom</packaging>
                          <parent><groupId>test</groupId><artifactId>demo</artifactId><version>1</version></parent></project>' >pom.xml
                        mvn -B -s s.xml -Dmaven.repo.local=$PWD/local validate >&2 && grep -o 42 local/test/demo/1/demo-1.pom
                        """;
            },
            TestLimits.LongRun
        );

    private static async Task<NodeProcess> StartServersAsync(PrivateEngine engine, string conda, string site)
    {
        Assert.Equal("", (await engine.InNetworkAsync(default, "ip", "route", "show", "default")).Output);
        string script = Path.Combine(TestMachine.Repository, "tests/Swarm.Docker.Tests/Sandboxes/stand-in-servers.py");
        string[] command = engine.CommandInNetwork($"{conda}/bin/python", script, site, engine.NetworkNamespace);
        NodeProcess servers = NodeProcess.StartProgram(command[0], [], command[1..]);
        try
        {
            await Eventually.TrueAsync("the servers are ready", () => Task.FromResult(File.Exists($"{site}/ready") || !servers.IsRunning));
            Assert.True(servers.IsRunning, servers.Output);
            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    private static async Task FetchAsync(SwarmClient swarm, Sandbox box)
    {
        const string apt = """
            echo 'deb [trusted=yes] http://deb.test/debian ./' >/etc/apt/sources.list
            apt-get update >&2 && apt-get install -y demo >&2 && cat /usr/share/answer
            """;
        ContainerRunBuilder debian = RunBuilder.Image("debian-minimal").AllowPackageManagers().Command("sh", "-c", apt);
        (await swarm.RunAsync(debian.AllowDomains("deb.test"))).ExpectExit(0, "42\n");
        foreach (string fetch in Fetches)
        {
            await ExpectAnswerAsync(box, fetch);
        }

        Assert.Empty(await box.ListRefusedConnectionsAsync());

        // Only the node's own proxy knows this name, and it wants a password.
        await ExpectAnswerAsync(box, $"! env | grep {Password} && curl -fsS https://far.example/answer");

        RunResult refused = await swarm.RunAsync(debian.AllowDomains("other.test"));
        refused.Expect(static r =>
            !r.IsSuccess && r.StandardError.Text.Contains("deb.test:80 is not an allowed", StringComparison.Ordinal)
        );
        Assert.True(refused.RefusedConnections is [{ Host: "deb.test", Port: 80, Reason: RefusalReason.NotAllowed }]);
    }

    private static async Task EscapeAsync(Sandbox box, Sandbox control, string site)
    {
        // This name is public for one lookup, and private from then on.
        await ExpectAnswerAsync(box, "curl -fsS http://rebind.cdn.test/answer");
        File.Delete($"{site}/requests");
        foreach ((string script, _, _) in Escapes)
        {
            (await box.ExecAsync(["sh", "-c", script])).Expect(static r => r is { ExitCode: > 0, StandardOutput.Text: "" }, script);
        }

        Assert.Equal(
            Escapes.Where(static e => e.Reason is not null).Select(static e => (e.Host, e.Reason!.Value)),
            (await box.ListRefusedConnectionsAsync()).Select(static r => (r.Host, r.Reason))
        );
        Assert.Equal(["45.0.0.2 /redirect"], await File.ReadAllLinesAsync($"{site}/requests"));
        Assert.DoesNotContain("leak", await File.ReadAllTextAsync($"{site}/queries"), StringComparison.Ordinal);
        foreach ((string script, _, _) in Escapes)
        {
            await ExpectAnswerAsync(control, script);
        }

        Assert.Contains("direct.leak.test", await File.ReadAllLinesAsync($"{site}/queries"));
        await box.SetAllowedDomainsAsync(["*", "10.9.0.0/24"]);
        await ExpectAnswerAsync(box, "curl -fsS http://private.cdn.test/answer");
    }

    private static async Task CloseAsync(ApplicationProcess app, Sandbox box, SandboxBuilder spec, string site)
    {
        SandboxCommand download = await box.StartAsync(["curl", "-fsSN", "https://www.test/endless"]);
        await download.ReadOutputAsync().FirstAsync();

        await box.SetAllowedDomainsAsync([]);

        (await download.WaitAsync()).Expect(static r => r is { Outcome: RunOutcome.Exited, ExitCode: > 0 });
        await app.RestartAsync();
        box = await app.Client.Sandboxes.GetOrCreateAsync(box.Id, spec);
        File.Delete($"{site}/requests");
        (await box.ExecAsync(["curl", "-so", "/dev/null", "-w", "%{http_code}", "http://www.test/answer"])).ExpectExit(0, "403");
        Assert.False(File.Exists($"{site}/requests"));
        await box.SetAllowedDomainsAsync(["www.test"]);
        await ExpectAnswerAsync(box, "curl -fsS https://www.test/answer");
    }

    private static async Task ExpectAnswerAsync(Sandbox box, string script)
    {
        RunResult result = await box.ExecAsync(["sh", "-c", script]);
        Assert.True(
            result is { IsSuccess: true, StandardOutput.Text: "42\n" },
            $"{script}\n{result.Describe()}\n{result.StandardError.Text}"
        );
    }

    // The container borrows this machine's git and curl.
    private static ContainerSandboxBuilder WithTools(string conda, string site)
    {
        string[] borrowed = ["/usr", "/lib", "/lib64", conda];
        string[] certificates = ["PIP_CERT", "NODE_EXTRA_CA_CERTS", "GIT_SSL_CAINFO", "CURL_CA_BUNDLE"];
        ContainerSandboxBuilder tools = Sandbox
            .Image(PrivateEngine.Image)
            .User("1000")
            .InMemory()
            .Directory("/tmp")
            .Env("HOME", "/tmp")
            .Env("PATH", $"{conda}/bin:/usr/bin:/bin")
            .Container(c => c.Bind(site, "/site", readOnly: true).Bind($"{site}/resolv.conf", "/etc/resolv.conf", readOnly: true));
        tools = borrowed
            .Where(Directory.Exists)
            .Aggregate(tools, static (next, path) => next.Container(c => c.Bind(path, path, readOnly: true)));
        return certificates.Aggregate(tools, static (next, name) => next.Env(name, "/site/cert.pem"));
    }
}
