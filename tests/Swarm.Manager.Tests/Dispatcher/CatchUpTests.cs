// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Catching up after missed changes takes work proportional to the number of changed tasks, not the total.</summary>
public sealed class CatchUpTests
{
    private const int Nodes = 100;
    private const int Changed = 10;

    [Theory]
    [InlineData(1_000)]
    [InlineData(20_000)]
    public void LostChanges_OfFewTasks_OnlyTheseTasksAreReadAndSent(int tasks)
    {
        var h = new DispatcherHarness();
        for (int i = 0; i < Nodes; i++)
        {
            h.State.Put(TestObjects.Node($"n{i}", NodeStatus.Types.State.Ready));
        }

        h.Lead();
        for (int i = 0; i < Nodes; i++)
        {
            h.OpenAssignments($"n{i}", h.Register($"n{i}"));
        }

        for (int i = 0; i < tasks; i++)
        {
            h.State.Put(TestObjects.Task($"t{i}", $"n{i % Nodes}"));
        }

        h.Commit();
        h.Advance(TimeSpan.FromSeconds(1));
        h.Assignments.Clear();
        for (int i = 0; i < Changed; i++)
        {
            h.State.Put(h.State.Get<ClusterTask>($"t{i}")!.WithDesiredState(TaskState.Shutdown));
        }

        var reads = new ReadCounter();
        h.Machine.OnChanges(new CountingReader(h.State.View, reads), h.State.View.ChangesSince(h.View, h.Machine.Kinds), h.Now);
        h.ExecuteOutputs();

        Assert.InRange(reads.Count, Changed, 3 * Changed);
        IEnumerable<string> sent = h.Assignments.SelectMany(message => message.Message.Changes).Select(change => change.Assignment.Task.Id);
        Assert.Equal(Enumerable.Range(0, Changed).Select(i => $"t{i}"), sent.Order(StringComparer.Ordinal));
    }
}
