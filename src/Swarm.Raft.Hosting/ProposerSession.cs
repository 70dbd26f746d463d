// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Numbers the commands of one process. The client side of <see cref="SessionTable"/>. Thread-safe.</summary>
internal sealed class ProposerSession(ulong session)
{
    private readonly Lock _gate = new();
    private readonly HashSet<ulong> _pending = [];
    private ulong _next;
    private ulong _lowestPending;

    internal SessionCommand Begin(ReadOnlyMemory<byte> data, CommandId? id, ulong appliedIndex)
    {
        lock (_gate)
        {
            _pending.Add(_next);
            return new SessionCommand(session, _next++, _lowestPending, appliedIndex, id, data);
        }
    }

    /// <summary>Records that a command was answered or abandoned, so that the group can discard its result.</summary>
    internal void Complete(ulong number)
    {
        lock (_gate)
        {
            _pending.Remove(number);
            while (_lowestPending < _next && !_pending.Contains(_lowestPending))
            {
                _lowestPending++;
            }
        }
    }
}
