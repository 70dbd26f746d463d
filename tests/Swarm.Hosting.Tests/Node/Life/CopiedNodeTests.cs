// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Life;

/// <summary>Two machines start from the same disk image. They have no peers, so a person must correct it.</summary>
public sealed class CopiedNodeTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task CopyOfAWorker_StopsAndSaysWhy_TheOriginalKeepsItsSession() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace first = _kit.Place("a");
            ManagerPlace place = _kit.Place("b");
            ManagerPlace other = _kit.Place("c");
            SwarmNode manager = await _kit.StartAsync(first);
            SwarmNode original = await _kit.JoinAsync(place, manager, first, NodeRole.Worker);
            await _kit.WaitUntilAsync("the original is READY", IsReady);
            other.Identity.Save(place.Identity.Load(null)!);
            other.Identity.SaveManagers(place.Identity.LoadManagers());

            SwarmNode copy = await _kit.StartAsync(other);

            await _kit.WaitUntilAsync("the copy has stopped", () => copy.Status.State == SwarmNodeState.Failed);
            Assert.Contains("this state directory is a copy", copy.Status.StateReason, StringComparison.Ordinal);
            await _kit.WaitUntilAsync("the original is READY again", IsReady);
            Assert.Contains(_kit.Lines, static line => line.Contains("Two machines run as node b", StringComparison.Ordinal));

            bool IsReady() =>
                original.Status.IsReady
                && manager.Manager!.Writer.Committed.Get<Node>(original.NodeId)?.Status.State == NodeStatus.Types.State.Ready;
        });
}
