// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Buffers outgoing messages. Arrays are reused to avoid steady-state allocations.</summary>
internal sealed class Outbox
{
    private const int MaxSpares = 4;
    private readonly Stack<RaftMessage[]> _spares = new();
    private RaftMessage[] _messages = new RaftMessage[16];

    internal int Count { get; private set; }

    internal void Add(in RaftMessage message)
    {
        if (Count == _messages.Length)
        {
            Array.Resize(ref _messages, Count * 2);
        }

        _messages[Count++] = message;
    }

    internal ReadOnlyMemory<RaftMessage> Take()
    {
        if (Count == 0)
        {
            return default;
        }

        ReadOnlyMemory<RaftMessage> taken = _messages.AsMemory(0, Count);
        _messages = _spares.TryPop(out RaftMessage[]? spare) ? spare : new RaftMessage[16];
        Count = 0;
        return taken;
    }

    internal void Return(ReadOnlyMemory<RaftMessage> taken)
    {
        if (System.Runtime.InteropServices.MemoryMarshal.TryGetArray(taken, out ArraySegment<RaftMessage> segment) && segment.Count > 0)
        {
            segment.AsSpan().Clear();
            if (_spares.Count < MaxSpares)
            {
                _spares.Push(segment.Array!);
            }
        }
    }
}
