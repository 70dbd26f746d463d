// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Load;

public sealed class BlockingCallbackTests
{
    [Fact]
    public async Task CallbackOfAKeyBlocks_OnlyTheThreadThatCancelsWaits()
    {
        var probe = new Probe();
        await using ServiceProvider services = new ServiceCollection().AddSingleton(probe).BuildServiceProvider();
        using var stop = new CancellationTokenSource();
        Mailbox pool = new ThreadPoolMailboxFactory().Create("pool");
        Task running = pool.RunAsync(() => HostedWork.RunAsync<Key>(services, onStarted: null, stop.Token));
        await probe.Started.Task;
        var cancelling = new Thread(stop.Cancel) { IsBackground = true };

        cancelling.Start();
        await probe.Disposed.Task.WaitAsync(TestLimits.Hang);

        // The mailbox has only one thread.
        await pool.InvokeAsync(static () => true).WaitAsync(TestLimits.Hang);
        probe.Released.SetResult();
        await running;
        Assert.Same(cancelling, await probe.Callback.Task);
    }

    private sealed class Probe
    {
        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<Thread> Callback { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Disposed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();
    }

    private sealed class Key(Probe probe) : BackgroundService
    {
        public override void Dispose()
        {
            base.Dispose();
            probe.Disposed.SetResult();
        }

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
