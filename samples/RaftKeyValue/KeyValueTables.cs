// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Text;
using Swarm.Raft;

namespace RaftKeyValue;

/// <summary>The state after one log entry. It is also the content of a snapshot.</summary>
internal sealed record KeyValueTables(ImmutableSortedDictionary<string, byte[]> Pairs, RaftAddresses Members)
{
    public static readonly KeyValueTables Empty = new(
        ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal),
        RaftAddresses.Empty
    );

    public void Write(Stream content, CancellationToken cancellationToken)
    {
        Members.Write(content);
        using var to = new BinaryWriter(content, Encoding.UTF8, leaveOpen: true);
        to.Write(Pairs.Count);
        foreach ((string key, byte[] value) in Pairs)
        {
            cancellationToken.ThrowIfCancellationRequested();
            to.Write(key);
            to.Write(value.Length);
            to.Write(value);
        }
    }

    /// <summary>Reads the data that <see cref="Write"/> wrote.</summary>
    /// <exception cref="IOException">The data is too short or too long.</exception>
    public static KeyValueTables Read(Stream content)
    {
        var members = RaftAddresses.Read(content);
        using var from = new BinaryReader(content, Encoding.UTF8, leaveOpen: true);
        ImmutableSortedDictionary<string, byte[]>.Builder pairs = Empty.Pairs.ToBuilder();
        for (int i = from.ReadInt32(); i > 0; i--)
        {
            pairs.Add(from.ReadString(), from.ReadBytes(from.ReadInt32()));
        }

        // Check that there is no more data.
        return content.ReadByte() < 0
            ? new KeyValueTables(pairs.ToImmutable(), members)
            : throw new InvalidDataException("the snapshot contains data after its last key");
    }
}
