// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Life;

/// <summary>Two machines start from the same disk image. They have no peers, so a person must correct it.</summary>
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
            Assert.Contains(_world.Log, static line => line.Contains("Two machines run as node b", StringComparison.Ordinal));

            bool IsReady() =>
                original.Status.IsReady
                && manager.Manager!.Writer.Committed.Get<Node>(original.NodeId)?.Status.State == NodeStatus.Types.State.Ready;
        });
}
