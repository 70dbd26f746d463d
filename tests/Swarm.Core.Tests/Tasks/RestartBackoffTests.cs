// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class RestartBackoffTests
{
    [Theory]
    [InlineData(0, 5, 5)]
    [InlineData(1, 5, 5)]
    [InlineData(2, 7.5, 10)]
    [InlineData(4, 30, 40)]
    [InlineData(8, 75, 100)]
    [InlineData(int.MaxValue, 75, 100)]
    public void GetDelay_RestartsInARow_DoublesUpToTheMaximum(int restarts, double shortest, double longest)
    {
        for (int i = 0; i < 100; i++)
        {
            Assert.InRange(Create(restarts, "100", $"task-{i}").GetRestartDelay().TotalSeconds, shortest, longest);
        }
    }

    [Fact]
    public void GetDelay_ManyTasks_SpreadsThemAndIsAlwaysTheSameForOne()
    {
        TimeSpan[] delays = [.. Enumerable.Range(0, 100).Select(static i => Create(9, "100", $"task-{i}").GetRestartDelay())];

        Assert.True(delays.Distinct().Count() > 90);
        Assert.Contains(delays, static d => d < TimeSpan.FromSeconds(80));
        Assert.Contains(delays, static d => d > TimeSpan.FromSeconds(95));
        Assert.Equal(delays, Enumerable.Range(0, 100).Select(static i => Create(9, "100", $"task-{i}").GetRestartDelay()));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("soon")]
    [InlineData("0")]
    public void GetDelay_NoValidMaximum_DoesNotGrow(string? max) =>
        Assert.Equal(TimeSpan.FromSeconds(5), Create(9, max, "task").GetRestartDelay());

    [Theory]
    [InlineData("300", 5, true)]
    [InlineData("5", 5, true)]
    [InlineData("4", 5, false)]
    [InlineData("300", 0, false)]
    [InlineData("5m", 5, false)]
    [InlineData("86401", 5, false)]
    public void Validate_Label_NeedsAMaximumThatIsNotShorterThanTheDelay(string max, int delay, bool isValid)
    {
        var policy = new RestartPolicy { Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(delay)) };
        SwarmException? error = Record.Exception(() => RestartBackoff.Validate(Labelled(max), policy)) as SwarmException;

        Assert.Equal(isValid, error is null);
        Assert.Contains(max, error?.Message ?? max, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, TaskState.Running, 0, false)]
    [InlineData(3, TaskState.Ready, 9999, true)]
    [InlineData(3, TaskState.Running, 59, true)]
    [InlineData(3, TaskState.Running, 60, false)]
    public void IsCrashLoop_RestartsAndState_Decide(int restarts, TaskState state, int seconds, bool expected)
    {
        ClusterTask task = Create(restarts, null, "task");
        task.DesiredState = TaskState.Running;
        task.Status = new ClusterTaskStatus { State = state, Timestamp = new Timestamp() };

        Assert.Equal(expected, task.IsCrashLoop(DateTimeOffset.UnixEpoch.AddSeconds(seconds)));
    }

    private static ClusterTask Create(int restarts, string? max, string id) =>
        new()
        {
            Id = id,
            Annotations =
                restarts == 0
                    ? null
                    : new Annotations
                    {
                        Labels = { [TaskReplacement.RestartsLabel.Name] = TaskReplacement.RestartsLabel.Format(restarts) },
                    },
            ServiceAnnotations = max is null ? null : Labelled(max),
        };

    private static Annotations Labelled(string max) => new() { Labels = { [RestartBackoff.MaxDelayLabel.Name] = max } };
}
