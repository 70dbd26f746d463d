// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Publishes real containers and processes through a gateway on their own machine, and through one on another machine.</summary>
[Needs("python3", "curl")]
public sealed class GatewayBackendTests : IAsyncLifetime
{
    private const string Server = "mkdir -p /www; echo $0 >/www/index.html; exec httpd -f -p 80 -h /www";
    private readonly IsolationLab _lab = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _lab.StartAsync();

    public ValueTask DisposeAsync() => _lab.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Backend_IsServedByBothGateways_AndIsClosedToOtherMachines_UnlessItsPortIsPublished()
    {
        (_, SwarmClient client) = await _lab.StartNodeAsync(
            "first",
            4242,
            "--hostname first --gateway --executor docker --executor process"
        );
        Cluster cluster = await client.Clusters.ResolveAsync("default", Cancel);
        _lab.StartOutsideNode("edge", "--gateway", "--join-addr", "11.0.0.1:4242", "--join-token", cluster.RootCa.JoinTokens.Worker);
        ServiceBuilder Publish(string name) =>
            ServiceBuilder.Replicated(name, 1).Label(GatewayLabels.Host, name + ".internal").Constraint("node.hostname==first");
        ServiceBuilder Container(string name) =>
            Publish(name).Image(PrivateEngine.Image).Container(c => c.Command("sh", "-c", Server, name));
        await client.Services.CreateAsync(Container("shop"), cancellationToken: Cancel);
        await client.Services.CreateAsync(Container("open").PublishOnHost(8081, 80), cancellationToken: Cancel);
        await client.Services.CreateAsync(
            Publish("process")
                .Label(GatewayLabels.Port, "8082")
                .Process("/bin/sh", "-c", "echo process >index.html; exec /bin/busybox httpd -f -h . -p 127.0.0.1:8082"),
            cancellationToken: Cancel
        );
        Node? edge = null;
        await Eventually.TrueAsync("the gateway has joined", async () =>
        {
            edge = (await client.Nodes.ListAsync(cancellationToken: Cancel)).FirstOrDefault(static n => n.Description?.Hostname == "edge");
            return edge is not null;
        });
        await client.Nodes.UpdateAsync(
            edge!.Id,
            static spec => (spec.Annotations ??= new Annotations()).Labels[GatewayLabels.NodeLabel] = "true",
            cancellationToken: Cancel
        );

        foreach (string name in (string[])["shop", "open", "process"])
        {
            foreach (string gateway in (string[])["11.0.0.1", "11.0.0.2"])
            {
                await Eventually.TrueAsync($"{gateway} serves {name}", async () =>
                    await GetAsync($"-H Host:{name}.internal {gateway}") == name
                );
            }
        }

        string port = (await _lab.ShellAsync($"docker port {await _lab.FindAsync("shop")} 80")).Split(':')[^1];
        Assert.Equal("shop", await _lab.ShellAsync($"curl -s --noproxy '*' 127.0.0.1:{port}"));
        Assert.Equal("", await GetAsync($"11.0.0.1:{port}"));
        Assert.Equal("", await GetAsync("11.0.0.1:8082"));
        Assert.Equal("open", await GetAsync("11.0.0.1:8081"));
    }

    private Task<string> GetAsync(string arguments) => _lab.ShellAsync($"$outside curl -s -m 10 --noproxy '*' {arguments} || true");
}
