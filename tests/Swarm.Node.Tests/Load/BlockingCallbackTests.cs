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

    [Fact]
    public async Task CallbackThrowsAfterAFailedStart_TheServiceIsDisposed()
    {
        var probe = new Probe();
        await using ServiceProvider services = new ServiceCollection().AddSingleton(probe).BuildServiceProvider();

        await Assert.ThrowsAsync<AggregateException>(() => HostedWork.RunAsync<FailsToStart>(services, null, CancellationToken.None));

        Assert.True(probe.Released.Task.IsCompleted);
    }

    private sealed class FailsToStart(Probe probe) : BackgroundService
    {
        public override async Task StartAsync(CancellationToken cancellationToken)
        {
            await base.StartAsync(cancellationToken);
            await probe.Started.Task;
            throw new InvalidOperationException("start");
        }

        public override void Dispose()
        {
            probe.Released.SetResult();
            base.Dispose();
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            var ended = new TaskCompletionSource();
            stoppingToken.Register(() =>
            {
                ended.SetResult();
                throw new InvalidOperationException("callback");
            });
            probe.Started.SetResult();
            return ended.Task;
        }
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
