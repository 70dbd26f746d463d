// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Networking;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking.Tests.Host;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class KernelWorkerTests
{
    [Fact]
    public async Task Dispose_DuringACall_CompletesTheQueuedRequest()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        using var entered = new SemaphoreSlim(0);
        using var resume = new ManualResetEventSlim();
        var worker = new KernelWorker(
            host.Run(static () => new HostNetworking()),
            () =>
            {
                entered.Release();
                resume.Wait(TestLimits.Hang);
                return null;
            },
            TimeSpan.FromSeconds(1),
            TimeProvider.System,
            NullLogger.Instance
        );
        _ = worker.ApplyAsync();
        Assert.True(await entered.WaitAsync(TestLimits.Hang));
        Task queued = worker.ApplyAsync();

        Task disposal = worker.DisposeAsync().AsTask();
        resume.Set();
        await disposal.WaitAsync(TestLimits.Hang);

        Assert.True(queued.IsCompletedSuccessfully);
    }
}
