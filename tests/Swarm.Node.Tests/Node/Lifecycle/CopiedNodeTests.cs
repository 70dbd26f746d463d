// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Tests.Claims;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Two machines start from the same disk image. No peers are configured, so an operator has to fix it.</summary>
public sealed class CopiedNodeTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void CopyOfAWorker_StopsAndSaysWhy_TheOriginalKeepsItsSession() =>
        _world.Run(async () =>
        {
            SimulatedMachine first = _world.AddMachine("a");
            SimulatedMachine machine = _world.AddMachine("b");
            SimulatedMachine other = _world.AddMachine("c");
            SwarmNode manager = await _world.StartAsync(first);
            SwarmNode original = await _world.JoinAsync(machine, manager, first, NodeRole.Worker);
            await _world.WaitUntilAsync("the original is READY", IsReady);
            other.Directory.Identity.Save(machine.Directory.Identity.Load(null)!);
            other.Directory.Identity.SaveManagers(machine.Directory.Identity.LoadManagers());

            SwarmNode copy = await _world.StartAsync(other);

            await _world.WaitUntilAsync("the copy has stopped", () => copy.Status.State == SwarmNodeState.Failed);
            Assert.Contains("this state directory is a copy", copy.Status.StateReason, StringComparison.Ordinal);
            await _world.WaitUntilAsync("the original is READY again", IsReady);
            Assert.Contains(_world.Log, static line => line.Contains("Two machines are running as node b", StringComparison.Ordinal));

            bool IsReady() =>
                original.Status.IsReady
                && manager.Manager!.Writer.Committed.Get<Node>(original.NodeId)?.Status.State == NodeStatus.Types.State.Ready;
        });

    [Fact]
    public void CopyOfAManager_WhoseOriginalHasMoved_FindsItAtAKnownAddress_AndNeverVotes()
    {
        using ClaimWorld world = new ClaimWorld().Start();
        SimulatedMachine original = world.Machines[2];
        world.Kill(original);
        var copy = new SimulatedMachine("copy", 4) { Directory = original.Directory.Copy() };
        original.Address = IPAddress.Parse("10.0.1.3");
        world.Start(original);
        world.Await(original.Started);
        copy.Directory.Identity.SaveManagers([.. world.Machines.Select(static host => host.Endpoint)]);
        world.Machines.Add(copy);

        world.Start(copy);
        world.Until(() => copy.Node.Manager is not null || copy.Node.Status.State == SwarmNodeState.Failed);

        Assert.Null(copy.Node.Manager);
        Assert.Contains("this state directory is a copy", copy.Node.Status.StateReason, StringComparison.Ordinal);
    }
}
