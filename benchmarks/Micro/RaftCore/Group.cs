// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Micro.RaftCore;

/// <summary>
/// Three members in one process, with no disk or network. Messages are delivered and writes complete immediately. A batch is complete when
/// all members have committed and applied it.
/// </summary>
internal sealed class Group
{
    private const ulong KeptEntries = 16 * 1024;
    private readonly RawNode[] _nodes = new RawNode[3];
    private readonly byte[] _payload = new byte[128];

    internal Group()
    {
        for (int i = 0; i < _nodes.Length; i++)
        {
            _nodes[i] = new RawNode(
                new RaftOptions { Id = (ulong)i + 1, Seed = 1 },
                new RaftInitialState { Snapshot = new SnapshotMetadata(0, 0, new ConfState([1, 2, 3])) }
            );
        }

        _nodes[0].Campaign();
        Work();
        if (_nodes[0].Role != RaftRole.Leader)
        {
            throw new InvalidOperationException("no leader was elected.");
        }
    }

    /// <summary>Gets the last entry that all members have applied.</summary>
    internal ulong Applied { get; private set; }

    internal void Commit(int proposals, int batch)
    {
        RawNode leader = _nodes[0];
        for (int done = 0; done < proposals; done += batch)
        {
            for (int i = 0; i < batch; i++)
            {
                if (leader.Propose(_payload) != ProposalResult.Accepted)
                {
                    throw new InvalidOperationException("a proposal was rejected.");
                }
            }

            ulong last = leader.LastIndex;
            Work();
            foreach (RawNode node in _nodes)
            {
                if (node.Committed != last)
                {
                    throw new InvalidOperationException($"the commit index is {node.Committed} instead of {last}.");
                }
            }

            Applied = last;
            if (last % KeptEntries < (ulong)batch && last > KeptEntries)
            {
                Compact(last);
            }
        }
    }

    private void Work()
    {
        for (bool busy = true; busy; )
        {
            busy = false;
            foreach (RawNode node in _nodes)
            {
                while (node.HasReady)
                {
                    busy = true;
                    Ready ready = node.TakeReady();
                    Send(ready.Messages);
                    Send(ready.MessagesAfterPersist);
                    node.Advance(ready);
                }
            }
        }
    }

    private void Send(ReadOnlyMemory<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages.Span)
        {
            _nodes[message.To - 1].Step(message);
        }
    }

    private void Compact(ulong last)
    {
        foreach (RawNode node in _nodes)
        {
            node.Compact(new SnapshotMetadata(last, node.Term, node.Configuration), last - 1000);
        }
    }
}
