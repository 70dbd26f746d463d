// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the commands that remove all unused objects of a kind.</summary>
public sealed class PruneCommandTests
{
    [Theory]
    [InlineData("y\n", "")]
    [InlineData(" Yes \n", "")]
    [InlineData("n\n", "back")]
    [InlineData("\ny\n", "back")]
    [InlineData("", "back")]
    public async Task Prune_WithoutForce_AsksFirst(string answer, string expected)
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("network", "create", "back")).Succeeded();
        manager.Input = answer;

        CtlResult result = await manager.CtlAsync("network", "prune");

        Assert.Equal(0, result.Exit);
        Assert.Contains("Are you sure you want to continue? [y/N] ", result.Error, StringComparison.Ordinal);
        Assert.Equal(expected.Length > 0, result.Error.EndsWith("--force to skip the confirmation prompt.\n", StringComparison.Ordinal));
        Assert.Equal(expected, string.Join(' ', NetworksOf(manager)));
    }

    [Fact]
    public async Task NetworkPrune_Force_RemovesOnlyUnusedNetworks()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(
            new Network
            {
                Id = "ingress",
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = "ingress" },
                    Ingress = true,
                },
            }
        );
        foreach (string name in new[] { "used", "old-2", "old-1" })
        {
            (await manager.CtlAsync("network", "create", name)).Succeeded();
        }

        (await manager.CtlAsync("service", "create", "--name", "web", "--network", "used", "nginx")).Succeeded();

        Assert.Equal("old-1\nold-2\n", (await manager.CtlAsync("network", "prune", "--force")).Succeeded().Output);
        Assert.Equal(["ingress", "used"], NetworksOf(manager));
    }

    [Fact]
    public async Task NetworkPrune_Filters_SelectTheNetworks()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("network", "create", "kept", "--label", "keep")).Succeeded();
        (await manager.CtlAsync("network", "create", "test", "--label", "tier=test")).Succeeded();
        (await manager.CtlAsync("network", "create", "back")).Succeeded();

        (await manager.CtlAsync("network", "prune", "-f", "--filter", "until=soon")).FailedWith("use a duration such as 10m");
        (await manager.CtlAsync("network", "prune", "-f", "--filter", "name=back")).FailedWith("one of the keys label, label!, until");
        Assert.Equal("", (await manager.CtlAsync("network", "prune", "-f", "--filter", "until=24h")).Succeeded().Output);
        Assert.Equal("test\n", (await manager.CtlAsync("network", "prune", "-f", "--filter", "label=tier=test")).Succeeded().Output);
        CtlResult result = await manager.CtlAsync("network", "prune", "-f", "--filter", "label!=keep", "--filter", "until=2100-01-01");
        Assert.Equal("back\n", result.Succeeded().Output);
        Assert.Equal(["kept"], NetworksOf(manager));
    }

    [Fact]
    public async Task VolumePrune_All_KeepsTheVolumesOfServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await PutVolumeAsync(manager, "data");
        await PutVolumeAsync(manager, "former");
        await PutVolumeAsync(manager, "member", "notes");
        await PutVolumeAsync(manager, "free");
        await PutVolumeAsync(manager, "attached", status: new VolumePublishStatus { NodeId = "n1" });
        Service service = TestObjects.Service(replicas: 0);
        service.Spec.Task.Container.Mounts.Add(ToMount("DATA"));
        service.Spec.Task.Container.Mounts.Add(ToMount("group:notes"));
        service.PreviousSpec = TestObjects.Spec("web");
        service.PreviousSpec.Task.Container.Mounts.Add(ToMount("former"));
        await manager.PutAsync(service);

        CtlResult named = await manager.CtlAsync("volume", "prune", "--force");
        Assert.Equal((0, ""), (named.Exit, named.Output));
        Assert.Contains("add --all", named.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(manager.Writer.Committed.All<Volume>(), static v => v.PendingDelete);

        Assert.Equal("free\n", (await manager.CtlAsync("volume", "prune", "--all", "--force")).Succeeded().Output);
        Assert.Equal("free", Assert.Single(manager.Writer.Committed.All<Volume>(), static v => v.PendingDelete).Id);
    }

    [Fact]
    public async Task VolumeRemove_OnATerminal_WarnsOfOtherClusters_AndAScriptIsNotAsked()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await PutVolumeAsync(manager, "data");
        await PutVolumeAsync(manager, "scripted");
        (await manager.CtlAsync("volume", "rm", "scripted")).Succeeded();

        manager.HasTerminal = true;
        manager.Input = "n\n";
        CtlResult declined = await manager.CtlAsync("volume", "rm", "data");
        Assert.Equal(1, declined.Exit);
        MessageAssert.Mentions(declined.Error, "data", "another cluster");
        MessageAssert.Mentions((await manager.CtlAsync("volume", "prune", "--all")).Error, "another cluster");
        Assert.False(manager.Writer.Committed.Get<Volume>("data")!.PendingDelete);

        manager.Input = "y\n";
        Assert.Equal(0, (await manager.CtlAsync("volume", "rm", "data")).Exit);
        Assert.All(manager.Writer.Committed.All<Volume>(), static v => Assert.True(v.PendingDelete));
    }

    private static IEnumerable<string> NetworksOf(TestManager manager) =>
        manager.Writer.Committed.All<Network>().Select(static n => n.Spec.Annotations.Name).Order(StringComparer.Ordinal);

    private static Mount ToMount(string source) =>
        new()
        {
            Type = Mount.Types.Type.Cluster,
            Source = source,
            Target = "/" + source,
        };

    private static Task PutVolumeAsync(TestManager manager, string name, string group = "", VolumePublishStatus? status = null)
    {
        var volume = new Volume
        {
            Id = name,
            Spec = new VolumeSpec
            {
                Annotations = new Annotations { Name = name },
                Group = group,
            },
        };
        if (status is not null)
        {
            volume.PublishStatus.Add(status);
        }

        return manager.PutAsync(volume);
    }
}
