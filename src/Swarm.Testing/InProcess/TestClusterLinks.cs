// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Rpc;

namespace Swarm.Testing;

/// <summary>The links between the nodes of an in-process cluster. They deliver all messages, except from and to isolated nodes.
/// Thread-safe.</summary>
internal sealed class TestClusterLinks : ILinkPolicy
{
    private readonly ConcurrentDictionary<string, bool> _isolated = new(StringComparer.Ordinal);

    public void Isolate(string host) => _isolated[host] = true;

    public void Heal() => _isolated.Clear();

    public bool AreConnected(string a, string b) => a == b || !(_isolated.ContainsKey(a) || _isolated.ContainsKey(b));

    public LinkDecision Decide(string from, string to, int size) =>
        AreConnected(from, to) ? LinkDecision.Deliver() : LinkDecision.Drop();
}
