// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>A mailbox that runs the posted work when the test calls <see cref="Pump"/>.</summary>
internal sealed class ManualMailbox(TimeProvider time) : Mailbox
{
    private readonly Queue<(SendOrPostCallback Work, object? State)> _queue = new();

    public override string Name => "test";

    public override TimeProvider Time { get; } = time;

    public override void Post(SendOrPostCallback d, object? state) => _queue.Enqueue((d, state));

    /// <summary>Runs all posted work, including any that it posts in turn. Returns false if there was none.</summary>
    public bool Pump()
    {
        bool any = false;
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            for (int i = 0; _queue.TryDequeue(out var item); i++)
            {
                Assert.True(i < 1_000_000, "the mailbox does not become idle");
                item.Work(item.State);
                any = true;
            }
        }
        finally
        {
            SetSynchronizationContext(before);
        }

        return any;
    }
}
