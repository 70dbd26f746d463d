// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;

namespace Swarm.Agent.Networking.Tests.Docker;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class SandboxWatchTests
{
    [Fact]
    public async Task Wait_ContainerStartsAfterMinutes_FindsItsNamespace()
    {
        string name = $"swarm-test-late-{Environment.ProcessId}";
        var time = new SkippedTime();
        var found = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await using var watch = new SandboxWatch(time);
            watch.Wait($"/run/netns/{name}", StartLate, _ => Task.FromResult(found.TrySetResult()));
            await found.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        }
        finally
        {
            NetworkNamespace.Delete(name);
        }

        bool StartLate()
        {
            if (time.Skipped > TimeSpan.FromMinutes(2) && !NetworkNamespace.Exists(name))
            {
                NetworkNamespace.Create(name).Dispose();
            }

            return true;
        }
    }

    /// <summary>Completes every delay immediately. Supports one delay at a time.</summary>
    private sealed class SkippedTime : TimeProvider
    {
        public TimeSpan Skipped { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Skipped += dueTime;
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
