// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>An immutable single-member configuration change (thesis §4.1), equivalent to <c>raftpb.ConfChange</c>.</summary>
/// <param name="Type">The kind of change.</param>
/// <param name="NodeId">The member's id, or 0 for a no-op.</param>
/// <param name="Context">Application-defined data, such as an address.</param>
/// <param name="Id">An application-defined request id.</param>
public sealed record ConfChange(ConfChangeType Type, ulong NodeId, ReadOnlyMemory<byte> Context = default, ulong Id = 0)
{
    /// <summary>Converts this change to a <c>ConfChangeV2</c>.</summary>
    /// <returns>The equivalent change.</returns>
    public ConfChangeV2 AsV2() => new([new ConfChangeSingle(Type, NodeId)], ConfChangeTransition.Auto, Context);

    /// <summary>Encodes this change in etcd's protobuf format.</summary>
    /// <returns>The payload for an <see cref="EntryType.ConfChange"/> entry.</returns>
    public byte[] Encode() => ConfChangeCodec.Encode(this);

    /// <summary>Decodes a change produced by <see cref="Encode"/> or by etcd. Unknown fields are skipped.</summary>
    /// <param name="data">The entry's payload.</param>
    /// <exception cref="FormatException">The data is not a valid change.</exception>
    public static ConfChange Decode(ReadOnlySpan<byte> data) => ConfChangeCodec.Decode(data);
}
