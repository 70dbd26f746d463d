// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>
/// Creates the mailboxes of a node from its start until it stops. After <see cref="KillAsync"/>, none of them runs code any longer, as if
/// the node were a killed process. Thread-safe.
/// </summary>
/// <param name="node">The name of the node. The names of its mailboxes start with it.</param>
/// <param name="mailboxes">Creates the mailboxes of the cluster.</param>
internal sealed class TestNodeProcess(string node, TestClusterMailboxes mailboxes) : IMailboxFactory
{
    private readonly Lock _lock = new();
    private int _running;
    private bool _isKilled;
    private TaskCompletionSource? _ended;

    public TimeProvider Time => mailboxes.Time;

    public Mailbox Create(string name) => new ProcessMailbox(this, mailboxes.Create($"{node}/{name}"));

    /// <summary>Ends the process. Work that waits in a mailbox is lost.</summary>
    /// <returns>A task that completes when the work in progress has ended.</returns>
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
