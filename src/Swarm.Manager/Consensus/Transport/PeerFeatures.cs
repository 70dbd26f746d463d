// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Grpc.Core;

namespace Swarm.Manager;

/// <summary>
/// Tracks which managers have all of this manager's features and more. Each lists its features in a header of its Raft streams, so a
/// restart with other features is noticed without polling. Thread-safe.
/// </summary>
internal sealed class PeerFeatures
{
    private const string Header = "swarm-features";

    // Names are hashed and counted, because an oversized header would break the stream.
    private const int HashBytes = 6;
    private const int MaxFeatures = 128;

    private readonly string[] _own;
    private readonly ConcurrentDictionary<string, bool> _richer = new(StringComparer.Ordinal);

    /// <param name="names">The names of this manager's features.</param>
    public PeerFeatures(IEnumerable<string> names) =>
        _own = [.. names.Select(static name => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, HashBytes))];

    /// <summary>Gets whether any known manager has more features.</summary>
    public bool IsAnyRicher => !_richer.IsEmpty;

    /// <summary>Creates the headers for a stream to another manager.</summary>
    public Metadata? CreateHeaders() => _own.Length is > 0 and <= MaxFeatures ? new() { { Header, string.Join('.', _own) } } : null;

    /// <summary>Records the headers of a stream from another manager. Older versions list no features.</summary>
    public void Record(string nodeId, Metadata headers)
    {
        HashSet<string> theirs = [.. headers.GetValue(Header)?.Split('.') ?? []];
        if (theirs.IsProperSupersetOf(_own))
        {
            _richer[nodeId] = true;
        }
        else
        {
            _richer.TryRemove(nodeId, out _);
        }
    }

    public bool IsRicher(string nodeId) => _richer.ContainsKey(nodeId);

    /// <summary>Forgets the nodes that are no longer managers.</summary>
    public void Retain(IEnumerable<string> nodeIds)
    {
        foreach (string former in _richer.Keys.Except(nodeIds))
        {
            _richer.TryRemove(former, out _);
        }
    }
}
