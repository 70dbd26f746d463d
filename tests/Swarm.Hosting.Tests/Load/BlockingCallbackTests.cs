// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting.Tests.Load;

public sealed class BlockingCallbackTests
{
    [Fact]
    public async Task CallbackOfAKeyBlocks_OnlyTheThreadThatCancelsWaits()
    {
        var probe = new Probe();
        await using ServiceProvider services = new ServiceCollection().AddSingleton(probe).BuildServiceProvider();
        using var stop = new CancellationTokenSource();
        Task running = Task.Run(() => HostedWork.RunAsync<Key>(services, onStarted: null, stop.Token));
        await probe.Started.Task;
        var cancelling = new Thread(stop.Cancel) { IsBackground = true };

        cancelling.Start();
        await running.WaitAsync(TestLimits.Hang);

        probe.Released.SetResult();
        Assert.Same(cancelling, await probe.Callback.Task);
    }

    private sealed class Probe
    {
        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<Thread> Callback { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();
    }

    private sealed class Key(Probe probe) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            stoppingToken.Register(() =>
            {
                probe.Callback.SetResult(Thread.CurrentThread);
                probe.Released.Task.Wait();
            });
            probe.Started.SetResult();
            return probe.Callback.Task;
        }
    }
}
