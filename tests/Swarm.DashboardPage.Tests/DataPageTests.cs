// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>What the browser shows about volumes, workspaces and their copies.</summary>
public sealed class DataPageTests : IAsyncLifetime
{
    private const string OnWorker = "node.hostname==node-2";
    private const string Volumes = "[aria-label='Local volumes'] tr";
    private const string Losses = "[aria-label='Only on this node']";

    private TestCluster _cluster = null!;
    private ClusterSite _site = null!;

    private SwarmClient Client => _cluster.Client;

    private TestClusterNode Worker => _cluster.Nodes[1];

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 1, ConfigureNode = static n => n.UseFakeImage("app", static p => p.RunUntilKilledAsync()) }
        );
        _site = await ClusterSite.StartAsync(Client);
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task DeadNode_StillShowsWhatOnlyItHas_AndNoLongerCountsAsACopy()
    {
        await StartDatabaseAsync(static service => service.Constraint(OnWorker));
        await Client.Volumes.SnapshotAsync("rows");
        await Client.Sandboxes.GetOrCreateAsync(
            "build",
            Sandbox.Image("app").Constraint(OnWorker).Container(static c => c.Volume("out", "/out"))
        );
        await (await OpenAsync("ana", OnWorker, "home")).SuspendAsync();
        string worker = Worker.Id;

        await using Tab tab = await _site.OpenAsync($"nodes/{worker}/data");
        await tab.SeeAsync(Losses, "2 volumes: out, rows");
        await tab.SeeAsync(Volumes, "has its current files");
        await tab.SeeAsync(Volumes, "may lack later changes");
        await tab.SeeAsync(Volumes, "no snapshot");
        Assert.Empty(await tab.FindBarriersAsync());

        await _cluster.KillAsync(Worker);
        await _cluster.WaitUntilAsync("the node is down", state => state.Get<Node>(worker)!.Status.State == NodeStatus.Types.State.Down);

        await tab.SeeAsync(".heading", "down");
        await tab.SeeAsync("[aria-label=Snapshots] td", "node-2 (down)");
        await tab.SeeNoneAsync(Volumes, "node-2");
        await tab.SeeAsync(Losses, "2 volumes: out, rows");
        await tab.ShowAsync("volumes");
        await tab.SeeAsync("td", "node-2 (down) holds data for db.1");
        await tab.SeeAsync("td", ", on node-1");
        await tab.ShowAsync("sandboxes/ana");
        await tab.SeeAsync("[aria-label=Files]", "Stored onnode-1");
        await tab.SeeNoneAsync("[aria-label=Files] a", "node-2");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Volume_NamesItsWorkspace_WhoseRemovalSaysThatTheVolumeStays()
    {
        await (await OpenAsync("<b>ana</b>", OnWorker, "home")).SuspendAsync();

        await using Tab tab = await _site.OpenAsync("volumes");
        await tab.SeeAsync("td", "workspace <b>ana</b> (suspended)");
        await tab.SeeNoneAsync("td", "none");
        Assert.Empty(await tab.FindBarriersAsync());
        await tab.ClickAsync("td a", "<b>ana</b>");
        await tab.ClickAsync("button", "Remove");

        await tab.SeeAsync("dialog", "Keeps the files in its named volume home");
        await tab.ClickAsync(ClusterSite.Confirm, "Remove");
        await tab.SeeAsync("body", "Removed workspace");
        await tab.ShowAsync("volumes");
        await tab.SeeAsync("td", "none");
        Assert.Equal("home", Assert.Single(await Client.Volumes.ListLocalAsync()).Name);
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task MovingVolume_IsWhyItsServiceWaits()
    {
        string id = await StartDatabaseAsync(static service =>
            service.Constraint("node.hostname!=node-3").StopDelay(TimeSpan.FromMinutes(5))
        );
        await _cluster.AddWorkerAsync();
        using var cancel = new CancellationTokenSource();
        Task move = Client.Volumes.MoveAsync("rows", cancellationToken: cancel.Token);

        await using Tab tab = await _site.OpenAsync($"services/{id}");

        await tab.SeeAsync("main", "is waiting because volume rows is being moved");
        await tab.SeeNoneAsync("main", "no suitable node");
        await tab.SeeNoneAsync("main", "Add a node");
        await tab.SeeNoneAsync("main", "drained");
        Assert.Empty(tab.Errors);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => move);
    }

    [Fact]
    public async Task Drain_CountsOnlyWorkspacesThatCanResume_AndIsForgottenAfterActivation()
    {
        await (await OpenAsync("free", "node.hostname!=node-3")).SuspendAsync();
        string node = (await Client.Sandboxes.FindAsync("free"))!.NodeId;
        string name = _cluster.Nodes.Single(n => n.Id == node).Name;
        Sandbox tied = await OpenAsync("tied", $"node.hostname=={name}");

        await using Tab tab = await _site.OpenAsync($"nodes/{node}");
        await tab.ClickAsync("button", "Drain");
        await tab.SeeAsync("dialog", "so 1 will resume");
        await tab.SeeAsync("dialog", "so 1 will be suspended and unusable");
        await tab.ClickAsync(ClusterSite.Confirm, "Drain");
        await tab.SeeAsync(".heading", "drained");
        await Client.Drains.WaitAsync(node);
        await Assert.ThrowsAsync<SwarmException>(() => tied.WaitUntilReadyAsync());
        await tab.ShowAsync("sandboxes/tied");
        await tab.SeeAsync(".heading", "is drained");

        await Client.Nodes.UpdateAsync(node, static spec => spec.Availability = NodeSpec.Types.Availability.Active);

        await tab.SeeAsync(".heading", "next use will resume it");
        await tab.SeeNoneAsync("main", "drained");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Filter_FindsANode_AndAProtectionLevel()
    {
        await (await OpenAsync("ana", OnWorker)).SuspendAsync();
        await OpenAsync("bob", "node.hostname==node-1");
        await using Tab tab = await _site.OpenAsync("sandboxes");

        foreach (
            (string filter, string found, string hidden) in ((string, string, string)[])
                [("node-1", "bob", "ana"), ("replicated", "ana", "bob")]
        )
        {
            await tab.FillAsync("input[name=filter]", filter);
            await tab.ClickAsync("button", "Filter");
            await tab.SeeNoneAsync("td a", hidden);
            await tab.SeeAsync("td a", found);
        }

        Assert.Empty(tab.Errors);
    }

    private async Task<string> StartDatabaseAsync(Func<ServiceBuilder, ServiceBuilder> change)
    {
        ServiceSpec spec = change(ServiceBuilder.Replicated("db").Container(static c => c.Image("app").Volume("rows", "/data")));
        await (await Client.Services.CreateAsync(spec)).WaitAsync();
        return (await Client.Services.ResolveAsync("db")).Id;
    }

    private Task<Sandbox> OpenAsync(string id, string constraint, string? volume = null)
    {
        ContainerSandboxBuilder spec = Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromHours(1)).Constraint(constraint);
        return Client.Sandboxes.GetOrCreateAsync(id, volume is null ? spec : spec.Container(c => c.Volume(volume, "/home")));
    }
}
