// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Networks.IsolationLab;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Tries forbidden destinations from inside real containers.</summary>
[Needs("python3")]
public sealed class NetworkIsolationTests : IAsyncLifetime
{
    private const string Everything = $"{Internet} {Name} {OtherNode} {Host} {IsolationLab.Containers} {Forwarded} {Private}";
    private const string Allowed = $"{Internet} {Name}";
    private const string RulesRestored = "Restored egress rules";
    private const string Leftovers =
        "{ iptables-save; ip6tables-save; docker network ls; } | grep -E 'eg[0-9a-f]{9}-|swarm-egress' || true";
    private readonly IsolationLab _lab = new();
    private NodeProcess _node = null!;
    private SwarmClient _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static ContainerRunBuilder Box => RunBuilder.Image(PrivateEngine.Image);

    private static ContainerSandboxBuilder Server =>
        Sandbox.Image(PrivateEngine.Image).Command("httpd", "-f", "-p", "8080").ReadyOnPort(8080);

    public async ValueTask InitializeAsync()
    {
        await _lab.StartAsync();
        (_node, _client) = await _lab.StartNodeAsync("first", 4242);
        await UntilReachableAsync("control", Everything, Everything);
    }

    public ValueTask DisposeAsync() => _lab.DisposeAsync();

    [Fact]
    public async Task Run_EachPolicy_ReachesOnlyWhatItAllows()
    {
        Assert.Equal("", await _lab.ShellAsync(Leftovers));
        await AddNodeAddressesAsync();

        Assert.Equal("", await RunAsync(Box, Probe(Everything)));
        Assert.Equal(Allowed, await RunAsync(Box.AllowInternet(), Probe(Everything)));
        Assert.Equal($"{Allowed} 10.1.0.1", await RunAsync(Box.AllowInternet().AllowEgress("10.1.0.0/16"), Probe(Everything)));

        // The name resolves to 11.0.0.2, so it is missing only because the query never leaves.
        Assert.Equal("11.0.0.2 fd00::1", await RunAsync(Box.AllowEgress("11.0.0.2", "fd00::/64"), Probe(Everything)));
        Assert.Equal(
            "11.0.0.2 fd00::1",
            await RunAsync(Box.AllowEgress("11.0.0.2:8080", "fd00::/64:8080", "10.1.0.1:53"), Probe(Everything))
        );
        ContainerRunBuilder withDns = Box.AllowEgress("11.0.0.2", "10.1.0.1:53").Container(static c => c.Dns("10.1.0.1"));
        Assert.Equal(Name, await RunAsync(withDns, Probe(Name)));
        await UntilCleanAsync();
    }

    [Fact]
    public async Task Sandbox_NewNodeFlushedRulesAndDeadAgent_StaysIsolated()
    {
        Sandbox sandbox = await _client.Sandboxes.GetOrCreateAsync("box", Server.AllowInternet(), Cancel);
        string box = await _lab.FindAsync(sandbox.TaskId);
        Assert.Equal(OtherNode, await _lab.ProbeAsync(box, OtherNode));
        await AddNodeAddressesAsync();
        await UntilReachableAsync(box, Everything, Allowed);

        Assert.DoesNotContain(RulesRestored, _node.Output);
        await _lab.ShellAsync("iptables -t mangle -F");
        await UntilRepairIsLoggedAsync();

        await _node.KillAsync();
        Assert.Equal(Allowed, await _lab.ProbeAsync(box, Everything));
        string address = await _lab.GetAddressesAsync(box);
        string bridge = await _lab.ShellAsync("ip -6 -br address | grep ^eg | grep -o 'fe80[^/]*'") + "%eth0";
        Assert.Equal("", await _lab.ProbeAsync(box, bridge));

        // The isolation must not depend on the engine's rules.
        await _lab.ShellAsync("for t in iptables ip6tables; do $t -I FORWARD -j ACCEPT; $t -t raw -F; done");
        Assert.Equal("", await _lab.ProbeAsync("control", address));
        Assert.Equal(Internet, await _lab.ProbeAsync(box, $"{Internet} {OtherNode}"));

        // The same connections succeed without the rules.
        await _lab.ShellAsync("for t in iptables ip6tables; do $t -P FORWARD ACCEPT; $t -F; $t -t mangle -F; done");
        Assert.Equal(bridge, await _lab.ProbeAsync(box, bridge));
        Assert.Equal(address, await _lab.ProbeAsync("control", address));

        (_node, _client) = await _lab.StartNodeAsync("first", 4242);
        await UntilReachableAsync(box, Everything, Allowed);
        await UntilRepairIsLoggedAsync();
        await _client.Sandboxes.RemoveAsync("box", Cancel);
        await UntilCleanAsync();
    }

    [Fact]
    public async Task Sandbox_ResumedAfterANetworkPrune_KeepsItsPolicy()
    {
        await AddNodeAddressesAsync();
        Sandbox sandbox = await _client.Sandboxes.GetOrCreateAsync(
            "box",
            Server.AllowInternet().SuspendWhenIdle(TimeSpan.FromHours(1)),
            Cancel
        );
        string box = await _lab.FindAsync(sandbox.TaskId);
        foreach (string meanwhile in (string[])["true", "docker network rm $(docker network ls -qf name=swarm-egress)"])
        {
            await sandbox.SuspendAsync(Cancel);
            await _lab.ShellAsync(meanwhile);

            await sandbox.WaitUntilReadyAsync(Cancel);

            Assert.Equal(Allowed, await _lab.ProbeAsync(box, Everything));
        }

        await sandbox.RemoveAsync(Cancel);
        await UntilCleanAsync();
    }

    [Fact]
    public async Task Sandbox_OfAnotherCluster_IsUnreachableAndKeepsItsRules()
    {
        (_, SwarmClient second) = await _lab.StartNodeAsync("second", 4243);
        Sandbox sandbox = await second.Sandboxes.GetOrCreateAsync("box", Server.AllowInternet(), Cancel);
        string box = await _lab.FindAsync(sandbox.TaskId);
        string address = await _lab.GetAddressesAsync(box);

        Assert.Equal(address, await _lab.ProbeAsync(box, address));
        Assert.Equal(Internet, await RunAsync(Box.AllowEgress("0.0.0.0/0", "::/0"), Probe($"{Internet} {address}")));

        await _node.StopAsync();
        Assert.Equal(Internet, await _lab.ProbeAsync(box, $"{Internet} {Host} {Private}"));
    }

    [Fact]
    public async Task InternalNetwork_WithAPublishedPort_OnlyAnswers()
    {
        const string Outside = $"11.0.0.1 11.0.0.2 10.1.0.1 {Name}";
        string open = await DeployAsync(_client, "outer", NetworkBuilder.Overlay("outer"), 30080);
        string closed = await DeployAsync(_client, "inner", NetworkBuilder.Overlay("inner").Internal(), 30081);

        Assert.Equal(Outside, await _lab.ProbeAsync(open, Outside));
        Assert.Equal("inner", await _lab.ProbeAsync(closed, $"inner {Outside}"));
        Assert.Equal("", await _lab.ShellAsync($"docker exec {closed} nslookup {Name} | grep -F 11.0.0.2 || true"));
    }

    [Fact]
    public async Task SecondCluster_SameNamesAndSubnets_LeavesTheFirstClustersNetworks()
    {
        await DeployAsync(_client, "back", NetworkBuilder.Overlay("back"), 30080);
        await _node.StopAsync();
        string networks = await _lab.ShellAsync("docker network ls -q | xargs");
        (_, SwarmClient second) = await _lab.StartNodeAsync("second", 4243);

        string container = await DeployAsync(second, "back", NetworkBuilder.Overlay("back"), 30080);

        Assert.Equal("back", await _lab.ProbeAsync(container, "back"));
        await _lab.ShellAsync($"docker network inspect {networks}");
    }

    private async Task<string> DeployAsync(SwarmClient client, string name, NetworkBuilder network, int port)
    {
        ServiceBuilder service = ServiceBuilder.Replicated(name).Image(PrivateEngine.Image).Network(name).Publish(port, 8080);
        await client.Networks.CreateAsync(network, Cancel);
        await client.Services.CreateAsync(service.Container(static c => c.Command("web").Env("PORT", "8080")), Cancel);
        await Eventually.TrueAsync("the published port answers", async () =>
            (await _lab.ShellAsync($"$outside curl -s --noproxy '*' -m 3 http://11.0.0.1:{port} || true")).Length > 0
        );
        return await _lab.FindAsync(name);
    }

    private async Task<string> RunAsync(RunBuilder box, string script)
    {
        RunResult result = await _client.RunAsync(box.Command("sh", "-c", script), Cancel);
        Assert.True(result is { Outcome: RunOutcome.Exited, ExitCode: 0 }, result.Message);
        return result.StandardOutput.Text.Trim();
    }

    private async Task AddNodeAddressesAsync()
    {
        string id = Assert.Single(await _client.Nodes.ListAsync(cancellationToken: Cancel)).Id;
        string addresses = OtherNode.Replace(' ', ',');
        await _client.Nodes.UpdateAsync(id, spec => (spec.Annotations ??= new()).Labels[ReportedAddress.PublicLabel] = addresses, Cancel);
    }

    private Task UntilReachableAsync(string container, string tried, string expected) =>
        Eventually.TrueAsync(
            $"{container} reaches exactly {expected}",
            async () => await _lab.ProbeAsync(container, tried) == expected,
            () => _lab.ProbeAsync(container, tried)
        );

    private Task UntilRepairIsLoggedAsync() => Eventually.TrueAsync(() => _node.Output.Contains(RulesRestored), () => _node.Output);

    private Task UntilCleanAsync() =>
        Eventually.TrueAsync("rules and networks are gone", async () => (await _lab.ShellAsync(Leftovers)).Length == 0);
}
