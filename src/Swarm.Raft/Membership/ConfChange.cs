// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A change of one member (thesis §4.1: single-server changes). The same as <c>raftpb.ConfChange</c>. Immutable.</summary>
/// <param name="Type">The kind of change.</param>
/// <param name="NodeId">The id of the member. With 0, the change has no effect.</param>
/// <param name="Context">Data of the program, for example an address.</param>
/// <param name="Id">The request number of the program.</param>
public sealed record ConfChange(ConfChangeType Type, ulong NodeId, ReadOnlyMemory<byte> Context = default, ulong Id = 0)
{
    /// <summary>Converts this change to the general form.</summary>
    /// <returns>A new value.</returns>
    public ConfChangeV2 AsV2() => new([new ConfChangeSingle(Type, NodeId)], ConfChangeTransition.Auto, Context);

    /// <summary>Encodes this change in etcd's protobuf format.</summary>
    /// <returns>The data of an entry of type <see cref="EntryType.ConfChange"/>.</returns>
    public byte[] Encode() => ConfChangeCodec.Encode(this);

    /// <summary>Decodes a change that <see cref="Encode"/> or an etcd member created. Unknown fields are skipped.</summary>
    /// <param name="data">The data of an entry.</param>
    /// <exception cref="FormatException">The data is not a valid change. The message contains the position.</exception>
    public static ConfChange Decode(ReadOnlySpan<byte> data) => ConfChangeCodec.Decode(data);
}
