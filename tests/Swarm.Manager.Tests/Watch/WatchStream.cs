// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

namespace Swarm.Manager.Tests.Watch;

/// <summary>Records a watch's messages. A gate can be used to slow it down.</summary>
internal sealed class WatchStream : IServerStreamWriter<WatchMessage>
{
    private readonly Lock _lock = new();
    private readonly List<WatchMessage> _messages = [];
    private readonly List<(Func<IReadOnlyList<WatchMessage>, bool> When, TaskCompletionSource Done)> _waiters = [];

    /// <summary>Each message waits until this task completes.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public WriteOptions? WriteOptions { get; set; }

    public IReadOnlyList<WatchMessage> Messages
    {
        get
        {
            lock (_lock)
            {
                return [.. _messages];
            }
        }
    }

    public async Task WriteAsync(WatchMessage message)
    {
        await Gate;
        lock (_lock)
        {
            _messages.Add(message.Clone());
            foreach ((Func<IReadOnlyList<WatchMessage>, bool> when, TaskCompletionSource done) in _waiters)
            {
                if (when(_messages))
                {
                    done.TrySetResult();
                }
            }
        }
    }

    public Task WaitUntilAsync(Func<IReadOnlyList<WatchMessage>, bool> when)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (when(_messages))
            {
                done.SetResult();
            }

            _waiters.Add((when, done));
        }

        return done.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    public Task WaitUntilAsync(ulong version) => WaitUntilAsync(m => m.Count > 0 && m[^1].Version.Index >= version);
}
