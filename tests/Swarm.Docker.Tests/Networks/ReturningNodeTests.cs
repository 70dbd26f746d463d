// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Docker.Tests.Networks;

/// <summary>
/// Tests that published ports recover automatically when a node comes back, no matter what it lost. Its old containers and networks are
/// still in the engine.
/// </summary>
public sealed class ReturningNodeTests(ReturningNode node) : IClassFixture<ReturningNode>
{
    private static readonly Dictionary<string, Func<ReturningNode, Task>> _events = new(StringComparer.Ordinal)
    {
        ["restart"] = static async n =>
        {
            await n.StopAsync();
            await n.StartAsync();
        },
        ["reboot, engine first"] = static async n =>
        {
            await n.StopAsync();
            await n.Engine.KillAsync();
            await n.Engine.RestartAsync();
            await n.StartAsync();
        },
        ["reboot, node first"] = static async n =>
        {
            await n.StopAsync();
            await n.Engine.KillAsync();
            await n.StartAsync();
            await n.Engine.RestartAsync();
        },
        ["lost disk"] = static async n =>
        {
            await n.StopAsync();
            n.LoseDisk();
            await n.StartAsync();
        },
        ["leave and join again"] = static async n =>
        {
            await n.LeaveAsync();
            await n.StartAsync();
        },
        ["restore from a backup"] = static async n =>
        {
            await n.StopAsync();
            n.LoseDisk();
            await n.RestoreClusterAsync();
            await n.StartAsync();
        },
    };

    public static TheoryData<string> Events => [.. _events.Keys];

    [Theory]
    [MemberData(nameof(Events))]
    public async Task Node_Returns_AndItsPublishedPortsWork(string name)
    {
        await node.UntilEverythingWorksAsync();
        await _events[name](node);
        await node.UntilEverythingWorksAsync(hasLeft: name.StartsWith("leave", StringComparison.Ordinal));

        // An engine that starts before the node logs this line, and then waits, for every network and container.
        Assert.DoesNotContain(
            "Unable to locate plugin",
            await File.ReadAllTextAsync(Path.Combine(node.Engine.Root, "dockerd.log"), TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
    }
}
