// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>What a service says while its volume is locked.</summary>
public sealed class LockedVolumeTests : IDisposable
{
    private readonly SnapshotWorld _world = Create();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("moved")]
    [InlineData("restored")]
    [InlineData("copied")]
    public void Explain_DuringAnOperation_NamesIt_AndAdvisesNothing(string verb)
    {
        _world.StartDatabase("rows");
        DataSnapshot snapshot = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        _world.WaitForDatabase();
        _world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.FromSeconds(2));
        Task operation = _world.Begin(async c =>
        {
            await (
                verb switch
                {
                    "moved" => (Task)c.Volumes.MoveAsync("rows"),
                    "restored" => c.Volumes.RestoreAsync("rows", snapshot),
                    _ => c.Volumes.SnapshotAsync("rows"),
                }
            );
            return true;
        });
        _world.Until(() => FindProblem().Length > 0);

        SlotExplanation slot = Explain();

        Assert.Equal($"volume rows is being {verb}", FindProblem());
        Assert.Equal($"is waiting because volume rows is being {verb}", slot.Summary);
        Assert.Equal(("", 0), (slot.Advice, slot.IneligibleNodes.Count));
        _world.Await(operation);
        _world.WaitForDatabase();
    }

    private SlotExplanation Explain() =>
        Assert.Single(_world.Call(c => c.Services.ExplainAsync(_world.State.All<Api.Objects.Service>().Single().Id)).Slots);

    private string FindProblem() => _world.State.All<Api.Objects.ClusterTask>().Single(static t => t.MustRun()).GetProblem();
}
