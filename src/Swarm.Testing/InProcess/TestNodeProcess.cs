// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>
/// Simulates a node's process by owning its mailboxes, all of which stop running code after <see cref="KillAsync"/>. This type is
/// thread-safe.
/// </summary>
/// <param name="node">The node name, used as a prefix for mailbox names.</param>
/// <param name="mailboxes">The cluster's mailbox factory.</param>
internal sealed class TestNodeProcess(string node, TestClusterMailboxes mailboxes) : IMailboxFactory
{
    private readonly Lock _lock = new();
    private int _running;
    private bool _isKilled;
    private TaskCompletionSource? _ended;

    public TimeProvider Time => mailboxes.Time;

    public Mailbox Create(string name) => new ProcessMailbox(this, mailboxes.Create($"{node}/{name}"));

    /// <summary>Kills the simulated process, discarding any queued work.</summary>
    /// <returns>A task that completes when the running work items have finished.</returns>
    public Task KillAsync()
    {
        lock (_lock)
        {
            _isKilled = true;
            return _running == 0
                ? Task.CompletedTask
                : (_ended ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private bool TryStartWork()
    {
        lock (_lock)
        {
            _running += _isKilled ? 0 : 1;
            return !_isKilled;
        }
    }

    private void EndWork()
    {
        lock (_lock)
        {
            if (--_running == 0)
            {
                _ended?.TrySetResult();
            }
        }
    }

    private sealed class ProcessMailbox(TestNodeProcess process, Mailbox inner) : WrappingMailbox(inner)
    {
        protected override bool TryStartWork() => process.TryStartWork();

        protected override void EndWork() => process.EndWork();
    }
}
