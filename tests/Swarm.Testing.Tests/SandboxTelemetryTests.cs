// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests;

public sealed class SandboxTelemetryTests
{
    [Fact]
    public async Task Operations_RecordTheirOutcomes_WithoutUserData()
    {
        static Task<int> Run(FakeProcess process) => process.Command is [] ? process.RunUntilKilledAsync() : Task.FromResult(3);
        var options = new TestClusterOptions { Workers = 0, ConfigureNode = node => node.UseFakeImage("app", Run) };
        await using TestCluster cluster = await TestCluster.StartAsync(options);
        using var durations = new MetricRecorder("swarm.sandbox.operation.duration");
        using Activity parent = new Activity("test").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == SwarmTelemetry.Client,
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                span.Parent.TraceId == parent.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await cluster.Client.RunAsync(RunBuilder.Image("secret")).WaitAsync(TestLimits.Hang);
        Sandbox lab = await cluster.Client.Sandboxes.GetOrCreateAsync("secret", Sandbox.Image("app")).WaitAsync(TestLimits.Hang);
        await lab.ExecAsync(["secret"]).WaitAsync(TestLimits.Hang);
        await Assert.ThrowsAnyAsync<SwarmException>(() => cluster.Client.Sandboxes.ClaimAsync("secret", "secret-2"));

        (string Name, string Outcome)[] expected =
        [
            ("run", "failed-to-start"),
            ("create", "ready"),
            ("exec", "exited"),
            ("claim", "error"),
        ];
        Assert.Equal(
            expected.Select(e => $"swarm.sandbox.{e.Name} {e.Outcome}"),
            spans.Select(s => $"{s.OperationName} {s.GetTagItem("swarm.sandbox.outcome")}")
        );
        Assert.All(expected, e => Assert.NotEmpty(durations.Read(("operation", e.Name), ("outcome", e.Outcome))));
        Assert.All(spans, s => Assert.DoesNotMatch("secret", string.Concat(s.TagObjects) + s.StatusDescription));
    }
}
