// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Rejects out-of-order calls from a host, such as a delayed add for a key that it has since removed. Each call carries its leadership
/// term, so this state need not be persisted. <see cref="HostSessions"/> is not enough, because it records only calls that change
/// something. Not thread-safe.
/// </summary>
internal sealed class CallOrder
{
    private const int MaxSenderLength = 80;

    // A host has two senders. The rest allow for recent restarts.
    private const int MaxSendersPerNode = 8;

    private readonly Dictionary<string, List<(string Sender, ulong Number)>> _lastCalls = new(StringComparer.Ordinal);

    /// <exception cref="SwarmException">The call is out of order or belongs to another term.</exception>
    public void Accept(CallSequence call, string nodeId, ulong term, IStoreReader state)
    {
        ClaimErrors.Require(call.Sender.Length <= MaxSenderLength, "the sender name is too long");
        if (!_lastCalls.TryGetValue(nodeId, out List<(string Sender, ulong Number)>? senders))
        {
            _lastCalls.Keys.Where(id => state.Get<Node>(id) is null).ToList().ForEach(id => _lastCalls.Remove(id));
            senders = [];
            _lastCalls.Add(nodeId, senders);
        }

        if (call.Term != term || senders.Exists(last => last.Sender == call.Sender && last.Number >= call.Number))
        {
            throw new SwarmException(SwarmErrorCode.Aborted, "the call arrived out of order, or the leader has changed. Retry it");
        }

        senders.RemoveAll(last => last.Sender == call.Sender);
        senders.Add((call.Sender, call.Number));
        if (senders.Count > MaxSendersPerNode)
        {
            senders.RemoveAt(0);
        }
    }
}
