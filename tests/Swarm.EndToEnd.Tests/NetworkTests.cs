// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Swarm.Core;
using Swarm.Core.Internal;
using Node = Swarm.Api.Objects.Node;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests names, published ports and updates with processes on three hosts.</summary>
[Collection(NetworkCluster.Name)]
[Needs(TestMachine.Root, "ip", "iptables", "nft", "curl")]
public sealed partial class NetworkTests(NetworkCluster cluster)
{
    private const int Clients = 4;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Service_OnThreeHosts_HasItsPortOnEachHost_AndItsNameInTheNetwork()
    {
        (await cluster.CtlAsync("network", "create", "front")).Succeeded();
        await cluster.CreateWebAsync(ServiceBuilder.Replicated("web", 2).Network("front", "www").Publish(30080, 8080));

        // One host runs no task of the service.
        for (int host = 1; host <= NetworkCluster.Hosts; host++)
        {
            await UntilPageAsync(host, 30080, "service web");
        }

        const string Script = """
            until curl -sf http://web:8080/; do sleep 0.1; done
            echo "alias: $(curl -sf http://www:8080/ | grep service)"
            getent ahostsv4 tasks.web
            getent hosts $(getent ahostsv4 tasks.web | head -n 1 | cut -d ' ' -f 1)
            echo end
            exec sleep 100000
            """;
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "client",
                "--runtime",
                "process",
                "--command",
                "/bin/sh",
                "--args=-c",
                "--args",
                Script,
                "--network",
                "front"
            )
        ).Succeeded();
        string log = "";
        await cluster.WaitUntilAsync("the client finds web", async () =>
            (log = (await cluster.CtlAsync("service", "logs", "client")).Output).Contains("| end", StringComparison.Ordinal)
        );
        Assert.Contains("| service web", log, StringComparison.Ordinal);
        Assert.Contains("alias: service web", log, StringComparison.Ordinal);
        Assert.Matches(@"10\.\S+ +web\.[12]\.\w+\.front", log);
        Assert.Equal(2, TaskAddress().Matches(log).Select(static m => m.Value).Distinct().Count());
        foreach (Node node in await cluster.Client.Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken))
        {
            int host = node.Description.Hostname[^1] - '0';
            Assert.Equal(NetworkCluster.GetTunnelAddress(host), ReportedAddress.GetDataPath(node));
            Assert.True(cluster.HasTunnel(host), $"host {host} has no tunnel");
        }

        (await cluster.CtlAsync("network", "rm", "front")).FailedWith("is in use by service");
        await cluster.RemoveAsync("web", "client");
        (await cluster.CtlAsync("network", "rm", "front")).Succeeded();
    }

    [Fact]
    public async Task NetworkWithoutIPv4_ConnectsTasksToServices()
    {
        (await cluster.CtlAsync("network", "create", "six", "--ipv4=false")).Succeeded();
        await CreateProcessAsync("server", "six", Tool.Replica, "--address", "::", "--port", "8080");

        const string Script = "until curl -sf http://server:8080/; do sleep 0.1; done; getent ahosts server; echo end; exec sleep 100000";
        await CreateProcessAsync("client", "six", "/bin/sh", "-c", Script);
        string log = "";
        await cluster.WaitUntilAsync("the client finds the server", async () =>
            (log = (await cluster.CtlAsync("service", "logs", "client")).Output).Contains("| end", StringComparison.Ordinal)
        );

        Assert.Contains("| service server", log, StringComparison.Ordinal);
        Assert.Matches(@"\| fd[0-9a-f:]+ +STREAM", log);
        Assert.DoesNotMatch(TaskAddress(), log);
        await cluster.RemoveAsync("server", "client");
        (await cluster.CtlAsync("network", "rm", "six")).Succeeded();
    }

    [Fact]
    public async Task NetworkHost_OpensThePortOfTheTasksOnTheirNodes()
    {
        await cluster.CreateWebAsync(ServiceBuilder.Global("plain").Network("host"));

        for (int host = 1; host <= NetworkCluster.Hosts; host++)
        {
            await UntilPageAsync(host, 8080, "service plain");
        }

        await cluster.RemoveAsync("plain");
    }

    [Fact]
    public async Task Update_WhileClientsAskAllHosts_FailsNoRequest()
    {
        await cluster.CreateWebAsync(ServiceBuilder.Replicated("rolling", 3).Publish(30081, 8080));
        for (int host = 1; host <= NetworkCluster.Hosts; host++)
        {
            await UntilPageAsync(host, 30081, "service rolling");
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        Task<HashSet<string>>[] clients = [.. Enumerable.Range(0, Clients).Select(n => AskAsync(n, end.Token))];
        (await cluster.CtlAsync("service", "update", "rolling", "--env", "VERSION=2", "--wait")).Succeeded();
        await end.CancelAsync();

        // A client fails as soon as one of its requests does. Between them, the clients must have seen tasks of both versions.
        HashSet<string>[] tasks = await Task.WhenAll(clients);
        Assert.True(tasks.SelectMany(static t => t).Distinct().Count() > 3, string.Join(' ', tasks.SelectMany(static t => t)));
        await cluster.RemoveAsync("rolling");

        async Task<HashSet<string>> AskAsync(int number, CancellationToken stop)
        {
            var seen = new HashSet<string>();
            for (int i = number; !stop.IsCancellationRequested; i++)
            {
                seen.Add(TaskId().Match(await cluster.GetPageAsync((i % NetworkCluster.Hosts) + 1, 30081)).Groups[1].Value);
            }

            return seen;
        }
    }

    [Fact]
    public async Task LocalPort_ShowsTheAddressOfTheClient_AndUsesOnlyTasksOfTheHost()
    {
        await cluster.CreateWebAsync(ServiceBuilder.Global("local").Publish(30082, 8080, new PublishOptions { IsLocal = true }));
        var tasks = new HashSet<string>();
        for (int host = 1; host <= NetworkCluster.Hosts; host++)
        {
            string page = await UntilPageAsync(host, 30082, "service local");
            Assert.Contains($"\nclient {NetworkCluster.ClientAddress}\n", page, StringComparison.Ordinal);
            tasks.Add(TaskId().Match(page).Groups[1].Value);
            Assert.Contains(TaskId().Match(await cluster.GetPageAsync(host, 30082)).Groups[1].Value, tasks);
        }

        Assert.Equal(NetworkCluster.Hosts, tasks.Count);
        await cluster.RemoveAsync("local");
    }

    [Fact]
    public async Task PageAboutTheClientAddress_DoesWhatItSays()
    {
        string directory = Directory.CreateDirectory(Path.Combine(cluster.Directory, "page")).FullName,
            file = Path.Combine(directory, "commands.sh");
        string server =
            $"--runtime process --command {Tool.Replica} --args=--address --args 0.0.0.0 --args=--port --args 80 --running-when-listening";
        string script = DocumentedPage.CreateSectionScript(
            "docs/guides/networking.md",
            "Preserve the client IP address",
            directory,
            ("--image traefik/whoami", server),
            ("192.0.2.", "192.168.77."),
            ("RemoteAddr: 198.51.100.10", $"client {NetworkCluster.ClientAddress}"),
            ("RemoteAddr: ", "client "),
            ("curl http", $"curl --retry {TestLimits.HangSeconds} --retry-all-errors --retry-delay 1 http")
        );
        await File.WriteAllTextAsync(file, script, TestContext.Current.CancellationToken);

        ToolResult result = await cluster.RunFromOutsideAsync("bash", file);

        Assert.True(result.ExitCode == 0, result.Output);
        Assert.Contains(
            "are translated for 8080/tcp of whoami because keep-address=false is set.",
            result.Output,
            StringComparison.Ordinal
        );
        await cluster.RemoveAsync("whoami");
    }

    [Fact]
    public async Task PortOnOneAddress_IsClosedAtTheOthers()
    {
        var options = new PublishOptions { HostAddress = IPAddress.Parse("192.168.77.2") };
        await cluster.CreateWebAsync(ServiceBuilder.Replicated("single").Publish(30084, 8080, options));

        await UntilPageAsync(2, 30084, "service single");
        await Assert.ThrowsAsync<HttpRequestException>(() => cluster.GetPageAsync(1, 30084));
        await cluster.RemoveAsync("single");
    }

    [Fact]
    public async Task PageOfTheClient_ConnectsServicesAndPublishesAPort()
    {
        string server = $".Process(\"{Tool.Replica}\", \"--address\", \"0.0.0.0\", \"--port\", \"80\")";
        await DocumentedCode.RunAsync(
            "docs/guides/client.md",
            "NetworkBuilder.Overlay(",
            ("/var/run/swarmd.sock", cluster.ControlSocket),
            (".Image(\"redis:8\")", ".Process(\"/bin/sleep\", \"100000\")"),
            (".Image(\"nginx:alpine\")", server)
        );

        for (int host = 1; host <= NetworkCluster.Hosts; host++)
        {
            await UntilPageAsync(host, 8080, "service web");
        }

        await cluster.RemoveAsync("web", "cache");
        (await cluster.CtlAsync("network", "rm", "back")).Succeeded();
    }

    private async Task CreateProcessAsync(string name, string network, string program, params string[] arguments)
    {
        string[] create = ["service", "create", "--name", name, "--runtime", "process", "--network", network, "--command", program];
        (await cluster.CtlAsync([.. create, .. arguments.Select(static a => "--args=" + a)])).Succeeded();
    }

    private async Task<string> UntilPageAsync(int host, int port, string text)
    {
        string page = "";
        await cluster.WaitUntilAsync($"port {port} of host {host} responds", async () =>
        {
            try
            {
                return (page = await cluster.GetPageAsync(host, port)).Contains(text, StringComparison.Ordinal);
            }
            catch (Exception e) when (e is HttpRequestException or SocketException)
            {
                return false;
            }
        });
        return page;
    }

    [GeneratedRegex(@"\b10\.\d+\.\d+\.\d+(?= +STREAM)")]
    private static partial Regex TaskAddress();

    [GeneratedRegex(@"\ntask (\S+)")]
    private static partial Regex TaskId();
}
